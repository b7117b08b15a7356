package dataflow

import (
	"iter"
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/state"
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
	cell *mapCell
}

// NewMapState makes a handle. The name identifies the state within its step. MK must be a
// type that package codec can hash. A [TTL] applies to each entry separately.
func NewMapState[MK comparable, MV any](name string, opts ...StateOption) MapState[MK, MV] {
	return MapState[MK, MV]{cell: newMapCell(name, (*MK)(nil), (*MV)(nil), opts)}
}

// Get returns the value of k in the key's map and whether there is one.
func (m MapState[MK, MV]) Get(c Scope, k MK) (v MV, ok bool, err error) {
	p, err := m.cell.lookUp(c.scope(), unsafe.Pointer(&k))
	if p == nil {
		return v, false, err
	}
	return *(*MV)(p), true, nil
}

// Put sets the value of k in the key's map.
func (m MapState[MK, MV]) Put(c Scope, k MK, v MV) error {
	return m.cell.put(c.scope(), unsafe.Pointer(&k), unsafe.Pointer(&v))
}

// Delete removes k from the key's map.
func (m MapState[MK, MV]) Delete(c Scope, k MK) error {
	return m.cell.delete(c.scope(), unsafe.Pointer(&k))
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
		m.cell.each(c.scope(), course{}, func(k, v unsafe.Pointer) bool { return yield(*(*MK)(k), *(*MV)(v)) })
	}
}

// Len returns the number of entries of the key's map. With a [TTL], its time grows with
// the number of entries.
func (m MapState[MK, MV]) Len(c Scope) (int, error) { return m.cell.len(c.scope()) }

// Clear removes all entries of the key's map.
func (m MapState[MK, MV]) Clear(c Scope) error { return m.cell.clear(c.scope(), course{}) }

type mapCell struct {
	handle
	mapKey  reflect.Type
	keyType *codec.KeyType
	hasher  *codec.Hasher
	keys    *entryKeys // their subkeys are the map keys
	backend *state.Backend
	index   *index // nil until a method needs it
	valueStore
}

// newMapCell returns the cell of a map. Key and value are nil pointers to its types.
//
//go:noinline
func newMapCell(name string, key, value any, opts []StateOption) *mapCell {
	return mapOf(declare(name, value, opts), reflect.TypeOf(key).Elem())
}

// mapOf returns the cell of a map with keys of a type.
func mapOf(h handle, key reflect.Type) *mapCell { return &mapCell{handle: h, mapKey: key} }

// keyOrder returns the order of the map keys. The cell must be bound.
func (m *mapCell) keyOrder() func(a, b unsafe.Pointer) int { return orderOf(m.keys.sub) }

// usableIn also works for a zero handle, whose cell is nil.
func (m *mapCell) usableIn(s *scope) error {
	if m == nil {
		return errZeroHandle
	}
	return m.handle.usableIn(s)
}

func (m *mapCell) check() error {
	if _, err := codec.HasherOf(m.mapKey); err != nil {
		return err
	}
	if _, err := codec.OfType(m.mapKey); err != nil {
		return err
	}
	return m.handle.check()
}

func (m *mapCell) bind(s *scope, b *state.Backend) (err error) {
	if err = m.setOwner(s); err != nil {
		return err
	}
	if m.hasher, err = codec.HasherOf(m.mapKey); err != nil {
		return err
	}
	if m.keyType, err = codec.KeyTypeOf(m.mapKey); err != nil {
		return err
	}
	sub, err := newSubkeys(m.mapKey, m.hasher.Hash)
	if err != nil {
		return err
	}

	m.backend, m.keys = b, newEntryKeys(s.keys, sub)
	values := m.valueTable("map")
	values.putOnly = true
	if m.table, err = m.keys.open(b, values, m.value); err != nil {
		return err
	}
	m.element = raw.TypeOf(m.value)
	if m.expiry, err = openExpiry(&m.handle, b, m.keys, m); err != nil {
		return err
	}
	m.expiry.present(m.table)
	b.Derive(state.Derivation{Add: m.indexGroups, Remove: m.unindexGroups, Memory: m.indexMemory, Spill: m.spillIndex})
	return nil
}

