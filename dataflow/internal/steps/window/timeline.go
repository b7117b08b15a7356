package window

import (
	"cmp"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/footprint"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A timeline cuts time into panes, one for each slide, and knows which keys have records in each pane. So the end of
// a window costs only the keys with records in it. It is derived from the state. X is the type of the
// operator's own data for each key.
//
// The first record of a pane creates it. The pane is entered when its first window fires, and it expires when its last
// window accepts no more records.
type timeline[X any] struct {
	spec      layout
	handler   paneHandler[X]
	lastFired operator.Timestamp // end of the last window that has fired
	members   keyIndex[*member[X]]
	panes     map[operator.Timestamp]*pane[X] // by start
	toEnter   *state.TimeIndex[*pane[X]]      // panes that have not been entered
	toExpire  *state.TimeIndex[*pane[X]]      // all panes, by when they expire
	active    []*member[X]                    // keys with records in the current window
	sorted    int                             // how many members at the start of active are in order
	scratch   []*member[X]                    // of sort
	nextOrder uint64                          // of the next key
	// bytes is the memory of the lists in members and panes, and of the members' data, which the handler adds.
	bytes int64
}

// A paneHandler is the operator that uses a timeline.
type paneHandler[X any] interface {
	// enter adds a pane of m to the current window.
	enter(m *member[X], start operator.Timestamp)
	// fire emits the window [start, end) of m.
	fire(m *member[X], start, end operator.Timestamp, out operator.Outbox) error
	// expire deletes a pane of m from the state.
	expire(m *member[X], start operator.Timestamp)
	// prefetch may fetch the state that the next calls of a method will need for some members. Start is the start of
	// the pane or, for fire, of the window.
	prefetch(ms []*member[X], next method, start operator.Timestamp)
	// memoryOf returns what the handler has added to the bytes of the timeline for m.
	memoryOf(m *member[X]) int64
}

// A method is one of the methods of a paneHandler.
type method uint8

const (
	enterMethod method = iota
	fireMethod
	expireMethod
)

// prefetched is the number of members whose state is fetched at once. It fits into the nearest caches.
const prefetched = 16

// A member is one key with panes in the state.
type member[X any] struct {
	key    raw.Box
	hash   uint64
	order  uint64               // number of the key, in the order of arrival
	panes  []operator.Timestamp // starts of all its panes, ascending
	newest operator.Timestamp   // start of the latest pane that was entered
	active bool                 // the key has records in the current window
	data   X
}

func (m *member[X]) hashedKey() (*raw.Box, uint64) { return &m.key, m.hash }

// A pane is one slide of time with the keys that have records in it.
type pane[X any] struct {
	start, end operator.Timestamp
	entered    bool
	members    []*member[X]
}

// has reports whether t is in the pane.
func (p *pane[X]) has(t operator.Timestamp) bool {
	return p != nil && uint64(t-p.start) < uint64(p.end-p.start)
}

func newTimeline[X any](spec layout, k *keys, h paneHandler[X]) timeline[X] {
	return timeline[X]{
		spec: spec, handler: h, lastFired: operator.MinTimestamp,
		members: newKeyIndex[*member[X]](k, unsafe.Sizeof(member[X]{})), panes: map[operator.Timestamp]*pane[X]{},
	}
}

// open lets the timeline follow the key groups that leave a backend. Watermark is that from which the operator starts.
func (l *timeline[X]) open(b *state.Backend, watermark operator.Timestamp) {
	l.lastFired = l.lastBound(watermark)
	spec := state.IndexSpec[*pane[X]]{Shared: true}
	l.toEnter, l.toExpire = state.NewTimeIndex(b, spec), state.NewTimeIndex(b, spec)
	b.Derive(state.Derivation{Remove: l.removeGroups, Memory: l.memory})
}

func (l *timeline[X]) memory() int64 {
	panes := int64(len(l.panes))*footprint.Object(unsafe.Sizeof(pane[X]{})) + footprint.Map(len(l.panes), 16)
	return l.members.memory() + l.bytes + panes + 8*int64(cap(l.active)+cap(l.scratch))
}

// lastBound returns the last window end that a watermark has passed.
func (l *timeline[X]) lastBound(watermark operator.Timestamp) operator.Timestamp {
	if watermark == operator.MinTimestamp || watermark == operator.MaxTimestamp {
		return watermark
	}
	return l.spec.paneStart(watermark)
}

// member returns the member for a key. It creates the member if there is none.
func (l *timeline[X]) member(key unsafe.Pointer, hash uint64) *member[X] {
	m := l.members.get(key, hash)
	if m == nil {
		m = &member[X]{hash: hash, order: l.nextOrder, newest: operator.MinTimestamp}
		l.nextOrder++
		l.members.add(m, key)
	}
	return m
}

// keyOf returns the key of a member.
func (l *timeline[X]) keyOf(m *member[X]) unsafe.Pointer { return l.members.keys.In(&m.key) }

// pane returns the pane that starts at start. It creates the pane if there is none.
func (l *timeline[X]) pane(start operator.Timestamp) *pane[X] {
	p := l.panes[start]
	if p == nil {
		p = &pane[X]{start: start, end: l.spec.paneEnd(start)}
		l.panes[start] = p
		expires := l.spec.lastWindowEnd(start).Add(l.spec.Lateness)
		l.toExpire.Push(state.Due{At: int64(expires), Order: uint64(start)}, p)
		if p.entered = p.end <= l.lastFired; !p.entered {
			l.toEnter.Push(state.Due{At: int64(p.end), Order: uint64(start)}, p)
		}
	}
	return p
}

// add records that m has its first record in p.
func (l *timeline[X]) add(m *member[X], p *pane[X]) {
	before := cap(p.members) + cap(m.panes)
	p.members = append(p.members, m)
	at, _ := slices.BinarySearch(m.panes, p.start)
	m.panes = slices.Insert(m.panes, at, p.start)
	l.bytes += 8 * int64(cap(p.members)+cap(m.panes)-before)
	if p.entered {
		l.enter(m, p.start)
	}
}

// enter adds a pane of m to the current window. If all windows of the pane have fired, it does nothing: the pane is
// kept only for the late records of earlier windows.
func (l *timeline[X]) enter(m *member[X], start operator.Timestamp) {
	if l.spec.lastWindowEnd(start) <= l.lastFired {
		return
	}
	m.newest = max(m.newest, start)
	if !m.active {
		m.active = true
		l.active = append(l.active, m)
	}
	l.handler.enter(m, start)
}

// advance fires all windows that end by the watermark and then drops the panes that no window needs any more.
func (l *timeline[X]) advance(watermark operator.Timestamp, out operator.Outbox) error {
	for l.lastFired < operator.MaxTimestamp {
		end, ok := l.next()
		if !ok || end > watermark {
			break
		}
		if err := l.fire(end, out); err != nil {
			return err
		}
	}
	l.lastFired = max(l.lastFired, l.lastBound(watermark))

	for l.toExpire.IsDue(int64(watermark)) {
		first, _ := l.toExpire.Pop(int64(watermark))
		l.expire(first.Item)
	}
	return nil
}

// next returns the end of the next window with records in it.
func (l *timeline[X]) next() (operator.Timestamp, bool) {
	switch {
	case len(l.active) > 0:
		return l.spec.nextEnd(l.lastFired), true
	case l.toEnter.Len() > 0 && l.spec.uneven:
		return l.spec.nextEnd(operator.Timestamp(l.toEnter.Next()).Add(-l.spec.pane)), true
	case l.toEnter.Len() > 0:
		return operator.Timestamp(l.toEnter.Next()), true
	}
	return 0, false
}

// fire emits the window that ends at end for every key with records in it, in the order in which the keys have arrived.
// Keys without records in the next window become inactive.
func (l *timeline[X]) fire(end operator.Timestamp, out operator.Outbox) error {
	for l.toEnter.IsDue(int64(end)) {
		first, _ := l.toEnter.Pop(int64(end))
		p := first.Item
		p.entered = true
		for i, m := range p.members {
			l.prefetch(p.members, i, enterMethod, p.start)
			l.enter(m, p.start)
		}
	}

	l.lastFired = end
	l.sort()
	kept, start := 0, l.spec.windowStart(end)
	for i, m := range l.active {
		l.prefetch(l.active, i, fireMethod, start)
		if err := l.handler.fire(m, start, end, out); err != nil {
			return err
		}
		if m.active = l.spec.lastWindowEnd(m.newest) > end; m.active {
			l.active[kept] = m
			kept++
		}
	}
	clear(l.active[kept:])
	l.active, l.sorted = l.active[:kept], kept
	return nil
}

// sort brings the active members into the order of their keys. The new ones at the end of the list are nearly in order
// themselves, and most of them belong behind all others, so they are sorted and then merged from behind.
func (l *timeline[X]) sort() {
	byOrder := func(a, b *member[X]) int {
		if a.order == b.order { // they come from different subtasks
			return cmp.Compare(a.hash, b.hash)
		}
		return cmp.Compare(a.order, b.order)
	}
	i, added := l.sorted-1, l.active[l.sorted:]
	if !slices.IsSortedFunc(added, byOrder) {
		slices.SortFunc(added, byOrder)
	}
	l.sorted = len(l.active)
	if i < 0 || len(added) == 0 || l.active[i].order < added[0].order {
		return
	}

	late, _ := slices.BinarySearchFunc(added, l.active[i], byOrder)
	l.scratch = append(l.scratch[:0], added[:late]...)
	for j, to := late-1, i+late; j >= 0; to-- {
		if i >= 0 && byOrder(l.active[i], l.scratch[j]) > 0 {
			l.active[to] = l.active[i]
			i--
		} else {
			l.active[to] = l.scratch[j]
			j--
		}
	}
	clear(l.scratch)
}

// prefetch announces the next members to the handler whenever it has processed the last ones. At the end of a window
// all keys are processed in the order of their arrival, and their state is scattered over the memory.
func (l *timeline[X]) prefetch(ms []*member[X], i int, next method, start operator.Timestamp) {
	if i%prefetched != 0 {
		return
	}
	end := min(i+prefetched, len(ms))
	for _, m := range ms[end:min(end+prefetched, len(ms))] {
		codec.Touch(unsafe.Pointer(m), unsafe.Sizeof(*m))
	}
	if next == expireMethod {
		for _, m := range ms[i:end] {
			l.members.willNeed(m.hash)
			codec.Touch(unsafe.Pointer(unsafe.SliceData(m.panes)), 1)
		}
	}
	l.handler.prefetch(ms[i:end], next, start)
}

// expire drops a pane.
func (l *timeline[X]) expire(p *pane[X]) {
	delete(l.panes, p.start)
	l.bytes -= 8 * int64(cap(p.members))
	for i, m := range p.members {
		l.prefetch(p.members, i, expireMethod, p.start)
		l.handler.expire(m, p.start)
		if m.panes[0] == p.start {
			m.panes = m.panes[1:]
			l.bytes -= 8
		} else if at, ok := slices.BinarySearch(m.panes, p.start); ok {
			m.panes = slices.Delete(m.panes, at, at+1)
		}
		if len(m.panes) == 0 {
			l.members.remove(m)
			l.release(m)
		}
	}
}

// release subtracts the memory of a member that has been removed.
func (l *timeline[X]) release(m *member[X]) { l.bytes -= 8*int64(cap(m.panes)) + l.handler.memoryOf(m) }

// removeGroups forgets the keys of key groups that leave the subtask. It does not change the state.
func (l *timeline[X]) removeGroups(_ []int, leaves func(hash uint64) bool) {
	l.members.removeGroups(leaves, l.release)
	gone := func(m *member[X]) bool { return leaves(m.hash) }
	for _, p := range l.panes {
		p.members = slices.DeleteFunc(p.members, gone)
	}

	l.sort() // after this all that stay are in order
	l.active = slices.DeleteFunc(l.active, gone)
	l.sorted = len(l.active)
}

// panesIn lists the panes of m in the window [start, end), ascending.
func (m *member[X]) panesIn(start, end operator.Timestamp) []operator.Timestamp {
	from, _ := slices.BinarySearch(m.panes, start)
	to, _ := slices.BinarySearch(m.panes, end)
	return m.panes[from:to]
}

// eachFiredWindow calls f, in order, for those windows of a pane that have fired but still accept records. Start is the
// start of the pane, and watermark that of the record's key.
func (l *timeline[X]) eachFiredWindow(
	start, watermark operator.Timestamp, f func(start, end operator.Timestamp) error,
) error {
	open := l.spec.nextEnd(l.spec.paneStart(watermark.Add(-l.spec.Lateness)))
	end, last := max(open, l.spec.nextEnd(start)), min(l.spec.lastWindowEnd(start), l.lastBound(watermark))
	for end <= last {
		if err := f(l.spec.windowStart(end), end); err != nil {
			return err
		}
		next := l.spec.nextEnd(end)
		if next <= end { // at the end of time
			return nil
		}
		end = next
	}
	return nil
}
