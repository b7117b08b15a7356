package process

import (
	"reflect"
	"unsafe"

	stored "github.com/flyball-stream/flyball/dataflow/internal/stored"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// clock holds the timers and the expiring state of one step, for either event time or
// processing time.
type clock struct {
	timers   timers
	handled  bool // whether the processor has a method for the timers
	expiries []*expiry
}

// expire removes the entries that have expired at the time now.
func (c *clock) expire(now operator.Timestamp) {
	for _, e := range c.expiries {
		if e.next() <= now {
			e.expire(now)
		}
	}
}

// next returns the time of the next timer or expiry.
func (c *clock) next() operator.Timestamp {
	at := c.timers.next()
	for _, e := range c.expiries {
		at = min(at, e.next())
	}
	return at
}

// A timer is an item of the queue of timers: its time, its sequence number in the order of
// setting, and its key with the hash.
type timer = state.Timed[key]

// A hold is a timer that holds the watermark back until it has fired. It is due at the event
// time at which it was set.
type hold struct {
	key key
	at  int64 // of the timer
}

// setting is the stored value of a timer: its sequence number and, for processing time,
// the event time at which it was set. The key of the entry has the rest.
type setting = stored.Setting

// timers holds the timers of one clock: a table of those that are set, by key and time,
// and queues whose items may be outdated.
type timers struct {
	// table is nil if the processor has no method for the timers. Then it can set none,
	// and a checkpoint that contains timers is refused.
	table *state.Table // of setting
	keys  *entryKeys
	queue timeIndex // of timers
	holds timeIndex // for processing time, whose timers the watermark waits for
	// deferred holds timers that are due but wait for the next call; see popDue.
	deferred []timer
	// repeats counts, by sequence number, the timers in a row that each set the next one without
	// advancing in time. Context.SetTimer refuses the next one when there are too many.
	repeats map[uint64]int
	seq     uint64 // see nextSeq
	fired   int    // see fetch
}

func (t *timers) open(s *Scope, b *state.Backend, name string, processingTime bool) (err error) {
	spec := tableSpec{
		name: name, group: name, meaning: append(kindProperty("timers"), clockProperty(processingTime)), due: t.due,
	}
	if t.keys, err = numberedKeys[operator.Timestamp](s.keys); err != nil {
		return err
	}
	if t.table, err = t.keys.open(b, spec, reflect.TypeFor[setting]()); err != nil {
		return err
	}

	t.repeats, t.table.Presenter().Items = map[uint64]int{}, presentTimer
	queue := state.IndexSpec[key]{
		Table: t.table, Item: func(entry, _ unsafe.Pointer) key { return t.keys.streamKey(entry).clone() },
	}
	if processingTime {
		queue.Due = t.due // no horizon: a deferred timer would come up again and again
		t.holds = state.NewTimeIndex(b, state.IndexSpec[hold]{Table: t.table, Due: t.heldAt, Item: t.holdOf})
	}
	t.queue = state.NewTimeIndex(b, queue)
	return nil
}

// due returns the position of an entry in the queue.
func (t *timers) due(entry, set unsafe.Pointer) state.Due {
	hash := t.keys.stream.hash(t.keys.streamKey(entry))
	return state.Due{At: *(*int64)(entry), Order: (*setting)(set).Seq, Hash: hash}
}

// heldAt returns the position of an entry among the holds.
func (t *timers) heldAt(entry, set unsafe.Pointer) state.Due {
	due := t.due(entry, set)
	due.At = int64((*setting)(set).Held)
	return due
}

func (t *timers) holdOf(entry, _ unsafe.Pointer) hold {
	return hold{t.keys.streamKey(entry).clone(), *(*int64)(entry)}
}

// entry returns the key and the hash of the entry for a timer of k.
func (t *timers) entry(k *key, hash uint64, at int64) (unsafe.Pointer, uint64) {
	return t.keys.of(k, unsafe.Pointer(&at)), state.SubHash(hash, uint64(at))
}

// nextSeq returns the sequence number of the next timer.
func (t *timers) nextSeq() uint64 {
	if t.table != nil {
		t.seq = max(t.seq, timersIn(t.queue).NextOrder())
	}
	return t.seq
}

// set adds a timer for the current key. If there is one already, it only makes sure that
// the timer holds the watermark back at the current event time or earlier.
func (t *timers) set(s *Scope, at operator.Timestamp, repeats int) {
	entry, hash := t.entry(&s.key, s.hash, int64(at))
	old := (*setting)(t.table.Get(entry, hash))
	if old != nil && (t.holds == nil || old.Held <= s.EventNow) {
		return
	}
	value, created := t.table.Update(entry, hash)
	stored := (*setting)(value)
	if created {
		stored.Seq = t.nextSeq()
		t.seq++
	}

	due := state.Due{At: int64(at), Order: stored.Seq, Hash: s.hash}
	if repeats > 0 {
		t.repeats[due.Order] = repeats
	}
	if !timersIn(t.queue).Lists(due) {
		return
	}
	k := s.key.clone()
	if t.holds != nil {
		stored.Held = s.EventNow
		holdsIn(t.holds).Push(state.Due{At: int64(s.EventNow), Order: due.Order, Hash: s.hash}, hold{k, due.At})
	}
	if created {
		timersIn(t.queue).Push(due, k)
	}
}

func (t *timers) delete(s *Scope, at operator.Timestamp) {
	if t.table == nil {
		return
	}
	t.table.Delete(t.entry(&s.key, s.hash, int64(at)))
}

// find returns the table entry of a queued timer, or nil if the timer has fired or was
// deleted.
func (t *timers) find(k *key, due state.Due) *setting {
	set := (*setting)(t.table.Get(t.entry(k, due.Hash, due.At)))
	if set == nil || set.Seq != due.Order {
		return nil
	}
	return set
}

// next returns the time of the earliest timer. It drops outdated items from the queue.
func (t *timers) next() operator.Timestamp {
	if t.table == nil {
		return operator.MaxTimestamp
	}
	for x := timersIn(t.queue).First(); x != nil; x = timersIn(t.queue).First() {
		if t.find(&x.Item, x.Due) != nil {
			return operator.Timestamp(x.At)
		}
		timersIn(t.queue).Pop(x.At)
	}
	return operator.MaxTimestamp
}

// earliestHold returns the earliest event time at which a timer holds the watermark back.
// It drops outdated items from the holds.
func (t *timers) earliestHold() operator.Timestamp {
	if t.holds == nil {
		return operator.MaxTimestamp
	}
	for x := holdsIn(t.holds).First(); x != nil; x = holdsIn(t.holds).First() {
		if t.find(&x.Item.key, state.Due{At: x.Item.at, Order: x.Order, Hash: x.Hash}) != nil {
			return operator.Timestamp(x.At)
		}
		holdsIn(t.holds).Pop(x.At)
	}
	return operator.MaxTimestamp
}

// isDue reports whether the queue may have a timer for the time upto or earlier.
func (t *timers) isDue(upto operator.Timestamp) bool {
	return t.table != nil && timersIn(t.queue).IsDue(int64(upto))
}

// popDue removes and returns the earliest timer that is due at the time upto and has a
// sequence number below seq, with the event time that it holds. Due timers with a later
// number are set aside until requeueDeferred.
func (t *timers) popDue(upto operator.Timestamp, seq uint64) (first timer, held operator.Timestamp, ok bool) {
	for t.isDue(upto) {
		if first, ok = timersIn(t.queue).Pop(int64(upto)); !ok {
			break
		}
		set := t.find(&first.Item, first.Due)
		switch {
		case set == nil: // it was deleted
		case first.Order >= seq:
			t.deferred = append(t.deferred, first)
		default:
			held = set.Held
			t.table.Delete(t.entry(&first.Item, first.Hash, first.At))
			return first, held, true
		}
	}
	return first, 0, false
}

// requeueDeferred puts the timers that popDue has set aside back into the queue.
func (t *timers) requeueDeferred() {
	for _, x := range t.deferred {
		timersIn(t.queue).Push(x.Due, x.Item)
	}
	t.deferred = t.deferred[:0]
}

// takeRepeats returns and forgets the repeats of a timer that fires.
func (t *timers) takeRepeats(seq uint64) int {
	if len(t.repeats) == 0 {
		return 0
	}
	n := t.repeats[seq]
	delete(t.repeats, seq)
	return n
}

// fetch is called before each timer fires. Now and then it requests the entries of the next
// timers and the state of their keys, if some of these may be on the disk.
func (t *timers) fetch(s *Scope, upto operator.Timestamp) {
	t.fired++
	if t.fired%(state.LocateSize/2) != 0 || !t.table.HasEvicted() && !s.hasEvicted() {
		return
	}
	var keys, entries [state.LocateSize]uint64
	n := 0
	for x := range timersIn(t.queue).Upcoming(int64(upto), state.LocateSize) {
		keys[n], entries[n] = x.Hash, state.SubHash(x.Hash, uint64(x.At))
		n++
	}
	t.table.Fetch(entries[:n])
	s.fetch(keys[:n])
}

// presentTimer shows a timer as its time.
func presentTimer(entry, _ reflect.Value, yield func(state.Item)) {
	yield(state.Item{At: new(entry.Field(0).Int())})
}
