package dataflow

import (
	"errors"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A DeadLetter is a piece of input that cannot be read as a record, with its position and
// the error. See [OnError].
type DeadLetter = operator.DeadLetter

// A Policy determines how the flow handles refused records and input.
type Policy struct {
	policy      plan.OnError
	deadLetters *Stream[DeadLetter]
}

// The policies that need no stream.
var (
	// Fail ends the flow at the first refused piece. It is the default.
	Fail = Policy{policy: plan.Fail}
	// Drop skips refused pieces and counts them in the step's counter "dropped".
	Drop = Policy{policy: plan.Drop}
)

// To sends refused input to a stream and counts it in the step's counter "refused".
// Adding the source sets *letters, which can be used from then on. Checkpoints treat the
// stream like all others. If no step consumes it, the policy is [Fail].
func To(letters *Stream[DeadLetter]) Policy { return Policy{plan.Keep, letters} }

// OnRefused sets the policy for records that the service behind a sink refuses, for
// example because they are too large, and for those that it cannot encode.
// [Fail] is the default. [Drop] counts the records in the step's counter
// "dropped".
func OnRefused(p Policy) Option {
	return func(s *plan.Step) { s.OnRefused = p.policy }
}

// OnError sets the policy for input of a source that cannot be parsed, has no event time,
// or has an event time further ahead than [MaxAhead] allows.
func OnError[T any](p Policy) ReadOption[T] {
	return func(r *Reading[T]) error {
		if p.policy == plan.Keep && p.deadLetters == nil {
			return errors.New("option OnError: the stream given to To is nil")
		}
		r.Step.Source.OnError, r.deadLetters = p.policy, p.deadLetters
		return nil
	}
}
