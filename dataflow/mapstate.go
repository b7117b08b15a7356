package dataflow

import (
	"iter"
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
)

// MapState holds a map for each key. It is a handle: keep it in a field of a [Processor].
// Each entry is stored separately, so the cost of a change depends only on the size of
// its entry, also in the next checkpoint.
//
// [MapState.All], [MapState.Len] and [MapState.Clear] need an index of each key's
// entries. It is built when one of them is first called, and takes as much memory as the
// map keys themselves. In a flow with a disk, a large index goes there too. Get, Put and
// Delete do not need it.
//
// Unlike in a Go map, all NaN are one key; see [KeyBy].
type MapState[MK comparable, MV any] struct {
	_    [0]*MK
	_    [0]*MV
	cell *process.MapCell
}

// NewMapState makes a handle. The name identifies the state within its step. MK must be a
// type that package codec can hash. A [TTL] applies to each entry separately.
func NewMapState[MK comparable, MV any](name string, opts ...StateOption) MapState[MK, MV] {
	return MapState[MK, MV]{cell: newMapCell(name, (*MK)(nil), (*MV)(nil), opts)}
}

// Get returns the value of k in the key's map and whether there is one.
func (m MapState[MK, MV]) Get(c Scope, k MK) (v MV, ok bool, err error) {
	p, err := m.cell.LookUp(c.scope(), unsafe.Pointer(&k))
	if p == nil {
		return v, false, err
	}
	return *(*MV)(p), true, nil
}

// Put sets the value of k in the key's map.
func (m MapState[MK, MV]) Put(c Scope, k MK, v MV) error {
	return m.cell.Put(c.scope(), unsafe.Pointer(&k), unsafe.Pointer(&v))
}

// Delete removes k from the key's map.
func (m MapState[MK, MV]) Delete(c Scope, k MK) error {
	return m.cell.Delete(c.scope(), unsafe.Pointer(&k))
}

// All returns the entries of the key's map. The order depends only on the map keys:
// numbers and strings are in ascending order, with NaN before all numbers; other types
// are in the order of their encodings.
//
// The cost of a loop grows with the entries that it reads, and with those added since
// the last loop. So a map can serve as a queue: read from the first entry, and break.
// To start elsewhere or go backward, use a [SortedMap].
//
// Entries that are added during the iteration are not included, and deleted ones are
// skipped. If values contain slices, maps or pointers, do not change the data that they
// share with the state. If the handle cannot be used, the sequence is empty and the
// processor's call fails.
func (m MapState[MK, MV]) All(c Scope) iter.Seq2[MK, MV] {
	return func(yield func(MK, MV) bool) {
		m.cell.Each(c.scope(), process.Range{}, func(k, v unsafe.Pointer) bool { return yield(*(*MK)(k), *(*MV)(v)) })
	}
}

// Len returns the number of entries of the key's map. With a [TTL], its time grows with
// the number of entries.
func (m MapState[MK, MV]) Len(c Scope) (int, error) { return m.cell.Len(c.scope()) }

// Clear removes all entries of the key's map.
func (m MapState[MK, MV]) Clear(c Scope) error { return m.cell.Clear(c.scope(), process.Range{}) }

// newMapCell returns the cell of a map. Key and value are nil pointers to its types.
//
//go:noinline
func newMapCell(name string, key, value any, opts []StateOption) *process.MapCell {
	return process.NewMapCell(declare(name, value, opts), reflect.TypeOf(key).Elem())
}
