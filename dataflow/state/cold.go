package state

import (
	"fmt"
	"math"
	"unsafe"
)

// cold has the evicted entries of a group.
//
// Invariant: an entry is in memory or live in one extent, never both. A look-up that finds an entry on the disk marks
// it dead there, and inserts it with its epoch. So the disk needs neither versions nor tombstones.
type cold struct {
	index   coldIndex
	extents []*extent // by number; nil for unused numbers
	unused  []uint16

	bytes, liveBytes int64 // of the extents, in whole pages, and of their live entries
	bookkeeping      int   // bytes of memory for the extents
	fragments        int   // see extent.isFragment

	changed  int // entries that have changed since the last capture
	captured int // the same for the epochs since the last completed capture
	cursor   int // number of the next extent in the walk of a capture

	newest uint32 // no entry has changed in a later epoch

	entryMemory meanSize // that the entries took before they were evicted
	nextOrder   uint64   // above the Due.Order of all entries
}

// count returns the number of entries of the group, with the evicted and the young ones.
func (g *group) count() int { return g.live + g.young + g.evicted() }

func (g *group) evicted() int {
	if g.cold == nil {
		return 0
	}
	return g.cold.index.count
}

func (c *cold) memory() int {
	return int(unsafe.Sizeof(*c)) + c.index.memory() + c.bookkeeping + 8*cap(c.extents) + 2*cap(c.unused)
}

func (x *extent) memory() int { return int(unsafe.Sizeof(*x)) + 4*cap(x.ends) + 8*cap(x.dead) }

// hasSpace reports whether there is a number for another extent.
func (c *cold) hasSpace() bool { return len(c.unused) > 0 || len(c.extents) <= math.MaxUint16 }

// add adds an extent with the slots of its entries.
func (c *cold) add(x *extent, slots []uint32) {
	if len(c.unused) == 0 {
		c.unused, c.extents = append(c.unused, uint16(len(c.extents))), append(c.extents, nil)
	}
	number := c.unused[len(c.unused)-1]
	c.unused, c.extents[number], x.number = c.unused[:len(c.unused)-1], x, number
	c.bytes += int64(wholePages(x.size()))
	c.liveBytes += int64(x.liveBytes)
	c.bookkeeping += x.memory()
	if x.isFragment() {
		c.fragments++
	}
	c.index.insert(slots, number)
}

// drop marks an entry dead, and frees its extent if it was the last.
func (t *Table) drop(g *group, e *coldEntry) {
	c, x := g.cold, e.extent
	c.index.remove(markOf(e.hash)|uint32(e.page), int(x.number))
	x.dead[e.number/64] |= 1 << (e.number % 64)
	x.live, x.liveBytes = x.live-1, x.liveBytes-uint32(e.size)
	c.liveBytes -= int64(e.size)
	if e.changed > t.b.captured {
		c.changed--
	}
	if x.live == 0 {
		c.extents[x.number], c.unused = nil, append(c.unused, x.number)
		c.bytes -= int64(wholePages(x.size()))
		c.bookkeeping -= x.memory()
		if x.isFragment() {
			c.fragments--
		}
		t.free(x)
	}
}

// mayHave reports whether an entry with the low half of a hash may be on the disk.
func (g *group) mayHave(lowHash uint32) bool {
	return g.cold != nil && len(g.cold.index.find(markOf(lowHash))) > 0
}

// findCold looks for a key on the disk. It decodes the entry's key into t.coldKey. Both are valid until the next call.
func (t *Table) findCold(g *group, key unsafe.Pointer, lowHash uint32) (e coldEntry, ok bool) {
	c := g.cold
	for _, slot := range c.index.find(markOf(lowHash)) {
		t.counts.Reads++
		r := t.readPage(c.extents[c.index.extent(slot)], c.index.page(slot), &t.b.spill.page)
		for r.nextWith(lowHash, math.MaxUint32) {
			t.keyType.Zero(t.coldKey)
			if _, err := t.keyDecoder.Decode(r.key(), t.coldKey); err != nil {
				t.failRead(fmt.Errorf("decode a key: %w", err))
			}
			if t.keyType.Equal(t.coldKey, key) {
				t.counts.Misses++
				return r.coldEntry, true
			}
		}
	}
	return e, false
}

