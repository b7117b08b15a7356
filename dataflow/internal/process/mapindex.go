package process

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"sort"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
)

// index lists the map keys that each key of the stream has in a dataflow.MapState or dataflow.SortedMap. It is
// derived from the state's table, which can look up an entry but cannot list the entries of a key.
type index struct {
	sets    map[key]*keySet // by key of the stream
	mapKey  *raw.Type
	compare func(a, b unsafe.Pointer) int
	// has reports whether the current key's map has an entry.
	has   func(mapKey unsafe.Pointer) bool
	loops []loop // in progress, the innermost last; all are over the current key's map
	// spilled has the map keys instead of sets, if it is not nil.
	spilled *spilledIndex
}

func newIndex(mapKeys *subkeys, has func(mapKey unsafe.Pointer) bool) *index {
	return &index{sets: map[key]*keySet{}, mapKey: mapKeys.Type, compare: orderOf(mapKeys), has: has}
}

// keySet holds the keys of one map, in a tree of two levels. Changes take constant time: new keys
// wait without an order, and deleted keys stay, until the set is read. A read then pays only for
// the new keys and for those that it passes.
type keySet struct {
	leaves []raw.Slice // not empty; their keys ascend
	added  raw.Slice   // keys that were added since the last read; a leaf may have them, too
	listed int         // number of keys in leaves and added
	count  int         // number of keys in the map
}

const (
	// leafLen is the greatest length of a leaf.
	leafLen = 64
	// slack is the number of deleted keys that a set may hold in addition to as many as its map has.
	slack = 64
)

// add records a new entry of a key's map. The key must be the current one if its set holds
// deleted keys, because add may then call rebuild.
func (x *index) add(of key, k unsafe.Pointer) {
	if d := x.spilled; d != nil {
		d.treeOf(of).Add(d.encode(k))
		return
	}
	s := x.sets[of]
	if s == nil {
		s = &keySet{}
		x.sets[of.clone()] = s
	}
	x.mapKey.Append(&s.added, k)
	s.listed++
	s.count++
	if s.listed > 2*s.count+slack {
		x.rebuild(s)
	}
}

// remove records that an entry of a key's map was deleted. Its map key stays in the set.
func (x *index) remove(of key, k unsafe.Pointer) {
	if d := x.spilled; d != nil {
		d.treeOf(of).Remove(d.encode(k))
		return
	}
	s := x.sets[of]
	s.count--
	if s.count == 0 {
		delete(x.sets, of)
	}
}

// count returns the number of entries of a key's map.
func (x *index) count(of key) int {
	if d := x.spilled; d != nil {
		return d.treeOf(of).Len()
	}
	if s := x.sets[of]; s != nil {
		return s.count
	}
	return 0
}

// sort moves the added keys of the current key's set into its leaves.
func (x *index) sort(s *keySet) {
	switch {
	case s.added.Len == 0:
	case len(s.leaves) == 0 || s.added.Len > max(8, s.listed/8):
		x.rebuild(s)
	default:
		if len(x.loops) > 0 { // the leaves of a loop must not change
			s.leaves = slices.Clone(s.leaves)
		}
		for i := range s.added.Len {
			x.insert(s, x.mapKey.At(s.added, i))
		}
		x.mapKey.Truncate(&s.added, 0)
	}
}

// A position is a position in the leaves of a set: before the key with index i, or at the end of the leaf.
type position struct{ leaf, i int }

// find returns the position of k among some leaves, which is before the first key that is not less.
func (x *index) find(leaves []raw.Slice, k unsafe.Pointer) (at position, found bool) {
	t := x.mapKey
	at.leaf = sort.Search(len(leaves)-1, func(n int) bool { return x.compare(t.At(leaves[n+1], 0), k) > 0 })
	leaf := leaves[at.leaf]
	at.i, found = sort.Find(leaf.Len, func(i int) int { return x.compare(k, t.At(leaf, i)) })
	return at, found
}

// insert moves an added key into its leaf.
func (x *index) insert(s *keySet, k unsafe.Pointer) {
	at, found := x.find(s.leaves, k)
	if found {
		s.listed--
		return
	}
	t, n, i := x.mapKey, at.leaf, at.i
	leaf := &s.leaves[n]
	if len(x.loops) > 0 {
		shared := *leaf
		*leaf = t.Make(shared.Len + 1)
		t.AppendAll(leaf, shared)
	}

	t.Extend(leaf)
	for j := leaf.Len - 1; j > i; j-- {
		t.Copy(t.At(*leaf, j), t.At(*leaf, j-1))
	}
	t.Copy(t.At(*leaf, i), k)
	if leaf.Len > leafLen {
		upper := t.Make(leafLen)
		t.AppendAll(&upper, t.Sub(*leaf, leafLen/2, leaf.Len))
		t.Truncate(leaf, leafLen/2)
		s.leaves = slices.Insert(s.leaves, n+1, upper)
	}
}

