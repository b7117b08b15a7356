package dataflow

import (
	"cmp"
	"iter"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
)

// SortedMap is a [MapState] whose entries can be read from any map key on, in both directions.
// It is a handle: keep it in a field of a [Processor]. To sort by time, use [time.Time.UnixNano]
// as the map key. NaN is before all numbers.
//
// A loop costs a search, the entries that it reads, and those added since the last loop. Its body
// may change the map: entries that it adds are not included, deleted ones are skipped, and changed
// ones have their new values. If values contain slices, maps or pointers, do not change the data
// that they share with the state. If the handle cannot be used, a sequence is empty and the
// processor's call fails.
//
// Both types store the same state, so one may replace the other between runs.
type SortedMap[MK cmp.Ordered, MV any] struct {
	_    [0]*MK
	_    [0]*MV
	cell *process.MapCell
}

// NewSortedMap makes a handle. The name identifies the state within its step. A [TTL] applies to
// each entry separately.
func NewSortedMap[MK cmp.Ordered, MV any](name string, opts ...StateOption) SortedMap[MK, MV] {
	return SortedMap[MK, MV]{cell: newMapCell(name, (*MK)(nil), (*MV)(nil), opts)}
}

// Get returns the value of k in the key's map and whether there is one.
func (m SortedMap[MK, MV]) Get(c Scope, k MK) (v MV, ok bool, err error) {
	p, err := m.cell.LookUp(c.scope(), unsafe.Pointer(&k))
	if p == nil {
		return v, false, err
	}
	return *(*MV)(p), true, nil
}

// Put sets the value of k in the key's map.
func (m SortedMap[MK, MV]) Put(c Scope, k MK, v MV) error {
	return m.cell.Put(c.scope(), unsafe.Pointer(&k), unsafe.Pointer(&v))
}

// Delete removes k from the key's map.
func (m SortedMap[MK, MV]) Delete(c Scope, k MK) error {
	return m.cell.Delete(c.scope(), unsafe.Pointer(&k))
}

// DeleteBefore removes the entries whose map keys are less than k.
func (m SortedMap[MK, MV]) DeleteBefore(c Scope, k MK) error {
	return m.cell.Clear(c.scope(), process.Range{Start: unsafe.Pointer(&k), Backward: true})
}

// All returns the entries of the key's map in ascending order.
func (m SortedMap[MK, MV]) All(c Scope) iter.Seq2[MK, MV] { return m.along(c, process.Range{}) }

// Backward returns the entries of the key's map in descending order.
func (m SortedMap[MK, MV]) Backward(c Scope) iter.Seq2[MK, MV] {
	return m.along(c, process.Range{Backward: true})
}

// From returns the entries whose map keys are k or greater, in ascending order.
func (m SortedMap[MK, MV]) From(c Scope, k MK) iter.Seq2[MK, MV] {
	return m.along(c, process.Range{Start: unsafe.Pointer(&k)})
}

// Before returns the entries whose map keys are less than k, in descending order.
func (m SortedMap[MK, MV]) Before(c Scope, k MK) iter.Seq2[MK, MV] {
	return m.along(c, process.Range{Start: unsafe.Pointer(&k), Backward: true})
}

func (m SortedMap[MK, MV]) along(c Scope, r process.Range) iter.Seq2[MK, MV] {
	return func(yield func(MK, MV) bool) {
		m.cell.Each(c.scope(), r, func(k, v unsafe.Pointer) bool { return yield(*(*MK)(k), *(*MV)(v)) })
	}
}

// Len returns the number of entries of the key's map. With a [TTL], its time grows with the
// number of entries.
func (m SortedMap[MK, MV]) Len(c Scope) (int, error) { return m.cell.Len(c.scope()) }

// Clear removes all entries of the key's map.
func (m SortedMap[MK, MV]) Clear(c Scope) error { return m.cell.Clear(c.scope(), process.Range{}) }
