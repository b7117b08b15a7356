// Package tree indexes boxes that come and go. A [Tree] divides its boxes at the median of the side that varies most,
// so its depth follows their number and not their distribution. A subtree is built again when it has had as many
// changes as it had boxes, which keeps the tree balanced at a logarithmic cost for each change.
package tree

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
	"unsafe"
)

// A Box is a closed rectangle. A point is a box without extent.
type Box struct{ MinX, MinY, MaxX, MaxY float64 }

// Empty is the box that contains nothing. Its union with another box is that box.
var Empty = Box{math.Inf(1), math.Inf(1), math.Inf(-1), math.Inf(-1)}

// All is the box that contains all others.
var All = Box{math.Inf(-1), math.Inf(-1), math.Inf(1), math.Inf(1)}

// Union returns the smallest box that contains both.
func (b Box) Union(c Box) Box {
	return Box{min(b.MinX, c.MinX), min(b.MinY, c.MinY), max(b.MaxX, c.MaxX), max(b.MaxY, c.MaxY)}
}

// Meets reports whether the boxes have a point in common.
func (b *Box) Meets(c *Box) bool {
	// The CPU could not predict a branch for each comparison.
	return bit(b.MinX <= c.MaxX)&bit(c.MinX <= b.MaxX)&bit(b.MinY <= c.MaxY)&bit(c.MinY <= b.MaxY) != 0
}

func bit(b bool) uint8 {
	if b {
		return 1
	}
	return 0
}

// A roughBox is a box in half the memory. Rounding keeps the order of numbers, so if two boxes meet, their rough ones
// do.
type roughBox struct{ minX, minY, maxX, maxY float32 }

func (b Box) rough() roughBox {
	round := func(x float64) float32 {
		if math.Abs(x) > math.MaxFloat32 {
			x = math.Copysign(math.MaxFloat32, x)
		}
		return float32(x)
	}
	return roughBox{round(b.MinX), round(b.MinY), round(b.MaxX), round(b.MaxY)}
}

// side returns one of the four coordinates of the box.
func (b *Box) side(i int) float64 {
	switch i {
	case 0:
		return b.MinX
	case 1:
		return b.MinY
	case 2:
		return b.MaxX
	}
	return b.MaxY
}

// An Item is in at most one tree. It is the first field of a struct of the caller; see [Holder].
type Item struct{ leaf *node }

// Holder returns the struct that begins with the item. T must be its type.
//
// This keeps trees free of type parameters, so that flows do not compile them for each type of record. Unlike a pointer
// in the item, it does not wait for memory.
func Holder[T any](item *Item) *T { return (*T)(unsafe.Pointer(item)) }

// meeting returns a bit for each of up to 64 boxes that meets r.
func (r roughBox) meeting(boxes []roughBox) (mask uint64) {
	for i := len(boxes) - 1; i >= 0; i-- {
		b := &boxes[i]
		mask = mask<<1 | uint64(bit(b.minX <= r.maxX)&bit(r.minX <= b.maxX)&bit(b.minY <= r.maxY)&bit(r.minY <= b.maxY))
	}
	return mask
}

// entry is an item with its box.
type entry struct {
	box  Box
	item *Item
}

func (n *node) add(e entry) {
	n.entries, n.rough, e.item.leaf = append(n.entries, e), append(n.rough, e.box.rough()), n
}

// leafSize is the largest number of entries that a leaf is built with. It can grow to twice as many, which
// must not be more than the 64 of roughBox.meeting.
const leafSize = 32

type node struct {
	box       Box // contains all entries; it shrinks only when the node is built again
	low, high *node
	rough     []roughBox // of the entries; searches mostly wait for memory, so they read these
	entries   []entry    // of a leaf
	parent    *node
	side      int     // the side of boxes that decides between low and high
	median    float64 // of that side
	changes   int     // insertions and removals that are left until the node is built again
}

// ItemBytes is about the memory that a tree takes for each item: 56 bytes in a leaf that may have room for more, and a
// share of the nodes.
const ItemBytes = 96

// A Tree is a set of items with boxes. The zero Tree is empty. A tree with items must not be copied.
type Tree struct {
	root node
	len  int
}

// Len returns the number of items.
func (t *Tree) Len() int { return t.len }

// Insert adds an item that is in no tree. The box must be finite.
func (t *Tree) Insert(item *Item, box Box) {
	if t.len == 0 {
		t.root = node{box: box, changes: leafSize}
	}
	t.len++

	n := &t.root
	for n.box = n.box.Union(box); n.low != nil; n.box = n.box.Union(box) {
		if box.side(n.side) < n.median {
			n = n.low
		} else {
			n = n.high
		}
	}
	n.add(entry{box, item})
	n.countChange()
}

