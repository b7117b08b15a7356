// Package share has the operators of a table that all subtasks of a step need.
//
//	updates ══hash══▶ store ══broadcast══▶ reader ─▶ results
//	records ─────────────────────────────▶
//
// The store is an ordinary keyed step: checkpoints have each row once, and rows move and spill as all state does. Each
// reader keeps a [Copy], which is not state. The stores send all their rows to a reader that starts.
package share

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/table"
)

// A Layout describes the updates of a table.
type Layout struct {
	updates             operator.View
	key, row            *raw.Type
	keyAt, kindAt, toAt uintptr // offsets of Key, Kind and After
}

// LayoutOf returns the layout of the updates in a batch, which may be a nil *Records[table.Update[K, V]].
func LayoutOf(b operator.Batch) *Layout {
	l := &Layout{updates: operator.ViewOf(b)}
	field := func(name string) reflect.StructField {
		f, _ := l.updates.Value.Reflect().FieldByName(name)
		return f
	}
	key, after := field("Key"), field("After")
	l.key, l.row = raw.TypeOf(key.Type), raw.TypeOf(after.Type)
	l.keyAt, l.kindAt, l.toAt = key.Offset, field("Kind").Offset, after.Offset
	return l
}

// rowOf returns the row after an update, or nil if it is deleted.
func (l *Layout) rowOf(update unsafe.Pointer) unsafe.Pointer {
	if *(*table.ChangeKind)(unsafe.Add(update, l.kindAt)) == table.Deleted {
		return nil
	}
	return unsafe.Add(update, l.toAt)
}

// set makes an update that sets the row of a key, or deletes it if row is nil. Copies need no Before.
func (l *Layout) set(update, key, row unsafe.Pointer) {
	l.updates.Value.Zero(update)
	l.key.Copy(unsafe.Add(update, l.keyAt), key)
	if row == nil {
		*(*table.ChangeKind)(unsafe.Add(update, l.kindAt)) = table.Deleted
		return
	}
	l.row.Copy(unsafe.Add(update, l.toAt), row)
}

// NewStore returns the operator that keeps the rows of its key groups in the state "rows", and passes the updates on.
// In is the view of its keyed updates, and out the pool of its output.
func NewStore(l *Layout, in operator.View, out operator.Shape) operator.Operator {
	return &store{layout: l, in: in, to: operator.NewUntypedOutlet(out, 0)}
}

type store struct {
	layout  *Layout
	in      operator.View
	to      operator.UntypedOutlet
	backend *state.Backend
	rows    *state.Table
}

func (s *store) OpenState(b *state.Backend) (err error) {
	s.backend = b
	s.rows, err = state.OpenTable(b, state.TableSpec{
		Name: "rows", Key: s.layout.key.Reflect(), Value: s.layout.row.Reflect(),
		Meaning: []state.Property{{Name: "kind", Value: "shared table"}},
	})
	return err
}

func (s *store) Open(rt *operator.Runtime) error { return s.OpenState(rt.State) }

func (s *store) Process(_ int, b operator.Batch, out operator.Outbox) error {
	in := s.in.Keyed(b)
	for i, hash := range in.Hashes {
		key, row := s.in.Key.At(in.Keys, i), s.layout.rowOf(s.in.Value.At(in.Values, i))
		if row == nil {
			s.rows.Delete(key, hash)
		} else {
			s.rows.Put(key, hash, row)
		}
		update, err := s.to.Add(in.Times[i], out)
		if err != nil {
			return err
		}
		s.layout.set(update, key, row)
	}
	in.Release()
	return s.to.Flush(out)
}

// Replay emits all rows. It collects a key group first, because the task encodes state while Emit waits.
func (s *store) Replay(out operator.Outbox) error {
	update := s.layout.updates.Value
	var rows raw.Slice
	for _, group := range s.backend.Owned() {
		s.rows.RangeGroups([]int{group}, func(key, row unsafe.Pointer) bool {
			s.layout.set(update.Extend(&rows), key, row)
			return true
		})
		for i := range rows.Len {
			if err := s.to.Put(update.At(rows, i), operator.MinTimestamp, out); err != nil {
				return err
			}
		}
		update.Truncate(&rows, 0)
	}
	return s.to.Flush(out)
}
