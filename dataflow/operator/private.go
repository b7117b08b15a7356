package operator

import (
	"fmt"
	"slices"
	"strings"
)

// Private is the text of a record, a key or a piece of input, as an argument of [Errorf].
type Private string

// Omitted stands for a private value that is left out.
const Omitted = "…"

// maxPrivate is the number of bytes that [Errorf] keeps of a value. Failures are sent and stored with their values.
const maxPrivate = 1 << 10

// Quote is [Describe] for an argument of [Errorf].
func Quote(record any) Private { return Private(Describe(record)) }

// Errorf is [fmt.Errorf] for an error that quotes private values. Its text has them, and [Redact] takes them out.
func Errorf(format string, args ...any) error {
	e := &quotingError{error: fmt.Errorf(format, args...)}
	args = slices.Clone(args)
	for i, a := range args {
		if value, ok := a.(Private); ok {
			e.values = append(e.values, strings.ToValidUTF8(string(value[:min(len(value), maxPrivate)]), "\ufffd"))
			args[i] = Omitted
		}
	}
	e.text = fmt.Errorf(format, args...).Error()
	return e
}

// A Redacter is an error that quotes private values.
type Redacter interface {
	error
	// Redact returns the text of the error with [Omitted] for each value, and the values. It need not know of those in
	// the errors that it wraps.
	Redact() (text string, values []string)
}

type quotingError struct {
	error
	text   string
	values []string
}

func (e *quotingError) Unwrap() error { return e.error }

func (e *quotingError) Redact() (string, []string) { return e.text, e.values }

// Redact returns the text of an error without the private values of each [Redacter] in its tree, and these values. It
// knows nothing of values that other errors have in their texts.
func Redact(err error) (text string, values []string) {
	text = err.Error()
	// The text of an error has those of the errors that it wraps, so outer ones come first.
	for tree := []error{err}; len(tree) > 0; tree = tree[1:] {
		if r, ok := tree[0].(Redacter); ok {
			redacted, quoted := r.Redact()
			text = strings.Replace(text, r.Error(), redacted, 1)
			values = append(values, quoted...)
		}
		switch e := tree[0].(type) {
		case *concealed: // the errors below it have secrets
		case interface{ Unwrap() error }:
			tree = append(tree, e.Unwrap())
		case interface{ Unwrap() []error }:
			tree = append(tree, e.Unwrap()...)
		}
	}
	return text, values
}

// Redact implements [Redacter].
func (p *Panic) Redact() (text string, values []string) {
	if p.Record == "" {
		return p.Error(), nil
	}
	return (&Panic{Value: p.Value, Record: Omitted}).Error(), []string{p.Record}
}
