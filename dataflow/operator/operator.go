package operator

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/flyball-stream/flyball/dataflow/state"
)

// An Operator does the work of one step in one subtask. Only its task calls it, one
// call at a time.
type Operator interface {
	// Process handles the batch b, which has arrived on an input port. It owns b
	// and must emit it, pass it on or release it before it returns. An error fails
	// the task, and the restart policy decides about the flow.
	Process(port int, b Batch, out Outbox) error
}

// An Outbox takes the batches that an operator emits. Emit passes b and its
// ownership to every consumer of the output port, one after the other. It may block
// until the consumers have granted credit. It returns an error only if the task is
// being stopped or a consumer in the same task has failed. The operator must return
// that error unchanged.
type Outbox interface {
	Emit(port int, b Batch) error
}

// ErrStopped tells an operator that its task is being stopped. [Outbox] and
// [Runtime.Stopped] return it. The operator must stop its work and return the error
// unchanged.
var ErrStopped = errors.New("the task is being stopped")

// An Opener is an operator that needs a [Runtime], usually for its state. Open is
// called once, before the first record. The state of the restored checkpoint is
// then available.
type Opener interface {
	Open(rt *Runtime) error
}

// A Stateful is an operator with state. OpenState opens its tables in b and must
// not do anything else; in particular, it must not call functions of the flow's
// author. Open must open the same tables by calling OpenState.
//
// Before any task starts, the engine calls OpenState on an operator that will never
// run, with a backend that only compares the tables with those of a checkpoint.
type Stateful interface {
	OpenState(b *state.Backend) error
}

// A Watermarker is an operator that acts on event time. Watermark is called when
// the watermark, which is the lowest watermark of all inputs, has risen to at. The
// watermark is passed on after the call. Records with an earlier event time are
// late from then on. At the end of the input, at is [MaxTimestamp].
type Watermarker interface {
	Watermark(at Timestamp, out Outbox) error
}

// A Holder is an operator that holds records back and emits them at a barrier, at a
// processing time or at the end of the input. Holds returns a lower bound of the
// event times of these records, or [MaxTimestamp] if there are none.
//
// The watermark that is passed on stays below this bound, so the records are not
// later when they are emitted than when they came.
//
// Holds must return the right value as soon as the operator is open, and take
// constant time, because it is called after each batch and watermark.
//
// Records that wait for a watermark, such as those of an open window, do not count
// as held: they are emitted before that watermark is passed on.
type Holder interface {
	Holds() Timestamp
}

// A Finisher is an operator that emits records at the end of the input. Finish is
// called once, after the last watermark has arrived and before it is passed on.
// Afterwards the operator must not hold records back.
type Finisher interface {
	Finish(out Outbox) error
}

// A Barrierer is an operator that holds records back until a checkpoint. Barrier is
// called when the checkpoint's barrier has arrived on all inputs, before the
// operator's state is captured and before the barrier is passed on. The records
// that it emits therefore belong to the same checkpoint in all steps that follow,
// in the same task and in others. Within a task, the steps are called in order, so
// each has already processed the records released by the steps before it.
//
// Barrier is called for every barrier, including the last one of a flow that is
// stopped, and barriers of checkpoints that fail later. At the end of the input,
// Finish is called first and must emit everything, because the steps that follow
// may have finished before the last barrier. Records held back must be part of the
// operator's state.
//
// A step that publishes a table gets neither call while its input is incomplete; see
// [Runtime.Publishes].
type Barrierer interface {
	Barrier(out Outbox) error
}

// An Alarm is an operator that acts on processing time. Next returns the time at
// which Wake should be called, or [MaxTimestamp] for never. Wake is called at that
// time or later, with the current time.
type Alarm interface {
	Next() Timestamp
	Wake(now Timestamp, out Outbox) error
}