// Remove removes an item of the tree.
func (t *Tree) Remove(item *Item) {
	n := item.leaf
	item.leaf = nil
	t.len--
	if t.len == 0 {
		t.root = node{}
		return
	}

	i, last := slices.IndexFunc(n.entries, func(e entry) bool { return e.item == item }), len(n.entries)-1
	n.entries[i], n.entries[last] = n.entries[last], entry{}
	n.rough[i] = n.rough[last]
	n.entries, n.rough = n.entries[:last], n.rough[:last]
	n.countChange()
}

// countChange counts a change in a leaf, and builds the highest node again that has had too many.
func (n *node) countChange() {
	var worn *node
	for ; n != nil; n = n.parent {
		n.changes--
		if n.changes <= 0 {
			worn = n
		}
	}
	if worn != nil {
		var few [4 * leafSize]entry
		worn.build(worn.collect(few[:0]))
	}
}

func (n *node) collect(to []entry) []entry {
	if n.low == nil {
		return append(to, n.entries...)
	}
	return n.high.collect(n.low.collect(to))
}

// build makes n the root of a balanced tree of the entries. It reuses the nodes and leaves below n, so entries must
// not share their memory.
func (n *node) build(entries []entry) {
	old := *n
	*n = node{box: Empty, parent: n.parent, changes: max(len(entries), leafSize)}
	inner := All // the other extreme of each side
	for _, e := range entries {
		n.box = n.box.Union(e.box)
		inner = Box{max(inner.MinX, e.box.MinX), max(inner.MinY, e.box.MinY),
			min(inner.MaxX, e.box.MaxX), min(inner.MaxY, e.box.MaxY)}
	}
	if len(entries) <= leafSize {
		n.reserve(len(entries), &old)
		for _, e := range entries {
			n.add(e)
		}
		return
	}

	spread := func(side int) float64 { return math.Abs(inner.side(side) - n.box.side(side)) }
	for side := range 4 {
		if spread(side) > spread(n.side) {
			n.side = side
		}
	}
	slices.SortFunc(entries, func(a, b entry) int { return cmp.Compare(a.box.side(n.side), b.box.side(n.side)) })

	half := len(entries) / 2
	n.median, n.low, n.high = entries[half].box.side(n.side), old.low, old.high
	if n.low == nil {
		children := &[2]node{{parent: n}, {parent: n}} // next to each other, because a search reads both
		n.low, n.high = &children[0], &children[1]
	}
	n.low.build(entries[:half])
	n.high.build(entries[half:])
}

// reserve gives an empty leaf room for size entries, and for at most half as many more; see [ItemBytes].
func (n *node) reserve(size int, old *node) {
	if room := cap(old.entries); size <= room && room <= size+size/2 {
		clear(old.entries) // they would keep items in memory
		n.entries, n.rough = old.entries[:0], old.rough[:0]
		return
	}
	size += size / 4
	n.entries, n.rough = make([]entry, 0, size), make([]roughBox, 0, size)
}

// Search appends the items whose boxes meet a box, in no order. It may also append items that miss it
// by less than the precision of a float32.
func (t *Tree) Search(to []*Item, box Box) []*Item {
	return t.root.search(to, &box, box.rough())
}

func (n *node) search(to []*Item, box *Box, r roughBox) []*Item {
	if n.low == nil {
		for mask := r.meeting(n.rough); mask != 0; mask &= mask - 1 {
			to = append(to, n.entries[bits.TrailingZeros64(mask)].item)
		}
		return to
	}
	if n.low.box.Meets(box) {
		to = n.low.search(to, box, r)
	}
	if n.high.box.Meets(box) {
		to = n.high.search(to, box, r)
	}
	return to
}

// Nearby visits the items within a limit, roughly the nearest first. Distance returns a lower bound of the distance of
// everything in a box. Visit returns the limit for the rest of the search. It may also get items beyond the limit.
func (t *Tree) Nearby(limit float64, distance func(Box) float64, visit func(*Item, Box) (limit float64)) {
	t.root.nearby(limit, distance, visit)
}

func (n *node) nearby(limit float64, distance func(Box) float64, visit func(*Item, Box) float64) float64 {
	if n.low == nil {
		for _, e := range n.entries {
			limit = visit(e.item, e.box)
		}
		return limit
	}

	near, far, toNear, toFar := n.low, n.high, n.low.distance(distance), n.high.distance(distance)
	if toFar < toNear {
		near, far, toNear, toFar = far, near, toFar, toNear
	}
	if toNear <= limit {
		limit = near.nearby(limit, distance, visit)
	}
	if toFar <= limit {
		limit = far.nearby(limit, distance, visit)
	}
	return limit
}

func (n *node) distance(of func(Box) float64) float64 {
	if n.box == Empty {
		return math.Inf(1)
	}
	return of(n.box)
}
