package process

import (
	"time"
	"unsafe"
)

// upsert is the processor of Upsert. Its values are the rows.
type upsert struct {
	rowWriter
	f func(record, row unsafe.Pointer) bool
}

// NewUpsert returns the operator of Upsert. F writes the row of a record, or returns false. By event time, a late
// record is ignored if its key has had a later one.
func NewUpsert(spec *Spec, f func(record, row unsafe.Pointer) bool, byEventTime bool) *Operator {
	row := layoutOfUpdate(spec.result().Reflect()).row.Reflect()
	rows := newKeyValues(spec, tableSpec{name: "row", meaning: kindProperty("value"), putOnly: true}, row)
	if byEventTime {
		rows.times = &lifetimes{d: spec.Expire}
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
