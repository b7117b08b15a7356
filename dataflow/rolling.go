package dataflow

import (
	"errors"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/internal/steps"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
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
		spec := &keeperSpec{name: name, batch: (*operator.Keyed[K, T])(nil), hash: raw.ByPointer(k.hash), pool: pool}
		return Stream[Entry[K, R]]{addTimedRolling(k.port, spec, eraseAggregate(a), opts), pool}
	}
	s := step(k.port, name, "rolling "+a.Name,
		func(out *operator.Pool[Entry[K, R]]) operator.Operator {
			return steps.Rolling(out, a)
		}, opts)
	markAggregation(s.port, a.Commutative)
	return s
}

// addTimedRolling adds a Rolling by event time. It stores its accumulators as [steps.Rolling] does,
// so that each can restore those of the other.
//
//go:noinline
func addTimedRolling(in port, spec *keeperSpec, a *untypedAggregate, opts []Option) port {
	spec.kind, spec.newRule = "rolling "+a.name, func() keeperRule { return &rollingRule{agg: a} }
	return addKeeper(in, a.keep(spec, "acc", nil), opts)
}

// rollingRule is the [keeperRule] of Rolling. Its values are the accumulators.
type rollingRule struct {
	*keeper
	agg          *untypedAggregate
	entry, value unsafe.Pointer // an Entry, and its field Value
}

func (r *rollingRule) open(k *keeper, _ *state.Backend) error {
	t := k.result()
	r.keeper, r.entry = k, t.New()
	r.value = unsafe.Add(r.entry, t.Reflect().Field(1).Offset)
	return nil
}

func (r *rollingRule) apply(record unsafe.Pointer) (bool, error) {
	acc, created := r.values.Update(r.s.entry, r.s.hash)
	r.agg.add(acc, record, created)
	r.s.keys.Copy(r.entry, r.key)
	r.agg.result(acc, r.value)
	r.emit(r.entry)
	return true, nil
}

func (r *rollingRule) expire(unsafe.Pointer) {}
