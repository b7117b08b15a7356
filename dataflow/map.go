package dataflow

import (
	"iter"

	"github.com/flyball-stream/flyball/dataflow/internal/steps"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Map replaces every record v with f(v).
func Map[T, U any](s Stream[T], name string, f func(T) U, opts ...Option) Stream[U] {
	s.g.Need(name, "function", f)
	return step(s.port, name, plan.Map, "map", func(out *operator.Pool[U]) operator.Operator {
		return steps.Map(out, f)
	}, opts)
}

// Filter keeps the records for which keep returns true.
func Filter[T any](s Stream[T], name string, keep func(T) bool, opts ...Option) Stream[T] {
	s.g.Need(name, "function", keep)
	return step(s.port, name, plan.Filter, "filter", func(*operator.Pool[T]) operator.Operator {
		return steps.Filter(keep)
	}, opts)
}

// FlatMap replaces every record with the records that f yields for it.
func FlatMap[T, U any](s Stream[T], name string, f func(T) iter.Seq[U], opts ...Option) Stream[U] {
	s.g.Need(name, "function", f)
	return step(s.port, name, plan.FlatMap, "flat map", func(out *operator.Pool[U]) operator.Operator {
		return steps.FlatMap(out, f)
	}, opts)
}

// FilterMap replaces every record with the first result of f, and drops the record if the
// second is false. Event times stay the same. It combines [Map] and [Filter]:
//
//	// Bids are some of the events.
//	bids := dataflow.FilterMap(events, "bids", func(e Event) (Bid, bool) {
//		return e.Bid, e.Kind == BidKind
//	})
func FilterMap[T, U any](
	s Stream[T], name string, f func(T) (U, bool), opts ...Option,
) Stream[U] {
	s.g.Need(name, "function", f)
	return step(s.port, name, plan.FilterMap, "filter-map", func(out *operator.Pool[U]) operator.Operator {
		return steps.FilterMap(out, f)
	}, opts)
}

// A Failure is a record that the function of a [TryMap] refused, with the error.
type Failure[T any] = operator.Failure[T]

// TryMap replaces every record v with f(v). If f returns an error, the record goes to the
// second stream instead, which can be written to a sink or repaired. If no step consumes
// the second stream, the first error fails the flow.
func TryMap[T, U any](
	s Stream[T], name string, f func(T) (U, error), opts ...Option,
) (Stream[U], Stream[Failure[T]]) {
	s.g.Need(name, "function", f)

	good, bad := operator.NewPool[U](), operator.NewPool[Failure[T]]()
	tried := &plan.Step{
		Name: name, Verb: plan.TryMap, Kind: "try map", Outputs: []operator.Shape{good, bad}, Spare: 1,
	}
	at := s.g.add(tried, []port{s.port}, opts)

	// Only a complete graph shows whether a step consumes the failures, so New asks when
	// the flow starts.
	tried.New = func() operator.Operator {
		if !s.g.consumed(at, 1) {
			return steps.TryMap(good, nil, f)
		}
		return steps.TryMap(good, bad, f)
	}
	return Stream[U]{port{g: s.g, step: at}, good}, Stream[Failure[T]]{port{g: s.g, step: at, port: 1}, bad}
}
