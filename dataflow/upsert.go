package dataflow

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// Upsert makes a table from the last record of each key. The function f returns the new
// row, or false to delete the row. A record that changes nothing makes no update.
//
// The last record is the last one to arrive. With [InOrder] it is the last in event time,
// and a late record is ignored if the row is from a later one. A deleted row leaves no
// trace, so a late record inserts it again. Rows stay until they are deleted, unless the
// step has the option [Expire].
func Upsert[K comparable, T, V any](k Keyed[K, T], name string, f func(T) (V, bool), opts ...Option) Table[K, V] {
	k.g.Need(name, "function", f)
	k.g.failIf(name, checkState[V]("row"))
	pool := operator.NewPool[Update[K, V]]()
	spec := &keeperSpec{
		name: name, batch: (*operator.Keyed[K, T])(nil), hash: raw.ByPointer(k.hash), pool: pool,
		value: reflect.TypeOf((*V)(nil)).Elem(),
	}
	at := addUpsert(k.port, spec, func(record, row unsafe.Pointer) (has bool) {
		*(*V)(row), has = f(*(*T)(record))
		return has
	}, opts)
	return Table[K, V]{Stream[Update[K, V]]{at, pool}, k.hash}
}

//go:noinline
func addUpsert(in port, spec *keeperSpec, f func(record, row unsafe.Pointer) bool, opts []Option) port {
	spec.kind, spec.dropsOvertaken = "upsert", true
	spec.table = tableSpec{name: "row", meaning: kindProperty("value"), putOnly: true}
	spec.newRule = func() keeperRule { return &upsertRule{f: f} }
	return addKeeper(in, spec, opts)
}

// upsertRule is the [keeperRule] of Upsert. Its values are the rows.
type upsertRule struct {
	rowWriter
	f func(record, row unsafe.Pointer) bool
}

func (r *upsertRule) open(k *keeper, _ *state.Backend) error { return r.rowWriter.open(k) }

func (r *upsertRule) apply(record unsafe.Pointer) (has bool, err error) {
	s := r.s
	stored := r.values.Get(s.entry, s.hash)
	if stored != nil {
		r.layout.row.Copy(r.before, stored)
	}
	switch has = r.f(record, r.after); {
	case !r.write(stored != nil, has):
	case has:
		r.values.Put(s.entry, s.hash, r.after)
	default:
		r.values.Delete(s.entry, s.hash)
	}
	return has, nil
}

func (r *upsertRule) expire(row unsafe.Pointer) {
	r.layout.row.Copy(r.before, row)
	r.write(true, false)
}
