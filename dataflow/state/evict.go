package state

import "slices"

// Eviction approximates LRU: the least recently used entries go to the disk first.
//
// A group of a backend with a disk has a byte for each entry that says how long it should stay in memory. The
// group's clock ticks 16 times while as many entries are added as it has. A new entry gets the time of the clock. One
// that is used again after a tick gets a later time, so that keys that come only once do not displace it.
const (
	ticksPerTurn = 16
	reuseBonus   = 24
	// At maxClock all times go back by half of it.
	maxClock = 200
)

// markUsed records a look-up of the entry at pos. The group must have ranks.
func (g *group) markUsed(pos int) {
	if g.ranks[pos] != g.clock {
		g.ranks[pos] = g.clock + reuseBonus
	}
}

// markNew records that the entry at pos has come into memory. The group must have ranks.
func (g *group) markNew(pos int) {
	g.sinceTick++
	if g.sinceTick > g.live/ticksPerTurn {
		g.sinceTick, g.clock = 0, g.clock+1
	}
	if g.clock >= maxClock {
		g.clock -= maxClock / 2
		for i, rank := range g.ranks {
			g.ranks[i] = max(rank, maxClock/2) - maxClock/2
		}
	}
	g.ranks[pos] = g.clock
}

// A victim is an entry that is evicted.
type victim struct {
	pos int
	due Due
}

// victims returns the n entries of a group with the lowest ranks, in the order in which they are written.
func (t *Table) victims(g *group, n int) []victim {
	var counts [256]int
	for pos := range g.len() {
		if g.hasEntry(pos) {
			counts[g.ranks[pos]]++
		}
	}
	highest, ofHighest := 0, n // of the highest rank among the victims, not all entries go
	for ; counts[highest] < ofHighest; highest++ {
		ofHighest -= counts[highest]
	}

	all := t.b.spill.victims[:0]
	for pos, rank := range g.ranks {
		if int(rank) > highest || !g.hasEntry(pos) || int(rank) == highest && ofHighest == 0 {
			continue
		}
		if int(rank) == highest {
			ofHighest--
		}
		all = append(all, victim{pos: pos})
	}
	if t.due != nil {
		for i := range all {
			all[i].due = t.due(g.entry(all[i].pos), g.value(all[i].pos))
		}
		slices.SortFunc(all, func(a, b victim) int { return a.due.compare(b.due) })
	}
	if cap(all) <= keptItems.Get() {
		t.b.spill.victims = all
	}
	return all
}

// evict moves n entries of a group to the disk, and frees their memory. The group gets new slabs, and the old ones keep
// their keys and values, so that pointers from earlier calls of Get stay readable.
func (t *Table) evict(g *group, n int) {
	defer t.countWait(t.counts.Waited, t.b.now())
	if n > 0 {
		t.writeVictims(g, t.victims(g, n))
	}
	t.rebuild(g, g.live+g.live/2)
	if t.valueShape != nil {
		t.compact(g)
	}
	if cap(g.dirty) > 2*len(g.dirty) {
		g.dirty = slices.Clone(g.dirty)
	}
	if cap(g.captured) > 2*len(g.captured) {
		g.captured = slices.Clone(g.captured)
	}
	t.measureGroup(g)

	t.mergeFragments(g)
	for t.reclaim(g) {
	}
}

// writeVictims writes entries to the disk. The group must be rebuilt afterwards.
func (t *Table) writeVictims(g *group, victims []victim) {
	var e coldEntry
	s, before, encoded := &t.b.spill, g.live, 0
	t.measureGroup(g)
	memory := float64(t.groupMemory(g)) / float64(g.live)
	e.data = s.entry
	if memory > extentBytes { // a buffer that grows step by step leaves four times its size as garbage
		e.data = slices.Grow(e.data[:0], int(memory))
	}
	t.writeEntries(g, move{
		count: len(victims),
		entry: func(i int) (*coldEntry, Due) {
			t.encodeVictim(g, victims[i].pos, &e)
			encoded += 1 + len(e.data)
			return &e, victims[i].due
		},
		remove: func(i int) {
			if t.valueShape != nil {
				t.release(g, victims[i].pos)
			}
			*g.meta(victims[i].pos) = meta{}
			g.live--
		},
	})
	if cap(e.data) <= extentBytes {
		s.entry = e.data
	}

	n := before - g.live
	t.counts.Evictions += int64(n)
	g.cold.entryMemory.add(n, int(float64(n)*memory))
	if t.putSize.entries == 0 && n == len(victims) {
		t.putSize.add(n, encoded)
	}
}

// encodeVictim encodes the entry at pos into e. A capture that still needs the entry gets it now, because it does not
// read extents that are written after it has begun.
func (t *Table) encodeVictim(g *group, pos int, e *coldEntry) {
	if g.frozen {
		t.copyOnWrite(g, pos)
	}
	p := g.meta(pos)
	e.hash, e.changed, e.stored = t.lowHashAt(g, pos), p.changed, p.saved&flagStored != 0
	e.data = t.keepError(t.key.Append(e.data[:0], g.entry(pos)))
	e.keyLen = len(e.data)
	e.data = t.keepError(t.value.Append(e.data, g.value(pos)))
	e.keyLen = min(e.keyLen, len(e.data)) // after an error, which keeps the extent from being written
}

// smallGroup is the memory, in bytes, below which a group is evicted whole. Parts of it would not fill a page.
const smallGroup = 2 * PageBytes

// evictBytes evicts entries until the table takes about the given bytes less, and returns how many it has freed. Has
// is the memory of its entries.
//
// The groups take turns, and each gives up two fifths of its entries. Less would make the new slabs and the small
// extents cost more; more would leave memory unused.
func (t *Table) evictBytes(want, has int64) (freed int64) {
	for idle := 0; freed < want && idle < len(t.owned) && t.b.mayWrite(); {
		t.turn = (t.turn + 1) % len(t.owned)
		g := t.owned[t.turn]
		before := t.groupMemory(g)
		if g.index.room() == 0 || g == t.b.spill.loading.group || before < (has-freed)/int64(2*len(t.owned)) {
			idle++
			continue
		}

		n := (2*g.live + 4) / 5
		if before < smallGroup || want >= has {
			n = g.live
		}
		t.evict(g, n)
		freed, idle = freed+before-t.groupMemory(g), 0
	}
	return freed
}
