package state

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"
)

// failRead makes the backend useless, and panics; see [ReadError].
func (t *Table) failRead(cause error) {
	err := &ReadError{t.b.cfg.Step, t.name, cause}
	if t.b.err == nil {
		t.b.err = err
	}
	panic(err)
}

// now returns the time for DiskCounts.Waited.
func (b *Backend) now() time.Duration {
	if b.cfg.Now == nil {
		return 0
	}
	return time.Duration(b.cfg.Now())
}

// countWait counts all time since began as waiting. Before is the count at that time.
func (t *Table) countWait(before, began time.Duration) { t.counts.Waited = before + t.b.now() - began }

// read returns some bytes of an extent. They are in *buf, unless they are too many to keep.
func (t *Table) read(x *extent, from, to int, buf *[]byte) []byte {
	data := slices.Grow((*buf)[:0], to-from)[:to-from]
	if len(data) <= 2*extentBytes {
		*buf = data
	}
	began := t.b.now()
	err := t.b.cfg.Disk.Read(x.place, from, data)
	t.counts.Waited += t.b.now() - began
	if err != nil {
		t.failRead(err)
	}
	return data
}

func (t *Table) openPage(x *extent, page int, data []byte) pageReader {
	r, err := x.open(page, data)
	if err != nil {
		t.failRead(err)
	}
	return r
}

// readPage reads a page of an extent into *buf.
func (t *Table) readPage(x *extent, page int, buf *[]byte) pageReader {
	from, to := x.bounds(page)
	return t.openPage(x, page, t.read(x, from, to, buf))
}

// eachCold reads an extent into *buf, and calls f for its live entries until f returns false, which it reports.
func (t *Table) eachCold(x *extent, buf *[]byte, f func(*coldEntry) bool) (all bool) {
	data := t.read(x, 0, x.size(), buf)
	var r pageReader
	for page := range x.ends {
		from, to := x.bounds(page)
		for r = t.openPage(x, page, data[from:to]); r.next(); {
			if !f(&r.coldEntry) {
				return false
			}
		}
	}
	return true
}

// willRead announces that the first extent of a list for which needs returns true will be read whole.
func (t *Table) willRead(extents []*extent, needs func(*extent) bool) {
	if i := slices.IndexFunc(extents, needs); i >= 0 {
		t.b.cfg.Disk.WillRead(extents[i].place, 0, extents[i].size())
	}
}

// beginExtent returns the backend's writer, empty.
func (t *Table) beginExtent() *extentWriter {
	s := &t.b.spill
	s.serial++
	s.writer.reset(s.serial)
	return &s.writer
}

// mayWrite reports whether the backend still writes to its disk.
func (b *Backend) mayWrite() bool { return b.err == nil && b.spill.err == nil }

// failWrite records that the disk takes no more; see [Backend.WriteErr].
func (t *Table) failWrite(cause error) {
	t.b.spill.err = fmt.Errorf("step %q: move state %q to the disk: %w", t.b.cfg.Step, t.name, cause)
}

var (
	errEntrySize = errors.New("an entry has more than 2 GiB; keep its parts in a List or a MapState")
	errExtents   = errors.New("one key group has filled its 65,536 extents, which hold up to 4 GiB; " +
		"give the flow more memory or more key groups, or spread the state over more keys")
)

// write writes an extent. It returns nil if it cannot.
func (t *Table) write(w *extentWriter) *extent {
	if len(w.data) > math.MaxInt32 {
		t.failWrite(errEntrySize)
	}
	if !t.b.mayWrite() {
		return nil
	}
	x, began := w.finish(), t.b.now()
	place, err := t.b.cfg.Disk.Write(w.data)
	t.counts.Waited += t.b.now() - began
	if err != nil {
		t.failWrite(err)
		return nil
	}
	t.counts.Written += int64(len(w.data))
	x.place, x.walked = place, t.b.captured
	return x
}

func (t *Table) free(x *extent) { t.b.cfg.Disk.Free(x.place, x.size()) }

// A move lists entries that go into new extents of a group, in the order of their Due if the table has that function.
// A capture in progress must need none of them.
type move struct {
	count int
	// entry returns entry i, which is valid until the next call.
	entry func(i int) (*coldEntry, Due)
	// remove removes entry i from its old location.
	remove func(i int)
}

// writeEntries carries out a move. If the disk fails, the remaining entries stay where they are.
func (t *Table) writeEntries(g *group, m move) {
	if g.cold == nil {
		g.cold, t.hasEvicted = &cold{}, true
	}
	for c, done := g.cold, 0; done < m.count; {
		var first Due
		w, changed := t.beginExtent(), 0
		for i := done; i < m.count && (i == done || !w.isFull()); i++ {
			e, due := m.entry(i)
			w.add(e)
			if i == done {
				first = due
			}
			if e.changed > t.b.captured {
				changed++
			}
			c.newest = max(c.newest, e.changed)
			c.nextOrder = max(c.nextOrder, due.Order+1)
		}

		if !c.hasSpace() {
			t.failWrite(errExtents)
		}
		x := t.write(w)
		if x == nil {
			return
		}
		for range w.slots {
			m.remove(done)
			done++
		}
		x.first, c.changed = first, c.changed+changed
		c.add(x, w.slots)
	}
}

// freeGroup frees all extents of a group.
func (t *Table) freeGroup(g *group) {
	t.freeDeletions(g, math.MaxUint32)
	if g.cold == nil {
		return
	}
	for _, x := range g.cold.extents {
		if x != nil {
			t.free(x)
		}
	}
	g.cold = nil
}

func (t *Table) freeGroups(groups []*group) {
	for _, g := range groups {
		t.freeGroup(g)
	}
}

// Release frees the extents of all tables. The backend must not be used afterwards.
func (b *Backend) Release() {
	for t := range b.counted {
		t.freeGroups(t.owned)
	}
}

// Release frees the extents of key groups that have been encoded for another process.
func (d *Detached) Release() {
	for _, t := range d.tables {
		t.freeGroups(t.groups)
	}
}
