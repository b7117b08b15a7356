// Package process runs processors: code that handles one record or timer of a key at a time, with state for each key.
// Package dataflow wraps it in the types that users see. Its API has no type parameters, so it is compiled once.
//
// An [Operator] runs the processor of one subtask, and describes each call in a [Scope]. The state is in cells, which
// the handles of package dataflow point to: [ValueCell], [ListCell] and [MapCell].
//
// The files asof.go, fold.go, joinside.go, over.go, rank.go, regroup.go and upsert.go have the parts of those verbs
// that need no types.
package process

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/render"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// An Operator runs the processor of one subtask. It has the processor's state and timers, and passes records
// to its functions one by one.
type Operator struct {
	s       *Scope           // of the context
	User    any              // the typed processor, or nil
	inputs  []processorInput // by port
	hash    func(key unsafe.Pointer) uint64
	pool    operator.Shape // of the results
	scratch []byte
	states  []stateOpener
	sorter  *sorter // nil without InOrder

	onTimer, onProcessingTimer func(at time.Time) error
}

// A processorInput is an input port with the user's method for its records.
type processorInput struct {
	operator.View
	process func(record unsafe.Pointer) error
	// afterPeers, if not nil, gets each record of a sorted step with one input again, when process has
	// had all records of the same event time. It does not get late records.
	afterPeers func(record unsafe.Pointer) error
}

// firing describes a timer in the text of an error.
type firing struct {
	Key   any
	Timer time.Time
}

// A secretFiring is a firing in a step whose records have secrets. The key may be one, and no record is there to tell.
type secretFiring struct {
	Key   any `flyball:"secret"`
	Timer time.Time
}

// firingOf describes the timer of the present key.
func (m *Operator) firingOf(setFor time.Time) any {
	f := firing{m.s.keys.Value(m.s.typedKey), setFor}
	if slices.ContainsFunc(m.inputs, func(in processorInput) bool { return render.HasSecret(in.Value.Reflect()) }) {
		return secretFiring(f)
	}
	return f
}

// New returns an operator without inputs, which emits batches of a pool. It describes each call in s, and
// copies the key of the call to key. Its state is that of the handles in user, which may be nil.
func New(
	s *Scope, key unsafe.Pointer, hash func(key unsafe.Pointer) uint64, pool operator.Shape, user any,
) *Operator {
	s.typedKey, s.to = key, operator.NewUntypedOutlet(pool, 0)
	m := &Operator{s: s, User: user, hash: hash, pool: pool}
	cells, _ := findHandles(user) // CheckHandles has reported the mistakes
	for _, c := range cells {
		m.states = append(m.states, c)
	}
	return m
}

// Configure applies what the flow has declared for the step.
func (m *Operator) Configure(p *Config) {
	m.sorter, m.s.outputs = newSorter(p), nil
	for _, o := range p.Outputs {
		m.s.outputs = append(m.s.outputs, sideOutlet{o, operator.NewUntypedOutlet(o.Pool, o.Port)})
	}
}

// HandleTimers sets the function for event-time timers.
//
//go:noinline
func (m *Operator) HandleTimers(f func(at time.Time) error) {
	m.s.eventClock.handled, m.onTimer = true, f
}

// HandleProcessingTimers sets the function for processing-time timers.
//
//go:noinline
func (m *Operator) HandleProcessingTimers(f func(at time.Time) error) {
	m.s.processingClock.handled, m.onProcessingTimer = true, f
}

// AddInput adds the next input port. Its batches have the type of the nil pointer batch.
//
//go:noinline
func (m *Operator) AddInput(batch operator.Batch, process func(record unsafe.Pointer) error) {
	m.inputs = append(m.inputs, processorInput{View: operator.ViewOf(batch), process: process})
}

// OpenState opens the tables of the timers that the processor can set, and binds the
// handles.
func (m *Operator) OpenState(b *state.Backend) error {
	keys, err := newKeySpace(m.inputs[0].Key.Reflect(), m.hash)
	if err != nil {
		return err
	}
	s := m.s
	s.setKeys(keys)

	if s.eventClock.handled {
		if err := s.eventClock.timers.open(s, b, "timers/event", false); err != nil {
			return err
		}
	}
	if s.processingClock.handled {
		if err := s.processingClock.timers.open(s, b, "timers/processing", true); err != nil {
			return err
		}
	}

	for _, h := range m.states {
		if err := h.bind(s, b); err != nil {
			return err
		}
	}
	return m.sorter.open(b, m.inputs)
}

