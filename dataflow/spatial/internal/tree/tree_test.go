package tree

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// boxed is an item with its box.
type boxed struct {
	item Item
	box  Box
}

func (n *node) depth() int {
	if n.low == nil {
		return 1
	}
	return 1 + max(n.low.depth(), n.high.depth())
}

// TestTreeAgainstList changes a tree at random, with boxes of several distributions, and compares searches with a scan.
func TestTreeAgainstList(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	square := func(x, y, side float64) Box { return Box{x, y, x + side, y + side} }
	for name, box := range map[string]func(i int) Box{
		"even":    func(int) Box { return square(r.Float64(), r.Float64(), r.Float64()/10) },
		"sorted":  func(i int) Box { return square(float64(i)/5000, 0.5, 0) },
		"same":    func(int) Box { return square(0.5, 0.5, 0) },
		"crowded": func(int) Box { return square(math.Pow(r.Float64(), 30), math.Pow(r.Float64(), 30), 0) },
	} {
		var tree Tree
		var items []*boxed
		for i := range 5000 {
			if removes := r.IntN(10) < 2+i/4000*8; removes && len(items) > 0 {
				at := r.IntN(len(items))
				tree.Remove(&items[at].item)
				items = slices.Delete(items, at, at+1)
			} else {
				items = append(items, &boxed{box: box(i)})
				tree.Insert(&items[len(items)-1].item, items[len(items)-1].box)
			}
			if i%50 == 49 {
				compare(t, name, &tree, items, square(r.Float64()/2, r.Float64()/2, r.Float64()/2))
			}
		}
	}
}

// TestRebuiltLeaves builds a tree again with ever fewer entries. Leaves must keep no former items and little room.
func TestRebuiltLeaves(t *testing.T) {
	var check func(n *node)
	check = func(n *node) {
		if n.low != nil {
			check(n.low)
			check(n.high)
		}
		spare := n.entries[len(n.entries):cap(n.entries)]
		if len(spare) > len(n.entries)/2 || slices.ContainsFunc(spare, func(e entry) bool { return e.item != nil }) {
			t.Fatalf("a node with %d entries has the spare ones %v", len(n.entries), spare)
		}
	}

	var entries []entry
	for i := range 200 {
		entries = append(entries, entry{Box{MaxX: float64(i)}, new(Item)})
	}
	for root := new(node); len(entries) > 0; entries = entries[1:] {
		root.build(entries)
		check(root)
	}
}

func compare(t *testing.T, name string, tree *Tree, items []*boxed, query Box) {
	t.Helper()
	distance := func(b Box) float64 {
		return math.Hypot(max(b.MinX-query.MinX, 0, query.MinX-b.MaxX), max(b.MinY-query.MinY, 0, query.MinY-b.MaxY))
	}
	missing, nearest := map[*Box]bool{}, math.Inf(1)
	for _, item := range items {
		b := &item.box
		if max(b.MinX, query.MinX) <= min(b.MaxX, query.MaxX) && max(b.MinY, query.MinY) <= min(b.MaxY, query.MaxY) {
			missing[b] = true
		}
		nearest = min(nearest, distance(*b))
	}

	for _, item := range tree.Search(nil, query) {
		b := &Holder[boxed](item).box
		if !missing[b] {
			t.Fatalf("%s: Search(%v) found %v, which it should not or not again", name, query, *b)
		}
		delete(missing, b)
	}
	if len(missing) > 0 || tree.Len() != len(items) {
		t.Fatalf("%s: Search(%v) missed %d; the tree has %d of %d", name, query, len(missing), tree.Len(), len(items))
	}

	limit := math.Inf(1)
	tree.Nearby(limit, distance, func(_ *Item, b Box) float64 {
		limit = min(limit, distance(b))
		return limit
	})
	if limit != nearest {
		t.Fatalf("%s: Nearby found the distance %v, want %v", name, limit, nearest)
	}
	if depth := tree.root.depth(); depth > 20 {
		t.Fatalf("%s: %d items have the depth %d", name, len(items), depth)
	}
}
