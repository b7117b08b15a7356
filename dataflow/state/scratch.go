package state

import (
	"fmt"
	"slices"
)

// OpenScratch creates a table for something that an operator derives and that may be too large for memory. The table
// evicts entries like any other, but no capture has them. A key group that leaves loses its entries, and one that
// arrives has none, so a [Derivation] fills the table.
//
// Without a [Disk] its memory counts in [Backend.Derived], and with one in [Backend.Memory].
func OpenScratch(b *Backend, spec TableSpec) (*Table, error) {
	t, err := newTable(b, spec)
	if err != nil {
		return nil, fmt.Errorf("step %q: open state %q: %w", b.cfg.Step, spec.Name, err)
	}
	t.isScratch, b.scratch = true, append(b.scratch, t)
	if b.cfg.Disk == nil {
		b.Derive(Derivation{Memory: t.memory})
	}
	return t, nil
}

// Clear deletes all entries without reading them. The table must be one of [OpenScratch].
func (t *Table) Clear() {
	if t.live > 0 {
		t.dropGroups(t.b.cfg.Owned)
		t.addEmptyGroups(t.b.cfg.Owned)
	}
}

// dropGroups removes some key groups from a scratch table.
func (t *Table) dropGroups(groups []int) {
	for _, number := range groups {
		t.live -= t.groups[number].count()
		t.freeGroup(t.groups[number])
		t.groups[number] = nil
	}
	t.owned = slices.DeleteFunc(t.owned, func(g *group) bool { return t.groups[g.number] == nil })
	t.moves++
}

// addEmptyGroups adds some key groups to a scratch table.
func (t *Table) addEmptyGroups(groups []int) {
	for _, number := range groups {
		t.addGroup(t.newGroup(number))
	}
	slices.SortFunc(t.owned, func(x, y *group) int { return x.number - y.number })
}

// counted yields the tables that count in [Backend.Memory]. With a disk, all of them may evict.
func (b *Backend) counted(yield func(*Table) bool) {
	for _, t := range b.tables {
		if !yield(t) {
			return
		}
	}
	for _, t := range b.scratch {
		if t.spills && !yield(t) {
			return
		}
	}
}

// HasDisk reports whether the backend has a [Disk].
func (b *Backend) HasDisk() bool { return b.cfg.Disk != nil }

// IsCrowdedBy reports whether some bytes that cannot be evicted take too much of the memory of a backend with a
// [Disk]. A derivation of that size should move into a table of [OpenScratch]. The bound is a quarter of the
// backend's limit, so that most of the memory stays for entries, whose misses cost a read.
func (b *Backend) IsCrowdedBy(bytes int64) bool { return b.HasDisk() && bytes > b.spill.limit/4 }
