package dataflow

import (
	"errors"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/agg"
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
		spec := &untypedSpec{in: (*operator.Keyed[K, T])(nil), hash: raw.ByPointer(k.hash), out: pool}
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
func addTimedRolling(in port, name string, spec *untypedSpec, a *untypedAggregate, opts []Option) port {
	s := &plan.Step{Name: name, Kind: "rolling " + a.name}
	return addExpiring(in, s, spec, func() *processor { return newRolling(spec, a) }, opts)
}

// rolling is the processor of a Rolling by event time. Its values are the accumulators.
type rolling struct {
	keyValues
	agg           *untypedAggregate
	entry, result unsafe.Pointer // an Entry, and its field Value
}

// newRolling returns the operator of a Rolling by event time. It stores its accumulators as steps.Rolling does,
// so that each can restore those of the other. That one takes neither InOrder nor Expire, but takes half the time.
func newRolling(spec *untypedSpec, a *untypedAggregate) *processor {
	t := spec.result()
	r := &rolling{keyValues: a.state(spec, "acc", nil), agg: a, entry: t.New()}
	r.result = unsafe.Add(r.entry, t.Reflect().Field(1).Offset)
	return spec.newOperator(r, r.process, r.sweep)
}

func (r *rolling) process(record unsafe.Pointer) error {
	acc, created := r.values.Update(r.s.entry, r.s.hash)
	r.agg.add(acc, record, created)
	r.s.keys.Copy(r.entry, r.s.typedKey)
	r.agg.result(acc, r.result)
	r.emit(r.entry)
	r.times.extend()
	return nil
}

// sweep removes the accumulator of the current key if it has expired.
func (r *rolling) sweep(time.Time) error {
	if r.times.fire() {
		r.values.Delete(r.s.entry, r.s.hash)
	}
	return nil
}
