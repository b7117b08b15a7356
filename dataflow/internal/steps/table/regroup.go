package table

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/steps"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/table"
)

// The kinds of the two updates of a row that moves to another group, for steps that tell them from a
// deletion and an insertion. Users never see them.
const (
	MovedOut = table.Deleted + 1 + iota
	MovedIn
)

// NewGroupBy returns the operator that adds to each update of its input the group of its row as the
// key. An update that moves a row to another group becomes two: a deletion from the old group, then
// an insertion into the new one. With marksMoves, their kinds are MovedOut and MovedIn.
func NewGroupBy[K, G comparable, V any](
	out *operator.KeyedPool[G, table.Update[K, V]], by func(K, V) G, hash func(G) uint64, marksMoves bool,
) operator.Operator {
	same, _ := codec.EqualFor[G]() // Build has refused groups for which this fails
	o := &groupBy[K, G, V]{out: out, by: by, hash: hash, canonical: codec.CanonicalFor[G](), equal: same}
	o.leaves, o.enters = table.Deleted, table.Inserted
	if marksMoves {
		o.leaves, o.enters = MovedOut, MovedIn
	}
	return o
}

type groupBy[K, G comparable, V any] struct {
	out       *operator.KeyedPool[G, table.Update[K, V]]
	by        func(K, V) G
	hash      func(G) uint64
	canonical func(G) G                              // nil if all groups are canonical
	equal     func(a, b G) bool                      // for groups that are not ==; nil if those are never equal
	batch     *operator.Keyed[G, table.Update[K, V]] // the batch that is being filled

	leaves, enters table.ChangeKind // of a row that moves
}

func (o *groupBy[K, G, V]) Process(_ int, b operator.Batch, out operator.Outbox) error {
	in := b.(*operator.Records[table.Update[K, V]])
	o.batch = o.out.Get()
	if err := o.apply(in, out); err != nil {
		return err
	}

	in.Release()
	if o.batch.Len() == 0 {
		o.batch.Release()
		return nil
	}
	return out.Emit(0, o.batch)
}

func (o *groupBy[K, G, V]) apply(
	in *operator.Records[table.Update[K, V]], out operator.Outbox,
) (err error) {
	i := 0
	defer operator.Guard(&err, &i, in.Values)

	for ; i < len(in.Values); i++ {
		if err := o.route(in.Values[i], in.Times[i], out); err != nil {
			return err
		}
	}
	return nil
}

// route sends an update to the groups of its row before and after the change.
func (o *groupBy[K, G, V]) route(u table.Update[K, V], at operator.Timestamp, out operator.Outbox) error {
	switch u.Kind {
	case table.Inserted:
		return o.put(o.by(u.Key, u.After), u, at, out)
	case table.Deleted:
		return o.put(o.by(u.Key, u.Before), u, at, out)
	}

	from, to := o.by(u.Key, u.Before), o.by(u.Key, u.After)
	if from == to || o.equal != nil && o.equal(from, to) {
		return o.put(to, u, at, out)
	}
	lost := table.Update[K, V]{Key: u.Key, Kind: o.leaves, Before: u.Before}
	if err := o.put(from, lost, at, out); err != nil {
		return err
	}
	return o.put(to, table.Update[K, V]{Key: u.Key, Kind: o.enters, After: u.After}, at, out)
}

func (o *groupBy[K, G, V]) put(
	g G, u table.Update[K, V], at operator.Timestamp, out operator.Outbox,
) error {
	to := o.batch
	if o.canonical != nil {
		g = o.canonical(g)
	}
	to.Keys, to.Hashes = append(to.Keys, g), append(to.Hashes, o.hash(g))
	to.Values, to.Times = append(to.Values, u), append(to.Times, at)
	if !to.Full() {
		return nil
	}

	o.batch = o.out.Get()
	return out.Emit(0, to)
}

