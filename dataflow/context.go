package dataflow

import (
	"log/slog"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Scope tells a handle which key's state to read or write. Pass the [Context] of the
// call in progress.
type Scope interface{ scope() *process.Scope }

// A Context gives a processor the key and the time of the record or timer that it
// handles, and takes its results. It is valid only during the call. Do not keep it or
// pass it to another goroutine.
type Context[K comparable, U any] struct {
	s   process.Scope
	key K
}

func (c *Context[K, U]) scope() *process.Scope { return &c.s }

// Key returns the key of the record or timer.
func (c *Context[K, U]) Key() K { return c.key }

// Time returns the event time of the record or timer, in UTC. Records emitted with
// [Context.Emit] get the same time. For a record without event time it is the earliest
// possible time. For timers see [TimerProcessor] and [ProcessingTimerProcessor].
func (c *Context[K, U]) Time() time.Time { return c.s.EventTime() }

// Now returns the processing time at the start of the call, in UTC.
func (c *Context[K, U]) Now() time.Time { return c.s.ProcessingTime() }

// Watermark returns the watermark in UTC: records with an earlier event time are late.
// With [InOrder] it is the time of the record or timer, unless that is late.
func (c *Context[K, U]) Watermark() time.Time { return c.s.WatermarkTime() }

// AtEnd reports whether the input has ended and the remaining timers are firing.
func (c *Context[K, U]) AtEnd() bool { return c.s.Ended }

// Count adds n to a counter of the step. Metrics show it under the step's name.
func (c *Context[K, U]) Count(name string, n int) { c.s.Count(name, n) }

// Logger returns the log of the flow. Its entries have the attributes flow, step and
// subtask. After a failure, records are processed and logged again.
func (c *Context[K, U]) Logger() *slog.Logger { return c.s.Log }

// Emit emits a record with the event time [Context.Time]. From a timer, the record is
// always on time for the steps that follow. From Process, it is on time if the record
// that Process handles is. A processor that keeps records and emits them later gives them
// the time of the record or timer that it handles then.
func (c *Context[K, U]) Emit(u U) { c.emit(u, c.s.At) }

// EmitAt emits a record with the given event time. If that time is before the watermark,
// the record is late for the steps that follow.
//
// Processing-time timers hold the watermark back: until a timer has fired, the steps that
// follow see no later watermark than the event time at which it was set. So a processor
// can keep records, set a processing-time timer for each, and emit the records with their
// own times when the timers fire, and none of them is late.
func (c *Context[K, U]) EmitAt(u U, at time.Time) { c.emit(u, operator.TimestampOf(at)) }

func (c *Context[K, U]) emit(u U, at operator.Timestamp) {
	if c.s.PrepareEmit() {
		*(*U)(c.s.AddRecord(at, unsafe.Sizeof(u))) = u
	}
}

// SetTimer sets a timer of the key for the event time at. OnTimer is called when the
// watermark reaches that time, or right after this call if it has already.
//
// A key has at most one timer for each time, so setting a timer again changes nothing.
// Timers are state and survive failures. They fire in order of their times; timers with
// the same time fire in the order in which they were set.
//
// If [Context.AtEnd] is true and [Context.Time] is past the last watermark before the
// end, the timer is dropped and counted as "timers dropped".
func (c *Context[K, U]) SetTimer(at time.Time) { c.s.SetEventTimer(at) }

// DeleteTimer deletes the key's timer for the event time at, if it has not fired.
func (c *Context[K, U]) DeleteTimer(at time.Time) { c.s.DeleteEventTimer(at) }

// SetProcessingTimer sets a timer of the key for the processing time at.
// OnProcessingTimer is called at that time or soon after. Setting the timer again with an
// earlier event time makes it hold the watermark back at the earlier one. Otherwise it is
// like [Context.SetTimer].
func (c *Context[K, U]) SetProcessingTimer(at time.Time) { c.s.SetProcessingTimer(at) }

// DeleteProcessingTimer deletes the key's timer for the processing time at, if it has not
// fired.
func (c *Context[K, U]) DeleteProcessingTimer(at time.Time) { c.s.DeleteProcessingTimer(at) }
