package table

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/steps"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/table"
)

// NewJoin returns the operator that computes, for each key, a row from the rows that two tables
// have for it. f gets nil for a row that does not exist. If neither exists, there is no row. The
// input ports are the updates of the tables by key, a Keyed[K, Update[K, A]] and a Keyed[K,
// Update[K, B]]. The state is named "rows".
func NewJoin[K comparable, A, B, U any](
	out *operator.Pool[table.Update[K, U]], f func(k K, a *A, b *B) (U, bool),
) operator.Operator {
	return &join[K, A, B, U]{
		pool: out, out: operator.NewOutlet(out, 0), f: f, keepsArguments: codec.HasReferences(reflect.TypeFor[U]()),
	}
}

type join[K comparable, A, B, U any] struct {
	pool operator.Shape
	out  operator.Outlet[table.Update[K, U]]
	f    func(k K, a *A, b *B) (U, bool)
	rows steps.Updater[K, joined[A, B, U]]
	Changes[K, U]
	// keepsArguments is set if a row may contain pointers to the arguments of f. Otherwise the
	// arguments point to left and right, which are reused.
	keepsArguments bool
	left           A
	right          B
}

// joined is a row with the two rows from which it is computed.
type joined[A, B, U any] struct {
	Left  row[A]
	Right row[B]
	Row   row[U]
}

func (j *join[K, A, B, U]) OpenState(b *state.Backend) (err error) {
	if err = j.Init(); err != nil {
		return err
	}
	return j.rows.Open(b, state.Spec[K, joined[A, B, U]]{
		Name: "rows", Meaning: []state.Property{{Name: "kind", Value: "join of tables"}},
	})
}

func (j *join[K, A, B, U]) Open(rt *operator.Runtime) error { return j.OpenState(rt.State) }

func (j *join[K, A, B, U]) EmitRows(group int, out operator.Outbox) error {
	return EmitRows(j.rows.Table.Table(), group, j.pool, out, func(entry, v, key, row unsafe.Pointer) (bool, error) {
		x := (*joined[A, B, U])(v)
		*(*K)(key), *(*U)(row) = *(*K)(entry), x.Row.Value
		return x.Row.There, nil
	})
}

func (j *join[K, A, B, U]) Process(port int, b operator.Batch, out operator.Outbox) error {
	var err error
	if port == 0 {
		err = applyUpdates(j, b, out, func(x *joined[A, B, U]) *row[A] { return &x.Left })
	} else {
		err = applyUpdates(j, b, out, func(x *joined[A, B, U]) *row[B] { return &x.Right })
	}
	if err != nil {
		return err
	}
	b.Release()
	return j.out.Flush(out)
}

// applyUpdates applies the updates of one side.
func applyUpdates[K comparable, A, B, U, V any](
	j *join[K, A, B, U], b operator.Batch, out operator.Outbox,
	side func(*joined[A, B, U]) *row[V],
) (err error) {
	in := b.(*operator.Keyed[K, table.Update[K, V]])
	i := 0
	defer operator.Guard(&err, &i, in.Values)

	for ; i < len(in.Values); i++ {
		x, _ := j.rows.UpdateNext(in.Keys, in.Hashes, i)
		*side(x) = row[V]{in.Values[i].After, in.Values[i].Kind != table.Deleted}
		before := x.Row
		x.Row = j.computeRow(in.Keys[i], x)
		u, ok := j.Update(in.Keys[i], before.Value, before.There, x.Row.Value, x.Row.There)
		if !x.Left.There && !x.Right.There {
			j.rows.Table.Delete(in.Keys[i], in.Hashes[i])
		}

		if !ok {
			continue
		}
		if err := j.out.Put(u, in.Times[i], out); err != nil {
			return err
		}
	}

	return nil
}

// computeRow computes the row of a key. It passes copies of the two sides to f, because the state
// changes in place.
func (j *join[K, A, B, U]) computeRow(key K, x *joined[A, B, U]) (r row[U]) {
	var left *A
	var right *B
	if x.Left.There {
		left = copyValue(&j.left, x.Left.Value, j.keepsArguments)
	}

	if x.Right.There {
		right = copyValue(&j.right, x.Right.Value, j.keepsArguments)
	}
	if left == nil && right == nil {
		return r
	}

	if r.Value, r.There = j.f(key, left, right); !r.There {
		return row[U]{}
	}
	return r
}

// copyValue returns a pointer to a copy of v: new memory if kept, or else scratch.
func copyValue[V any](scratch *V, v V, kept bool) *V {
	if kept {
		return new(v)
	}
	*scratch = v
	return scratch
}
