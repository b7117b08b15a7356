package spatial

import (
	"cmp"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/footprint"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/spatial/internal/tree"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// shortlists is the observer that keeps, for each search and tile, the nearest objects of that tile. The nearest
// objects of all tiles are among them.
type shortlists struct {
	tileOutlet
	put      nominateFunc
	pairing  *pairing
	lists    map[*resident]*shortlist // only lists that are stale or not empty
	stale    []*shortlist
	reserved int // capacity of all lists, in candidates

	searches []*tree.Item
	found    []candidate
}

// A nominateFunc emits the nomination of a candidate for a search.
type nominateFunc func(search *resident, c candidate, begins bool, at operator.Timestamp, out operator.Outbox) error

// newShortlists returns the operator of the tiles of [Nearest]. It is not inlined; see newMatcher.
//
//go:noinline
func newShortlists(g *grid, objects, searches residentTable, to tileOutlet, put nominateFunc) operator.Operator {
	p := newPairing(g, objects, searches)
	p.observer = &shortlists{tileOutlet: to, put: put, pairing: p, lists: map[*resident]*shortlist{}}
	return p
}

type shortlist struct {
	search  *resident
	nearest []candidate
	isStale bool // a change at the current event time affects it
}

type candidate struct {
	object   *resident
	distance float64
}

func (s *shortlists) byDistance(a, b candidate) int {
	if a.distance != b.distance || a.object == b.object { // reading the objects would wait for memory
		return cmp.Compare(a.distance, b.distance)
	}
	return cmp.Or(s.pairing.objects.table.compare(a.object, b.object), a.object.stamp.compare(b.object.stamp))
}

// objectChanged marks the lists that have the object or should have it.
func (s *shortlists) objectChanged(object *resident, _ bool) {
	queries, at := s.pairing.queries, object.shape.min
	s.searches = queries.trees[object.tile].Search(s.searches[:0], boxAt(at))
	for _, item := range s.searches {
		codec.Touch(unsafe.Pointer(item), unsafe.Offsetof(resident{}.stamp))
	}
	for _, item := range s.searches {
		search := residentOf(item)
		circle := &search.shape
		c := candidate{object, queries.grid.Distance(circle.min, at)}
		if c.distance > circle.radius {
			continue
		}
		l := s.lists[search]
		if l == nil || len(l.nearest) < search.count || s.byDistance(c, l.nearest[len(l.nearest)-1]) <= 0 {
			s.markStale(search)
		}
	}
}

func (s *shortlists) queryChanged(search *resident, _ bool) { s.markStale(search) }

func (s *shortlists) markStale(search *resident) {
	l := s.lists[search]
	if l == nil {
		l = &shortlist{search: search}
		s.lists[search] = l
	}
	if !l.isStale {
		l.isStale, s.stale = true, append(s.stale, l)
	}
}

// find returns the nearest objects in the tile of a search. The result is valid until the next call.
func (s *shortlists) find(search *resident) []candidate {
	s.found = s.found[:0]
	if !search.isActive {
		return s.found
	}

	g, centre, count := s.pairing.objects.grid, search.shape.min, search.count
	limit := search.shape.radius
	toBox := func(b tree.Box) float64 { return g.distanceToBox(centre, b) }
	s.pairing.objects.trees[search.tile].Nearby(limit, toBox, func(object *tree.Item, at tree.Box) float64 {
		c := candidate{residentOf(object), g.Distance(centre, Point{at.MinX, at.MinY})}
		if c.distance > limit {
			return limit
		}
		i, _ := slices.BinarySearchFunc(s.found, c, s.byDistance)
		if s.found = insertAt(s.found, i, &c); len(s.found) >= count {
			s.found, limit = s.found[:count], s.found[count-1].distance
		}
		return limit
	})
	return s.found
}

// emit makes the stale lists again, and emits their differences.
func (s *shortlists) emit(at operator.Timestamp, out operator.Outbox) error {
	for _, l := range s.stale {
		found := s.find(l.search)
		if err := s.emitDifference(l, found, at, out); err != nil {
			return err
		}
		s.fill(l, found)
		if len(found) == 0 {
			s.remove(l)
		}
	}
	s.stale = s.stale[:0]
	return nil
}

// fill replaces the candidates of a list.
func (s *shortlists) fill(l *shortlist, found []candidate) {
	s.reserved -= cap(l.nearest)
	l.nearest, l.isStale = append(l.nearest[:0], found...), false
	s.reserved += cap(l.nearest)
}

func (s *shortlists) remove(l *shortlist) {
	delete(s.lists, l.search)
	s.reserved -= cap(l.nearest)
}

func (s *shortlists) emitDifference(
	l *shortlist, after []candidate, at operator.Timestamp, out operator.Outbox,
) error {
	for before := l.nearest; len(before)+len(after) > 0; {
		var c candidate
		begins := len(before) == 0 || len(after) > 0 && s.byDistance(after[0], before[0]) < 0
		switch {
		case begins:
			c, after = after[0], after[1:]
		case len(after) > 0 && after[0] == before[0]:
			before, after = before[1:], after[1:]
			continue
		default:
			c, before = before[0], before[1:]
		}

		if err := s.put(l.search, c, begins, at, out); err != nil {
			return err
		}
	}
	return nil
}

func (s *shortlists) derive(b *state.Backend) {
	b.Derive(state.Derivation{Add: s.addTiles, Remove: s.removeTiles, Memory: s.memory})
}

// addTiles makes the lists of some tiles. They equal the lists that were emitted, because they follow from the same
// versions.
func (s *shortlists) addTiles(tiles []int) {
	for _, tile := range tiles {
		for _, item := range s.pairing.queries.trees[tile].Search(nil, tree.All) {
			search := residentOf(item)
			if found := s.find(search); len(found) > 0 {
				s.lists[search] = &shortlist{search: search}
				s.fill(s.lists[search], found)
			}
		}
	}
}

func (s *shortlists) removeTiles(tiles []int, _ func(hash uint64) bool) {
	for _, tile := range tiles {
		for _, search := range s.pairing.queries.trees[tile].Search(nil, tree.All) {
			if l := s.lists[residentOf(search)]; l != nil {
				s.remove(l)
			}
		}
	}
}

func (s *shortlists) memory() int64 {
	lists := int64(len(s.lists))*footprint.Object(unsafe.Sizeof(shortlist{})) + footprint.Map(len(s.lists), 16)
	return lists + int64(s.reserved)*int64(unsafe.Sizeof(candidate{}))
}
