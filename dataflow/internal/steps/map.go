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
