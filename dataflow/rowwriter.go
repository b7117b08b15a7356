package dataflow

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	tablesteps "github.com/flyball-stream/flyball/dataflow/internal/steps/table"
)

// updateLayout has the types and offsets of the fields of an [Update].
type updateLayout struct {
	key, row            *raw.Type // the key is at offset 0
	kind, before, after uintptr
}

func layoutOfUpdate(t reflect.Type) updateLayout {
	return updateLayout{
		key: raw.TypeOf(t.Field(0).Type), row: raw.TypeOf(t.Field(2).Type),
		kind: t.Field(1).Offset, before: t.Field(2).Offset, after: t.Field(3).Offset,
	}
}

// A rowWriter emits the updates of a [keeper]. The rule writes the old and the new row to
// before and after, and calls write.
type rowWriter struct {
	*keeper
	before, after unsafe.Pointer // in update

	update   unsafe.Pointer
	layout   updateLayout
	equal    func(a, b unsafe.Pointer) bool
	detacher *tablesteps.Detacher
}

func (w *rowWriter) open(k *keeper) (err error) {
	t := k.result()
	w.keeper, w.layout, w.update = k, layoutOfUpdate(t.Reflect()), t.New()
	w.before, w.after = unsafe.Add(w.update, w.layout.before), unsafe.Add(w.update, w.layout.after)
	w.detacher = tablesteps.NewDetacher(reflect.New(w.layout.row.Reflect()).Interface())
	w.equal, err = codec.EqualOf(w.layout.row.Reflect())
	return err
}

// setResult sets before or after to the result of an accumulator.
func (w *rowWriter) setResult(row unsafe.Pointer, a *untypedAggregate, acc unsafe.Pointer) {
	a.result(acc, row)
	if w.detacher != nil {
		w.s.fail(w.detacher.Detach(row))
	}
}

// write emits the update of the current key, given whether it had a row and has one. It reports
// whether anything has changed.
func (w *rowWriter) write(had, has bool) (changed bool) {
	kind := (*ChangeKind)(unsafe.Add(w.update, w.layout.kind))
	switch {
	case had && has && !w.equal(w.before, w.after):
		*kind = Changed
	case had == has:
		return false
	case has:
		*kind = Inserted
		w.layout.row.Zero(w.before)
	default:
		*kind = Deleted
		w.layout.row.Zero(w.after)
	}
	w.layout.key.Copy(w.update, w.key)
	w.emit(w.update)
	return true
}