// Open implements [operator.Opener].
func (m *Operator) Open(rt *operator.Runtime) error {
	s := m.s
	s.step, s.now, s.watermark = rt.Step, rt.Now, rt.Watermark
	s.previousWatermark, s.groups = rt.Watermark, rt.Groups
	s.Ended = rt.Watermark == operator.MaxTimestamp
	if s.stopped = rt.Stopped; s.stopped == nil {
		s.stopped = func() error { return nil }
	}

	s.leaveOut = rt.LeaveOut
	s.Count, s.Log = rt.Count, cmp.Or(rt.Log, slog.New(slog.DiscardHandler))
	if o, ok := m.User.(operator.Opener); ok {
		if err := o.Open(rt); err != nil {
			return err
		}
	}

	if err := m.OpenState(rt.State); err != nil {
		return err
	}
	for _, h := range m.states {
		if store, ok := h.(dueStore); ok {
			if values, dueOf := store.dueValues(); dueOf != nil {
				return s.advanceTimers(values, dueOf)
			}
		}
	}
	return nil
}

// Derives reports whether the processor may have timers, deadlines, held records or the index of a
// map; see [operator.Derives].
func (m *Operator) Derives() bool {
	derives := func(c *clock) bool { return c.handled || len(c.expiries) > 0 }
	if m.sorter != nil {
		return true
	}
	isMap := func(h stateOpener) bool {
		_, ok := h.(*MapCell)
		return ok
	}
	return derives(&m.s.eventClock) || derives(&m.s.processingClock) || slices.ContainsFunc(m.states, isMap)
}

// startCall is called first in each call of the engine. It sets the receiver of results and
// removes the state that has expired in processing time.
func (m *Operator) startCall(out operator.Outbox) {
	m.s.out = out
	if s := m.s; len(s.processingClock.expiries) > 0 {
		s.processingClock.expire(s.now())
	}
}

// enterRecord sets the key and the time of the record in progress.
func (m *Operator) enterRecord(key unsafe.Pointer, hash uint64, at operator.Timestamp) (err error) {
	s := m.s
	s.hash, s.At = hash, at
	s.EventNow = max(at, s.keyWatermark(s.watermark))
	if s.keys.form == wordForm && s.keys.Size() == 8 { // the most frequent keys need no call
		*(*uint64)(s.typedKey), *(*uint64)(s.entry) = *(*uint64)(key), *(*uint64)(key)
		return nil
	}
	if s.keys.isString {
		*(*string)(s.typedKey), *(*string)(s.entry) = *(*string)(key), *(*string)(key)
		return nil
	}
	s.keys.Copy(s.typedKey, key)
	if s.keys.isDirect() {
		s.keys.Copy(s.entry, key)
		return nil
	}
	m.scratch, err = s.keys.erase(&s.key, key, m.scratch[:0])
	return err
}

// callError returns the error of a call of the user's code: err, or the first error that
// a method without an error result has recorded.
func (m *Operator) callError(err error) error {
	if err == nil {
		err = m.s.err
	}
	return err
}

// Process passes the records of a batch to the user's processor and emits the results.
func (m *Operator) Process(port int, b operator.Batch, out operator.Outbox) error {
	m.startCall(out)
	input := &m.inputs[port]
	var err error
	if m.sorter != nil && m.sorter.inputs[port] != nil {
		err = m.hold(m.sorter.inputs[port], input.Keyed(b))
	} else {
		err = m.apply(input, input.Keyed(b))
	}
	if err != nil {
		return err
	}
	b.Release()
	return m.s.flush()
}

// recordsAhead is the number of records that are requested from memory at a time. A batch has usually left the CPU's
// caches while it waited in its channel.
const recordsAhead = 8

// apply processes the records of a batch. After each record, it fires the event-time timers that
// the record has set and that are already due.
func (m *Operator) apply(input *processorInput, in *operator.UntypedKeyed) (err error) {
	i, s := 0, m.s
	defer operator.GuardUntyped(&err, &i, input.Value, &in.Values)
	for ; i < len(in.Times); i++ {
		if i%state.LocateSize == 0 {
			s.fetch(in.Hashes[i:])
		}
		if i%recordsAhead == 0 && i+2*recordsAhead <= len(in.Times) {
			codec.Touch(input.Value.At(in.Values, i+recordsAhead), recordsAhead*input.Value.Size())
		}
		record := input.Value.At(in.Values, i)
		err := m.enterRecord(input.Key.At(in.Keys, i), in.Hashes[i], in.Times[i])
		if err == nil {
			err = m.callError(input.process(record))
		}

		switch {
		case s.outErr != nil:
			return s.outErr
		case err != nil:
			return errorAt(input.Value.Value(record), err)
		case !s.eventClock.timers.isDue(s.watermark):
			continue
		}
		if err := m.fireEvent(s.watermark); err != nil {
			return err
		}
	}
	return nil
}