// purge removes the deleted keys between two positions of the current key's set, so that the next
// loop does not pass them again.
func (x *index) purge(s *keySet, from, to position) {
	kept := from.leaf
	for n := from.leaf; n <= to.leaf; n++ {
		leaf := s.leaves[n]
		lo, hi := 0, leaf.Len
		if n == from.leaf {
			lo = from.i
		}
		if n == to.leaf {
			hi = to.i
		}
		s.listed -= x.purgeLeaf(&leaf, lo, hi)
		if leaf.Len > 0 {
			s.leaves[kept] = leaf
			kept++
		}
	}

	// The fewer leaves close the gap, so a queue pays nothing for its length.
	switch gap := to.leaf + 1 - kept; {
	case gap == 0:
	case kept < len(s.leaves)-to.leaf:
		copy(s.leaves[gap:], s.leaves[:kept])
		clear(s.leaves[:gap])
		s.leaves = s.leaves[gap:]
	default:
		s.leaves = slices.Delete(s.leaves, kept, kept+gap)
	}
}

// purgeLeaf removes the deleted keys among leaf[lo:hi], and returns their number.
func (x *index) purgeLeaf(leaf *raw.Slice, lo, hi int) (removed int) {
	t := x.mapKey
	if lo == 0 && hi < leaf.Len { // moving keys towards the end touches no others
		removed = hi
		for i := hi - 1; i >= 0; i-- {
			if k := t.At(*leaf, i); x.has(k) {
				removed--
				t.Copy(t.At(*leaf, removed), k)
			}
		}
		*leaf = raw.Slice{Data: t.At(*leaf, removed), Len: leaf.Len - removed, Cap: leaf.Cap - removed}
		return removed
	}

	for i := lo; i < leaf.Len && (i < hi || removed > 0); i++ {
		if k := t.At(*leaf, i); i < hi && !x.has(k) {
			removed++
		} else if removed > 0 {
			t.Copy(t.At(*leaf, i-removed), k)
		}
	}
	t.Truncate(leaf, leaf.Len-removed)
	return removed
}

// rebuild makes new leaves for the current key's set, without deleted keys. The old leaves do not
// change, because a loop may be reading them.
func (x *index) rebuild(s *keySet) {
	t, keys := x.mapKey, make([]unsafe.Pointer, 0, s.count)
	for _, part := range append(slices.Clip(s.leaves), s.added) {
		for i := range part.Len {
			if k := t.At(part, i); s.listed == s.count || x.has(k) {
				keys = append(keys, k)
			}
		}
	}
	slices.SortFunc(keys, x.compare)
	keys = slices.CompactFunc(keys, func(a, b unsafe.Pointer) bool { return x.compare(a, b) == 0 })

	s.leaves, s.added, s.listed = nil, raw.Slice{}, len(keys)
	for some := range slices.Chunk(keys, leafLen) {
		leaf := t.Make(len(some))
		for _, k := range some {
			t.Append(&leaf, k)
		}
		s.leaves = append(s.leaves, leaf)
	}
}

// orderOf returns an order of map keys. Numbers and strings have their natural order, with NaN
// first. Other types are ordered by their encodings.
func orderOf(mapKeys *subkeys) func(a, b unsafe.Pointer) int {
	if f := naturalOrders[mapKeys.Reflect().Kind()]; f != nil {
		return f
	}
	var x, y []byte
	return func(a, b unsafe.Pointer) int {
		x, _ = mapKeys.codec.Append(x[:0], a) // a key that cannot be encoded fails the next checkpoint
		y, _ = mapKeys.codec.Append(y[:0], b)
		return bytes.Compare(x, y)
	}
}

var naturalOrders = map[reflect.Kind]func(a, b unsafe.Pointer) int{
	reflect.String: compareAs[string], reflect.Float32: compareAs[float32], reflect.Float64: compareAs[float64],
	reflect.Int: compareAs[int], reflect.Int8: compareAs[int8], reflect.Int16: compareAs[int16],
	reflect.Int32: compareAs[int32], reflect.Int64: compareAs[int64],
	reflect.Uint: compareAs[uint], reflect.Uint8: compareAs[uint8], reflect.Uint16: compareAs[uint16],
	reflect.Uint32: compareAs[uint32], reflect.Uint64: compareAs[uint64],
}

// compareAs compares two values whose underlying type is N.
func compareAs[N cmp.Ordered](a, b unsafe.Pointer) int { return cmp.Compare(*(*N)(a), *(*N)(b)) }

