package pattern

import (
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Match is a sequence of records of one key that fits a pattern or, after a time-out, the
// beginning of a pattern.
type Match[K comparable, T any] struct {
	Key K
	// Start and End are the event times of the first and the last record.
	Start, End time.Time
	Steps[T]
}

// Steps lists the steps of a pattern in their order, but not those of Without.
//
// Its methods panic if the pattern has no such step. In a function of a flow, that ends the flow
// with an error that lists the right names.
type Steps[T any] []Step[T]

// A Step has the records that a step of a pattern has taken, in the order of event time.
type Step[T any] struct {
	Name    string
	Records []T
}

// All returns the records of a step. There are none if the step is optional or was not reached.
func (s Steps[T]) All(step string) []T {
	for i := range s {
		if s[i].Name == step {
			return s[i].Records
		}
	}
	names := make([]string, len(s))
	for i := range s {
		names[i] = s[i].Name
	}
	panic(errNoStep(step, names))
}

// First returns the first record of a step. It panics if there is none; see [Steps.All].
func (s Steps[T]) First(step string) T {
	all := s.All(step)
	needRecords(step, len(all))
	return all[0]
}

// Last returns the last record of a step. It panics if there is none; see [Steps.All].
func (s Steps[T]) Last(step string) T {
	all := s.All(step)
	needRecords(step, len(all))
	return all[len(all)-1]
}

//go:noinline
func errNoStep(step string, names []string) error {
	return operator.Permanent(fmt.Errorf("the pattern has no step %q that takes records; it has %q", step, names))
}

//go:noinline
func needRecords(step string, n int) {
	if n == 0 {
		panic(operator.Permanent(fmt.Errorf("step %q of the pattern has taken no record; "+
			"use All for a step that is optional or may not have been reached", step)))
	}
}
