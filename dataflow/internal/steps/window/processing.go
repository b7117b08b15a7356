package window

import (
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A windower is an operator that aggregates windows of event time.
type windower interface {
	operator.Operator
	operator.Watermarker
	operator.Opener
	operator.Stateful
	Derives() bool
	// next returns the earliest event time at which the operator has something to do, or MaxTimestamp.
	next() operator.Timestamp
}

// processing turns an operator on windows of event time into one on windows of processing time. Records get the current
// time of the clock as event time, and the clock is the watermark.
//
// Windows that have fired are deleted from the state, except for panes that later sliding windows need. A restore
// must not fire the earlier windows of these panes again. So the state has, for each key group, the time of the clock
// when a window of the group last fired. It is kept by group, because subtasks fire independently, and a restore may
// give the groups of several subtasks to one.
type processing struct {
	inner              windower
	hash               func(key unsafe.Pointer) uint64
	panes              operator.View // of the results
	meaning            []state.Property
	groups             int // key groups of the flow
	rt                 *operator.Runtime
	firedTable         *state.Keyed[int, operator.Timestamp] // stores fired
	fired              []operator.Timestamp                  // clock when a window last fired, by key group
	firedBeforeRestore []operator.Timestamp                  // fired at the restore; nil after the next firing
	clock              operator.Timestamp                    // the last time of the clock, which must not go back
	doneUntil          operator.Timestamp                    // the watermark of inner
	// watermark is that of event time. Results have no earlier event time: no record is late for this step, so no
	// result must be late for the steps downstream.
	watermark operator.Timestamp
	ended     bool
}

func (o *processing) OpenState(b *state.Backend) error {
	if err := o.openFired(b); err != nil {
		return err
	}
	return o.inner.OpenState(b)
}

func (o *processing) openFired(b *state.Backend) (err error) {
	o.groups = b.Groups()
	o.firedTable, err = state.Open(b, state.Spec[int, operator.Timestamp]{
		Name: "fired", Hash: o.groupHash, Meaning: o.meaning, Group: "windows",
	})
	if err == nil {
		o.firedTable.Table().Presenter().Hidden = true
	}
	return err
}

func (o *processing) Open(rt *operator.Runtime) error {
	o.rt, o.watermark, o.ended = rt, rt.Watermark, rt.Watermark == operator.MaxTimestamp
	if err := o.openFired(rt.State); err != nil {
		return err
	}
	o.fired, o.clock, o.doneUntil = o.neverFired(), operator.MinTimestamp, operator.MinTimestamp
	rt.State.Derive(state.Derivation{Add: o.addFired, Remove: o.removeFired})

	inner := *rt
	inner.Watermark, inner.Groups = operator.MinTimestamp, nil
	return o.inner.Open(&inner)
}

// neverFired returns the times of key groups of which no window has fired.
func (o *processing) neverFired() []operator.Timestamp {
	return slices.Repeat([]operator.Timestamp{operator.MinTimestamp}, o.groups)
}

// addFired reads from the state when windows of some key groups have last fired.
func (o *processing) addFired(groups []int) {
	o.firedTable.RangeGroups(groups, func(group int, at *operator.Timestamp) bool {
		if o.firedBeforeRestore == nil {
			o.firedBeforeRestore = o.neverFired()
		}
		o.fired[group], o.firedBeforeRestore[group] = *at, *at
		o.clock = max(o.clock, *at)
		return true
	})
}

// removeFired forgets when windows of some key groups have fired.
func (o *processing) removeFired(groups []int, _ func(hash uint64) bool) {
	for _, g := range groups {
		o.fired[g] = operator.MinTimestamp
		if o.firedBeforeRestore != nil {
			o.firedBeforeRestore[g] = operator.MinTimestamp
		}
	}
}

// Derives reports that the operator reads all entries of the key groups that it gets; see [operator.Derives].
func (o *processing) Derives() bool { return o.inner.Derives() }

// DoneUntil returns the time of the clock up to which all windows count as fired. Key groups that join the operator
// must have no such window that has yet to fire.
func (o *processing) DoneUntil() operator.Timestamp { return o.doneUntil }

// groupHash returns the lowest hash of a key group.
func (o *processing) groupHash(group int) uint64 { return state.LowestHash(group, uint64(o.groups)) }

// Process fires the windows that have ended and then adds the records to the windows of the current time.
func (o *processing) Process(port int, b operator.Batch, out operator.Outbox) error {
	if err := o.Wake(o.rt.Now(), out); err != nil {
		return err
	}
	times := b.Stamps()
	for i := range times {
		times[i] = o.clock
	}
	return o.inner.Process(port, b, out)
}

// Watermark fires all windows at the end of the input. Until then the watermark only limits the event times of results.
func (o *processing) Watermark(at operator.Timestamp, out operator.Outbox) error {
	if at != operator.MaxTimestamp {
		o.watermark = at
		return nil
	}
	o.ended = true
	return o.fire(at, out)
}

// Holds returns the event time of the next result. It is never before the watermark, but it keeps event time from
// passing the result while the input is idle.
func (o *processing) Holds() operator.Timestamp {
	next := o.Next()
	if next == operator.MaxTimestamp {
		return next
	}
	return max(next.Add(-1), o.watermark)
}

// Next returns when the first window ends.
func (o *processing) Next() operator.Timestamp {
	if o.ended {
		return operator.MaxTimestamp
	}
	return o.inner.next()
}

// Wake fires the windows that have ended. If the clock was set back, time stands still until the clock has caught up,
// because a window that has fired must accept no records.
func (o *processing) Wake(now operator.Timestamp, out operator.Outbox) error {
	o.clock = max(o.clock, now)
	if o.Next() > o.clock {
		return nil
	}
	return o.fire(o.clock, out)
}

func (o *processing) fire(upto operator.Timestamp, out operator.Outbox) error {
	o.doneUntil = upto
	err := o.inner.Watermark(upto, &resultFilter{o, out})
	o.firedBeforeRestore = nil // the clock has passed all times in it
	return err
}

// resultFilter passes results on, except for those of windows that had fired before a restore, and stores when the
// windows of each key group have fired.
type resultFilter struct {
	*processing
	to operator.Outbox
}

func (f *resultFilter) Emit(port int, b operator.Batch) error {
	if port != 0 {
		return f.to.Emit(port, b)
	}
	panes, t, n := f.panes.Records(b), f.panes.Value, 0
	for i, at := range panes.Times {
		if p := t.At(panes.Values, i); f.markFired(f.hash(p), at) { // a pane begins with its key
			t.Copy(t.At(panes.Values, n), p)
			panes.Times[n] = max(at, f.watermark)
			n++
		}
	}
	t.Truncate(&panes.Values, n)
	panes.Times = panes.Times[:n]

	if n == 0 {
		panes.Release()
		return nil
	}
	return f.to.Emit(port, b)
}

// markFired stores that a window of a key fires. It returns false if the window had fired before the restore already.
// Last is the window's last instant.
func (f *resultFilter) markFired(hash uint64, last operator.Timestamp) bool {
	group := state.GroupOf(hash, uint64(f.groups))
	if f.fired[group] != f.clock {
		f.fired[group] = f.clock
		at, _ := f.firedTable.Update(group, f.groupHash(group))
		*at = f.clock
	}
	return f.firedBeforeRestore == nil || last >= f.firedBeforeRestore[group]
}