// A Range says where a loop over a map begins, and in which direction it goes.
type Range struct {
	// Start is a map key, or nil for the end of the map. A loop forward includes it, a loop backward does not.
	Start    unsafe.Pointer
	Backward bool
}

// A loop reads the leaves that a set had when it began. They do not change while it runs.
type loop struct {
	leaves []raw.Slice // nil if the loop has ended
	// hidden has the keys that were added since. Leaves hold deleted keys, so without it a loop would
	// include an added entry or not, depending on the map's history, which a restore loses.
	hidden map[position]bool
}

// isLooping reports whether a loop is in progress.
func (x *index) isLooping() bool {
	return len(x.loops) > 0 || x.spilled != nil && len(x.spilled.hidden) > 0
}

// hide makes the loops in progress skip a key that is being added to the current key's map.
func (x *index) hide(k unsafe.Pointer) {
	if x.spilled != nil {
		x.spilled.hide(k)
	}
	for i := range x.loops {
		l := &x.loops[i]
		if l.leaves == nil {
			continue
		}
		if at, found := x.find(l.leaves, k); found {
			if l.hidden == nil {
				l.hidden = map[position]bool{}
			}
			l.hidden[at] = true
		}
	}
}

// each calls f with the map keys of the current key in a range, until f returns false. It may
// pass deleted keys, but none that are added meanwhile. Fetch, if not nil, gets the keys ahead of f,
// the more at a time the further the loop has come.
func (x *index) each(of key, r Range, fetch func(keys raw.Slice), f func(k unsafe.Pointer) bool) {
	if x.spilled != nil {
		x.spilled.each(of, r, fetch, f)
		return
	}
	s := x.sets[of]
	if s == nil {
		return
	}
	x.sort(s)

	leaves, depth := s.leaves, len(x.loops)
	start := x.startOf(leaves, r)
	at := start
	x.loops = append(x.loops, loop{leaves: leaves})
	defer func() {
		if r.Backward {
			start, at = at, start
		}
		x.endLoop(s, depth, start, at)
	}()

	for passed, fetched := 0, 0; ; passed++ {
		next, ok := at.step(leaves, r.Backward)
		if !ok {
			return
		}
		leaf := leaves[next.leaf]
		if fetch != nil && passed == fetched {
			lo, hi := next.i, min(leaf.Len, next.i+1+passed)
			if r.Backward {
				lo, hi = max(0, next.i-passed), next.i+1
			}
			fetched += hi - lo
			fetch(x.mapKey.Sub(leaf, lo, hi))
		}
		if hidden := x.loops[depth].hidden; hidden != nil && hidden[next] {
			continue
		}
		if !f(x.mapKey.At(leaf, next.i)) {
			return
		}
	}
}

// endLoop ends a loop that has passed the keys between two positions. If it is the last one in
// progress, it purges these. Loops of [iter.Pull] may end in any order.
func (x *index) endLoop(s *keySet, depth int, from, to position) {
	leaves := x.loops[depth].leaves
	x.loops[depth] = loop{}
	for n := len(x.loops); n > 0 && x.loops[n-1].leaves == nil; n-- {
		x.loops = x.loops[:n-1]
	}
	if len(x.loops) > 0 || s.count == 0 || s.listed == s.count || from == to {
		return
	}

	if &s.leaves[0] != &leaves[0] { // the set has got new leaves
		first, _ := from.step(leaves, false)
		last, _ := to.step(leaves, true)
		from, _ = x.find(s.leaves, x.mapKey.At(leaves[first.leaf], first.i))
		var found bool
		if to, found = x.find(s.leaves, x.mapKey.At(leaves[last.leaf], last.i)); found {
			to.i++
		}
	}
	x.purge(s, from, to)
}

// startOf returns the position at which a range begins.
func (x *index) startOf(leaves []raw.Slice, r Range) (at position) {
	switch last := len(leaves) - 1; {
	case r.Start != nil:
		at, _ = x.find(leaves, r.Start)
	case r.Backward:
		at = position{last, leaves[last].Len}
	}
	return at
}

// step moves p over one key, and returns its position. It returns false at the end of the leaves.
func (p *position) step(leaves []raw.Slice, backward bool) (passed position, ok bool) {
	if backward {
		if p.i == 0 {
			if p.leaf == 0 {
				return passed, false
			}
			*p = position{p.leaf - 1, leaves[p.leaf-1].Len}
		}
		p.i--
		return *p, true
	}
	if p.i == leaves[p.leaf].Len {
		if p.leaf == len(leaves)-1 {
			return passed, false
		}
		*p = position{p.leaf + 1, 0}
	}
	p.i++
	return position{p.leaf, p.i - 1}, true
}
