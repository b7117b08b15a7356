package dataflow

import (
	"errors"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/internal/steps"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// An Entry is a key with a value.
type Entry[K comparable, V any] = operator.Entry[K, V]

// Rolling keeps one accumulator for each key and emits the key's new result for every
// record. Accumulators stay for ever, unless the step has the option [Expire]. It also
// takes [InOrder].
func Rolling[K comparable, T, A, R any](
	k Keyed[K, T], name string, a agg.Aggregate[T, A, R], opts ...Option,
) Stream[Entry[K, R]] {
	k.g.failIf(name, errors.Join(a.Validate(), checkState[A]("accumulator")))
	if usesEventTime(opts) {
		pool := operator.NewPool[Entry[K, R]]()
		spec := &process.Spec{In: (*operator.Keyed[K, T])(nil), Hash: raw.ByPointer(k.hash), Out: pool}
		return Stream[Entry[K, R]]{addTimedRolling(k.port, name, spec, eraseAggregate(a), opts), pool}
	}
	s := step(k.port, name, "rolling "+a.Name,
		func(out *operator.Pool[Entry[K, R]]) operator.Operator {
			return steps.Rolling(out, a)
		}, opts)
	markAggregation(s.port, a.Commutative)
	return s
}

// addTimedRolling adds a Rolling by event time.
//
//go:noinline
func addTimedRolling(in port, name string, spec *process.Spec, a *process.Aggregate, opts []Option) port {
	s := &plan.Step{Name: name, Kind: "rolling " + a.Name}
	return addExpiring(in, s, spec, func() *process.Operator { return process.NewRolling(spec, a) }, opts)
}
