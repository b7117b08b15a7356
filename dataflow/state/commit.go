package state

import (
	"encoding/binary"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// Commits between captures
//
// A commit encodes the changes of the current epoch at once, and ends the epoch. It leaves the dirty lists as they are,
// so the next capture still has all changes since the one before. A capture in progress is not disturbed either,
// because its plan ends at an earlier epoch.
//
// Invariant: the blocks of a completed capture, followed by the changes of all commits since it began, give the tables
// as they were at the last of these commits.
//
// An entry joins the dirty list at its first change after a capture. If it changes again after a commit, it joins a
// second list, which each commit empties. So a flow without commits pays nothing for them.
//
// A change is encoded as three unsigned varints: its key group, the length of its key, and the length of its value plus
// one, or 0 for a deletion. Key and value follow. A [Replay] can thus merge changes without knowing their types.

// Changes has the encoded changes of one state in a commit.
type Changes struct {
	State string
	Data  []byte
}

// commitBuffers is the memory that the commits of a backend reuse.
type commitBuffers struct {
	changedPositions []uint32
	changedEntry     []byte
}

// Commit returns the changes since the last capture or commit. Like a capture, it invalidates pointers into the tables.
//
// It reports false if the changes take more than about limit bytes, or if only a capture can save the tables, as after
// a move or a failed capture. Commits must then wait until a further capture is complete.
func (b *Backend) Commit(limit int) (all []Changes, ok bool, err error) {
	defer CatchRead(&err)
	if b.isAborted || int(b.epoch)+1 >= lastEpoch.Get() {
		return nil, false, nil
	}
	for _, store := range b.storers {
		store()
	}
	if !b.fitsCommit(limit) {
		return nil, false, nil
	}
	for _, t := range b.tables { // first, because it may evict entries of any table
		t.log.ageAll()
	}

	for _, t := range b.tables {
		var data []byte
		for _, g := range t.owned {
			if data = t.appendChanges(data, g, limit); len(data) > limit {
				return nil, false, b.err
			}
		}
		if len(data) > 0 {
			all, limit = append(all, Changes{t.name, data}), limit-len(data)
		}
	}
	if cap(b.changedEntry) > BlockBytes {
		b.changedEntry = nil
	}
	if invariants.Enabled {
		for _, t := range b.tables {
			t.watchCaptured()
		}
	}
	b.epoch++
	return all, true, b.err
}

// fitsCommit reports whether a commit can have the changes, by an estimate of their size.
func (b *Backend) fitsCommit(limit int) bool {
	for _, t := range b.tables {
		changed := 0
		for _, g := range t.owned {
			if g.attached || t.schemaChanged {
				return false
			}
			changed += min(len(g.dirty)-g.committed+len(g.again), g.live) + g.young
		}
		limit -= int(float64(changed) * t.putSize.mean(guessedPut))
	}
	return limit >= 0
}

// appendChanges appends the changes of a group in the current epoch. It may stop when data exceeds the limit.
// Deletions come first, because a key may have been deleted and put again.
func (t *Table) appendChanges(data []byte, g *group, limit int) []byte {
	b := t.b
	if g.deleted.len()+g.deleted.onDisk > 0 {
		t.eachDeletion(g, b.epoch-1, b.epoch, func(key []byte) {
			if len(data) <= limit {
				data = append(appendHead(data, g.number, len(key), deletedValue), key...)
			}
		})
	}
	if g.cold != nil && g.cold.newest == b.epoch {
		data = t.appendEvictedChanges(data, g, limit)
	}
	if g.committed == len(g.dirty) && len(g.again) == 0 {
		return data
	}

	b.changedPositions = append(append(b.changedPositions[:0], g.dirty[g.committed:]...), g.again...)
	g.committed, g.again = len(g.dirty), g.again[:0]
	slices.Sort(b.changedPositions)
	for _, pos := range slices.Compact(b.changedPositions) {
		p := g.meta(int(pos))
		if !p.live() || p.changed != b.epoch || len(data) > limit {
			continue
		}
		entry := t.keepError(t.key.Append(b.changedEntry[:0], g.entry(int(pos))))
		keyLen := len(entry)
		entry = t.keepError(t.value.Append(entry, g.value(int(pos))))
		data, b.changedEntry = append(appendHead(data, g.number, keyLen, len(entry)-keyLen), entry...), entry
		p.saved |= flagStored
	}
	return data
}

// appendEvictedChanges is appendChanges for the entries on the disk.
func (t *Table) appendEvictedChanges(data []byte, g *group, limit int) []byte {
	for _, x := range g.cold.extents {
		if x == nil || x.newest != t.b.epoch || len(data) > limit {
			continue
		}
		t.eachCold(x, &t.b.spill.extent, func(e *coldEntry) bool {
			if e.changed == t.b.epoch {
				data = append(appendHead(data, g.number, e.keyLen, len(e.data)-e.keyLen), e.data...)
			}
			return true
		})
	}
	return data
}

// deletedValue stands for the length of the value in a deletion.
const deletedValue = -1

func appendHead(data []byte, group, keyLen, valueLen int) []byte {
	data = binary.AppendUvarint(data, uint64(group))
	data = binary.AppendUvarint(data, uint64(keyLen))
	return binary.AppendUvarint(data, uint64(valueLen+1))
}
