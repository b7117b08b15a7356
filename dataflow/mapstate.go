package dataflow

import (
	"cmp"
	"iter"
	"reflect"
	"slices"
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
// type that [KeyBy] accepts as a key. A [TTL] applies to each entry separately.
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

// Distinct holds a set of values for each key, and for each value the classes that it was
// seen in, up to 64. It counts distinct values under several conditions at once. It is a
// handle: keep it in a field of a [Processor].
//
//	// Visitors of a page: all of them, and those who have bought something.
//	fresh, err := p.visitors.Add(c, visit.User, 1|buyer(visit)<<1)
//	if err != nil {
//		return err
//	}
//	counts.Visitors += int64(fresh & 1)
//	counts.Buyers += int64(fresh >> 1 & 1)
//
// Each value is stored separately, so a checkpoint holds only the new values. V must be a
// type that [KeyBy] accepts as a key. To count distinct values in a window, aggregate with
// agg.Distinct.
type Distinct[V comparable] struct{ seen MapState[V, uint64] }

// NewDistinct makes a handle. The name identifies the state within its step. A [TTL]
// applies to each value and counts from the last time that it was new in a class.
func NewDistinct[V comparable](name string, opts ...StateOption) Distinct[V] {
	opts = append(slices.Clip(opts), process.WithProperty("values", "classes"))
	return Distinct[V]{NewMapState[V, uint64](name, opts...)}
}

// Add records that v was seen in the classes whose bits are set. It returns the bits of
// the classes in which v was not seen before.
func (d Distinct[V]) Add(c Scope, v V, classes uint64) (fresh uint64, err error) {
	seen, _, err := d.seen.Get(c, v)
	if err != nil {
		return 0, err
	}
	if fresh = classes &^ seen; fresh == 0 {
		return 0, nil
	}
	return fresh, d.seen.Put(c, v, seen|fresh)
}

// Clear removes all values of the key. It needs the same index as [MapState.Clear].
func (d Distinct[V]) Clear(c Scope) error { return d.seen.Clear(c) }
