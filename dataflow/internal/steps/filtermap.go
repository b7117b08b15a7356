package steps

import "github.com/flyball-stream/flyball/dataflow/operator"

// FilterMap returns an operator that replaces every record with the first result of
// f, and drops the record if the second is false.
func FilterMap[T, U any](out *operator.Pool[U], f func(T) (U, bool)) operator.Operator {
	return &filterMapper[T, U]{operator.NewOutlet(out, 0), f}
}

type filterMapper[T, U any] struct {
	to operator.Outlet[U]
	f  func(T) (U, bool)
}

func (m *filterMapper[T, U]) Process(_ int, b operator.Batch, out operator.Outbox) error {
	in := b.(*operator.Records[T])
	if err := m.apply(in, out); err != nil {
		return err
	}
	in.Release()
	return m.to.Flush(out)
}

// LeavesInput implements [operator.Sharer].
func (*filterMapper[T, U]) LeavesInput() {}

func (m *filterMapper[T, U]) apply(in *operator.Records[T], out operator.Outbox) (err error) {
	i := 0
	defer operator.Guard(&err, &i, in.Values)
	for i < len(in.Values) {
		to, room, err := m.to.Next(out)
		if err != nil {
			return err
		}
		n := len(to.Values)
		values, times := to.Values[:n+room], to.Times[:n+room]
		for ; n < len(values) && i < len(in.Values); i++ {
			var ok bool
			if values[n], ok = m.f(in.Values[i]); ok { // in place, which saves a copy
				times[n] = in.Times[i]
				n++
			}
		}
		clear(values[n:min(n+1, len(values))]) // a dropped record
		to.Values, to.Times = values[:n], times[:n]
	}
	return nil
}
