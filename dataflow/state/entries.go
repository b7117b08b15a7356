package state

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// Get returns the value of key, or nil. The caller may only read the value. To change it, call Update, even if it is a
// map or holds a pointer.
//
// The caller may copy the value. The copy may share memory with it, such as the elements of a slice. The caller may
// change that memory if it calls Update or Put for the key before the next capture. A copy may keep up to 64 KB of the
// table in memory.
func (t *Table) Get(key unsafe.Pointer, hash uint64) unsafe.Pointer {
	g := t.group(hash)
	pos := t.find(g, key, uint32(hash))
	if pos < 0 {
		if g.cold == nil {
			return nil
		}
		return t.getCold(g, key, uint32(hash))
	}
	if t.spills {
		g.markUsed(pos)
	}
	if invariants.Enabled {
		t.valueType.Check(g.value(pos))
	}
	t.prepareRead(g, pos)
	return g.value(pos)
}

const misused = "state: the table was opened with PutOnly; call Put instead, or open it without"

// Update returns the value of key, which the caller may change in place. If there is none, it creates a zero value. It
// panics if the table is PutOnly: a pointer that the caller wrote into the value would not keep its target alive.
func (t *Table) Update(key unsafe.Pointer, hash uint64) (value unsafe.Pointer, created bool) {
	if t.putOnly {
		panic(misused)
	}
	return t.update(t.group(hash), key, uint32(hash))
}

func (t *Table) update(g *group, key unsafe.Pointer, lowHash uint32) (value unsafe.Pointer, created bool) {
	pos := t.find(g, key, lowHash)
	if t.spills {
		pos = t.prepareUpdate(g, pos, key, lowHash)
	}
	if pos >= 0 {
		if invariants.Enabled {
			t.valueType.Check(g.value(pos))
		}
		if g.meta(pos).changed != t.b.epoch {
			t.markChanged(g, pos)
		}
		return g.value(pos), false
	}

	pos = t.insert(g, key, lowHash)
	if t.own != nil {
		t.own(g.entry(pos))
	}
	t.markAdded(g, pos)
	return g.value(pos), true
}

// prepareUpdate returns the position of a key's entry, which it reads back if it is evicted. If there is none, it makes
// room for one and returns -1. Pos is the result of find.
func (t *Table) prepareUpdate(g *group, pos int, key unsafe.Pointer, lowHash uint32) int {
	if pos >= 0 {
		g.markUsed(pos)
	} else if pos = t.readBack(g, key, lowHash); pos < 0 {
		t.makeRoom()
	}
	return pos
}

// Put stores a copy of a value as the value of key. The copy may share memory with the value, as an assignment does. A
// slice that was put must therefore be put again after a change of its elements.
func (t *Table) Put(key unsafe.Pointer, hash uint64, value unsafe.Pointer) (created bool) {
	g := t.group(hash)
	to, created := t.update(g, key, uint32(hash))
	if invariants.Enabled {
		t.valueType.Check(value)
	}
	t.setValue(g, to, value)
	if t.spills {
		if created {
			t.measureEntry(g, unsafe.Add(to, -int(t.valueOffset)))
		}
		t.makeRoom()
	}
	return created
}

// Delete removes key and reports whether it was there.
func (t *Table) Delete(key unsafe.Pointer, hash uint64) bool {
	g := t.group(hash)
	pos := t.find(g, key, uint32(hash))
	if pos < 0 {
		return g.cold != nil && t.deleteCold(g, key, uint32(hash))
	}
	t.prepareDelete(g, pos)
	t.remove(g, pos, uint32(hash))
	return true
}

// Len returns the number of entries.
func (t *Table) Len() int { return t.live }

// find returns the position of key, or -1 if it is not there. LowHash is the low half of its hash.
func (t *Table) find(g *group, key unsafe.Pointer, lowHash uint32) int {
	if invariants.Enabled {
		t.keyType.Check(key)
	}
	x := &g.index
	if len(x.buckets) == 0 {
		return -1
	}
	tag := tagOf(lowHash)
	for at := x.home(lowHash); ; at = x.next(at) {
		b := &x.buckets[at]
		for m := b.match(tag); m != 0; m &= m - 1 {
			pos := int(b.positions[firstSlot(m)])
			var isSame bool
			switch e := g.entry(pos); {
			case t.keyWords > 0:
				isSame = sameWords(e, key, t.keyWords)
			case t.hasTextKeys:
				isSame = sameText(*(*string)(e), *(*string)(key))
			default:
				isSame = t.keyType.Equal(e, key)
			}
			if isSame {
				return pos
			}
		}
		if b.match(tagEmpty) != 0 {
			return -1
		}
	}
}

