package spatial

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/spatial/internal/tree"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A layer has the versions of areas, objects or searches in the tiles of a subtask. Its table is the truth. From the
// table and the watermark it derives a tree of the versions that are in force in each tile, and a schedule of the event
// times at which versions begin and end.
type layer struct {
	grid     *grid
	table    residentTable
	entries  *state.Table // of table
	trees    []tree.Tree  // by tile
	active   int          // residents in all trees
	schedule *schedule
	census   *census
	ended    []*resident // whose entries have yet to be deleted; see end
	delayed  counter
	hadStub  bool // a stub has been in force
}

// A resident is a version in a tile, without its ID and record. It is in force from its time from to just before until.
type resident struct {
	item        tree.Item // first; see residentOf
	from, until operator.Timestamp
	shape       Shape
	count       int // of a search
	tile        int32
	stamp       stamp
	isActive    bool   // it is in the tree of its tile
	isReferred  bool   // an object that a shelf has, too
	bytes       int32  // that it alone points at; see census
	event       *event // in the schedule; nil if it is never due
}

// residentOf returns the resident of an item in the trees of a layer.
func residentOf(item *tree.Item) *resident { return tree.Holder[resident](item) }

func (r *resident) isStub() bool { return r.shape.kind == stubShape }

// due returns the event time at which the resident begins or, if it has begun, ends.
func (r *resident) due() operator.Timestamp {
	if r.isActive {
		return r.until
	}
	return r.from
}

func newLayer(g *grid, table residentTable) *layer {
	return &layer{grid: g, table: table, trees: make([]tree.Tree, g.groups)}
}

// open opens the table.
func (l *layer) open(b *state.Backend, name string) (err error) {
	l.entries, l.census, err = l.table.open(b, name)
	return err
}

// derive derives the trees and the schedule from the table, which must be open.
func (l *layer) derive(c *clock) {
	l.schedule = newSchedule(c.rt.State, l.grid)
	add := func(tiles []int) {
		l.table.addTiles(tiles, func(r *resident) {
			if r.from >= c.of(r.tile) {
				l.add(r)
				return
			}
			l.census.add(r)
			l.begin(r)
		})
	}
	c.rt.State.Derive(state.Derivation{Add: add, Remove: l.removeTiles, Memory: l.memory})
}

// removeTiles forgets some tiles. It does not change the table.
func (l *layer) removeTiles(tiles []int, _ func(hash uint64) bool) {
	leaves := make([]bool, len(l.trees))
	for _, tile := range tiles {
		l.active -= l.trees[tile].Len()
		leaves[tile], l.trees[tile] = true, tree.Tree{}
	}
	l.table.removeTiles(leaves, l.census.remove)
}

func (l *layer) memory() int64 {
	trees := int64(len(l.trees))*int64(unsafe.Sizeof(tree.Tree{})) + int64(l.active)*tree.ItemBytes
	return trees + l.schedule.memory() + l.census.memory(l.entries)
}

// receive stores a batch of versions.
func (l *layer) receive(b operator.Batch, c *clock) {
	l.delayed += l.table.receive(b, c, l)
	l.schedule.compact(l.census.residents)
	b.Release()
	l.delayed.flush(c.rt, "delayed")
}

// add adds a resident that has not begun.
func (l *layer) add(r *resident) {
	l.census.add(r)
	l.schedule.set(r, r.from)
}

// shorten lets a version end at an event time, unless it ends before.
func (l *layer) shorten(r *resident, until operator.Timestamp) {
	switch {
	case r.until <= until:
	case until <= r.from:
		l.remove(r)
		l.table.delete(r)
	default:
		r.until = until
		l.table.put(r)
		l.schedule.set(r, r.due())
	}
}

func (l *layer) begin(r *resident) {
	r.isActive, l.hadStub = true, l.hadStub || r.isStub()
	l.active++
	l.trees[r.tile].Insert(&r.item, l.grid.boundsIn(r.tile, &r.shape))
	l.schedule.set(r, r.until)
}

// remove removes a resident from all that is derived.
func (l *layer) remove(r *resident) {
	if r.isActive {
		l.trees[r.tile].Remove(&r.item)
		r.isActive = false
		l.active--
	}
	l.schedule.set(r, operator.MaxTimestamp)
	l.census.remove(r)
}

// end removes a resident whose time is over. It collects some, so that their entries are fetched together. The
// operator must call deleteEnded before it returns.
func (l *layer) end(r *resident) {
	l.remove(r)
	l.ended = append(l.ended, r)
	if len(l.ended) == state.LocateSize {
		l.deleteEnded()
	}
}

// deleteEnded deletes the entries that end has collected.
func (l *layer) deleteEnded() {
	fetch(l.entries, len(l.ended), func(i int) uint64 { return l.table.hashOf(l.ended[i]) })
	for _, r := range l.ended {
		l.table.delete(r)
	}
	clear(l.ended)
	l.ended = l.ended[:0]
}

// next returns the event time at which the next version begins or ends, or MaxTimestamp.
func (l *layer) next() operator.Timestamp { return l.schedule.next }

// endNext ends a version that ends at an event time and returns it, or nil if none is left. All that was due before
// must have been done.
func (l *layer) endNext(at operator.Timestamp) *resident {
	if l.next() != at || !l.schedule.first().isActive {
		return nil
	}
	r := l.schedule.first()
	l.end(r)
	return r
}

// beginNext is like endNext for versions that begin. All versions that end at that time must have ended.
func (l *layer) beginNext(at operator.Timestamp) *resident {
	if l.next() != at {
		return nil
	}
	r := l.schedule.first()
	l.begin(r)
	return r
}

// advance begins and ends all versions that are due before an event time.
func (l *layer) advance(before operator.Timestamp) {
	for l.next() < before {
		if r := l.schedule.first(); r.isActive {
			l.end(r)
		} else {
			l.begin(r)
		}
	}
}

// containing returns the versions in force whose shapes contain a point of a tile. It reuses the memory of scratch.
func (l *layer) containing(scratch []*tree.Item, tile int32, p Point) []*tree.Item {
	found := l.trees[tile].Search(scratch[:0], boxAt(p))
	return l.appendContaining(found[:0], found, p)
}

// appendContaining appends the candidates whose shapes contain a point. They may follow to in the same array.
func (l *layer) appendContaining(to, candidates []*tree.Item, p Point) []*tree.Item {
	for _, item := range candidates {
		if l.grid.contains(&residentOf(item).shape, p) {
			to = append(to, item)
		}
	}
	return to
}
