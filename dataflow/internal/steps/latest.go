package steps

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// Latest returns an operator that holds back the last record of each key, with its
// event time. It emits the records when the input ends and, if atBarrier is true,
// at each barrier, in the order in which their keys came. The function hash must be
// the one that hashed the keys of the input.
//
// If *T has a method
//
//	Conflate() (func(held, later *T) (left bool), error)
//
// then the function that it returns merges a later record into the held one, so
// that the changes of both are kept. If it returns false, the two cancel each other
// and neither is emitted.
func Latest[K comparable, T any](out *operator.Pool[T], hash func(K) uint64, atBarrier bool) operator.Operator {
	return &latest[K, T]{to: operator.NewOutlet(out, 0), hash: hash, atBarrier: atBarrier}
}

type latest[K comparable, T any] struct {
	to        operator.Outlet[T]
	hash      func(K) uint64
	atBarrier bool
	rows      Updater[K, operator.Held[T]]
	keys      *heldKeys
	// conflate merges a later record into a held one. If it is nil, the later one
	// replaces the held one.
	conflate func(held, later *T) bool
}

func (l *latest[K, T]) OpenState(b *state.Backend) error {
	return l.rows.Open(b, state.Spec[K, operator.Held[T]]{
		Name: "rows", Hash: l.hash, Meaning: []state.Property{{Name: "kind", Value: "held back"}},
	})
}

func (l *latest[K, T]) Open(rt *operator.Runtime) error {
	if err := l.OpenState(rt.State); err != nil {
		return err
	}
	if c, ok := any(new(T)).(interface {
		Conflate() (func(held, later *T) bool, error)
	}); ok {
		var err error
		if l.conflate, err = c.Conflate(); err != nil {
			return err
		}
	}

	l.keys = newHeldKeys(rt, l.rows.run.table, reflect.TypeOf((*K)(nil)).Elem(),
		func(key, value unsafe.Pointer) (hash, order uint64, at operator.Timestamp) {
			h := (*operator.Held[T])(value)
			return l.hash(*(*K)(key)), h.Order, h.At
		})
	return nil
}

// Derives reports that the operator reads all entries of the key groups that it gets; see [operator.Derives].
func (l *latest[K, T]) Derives() bool { return true }

func (l *latest[K, T]) Process(_ int, b operator.Batch, _ operator.Outbox) error {
	in := b.(*operator.Keyed[K, T])
	for i := range in.Values {
		h, created := l.rows.UpdateNext(in.Keys, in.Hashes, i)
		if created {
			h.Order = l.keys.add(unsafe.Pointer(&in.Keys[i]), in.Hashes[i])
		}

		h.At = in.Times[i]
		if created || h.Void || l.conflate == nil {
			h.Value, h.Void = in.Values[i], false
		} else {
			h.Void = !l.conflate(&h.Value, &in.Values[i])
		}

		l.keys.earliest = min(l.keys.earliest, in.Times[i])
	}
	in.Release()
	return nil
}

// Holds returns a lower bound of the event times of the held records.
func (l *latest[K, T]) Holds() operator.Timestamp { return l.keys.earliest }

// ExplainHold says why the operator holds the watermark back, and what to do about it.
func (l *latest[K, T]) ExplainHold() (by, remedy string) { return heldBy, heldRemedy }

const (
	heldBy     = "records that wait for their release"
	heldRemedy = "more frequent output, such as dataflow.Every with a short time"
)

// HoldsUntilBarrier reports whether Barrier emits records.
func (l *latest[K, T]) HoldsUntilBarrier() bool { return l.atBarrier }

// Barrier emits the held records if the operator waits for barriers.
func (l *latest[K, T]) Barrier(out operator.Outbox) error {
	if !l.atBarrier {
		return nil
	}
	return l.release(out)
}

// Finish emits the held records.
func (l *latest[K, T]) Finish(out operator.Outbox) error { return l.release(out) }

func (l *latest[K, T]) release(out operator.Outbox) error {
	return l.keys.drain(func() error { return l.releaseListed(out) })
}

func (l *latest[K, T]) releaseListed(out operator.Outbox) error {
	for i, key := range raw.Typed[K](l.keys.Keys) {
		if i%state.LocateSize == 0 {
			l.keys.fetch(i)
		}
		h := l.rows.Table.Get(key, l.keys.Hashes[i])
		value, at, void := h.Value, h.At, h.Void
		l.rows.Table.Delete(key, l.keys.Hashes[i])
		if void {
			continue
		}
		if err := l.to.Put(value, at, out); err != nil {
			return err
		}
	}
	return l.to.Flush(out)
}