// maxKeyWords is the number of words up to which sameWords compares keys.
const maxKeyWords = 2

// sameWords reports whether the n words at p and q are equal. N is 1 or 2.
func sameWords(p, q unsafe.Pointer, n int) bool {
	last := 8 * (n - 1)
	return *(*uint64)(p) == *(*uint64)(q) && *(*uint64)(unsafe.Add(p, last)) == *(*uint64)(unsafe.Add(q, last))
}

// sameText reports whether two strings are equal. Strings of four to eight bytes need no call.
func sameText(a, b string) bool {
	if n := len(a); n == len(b) && n >= 4 && n <= 8 {
		return a[:4] == b[:4] && a[n-4:][:4] == b[n-4:][:4]
	}
	return a == b
}

// insert adds a key that is not in the table and returns its position.
func (t *Table) insert(g *group, key unsafe.Pointer, lowHash uint32) int {
	if g.arena.isSparse() {
		t.compact(g)
	}
	if room := g.index.room(); g.index.used == room {
		t.reindex(g, max(room, 2*g.live, 1)) // this also frees the slots of deleted entries
	}
	pos, before := t.takePosition(&g.rows, lowHash), g.arena.size+g.arena.largeSize
	g.index.add(lowHash, pos)
	g.live++
	if t.keyShape == nil {
		t.keyType.Copy(g.entry(pos), key)
	} else {
		g.arena.assign(t.keyShape, g.entry(pos), key)
	}
	if t.spills {
		g.markNew(pos)
		t.b.spill.credit -= int64(g.arena.size+g.arena.largeSize-before) + entryCharge + int64(t.outside.mean.mean(0))
	}
	t.live++
	return pos
}

// reindex gives a group a new index with room for some entries.
func (t *Table) reindex(g *group, entries int) {
	before := g.index.memory()
	g.index = newIndex(entries)
	t.b.spill.credit -= int64(max(g.index.memory()-before, 0))

	// The hashes are computed first, so that the CPU waits for many buckets at the same time.
	var some [LocateSize]struct{ hash, pos uint32 }
	for pos := 0; pos < g.len(); {
		n := 0
		for ; n < len(some) && pos < g.len(); pos++ {
			if g.hasEntry(pos) {
				some[n].hash, some[n].pos = t.lowHashAt(g, pos), uint32(pos)
				n++
			}
		}
		for _, e := range some[:n] {
			g.index.add(e.hash, int(e.pos))
		}
	}
}

func (t *Table) lowHashAt(g *group, pos int) uint32 {
	if t.keepsHashes {
		return g.hashes[pos]
	}
	return uint32(t.hash(g.entry(pos)))
}

// rebuild moves the live entries of a group to new memory without gaps, and gives it an index with room for some
// entries. The walk of a capture in progress begins again, because entries get new positions. The walk skips the
// entries that it has encoded already.
func (t *Table) rebuild(g *group, entries int) {
	r, moved := t.newRows(), make([]uint32, g.len())
	for r.capacity < g.live {
		t.grow(&r, g.live-r.capacity)
	}
	g.index = newIndex(entries)
	for old := range moved {
		if !g.hasEntry(old) {
			continue
		}
		lowHash := t.lowHashAt(g, old)
		pos := t.takePosition(&r, lowHash)
		t.copyEntries(r.entry(pos), g.entry(old), 1)
		g.index.add(lowHash, pos)
		if t.spills {
			r.ranks[pos] = g.ranks[old]
		}
		moved[old] = uint32(pos) + 1
	}
	if invariants.Enabled {
		t.retireRows(&g.rows)
	}
	g.rows, g.cursor = r, 0
	g.remapLists(moved)
	t.moves++
}

// remove removes the entry at pos.
func (t *Table) remove(g *group, pos int, lowHash uint32) {
	if t.valueShape != nil {
		t.release(g, pos)
	}
	g.index.remove(lowHash, pos)
	t.freePosition(&g.rows, pos)
	g.live--
	if g.arena.isNearlyEmpty() {
		t.compact(g)
	}
	t.live--
	t.moves++
}
