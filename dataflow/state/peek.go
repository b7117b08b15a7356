package state

import (
	"fmt"
	"math"
	"unsafe"
)

// Peek and Scan read a table for an observer.
//
// Invariant: they leave no trace. No entry moves, counts as used or is encoded, and they use none of the backend's
// buffers. So they may be called while the step is in the middle of its work, as when it waits for credit. The caller
// only reads the entries, and only until the step goes on. Both panic with a *[ReadError] if the disk fails, and must
// be called within [Backend.Observe].

// Observe calls f, which calls Peek and Scan. It returns a failed read as an error, which does not mark the backend.
func (b *Backend) Observe(f func()) (err error) {
	before, counts := b.err, make([]DiskCounts, len(b.tables))
	for i, t := range b.tables {
		counts[i] = t.counts
	}
	defer func() {
		b.err = before
		for i, t := range b.tables {
			t.counts = counts[i]
		}
	}()
	defer CatchRead(&err)
	f()
	return nil
}

// Peek is [Table.Get] for an observer.
func (t *Table) Peek(key unsafe.Pointer, hash uint64) unsafe.Pointer {
	g := t.group(hash)
	if pos := t.find(g, key, uint32(hash)); pos >= 0 {
		return g.value(pos)
	}
	if g.cold == nil {
		return nil
	}

	var buf []byte
	c, entry := g.cold, t.entryType.New()
	for _, slot := range c.index.find(markOf(uint32(hash))) {
		r := t.readPage(c.extents[c.index.extent(slot)], c.index.page(slot), &buf)
		for r.nextWith(uint32(hash), math.MaxUint32) {
			t.decodeCold(&r.coldEntry, entry)
			if t.keyType.Equal(entry, key) {
				return unsafe.Add(entry, t.valueOffset)
			}
		}
	}
	return nil
}

// Scan calls f for the entries of a key group that wants accepts, and returns the number of all its entries. The
// arguments of wants are as those of [Presenter.KeyOf], and are valid only during the call.
func (t *Table) Scan(group int, wants func(key, value unsafe.Pointer) bool, f func(key, value unsafe.Pointer)) int {
	g := t.groups[group]
	for pos := range g.len() {
		if g.hasEntry(pos) && wants(g.entry(pos), g.value(pos)) {
			f(g.entry(pos), g.value(pos))
		}
	}
	if g.cold == nil {
		return g.count()
	}

	var buf []byte
	probe := t.entryType.New()
	visit := func(e *coldEntry) bool {
		if wants(probe, t.decodeProbe(e, probe)) {
			entry := t.entryType.New()
			t.decodeCold(e, entry)
			f(entry, unsafe.Add(entry, t.valueOffset))
		}
		return true
	}
	for i, x := range g.cold.extents {
		if x != nil {
			t.willRead(g.cold.extents[i+1:], func(x *extent) bool { return x != nil })
			t.eachCold(x, &buf, visit)
		}
	}
	return g.count()
}

// decodeProbe decodes as much of e into an entry as tells its stream key. It returns the value, or nil.
func (t *Table) decodeProbe(e *coldEntry, entry unsafe.Pointer) (value unsafe.Pointer) {
	if t.presenter.KeyInValue {
		t.decodeCold(e, entry)
		return unsafe.Add(entry, t.valueOffset)
	}
	t.keyType.Zero(entry)
	if _, err := t.key.Decode(e.key(), entry); err != nil {
		t.failRead(fmt.Errorf("decode a key: %w", err))
	}
	return nil
}
