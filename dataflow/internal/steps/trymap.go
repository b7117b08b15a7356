package steps

import (
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// TryMap returns an operator that emits f(v) for every record v on output port 0.
// Records for which f returns an error go to port 1. If the pool bad is nil, the
// first error fails the task.
func TryMap[T, U any](
	out *operator.Pool[U], bad *operator.Pool[operator.Failure[T]], f func(T) (U, error),
) operator.Operator {
	return &tryMapper[T, U]{operator.NewOutlet(out, 0), operator.NewOutlet(bad, 1), bad != nil, f}
}

type tryMapper[T, U any] struct {
	to     operator.Outlet[U]
	bad    operator.Outlet[operator.Failure[T]]
	hasBad bool // a step reads port 1
	f      func(T) (U, error)
}

func (m *tryMapper[T, U]) Process(_ int, b operator.Batch, out operator.Outbox) error {
	in := b.(*operator.Records[T])
	if err := m.apply(in, out); err != nil {
		return err
	}
	in.Release()
	if err := m.to.Flush(out); err != nil {
		return err
	}
	return m.bad.Flush(out)
}

func (m *tryMapper[T, U]) apply(in *operator.Records[T], out operator.Outbox) (err error) {
	i := 0
	defer operator.Guard(&err, &i, in.Values)
	for ; i < len(in.Values); i++ {
		u, err := m.f(in.Values[i])
		switch {
		case err == nil:
			err = m.to.Put(u, in.Times[i], out)
		case m.hasBad:
			err = m.bad.Put(operator.Failure[T]{Record: in.Values[i], Err: err.Error()}, in.Times[i], out)
		default:
			return operator.Errorf("record %s: %w (to continue past such records, consume "+
				"the step's second stream)", operator.Quote(in.Values[i]), operator.Conceal(err, &in.Values[i]))
		}

		if err != nil {
			return err
		}
	}
	return nil
}
