package dataflow

import (
	"errors"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	tablesteps "github.com/flyball-stream/flyball/dataflow/internal/steps/table"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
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
		spec := &keeperSpec{name: name, batch: (*operator.Keyed[K, T])(nil), hash: raw.ByPointer(k.hash), pool: pool}
		return Table[K, R]{Stream[Update[K, R]]{addTimedFold(k.port, spec, eraseAggregate(a), opts), pool}, k.hash}
	}
	s := step(k.port, name, "fold "+a.Name,
		func(out *operator.Pool[Update[K, R]]) operator.Operator {
			return tablesteps.NewFold[K](out, a)
		}, opts)
	markAggregation(s.port, a.Commutative)
	return Table[K, R]{s, k.hash}
}

// addTimedFold adds a Fold by event time. It stores its accumulators as [tablesteps.NewFold] does,
// so that each can restore those of the other.
//
//go:noinline
func addTimedFold(in port, spec *keeperSpec, a *untypedAggregate, opts []Option) port {
	spec.kind, spec.newRule = "fold "+a.name, func() keeperRule { return &foldRule{agg: a} }
	return addKeeper(in, a.keep(spec, "rows", kindProperty("fold")), opts)
}

// foldRule is the [keeperRule] of Fold. Its values are the accumulators.
type foldRule struct {
	rowWriter
	agg *untypedAggregate
}

func (r *foldRule) open(k *keeper, _ *state.Backend) error { return r.rowWriter.open(k) }

func (r *foldRule) apply(record unsafe.Pointer) (bool, error) {
	acc, created := r.values.Update(r.s.entry, r.s.hash)
	if !created {
		r.setResult(r.before, r.agg, acc)
	}
	r.agg.add(acc, record, created)
	r.setResult(r.after, r.agg, acc)
	r.write(!created, true)
	return true, nil
}

func (r *foldRule) expire(acc unsafe.Pointer) {
	r.setResult(r.before, r.agg, acc)
	r.write(true, false)
}
