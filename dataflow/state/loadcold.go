package state

import (
	"fmt"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
)

// reserve makes room in a group's index for some entries that are about to be loaded, or for as many as its memory
// allows.
func (t *Table) reserve(g *group, entries int) {
	if t.spills {
		t.b.trim()
		entries = int(min(int64(entries), t.b.spill.limit/8/int64(g.entrySize)))
	}
	if entries > g.index.room() {
		t.reindex(g, entries+entries/8)
	}
}

// makeRoomToLoad is makeRoom for the group that is being loaded. Other groups go first. If this one is too large, it
// is evicted whole.
func (t *Table) makeRoomToLoad(g *group) {
	s := &t.b.spill
	if s.credit >= 0 {
		return
	}
	t.b.trim()
	if g.live > 0 && t.groupMemory(g) > s.limit/4 {
		t.evict(g, g.live)
	}
}

// switchLoading is called before a block of a group is loaded, and with nil after the last block. It evicts the group
// that was loaded before if there is no space for another one like it.
func (b *Backend) switchLoading(t *Table, g *group) {
	last := b.spill.loading
	if b.cfg.Disk == nil || last.group == g {
		return
	}
	if last.group != nil && last.group.len() > 0 {
		if b.account()+last.table.groupMemory(last.group) > b.spill.limit-2*b.spill.credit {
			last.table.evict(last.group, last.group.live)
			b.account()
		}
	}
	b.spill.loading = openBlock{t, g}
}

// passesOn reports whether the next block of a capture, which has some bytes, should go straight to the disk. Entries
// with a Due must be sorted first, and those with another schema must be encoded again.
func (t *Table) passesOn(bytes int) bool {
	if !t.spills || t.due != nil || t.schemaChanged {
		return false
	}
	s := &t.b.spill
	s.credit -= int64(bytes)
	if s.credit < 0 {
		t.b.account()
	}
	return s.has+4*int64(bytes) > s.limit-s.limit/16
}

// passOn is loadEntries for a group that has no memory. It copies the entries to the disk as they are encoded. The
// block must not have two puts of one key.
func (t *Table) passOn(g *group, data []byte) (n int, err error) {
	entry, skipper := t.entryType.New(), t.value.Sharing()
	entries, outside := t.b.spill.kept[:0], meanSize{}
	for ; len(data) > 0; n++ {
		var e coldEntry
		kind := data[0]
		if data, err = t.readEncoded(g, data, entry, skipper, &e); err != nil {
			return n, err
		}
		if kind != kindPut {
			continue
		}
		if len(entries)%sampleSize == 0 && t.entrySizer != nil {
			outside.add(1, t.entrySizer.Of(entry))
		}
		entries = append(entries, keptEntry{coldEntry: e})
	}

	t.writeEntries(g, move{
		count:  len(entries),
		entry:  func(i int) (*coldEntry, Due) { return &entries[i].coldEntry, Due{} },
		remove: func(int) { t.live++ },
	})
	each := float64(g.entrySize+10) + outside.mean(0) // with its rank and its part of the index
	g.cold.entryMemory.add(len(entries), int(each*float64(len(entries))))
	clear(entries)
	if cap(entries) <= keptItems.Get() {
		t.b.spill.kept = entries
	}
	t.reclaim(g)
	return n, nil
}

// readEncoded decodes the entry at the beginning of a block's data into scratch, and removes its key from the group. It
// describes a put in e, and returns the data behind the entry.
func (t *Table) readEncoded(
	g *group, data []byte, scratch unsafe.Pointer, value *codec.Untyped, e *coldEntry,
) (rest []byte, err error) {
	kind, data := data[0], data[1:]
	if kind != kindPut && kind != kindDelete {
		return nil, fmt.Errorf("unknown kind of entry %q", kind)
	}
	if e.hash, rest, err = t.decodeKey(g, data, scratch); err != nil {
		return nil, err
	}
	if pos := t.findLoaded(g, scratch, e.hash); pos >= 0 {
		t.remove(g, pos, e.hash)
	}
	if kind == kindDelete {
		return rest, nil
	}

	e.keyLen, e.changed, e.stored = len(data)-len(rest), epochRestored, true
	rest, err = value.Decode(rest, unsafe.Add(scratch, t.valueOffset))
	e.data = data[:len(data)-len(rest)]
	return rest, err
}
