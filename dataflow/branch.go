package dataflow

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/internal/steps"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Branch sends every record to the stream of the first predicate that returns true for
// it. It returns len(when)+1 streams; the last one gets the records that match no
// predicate.
func Branch[T any](s Stream[T], name string, when ...func(T) bool) []Stream[T] {
	for i, f := range when {
		s.g.Need(name, fmt.Sprintf("predicate %d", i), f)
	}

	pool := operator.NewPool[T]()
	outputs := make([]operator.Shape, len(when)+1)
	for i := range outputs {
		outputs[i] = pool
	}

	at := s.g.add(&plan.Step{
		Name: name, Verb: plan.Branch, Kind: fmt.Sprintf("branch into %d", len(outputs)),
		Outputs: outputs, Spare: 1,
		New: func() operator.Operator { return steps.Branch(pool, when) },
	}, []port{s.port}, nil)

	streams := make([]Stream[T], len(outputs))
	for i := range streams {
		streams[i] = Stream[T]{port{g: s.g, step: at, port: i}, pool}
	}
	return streams
}

// Union merges streams. The order of records of different streams is unspecified.
func Union[T any](s Stream[T], name string, others ...Stream[T]) Stream[T] {
	pool := operator.NewPool[T]()
	inputs := []port{s.port}
	for _, o := range others {
		inputs = append(inputs, o.port)
	}
	at := s.g.add(&plan.Step{
		Name: name, Verb: plan.Union, Kind: "union", Outputs: []operator.Shape{pool}, New: steps.Union,
	}, inputs, nil)
	return Stream[T]{port{g: s.g, step: at}, pool}
}
