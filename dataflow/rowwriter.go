package dataflow

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	tablesteps "github.com/flyball-stream/flyball/dataflow/internal/steps/table"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/table"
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

// A rowWriter is the state of a processor that makes a table, and emits its updates. The processor writes the old
// and the new row to before and after, and calls write.
type rowWriter struct {
	keyValues
	before, after unsafe.Pointer // in update

	update   unsafe.Pointer
	layout   updateLayout
	equal    func(a, b unsafe.Pointer) bool
	detacher *tablesteps.Detacher
}

func newRowWriter(spec *untypedSpec, values keyValues) rowWriter {
	t := spec.result()
	w := rowWriter{keyValues: values, layout: layoutOfUpdate(t.Reflect()), update: t.New()}
	w.before, w.after = unsafe.Add(w.update, w.layout.before), unsafe.Add(w.update, w.layout.after)
	w.detacher = tablesteps.NewDetacher(reflect.New(w.layout.row.Reflect()).Interface())
	return w
}

func (w *rowWriter) bind(s *scope, b *state.Backend) (err error) {
	if w.equal, err = codec.EqualOf(w.layout.row.Reflect()); err != nil {
		return err
	}
	return w.keyValues.bind(s, b)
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
	kind := (*table.ChangeKind)(unsafe.Add(w.update, w.layout.kind))
	switch {
	case had && has && !w.equal(w.before, w.after):
		*kind = table.Changed
	case had == has:
		return false
	case has:
		*kind = table.Inserted
		w.layout.row.Zero(w.before)
	default:
		*kind = table.Deleted
		w.layout.row.Zero(w.after)
	}
	w.layout.key.Copy(w.update, w.s.typedKey)
	w.emit(w.update)
	return true
}
