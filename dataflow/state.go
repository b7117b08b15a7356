package dataflow

import (
	"iter"
	"reflect"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
)

// A StateOption adjusts the state of one handle.
type StateOption func(*handle)

// handle is the name that the released API has for the argument of a [StateOption].
type handle = process.Handle

// TTL gives state a time to live: a key's state, or an entry of a [MapState], expires d of
// event time after the greatest event time at which it was written. The state is removed
// when the watermark reaches the time of expiry. A late record counts as a record at the
// watermark.
//
// Expiry does not depend on how far one split or input is read ahead of another. A record
// does not see state that has expired at its own event time, nor state that was first
// written d or more after that time. If it writes, it starts a new value, list or entry,
// and the others remain for the records of their times. So a key may hold one for each d
// of event time between the watermark and its latest record.
//
// If state was stored before it had a TTL, it starts to expire with its next write. Another d
// applies to later writes, and never brings a stored time of expiry forward.
// Removing a TTL from a handle requires a restore that allows state to be dropped, and
// drops the state that records ahead of the watermark have started.
func TTL(d time.Duration) StateOption { return process.WithTTL(d, false) }

// ProcessingTTL is like [TTL], in processing time.
func ProcessingTTL(d time.Duration) StateOption { return process.WithTTL(d, true) }

// TableRows declares that a [Value] has the rows of the table that its processor makes; see [TableOf]. The value of
// each key must be the After of its last update, and a key without a row must have none. The rows can then fill steps
// that are added later. The option does not change the state, so it may be added between runs. It excludes a [TTL].
func TableRows() StateOption { return process.WithRows(nil) }

// declare returns the declaration of a handle for values of the type that value points at.
func declare(name string, value any, opts []StateOption) process.Handle {
	h := process.NewHandle(name, value)
	for _, o := range opts {
		h.Apply(o)
	}
	return h
}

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

// List holds a list of values for each key. It is a handle: keep it in a field of a
// [Processor]. The cost of appending does not depend on the length of the list. A
// checkpoint holds the new elements and repeats only the last few old ones.
type List[T any] struct {
	_    [0]*T
	cell *process.ListCell
}

// NewList makes a handle. The name identifies the state within its step. A [TTL] applies
// to the whole list and counts from the Append with the greatest event time.
func NewList[T any](name string, opts ...StateOption) List[T] {
	return List[T]{cell: newListCell(name, (*T)(nil), (*head[T])(nil), opts)}
}

// Append adds values to the end of the key's list.
func (l List[T]) Append(c Scope, values ...T) error {
	return l.cell.Append(c.scope(), raw.SliceOf(values))
}

// All returns the elements of the key's list with their indexes. Elements appended during
// the iteration are not included. If elements contain slices, maps or pointers, do not
// change the data that they share with the state. If the handle cannot be used, the
// sequence is empty and the processor's call fails.
func (l List[T]) All(c Scope) iter.Seq2[int, T] {
	return func(yield func(int, T) bool) {
		l.cell.ChunksOf(c.scope(), func(first int, chunk raw.Slice) bool {
			for i, v := range raw.Typed[T](chunk) {
				if !yield(first+i, v) {
					return false
				}
			}
			return true
		})
	}
}

// Len returns the length of the key's list.
func (l List[T]) Len(c Scope) (int, error) { return l.cell.Len(c.scope()) }

// Clear removes the key's list.
func (l List[T]) Clear(c Scope) error { return l.cell.Clear(c.scope()) }

// head is the main entry of a list. It holds the last elements and the number of full
// chunks before them. The chunks are in a table of their own and never change. Stored state has its name and package.
type head[T any] struct {
	Full int
	Tail []T
}

// newListCell returns the cell of a list. Element and head are nil pointers to its types.
//
//go:noinline
func newListCell(name string, element, head any, opts []StateOption) *process.ListCell {
	return process.NewListCell(declare(name, element, opts), reflect.TypeOf(head).Elem())
}
