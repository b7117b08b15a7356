package state

import (
	"math"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/heap"
)

// A timeQueue has the items of a [TimeIndex]. Near items are in a binary heap. If width is positive, later ones wait in
// buckets without an order.
type timeQueue[E any] struct {
	near    []Timed[E]
	nearEnd int64 // items before this time go to near
	count   int

	// Invariant: if a lane has items, near has one that is not after them.
	lanes    []lane[E]
	hasLanes bool // see IndexSpec.Ascending

	width    int64
	buckets  map[int64][]Timed[E]   // by their starts
	starts   heap.Heap[bucketStart] // keys of buckets
	reserved int                    // capacity of the buckets
	spare    []Timed[E]             // memory for the next bucket
}

type bucketStart int64

func (a bucketStart) Before(b bucketStart) bool { return a < b }

func newTimeQueue[E any](spec IndexSpec[E]) timeQueue[E] {
	return timeQueue[E]{
		width: spec.Width, hasLanes: spec.Ascending, nearEnd: math.MinInt64, buckets: map[int64][]Timed[E]{},
	}
}

func (q *timeQueue[E]) push(x Timed[E]) {
	q.count++
	if q.width <= 0 || x.At < q.nearEnd {
		if !q.pushToLane(x) {
			q.pushNear(x)
		}
		return
	}
	start := x.At - (x.At%q.width+q.width)%q.width
	if start > x.At { // it has overflowed near the earliest time
		q.pushNear(x)
		return
	}

	b, ok := q.buckets[start]
	q.reserved -= cap(b)
	if !ok {
		q.starts.Push(bucketStart(start))
		b, q.spare = q.spare, nil
	}
	b = append(b, x)
	q.buckets[start] = b
	q.reserved += cap(b)
}

// pushNear and siftDown are those of package heap, which would compare items by an indirect call.
func (q *timeQueue[E]) pushNear(x Timed[E]) {
	q.near = append(q.near, x)
	h, i := q.near, len(q.near)-1
	for parent := (i - 1) / 2; i > 0 && x.before(h[parent].Due); parent = (i - 1) / 2 {
		h[i], i = h[parent], parent
	}
	h[i] = x
}

// siftDown puts x at i or below it.
func (q *timeQueue[E]) siftDown(i int, x Timed[E]) {
	h := q.near
	for child := 2*i + 1; child < len(h); child = 2*i + 1 {
		if right := child + 1; right < len(h) && h[right].before(h[child].Due) {
			child = right
		}
		if !h[child].before(x.Due) {
			break
		}
		h[i], i = h[child], child
	}
	h[i] = x
}

// next returns a time that is not after any item.
func (q *timeQueue[E]) next() int64 {
	at := int64(math.MaxInt64)
	if len(q.near) > 0 {
		at = q.near[0].At
	}
	if len(q.starts) > 0 {
		at = min(at, int64(q.starts[0]))
	}
	return at
}

// firstBy returns the first item if it is due at the time now, or nil. That item is then the first of near.
func (q *timeQueue[E]) firstBy(now int64) *Timed[E] {
	for len(q.starts) > 0 && int64(q.starts[0]) <= min(now, q.next()) {
		b := q.openBucket()
		for _, x := range b {
			q.count++
			q.pushNear(x)
		}
		q.reuse(b)
	}
	if len(q.near) == 0 || q.near[0].At > now {
		return nil
	}
	return &q.near[0]
}

// upcoming calls yield for the first n items of near that are due at the time now.
func (q *timeQueue[E]) upcoming(now int64, n int, yield func(Due) bool) {
	var next heap.Heap[nearItem] // the items whose parents have been passed
	add := func(i int) {
		if i < len(q.near) && q.near[i].At <= now {
			next.Push(nearItem{q.near[i].Due, i})
		}
	}
	for add(0); n > 0 && len(next) > 0; n-- {
		first := next.Pop()
		if !yield(first.Due) {
			return
		}
		add(2*first.index + 1)
		add(2*first.index + 2)
	}
}

