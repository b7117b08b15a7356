package dataflow

import (
	"errors"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/agg"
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
		spec := &untypedSpec{in: (*operator.Keyed[K, T])(nil), hash: raw.ByPointer(k.hash), out: pool}
		return Table[K, R]{Stream[Update[K, R]]{addTimedFold(k.port, name, spec, eraseAggregate(a), opts), pool}, k.hash}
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
func addTimedFold(in port, name string, spec *untypedSpec, a *untypedAggregate, opts []Option) port {
	s := &plan.Step{Name: name, Kind: "fold " + a.name}
	return addExpiring(in, s, spec, func() *processor { return newFold(spec, a) }, opts)
}

// fold is the processor of a Fold by event time. Its values are the accumulators.
type fold struct {
	rowWriter
	agg *untypedAggregate
}

// newFold returns the operator of a Fold by event time. It stores its accumulators as [tablesteps.NewFold] does,
// so that each can restore those of the other. That one takes neither InOrder nor Expire, but takes half the time.
func newFold(spec *untypedSpec, a *untypedAggregate) *processor {
	r := &fold{newRowWriter(spec, a.state(spec, "rows", kindProperty("fold"))), a}
	return spec.newOperator(r, r.process, r.sweep)
}

func (r *fold) process(record unsafe.Pointer) error {
	acc, created := r.values.Update(r.s.entry, r.s.hash)
	if !created {
		r.setResult(r.before, r.agg, acc)
	}
	r.agg.add(acc, record, created)
	r.setResult(r.after, r.agg, acc)
	r.write(!created, true)
	r.times.extend()
	return nil
}

// sweep deletes the row of the current key if it has expired.
func (r *fold) sweep(time.Time) error {
	if r.times.fire() {
		r.setResult(r.before, r.agg, r.values.Get(r.s.entry, r.s.hash))
		r.write(true, false)
		r.values.Delete(r.s.entry, r.s.hash)
	}
	return nil
}
