package pattern

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"unsafe"
)

// Many is the upper bound of [Pattern.Times] for any number of records.
const Many = math.MaxInt32

// A Pattern describes a sequence of records of type T. Its methods return a new pattern, so
// several patterns can share their beginning. [Find] reports the mistakes in them.
//
// Conditions must depend only on their arguments. They are called in no particular order, and
// not for each record.
type Pattern[T any] struct {
	_    [0]*T
	spec spec
}

// Begin returns a pattern of one step, which takes a record for which fits returns true.
func Begin[T any](name string, fits func(T) bool) Pattern[T] {
	return Pattern[T]{spec: spec{}.with(name, then, untyped(fits))}
}

// Then adds a step that takes the next record that fits, and ignores others before it.
func (p Pattern[T]) Then(name string, fits func(T) bool) Pattern[T] {
	return Pattern[T]{spec: p.spec.with(name, then, untyped(fits))}
}

// Next adds a step that takes the very next record of the key. If that does not fit, the
// partial match is dropped.
func (p Pattern[T]) Next(name string, fits func(T) bool) Pattern[T] {
	return Pattern[T]{spec: p.spec.with(name, next, untyped(fits))}
}

// Without adds a step that drops the partial match if a record fits it. It applies from behind
// the first record of the step before it, up to and including the first record of the step after
// it. At the end of a pattern it applies until the time limit, at which the pattern matches.
func (p Pattern[T]) Without(name string, fits func(T) bool) Pattern[T] {
	return Pattern[T]{spec: p.spec.with(name, without, untyped(fits))}
}

// Times makes the last step take from least to most records. It ignores records in between
// that do not fit. Times(0, 1) makes a step optional, and Times(1, Many) repeats it freely.
//
// A pattern matches as soon as it can. So its last step must have equal bounds.
func (p Pattern[T]) Times(least, most int) Pattern[T] {
	return Pattern[T]{spec: p.spec.times(least, most)}
}

// Consecutive allows no other record of the key between the records of the last step.
func (p Pattern[T]) Consecutive() Pattern[T] { return Pattern[T]{spec: p.spec.consecutive()} }

// If adds a condition to the last step, which also sees the records that the partial match has
// taken before v. They are valid only during the call. It is called only for records that fit.
func (p Pattern[T]) If(holds func(taken Steps[T], v T) bool) Pattern[T] {
	var c condition
	if holds != nil {
		c = func(taken, v unsafe.Pointer) bool { return holds(*(*Steps[T])(taken), *(*T)(v)) }
	}
	return Pattern[T]{spec: p.spec.onlyIf(c)}
}

// Overlapping lets a record be part of several matches. Without it, a match drops all partial
// matches of its key that began at or before its last record.
func (p Pattern[T]) Overlapping() Pattern[T] {
	p.spec.overlaps = true
	return p
}

func untyped[T any](fits func(T) bool) func(unsafe.Pointer) bool {
	if fits == nil {
		return nil
	}
	return func(v unsafe.Pointer) bool { return fits(*(*T)(v)) }
}

// A spec is a [Pattern] without its type.
type spec struct {
	steps    []step
	overlaps bool
	mistake  error
}

type step struct {
	name          string
	kind          kind
	least, most   int
	isConsecutive bool
	fits          func(record unsafe.Pointer) bool
	conditions    []condition
}

// A condition gets pointers to the Steps so far and to a record.
type condition func(taken, record unsafe.Pointer) bool

// A kind is the method that has added a step.
type kind string

const (
	then    kind = "Then"
	next    kind = "Next"
	without kind = "Without"
)

//go:noinline
func (p spec) with(name string, k kind, fits func(unsafe.Pointer) bool) spec {
	p.steps = append(slices.Clip(p.steps), step{name: name, kind: k, least: 1, most: 1, fits: fits})
	return p.changeLast(func(*step) error {
		switch {
		case name == "":
			return errors.New("the name is empty")
		case slices.IndexFunc(p.steps, func(s step) bool { return s.name == name }) < len(p.steps)-1:
			return errors.New("an earlier step has the same name; give each step its own")
		case fits == nil:
			return errors.New("the function is nil")
		}
		return nil
	})
}

//go:noinline
func (p spec) times(least, most int) spec {
	return p.changeLast(func(s *step) error {
		switch {
		case s.kind == without:
			return errors.New("a step of Without takes no records, so Times does not apply to it")
		case least < 0 || most < max(least, 1) || most > Many:
			return fmt.Errorf("Times(%d, %d): want 0 <= least <= most, and most from 1 to Many", least, most)
		}
		s.least, s.most = least, most
		return nil
	})
}

//go:noinline
func (p spec) consecutive() spec {
	return p.changeLast(func(s *step) error {
		s.isConsecutive = true
		if s.most == 1 {
			return errors.New("the step takes at most one record; " +
				"call Times before Consecutive, or add the step with Next")
		}
		return nil
	})
}

//go:noinline
func (p spec) onlyIf(c condition) spec {
	return p.changeLast(func(s *step) error {
		s.conditions = append(slices.Clip(s.conditions), c)
		if c == nil {
			return errors.New("the function of If is nil")
		}
		return nil
	})
}

var errNoBegin = errors.New("the pattern is a zero value; start it with Begin")

// changeLast returns a copy of the pattern whose last step f has changed.
func (p spec) changeLast(f func(*step) error) spec {
	if len(p.steps) == 0 {
		p.mistake = errNoBegin
		return p
	}
	p.steps = slices.Clone(p.steps)
	last := &p.steps[len(p.steps)-1]
	if err := f(last); err != nil {
		p.mistake = errors.Join(p.mistake, fmt.Errorf("step %q of the pattern: %w", last.name, err))
	}
	return p
}

// check returns the mistakes in a complete pattern.
func (p spec) check() error {
	switch {
	case p.mistake != nil:
		return p.mistake
	case len(p.steps) == 0 || p.steps[0].kind != then:
		return errNoBegin
	}
	if last := p.steps[len(p.steps)-1]; last.least != last.most {
		return fmt.Errorf("step %q of the pattern: it is the last and would match with %d records, never with more; "+
			"give Times equal bounds, or end the pattern with another step or Without", last.name, last.least)
	}
	return nil
}

// String describes all that stored partial matches depend on.
func (p spec) String() string {
	var parts []string
	for _, s := range p.steps {
		parts = append(parts, fmt.Sprintf("%s(%q){%d,%d}", s.kind, s.name, s.least, s.most))
	}
	return strings.Join(parts, " ")
}
