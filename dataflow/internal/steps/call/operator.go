// Package call has the operator of dataflow.Call and dataflow.CallBatch.
//
// The task puts records into calls, and workers make them. The task emits the results in the order
// in which it has started the calls. A barrier waits for all of them, so the operator has no state.
package call

import (
	"fmt"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// linger is the time for which a call that is not full waits for more records.
const linger = 5 * time.Millisecond

// A caller is the operator. Only its task uses it.
//
// Invariants:
//   - Each started call has a worker at once, so a barrier waits for one call, and for a second one
//     if records were still being collected.
//   - While fewer than Concurrency calls are held, nothing keeps the next one from starting.
type caller struct {
	cfg     *Config
	rt      *operator.Runtime
	workers *workers

	filling *call              // collects records; nil if there are none
	due     operator.Timestamp // when it starts even if it is not full
	held    []*call            // started and not emitted
	// earliest has the held calls that no later one precedes in event time, so its first call has the earliest record.
	earliest []*call
	free     []*call

	mostBytes int64
	sizer     *codec.Sizer // of records; nil if they point at nothing
	latency   time.Duration

	results, failures operator.UntypedOutlet
}

// New returns the operator of one subtask.
func New(cfg Config) operator.Operator {
	o := &caller{
		cfg: &cfg, workers: newWorkers(&cfg), mostBytes: cfg.heldBytes(), sizer: codec.SizerOf(cfg.In.Value.Reflect()),
		results: operator.NewUntypedOutlet(cfg.Results, 0),
	}
	if cfg.Failures != nil {
		o.failures = operator.NewUntypedOutlet(cfg.Failures, 1)
	}
	return o
}

func (o *caller) Open(rt *operator.Runtime) error {
	o.rt = rt
	o.workers.background, o.workers.count = rt.Background, rt.Count
	if rt.Trace != nil {
		o.cfg.traceAttempts(rt.Trace, rt.Step)
	}
	return nil
}

func (o *caller) Process(_ int, b operator.Batch, out operator.Outbox) error {
	in, value := o.cfg.In.Records(b), o.cfg.In.Value
	for i, at := range in.Times {
		record := value.At(in.Values, i)
		bytes := o.cfg.fixedBytes()
		if o.sizer != nil {
			bytes += int64(o.sizer.Of(record))
		}
		if o.filling != nil && o.filling.bytes+bytes > o.cfg.fullBytes() {
			if err := o.start(out); err != nil {
				return err
			}
		}
		o.add(record, at, bytes)
		if len(o.filling.times) == o.cfg.Size {
			if err := o.start(out); err != nil {
				return err
			}
		}
	}
	in.Release()
	if o.rt.Background == nil { // nothing would wake the operator
		return o.Barrier(out)
	}
	return o.emitReturned(out)
}

// add adds a record to the call that is being filled.
func (o *caller) add(record unsafe.Pointer, at operator.Timestamp, bytes int64) {
	if o.filling == nil {
		if n := len(o.free); n > 0 {
			o.filling, o.free = o.free[n-1], o.free[:n-1]
		} else {
			o.filling = new(call)
		}
		o.filling.earliest, o.filling.bytes = at, callBytes
		if o.cfg.Size > 1 {
			o.due = o.rt.Now().Add(linger)
		}
	}
	c := o.filling
	o.cfg.In.Value.Append(&c.records, record)
	c.times, c.earliest, c.bytes = append(c.times, at), min(c.earliest, at), c.bytes+bytes
}

// hasRoom reports whether another call may start.
func (o *caller) hasRoom() bool {
	held, most := len(o.held), o.cfg.Concurrency
	return held < most || o.workers.open() < most && held < reorder*most && o.workers.heldBytes.Load() < o.mostBytes
}

// start starts the call that is being filled, as soon as there is room.
func (o *caller) start(out operator.Outbox) error {
	if err := o.emitUntil(o.hasRoom, out); err != nil {
		return err
	}
	c := o.filling
	o.filling = nil
	for n := len(o.earliest); n > 0 && o.earliest[n-1].earliest >= c.earliest; n-- {
		o.earliest = o.earliest[:n-1]
	}
	o.earliest = append(o.earliest, c)
	o.held = append(o.held, c)
	o.workers.start(c)
	return nil
}

// emitUntil emits the results of calls as they return, until isDone reports true.
func (o *caller) emitUntil(isDone func() bool, out operator.Outbox) error {
	for !isDone() {
		if err := o.emitReturned(out); err != nil || isDone() {
			return err
		}
		if err := o.rt.Background.Await(o.workers.returned); err != nil {
			return err
		}
	}
	return nil
}

// canEmit reports whether the oldest call has returned.
func (o *caller) canEmit() bool { return len(o.held) > 0 && o.held[0].returned.Load() }

// emitReturned emits the results of the calls before the first open one.
func (o *caller) emitReturned(out operator.Outbox) error {
	for o.canEmit() {
		c := o.held[0]
		if err := o.emit(c, out); err != nil {
			return err
		}
		o.held = o.held[1:]
		if o.earliest[0] == c {
			o.earliest = o.earliest[1:]
		}
		o.observe(c.took)
		o.workers.clear(c)
		o.free = append(o.free, c)
	}
	if err := o.results.Flush(out); err != nil {
		return err
	}
	return o.failures.Flush(out)
}

// observe adds the time of a call to the mean, which follows about one round of calls.
func (o *caller) observe(took time.Duration) {
	if o.latency == 0 {
		o.latency = took
	}
	o.latency += (took - o.latency) / time.Duration(max(4, o.cfg.Concurrency))
}

// emit emits the results or the failures of a call.
func (o *caller) emit(c *call, out operator.Outbox) error {
	switch {
	case c.err == nil:
		for i, at := range c.times {
			if err := o.results.Put(o.cfg.Out.Value.At(c.results, i), at, out); err != nil {
				return err
			}
		}
		return nil
	case c.isFatal:
		return c.err
	case o.cfg.Failures == nil:
		return c.wrap(o.cfg.In.Value,
			fmt.Errorf("%w (to continue past such records, consume the step's second stream)", c.err))
	}

	o.rt.Count("failed", len(c.times))
	text := c.err.Error()
	if c.records.Len > 1 { // the failure of one record must not have the secrets of another
		text = operator.Conceal(c.err, c.all(o.cfg.In.Value)).Error()
	}
	for i, at := range c.times {
		failure, err := o.failures.Add(at, out)
		if err != nil {
			return err
		}
		o.cfg.In.Value.Copy(failure, o.cfg.In.Value.At(c.records, i))
		*(*string)(unsafe.Add(failure, errOffset(o.cfg.In.Value.Size()))) = text
	}
	return nil
}

// errOffset returns the offset of the field Err in an [operator.Failure], given the size of its record.
func errOffset(record uintptr) uintptr {
	const align = unsafe.Alignof("")
	return (record + align - 1) / align * align
}

// Barrier waits for all calls.
func (o *caller) Barrier(out operator.Outbox) error {
	if o.filling != nil {
		if err := o.start(out); err != nil {
			return err
		}
	}
	return o.emitUntil(func() bool { return len(o.held) == 0 }, out)
}

func (o *caller) Finish(out operator.Outbox) error { return o.Barrier(out) }

func (o *caller) Holds() operator.Timestamp {
	at := operator.MaxTimestamp
	if o.filling != nil {
		at = o.filling.earliest
	}
	if len(o.earliest) > 0 {
		at = min(at, o.earliest[0].earliest)
	}
	return at
}

// ExplainHold says why the operator holds the watermark back, and what to do about it.
func (o *caller) ExplainHold() (by, remedy string) {
	return "a call that has not returned", "a service that answers, or a shorter dataflow.Timeout"
}

// Next has no time for a call that lacks room. It goes on filling, and the return of another one wakes the task.
func (o *caller) Next() operator.Timestamp {
	switch {
	case o.canEmit():
		return operator.MinTimestamp
	case o.filling != nil && o.hasRoom():
		return o.due
	}
	return operator.MaxTimestamp
}

func (o *caller) Wake(now operator.Timestamp, out operator.Outbox) error {
	if err := o.emitReturned(out); err != nil || o.filling == nil || now < o.due || !o.hasRoom() {
		return err
	}
	return o.start(out)
}

func (o *caller) Load() operator.CallLoad {
	return operator.CallLoad{
		Concurrency: o.cfg.Concurrency, Size: o.cfg.Size, Latency: o.latency,
		Open: o.workers.open(), Silent: o.workers.silence(),
	}
}
