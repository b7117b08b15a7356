package state

import (
	"slices"
	"unsafe"
)

// Range calls f for all entries, group by group, until f returns false. F may only read key and value, and the pointers
// are valid only during the call. The only entry that f may delete is the one it was called with. Evicted entries stay
// on the disk.
func (t *Table) Range(f func(key, value unsafe.Pointer) bool) { t.RangeGroups(t.b.cfg.Owned, f) }

// RangeGroups is Range for the entries of some key groups, which the table must have.
func (t *Table) RangeGroups(groups []int, f func(key, value unsafe.Pointer) bool) {
	t.log.drain()
	for _, number := range groups {
		g := t.groups[number]
		if s := &t.b.spill; s.isDeriving {
			if s.credit < 0 {
				t.b.trim()
			}
			s.credit -= int64(g.count()) * 4 * entryCharge
		}
		if !t.rangeMemory(g, f) || g.cold != nil && !t.rangeCold(g, f) {
			return
		}
	}
}

// rangeMemory calls f for the entries of a group that are in memory until f returns false, which it reports.
func (t *Table) rangeMemory(g *group, f func(key, value unsafe.Pointer) bool) (all bool) {
	t.ranges++
	defer func() { t.ranges-- }()
	for pos := range g.len() {
		if !g.meta(pos).live() {
			continue
		}
		t.prepareRead(g, pos)
		if !f(g.entry(pos), g.value(pos)) {
			return false
		}
	}
	return true
}

// rangeCold is rangeMemory for the evicted entries.
func (t *Table) rangeCold(g *group, f func(key, value unsafe.Pointer) bool) (all bool) {
	t.ranges++
	defer func() { t.ranges-- }()
	entry := t.entryType.New()
	return t.eachEvicted(g, func(e *coldEntry) bool {
		t.decodeCold(e, entry)
		return f(entry, unsafe.Add(entry, t.valueOffset))
	})
}

// eachEvicted calls f for the evicted entries of a group until f returns false, which it reports.
func (t *Table) eachEvicted(g *group, f func(*coldEntry) bool) (all bool) {
	var buf []byte // f may use those of the backend
	for i, x := range g.cold.extents {
		if x == nil {
			continue
		}
		t.willRead(g.cold.extents[i+1:], func(x *extent) bool { return x != nil })
		if !t.eachCold(x, &buf, f) {
			return false
		}
	}
	return true
}

// rangeDue calls f for the entries of some key groups that are due up to a horizon, and for some others. F may move the
// horizon to an earlier time, and must not call the table. The result is above the Due.Order of the entries left out.
//
// It begins with the extents that have the earliest entries, so that the horizon soon rules out the rest.
func (t *Table) rangeDue(groups []int, horizon *Due, f func(key, value unsafe.Pointer) bool) (nextOrder uint64) {
	t.log.drain()
	var extents []*extent
	for _, number := range groups {
		if c := t.groups[number].cold; c != nil {
			extents, nextOrder = append(extents, c.extents...), max(nextOrder, c.nextOrder)
		}
	}
	extents = slices.DeleteFunc(extents, func(x *extent) bool { return x == nil })
	slices.SortFunc(extents, func(a, b *extent) int { return a.first.compare(b.first) })

	entry := t.entryType.New()
	for i, x := range extents {
		if horizon.before(x.first) {
			break
		}
		t.willRead(extents[i+1:], func(*extent) bool { return true })
		t.rangeDueIn(x, horizon, entry, f)
	}
	for _, number := range groups {
		t.rangeMemory(t.groups[number], f)
	}
	return nextOrder
}

// rangeDueIn is rangeDue for one extent. It decodes each entry into the given one.
func (t *Table) rangeDueIn(x *extent, horizon *Due, entry unsafe.Pointer, f func(key, value unsafe.Pointer) bool) {
	value, isFirst := unsafe.Add(entry, t.valueOffset), true
	for page := int(x.firstPage); page < len(x.ends); page++ {
		for r := t.readPage(x, page, &t.b.spill.page); r.next(); {
			t.decodeCold(&r.coldEntry, entry)
			due := t.due(entry, value)
			if isFirst {
				x.first, x.firstPage, isFirst = due, uint8(page), false
			}
			if horizon.before(due) {
				return
			}
			f(entry, value)
		}
	}
}
