package dataflow

import (
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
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
	spec := &untypedSpec{in: (*operator.Keyed[K, T])(nil), hash: raw.ByPointer(k.hash), out: pool}
	at := addUpsert(k.port, name, spec, func(record, row unsafe.Pointer) (has bool) {
		*(*V)(row), has = f(*(*T)(record))
		return has
	}, opts)
	return Table[K, V]{Stream[Update[K, V]]{at, pool}, k.hash}
}

//go:noinline
func addUpsert(in port, name string, spec *untypedSpec, f func(record, row unsafe.Pointer) bool, opts []Option) port {
	s, byEventTime := &plan.Step{Name: name, Kind: "upsert"}, usesEventTime(opts)
	return addExpiring(in, s, spec, func() *processor { return newUpsert(spec, f, byEventTime) }, opts)
}

// upsert is the processor of Upsert. Its values are the rows.
type upsert struct {
	rowWriter
	f func(record, row unsafe.Pointer) bool
}

// newUpsert returns the operator of Upsert. F writes the row of a record, or returns false. By event time, a late
// record is ignored if its key has had a later one.
func newUpsert(spec *untypedSpec, f func(record, row unsafe.Pointer) bool, byEventTime bool) *processor {
	row := layoutOfUpdate(spec.result().Reflect()).row.Reflect()
	rows := newKeyValues(spec, tableSpec{name: "row", meaning: kindProperty("value"), putOnly: true}, row)
	if byEventTime {
		rows.times = &lifetimes{d: spec.expire}
	}
	r := &upsert{newRowWriter(spec, rows), f}
	return spec.newOperator(r, r.process, r.sweep)
}

func (r *upsert) process(record unsafe.Pointer) error {
	if r.times.isOvertaken() {
		return nil // it has been counted as late
	}
	s := r.s
	stored := r.values.Get(s.entry, s.hash)
	if stored != nil {
		r.layout.row.Copy(r.before, stored)
	}
	has := r.f(record, r.after)
	switch {
	case !r.write(stored != nil, has):
	case has:
		r.values.Put(s.entry, s.hash, r.after)
	default:
		r.values.Delete(s.entry, s.hash)
	}
	if has {
		r.times.extend()
	} else {
		r.times.end()
	}
	return nil
}

// sweep deletes the row of the current key if it has expired.
func (r *upsert) sweep(time.Time) error {
	if r.times.fire() {
		r.layout.row.Copy(r.before, r.values.Get(r.s.entry, r.s.hash))
		r.write(true, false)
		r.values.Delete(r.s.entry, r.s.hash)
	}
	return nil
}
