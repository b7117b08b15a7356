package process

import (
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// Scope is the part of a dataflow.Context that does not depend on its types. Handles and timers
// use it.
type Scope struct {
	step     string
	keys     *keySpace
	whole    *entryKeys // of the tables with one entry for each key; see entry and fetch
	Count    func(name string, n int)
	leaveOut func(counter string, n int, remedy string)

	// The key and the time of the record or timer in progress.
	key      key            // its memory is reused for the next record
	typedKey unsafe.Pointer // the same in its own type
	entry    unsafe.Pointer // its entry in the tables of whole, which points into key
	hash     uint64
	At       operator.Timestamp
	EventNow operator.Timestamp // at, or the watermark if at is late; a TTL counts from it

	watermark         operator.Timestamp
	groups            *operator.GroupTimes // key groups whose watermark is ahead
	previousWatermark operator.Timestamp   // before the engine's call in progress
	finalWatermark    operator.Timestamp   // the last one before the end of the input

	// If isFiring, the method of an event-time timer is running; see timers.repeats.
	isFiring bool
	firingAt operator.Timestamp
	repeats  int

	now             func() operator.Timestamp
	stopped         func() error // see operator.Runtime
	eventClock      clock
	processingClock clock
	Ended           bool  // the input has ended and the remaining timers fire
	err             error // of a method that could not return it

	to     operator.UntypedOutlet // collects the emitted records in batches for out
	batch  *operator.UntypedRecords
	room   int             // number of records that may be appended to batch
	out    operator.Outbox // of the engine's call in progress
	outErr error           // first error of out, which ends the call

	outputs []sideOutlet
	Log     *slog.Logger
}

// setKeys sets the keys of the stream.
func (s *Scope) setKeys(keys *keySpace) {
	s.keys, s.whole, s.entry = keys, newEntryKeys(keys, nil), keys.field(&s.key)
}

// fetch brings the entries of the next records into the CPU's caches. The memory of many
// entries is then loaded at the same time.
func (s *Scope) fetch(hashes []uint64) {
	for _, t := range s.whole.tables {
		if t.Len() > 0 {
			t.Fetch(hashes)
		}
	}
}

// hasEvicted reports whether the state of keys may be on the disk.
func (s *Scope) hasEvicted() bool {
	return slices.ContainsFunc(s.whole.tables, (*state.Table).HasEvicted)
}

// keyWatermark returns the watermark of the current key. The task's watermark is given;
// the key's group may be ahead of it after a restore.
func (s *Scope) keyWatermark(task operator.Timestamp) operator.Timestamp {
	return s.groups.Watermark(s.hash, task)
}

// Fail records an error that fails the call in progress. Only the first one is kept.
func (s *Scope) Fail(err error) {
	if s.err == nil {
		s.err = err
	}
}

// EventTime returns the event time of the call. Like the next two methods, it is not inlined, to keep the code of
// package time out of each instance of dataflow.Context.
//
//go:noinline
func (s *Scope) EventTime() time.Time { return s.At.Time() }

// ProcessingTime returns the processing time.
//
//go:noinline
func (s *Scope) ProcessingTime() time.Time { return s.now().Time() }

// WatermarkTime returns the watermark of the current key.
//
//go:noinline
func (s *Scope) WatermarkTime() time.Time { return s.keyWatermark(s.watermark).Time() }

// PrepareEmit makes sure that batch has room for a record. It returns false if a batch could not
// be passed on.
func (s *Scope) PrepareEmit() bool { return s.room > 0 || s.nextBatch() }

// AddRecord adds a record of some size to the output after PrepareEmit, and returns its address. The caller assigns
// the record. Append would copy it twice.
func (s *Scope) AddRecord(at operator.Timestamp, size uintptr) unsafe.Pointer {
	to := s.batch
	s.room--
	to.Times = append(to.Times, at)
	to.Values.Len++
	return unsafe.Add(to.Values.Data, uintptr(to.Values.Len-1)*size)
}

//go:noinline
func (s *Scope) nextBatch() bool {
	if s.outErr == nil {
		s.batch, s.room, s.outErr = s.to.Next(s.out)
	}
	if s.outErr != nil {
		s.room = 0
	}
	return s.outErr == nil
}

// flush passes on the records emitted so far.
func (s *Scope) flush() error {
	if s.outErr != nil {
		return s.outErr
	}

	for i := range s.outputs {
		if err := s.outputs[i].to.Flush(s.out); err != nil {
			return err
		}
	}
	s.batch, s.room = nil, 0
	return s.to.Flush(s.out)
}

// SetEventTimer implements dataflow.Context.SetTimer.
func (s *Scope) SetEventTimer(at time.Time) {
	if s.Ended && s.At > s.finalWatermark {
		s.dropTimer()
		return
	}
	s.setTimer(&s.eventClock, "OnTimer", at)
}

// SetProcessingTimer implements dataflow.Context.SetProcessingTimer.
func (s *Scope) SetProcessingTimer(at time.Time) {
	if s.Ended {
		s.dropTimer()
		return
	}
	s.setTimer(&s.processingClock, "OnProcessingTimer", at)
}

// dropTimer counts a timer that is set after the end of the input.
func (s *Scope) dropTimer() {
	s.leaveOut("timers dropped", 1, "a processor that emits its results at once when the input has ended")
}

// DeleteEventTimer implements dataflow.Context.DeleteTimer.
func (s *Scope) DeleteEventTimer(at time.Time) {
	s.eventClock.timers.delete(s, operator.TimestampOf(at))
}

// DeleteProcessingTimer implements dataflow.Context.DeleteProcessingTimer.
func (s *Scope) DeleteProcessingTimer(at time.Time) {
	s.processingClock.timers.delete(s, operator.TimestampOf(at))
}

var errTimeEnds = errors.New("the latest possible time is in the year 2261")

// maxRepeats limits how many event-time timers in a row may each set another one for the
// same or an earlier time. More are taken for an endless loop.
const maxRepeats = 10_000

var errTimerLoop = operator.Permanent(fmt.Errorf("timers have set one another %d times in a row without "+
	"advancing event time; set each timer for a later time than that of the timer that fires", maxRepeats))

// setTimer sets a timer of one clock. Method is the name of the processor's method that
// handles its timers.
func (s *Scope) setTimer(k *clock, method string, at time.Time) {
	t := operator.TimestampOf(at)
	switch {
	case !k.handled:
		s.Fail(fmt.Errorf("set timer: the processor has no method %s", method))
		return
	case t >= operator.MaxTimestamp-1:
		s.Fail(fmt.Errorf("set timer for %v: %w", at, errTimeEnds))
		return
	}

	// A timer for a time that has been reached fires before the watermark is passed on, so a
	// chain of them would stop the flow.
	repeats := 0
	if s.isFiring && k == &s.eventClock && t <= s.firingAt {
		repeats = s.repeats + 1
	}
	if repeats > maxRepeats {
		s.Fail(errTimerLoop)
		return
	}
	k.timers.set(s, t, repeats)
}

// An Output is a dataflow.Output of a step, without its type.
type Output struct {
	Name   string
	Record any // a nil pointer to a record
	Pool   operator.Shape
	Port   int
}

// RecordType returns the type of the output's records.
func (o *Output) RecordType() reflect.Type { return reflect.TypeOf(o.Record).Elem() }

// A sideOutlet collects the records that one subtask emits to an output.
type sideOutlet struct {
	Output
	to operator.UntypedOutlet
}

// AddTo adds a record to an output, and returns the address to assign it to. It returns nil if the
// call in progress fails.
func (s *Scope) AddTo(name string, record any, at operator.Timestamp) (to unsafe.Pointer) {
	if s.outErr != nil {
		return nil
	}
	for i := range s.outputs {
		if o := &s.outputs[i]; o.Name == name && o.Record == record {
			to, s.outErr = o.to.Add(at, s.out)
			return to
		}
	}
	s.Fail(operator.Permanent(fmt.Errorf("output %q of %v has no stream; pass it to dataflow.OutputOf with the "+
		"stream of step %q", name, reflect.TypeOf(record).Elem(), s.step)))
	return nil
}
