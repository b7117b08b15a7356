package state

import (
	"fmt"
	"math"
	"reflect"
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

// Peek is [Table.Get] for an observer. Only Scan sees the entries in a [Log].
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
	t.log.each(g, func(key, value unsafe.Pointer) {
		if wants(key, value) {
			f(key, value)
		}
	})
	for pos := range g.len() {
		if g.hasEntry(pos) && wants(g.entry(pos), g.value(pos)) {
			f(g.entry(pos), g.value(pos))
		}
	}
	if g.cold == nil {
		return g.count()
	}

	probe := t.entryType.New()
	t.eachEvicted(g, func(e *coldEntry) bool {
		if wants(probe, t.decodeProbe(e, probe)) {
			entry := t.entryType.New()
			t.decodeCold(e, entry)
			f(entry, unsafe.Add(entry, t.valueOffset))
		}
		return true
	})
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

// A Presenter says how the entries of a table are shown to people, by the keys of the step's input. These are here
// called stream keys. Its functions change nothing, and call tables only by [Table.Peek].
//
// The zero Presenter fits a table whose keys are stream keys, or structs that begin with one.
type Presenter struct {
	// Hidden says that the table is not shown, because its entries belong to no stream key or are shown with another
	// table.
	Hidden bool
	// Name is the name under which the entries are shown, if it is that of another table.
	Name string
	// EntryOf returns the key of the only entry of a stream key. It is nil if there may be several.
	EntryOf func(streamKey unsafe.Pointer) (key unsafe.Pointer)
	// KeyOf returns the stream key of an entry, which is valid until the next call. Value is nil unless KeyInValue is
	// set.
	KeyOf      func(key, value unsafe.Pointer) (streamKey unsafe.Pointer)
	KeyInValue bool
	// Items yields what an entry has. By default that is its value.
	Items func(key, value reflect.Value, yield func(Item))
	// Expires returns when the entry with a key expires, or nil. Hash is that of its stream key.
	Expires func(key unsafe.Pointer, hash uint64) *int64
}

// An Item is a value, an element of a list or map, a window, a timer or a record. Each of its fields may be zero.
type Item struct {
	Label, Value reflect.Value
	Start, End   *int64 // of a window
	At           *int64 // of a timer or a record
}

// Presenter returns the presenter of the table, which the operator may change while it opens its state.
func (t *Table) Presenter() *Presenter { return &t.presenter }

// Name returns the name of the table.
func (t *Table) Name() string { return t.name }

// Types returns the types of the keys and the values.
func (t *Table) Types() (key, value reflect.Type) { return t.keyType.Reflect(), t.valueType.Reflect() }

// Tables returns the tables in the order in which they were opened. The caller must not change the list.
func (b *Backend) Tables() []*Table { return b.tables }
