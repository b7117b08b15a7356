package table

import (
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/table"
)

// NewMapRows returns the operator that applies f to both rows of each update. It has no state.
func NewMapRows[K comparable, V, U any](
	out *operator.Pool[table.Update[K, U]], f func(K, V) (U, bool),
) operator.Operator {
	return &mapRows[K, V, U]{out: operator.NewOutlet(out, 0), f: f}
}

type mapRows[K comparable, V, U any] struct {
	out     operator.Outlet[table.Update[K, U]]
	f       func(K, V) (U, bool)
	changes Changes[K, U]
}

func (m *mapRows[K, V, U]) Open(*operator.Runtime) error { return m.changes.Init() }

func (m *mapRows[K, V, U]) Process(_ int, b operator.Batch, out operator.Outbox) error {
	in := b.(*operator.Records[table.Update[K, V]])
	if err := m.apply(in, out); err != nil {
		return err
	}
	in.Release()
	return m.out.Flush(out)
}

func (m *mapRows[K, V, U]) apply(in *operator.Records[table.Update[K, V]], out operator.Outbox) (err error) {
	i := 0
	defer operator.Guard(&err, &i, in.Values)

	for ; i < len(in.Values); i++ {
		var before, after row[U]
		from := &in.Values[i]
		if from.Kind != table.Inserted {
			before.Value, before.There = m.f(from.Key, from.Before)
		}
		if from.Kind != table.Deleted {
			after.Value, after.There = m.f(from.Key, from.After)
		}

		u, ok := m.changes.Update(from.Key, before.Value, before.There, after.Value, after.There)
		if !ok {
			continue
		}
		if err := m.out.Put(u, in.Times[i], out); err != nil {
			return err
		}
	}
	return nil
}