// Watermark fires the event-time timers that are due at the watermark and removes expired
// state. Before that it processes the held records that the watermark has passed, and at the end
// of the input it fires all processing-time timers.
func (m *Operator) Watermark(at operator.Timestamp, out operator.Outbox) error {
	m.startCall(out)
	s := m.s
	if at == operator.MaxTimestamp {
		s.finalWatermark = s.watermark
	}
	if m.sorter != nil {
		if err := m.release(at); err != nil {
			return err
		}
	}
	if at == operator.MaxTimestamp {
		s.Ended = true // no new processing-time timers are accepted
		if err := m.fireProcessing(at); err != nil {
			return err
		}
	}

	s.watermark = at
	if err := m.fireEvent(at); err != nil {
		return err
	}

	s.watermark, s.previousWatermark, s.groups = at, at, s.groups.Later(at)
	if at != operator.MaxTimestamp { // at the end of the input nothing reads the state any more
		s.eventClock.expire(at)
	}
	return m.s.flush()
}

// fireEvent fires the event-time timers up to a time. Before each timer, it removes the
// state that has expired by then.
func (m *Operator) fireEvent(upto operator.Timestamp) error {
	s, event := m.s, &m.s.eventClock
	for event.timers.isDue(upto) {
		event.timers.fetch(s, upto)
		t, _, ok := event.timers.popDue(upto, math.MaxUint64)
		if !ok {
			break
		}
		if err := s.stopped(); err != nil {
			return err
		}

		at := operator.Timestamp(t.At)
		if m.sorter != nil {
			m.sorter.enter(s, at, t.Hash)
		}
		event.expire(at)
		s.isFiring, s.firingAt, s.repeats = true, at, event.timers.takeRepeats(t.Order)
		err := m.fire(t, max(at, s.previousWatermark), m.onTimer)
		s.isFiring = false
		if err != nil {
			return err
		}
	}
	clear(event.timers.repeats) // of deleted timers
	return nil
}

// fireProcessing fires the processing-time timers that are due at the time upto. Timers
// that are set meanwhile wait for the next call, so that a timer that sets itself again
// does not keep the task from its input.
func (m *Operator) fireProcessing(upto operator.Timestamp) error {
	wall := &m.s.processingClock
	defer wall.timers.requeueDeferred()
	for firstNew := wall.timers.nextSeq(); ; {
		t, setAt, ok := wall.timers.popDue(upto, firstNew)
		if !ok {
			return nil
		}
		if err := m.s.stopped(); err != nil {
			return err
		}

		wall.timers.fetch(m.s, upto)
		if err := m.fire(t, setAt, m.onProcessingTimer); err != nil {
			return err
		}
		if err := m.fireEvent(m.s.watermark); err != nil {
			return err
		}
	}
}

// fire calls the processor's method f for a timer, with the event time at.
func (m *Operator) fire(t timer, at operator.Timestamp, f func(time.Time) error) (err error) {
	s := m.s
	s.key, s.hash, s.At = t.Item, t.Hash, at
	s.EventNow = max(at, s.keyWatermark(s.previousWatermark))
	if err = s.keys.restore(s.typedKey, t.Item); err != nil {
		return err
	}

	setFor := operator.Timestamp(t.At).Time()
	defer operator.GuardRecord(&err, func() any { return m.firingOf(setFor) })
	err = m.callError(f(setFor))
	if s.outErr != nil {
		return s.outErr
	}
	if err != nil {
		firing := m.firingOf(setFor)
		return fmt.Errorf("timer %s: %w", operator.Describe(firing), operator.Conceal(err, firing))
	}
	return nil
}

// Holds returns the earliest event time at which a pending processing-time timer was set.
func (m *Operator) Holds() operator.Timestamp {
	return m.s.processingClock.timers.earliestHold()
}

// ExplainHold says why the operator holds the watermark back, and what to do about it.
func (m *Operator) ExplainHold() (by, remedy string) {
	return "a processing timer that has not fired", "an event-time timer (SetTimer) in place of SetProcessingTimer, " +
		"or dataflow.ProcessingTTL to expire state; timers that are set stay until DeleteProcessingTimer"
}

// Next returns the time of the next processing-time timer or expiry.
func (m *Operator) Next() operator.Timestamp { return m.s.processingClock.next() }

// NextEventTimer returns the time of the next event-time timer.
func (m *Operator) NextEventTimer() operator.Timestamp { return m.s.eventClock.timers.next() }

// Wake fires the processing-time timers that are due.
func (m *Operator) Wake(now operator.Timestamp, out operator.Outbox) error {
	m.startCall(out)
	if err := m.fireProcessing(now); err != nil {
		return err
	}
	return m.s.flush()
}

// A Config is what the flow declares for the step of a processor.
type Config struct {
	Held      []bool    // by input port: whether records wait for the watermark; see InOrder
	Outputs   []Output  // see OutputOf
	RowHashes []RowHash // by input port, if the step makes a table of others
}

// Holds reports whether the records of an input wait for the watermark.
func (p *Config) Holds(port int) bool { return p.Held != nil && p.Held[port] }