// entry returns the table key and the hash of the entry for the map key k. The table key begins
// with the canonical form of k, and is valid until the next call.
func (m *mapCell) entry(s *scope, k unsafe.Pointer) (unsafe.Pointer, uint64) {
	e := m.keys.of(&s.key, k)
	m.keyType.Canonicalize(e)
	return e, state.SubHash(s.hash, m.hasher.Hash(e))
}

// get returns an entry's value, or nil if there is none or it has expired.
func (m *mapCell) get(s *scope, k unsafe.Pointer) unsafe.Pointer {
	e, hash := m.entry(s, k)
	m.expiry.fetchOne(hash)
	return m.load(e, hash)
}

// hasLater reports whether an entry has a life after its current one.
func (m *mapCell) hasLater(entry unsafe.Pointer, hash uint64) bool {
	return m.expiry != nil && m.expiry.later.of(entry, hash) != nil
}

// isListed reports whether the index must have an entry, which it must while the entry has any life.
func (m *mapCell) isListed(entry unsafe.Pointer, hash uint64) bool {
	return m.has(entry, hash) || m.hasLater(entry, hash)
}

// laterEntries returns the table of later lives, or nil.
func (m *mapCell) laterEntries() *state.Table {
	if m.expiry == nil || m.expiry.later == nil {
		return nil
	}
	return m.expiry.later.table
}

func (m *mapCell) lookUp(s *scope, k unsafe.Pointer) (unsafe.Pointer, error) {
	if err := m.usableIn(s); err != nil {
		return nil, err
	}
	return m.get(s, k), nil
}

func (m *mapCell) put(s *scope, k, v unsafe.Pointer) error {
	if err := m.usableIn(s); err != nil {
		return err
	}
	e, hash := m.entry(s, k)
	m.expiry.fetchOne(hash)
	if m.index != nil && m.index.isLooping() && m.load(e, hash) == nil {
		m.index.hide(e)
	}
	var isNew bool
	if index := m.index; index == nil || m.expiry == nil {
		isNew = m.store(e, hash, v)
	} else {
		isNew = !m.isListed(e, hash)
		m.index = nil // the write may replace an expired life, and the entry stays listed
		m.store(e, hash, v)
		m.index = index
	}
	if isNew && m.index != nil {
		if own := m.keys.sub.own; own != nil {
			own(e) // k may share memory with a record
		}
		m.index.add(s.key, e)
		if m.table.HasEvicted() && m.table.Len()%leafLen == 0 {
			m.spillIndex()
		}
	}
	return nil
}

func (m *mapCell) delete(s *scope, k unsafe.Pointer) error {
	if err := m.usableIn(s); err != nil {
		return err
	}
	e, hash := m.entry(s, k)
	if m.expiry == nil {
		m.remove(e, hash)
		return nil
	}

	index := m.index
	wasListed := index != nil && m.isListed(e, hash)
	m.index = nil // the entry may lose several lives, or keep some
	m.expiry.clear(e, hash)
	m.index = index
	if wasListed && !m.isListed(e, hash) {
		index.remove(s.key, e)
	}
	return nil
}

// remove removes the current life of an entry.
func (m *mapCell) remove(entry unsafe.Pointer, hash uint64) {
	if m.table.Delete(entry, hash) && m.index != nil && !m.hasLater(entry, hash) {
		m.index.remove(m.keys.streamKey(entry), entry)
	}
}

// each calls f for the entries of the key's map, along a course, until f returns false.
func (m *mapCell) each(s *scope, r course, f func(k, v unsafe.Pointer) bool) {
	if err := m.usableIn(s); err != nil {
		s.fail(err)
		return
	}
	m.eachKey(s, r, func(k unsafe.Pointer) bool {
		v := m.get(s, k)
		return v == nil || f(k, v)
	})
}

func (m *mapCell) len(s *scope) (n int, err error) {
	if err := m.usableIn(s); err != nil {
		return 0, err
	}
	if m.expiry == nil {
		return m.keyIndex(s).count(s.key), nil
	}
	m.each(s, course{}, func(_, _ unsafe.Pointer) bool { n++; return true })
	return n, nil
}

// clear deletes the entries along a course.
func (m *mapCell) clear(s *scope, r course) (err error) {
	if err := m.usableIn(s); err != nil {
		return err
	}
	m.eachKey(s, r, func(k unsafe.Pointer) bool {
		err = m.delete(s, k)
		return err == nil
	})
	return err
}
