package state

import (
	"cmp"
	"slices"
	"unsafe"
)

// deadSlack is the number of dead bytes that the extents of a group may have in addition to as many as are live.
const deadSlack = 4 * PageBytes

// reclaim rewrites the emptiest extents of a group if more than half of their bytes are dead or unused. It writes about
// one extent, so that the task never waits long, and reports whether that has gained space.
func (t *Table) reclaim(g *group) bool {
	c := g.cold
	if c == nil || c.bytes <= 2*c.liveBytes+deadSlack || !t.b.mayWrite() {
		return false
	}
	before := c.bytes
	t.rewrite(g, c.emptiest())
	return c.bytes < before
}

// maxFragments is the number of a group's fragments at which they are merged.
const maxFragments = 8

// isFragment reports whether an extent is small and has at most 64 entries, so that its description takes more memory
// than their slots.
func (x *extent) isFragment() bool { return len(x.dead) == 1 && x.size() < extentBytes/4 }

// mergeFragments bounds the fragments of a group. Otherwise their descriptions would take memory from the entries, and
// evictions would write ever smaller ones.
func (t *Table) mergeFragments(g *group) {
	if g.cold == nil || g.cold.fragments < maxFragments || !t.b.mayWrite() {
		return
	}
	fragments := make([]*extent, 0, maxFragments)
	for _, x := range slices.Backward(g.cold.extents) { // most are recent
		if x != nil && x.isFragment() {
			fragments = append(fragments, x)
		}
		if len(fragments) == maxFragments {
			break
		}
	}
	t.rewrite(g, fragments)
}

// rewrite moves the live entries of some extents into new ones.
func (t *Table) rewrite(g *group, extents []*extent) {
	entries := t.readLive(g, extents)
	t.writeEntries(g, move{
		count:  len(entries),
		entry:  func(i int) (*coldEntry, Due) { return &entries[i].coldEntry, entries[i].due },
		remove: func(i int) { t.drop(g, &entries[i].coldEntry) },
	})
	clear(entries)
}

// share returns the part of an extent's space that is live.
func (x *extent) share() float64 { return float64(x.liveBytes) / float64(wholePages(x.size())) }

// emptiest returns extents that are less than half live, and whose entries fill about one.
func (c *cold) emptiest() (sparse []*extent) {
	for _, x := range c.extents {
		if x != nil && x.share() < 0.5 {
			sparse = append(sparse, x)
		}
	}
	slices.SortStableFunc(sparse, func(a, b *extent) int { return cmp.Compare(a.share(), b.share()) })

	bytes := 0
	for i, x := range sparse {
		if bytes += int(x.liveBytes); bytes > extentBytes-2*PageBytes && i > 0 {
			return sparse[:i]
		}
	}
	return sparse
}

// A keptEntry is a live entry of an extent that is rewritten.
type keptEntry struct {
	coldEntry
	due Due
}

// readLive returns copies of the live entries of some extents, for a move. They are valid until the next call.
func (t *Table) readLive(g *group, extents []*extent) []keptEntry {
	s := &t.b.spill
	if cap(s.keptData) > 2*extentBytes {
		s.keptData = nil
	}
	s.kept, s.keptData = s.kept[:0], s.keptData[:0]
	decoded := t.entryType.New()
	for _, x := range extents {
		t.b.cfg.Disk.WillRead(x.place, 0, x.size())
	}
	for _, x := range extents {
		t.encodeExtent(g, x)
		t.eachCold(x, &s.extent, func(e *coldEntry) bool {
			k := keptEntry{coldEntry: *e}
			s.keptData = append(s.keptData, e.data...)
			k.data = s.keptData[len(s.keptData)-len(e.data):]
			if t.due != nil {
				t.decodeCold(e, decoded)
				k.due = t.due(decoded, unsafe.Add(decoded, t.valueOffset))
			}
			s.kept = append(s.kept, k)
			return true
		})
	}
	if t.due != nil {
		slices.SortFunc(s.kept, func(a, b keptEntry) int { return a.due.compare(b.due) })
	}
	return s.kept
}
