package dataflow

import (
	"errors"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	tablesteps "github.com/flyball-stream/flyball/dataflow/internal/steps/table"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Fold makes a table with the aggregate of all records of each key. The rows stay for
// ever, unless the step has the option [Expire]. It also takes [InOrder].
//
// A record that does not change the result makes no update; [codec.EqualFor] defines when
// results are equal. To find the old row, Fold calls the aggregate's Result before each
// record as well as after it. So the result must not point to memory that Add changes.
// Results with slices or maps are copied.
//
// [codec.EqualFor]: https://pkg.go.dev/github.com/flyball-stream/flyball/dataflow/codec#EqualFor
func Fold[K comparable, T, A, R any](
	k Keyed[K, T], name string, a agg.Aggregate[T, A, R], opts ...Option,
) Table[K, R] {
	k.g.failIf(name, errors.Join(a.Validate(), checkState[A]("accumulator"), checkState[R]("row")))
	if usesEventTime(opts) {
		pool := operator.NewPool[Update[K, R]]()
		spec := &process.Spec{In: (*operator.Keyed[K, T])(nil), Hash: raw.ByPointer(k.hash), Out: pool}
		at := addTimedFold(k.port, name, spec, eraseAggregate(a), opts)
		return Table[K, R]{Stream[Update[K, R]]{at, pool}, k.hash}
	}
	s := step(k.port, name, "fold "+a.Name,
		func(out *operator.Pool[Update[K, R]]) operator.Operator {
			return tablesteps.NewFold[K](out, a)
		}, opts)
	markAggregation(s.port, a.Commutative)
	return Table[K, R]{s, k.hash}
}

// addTimedFold adds a Fold by event time.
//
//go:noinline
func addTimedFold(in port, name string, spec *process.Spec, a *process.Aggregate, opts []Option) port {
	s := &plan.Step{Name: name, Kind: "fold " + a.Name}
	return addExpiring(in, s, spec, func() *process.Operator { return process.NewFold(spec, a) }, opts)
}
