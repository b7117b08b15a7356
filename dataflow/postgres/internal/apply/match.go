package apply

import (
	"cmp"
	"slices"
)

// A version is a row of the table that a write replaces or deletes, or a row that it brings.
type version struct {
	place place // of a row of the table
	n     int64 // the number of its change in the stage; 0 if it has none
	// classes has a number for its values in each unique index of the [recognizer], or 0 if one is NULL, and then one
	// for its key if it has any. Equal values have equal numbers.
	classes []uint64
	cells   []uint64 // a hash of each column, or 0 for NULL; empty if the key identifies rows
	partner *version
}

func (v *version) key() uint64 { return v.classes[len(v.classes)-1] }

// maxCompared limits the old rows that a new one is compared with in each pass.
const maxCompared = 16

// A matcher finds the old row that each new one has been.
type matcher struct {
	*recognizer
	old, new []*version // those without a partner
}

// match sets the partners. Each pass leaves the rest to a weaker sign.
func (r *recognizer) match(old, new []*version) {
	m := matcher{r, slices.Clone(old), slices.Clone(new)}
	always := func(a, b *version) bool { return true }
	for i := range r.indexes {
		m.pass(func(v *version) uint64 { return v.classes[i] }, always)
	}
	if r.isByKey {
		m.pass((*version).key, always)
		return
	}

	var changing, plain []int
	for i := range r.width {
		if !slices.Contains(r.Fixed, i) {
			changing = append(changing, i)
		}
		if !slices.Contains(r.Measures, i) {
			plain = append(plain, i)
		}
	}
	if len(r.Fixed) < len(plain) && len(plain) < r.width { // rows that differ only in their measures
		m.pass(hashOfCells(plain), m.mayBeSame)
	}
	for i := range slices.Backward(changing) { // rows that differ in one column
		m.pass(hashOfCells(slices.Concat(r.Fixed, changing[:i], changing[i+1:])), m.mayBeSame)
	}
	shared := changing
	if r.IsComplete {
		m.pass(hashOfCells(r.Fixed), m.mayBeSame)
		shared = r.Fixed
	}
	for _, i := range m.mostVariedFirst(shared) { // rows that have one value in common
		m.pass(func(v *version) uint64 { return v.cells[i] }, m.mayBeSame)
	}
}

// hashOfCells returns a function that hashes some cells, and never gives 0.
func hashOfCells(columns []int) func(*version) uint64 {
	return func(v *version) (sum uint64) {
		for _, i := range columns {
			sum = (sum + v.cells[i]) * 0x9e3779b97f4a7c15
		}
		return sum | 1
	}
}

// pass gives each new row the most similar of the old ones that are in its bucket and pass a test. The bucket 0 is for
// rows that take no part.
func (m *matcher) pass(bucketOf func(*version) uint64, test func(old, new *version) bool) {
	if len(m.old) == 0 || len(m.new) == 0 {
		return
	}
	buckets := map[uint64][]*version{}
	for _, v := range m.old {
		if b := bucketOf(v); b != 0 {
			buckets[b] = append(buckets[b], v)
		}
	}
	for _, v := range m.new {
		b := bucketOf(v)
		all, best := buckets[b], -1
		for i, old := range all[:min(len(all), maxCompared)] {
			if test(old, v) && (best < 0 || likeness(old, v) > likeness(all[best], v)) {
				best = i
			}
		}
		if best >= 0 {
			v.partner, all[best].partner = all[best], v
			all[best] = all[0]
			buckets[b] = all[1:]
		}
	}
	hasPartner := func(v *version) bool { return v.partner != nil }
	m.old, m.new = slices.DeleteFunc(m.old, hasPartner), slices.DeleteFunc(m.new, hasPartner)
}

// likeness returns the number of columns in which two rows agree.
func likeness(a, b *version) (n int) {
	for i := range a.cells {
		if a.cells[i] == b.cells[i] {
			n++
		}
	}
	return n
}

// mayBeSame reports whether nothing shows that two rows are different ones. Only a complete identity outweighs a unique
// index, to whose values other tables may refer.
func (r *recognizer) mayBeSame(old, new *version) bool {
	isEqual, isShared := true, false
	for _, i := range r.Fixed {
		switch a, b := old.cells[i], new.cells[i]; {
		case a == b:
			isShared = isShared || a != 0
		case a != 0 && b != 0:
			return false
		default: // an outer join may have found or lost a match
			isEqual = false
		}
	}
	if isEqual && r.IsComplete {
		return true
	}
	isIndexed := slices.ContainsFunc(old.classes[:len(r.indexes)], func(class uint64) bool { return class != 0 })
	return !isIndexed && (isEqual || isShared)
}

// mostVariedFirst sorts columns by the number of values that the old rows have in them.
func (m *matcher) mostVariedFirst(columns []int) []int {
	counts := make([]int, m.width)
	for _, i := range columns {
		values := map[uint64]bool{}
		for _, v := range m.old {
			values[v.cells[i]] = true
		}
		counts[i] = len(values)
	}
	return slices.SortedStableFunc(slices.Values(columns), func(a, b int) int {
		return cmp.Compare(counts[b], counts[a])
	})
}
