// Package steps has the operators behind the verbs of package dataflow that need neither windows nor tables. The
// packages window and table below it have the others.
//
//   - [Map], [Filter], [FlatMap], [FilterMap], [TryMap], [Branch], [Union] and [Lookup] have no state.
//   - [Rolling] and [Latest] keep one entry for each key, which they reach through an [Updater].
//
// Package operator has the contract that they implement. It also has KeyBy and KeepKey, which size the batches of a
// pool.
package steps

import (
	"iter"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Map returns an operator that replaces every record v with f(v) and keeps its
// event time.
func Map[T, U any](out *operator.Pool[U], f func(T) U) operator.Operator {
	return &mapper[T, U]{operator.NewOutlet(out, 0), f}
}

type mapper[T, U any] struct {
	to operator.Outlet[U]
	f  func(T) U
}

func (m *mapper[T, U]) Process(_ int, b operator.Batch, out operator.Outbox) error {
	in := b.(*operator.Records[T])
	if err := m.apply(in, out); err != nil {
		return err
	}
	in.Release()
	return m.to.Flush(out)
}

// LeavesInput implements [operator.Sharer].
func (*mapper[T, U]) LeavesInput() {}

func (m *mapper[T, U]) apply(in *operator.Records[T], out operator.Outbox) (err error) {
	i := 0
	defer operator.Guard(&err, &i, in.Values)
	for i < len(in.Values) {
		to, room, err := m.to.Next(out)
		if err != nil {
			return err
		}
		from, n := i, len(to.Values)
		values := to.Values[:n+min(room, len(in.Values)-i)]
		for ; n < len(values); n, i = n+1, i+1 {
			values[n] = m.f(in.Values[i])
		}
		to.Values, to.Times = values, append(to.Times, in.Times[from:i]...)
	}
	return nil
}

// FlatMap returns an operator that replaces every record with those that f yields,
// with the same event time.
func FlatMap[T, U any](out *operator.Pool[U], f func(T) iter.Seq[U]) operator.Operator {
	return &flatMapper[T, U]{operator.NewOutlet(out, 0), f}
}

type flatMapper[T, U any] struct {
	to operator.Outlet[U]
	f  func(T) iter.Seq[U]
}

func (m *flatMapper[T, U]) Process(_ int, b operator.Batch, out operator.Outbox) error {
	in := b.(*operator.Records[T])
	if err := m.apply(in, out); err != nil {
		return err
	}
	in.Release()
	return m.to.Flush(out)
}

func (m *flatMapper[T, U]) apply(in *operator.Records[T], out operator.Outbox) (err error) {
	i := 0
	defer operator.Guard(&err, &i, in.Values)
	for ; i < len(in.Values); i++ {
		for u := range m.f(in.Values[i]) {
			if err := m.to.Put(u, in.Times[i], out); err != nil {
				return err
			}
		}
	}
	return nil
}

// Filter returns an operator that keeps the records for which keep returns true.
func Filter[T any](keep func(T) bool) operator.Operator { return &filter[T]{keep} }

type filter[T any] struct{ keep func(T) bool }

func (f *filter[T]) Process(_ int, b operator.Batch, out operator.Outbox) error {
	r := b.(*operator.Records[T])
	n, err := f.compact(r)
	if err != nil {
		return err
	}
	operator.Truncate(r, n)
	return emitOrRelease(0, r, out)
}

// compact moves the records to keep to the beginning of the batch and returns their number.
func (f *filter[T]) compact(r *operator.Records[T]) (n int, err error) {
	i := 0
	defer operator.Guard(&err, &i, r.Values)
	for ; i < len(r.Values); i++ {
		if f.keep(r.Values[i]) {
			r.Values[n], r.Times[n] = r.Values[i], r.Times[i]
			n++
		}
	}
	return n, nil
}
