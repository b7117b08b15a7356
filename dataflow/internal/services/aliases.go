package services

import (
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// FollowAliases is the option for a step that has the name of a source and a suffix. It lets the step's state follow
// when the source is renamed.
//
//go:noinline
func FollowAliases(source *plan.Step, suffix string) dataflow.Option {
	return func(s *plan.Step) {
		for _, old := range source.Aliases {
			s.Aliases = append(s.Aliases, old+suffix)
		}
	}
}

// KeepStep returns opts with an option that sets *step to the step of the source.
func KeepStep[T any](opts []dataflow.ReadOption[T], step **plan.Step) []dataflow.ReadOption[T] {
	return append(opts[:len(opts):len(opts)], func(r *dataflow.Reading[T]) error {
		*step = r.Step
		return nil
	})
}
