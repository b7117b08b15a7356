package process

import (
	"reflect"
	"sort"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// expiry implements the TTL of a table. It keeps a table of deadlines
// and a queue derived from that table. A write changes only the table: when the old
// deadline in the queue comes, the queue learns the later one. A nil expiry means no TTL.
// An entry may have several lives at once; see [life].
type expiry struct {
	handle *Handle
	cell   expiring
	later  *laterLives // nil in processing time
	scope  *Scope
	keys   *entryKeys
	table  *state.Table // of Timestamp
	queue  deadlines
	ahead  [state.LocateSize]uint64 // hashes of the entries that are fetched
}

// deadlines is a queue of the keys of entries. Most entries are written again before they expire,
// so most deadlines are outdated when they come up. They wait in buckets without an order, which
// is cheaper than a heap.
type (
	deadlines = timeIndex
	deadline  = state.Timed[raw.Box]
)

// bucketsPerTTL is the number of buckets that the time to live is divided into.
const bucketsPerTTL = 16

// newDeadlines returns the queue of a table that has the function Due.
func newDeadlines(h *Handle, b *state.Backend, keys *entryKeys, table *state.Table) deadlines {
	return state.NewTimeIndex(b, state.IndexSpec[raw.Box]{
		Table: table, Width: max(1, int64(h.ttl/bucketsPerTTL)),
		Item: func(entry, _ unsafe.Pointer) raw.Box { return keys.box(entry) },
	})
}

// expiring is the cell of a handle with a TTL. Its methods work on the current life of an entry.
type expiring interface {
	has(entry unsafe.Pointer, hash uint64) bool
	remove(entry unsafe.Pointer, hash uint64)
	// adopt replaces the entry by the values of a later life.
	adopt(entry unsafe.Pointer, hash uint64, values raw.Slice)
	// fetch requests entries; see [state.Table.Fetch].
	fetch(hashes []uint64)
}

// openExpiry opens the TTL of a handle that is bound, and registers it with its clock. It returns
// nil if the handle has no TTL.
func openExpiry(h *Handle, b *state.Backend, keys *entryKeys, cell expiring) (e *expiry, err error) {
	if h.ttl == 0 {
		return nil, nil
	}
	s, spec, until := h.owner, h.deadlineTable(), reflect.TypeFor[operator.Timestamp]()
	spec.due = func(entry, at unsafe.Pointer) state.Due { return state.Due{At: *(*int64)(at), Hash: keys.hash(entry)} }
	e = &expiry{handle: h, scope: s, keys: keys, cell: cell}
	e.table, err = keys.open(b, spec, until)
	if err == nil && !h.processingTime {
		e.later, err = openLaterLives(h, b, keys)
	}
	if err != nil {
		return nil, err
	}
	e.queue = newDeadlines(h, b, keys, e.table)

	clock := &s.eventClock
	if h.processingTime {
		clock = &s.processingClock
	}
	clock.expiries = append(clock.expiries, e)
	return e, nil
}

// now returns the time of the call in progress, on the expiry's clock.
func (e *expiry) now() operator.Timestamp {
	if e.handle.processingTime {
		return e.scope.now()
	}
	return e.scope.EventNow
}

// isLive reports whether the current life of an entry has not expired for the record in progress.
// An expired entry may still be in its table, because older records still see it.
func (e *expiry) isLive(entry unsafe.Pointer, hash uint64) bool {
	if deadlinesIn(e.queue).Next() > int64(e.now()) { // no entry has an earlier deadline than the queue
		return true
	}
	until := (*operator.Timestamp)(e.table.Get(entry, hash))
	return until == nil || *until > e.now()
}

// extend makes the current life of an entry last until the time at, or longer.
func (e *expiry) extend(entry unsafe.Pointer, hash uint64, at operator.Timestamp) {
	p, created := e.table.Update(entry, hash)
	until := (*operator.Timestamp)(p)
	if !created {
		*until = max(*until, at)
		return
	}
	*until = at
	e.push(e.queue, entry, hash, at)
}

// push adds an entry to a queue.
func (e *expiry) push(q deadlines, entry unsafe.Pointer, hash uint64, at operator.Timestamp) {
	if due := (state.Due{At: int64(at), Hash: hash}); deadlinesIn(q).Lists(due) {
		deadlinesIn(q).Push(due, e.keys.box(entry))
	}
}

// next returns a time that is not after any deadline, nor after the start of any later life.
func (e *expiry) next() operator.Timestamp {
	if e.later == nil {
		return operator.Timestamp(deadlinesIn(e.queue).Next())
	}
	return operator.Timestamp(min(deadlinesIn(e.queue).Next(), deadlinesIn(e.later.starts).Next()))
}

// expire removes the entries that have expired at the time now.
func (e *expiry) expire(now operator.Timestamp) {
	if e.later != nil {
		e.drain(e.later.starts, e.later.table, now, e.promote)
	}
	e.drain(e.queue, e.table, now, e.check)
}

// drain calls f for the deadlines of a table's queue up to the time now. It may also call f for
// later ones, which f must push again.
func (e *expiry) drain(q deadlines, of *state.Table, now operator.Timestamp, f func(*deadline, operator.Timestamp)) {
	deadlinesIn(q).Drain(int64(now), func(some []deadline) {
		hashes := e.ahead[:0]
		for i := range some {
			if d := &some[i]; d.At <= int64(now) || !of.HasEvicted() {
				hashes = append(hashes, d.Hash)
			}
		}
		of.Fetch(hashes)
		if e.scope.hasEvicted() || of.HasEvicted() {
			e.cell.fetch(hashes)
		}

		for i := range some {
			if d := &some[i]; d.At <= int64(now) || !of.HasEvicted() {
				f(d, now)
			} else { // a look at its entry now would mean a second read from the disk
				deadlinesIn(q).Push(d.Due, d.Item)
			}
		}
	})
}

// fetchOne requests the deadline of an entry, so that it is loaded while the caller waits for the
// entry itself.
func (e *expiry) fetchOne(hash uint64) {
	if e != nil && e.ahead[0] != hash {
		e.ahead[0] = hash
		if e.table.Len() > 0 {
			e.table.Fetch(e.ahead[:1])
		}
	}
}

// check removes the entry of a deadline from the queue if it has expired. If it was written again,
// its later deadline goes into the queue.
func (e *expiry) check(d *deadline, now operator.Timestamp) {
	entry := e.keys.In(&d.Item)
	until := (*operator.Timestamp)(e.table.Get(entry, d.Hash))
	switch {
	case until == nil: // the entry was deleted
	case *until > now:
		d.At = int64(*until)
		deadlinesIn(e.queue).Push(d.Due, d.Item)
	default:
		e.table.Delete(entry, d.Hash)
		e.cell.remove(entry, d.Hash)
	}
}

// present shows the deadlines with the entries of the handle's table. The receiver may be nil.
func (e *expiry) present(values *state.Table) {
	if e == nil {
		return
	}
	e.table.Presenter().Hidden = true
	values.Presenter().Expires = func(entry unsafe.Pointer, hash uint64) *int64 {
		if e.keys.sub != nil {
			hash = e.keys.hash(entry)
		}
		return (*int64)(e.table.Peek(entry, hash))
	}
}

// A life is the state of an entry between a write that found nothing and its expiry. With a TTL in
// event time an entry can have several lives at once, because records come in no order: one split
// or input may be read an hour ahead of another. If the entry had only one, a record from ahead
// would replace state that punctual records still need, and these would see state from their
// distant future.
//
// Invariants:
//   - The handle's own table has the current life. It began less than the TTL after the watermark,
//     so no record is too early for it, and it needs no start time.
//   - Other lives are in the table of [laterLives], in the order of their starts. The first becomes
//     the current life when the watermark reaches its start.
//   - A record sees the last life that began at or before its time, unless that has expired for it.
//     Otherwise it sees the next one if that begins within the TTL.
//   - A write changes the life that the record sees, or starts one. Only the watermark removes lives
//     that the record does not see.
//
// The struct has the memory layout of the stored type, whose slice has the handle's values.
type life struct {
	from, until operator.Timestamp
	values      raw.Slice // the one value of a Value or map entry, or the elements of a List
}

// laterLives stores the lives of entries that follow their current ones.
type laterLives struct {
	table  *state.Table // of slices of lives
	life   *raw.Type
	starts deadlines // has the start of each entry's first life, and outdated times
}

func openLaterLives(h *Handle, b *state.Backend, keys *entryKeys) (l *laterLives, err error) {
	at := reflect.TypeFor[operator.Timestamp]()
	stored := reflect.StructOf([]reflect.StructField{
		{Name: "From", Type: at}, {Name: "Until", Type: at}, {Name: "Values", Type: reflect.SliceOf(h.value)},
	})
	spec := h.valueTable("later lives")
	spec.name += "/later"
	spec.due = func(entry, lives unsafe.Pointer) state.Due {
		return state.Due{At: int64((*(*[]life)(lives))[0].from), Hash: keys.hash(entry)}
	}
	l = &laterLives{life: raw.TypeOf(stored)}
	if l.table, err = keys.open(b, spec, reflect.SliceOf(stored)); err != nil {
		return nil, err
	}
	l.starts = newDeadlines(h, b, keys, l.table)
	return l, nil
}

// of returns the later lives of an entry for reading. The receiver may be nil.
func (l *laterLives) of(entry unsafe.Pointer, hash uint64) []life {
	if l == nil || l.table.Len() == 0 {
		return nil
	}
	if p := l.table.Get(entry, hash); p != nil {
		return *(*[]life)(p)
	}
	return nil
}

// edit returns the later lives of an entry for writing.
func (l *laterLives) edit(entry unsafe.Pointer, hash uint64) []life {
	p, _ := l.table.Update(entry, hash)
	return *(*[]life)(p)
}

// insert adds an empty life at an index, and returns all lives for writing.
func (l *laterLives) insert(entry unsafe.Pointer, hash uint64, i int, x life) []life {
	p, _ := l.table.Update(entry, hash)
	l.life.Extend((*raw.Slice)(p))
	all := *(*[]life)(p)
	copy(all[i+1:], all[i:])
	all[i] = x
	return all
}

// remove removes the life at an index. It moves the earlier ones, which are usually fewer.
func (l *laterLives) remove(entry unsafe.Pointer, hash uint64, i int) {
	p, _ := l.table.Update(entry, hash)
	all := *(*[]life)(p)
	if len(all) == 1 {
		l.table.Delete(entry, hash)
		return
	}
	copy(all[1:], all[:i])
	all[0] = life{}
	*(*[]life)(p) = all[1:]
}

// firstAfter returns the index of the first life that begins after a time.
func firstAfter(all []life, at operator.Timestamp) int {
	return sort.Search(len(all), func(i int) bool { return all[i].from > at })
}

// Results of [expiry.find] that are no index of a later life.
const (
	currentLife = -1
	noLife      = -2
)

// find returns the life that the call in progress sees: an index into the entry's later lives,
// currentLife or noLife.
func (e *expiry) find(entry unsafe.Pointer, hash uint64, later []life) int {
	now := e.now()
	i := firstAfter(later, now)
	switch {
	case i > 0 && now < later[i-1].until:
		return i - 1
	case i == 0 && e.cell.has(entry, hash) && e.isLive(entry, hash):
		return currentLife
	case i < len(later) && later[i].from < now.Add(e.handle.ttl):
		return i
	}
	return noLife
}

// read returns the later life that the call in progress sees. If there is none, it reports whether
// the call may use the entry in the handle's table.
func (e *expiry) read(entry unsafe.Pointer, hash uint64) (_ *life, isCurrent bool) {
	if e == nil {
		return nil, true
	}
	later := e.later.of(entry, hash)
	if len(later) == 0 {
		return nil, e.isLive(entry, hash)
	}
	i := e.find(entry, hash, later)
	if i < 0 {
		return nil, i == currentLife
	}
	return &later[i], false
}

// write extends the life that the call in progress sees, or starts one. It returns the life, or nil
// for the current one. The caller then stores its value there.
func (e *expiry) write(entry unsafe.Pointer, hash uint64) *life {
	if e == nil {
		return nil
	}
	if e.later == nil { // processing time does not go back, so nothing needs an expired entry
		if !e.isLive(entry, hash) {
			e.cell.remove(entry, hash)
		}
		e.extend(entry, hash, e.now().Add(e.handle.ttl))
		return nil
	}

	now, later := e.now(), e.later.of(entry, hash)
	until, i := now.Add(e.handle.ttl), e.lifeToWrite(entry, hash, later)
	switch i {
	case currentLife:
		e.extend(entry, hash, until)
		return nil
	case noLife:
		i = firstAfter(later, now)
		later = e.later.insert(entry, hash, i, life{from: operator.MaxTimestamp, until: until})
	default:
		later = e.later.edit(entry, hash)
	}

	x := &later[i]
	isEarlier := now < x.from
	x.from, x.until = min(x.from, now), max(x.until, until)
	if isEarlier && i == 0 {
		e.push(e.later.starts, entry, hash, now)
	}
	return x
}

// lifeToWrite is like find, but returns currentLife also if the write may start that life.
func (e *expiry) lifeToWrite(entry unsafe.Pointer, hash uint64, later []life) int {
	s, now := e.scope, e.now()
	isNear := now < s.keyWatermark(s.previousWatermark).Add(e.handle.ttl)
	isFirst := len(later) == 0 || now < later[0].from
	switch {
	case len(later) == 0 && isNear && e.isLive(entry, hash):
		return currentLife
	case e.handle.versions && !(isNear && isFirst):
		if i := firstAfter(later, now) - 1; i >= 0 && later[i].from == now {
			return i
		}
		return noLife
	}

	i := e.find(entry, hash, later)
	if e.handle.versions && i >= 0 {
		return noLife
	}
	if i == noLife && isNear && isFirst && !e.cell.has(entry, hash) {
		return currentLife
	}
	return i
}

// clear removes the lives that the call in progress sees, so that it sees none afterwards.
func (e *expiry) clear(entry unsafe.Pointer, hash uint64) {
	for {
		i := currentLife
		if e.later != nil {
			i = e.find(entry, hash, e.later.of(entry, hash))
		}
		switch i {
		case noLife:
			return
		case currentLife:
			e.cell.remove(entry, hash)
			e.table.Delete(entry, hash)
			if len(e.later.of(entry, hash)) == 0 {
				return
			}
		default:
			e.later.remove(entry, hash, i)
		}
	}
}

// promote makes the later lives current that begin at the time now or earlier. They replace the
// lives before them.
func (e *expiry) promote(d *deadline, now operator.Timestamp) {
	entry := e.keys.In(&d.Item)
	for {
		later := e.later.of(entry, d.Hash)
		if len(later) == 0 {
			return
		}
		x := later[0]
		if x.from > now {
			d.At = int64(x.from)
			deadlinesIn(e.later.starts).Push(d.Due, d.Item)
			return
		}
		e.cell.adopt(entry, d.Hash, x.values)
		e.later.remove(entry, d.Hash, 0)
		e.extend(entry, d.Hash, x.until)
	}
}
