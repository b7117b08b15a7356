package table

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/internal/steps"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/table"
)

// NewFold returns the operator that aggregates the records of each key into a row. Its input is a
// Keyed[K, T]. Its state is named "rows".
func NewFold[K comparable, T, A, R any](
	out *operator.Pool[table.Update[K, R]], a agg.Aggregate[T, A, R],
) operator.Operator {
	return &fold[K, T, A, R]{pool: out, out: operator.NewOutlet(out, 0), agg: a, detacher: NewDetacher((*R)(nil))}
}

// A fold stores only the accumulator of each row and computes the previous value from it. Storing
// the value as well would double the state where the value is much the same as the accumulator, as
// for a maximum.
type fold[K comparable, T, A, R any] struct {
	pool operator.Shape
	out  operator.Outlet[table.Update[K, R]]
	agg  agg.Aggregate[T, A, R]
	rows steps.Updater[K, A]
	Changes[K, R]
	detacher *Detacher
}

func (f *fold[K, T, A, R]) OpenState(b *state.Backend) (err error) {
	if err = f.Init(); err != nil {
		return err
	}
	return f.rows.Open(b, state.Spec[K, A]{
		Name: "rows", Meaning: []state.Property{
			{Name: "kind", Value: "fold"}, {Name: "aggregate", Value: f.agg.Name},
		},
	})
}

func (f *fold[K, T, A, R]) Open(rt *operator.Runtime) error { return f.OpenState(rt.State) }

func (f *fold[K, T, A, R]) EmitRows(group int, out operator.Outbox) error {
	return EmitRows(f.rows.Table.Table(), group, f.pool, out, func(entry, acc, key, row unsafe.Pointer) (bool, error) {
		*(*K)(key), *(*R)(row) = *(*K)(entry), f.agg.Result(*(*A)(acc))
		return true, nil
	})
}

func (f *fold[K, T, A, R]) Process(_ int, b operator.Batch, out operator.Outbox) error {
	in := b.(*operator.Keyed[K, T])
	if err := f.apply(in, out); err != nil {
		return err
	}
	in.Release()
	return f.out.Flush(out)
}

func (f *fold[K, T, A, R]) apply(in *operator.Keyed[K, T], out operator.Outbox) (err error) {
	i := 0
	defer operator.Guard(&err, &i, in.Values)

	for ; i < len(in.Values); i++ {
		acc, created := f.rows.UpdateNext(in.Keys, in.Hashes, i)
		// The row before the record is computed from the accumulator, which Add may change in
		// place.
		var before R
		if created {
			*acc = f.agg.Zero()
		} else {
			before = f.agg.Result(*acc)
		}
		if f.detacher != nil {
			if err := f.detacher.Detach(unsafe.Pointer(&before)); err != nil {
				return err
			}
		}

		*acc = f.agg.Add(*acc, in.Values[i])
		u, ok := f.Update(in.Keys[i], before, !created, f.agg.Result(*acc), true)
		if !ok {
			continue
		}
		if f.detacher != nil {
			if err := f.detacher.Detach(unsafe.Pointer(&u.After)); err != nil {
				return err
			}
		}

		if err := f.out.Put(u, in.Times[i], out); err != nil {
			return err
		}
	}

	return nil
}
