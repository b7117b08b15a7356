// Package changes has the step that makes a table from the changes of a database's rows. The connectors for Kafka and
// PostgreSQL share it.
package changes

import (
	"errors"
	"fmt"
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	tablesteps "github.com/flyball-stream/flyball/dataflow/internal/steps/table"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// Rules say what a change of type C does to a row of type V.
type Rules[C, V any] struct {
	// Row returns the new row within the change, or nil if the change deletes the row. It also reports whether the new
	// row lacks values, which have not changed.
	Row func(change *C) (row *V, isPartial bool)
	// Complete copies these values from the stored row, which is nil if there is none. It reports dropped input
	// to leaveOut. An error other than [ErrIgnore] stops the flow for good.
	Complete func(change *C, stored *V, leaveOut func(counter string, n int, remedy string)) error
	// Mark returns the part that a change has in a sweep. It is nil if the source has no sweeps. Otherwise the step
	// that gives the changes their keys needs the option [Route].
	Mark func(change unsafe.Pointer) Mark
}

// ErrIgnore is returned by [Rules.Complete] for a change that is to have no effect.
var ErrIgnore = errors.New("the change is ignored")

// Table adds the step name/rows, which stores the newest row of each key in its state "row". Aliases are former names
// of the table.
func Table[K comparable, C, V any](
	g *dataflow.Graph, changes dataflow.Keyed[K, C], name string, r Rules[C, V], aliases ...string,
) dataflow.Table[K, V] {
	var updates dataflow.Stream[dataflow.Update[K, V]]
	addRows(g, name, aliases, changes, &updates, rows{
		in: operator.ViewOf((*operator.Keyed[K, C])(nil)), mark: r.Mark,
		rowOf: func(change unsafe.Pointer) (unsafe.Pointer, bool) {
			row, isPartial := r.Row((*C)(change))
			return unsafe.Pointer(row), isPartial
		},
		complete: func(change, stored unsafe.Pointer, leaveOut func(string, int, string)) error {
			return r.Complete((*C)(change), (*V)(stored), leaveOut)
		},
	})
	return dataflow.TableOf(updates)
}

//go:noinline
func addRows(g *dataflow.Graph, name string, aliases []string, from, to any, model rows) {
	// The log defines the table's order, so the step does not take InOrder.
	s := &plan.Step{
		Name: name + "/rows", Verb: plan.ApplyChanges, Kind: "process", NeedsOrder: true, HasRows: true, Upserts: true,
	}
	for _, old := range aliases {
		s.Aliases = append(s.Aliases, old+"/rows")
	}
	s.New = func() operator.Operator { return newRows(model, s.Outputs[0]) }
	process.BuilderOf(g).Add(process.Step{Step: s, From: []any{from}, To: []any{to}})
	if _, err := codec.OfType(newRows(model, s.Outputs[0]).row.Reflect()); err != nil {
		g.Fail(s.Name, fmt.Errorf(`state "row": %w`, err))
	}
}

// rows is the operator of [Table].
type rows struct {
	in       operator.View
	rowOf    func(change unsafe.Pointer) (row unsafe.Pointer, isPartial bool)
	complete func(change, stored unsafe.Pointer, leaveOut func(string, int, string)) error
	mark     func(change unsafe.Pointer) Mark
	weight   func(change unsafe.Pointer) int64 // of a [Bag], in place of rowOf and complete

	row   *raw.Type
	equal func(a, b unsafe.Pointer) bool
	pool  operator.Shape
	to    operator.UntypedOutlet
	// The next update, which begins with its key, and its other fields.
	update, before, after unsafe.Pointer
	kind                  *dataflow.ChangeKind

	rt     *operator.Runtime
	stored *state.Table
	marks  *state.Table // the round in which a key was last seen; nil without sweeps
}

func newRows(r rows, pool operator.Shape) *rows {
	update := reflect.New(operator.ViewOf(pool.New()).Value.Reflect()).Elem()
	field := func(name string) unsafe.Pointer { return update.FieldByName(name).Addr().UnsafePointer() }
	r.update, r.kind = field("Key"), (*dataflow.ChangeKind)(field("Kind"))
	r.before, r.after, r.row = field("Before"), field("After"), raw.TypeOf(update.FieldByName("After").Type())
	r.pool, r.to = pool, operator.NewUntypedOutlet(pool, 0)
	return &r
}

// OpenState opens the rows as a dataflow.Value does.
func (r *rows) OpenState(b *state.Backend) (err error) {
	spec := state.TableSpec{
		Name: "row", Key: r.in.Key.Reflect(), Value: r.row.Reflect(), PutOnly: true,
		Meaning: []state.Property{{Name: "kind", Value: "value"}},
	}
	if r.stored, err = state.OpenTable(b, spec); err != nil || r.mark == nil {
		return err
	}
	spec.Name, spec.Value = "row/seen", reflect.TypeFor[uint32]()
	r.marks, err = state.OpenTable(b, spec)
	return err
}

// Open implements [operator.Opener].
func (r *rows) Open(rt *operator.Runtime) (err error) {
	if r.equal, err = codec.EqualOf(r.row.Reflect()); err != nil {
		return err
	}
	r.rt = rt
	return r.OpenState(rt.State)
}

// Process implements [operator.Operator].
func (r *rows) Process(_ int, b operator.Batch, out operator.Outbox) error {
	if err := r.applyAll(r.in.Keyed(b), out); err != nil {
		return err
	}
	b.Release()
	return r.to.Flush(out)
}

func (r *rows) applyAll(in *operator.UntypedKeyed, out operator.Outbox) (err error) {
	i := 0
	defer operator.GuardUntyped(&err, &i, r.in.Value, &in.Values)
	for ; i < len(in.Times) && err == nil; i++ {
		if i%state.LocateSize == 0 && r.stored.Len() > 0 {
			r.stored.Fetch(in.Hashes[i:])
		}
		key, hash, change := r.in.Key.At(in.Keys, i), in.Hashes[i], r.in.Value.At(in.Values, i)
		var m Mark
		if r.mark != nil {
			m = r.mark(change)
		}
		if m.IsSweep {
			err = r.sweep(m, in.Times[i], out)
			continue
		}
		if r.weight != nil {
			err = r.count(key, hash, r.weight(change), m, in.Times[i], out)
			continue
		}
		if m.Round != 0 {
			r.see(key, hash, m)
		}
		err = r.apply(key, hash, change, in.Times[i], out)
	}
	return err
}

// apply applies a change. A change that leaves the row equal causes no update.
func (r *rows) apply(
	key unsafe.Pointer, hash uint64, change unsafe.Pointer, at operator.Timestamp, out operator.Outbox,
) error {
	after, isPartial := r.rowOf(change)
	if after == nil {
		return r.remove(key, hash, at, out)
	}
	before := r.load(key, hash)
	if isPartial {
		if err := r.complete(change, before, r.rt.LeaveOut); err == ErrIgnore {
			return nil
		} else if err != nil {
			v := r.in.Value.Value(change)
			return operator.Errorf("record %s: %w", operator.Quote(v), operator.Permanent(operator.Conceal(err, v)))
		}
	}
	return r.set(key, hash, before, after, at, out)
}

// set replaces the row that load has returned.
func (r *rows) set(
	key unsafe.Pointer, hash uint64, before, after unsafe.Pointer, at operator.Timestamp, out operator.Outbox,
) error {
	*r.kind = dataflow.Changed
	if before == nil {
		*r.kind = dataflow.Inserted
	} else if r.equal(before, after) {
		return nil
	}
	r.stored.Put(key, hash, after)
	r.row.Copy(r.after, after)
	return r.to.Put(r.update, at, out)
}

// remove deletes a row. There may be none, for example at the tombstone after a deletion.
func (r *rows) remove(key unsafe.Pointer, hash uint64, at operator.Timestamp, out operator.Outbox) error {
	if r.load(key, hash) == nil {
		return nil
	}
	r.stored.Delete(key, hash)
	*r.kind = dataflow.Deleted
	r.row.Zero(r.after)
	return r.to.Put(r.update, at, out)
}

// load begins the next update with a key and its stored row. It returns that copy of the row, or nil.
func (r *rows) load(key unsafe.Pointer, hash uint64) (before unsafe.Pointer) {
	r.in.Key.Copy(r.update, key)
	stored := r.stored.Get(key, hash)
	if stored == nil {
		r.row.Zero(r.before)
		return nil
	}
	r.row.Copy(r.before, stored)
	return r.before
}

// EmitRows implements [operator.RowEmitter].
func (r *rows) EmitRows(group int, out operator.Outbox) error {
	return tablesteps.EmitRows(r.stored, group, r.pool, out, func(entry, value, key, row unsafe.Pointer) (bool, error) {
		r.in.Key.Copy(key, entry)
		r.row.Copy(row, value)
		return true, nil
	})
}