// readBack moves the entry of a key from the disk into memory. It returns its position, or -1 if there is none.
func (t *Table) readBack(g *group, key unsafe.Pointer, lowHash uint32) int {
	if !g.mayHave(lowHash) {
		return -1
	}
	t.makeRoom()
	e, ok := t.findCold(g, key, lowHash)
	if !ok {
		return -1
	}

	if e.size > PageBytes { // decoding may take longer than the read
		defer t.countWait(t.counts.Waited, t.b.now())
	}
	t.copyCold(g, &e)
	t.drop(g, &e)
	t.live--
	pos := t.insert(g, t.coldKey, lowHash)
	p := g.meta(pos)
	*p = meta{e.changed, t.b.captured | flagLive} // a capture in progress needs it no more
	if t.isStored(&e) {
		p.saved |= flagStored
	}
	if e.changed > t.b.captured {
		g.markDirty(pos, t.b.captured)
	}

	// The entry must be live by now: storing its value may compact the arena, which moves only live keys.
	if _, err := t.decodeValue(g, pos, e.value(), t.coldDecoder, t.coldValue); err != nil {
		t.failRead(fmt.Errorf("decode a value: %w", err))
	}
	t.measureEntry(g, g.entry(pos))
	return pos
}

// isStored reports whether a block may have the key of an entry. A capture cannot set the flag in a page.
func (t *Table) isStored(e *coldEntry) bool {
	return !t.isScratch && (e.stored || e.changed < t.b.epoch)
}

// getCold is [Table.Get] for a key that is not in memory.
func (t *Table) getCold(g *group, key unsafe.Pointer, lowHash uint32) unsafe.Pointer {
	if t.ranges == 0 {
		if pos := t.readBack(g, key, lowHash); pos >= 0 {
			return g.value(pos)
		}
		return nil
	}

	e, ok := t.findCold(g, key, lowHash) // entries must not move, so it stays there
	if !ok {
		return nil
	}
	entry := t.entryType.New()
	t.decodeCold(&e, entry)
	return unsafe.Add(entry, t.valueOffset)
}

// deleteCold is [Table.Delete] for a key that is not in memory.
func (t *Table) deleteCold(g *group, key unsafe.Pointer, lowHash uint32) bool {
	e, ok := t.findCold(g, key, lowHash)
	if !ok {
		return false
	}
	t.copyCold(g, &e)
	if t.isStored(&e) {
		t.addDeletion(g, append(g.deleted.keys, e.key()...), e.changed)
	}
	t.drop(g, &e)
	t.live--
	if t.ranges == 0 {
		t.reclaim(g)
	}
	return true
}

// decodeCold decodes key and value of e into an entry that is in no group. They share no memory with e.
func (t *Table) decodeCold(e *coldEntry, entry unsafe.Pointer) {
	t.entryType.Zero(entry)
	_, err := t.key.Decode(e.key(), entry)
	if err == nil {
		_, err = t.value.Decode(e.value(), unsafe.Add(entry, t.valueOffset))
	}
	if err != nil {
		t.failRead(fmt.Errorf("decode an entry: %w", err))
	}
}

// HasEvicted reports whether the table has ever had entries on the disk. [Table.Fetch] then saves much more time.
func (t *Table) HasEvicted() bool { return t.hasEvicted }

// Evicted returns the number of entries on the disk. Its time grows with the key groups, not with the entries.
func (t *Table) Evicted() (n int) {
	if !t.hasEvicted {
		return 0
	}
	for _, g := range t.owned {
		n += g.evicted()
	}
	return n
}

// fetchCold announces the pages of the evicted entries with the given hashes.
func (t *Table) fetchCold(hashes []uint64) {
	var last *extent
	lastPage := 0
	for _, h := range hashes {
		c, mark := t.group(h).cold, markOf(uint32(h))
		if c == nil {
			continue
		}
		slots := c.index.find(mark)
		if len(slots) == 0 {
			continue
		}
		if x, page := c.extents[c.index.extent(slots[0])], c.index.page(slots[0]); x != last || page != lastPage {
			last, lastPage = x, page
			from, to := x.bounds(page)
			t.b.cfg.Disk.WillRead(x.place, from, to-from)
		}
	}
}
