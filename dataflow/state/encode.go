package state

import (
	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// A block has a version byte and then entries. Each entry is a kind byte followed by the key and, for a put, the value,
// in the encodings of their codecs. Each release reads the versions of all earlier releases; see Table.load.
const (
	blockVersion = 1
	kindPut      = 'P'
	kindDelete   = 'D'
)

var (
	blockBytes = failpoint.NewThreshold("state.block-bytes", BlockBytes)
	// maxDeletions is by how many a group's deletions may outnumber its entries before a base replaces its runs.
	maxDeletions = failpoint.NewThreshold("state.max-deletions", 1024)

	newBasePoint = failpoint.New("state.new-base")
	mergePoint   = failpoint.New("state.merge-runs")
)

// capture freezes every group. It sets the list of changed positions aside for the walk of the capture, and looks at no
// entry.
func (t *Table) capture(full bool) {
	full = full || t.schemaChanged
	t.log.freeze()
	for i, g := range t.owned {
		g.plan = t.planOf(i, t.b.captures, full)
		g.frozen = full || g.hasChanges(t.b.captured)
		g.captured, g.dirty = g.dirty, g.captured[:0]
		g.committed, g.again = 0, nil
		g.cursor, g.run, g.runBegun = 0, run{}, false
		// If most entries have changed, a walk through all is faster, because it goes in the order of memory.
		isDelta := g.plan.since == t.b.captured && g.plan.replaces == 0
		g.walksChanged = isDelta && len(g.captured) <= g.len()/2
		g.blockBytes = blockBytes.Get()
		if t.encodedBytes(g) > 16*LargeBlockBytes {
			g.blockBytes = LargeBlockBytes
		}
		if c := g.cold; c != nil {
			c.changed, c.captured, c.cursor = 0, c.captured+c.changed, 0
		}
	}
}

// planOf returns the plan that capture number seq would follow, if it began now, for the group at an index of t.owned.
// The index decides in which captures it is the group's turn to merge runs. The group's number would not spread the
// turns evenly, because a subtask does not have all groups.
func (t *Table) planOf(index int, seq uint32, full bool) plan {
	g := t.owned[index]
	p := plan{since: t.b.captured, upto: t.b.epoch, previous: t.b.captured, first: seq}
	if g.leaves && !full && len(g.runs) > 0 {
		p.since = g.deltaSince(p.previous)
		return p
	}
	p = choosePlan(g.runs, p, (uint32(index)+seq)%uint32(fanIn.Get()) == 0, t.encodedBytes(g))
	p.since = min(p.since, g.deltaSince(p.previous))
	// Only a base lets the group forget its deletions, and shows that it has become empty.
	deletions := g.deleted.len() + g.deleted.onDisk
	if full || deletions > g.count()+maxDeletions.Get() || deletions > 0 && g.count() == 0 && g.young == 0 {
		p.since, p.replaces, p.tier = 0, All, 0
	}
	return p
}

// encodedBytes estimates the size of a group's entries when encoded.
func (t *Table) encodedBytes(g *group) int {
	return int(float64(g.count()) * t.putSize.mean(guessedPut))
}

// deltaSince returns the epoch after which the changes have happened that no completed run has. Captured is the epoch
// of the last capture.
func (g *group) deltaSince(captured uint32) uint32 {
	if g.isBehind {
		return max(g.storedEpoch, epochRestored)
	}
	return captured
}

// capturedEntries returns about how many entries have changed between the last completed capture and the one in
// progress.
func (g *group) capturedEntries() int {
	if g.cold == nil {
		return len(g.captured)
	}
	return len(g.captured) + g.cold.captured
}

// hasChanges reports whether the group has changed since the last capture, or has entries that no run has yet. Captured
// is the epoch of that capture.
func (g *group) hasChanges(captured uint32) bool {
	return g.attached || g.isBehind || len(g.dirty) > 0 || g.young > 0 || g.cold != nil && g.cold.changed > 0 ||
		g.deleted.countAfter(captured) > 0
}

// isPending reports whether the capture in progress must still encode the entry at pos.
func (g *group) isPending(pos int) bool {
	p := g.meta(pos)
	return p.changed > g.plan.since && p.changed <= g.plan.upto && p.live() &&
		p.savedEpoch() != g.plan.upto
}

// copyOnWrite is called before the entry at pos can change. It encodes the entry if the capture in progress still needs
// it.
func (t *Table) copyOnWrite(g *group, pos int) {
	if g.isPending(pos) {
		began := t.b.copies.start()
		t.encodeEntry(g, pos)
		t.b.copies.stop(began)
	}
}

// encodeEntry encodes the entry at pos and returns its length.
func (t *Table) encodeEntry(g *group, pos int) (bytes int) {
	t.openRun(g)
	begin := len(g.buf)
	g.buf = append(g.buf, kindPut)
	g.buf = t.keepError(t.key.Append(g.buf, g.entry(pos)))
	g.buf = t.keepError(t.value.Append(g.buf, g.value(pos)))
	g.meta(pos).markSaved(g.plan.upto)
	bytes = len(g.buf) - begin

	t.trackBuffer(g)
	t.countEntry(g)
	return bytes
}

// keepError keeps the first encoding error until Encode returns it, so that no checkpoint lacks an entry. The methods
// of tables, such as Put, cannot return errors.
func (t *Table) keepError(buf []byte, err error) []byte {
	if err != nil && t.b.err == nil {
		t.b.err = encodeError{t.b.cfg.Step, t.name, err}
	}
	return buf
}

// openRun begins the run of the group, unless it has begun, and opens a block for entries. A run has its deletions
// before all puts, because a key may have been deleted and put again.
func (t *Table) openRun(g *group) {
	if !g.runBegun {
		g.runBegun = true
		t.encodeDeletions(g)
	}
	t.openBlock(g)
}

// openBlock makes sure that the group has a block to append to.
func (t *Table) openBlock(g *group) {
	if g.buf != nil {
		return
	}
	g.buf = append(t.b.sink.Buffer(t.expectedBytes(g)), blockVersion)
	if t.b.limiter != nil {
		t.b.openQueue = append(t.b.openQueue, openBlock{t, g})
		t.trackBuffer(g)
	}
}

// trackBuffer is called when the group's buffer may have grown. If the sink is a [Limiter], it updates the memory of
// all open blocks, which may hand over the blocks of other groups.
func (t *Table) trackBuffer(g *group) {
	if size := cap(g.buf); t.b.limiter != nil && size != g.reserved {
		more := size - g.reserved
		g.reserved = size
		t.b.growOpenBlock(openBlock{t, g}, more)
	}
}

// expectedBytes estimates the size of the group's next block. It multiplies the number of entries that the run may
// still get by their mean size: the mean of the table or of this run, whichever is larger.
func (t *Table) expectedBytes(g *group) int {
	n := g.count()
	if g.walksChanged {
		n = min(n, g.capturedEntries())
	}
	mean := t.putSize.mean(guessedPut)
	if g.run.puts > 0 {
		mean = max(mean, float64(g.run.bytes)/float64(g.run.puts))
	}
	left := max(n-g.run.puts, 0) // entries may have been deleted after they were encoded
	return int(min(float64(left)*mean, float64(t.firstBufferBytes(g))+mean))
}

// firstBufferBytes returns the largest size with which the buffer of a block should begin. Copy-on-write opens a block
// in each group. With a disk, memory is always short, and large buffers would hand each other over nearly empty.
func (t *Table) firstBufferBytes(g *group) int {
	switch {
	case t.b.isWalking:
		return g.blockBytes
	case t.hasEvicted && t.b.limiter != nil:
		return min(BlockBytes, t.b.limiter.Limit()/(2*len(t.owned)*len(t.b.tables)))
	}
	return BlockBytes
}

// encodeDeletions writes the deletions of the epochs that the run covers. A base needs none, because a restore reads no
// earlier run.
func (t *Table) encodeDeletions(g *group) {
	if g.plan.replaces == All {
		return
	}
	t.eachDeletion(g, g.plan.since, g.plan.upto, func(key []byte) {
		t.openBlock(g)
		g.buf = append(append(g.buf, kindDelete), key...)
		g.deletionsInBuf.entries++
		g.deletionsInBuf.bytes += 1 + len(key)
		t.countEntry(g)
	})
}

// countEntry is called after an entry was appended to the block. It hands over the block if it is full.
func (t *Table) countEntry(g *group) {
	g.entriesInBuf++
	if len(g.buf) >= g.blockBytes {
		t.flush(g)
	}
}

// flush hands the group's open block, if there is one, over to the sink.
func (t *Table) flush(g *group) {
	if g.buf == nil {
		return
	}
	t.b.openBytes -= g.reserved
	g.reserved = 0
	if g.entriesInBuf == 0 && g.plan.replaces == 0 { // an empty run matters only if it replaces others
		g.buf = nil
		return
	}

	g.run.bytes += len(g.buf)
	g.run.puts += g.entriesInBuf - g.deletionsInBuf.entries
	t.deletionSize.add(g.deletionsInBuf.entries, g.deletionsInBuf.bytes)
	t.putSize.add(g.entriesInBuf-g.deletionsInBuf.entries, len(g.buf)-g.deletionsInBuf.bytes)
	t.b.sink.Block(Block{
		State: t.name, Group: g.number, Replaces: g.plan.replaces,
		Entries: g.entriesInBuf, Data: g.buf,
	})
	g.resetBlock()
}

func (g *group) resetBlock() {
	g.buf, g.entriesInBuf, g.reserved = nil, 0, 0
	g.deletionsInBuf.entries, g.deletionsInBuf.bytes = 0, 0
}

// encode writes frozen entries, group by group, until it has spent the budget; see encodeGroup.
func (t *Table) encode(budget int) (spent int, done bool, err error) {
	if spent = t.log.ageFrozen(max(budget, 1)); spent >= max(budget, 1) {
		return spent, false, t.b.err
	}
	for _, g := range t.owned {
		if !g.frozen {
			continue
		}
		spent += t.encodeGroup(g, budget-spent)
		if t.b.err != nil || spent >= budget {
			return spent, false, t.b.err
		}
	}
	return spent, true, nil
}

// smallEntry is the size, in bytes, up to which an entry counts as one in the budget of [Backend.Encode]. A larger
// entry counts as several, so that a call takes neither long nor much memory.
const smallEntry = 1 << 10

// encodeGroup writes up to budget entries of g and returns how many it has written, counting a large entry as several.
// After the last entry the group is no longer frozen. The next call continues the walk at g.cursor.
func (t *Table) encodeGroup(g *group, budget int) int {
	spent, entries := 0, int64(0)
	t.b.isWalking = true
	defer func() { t.b.isWalking = false }()
	t.openRun(g)
	if g.cold != nil {
		if spent = t.encodeExtents(g, budget); spent >= budget {
			return spent
		}
	}
	changedOnly := g.walksChanged
	end := g.len()
	if changedOnly {
		end = len(g.captured)
	}

	// Request the memory of the first entries. The walk then requests each further entry farAhead steps before it needs
	// it.
	for i := g.cursor - farAhead; i < g.cursor; i++ {
		t.warm(g, i, end, changedOnly)
	}
	for ; g.cursor < end && spent < budget; g.cursor++ {
		t.warm(g, g.cursor, end, changedOnly)
		if pos := g.walkPosition(g.cursor, changedOnly); g.isPending(pos) {
			spent += 1 + t.encodeEntry(g, pos)/smallEntry
			entries++
		}
	}

	if g.cursor == end {
		t.flush(g)
		g.frozen = false
	}
	t.b.sliced += entries
	return spent
}

// walkPosition returns the position that the walk visits at a step. It may have no entry.
func (g *group) walkPosition(step int, changedOnly bool) int {
	if changedOnly {
		return int(g.captured[step])
	}
	return step
}

// Entries have usually left the CPU's caches when a capture encodes them. Without help, the CPU would wait
// for memory at each pointer that it follows. So the walk requests the memory of an entry farAhead steps before it
// encodes the entry. Every nearAhead steps later it follows the entry's pointers one level deeper. The distance is long
// enough for memory to answer, and short enough that nothing leaves the nearest caches before it is used.
const (
	nearAhead = 8
	farAhead  = (codec.WarmDepth + 1) * nearAhead
)

// warm is called at step i of the walk, which ends before step end. It requests memory that the walk will need up to
// farAhead steps later.
func (t *Table) warm(g *group, i, end int, changedOnly bool) {
	if at := i + farAhead; at < end {
		codec.Touch(g.entry(g.walkPosition(at, changedOnly)), g.entrySize)
	}
	if t.warmer == nil {
		return
	}
	for depth := range codec.WarmDepth {
		at := i + (codec.WarmDepth-depth)*nearAhead
		if at < g.cursor || at >= end {
			continue
		}
		pos := g.walkPosition(at, changedOnly)
		if g.isPending(pos) {
			t.warmer(g.entry(pos), depth)
		}
	}
}

// complete ends a capture whose checkpoint is durable.
func (t *Table) complete() {
	for _, g := range t.owned {
		if g.run.bytes > 0 {
			if g.plan.replaces > 0 {
				mergePoint.Hit()
			} else if g.plan.replaces == All && len(g.runs) > 1 {
				newBasePoint.Hit()
			}
			g.runs = g.plan.next(g.runs, g.run)
			g.attached = false
		}
		if g.run.bytes > 0 && g.plan.replaces == All {
			t.freeDeletions(g, g.plan.upto)
		}
		if g.cold != nil {
			g.cold.captured = 0
		}
		g.storedEpoch, g.isBehind = g.plan.upto, false
		g.endCapture()
	}
	t.schemaChanged = false
}

// abort ends a capture whose checkpoint has failed. The changes and deletions since the capture before it get the
// current epoch, so that the next capture writes them. Those on the disk keep their epochs; see group.isBehind.
func (t *Table) abort() {
	t.log.thaw()
	for _, g := range t.owned {
		for _, pos := range g.captured {
			p := g.meta(int(pos))
			if p.live() && p.changed > g.plan.previous && p.changed <= g.plan.upto {
				p.changed = t.b.epoch
				g.dirty = append(g.dirty, pos)
			}
		}
		for j := g.deleted.after(g.plan.previous); j < g.deleted.len(); j++ {
			g.deleted.epochs[j] = t.b.epoch
		}
		g.isBehind = g.cold != nil
		g.endCapture()
	}
}

// endCapture removes the state of the capture from the group.
func (g *group) endCapture() {
	g.frozen, g.captured, g.run, g.plan = false, g.captured[:0], run{}, plan{}
	g.resetBlock()
}
