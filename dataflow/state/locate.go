package state

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// LocateSize is the number of keys to locate in one call. The entries of so many keys stay in the nearest cache of the
// CPU until the step updates them.
const LocateSize = 64

// Fetch brings entries into the CPU's caches before they are looked up one by one. It requests the entries of the keys
// with the given hashes, up to [LocateSize] of them. It asks the disk for evicted entries. It does not wait
// for the disk, and changes nothing.
//
// Fetch looks only into the bucket where the probe for a hash begins. If the entry is elsewhere, a later look-up takes
// longer, but its result is the same.
func (t *Table) Fetch(hashes []uint64) {
	var at [LocateSize]int
	hashes = hashes[:min(len(hashes), LocateSize)]
	if t.hasEvicted {
		t.fetchCold(hashes)
	}
	if t.live < fewEntries.Get() {
		return
	}
	var unseen [LocateSize]uint64
	hashes = t.fetched.add(hashes, &unseen)
	t.guess(hashes, &at)
	var entries [LocateSize]unsafe.Pointer
	n := 0
	for i, h := range hashes {
		if at[i] >= 0 {
			g := t.group(h)
			entries[n] = g.entry(at[i])
			codec.Touch(entries[n], g.entrySize)
			n++
		}
	}

	// A look-up compares the key's strings, and the step will most likely follow the value's pointers.
	pointers := t.entryType.Pointers()
	for _, offset := range pointers[:min(len(pointers), fetchedPointers)] {
		for _, e := range entries[:n] {
			if p := *(*unsafe.Pointer)(unsafe.Add(e, offset)); p != nil {
				codec.Touch(p, 1)
			}
		}
	}
}

// recentHashes has the low halves of hashes that were fetched lately. In many streams few keys have most records, and
// their entries are still in the CPU's caches.
type recentHashes [256]uint32

// add adds up to LocateSize hashes, and returns those that are new in the memory of buf.
func (r *recentHashes) add(hashes []uint64, buf *[LocateSize]uint64) []uint64 {
	n := uint(0)
	for _, h := range hashes {
		slot := &r[uint8(h)]
		buf[n%LocateSize] = h
		if *slot != uint32(h) { // compiled without a branch
			n++
		}
		*slot = uint32(h)
	}
	return buf[:n]
}

// fetchedPointers is the number of an entry's pointers that Fetch follows.
const fetchedPointers = 2

// fewEntries is the number of entries below which a table stays in the CPU's caches.
var fewEntries = failpoint.NewThreshold("state.few-entries", 1024)

// guess sets the positions that the keys with some hashes most likely have; see index.guess.
func (t *Table) guess(hashes []uint64, at *[LocateSize]int) {
	for i, h := range hashes {
		at[i] = -1
		if x := &t.group(h).index; len(x.buckets) > 0 {
			at[i] = x.guess(uint32(h))
		}
	}
}

// Moves returns a number that changes whenever values may have moved. It counts deletions, and groups that grew,
// were rebuilt, came or went.
func (t *Table) Moves() uint64 { return t.moves }

// Check checks that a pointer to a value, which the caller has kept, is not stale. Without the build tag "invariants"
// it does nothing.
func (t *Table) Check(value unsafe.Pointer) {
	if invariants.Enabled {
		t.valueType.Check(value)
	}
}

// Locate looks up many keys before they are updated one by one, so that the look-ups wait for memory at the same time.
// Keys points at an array with a key for each hash. Locate stores a pointer to the value of each key in values, or nil
// if the key is not in memory. The entries count as changed, as after [Table.Update]. The pointers are valid until the
// next capture, and only while [Table.Moves] stays the same.
//
// Nearly every key is in the bucket where its probe begins, and is found without a call. So the CPU runs many keys
// ahead of the memory that it waits for.
func (t *Table) Locate(keys unsafe.Pointer, hashes []uint64, values []unsafe.Pointer) {
	if t.putOnly {
		panic(misused)
	}
	values = values[:len(hashes)]
	epoch, size, words := t.b.epoch, t.keyType.Size(), t.keyWords
	if words == 0 {
		t.Fetch(hashes) // these keys are compared by a call
	} else if t.hasEvicted {
		t.fetchCold(hashes)
	}
	var at [LocateSize]int
	for i, h := range hashes {
		if i%LocateSize == 0 {
			t.guess(hashes[i:min(i+LocateSize, len(hashes))], &at)
		}
		g, key, pos := t.group(h), unsafe.Add(keys, uintptr(i)*size), at[i%LocateSize]
		values[i] = nil
		if words == 0 || pos < 0 || !sameWords(g.entry(pos), key, words) {
			if pos = t.find(g, key, uint32(h)); pos < 0 {
				continue
			}
		}

		if g.meta(pos).changed != epoch {
			t.markChanged(g, pos)
		}
		if t.spills {
			g.markUsed(pos)
		}
		values[i] = g.value(pos)
	}
}
