package process

import (
	"maps"
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A MapCell holds a map for each key.
type MapCell struct {
	Handle
	mapKey  reflect.Type
	keyType *codec.KeyType
	hasher  *codec.Hasher
	keys    *entryKeys // their subkeys are the map keys
	backend *state.Backend
	index   *index // nil until a method needs it
	valueStore
}

// NewMapCell returns the cell of a map with keys of a type.
func NewMapCell(h Handle, key reflect.Type) *MapCell { return &MapCell{Handle: h, mapKey: key} }

// KeyOrder returns the order of the map keys. The cell must be bound.
func (m *MapCell) KeyOrder() func(a, b unsafe.Pointer) int { return orderOf(m.keys.sub) }

// usableIn also works for a zero handle, whose cell is nil.
func (m *MapCell) usableIn(s *Scope) error {
	if m == nil {
		return errZeroHandle
	}
	return m.Handle.usableIn(s)
}

func (m *MapCell) check() error {
	if _, err := codec.HasherOf(m.mapKey); err != nil {
		return err
	}
	if _, err := codec.OfType(m.mapKey); err != nil {
		return err
	}
	return m.Handle.check()
}

func (m *MapCell) bind(s *Scope, b *state.Backend) (err error) {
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
	if m.expiry, err = openExpiry(&m.Handle, b, m.keys, m); err != nil {
		return err
	}
	m.expiry.present(m.table)
	b.Derive(state.Derivation{Add: m.indexGroups, Remove: m.unindexGroups, Memory: m.indexMemory, Spill: m.spillIndex})
	return nil
}

// entry returns the table key and the hash of the entry for the map key k. The table key begins
// with the canonical form of k, and is valid until the next call.
func (m *MapCell) entry(s *Scope, k unsafe.Pointer) (unsafe.Pointer, uint64) {
	e := m.keys.of(&s.key, k)
	m.keyType.Canonicalize(e)
	return e, state.SubHash(s.hash, m.hasher.Hash(e))
}

// get returns an entry's value, or nil if there is none or it has expired.
func (m *MapCell) get(s *Scope, k unsafe.Pointer) unsafe.Pointer {
	e, hash := m.entry(s, k)
	m.expiry.fetchOne(hash)
	return m.load(e, hash)
}

// hasLater reports whether an entry has a life after its current one.
func (m *MapCell) hasLater(entry unsafe.Pointer, hash uint64) bool {
	return m.expiry != nil && m.expiry.later.of(entry, hash) != nil
}

// isListed reports whether the index must have an entry, which it must while the entry has any life.
func (m *MapCell) isListed(entry unsafe.Pointer, hash uint64) bool {
	return m.has(entry, hash) || m.hasLater(entry, hash)
}

// laterEntries returns the table of later lives, or nil.
func (m *MapCell) laterEntries() *state.Table {
	if m.expiry == nil || m.expiry.later == nil {
		return nil
	}
	return m.expiry.later.table
}

// LookUp returns the value of k in the key's map, or nil.
func (m *MapCell) LookUp(s *Scope, k unsafe.Pointer) (unsafe.Pointer, error) {
	if err := m.usableIn(s); err != nil {
		return nil, err
	}
	return m.get(s, k), nil
}

// Put sets the value of k in the key's map.
func (m *MapCell) Put(s *Scope, k, v unsafe.Pointer) error {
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

// Delete removes k from the key's map.
func (m *MapCell) Delete(s *Scope, k unsafe.Pointer) error {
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
func (m *MapCell) remove(entry unsafe.Pointer, hash uint64) {
	if m.table.Delete(entry, hash) && m.index != nil && !m.hasLater(entry, hash) {
		m.index.remove(m.keys.streamKey(entry), entry)
	}
}

// Each calls f for the entries of the key's map, in a range, until f returns false.
func (m *MapCell) Each(s *Scope, r Range, f func(k, v unsafe.Pointer) bool) {
	if err := m.usableIn(s); err != nil {
		s.Fail(err)
		return
	}
	m.eachKey(s, r, func(k unsafe.Pointer) bool {
		v := m.get(s, k)
		return v == nil || f(k, v)
	})
}

// Len returns the number of entries of the key's map.
func (m *MapCell) Len(s *Scope) (n int, err error) {
	if err := m.usableIn(s); err != nil {
		return 0, err
	}
	if m.expiry == nil {
		return m.keyIndex(s).count(s.key), nil
	}
	m.Each(s, Range{}, func(_, _ unsafe.Pointer) bool { n++; return true })
	return n, nil
}

// Clear deletes the entries in a range.
func (m *MapCell) Clear(s *Scope, r Range) (err error) {
	if err := m.usableIn(s); err != nil {
		return err
	}
	m.eachKey(s, r, func(k unsafe.Pointer) bool {
		err = m.Delete(s, k)
		return err == nil
	})
	return err
}

// keyIndex returns the index and builds it at the first call.
func (m *MapCell) keyIndex(s *Scope) *index {
	if m.index == nil {
		m.index = newIndex(m.keys.sub, func(k unsafe.Pointer) bool { return m.isListed(m.entry(s, k)) })
		m.indexGroups(m.backend.Owned())
	}
	return m.index
}

// indexGroups adds the entries of some key groups to the index, if there is one.
func (m *MapCell) indexGroups(groups []int) {
	for i := 0; m.index != nil && i < len(groups) && !m.spillIndex(); i++ {
		m.indexEntries(groups[i : i+1])
	}
}

// spillIndex moves the index into a table that evicts, if it takes too much memory, and reports
// whether it has. The index stays there.
func (m *MapCell) spillIndex() bool {
	x := m.index
	if x == nil || x.spilled != nil || x.isLooping() ||
		!m.table.HasEvicted() || !m.backend.IsCrowdedBy(m.indexMemory()) {
		return false
	}
	spilled, err := newSpilledIndex(m)
	if err != nil {
		return false // impossible: the map has opened a table with these types of keys
	}
	x.sets, x.spilled = nil, spilled
	m.indexEntries(m.backend.Owned())
	return true
}

// indexEntries adds the entries of some key groups to the index.
func (m *MapCell) indexEntries(groups []int) {
	own := m.keys.New() // a key in the table would keep its arena in memory
	add := func(entry, _ unsafe.Pointer) bool {
		m.keys.Copy(own, entry)
		if m.keys.sub.own != nil {
			m.keys.sub.own(own)
		}
		m.index.add(m.keys.streamKey(own), own)
		return true
	}
	m.table.RangeGroups(groups, add)
	if later := m.laterEntries(); later != nil {
		later.RangeGroups(groups, func(entry, _ unsafe.Pointer) bool {
			return m.has(entry, m.keys.hash(entry)) || add(entry, nil)
		})
	}
}

// unindexGroups removes the keys of some key groups from the index, if there is one.
func (m *MapCell) unindexGroups(_ []int, leaves func(hash uint64) bool) {
	if m.index == nil {
		return
	}
	maps.DeleteFunc(m.index.sets, func(k key, _ *keySet) bool { return leaves(m.keys.stream.hash(k)) })
}

// setBytes is the memory that the index takes for a key of the stream, without its map keys.
const setBytes = 150

func (m *MapCell) indexMemory() int64 {
	if m.index == nil || m.index.spilled != nil {
		return 0
	}
	entries := m.table.Len()
	if later := m.laterEntries(); later != nil {
		entries = max(entries, later.Len())
	}
	// Slices of map keys have spare capacity.
	each := int64(m.keys.sub.Size())*5/4 + m.table.KeyMemory()
	return int64(len(m.index.sets))*setBytes + int64(entries)*each
}

// eachKey calls f with the map keys of the current key, as [index.each] does. It requests their
// entries ahead if they may be on the disk.
func (m *MapCell) eachKey(s *Scope, r Range, f func(k unsafe.Pointer) bool) {
	var fetch func(raw.Slice)
	if m.table.HasEvicted() {
		fetch = func(keys raw.Slice) {
			var hashes [leafLen]uint64
			for i := range keys.Len {
				_, hashes[i] = m.entry(s, m.keys.sub.At(keys, i))
			}
			m.table.Fetch(hashes[:keys.Len])
			if m.expiry != nil {
				m.expiry.table.Fetch(hashes[:keys.Len])
			}
		}
	}
	m.keyIndex(s).each(s.key, r, fetch, f)
}
