package dataflow

import (
	"iter"
	"reflect"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
)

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
// chunks before them. The chunks are in a table of their own and never change.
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