// NewRegroup returns the operator that aggregates the rows of each group into a row. The aggregate
// must have Subtract. The input is the output of [NewGroupBy]. The state is named "groups".
func NewRegroup[K, G comparable, V, A, R any](
	out *operator.Pool[table.Update[G, R]], a agg.Aggregate[V, A, R],
) operator.Operator {
	return &regroup[K, G, V, A, R]{
		pool: out, out: operator.NewOutlet(out, 0), agg: a, detacher: NewDetacher((*R)(nil)),
	}
}

type regroup[K, G comparable, V, A, R any] struct {
	pool   operator.Shape
	out    operator.Outlet[table.Update[G, R]]
	agg    agg.Aggregate[V, A, R]
	groups steps.Updater[G, grouped[A, R]]
	Changes[G, R]
	detacher *Detacher
}

// grouped is the row of a group with its accumulator and the number of aggregated rows.
type grouped[A, R any] struct {
	Rows int64
	Acc  A
	Row  R
}

func (r *regroup[K, G, V, A, R]) OpenState(b *state.Backend) (err error) {
	if err = r.Init(); err != nil {
		return err
	}
	return r.groups.Open(b, state.Spec[G, grouped[A, R]]{
		Name: "groups", Meaning: []state.Property{{Name: "aggregate", Value: r.agg.Name}},
	})
}

func (r *regroup[K, G, V, A, R]) Open(rt *operator.Runtime) error { return r.OpenState(rt.State) }

func (r *regroup[K, G, V, A, R]) EmitRows(group int, out operator.Outbox) error {
	return EmitRows(r.groups.Table.Table(), group, r.pool, out, func(entry, x, key, row unsafe.Pointer) (bool, error) {
		*(*G)(key), *(*R)(row) = *(*G)(entry), (*grouped[A, R])(x).Row
		return true, nil
	})
}

func (r *regroup[K, G, V, A, R]) Process(_ int, b operator.Batch, out operator.Outbox) error {
	in := b.(*operator.Keyed[G, table.Update[K, V]])
	if err := r.apply(in, out); err != nil {
		return err
	}
	in.Release()
	return r.out.Flush(out)
}

func (r *regroup[K, G, V, A, R]) apply(
	in *operator.Keyed[G, table.Update[K, V]], out operator.Outbox,
) (err error) {
	i := 0
	defer operator.Guard(&err, &i, in.Values)

	for ; i < len(in.Values); i++ {
		x, created := r.groups.UpdateNext(in.Keys, in.Hashes, i)
		if created {
			if in.Values[i].Kind != table.Inserted {
				return emptyGroupError(in.Keys[i], in.Values[i])
			}
			x.Acc = r.agg.Zero()
		}

		after := row[R]{There: r.updateGroup(x, &in.Values[i])}
		if after.There {
			after.Value = r.agg.Result(x.Acc)
		}
		if r.detacher != nil {
			if err := r.detacher.Detach(unsafe.Pointer(&after.Value)); err != nil {
				return err
			}
		}
		u, ok := r.Update(in.Keys[i], x.Row, !created, after.Value, after.There)
		x.Row = after.Value
		if !after.There {
			r.groups.Table.Delete(in.Keys[i], in.Hashes[i])
		}

		if !ok {
			continue
		}
		if err := r.out.Put(u, in.Times[i], out); err != nil {
			return err
		}
	}

	return nil
}

// updateGroup removes the old row of an update from its group and adds the new one. It reports
// whether the group still has rows.
func (r *regroup[K, G, V, A, R]) updateGroup(x *grouped[A, R], u *table.Update[K, V]) bool {
	if u.Kind != table.Deleted {
		x.Acc = r.agg.Add(x.Acc, u.After)
		x.Rows++
	}
	if u.Kind != table.Inserted {
		x.Acc = r.agg.Subtract(x.Acc, r.agg.Add(r.agg.Zero(), u.Before))
		x.Rows--
	}
	return x.Rows > 0
}

// emptyGroupError returns the error for a row that leaves a group without rows.
func emptyGroupError[K, G comparable, V any](g G, u table.Update[K, V]) error {
	return operator.Errorf("%v of row %s: its group %s is empty; the function that returns the groups "+
		"must depend only on its arguments; if it has changed, give the step another dataflow.Version",
		u.Kind, operator.Quote(u.Before), operator.Quote(g))
}
