package process

import (
	"time"
	"unsafe"
)

// fold is the processor of a Fold by event time. Its values are the accumulators.
type fold struct {
	rowWriter
	agg *Aggregate
}

// NewFold returns the operator of a Fold by event time. It stores its accumulators as [tablesteps.NewFold] does,
// so that each can restore those of the other. That one takes neither InOrder nor Expire, but takes half the time.
func NewFold(spec *Spec, a *Aggregate) *Operator {
	r := &fold{newRowWriter(spec, a.state(spec, "rows", kindProperty("fold"))), a}
	return spec.newOperator(r, r.process, r.sweep)
}

func (r *fold) process(record unsafe.Pointer) error {
	acc, created := r.values.Update(r.s.entry, r.s.hash)
	if !created {
		r.setResult(r.before, r.agg, acc)
	}
	r.agg.Add(acc, record, created)
	r.setResult(r.after, r.agg, acc)
	r.write(!created, true)
	r.times.extend()
	return nil
}

// sweep deletes the row of the current key if it has expired.
func (r *fold) sweep(time.Time) error {
	if r.times.fire() {
		r.setResult(r.before, r.agg, r.values.Get(r.s.entry, r.s.hash))
		r.write(true, false)
		r.values.Delete(r.s.entry, r.s.hash)
	}
	return nil
}

// rolling is the processor of a Rolling by event time. Its values are the accumulators.
type rolling struct {
	keyValues
	agg           *Aggregate
	entry, result unsafe.Pointer // an Entry, and its field Value
}

// NewRolling returns the operator of a Rolling by event time. It stores its accumulators as steps.Rolling does,
// so that each can restore those of the other. That one takes neither InOrder nor Expire, but takes half the time.
func NewRolling(spec *Spec, a *Aggregate) *Operator {
	t := spec.result()
	r := &rolling{keyValues: a.state(spec, "acc", nil), agg: a, entry: t.New()}
	r.result = unsafe.Add(r.entry, t.Reflect().Field(1).Offset)
	return spec.newOperator(r, r.process, r.sweep)
}

func (r *rolling) process(record unsafe.Pointer) error {
	acc, created := r.values.Update(r.s.entry, r.s.hash)
	r.agg.Add(acc, record, created)
	r.s.keys.Copy(r.entry, r.s.typedKey)
	r.agg.Result(acc, r.result)
	r.emit(r.entry)
	r.times.extend()
	return nil
}

// sweep removes the accumulator of the current key if it has expired.
func (r *rolling) sweep(time.Time) error {
	if r.times.fire() {
		r.values.Delete(r.s.entry, r.s.hash)
	}
	return nil
}
