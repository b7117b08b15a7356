package state

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// A Due is a position in the order of a [TimeIndex]: by At, then by Order, then by Hash.
type Due struct {
	At    int64
	Order uint64
	Hash  uint64 // selects the key group
}

func (a Due) before(b Due) bool {
	if a.At != b.At {
		return a.At < b.At
	}
	return a.Order < b.Order || a.Order == b.Order && a.Hash < b.Hash
}

func (a Due) compare(b Due) int {
	return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Order, b.Order), cmp.Compare(a.Hash, b.Hash))
}

// never is after all other positions.
var never = Due{math.MaxInt64, math.MaxUint64, math.MaxUint64}

// Timed is an item of a [TimeIndex] with its position.
type Timed[E any] struct {
	Due
	Item E
}

// An IndexSpec describes a [TimeIndex].
type IndexSpec[E any] struct {
	// Table, if not nil, is the table whose entries the index lists. The index then fills itself from the table's key
	// groups as they come, and drops outdated items when they outnumber the entries. The caller pushes an item for each
	// entry that it creates or makes due earlier, and for each popped item whose entry stays.
	Table *Table
	// Item returns the item for an entry of Table. It must copy what it keeps of the entry.
	Item func(key, value unsafe.Pointer) E
	// Due returns the position of an entry of Table. The default is the table's [TableSpec.Due]. Only with the default,
	// and only in a backend with a [Disk], the index has a horizon.
	Due func(key, value unsafe.Pointer) Due
	// Width, if positive, makes items wait without an order, in buckets of this length of time, until their bucket is
	// due. That is cheaper if most items are outdated by then; see [TimeIndex.Drain].
	Width int64
	// Ascending says that the items usually come as a few interleaved sequences that are each in order. The index is
	// then faster, but [TimeIndex.Upcoming] leaves most items out.
	Ascending bool
	// Shared says that the items belong to no key group, so that they stay when key groups leave.
	Shared bool
}

// A TimeIndex is a queue of items that are due at points in time, the earliest first. It is not stored. Its items leave
// with their key groups, and its memory counts in [Backend.Derived].
//
// An index that would take much of its backend's memory keeps only the items up to a horizon, and finds later ones in
// its table when they come up.
//
// Invariants:
//   - No item is after the horizon.
//   - Each entry of the table that is due up to the horizon has an item that is not after it.
//
// So the first item is never after the first entry, and an empty index can be filled again without repeating an item.
// E must be a type of the engine, so that flows do not compile the index.
type TimeIndex[E any] struct {
	b     *Backend
	spec  IndexSpec[E]
	items timeQueue[E]

	isBounded bool // the index may have a horizon
	horizon   Due  // no item is after it; never, if all entries have items
	checkAt   int  // number of items at which the index compares its memory with its share
	nextOrder uint64
}

// NewTimeIndex returns an index that follows the key groups of a backend.
func NewTimeIndex[E any](b *Backend, spec IndexSpec[E]) *TimeIndex[E] {
	x := &TimeIndex[E]{b: b, spec: spec, items: newTimeQueue(spec), horizon: never, checkAt: math.MaxInt}
	d := Derivation{Memory: x.memory}
	if !spec.Shared {
		d.Remove = func(_ []int, leaves func(hash uint64) bool) {
			x.items.deleteFunc(func(d Due) bool { return leaves(d.Hash) })
		}
	}
	if spec.Table != nil {
		d.Add = x.add
	}
	if spec.Table != nil && spec.Due == nil {
		x.spec.Due, x.isBounded = spec.Table.due, b.cfg.Disk != nil
	}
	if x.isBounded {
		b.spill.horizons++
		x.checkAt = 0
	}
	b.Derive(d)
	return x
}

// Push adds an item. It must not be called while the index's table is being ranged over.
func (x *TimeIndex[E]) Push(due Due, item E) {
	x.push(due, item)
	if t := x.spec.Table; t != nil && x.items.count > 2*t.live+outdatedItems {
		x.refill()
	}
}

// outdatedItems is the number of outdated items that an index may have in addition to one for each entry.
const outdatedItems = 64

// Lists reports whether [TimeIndex.Push] would keep an item. If not, the caller need not make it.
func (x *TimeIndex[E]) Lists(due Due) bool { return !x.horizon.before(due) }

func (x *TimeIndex[E]) push(due Due, item E) {
	if x.horizon.before(due) {
		return
	}
	x.items.push(Timed[E]{due, item})
	if x.items.count > x.checkAt {
		x.shorten()
	}
}

