package process

import (
	"errors"
	"fmt"
	"reflect"
	"unsafe"

	tablesteps "github.com/flyball-stream/flyball/dataflow/internal/steps/table"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/table"
)

// A RowOf writes the row that a key's stored value stands for, or returns false if it stands for none.
type RowOf func(value, row unsafe.Pointer) bool

// WithRows says that a Value has the rows of the table that its processor emits. RowOf is nil if the values are the
// rows.
func WithRows(rowOf RowOf) func(*Handle) {
	return func(h *Handle) { h.hasRows, h.rowOf = true, rowOf }
}

// A rowStore is state with a value for each key. Its table is nil unless the values stand for the processor's rows.
type rowStore interface {
	storedRows() (*state.Table, RowOf)
}

func (v *ValueCell) storedRows() (*state.Table, RowOf) {
	switch {
	case !v.hasRows:
		return nil, nil
	case v.rowOf != nil:
		return v.table, v.rowOf
	}
	return v.table, copyOf(v.element.Copy)
}

func (r *upsert) storedRows() (*state.Table, RowOf)  { return r.values, copyOf(r.layout.row.Copy) }
func (r *fold) storedRows() (*state.Table, RowOf)    { return r.values, r.agg.rowOf }
func (r *regroup) storedRows() (*state.Table, RowOf) { return r.values, r.agg.rowOf }

func copyOf(copy func(to, from unsafe.Pointer)) RowOf {
	return func(value, row unsafe.Pointer) bool {
		copy(row, value)
		return true
	}
}

func (a *Aggregate) rowOf(acc, row unsafe.Pointer) bool {
	a.Result(acc, row)
	return true
}

// EmitRows implements [operator.RowEmitter] for a step that has rows. The records that wait in the sorter have made no
// rows yet.
func (m *Operator) EmitRows(group int, out operator.Outbox) error {
	for _, s := range m.states {
		store, ok := s.(rowStore)
		if !ok {
			continue
		}
		if t, rowOf := store.storedRows(); t != nil {
			return tablesteps.EmitRows(t, group, m.pool, out, func(entry, v, key, row unsafe.Pointer) (bool, error) {
				return rowOf(v, row), m.s.keys.restore(key, m.s.whole.streamKey(entry))
			})
		}
	}
	return operator.Permanent(errors.New("the step stores no rows"))
}

// RangeKeys calls f for the keys of a key group, once for each Value and List that they have, or only for the named
// one. F must not use the state.
func (m *Operator) RangeKeys(group int, name string, f func(key unsafe.Pointer)) (err error) {
	s := m.s
	for _, t := range s.whole.tables {
		if name != "" && t.Name() != name {
			continue
		}
		t.RangeGroups([]int{group}, func(entry, _ unsafe.Pointer) bool {
			if err = s.keys.restore(s.typedKey, s.whole.streamKey(entry)); err == nil {
				f(s.typedKey)
			}
			return err == nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// EmitRows implements [operator.RowEmitter] if the inner operator does.
func (o *sortedStep) EmitRows(group int, out operator.Outbox) error {
	return o.inner.(operator.RowEmitter).EmitRows(group, out)
}

// EmitRows implements [operator.RowEmitter]. The key of a row is a struct of group and rank.
func (o *rankOperator) EmitRows(group int, out operator.Outbox) error {
	rank := layoutOfUpdate(resultOf(o.pool).Reflect()).key.Reflect().Field(1).Offset
	read := func(entry, value, key, row unsafe.Pointer) (bool, error) {
		slot := *(*int)(entry)
		if slot >= o.n {
			return false, nil
		}
		*(*int)(unsafe.Add(key, rank)) = slot + 1
		o.rows.element.Copy(row, value)
		return true, o.s.keys.restore(key, o.rows.keys.streamKey(entry))
	}
	return tablesteps.EmitRows(o.rows.table, group, o.pool, out, read)
}

// CheckRows reports whether a handle of a processor has [WithRows], and returns the mistake in that. The processor has
// keys and results of the given types.
func CheckRows(processor any, key, result reflect.Type) (hasRows bool, err error) {
	cells, _ := findHandles(processor) // CheckHandles reports the mistakes
	for _, c := range cells {
		h := c.declaration()
		if !h.hasRows {
			continue
		}
		switch _, isValue := c.(*ValueCell); {
		case !isValue || hasRows:
			err = errors.New("it is for one Value of a processor")
		case h.ttl > 0:
			err = errors.New("with a TTL, rows would expire without an update; delete them in a timer")
		case h.rowOf == nil && !isUpdate(result, key, h.value):
			err = fmt.Errorf("the processor emits %v; want dataflow.Update[%v, %v]", result, key, h.value)
		}
		hasRows = true
		if err != nil {
			return false, fmt.Errorf("state %q: option TableRows: %w", h.name, err)
		}
	}
	return hasRows, nil
}

// isUpdate reports whether t is the type of the updates of a table with the given keys and rows.
func isUpdate(t, key, row reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.NumField() == 4 && t.Field(1).Type == reflect.TypeFor[table.ChangeKind]() &&
		t.Field(0).Type == key && t.Field(3).Type == row
}
