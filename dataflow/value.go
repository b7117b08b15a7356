package dataflow

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// Value holds one value for each key. It is a handle: keep it in a field of a
// [Processor]. Copies of a handle use the same state. The methods take the [Context] of
// the call in progress and work on the state of its key.
//
// If T contains slices, maps or pointers, Get returns a value that shares memory with the
// state. Change it only if you Set it before the call returns.
type Value[T any] struct {
	_    [0]*T // keeps handles of different types from being converted into each other
	cell *valueCell
}

// NewValue makes a handle. The name identifies the state within its step.
func NewValue[T any](name string, opts ...StateOption) Value[T] {
	return Value[T]{cell: newValueCell(name, (*T)(nil), opts)}
}

// Get returns the key's value, or a zero T if it has none.
func (v Value[T]) Get(c Scope) (T, error) {
	value, _, err := v.Lookup(c)
	return value, err
}

// Lookup returns the key's value and whether there is one.
func (v Value[T]) Lookup(c Scope) (value T, ok bool, err error) {
	p, err := v.cell.get(c.scope())
	if p == nil {
		return value, false, err
	}
	return *(*T)(p), true, nil
}

// Set replaces the key's value.
func (v Value[T]) Set(c Scope, value T) error { return v.cell.set(c.scope(), unsafe.Pointer(&value)) }

// Clear removes the key's value.
func (v Value[T]) Clear(c Scope) error { return v.cell.clear(c.scope()) }

type valueCell struct {
	handle
	valueStore
}

//go:noinline
func newValueCell(name string, value any, opts []StateOption) *valueCell {
	return &valueCell{handle: declare(name, value, opts)}
}

// usableIn also works for a zero handle, whose cell is nil.
func (v *valueCell) usableIn(s *scope) error {
	if v == nil {
		return errZeroHandle
	}
	return v.handle.usableIn(s)
}

func (v *valueCell) bind(s *scope, b *state.Backend) (err error) {
	if err = v.setOwner(s); err != nil {
		return err
	}
	values := v.valueTable("value")
	values.putOnly = true
	if v.table, err = openKeyTable(s, b, values, v.value); err != nil {
		return err
	}
	v.element = raw.TypeOf(v.value)
	v.expiry, err = openExpiry(&v.handle, b, s.whole, v)
	v.expiry.present(v.table)
	return err
}

// get returns the key's value, or nil.
func (v *valueCell) get(s *scope) (unsafe.Pointer, error) {
	if err := v.usableIn(s); err != nil {
		return nil, err
	}
	return v.load(s.entry, s.hash), nil
}

func (v *valueCell) set(s *scope, value unsafe.Pointer) error {
	if err := v.usableIn(s); err != nil {
		return err
	}
	v.store(s.entry, s.hash, value)
	return nil
}

func (v *valueCell) clear(s *scope) error {
	if err := v.usableIn(s); err != nil {
		return err
	}
	if v.expiry == nil {
		v.remove(s.entry, s.hash)
	} else {
		v.expiry.clear(s.entry, s.hash)
	}
	return nil
}

// A valueStore has one value for each entry, as a [Value] and a [MapState] do.
type valueStore struct {
	table   *state.Table
	element *raw.Type
	expiry  *expiry
}

// load returns the value that the call in progress sees, or nil.
func (v *valueStore) load(entry unsafe.Pointer, hash uint64) unsafe.Pointer {
	p := v.table.Get(entry, hash)
	if v.expiry == nil || p == nil && v.expiry.later.of(entry, hash) == nil {
		return p
	}
	switch later, isCurrent := v.expiry.read(entry, hash); {
	case later != nil:
		return later.values.Data
	case isCurrent:
		return p
	}
	return nil
}

// store sets the value that the call in progress sees. It reports whether the table has a new entry.
func (v *valueStore) store(entry unsafe.Pointer, hash uint64, value unsafe.Pointer) (created bool) {
	later := v.expiry.write(entry, hash)
	if later == nil {
		return v.table.Put(entry, hash, value)
	}
	later.values.Len = 0
	v.element.Append(&later.values, value)
	return false
}

func (v *valueStore) has(entry unsafe.Pointer, hash uint64) bool {
	return v.table.Get(entry, hash) != nil
}

func (v *valueStore) fetch(hashes []uint64) { v.table.Fetch(hashes) }

func (v *valueStore) remove(entry unsafe.Pointer, hash uint64) { v.table.Delete(entry, hash) }

func (v *valueStore) adopt(entry unsafe.Pointer, hash uint64, values raw.Slice) {
	v.table.Put(entry, hash, values.Data)
}