// Runtime connects an operator to its task. It is valid as long as the operator,
// and only the operator's task may use it.
type Runtime struct {
	// Step is the step's name. Subtask is a number that no other subtask of the
	// step has in this attempt, and Parallelism is the number of subtasks when the
	// operator was opened. Subtask is below Parallelism until tasks move.
	Step                 string
	Subtask, Parallelism int
	// State holds the step's keyed state for the key groups of this subtask.
	State *state.Backend
	// Watermark is the operator's watermark in the restored checkpoint, or
	// [MinTimestamp] on a fresh start. Records with an earlier event time are late,
	// as they were before the restart.
	Watermark Timestamp
	// OwnWatermark returns the watermark that the step would have if its idle sources did
	// not follow the sources that they meet later, or a later time if there is no difference.
	// A step that emits nothing for a watermark can take the records in between. It may be nil.
	OwnWatermark func() Timestamp
	// Groups holds the watermarks of the key groups that were ahead of Watermark,
	// or nil if there were none.
	Groups *GroupTimes
	// Publishes says that the step is told only of complete barriers, so it may have to hold
	// a whole table. IsPartial says that it begins in a load or a fill, without rows to show.
	Publishes, IsPartial bool
	// Now returns the processing time at the start of the call in progress.
	Now func() Timestamp
	// CommitClock is for the steps of SQL. It may be nil in tests.
	CommitClock CommitClock
	// OwnsKey reports whether a key with the given hash may occur in this subtask. The
	// operator of KeepKey asks it. It is nil if the subtask may get any key.
	OwnsKey func(hash uint64) bool
	// Stopped returns [ErrStopped] if the task is being stopped. A long loop that
	// does not emit anything, for example over timers, must call it.
	Stopped func() error
	// Count adds n to one of the step's counters, such as "late". Metrics show it
	// under the step's name. Goroutines of Background may call it, too.
	Count func(name string, n int)
	// Log is the log of the flow. Its records name the flow, the step and the subtask.
	// It may be nil in tests.
	Log *slog.Logger
	// Report is as in [Site].
	Report func(Trouble) (end func())
	// Trace is as in [Site].
	Trace Tracer
	// Background runs goroutines for the operator. It is nil in the stages of package
	// dataflowtest, which have one goroutine. The operator then does such work itself.
	Background Background
}

// Func is a function that implements [Operator].
type Func func(port int, b Batch, out Outbox) error

// Process calls f.
func (f Func) Process(port int, b Batch, out Outbox) error { return f(port, b, out) }

// Background lets an operator work in other goroutines; see [Runtime.Background].
type Background interface {
	// Go calls f in a new goroutine. The context ends with the task, and the end of the attempt
	// waits for f. F must not use the operator's state or its [Outbox].
	Go(f func(ctx context.Context))
	// Notify makes the task ask its operators for their [Alarm] soon. Any goroutine may call it.
	// It does not block.
	Notify()
	// Await waits until it can receive from ready. Meanwhile the task takes no input, but sends
	// the records that were emitted, and its time counts as waiting and not as work. Only the
	// task may call Await, where it could call [Outbox.Emit]. The operator must return its error
	// unchanged.
	Await(ready <-chan struct{}) error
	// Shared returns a value that the subtasks of the step on this host share during the
	// attempt. The first of them gets it from create, which must not block.
	Shared(create func() any) any
}

// A Caller is an operator that calls a service in the background, and waits for it by
// [Background.Await]. The time of its Process does not show how long records will wait, so the
// task limits its input by Load.
//
// The task also calls Barrier at the end of each micro-batch.
type Caller interface {
	Barrierer
	// Load must take constant time, and may be called before the operator is open.
	Load() CallLoad
}

// A CallLoad describes the calls of a [Caller].
type CallLoad struct {
	Concurrency int           // most calls at a time
	Size        int           // most records in a call
	Open        int           // calls that have not returned
	Latency     time.Duration // mean of the latest calls, with all their attempts; 0 before the first
	Silent      time.Duration // for which calls have been open and none has returned
}

// A Census is an operator that keeps points and queries by tile. Its task asks it for their numbers between two
// batches, about once a second, to estimate the workload of its key groups.
type Census interface {
	// CountTiles calls f for each key group that has points or queries.
	CountTiles(f func(group, points, queries int))
}

// A Replayer is an operator that stores a table, and emits its updates to subtasks that keep copies of it. Replay emits
// the rows of all its key groups. It is called before the first record, and again when a subtask with a copy has
// joined. The other subtasks get these rows, too, and must not be changed by them.
type Replayer interface {
	Replay(out Outbox) error
}

// A Stamper is an operator that gives the records of a source their event times, in the task
// of that source. The source calls TakeLatest after each of its batches, and credits the
// result to the batch's split. It is the latest event time since the previous call, or
// [MinTimestamp].
type Stamper interface {
	TakeLatest() Timestamp
}

// A Witness is an [Outbox] that keeps some late records, for people to look at.
type Witness interface {
	// Late is called for record i of a batch of the step's input. Port is the output port on which the step emits the
	// record, or -1. The batch stays the operator's.
	Late(b Batch, i, port int)
}

// ReportLate passes a record that an operator counts as late to its outbox, if that is a [Witness].
//
//go:noinline
func ReportLate(out Outbox, b Batch, i, port int) {
	if w, ok := out.(Witness); ok && b != nil {
		w.Late(b, i, port)
	}
}
