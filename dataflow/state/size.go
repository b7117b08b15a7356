package state

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
)

// A meanSize is a mean of the sizes of measured entries, in which newer entries have more weight.
type meanSize struct{ entries, bytes float64 }

// remembered is the number of entries above which all earlier entries lose half of their weight in a mean. It is large
// because sizes change with the phases of the data, and the entries of the last capture would often mislead.
const remembered = 1 << 20

func (m *meanSize) add(entries, bytes int) {
	if m.entries > remembered {
		m.halve()
	}
	m.entries += float64(entries)
	m.bytes += float64(bytes)
}

// halve halves the weight of all entries so far.
func (m *meanSize) halve() { m.entries, m.bytes = m.entries/2, m.bytes/2 }

// mean returns the mean size, or guess if nothing was measured.
func (m *meanSize) mean(guess float64) float64 {
	if m.entries == 0 {
		return guess
	}
	return m.bytes / m.entries
}

// Guesses for the size of an encoded entry and deletion, in bytes, until the first block is written. During the first
// capture, many groups may need a buffer before any block is full, because their entries are about to change.
const (
	guessedPut      = 128
	guessedDeletion = 16
)

// sizes estimates how many bytes the next capture will write, and how many bytes all entries have when encoded.
func (t *Table) sizes() (next, all int64) {
	size := t.putSize.mean(guessedPut)
	puts, deletions := 0, 0
	for i, g := range t.owned {
		if !t.schemaChanged && !g.hasChanges(t.b.captured) {
			continue
		}
		p := t.planOf(i, t.b.captures+1, t.schemaChanged)
		if p.replaces == All {
			puts += g.count()
			continue
		}

		rewritten := 0 // entries of the runs that the next one replaces
		for _, r := range g.runs[len(g.runs)-p.replaces:] {
			rewritten += r.puts - r.outdated
		}
		changed := len(g.dirty) + g.young
		if g.cold != nil {
			changed += g.cold.changed
		}
		puts += min(changed+rewritten, g.count())
		deletions += g.deleted.countAfter(p.since)
	}
	next = int64(float64(puts)*size + float64(deletions)*t.deletionSize.mean(guessedDeletion))
	return next, int64(float64(t.live) * size)
}

// outsideMemory estimates, from samples, the memory behind the pointers of a table's entries.
type outsideMemory struct {
	sizer *codec.Sizer // nil if entries have no pointers, or arenas count the memory
	mean  meanSize
	group int // index in table.owned of the group where the next sample begins
	pos   int // where in that group it begins; see rows.shuffled
	skip  int // number of samples to skip because the last one took long
}

const (
	// sampleSize is the number of entries in a sample, and sampleReach the positions at which it looks for them.
	sampleSize, sampleReach = 16, 256
	// After a sample, one further sample is skipped for each samplePause bytes in it, because the task processes no
	// records while it measures entries.
	samplePause = 256 << 10
	// maxPause is the largest number of skipped samples. The engine asks for the memory ten times a second, and entries
	// may grow much in a second.
	maxPause = 9
)

// sample measures some entries, beginning where the last sample ended.
func (t *Table) sample() {
	w := &t.outside
	if w.sizer == nil || t.live == 0 || len(t.owned) == 0 {
		return
	}
	if w.skip > 0 {
		w.skip--
		return
	}

	entries, bytes := 0, 0
	for looked := 0; looked < sampleReach && entries < sampleSize; looked++ {
		w.group %= len(t.owned)
		g := t.owned[w.group]
		if w.pos >= g.len() {
			w.group, w.pos = w.group+1, 0
			continue
		}
		if pos := g.shuffled(w.pos); g.hasEntry(pos) {
			entries++
			bytes += w.sizer.Of(g.entry(pos))
		}
		w.pos++
	}

	if w.mean.entries > float64(2*(t.live-t.Evicted())) {
		w.mean.halve() // forget old samples, because entries may have grown since
	}
	w.mean.add(entries, bytes)
	w.skip = min(bytes/samplePause, maxPause)
}

// measure replaces the estimate by the sizes of all entries.
func (t *Table) measure() {
	w := &t.outside
	if w.sizer == nil {
		return
	}
	w.mean, w.skip = meanSize{}, 0
	for _, g := range t.owned {
		t.measureGroup(g)
	}
}

// measureGroup measures the entries of a group that are in memory.
func (t *Table) measureGroup(g *group) {
	w := &t.outside
	if w.sizer == nil {
		return
	}
	g.outside.entries, g.outside.bytes = g.live, 0
	for pos := range g.len() {
		if g.meta(pos).live() {
			g.outside.bytes += w.sizer.Of(g.entry(pos))
		}
	}
	w.mean.entries += float64(g.live)
	w.mean.bytes += float64(g.outside.bytes)
}

// measureEntry measures an entry that has come into the memory of a backend with a disk. A mean would not do: each
// look-up may read back a value of any size.
func (t *Table) measureEntry(g *group, entry unsafe.Pointer) {
	if t.outside.sizer != nil {
		bytes := t.outside.sizer.Of(entry)
		g.outside.entries, g.outside.bytes = g.outside.entries+1, g.outside.bytes+bytes
		t.b.spill.credit -= int64(max(bytes-int(t.outside.mean.mean(0)), 0))
	}
}

// groupBytes is the memory that an empty group takes in a table.
const groupBytes = int(unsafe.Sizeof(group{}) + unsafe.Sizeof(&group{}))

// memory takes a sample and estimates the memory of the table, in bytes. It includes unused positions, and the
// memory behind the pointers of entries.
func (t *Table) memory() int64 {
	t.sample()
	return t.estimate()
}

// estimate is memory without a new sample.
func (t *Table) estimate() int64 {
	n := len(t.owned) * groupBytes
	for _, g := range t.owned {
		n += g.deleted.memory()
		if g.cold != nil {
			n += g.cold.memory()
		}
	}
	return int64(n) + t.entryMemory() + t.log.memory()
}

// entryMemory estimates the memory that evicting all entries would free.
func (t *Table) entryMemory() (bytes int64) {
	for _, g := range t.owned {
		bytes += t.groupMemory(g)
	}
	return bytes
}

// groupMemory is entryMemory for one group.
func (t *Table) groupMemory(g *group) int64 {
	n := g.rows.memory() + g.index.memory() + 4*(cap(g.dirty)+cap(g.again)+cap(g.captured))
	mean := t.outside.mean.mean(0)
	outside := float64(g.live) * mean
	if m := g.outside; t.spills && m.entries > 0 { // entries may have grown since, which the samples show
		measured := float64(min(m.entries, g.live))
		outside = max(outside, float64(m.bytes)/float64(m.entries)*measured+(float64(g.live)-measured)*mean)
	}
	return int64(n+g.arena.memory()) + int64(outside)
}
