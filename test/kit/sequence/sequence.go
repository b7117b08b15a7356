// Package sequence is the oracle of package pattern. It tries every assignment of records to the steps of a pattern.
package sequence

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/pattern"
)

// A Model describes a pattern.
type Model struct {
	Steps    []Step
	Overlaps bool
	Within   int64 // in the unit of the records' times
}

// A Step is a step of a Model.
type Step struct {
	Kind        string // "then", "next" or "without"
	Values      int    // a bit for each value that fits
	Least, Most int
	Consecutive bool
}

// Fits reports whether the step takes a record with a value.
func (s Step) Fits(value int) bool { return s.Values>>value&1 == 1 }

// A Record is what the oracle knows of a record.
type Record struct {
	At    int64
	Value int
}

// A Result is a match or a time-out. It refers to records by their indexes.
type Result struct {
	IsMatch     bool
	First, Last int
	At          int64   // event time
	Taken       [][]int // by step, without those of the kind "without"
}

// Random draws a pattern of up to four steps, for records with the values 0 to 3.
func Random(r *rand.Rand, within int64) Model {
	m := Model{Within: within, Overlaps: r.IntN(2) == 0}
	for i, n := 0, 1+r.IntN(4); i < n; i++ {
		s := Step{Kind: []string{"then", "then", "next", "without"}[r.IntN(4)], Values: 1 + r.IntN(15)}
		s.Least = r.IntN(3)
		s.Most = []int{max(s.Least, 1), s.Least + 2, pattern.Many}[r.IntN(3)]
		switch {
		case i == 0:
			s.Kind = "then"
		case s.Kind == "without":
			s.Values = 1 << r.IntN(4)
		}
		if i == n-1 {
			s.Least = max(s.Least, 1)
			s.Most = s.Least
		}
		s.Consecutive = s.Most > 1 && r.IntN(4) == 0
		m.Steps = append(m.Steps, s)
	}
	return m
}

// Pattern returns the pattern of a model. Its steps are called s0, s1 and so on.
func Pattern[T any](m Model, value func(T) int) (p pattern.Pattern[T]) {
	for i, s := range m.Steps {
		fits := func(v T) bool { return s.Fits(value(v)) }
		switch name := fmt.Sprint("s", i); {
		case i == 0:
			p = pattern.Begin(name, fits)
		case s.Kind == "without":
			p = p.Without(name, fits)
			continue
		case s.Kind == "next":
			p = p.Next(name, fits)
		default:
			p = p.Then(name, fits)
		}
		p = p.Times(s.Least, s.Most)
		if s.Consecutive {
			p = p.Consecutive()
		}
	}
	if m.Overlaps {
		p = p.Overlapping()
	}
	return p
}

// Find returns the results for the records of one key, which are in the order of event time.
func (m Model) Find(key []Record) (results []Result) {
	var outcomes []outcome
	for first := range key {
		if o, ok := m.best(key, first); ok {
			outcomes = append(outcomes, o)
		}
	}
	when := func(o outcome) []int64 { // limits come before the records of their time
		if o.atLimit {
			return []int64{key[o.first].At + m.Within, -1}
		}
		return []int64{key[o.last].At, int64(o.last)}
	}
	slices.SortStableFunc(outcomes, func(a, b outcome) int { return slices.Compare(when(a), when(b)) })

	used := -1
	for _, o := range outcomes {
		if o.first <= used {
			continue
		}
		if o.isMatch && !m.Overlaps {
			used = o.last
		}
		r := Result{IsMatch: o.isMatch, First: o.first, Last: o.last, At: when(o)[0]}
		for i, s := range m.Steps {
			if s.Kind != "without" {
				r.Taken = append(r.Taken, o.taken[i])
			}
		}
		results = append(results, r)
	}
	return results
}

// An outcome is the end of one assignment.
type outcome struct {
	first, last int     // indexes of records
	step        int     // that took the last record
	taken       [][]int // indexes of records, by step
	isMatch     bool
	atLimit     bool
}

// explore returns the outcomes of an assignment that has just taken a record. The Records end at the limit.
func (m Model) explore(records []Record, o outcome) (all []outcome) {
	count, s := len(o.taken[o.step]), m.Steps[o.step]
	var forbidden []Step
	if count < s.Most {
		for i := o.step + 1; i < len(m.Steps) && m.Steps[i].Kind == "without"; i++ {
			forbidden = append(forbidden, m.Steps[i])
		}
		all = m.await(records, o, o.step, forbidden)
	}
	if count < s.Least {
		return all
	}
	forbidden = nil
	for i := o.step + 1; i < len(m.Steps); i++ {
		if m.Steps[i].Kind == "without" {
			forbidden = append(forbidden, m.Steps[i])
			continue
		}
		all = append(all, m.await(records, o, i, forbidden)...)
		if m.Steps[i].Least > 0 {
			return all
		}
	}
	o.isMatch, o.atLimit = true, forbidden != nil
	if slices.ContainsFunc(records[o.last+1:], func(e Record) bool { return fitsAny(forbidden, e) }) {
		return all
	}
	return append(all, o)
}

func fitsAny(steps []Step, e Record) bool {
	return slices.ContainsFunc(steps, func(s Step) bool { return s.Fits(e.Value) })
}

// await looks for the next record of a step.
func (m Model) await(records []Record, o outcome, step int, forbidden []Step) []outcome {
	s := m.Steps[step]
	for i := o.last + 1; i < len(records); i++ {
		switch {
		case fitsAny(forbidden, records[i]):
			return nil
		case s.Fits(records[i].Value):
			return m.explore(records, o.with(step, i))
		case step == o.step && s.Consecutive, step != o.step && s.Kind == "next":
			return nil
		}
	}
	o.atLimit = true
	return []outcome{o}
}

func (o outcome) with(step, i int) outcome {
	o.taken = slices.Clone(o.taken)
	o.taken[step], o.step, o.last = append(slices.Clip(o.taken[step]), i), step, i
	return o
}

// rank orders the outcomes of one start: the earliest match, then the furthest time-out, then by greed.
func (o outcome) rank() []int {
	rank := []int{0, o.step}
	if o.isMatch && o.atLimit {
		rank = []int{1, 0}
	} else if o.isMatch {
		rank = []int{2, -o.last}
	}
	for _, ids := range o.taken {
		rank = append(rank, len(ids))
	}
	return rank
}

// best returns the outcome of the partial match that starts at a record.
func (m Model) best(key []Record, first int) (outcome, bool) {
	end := first
	for end < len(key) && key[end].At < key[first].At+m.Within {
		end++
	}
	var all []outcome
	for i, s := range m.Steps {
		if s.Kind == "without" {
			continue
		}
		if s.Fits(key[first].Value) {
			start := outcome{first: first, taken: make([][]int, len(m.Steps))}
			all = append(all, m.explore(key[:end], start.with(i, first))...)
		}
		if s.Least > 0 {
			break
		}
	}
	if all == nil {
		return outcome{}, false
	}
	return slices.MaxFunc(all, func(a, b outcome) int { return slices.Compare(a.rank(), b.rank()) }), true
}
