package dataflow

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
)

// Value holds one value for each key. It is a handle: keep it in a field of a
// [Processor]. Copies of a handle use the same state. The methods take the [Context] of
// the call in progress and work on the state of its key.
//
// If T contains slices, maps or pointers, Get returns a value that shares memory with the
// state. Change it only if you Set it before the call returns.
type Value[T any] struct {
	_    [0]*T // keeps handles of different types from being converted into each other
	cell *process.ValueCell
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
	p, err := v.cell.Get(c.scope())
	if p == nil {
		return value, false, err
	}
	return *(*T)(p), true, nil
}

// Set replaces the key's value.
func (v Value[T]) Set(c Scope, value T) error { return v.cell.Set(c.scope(), unsafe.Pointer(&value)) }

// Clear removes the key's value.
func (v Value[T]) Clear(c Scope) error { return v.cell.Clear(c.scope()) }

//go:noinline
func newValueCell(name string, value any, opts []StateOption) *process.ValueCell {
	return &process.ValueCell{Handle: declare(name, value, opts)}
}
