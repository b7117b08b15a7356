package state

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// rows is the memory of a group's entries. A new entry takes the position of a deleted one, or else the next position.
// So keys that came at the same time are near each other, and in most streams these are also used, saved and deleted
// at the same time. An entry keeps its position until the group is rebuilt.
type rows struct {
	slabs    []unsafe.Pointer // of slabEntries entries each; the last one may have fewer
	n        int              // positions that have or had an entry
	capacity int              // of all slabs
	// free is the position of the last deleted entry plus 1, or 0. Its meta.changed continues the list.
	free   uint32
	hashes []uint32 // low halves of the hashes of keys that take long to hash, by position; or nil
	ranks  []uint8  // by position, in a backend with a disk; see markUsed

	// Invariant: no caller writes to a deleted entry, or to a captured one without a new call of Update.
	checks invariants.Value[rowChecks]

	entrySize   uintptr
	valueOffset uintptr // of the value in an entry
	metaOffset  uintptr // of the meta in an entry
}

const slabEntries = 256

func (t *Table) newRows() rows {
	r := rows{entrySize: t.entryType.Size(), valueOffset: t.valueOffset, metaOffset: t.metaOffset}
	if invariants.Enabled {
		invariants.Field(t.entryType.Reflect(), r.valueOffset, t.valueType.Reflect())
		invariants.Field(t.entryType.Reflect(), r.metaOffset, reflect.TypeFor[meta]())
	}
	return r
}

// len returns the number of positions.
func (r *rows) len() int { return r.n }

func (r *rows) entry(pos int) unsafe.Pointer {
	return unsafe.Add(r.slabs[uint(pos)/slabEntries], uintptr(pos)%slabEntries*r.entrySize)
}

func (r *rows) value(pos int) unsafe.Pointer { return unsafe.Add(r.entry(pos), r.valueOffset) }

func (r *rows) meta(pos int) *meta { return (*meta)(unsafe.Add(r.entry(pos), r.metaOffset)) }

func (r *rows) hasEntry(pos int) bool { return r.meta(pos).live() }

// shuffled returns position number i of an order that is unrelated to the age of entries, for samples.
func (r *rows) shuffled(i int) int {
	const prime = 2654435761
	return int(uint64(i) * prime % uint64(r.n))
}

func (r *rows) memory() int {
	return r.capacity*int(r.entrySize) + 8*cap(r.slabs) + 4*cap(r.hashes) + cap(r.ranks)
}

// takePosition returns the position for a new entry, whose key and value are zero. It requests the memory of the next
// one, which the CPU cannot foresee, because many groups take turns.
func (t *Table) takePosition(r *rows, lowHash uint32) int {
	if r.free != 0 {
		pos := int(r.free - 1)
		if invariants.Enabled {
			t.checkFree(r, pos)
		}
		r.free = r.meta(pos).changed
		if r.free != 0 {
			codec.Touch(r.entry(int(r.free-1)), r.entrySize)
		}
		if t.keepsHashes {
			r.hashes[pos] = lowHash
		}
		return pos
	}

	if r.n == r.capacity {
		before := r.capacity
		t.grow(r, max(4, r.n/4))
		t.b.spill.credit -= int64(r.capacity-before) * int64(r.entrySize)
	}
	if t.keepsHashes {
		r.hashes = append(r.hashes, lowHash)
	}
	if t.spills {
		r.ranks = append(r.ranks, 0)
	}
	r.n++
	if r.n < r.capacity {
		codec.Touch(r.entry(r.n), r.entrySize)
	}
	return r.n - 1
}

// freePosition clears the entry at pos.
func (t *Table) freePosition(r *rows, pos int) {
	if t.isScanned {
		t.entryType.Zero(r.entry(pos))
	} else {
		clear(raw.Bytes(r.entry(pos), r.entrySize))
	}
	if invariants.Enabled {
		t.holdDeleted(r, pos)
		return
	}
	r.meta(pos).changed, r.free = r.free, uint32(pos)+1
}

// grow adds memory for more entries, but only up to the end of a slab.
func (t *Table) grow(r *rows, more int) {
	has := r.capacity % slabEntries
	more = min(more, slabEntries-has)
	slab := t.newEntries(has + more)
	r.capacity += more
	if has == 0 {
		r.slabs = append(r.slabs, slab)
		return
	}
	last := &r.slabs[len(r.slabs)-1]
	if invariants.Enabled {
		t.releaseDeleted(r)
		defer t.retire(*last, has)
	}
	t.copyEntries(slab, *last, has)
	*last = slab
	t.moves++
}

// newEntries returns memory for n entries.
func (t *Table) newEntries(n int) unsafe.Pointer {
	if t.isScanned {
		return t.entryType.Make(n).Data
	}
	words := (uintptr(n)*t.entryType.Size() + 7) / 8
	return unsafe.Pointer(unsafe.SliceData(make([]uint64, words)))
}

// copyEntries copies n adjacent entries.
func (t *Table) copyEntries(to, from unsafe.Pointer, n int) {
	size := t.entryType.Size()
	if !t.isScanned {
		copy(raw.Bytes(to, uintptr(n)*size), raw.Bytes(from, uintptr(n)*size))
		return
	}
	for i := range uintptr(n) {
		t.entryType.Copy(unsafe.Add(to, i*size), unsafe.Add(from, i*size))
	}
}
