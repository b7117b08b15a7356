package state

// A lane has items of a [timeQueue] in ascending order. Records from a few sources that are each in order fit into a
// few lanes, where they cost no walk through a large heap.
type lane[E any] struct {
	items []Timed[E]
	first int // the items before it have left
}

// maxLanes is the number of lanes of a queue. An item that fits into none goes into the heap.
const maxLanes = 8

// pushToLane appends x to the first lane that stays in order, and reports whether there is one.
func (q *timeQueue[E]) pushToLane(x Timed[E]) bool {
	if !q.hasLanes || len(q.near) == 0 || x.before(q.near[0].Due) {
		return false
	}
	for i := range maxLanes {
		if i == len(q.lanes) {
			q.lanes = append(q.lanes, lane[E]{})
		}
		l := &q.lanes[i]
		if n := len(l.items); n == 0 || !x.before(l.items[n-1].Due) {
			l.items = append(l.items, x)
			return true
		}
	}
	return false
}

// feedNear moves the first item of each lane to near if it is before all items there.
func (q *timeQueue[E]) feedNear() {
	for i := range q.lanes {
		l := &q.lanes[i]
		if len(l.items) == 0 || len(q.near) > 0 && !l.items[l.first].before(q.near[0].Due) {
			continue
		}
		q.pushNear(l.items[l.first])
		if l.first++; 2*l.first >= len(l.items) {
			l.compact()
		}
	}
}

// compact drops the items that have left.
func (l *lane[E]) compact() {
	rest := l.items[l.first:]
	if len(rest) < cap(l.items)/4 && cap(l.items) > keptItems.Get() {
		l.items = append([]Timed[E](nil), rest...)
	} else {
		n := copy(l.items, rest)
		clear(l.items[n:])
		l.items = l.items[:n]
	}
	l.first = 0
}

// mergeLanes moves all items of the lanes to near.
func (q *timeQueue[E]) mergeLanes() {
	for _, l := range q.lanes {
		for _, x := range l.items[l.first:] {
			q.pushNear(x)
		}
	}
	q.lanes = nil
}