// A nearItem is the position of an item, with its index in near.
type nearItem struct {
	Due
	index int
}

func (a nearItem) Before(b nearItem) bool { return a.before(b.Due) }

// pop removes and returns the first item of near.
func (q *timeQueue[E]) pop() Timed[E] {
	n := len(q.near) - 1
	first, last := q.near[0], q.near[n]
	q.near[n], q.near = Timed[E]{}, q.near[:n]
	if n > 0 {
		q.siftDown(0, last)
	}
	q.count--
	q.feedNear()
	if len(q.near) < cap(q.near)/4 && cap(q.near) > keptItems.Get() {
		q.near = slices.Clone(q.near)
	}
	return first
}

// keptItems is the capacity up to which a slice of items keeps its memory when it empties.
var keptItems = failpoint.NewThreshold("state.kept-items", 4096)

// take removes and returns the first bucket if it begins at the time now or earlier, and otherwise some due items of
// near. The caller passes the result to reuse.
func (q *timeQueue[E]) take(now int64) (items []Timed[E]) {
	if len(q.starts) > 0 && int64(q.starts[0]) <= now {
		return q.openBucket()
	}
	items, q.spare = q.spare, nil
	for len(items) < LocateSize && len(q.near) > 0 && q.near[0].At <= now {
		items = append(items, q.pop())
	}
	return items
}

// openBucket removes and returns the first bucket. Later items of its time go to near.
func (q *timeQueue[E]) openBucket() []Timed[E] {
	start := int64(q.starts.Pop())
	first := q.buckets[start]
	delete(q.buckets, start)
	q.nearEnd = max(q.nearEnd, start+min(q.width, math.MaxInt64-max(start, 0)))
	q.count -= len(first)
	q.reserved -= cap(first)
	return first
}

// reuse takes the memory of items that are no longer needed.
func (q *timeQueue[E]) reuse(items []Timed[E]) {
	if cap(items) > cap(q.spare) && cap(items) <= max(q.count, keptItems.Get()) {
		clear(items)
		q.spare = items[:0]
	}
}

// clear removes all items.
func (q *timeQueue[E]) clear() {
	clear(q.buckets)
	clear(q.near)
	q.near, q.lanes, q.starts, q.count, q.reserved = q.near[:0], nil, q.starts[:0], 0, 0
}

// deleteFunc removes the items for whose positions del returns true.
func (q *timeQueue[E]) deleteFunc(del func(Due) bool) {
	q.mergeLanes()
	isDeleted := func(x Timed[E]) bool { return del(x.Due) }
	q.near = slices.DeleteFunc(q.near, isDeleted)
	for i := len(q.near)/2 - 1; i >= 0; i-- {
		q.siftDown(i, q.near[i])
	}

	q.count, q.reserved, q.starts = len(q.near), 0, q.starts[:0]
	for start, b := range q.buckets {
		if b = slices.DeleteFunc(b, isDeleted); len(b) == 0 {
			delete(q.buckets, start)
			continue
		}
		q.buckets[start] = b
		q.starts.Push(bucketStart(start))
		q.count, q.reserved = q.count+len(b), q.reserved+cap(b)
	}
}

// median returns the position of an item near the middle of the order. The queue must not be empty.
func (q *timeQueue[E]) median() Due {
	const samples = 128
	var some []Due
	step := q.count/samples + 1
	sample := func(items []Timed[E]) {
		for i := 0; i < len(items); i += step {
			some = append(some, items[i].Due)
		}
	}
	q.mergeLanes()
	sample(q.near)
	for _, b := range q.buckets {
		sample(b)
	}
	slices.SortFunc(some, Due.compare)
	return some[(len(some)-1)/2]
}

// capacity returns the number of items that the queue has memory for.
func (q *timeQueue[E]) capacity() int {
	n := cap(q.near) + q.reserved + cap(q.spare)
	for _, l := range q.lanes {
		n += cap(l.items)
	}
	return n
}