// NextOrder returns a number above the Order of all entries that the index has found in its table.
func (x *TimeIndex[E]) NextOrder() uint64 { return x.nextOrder }

// Len returns the number of items in memory.
func (x *TimeIndex[E]) Len() int { return x.items.count }

// Next returns the time of the first item, or math.MaxInt64 if there is none. With a Width or a horizon it may return
// an earlier time.
func (x *TimeIndex[E]) Next() int64 { return min(x.items.next(), x.horizon.At) }

// IsDue reports whether [TimeIndex.Pop] may return an item for the time now.
func (x *TimeIndex[E]) IsDue(now int64) bool {
	return x.Next() <= now && (x.items.count > 0 || x.horizon != never)
}

// First returns the first item, or nil if there is none. The result is valid until the index changes.
func (x *TimeIndex[E]) First() *Timed[E] { return x.firstBy(math.MaxInt64) }

// Upcoming iterates over some of the items that are due at the time now: up to n, the earliest first. It is for
// fetching their entries ahead, and may leave items out. The index must not change meanwhile.
func (x *TimeIndex[E]) Upcoming(now int64, n int) iter.Seq[Due] {
	return func(yield func(Due) bool) { x.items.upcoming(now, n, yield) }
}

// Pop removes and returns the first item, if it is due at the time now.
func (x *TimeIndex[E]) Pop(now int64) (first Timed[E], ok bool) {
	if x.firstBy(now) == nil {
		return first, false
	}
	if invariants.Enabled {
		x.checkItem(x.items.near[0].Due)
	}
	return x.items.pop(), true
}

// firstBy returns the first item if it is due at the time now, or nil.
func (x *TimeIndex[E]) firstBy(now int64) *Timed[E] {
	if x.items.count == 0 && x.horizon != never && x.horizon.At <= now {
		x.refill()
	}
	return x.items.firstBy(now)
}

// Drain removes the items that are due at the time now, and passes them to f in no order, up to [LocateSize] at a time.
// With a Width it also passes some later items, which f must push again.
func (x *TimeIndex[E]) Drain(now int64, f func([]Timed[E])) {
	for x.IsDue(now) {
		if x.items.count == 0 {
			x.refill()
			continue
		}
		due := x.items.take(now)
		for some := range slices.Chunk(due, LocateSize) {
			f(some)
		}
		x.items.reuse(due)
	}
}

// Clear removes all items of an index without a table, and frees their memory.
func (x *TimeIndex[E]) Clear() { x.items = newTimeQueue(x.spec) }

// refill replaces all items by those of the table's entries.
func (x *TimeIndex[E]) refill() {
	if invariants.Enabled && x.items.count == 0 {
		defer x.checkRefilled(x.horizon)
	}
	x.items.clear()
	x.horizon = never
	x.add(x.b.cfg.Owned)
}

// add adds the entries of some key groups.
func (x *TimeIndex[E]) add(groups []int) {
	add := func(key, value unsafe.Pointer) bool {
		due := x.spec.Due(key, value)
		x.nextOrder = max(x.nextOrder, due.Order+1)
		if x.Lists(due) {
			x.push(due, x.spec.Item(key, value))
		}
		return true
	}
	t := x.spec.Table
	if x.isBounded {
		x.nextOrder = max(x.nextOrder, t.rangeDue(groups, &x.horizon, add))
		if invariants.Enabled {
			x.checkHorizon(groups)
		}
	} else {
		t.RangeGroups(groups, add)
	}
}

// shorten moves the horizon to the middle of the items if they take more than the index's share of memory.
func (x *TimeIndex[E]) shorten() {
	most := x.b.horizonBytes() / (int64(unsafe.Sizeof(Timed[E]{})) + x.spec.Table.KeyMemory())
	if int64(x.items.count) > max(most, minItems) {
		x.horizon = x.items.median()
		x.items.deleteFunc(x.horizon.before)
	}
	x.checkAt = x.items.count + x.items.count/4
}

// minItems is the number of items that an index may keep whatever its share is.
const minItems = 8

func (x *TimeIndex[E]) memory() int64 {
	bytes := int64(x.items.capacity()) * int64(unsafe.Sizeof(Timed[E]{}))
	if t := x.spec.Table; t != nil {
		bytes += int64(x.items.count) * t.KeyMemory()
	}
	return bytes
}
