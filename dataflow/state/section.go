package state

import (
	"math"
	"slices"
	"unsafe"
)

// A Section is a part of the keys of a key group: those whose mark lies between First and Last, inclusive. The mark of
// a key follows from its hash alone. So a scan in sections sees each key once, however the table changes in between.
//
// Both indexes of a group are in the order of the marks, so a scan's time grows only with the section's entries.
type Section struct{ First, Last uint32 }

// SectionAt returns the section that begins at a mark, and has about n of the keys of a group with total keys. The
// first section of a group begins at 0.
func SectionAt(first uint32, n, total int) Section {
	width := uint64(n) << 32 / uint64(max(total, 1))
	return Section{first, uint32(min(uint64(first)+width, math.MaxUint32)) | pageMask}
}

// IsLast reports whether the section is the last one of its group. Otherwise the next one begins at Last + 1.
func (s Section) IsLast() bool { return s.Last == math.MaxUint32 }

func (s Section) has(mark uint32) bool { return s.First <= mark && mark <= s.Last }

// GroupLen returns the number of entries in a key group, which the table must have.
func (t *Table) GroupLen(group int) int { return t.groups[group].count() }

// ScanSection calls f for the entries in a section of a key group. Like [Table.Scan] it is for an observer. The table
// must have no [Log], and the arguments of f are valid only during the call.
func (t *Table) ScanSection(group int, s Section, f func(key, value unsafe.Pointer)) {
	g := t.groups[group]
	g.index.eachNear(s, func(pos int) {
		if s.has(markOf(t.lowHashAt(g, pos))) {
			f(g.entry(pos), g.value(pos))
		}
	})
	if g.cold == nil {
		return
	}

	var buf []byte
	x, entry := &g.cold.index, t.entryType.New()
	for _, slot := range x.pagesOf(s) {
		for r := t.readPage(g.cold.extents[x.extent(slot)], x.page(slot), &buf); r.next(); {
			if s.has(markOf(r.hash)) {
				t.decodeCold(&r.coldEntry, entry)
				f(entry, unsafe.Add(entry, t.valueOffset))
			}
		}
	}
}

// eachNear calls f once for each position of a section, and for some others.
func (x *index) eachNear(s Section, f func(pos int)) {
	n := uint64(len(x.buckets))
	first, last := uint64(s.First)*n>>32, uint64(s.Last)*n>>32
	for i := first; i < first+n; i++ {
		b := &x.buckets[i%n]
		for used := b.tags & highBits; used != 0; used &= used - 1 {
			f(int(b.positions[firstSlot(used)]))
		}
		if i >= last && b.match(tagEmpty) != 0 { // no probe goes further
			return
		}
	}
}

// pagesOf returns a slot for each page that has entries of a section.
func (x *coldIndex) pagesOf(s Section) (slots []uint32) {
	if x.count == 0 {
		return nil
	}
	place := uint32(uint64(1)<<(pageBits+x.bits) - 1)
	first, last := uint64(s.First)<<x.bits, (uint64(s.Last)+1)<<x.bits-1 // leaf numbers in the high halves
	for number := first >> 32; number <= last>>32; number++ {
		leaf := x.leaves[number]
		if number == first>>32 {
			leaf = leaf[lowerBound(leaf, uint32(first)):]
		}
		for _, slot := range leaf {
			if number<<32|uint64(slot) > last {
				break
			}
			slots = append(slots, slot&place)
		}
	}
	slices.Sort(slots)
	return slices.Compact(slots)
}
