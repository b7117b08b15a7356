package state

import (
	"slices"
	"unsafe"
	"weak"

	"github.com/cespare/xxhash/v2"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// This file is used only with the build tag "invariants".
//
// A table cannot see a caller use a pointer, so it watches the memory that a stale pointer would lead to. It fills that
// with poison, which raw.Type.Check refuses and which makes any result wrong, and it notes a checksum, which a write
// changes. It does so for slabs whose entries have moved, and for the last deleted entry of each group. The last entry
// that has changed before a capture only gets a checksum.

// A watched is a position with the checksum of its key and value. The zero watched is none.
type watched struct {
	next  int // the position plus 1
	sum   uint64
	epoch uint32 // meta.changed of a captured entry
}

// rowChecks has the watched positions of a group.
type rowChecks struct {
	deleted  watched // joins the free positions at the next deletion
	captured watched
}

func (r *rows) sum(pos int) uint64 { return xxhash.Sum64(raw.Bytes(r.entry(pos), r.metaOffset)) }

// A retiredSlab had entries that have moved. It is held weakly, so that memory is as without the checks.
type retiredSlab struct {
	first weak.Pointer[byte]
	size  uintptr
	sum   uint64
}

// retiredSlabs has the latest retired slabs of a table.
type retiredSlabs struct {
	slabs        [32]retiredSlab
	added, turns int
	credit       int // bytes that may be checked
}

// checkedPerCall is the mean number of retired bytes that a call of the table checks.
const checkedPerCall = 256

func (t *Table) failf(format string, args ...any) {
	invariants.Failf("step %q, state %q: "+format, append([]any{t.b.cfg.Step, t.name}, args...)...)
}

// checkCall is called for each key that a caller passes.
func (t *Table) checkCall(hash uint64) {
	number := GroupOf(hash, t.totalGroups)
	if t.groups[number] == nil {
		t.failf("key group %d belongs to another subtask", number)
	}
	t.checkDeleted(&t.groups[number].rows)

	r := t.retired.Ptr()
	for r.credit += checkedPerCall; r.credit > 0 && r.added > 0; r.turns++ {
		s := &r.slabs[r.turns%min(r.added, len(r.slabs))]
		t.checkRetired(s)
		r.credit -= max(int(s.size), checkedPerCall)
	}
	r.credit = min(r.credit, 0)
}

// checkAll checks all watched memory.
func (t *Table) checkAll() {
	for _, g := range t.owned {
		t.checkDeleted(&g.rows)
		t.checkCaptured(&g.rows)
	}
	for i := range t.retired.Ptr().slabs {
		t.checkRetired(&t.retired.Ptr().slabs[i])
	}
}

func (t *Table) checkDeleted(r *rows) {
	if w := r.checks.Get().deleted; w.next > 0 && r.sum(w.next-1) != w.sum {
		t.failf("a stale pointer has written to a deleted entry")
	}
}

// checkCaptured is not called for a deletion, before which a caller may take the value of Get apart.
func (t *Table) checkCaptured(r *rows) {
	if w := r.checks.Get().captured; w.next > 0 && r.hasEntry(w.next-1) && r.meta(w.next-1).changed == w.epoch &&
		r.sum(w.next-1) != w.sum {
		t.failf("a stale pointer has written to an entry after a capture")
	}
}

func (t *Table) checkRetired(s *retiredSlab) {
	if p := s.first.Value(); p != nil && xxhash.Sum64(unsafe.Slice(p, s.size)) != s.sum {
		t.failf("a stale pointer has written to an entry that has moved")
	}
}

// watchCaptured watches the last changed entry of each group. A capture is about to begin.
func (t *Table) watchCaptured() {
	t.checkAll()
	for _, g := range t.owned {
		if n := len(g.dirty); n > 0 && g.hasEntry(int(g.dirty[n-1])) {
			pos := int(g.dirty[n-1])
			g.checks.Ptr().captured = watched{pos + 1, g.sum(pos), g.meta(pos).changed}
		}
	}
}

// holdDeleted watches the cleared entry at pos in place of the one that was deleted before it.
func (t *Table) holdDeleted(r *rows, pos int) {
	t.releaseDeleted(r)
	t.entryType.Spoil(r.entry(pos))
	*r.meta(pos) = meta{}
	c := r.checks.Ptr()
	c.deleted = watched{next: pos + 1, sum: r.sum(pos)}
	if c.captured.next == pos+1 { // an evicted entry of the same epoch may come to the position
		c.captured = watched{}
	}
}

// releaseDeleted frees the position that holdDeleted has kept.
func (t *Table) releaseDeleted(r *rows) {
	t.checkDeleted(r)
	if c := r.checks.Ptr(); c.deleted.next > 0 {
		pos := c.deleted.next - 1
		clear(raw.Bytes(r.entry(pos), r.entrySize))
		r.meta(pos).changed, r.free = r.free, uint32(pos)+1
		c.deleted = watched{}
	}
}

// checkFree checks that nothing has written to a free position.
func (t *Table) checkFree(r *rows, pos int) {
	if slices.ContainsFunc(raw.Bytes(r.entry(pos), r.metaOffset), func(b byte) bool { return b != 0 }) {
		t.failf("a stale pointer has written to a deleted entry")
	}
}

// retire watches a slab whose n entries have moved. It stays readable if [Table] promises that.
func (t *Table) retire(slab unsafe.Pointer, n int) {
	size := t.entryType.Size()
	for i := 0; i < n && (!t.spills || t.putOnly); i++ {
		entry := unsafe.Add(slab, uintptr(i)*size)
		if t.isScanned {
			t.entryType.Zero(entry)
		}
		clear(raw.Bytes(entry, size))
		t.entryType.Spoil(entry)
	}
	r := t.retired.Ptr()
	s := &r.slabs[r.added%len(r.slabs)]
	t.checkRetired(s)
	size *= uintptr(n)
	*s = retiredSlab{weak.Make((*byte)(slab)), size, xxhash.Sum64(raw.Bytes(slab, size))}
	r.added++
}

// retireRows retires all slabs of a group that gets new ones.
func (t *Table) retireRows(r *rows) {
	t.releaseDeleted(r)
	for i, slab := range r.slabs {
		t.retire(slab, min(slabEntries, r.capacity-i*slabEntries))
	}
}

// disown moves the entries of a group that leaves, so that the pointers of its last owner are stale.
func (t *Table) disown(g *group) {
	t.releaseDeleted(&g.rows)
	for i, slab := range g.slabs {
		n := min(slabEntries, g.capacity-i*slabEntries)
		g.slabs[i] = t.newEntries(n)
		t.copyEntries(g.slabs[i], slab, n)
		t.retire(slab, n)
	}
	g.checks.Set(rowChecks{})
	g.isOwned.Set(false)
}

// checkPut checks the arguments of [Log.Put]. It does not look for the key on the disk.
func (l *Log) checkPut(number uint64, key unsafe.Pointer, hash uint64, value unsafe.Pointer) {
	t := l.t
	t.valueType.Check(value)
	if number < l.next || t.find(t.group(hash), key, uint32(hash)) >= 0 {
		t.failf("the young entry with number %d is not new", number)
	}
}

// checkHorizon checks the invariants of an index that has just read some key groups. It leaves out the evicted entries,
// because reads of the disk are counted and may fail.
func (x *TimeIndex[E]) checkHorizon(groups []int) {
	t, listed := x.spec.Table, map[Due]bool{}
	x.items.deleteFunc(func(d Due) bool {
		x.checkItem(d)
		listed[d] = true
		return false
	})
	for _, number := range groups {
		g := t.groups[number]
		for pos := range g.len() {
			if !g.hasEntry(pos) {
				continue
			}
			if d := t.due(g.entry(pos), g.value(pos)); x.Lists(d) && !listed[d] {
				t.failf("an entry that is due at %v has no item, but the horizon is %v", d, x.horizon)
			}
		}
	}
}

func (x *TimeIndex[E]) checkItem(d Due) {
	if x.horizon.before(d) {
		x.spec.Table.failf("an item at %v is after the horizon %v", d, x.horizon)
	}
}

// checkRefilled checks that an index whose items had run out at a horizon has found no entry up to it.
func (x *TimeIndex[E]) checkRefilled(horizon Due) {
	x.items.deleteFunc(func(d Due) bool {
		if !horizon.before(d) {
			x.spec.Table.failf("an entry that is due at %v had no item, but the horizon was %v", d, horizon)
		}
		return false
	})
}
