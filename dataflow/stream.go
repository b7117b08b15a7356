package dataflow

import (
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Stream is one output of a step, with records of type T. It is a small value: keep it,
// pass it to several steps, return it from functions. All consumers of a stream share its
// records, so they must not change them.
type Stream[T any] struct {
	port
	pool *operator.Pool[T]
}

// Graph returns the graph that the stream belongs to. Connectors add their steps to it.
func (s Stream[T]) Graph() *Graph { return s.g }

// port identifies one output of one step, and how its records reach the next step. Its
// helpers are functions, because the compiler repeats its methods for each type of stream.
type port struct {
	g            *Graph
	step         int // index in the graph
	port         int // index among the step's outputs
	partitioning plan.Partitioning
}

// parallelismOf returns the parallelism of the port's step.
func parallelismOf(p port) int {
	if p.g == nil {
		return 0
	}
	return p.g.plan.Steps[p.step].Parallelism
}

// markAggregation declares that the port's step aggregates records by key. Its output has an
// order for each key. The order of its input matters unless the aggregate is commutative.
func markAggregation(p port, commutative bool) {
	s := p.g.plan.Steps[p.step]
	s.NeedsOrder, s.MakesOrder = !commutative, true
}

// step adds a step with one input and one output of type U, and returns the output.
func step[U any](
	in port, name string, verb plan.Verb, kind string, op func(*operator.Pool[U]) operator.Operator, opts []Option,
) Stream[U] {
	pool := operator.NewPool[U]()
	at := in.g.add(&plan.Step{
		Name: name, Verb: verb, Kind: kind, Outputs: []operator.Shape{pool},
		New: func() operator.Operator { return op(pool) },
	}, []port{in}, opts)
	return Stream[U]{port{g: in.g, step: at}, pool}
}

// Rebalance distributes the records of s evenly among the subtasks of the next step, in
// turn.
func Rebalance[T any](s Stream[T]) Stream[T] { s.partitioning = plan.Rebalance; return s }

// Broadcast sends every record of s to every subtask of the next step. It is not Flink's
// broadcast state: if the copies meet again, as behind a [KeyBy], a step gets each record
// once for each subtask. The flow then has a warning. For a table that all subtasks need,
// see [Share] and [Consult].
func Broadcast[T any](s Stream[T]) Stream[T] { s.partitioning = plan.Broadcast; return s }
