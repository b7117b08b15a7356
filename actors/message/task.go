package message

import (
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Messages from the leader to a task.
type (
	// Assign gives splits to a source.
	Assign struct {
		Splits []Split // to read from now on
		// Unassigned is the lowest watermark of the splits that no task has, or MaxTimestamp if there are none.
		Unassigned operator.Timestamp
		// LastFinished is the latest event time in the splits that earlier attempts have finished.
		LastFinished operator.Timestamp
		// Resumes says that no more splits move between tasks, see PrepareAssignment.
		Resumes bool
		// Preloading says that sources are being preloaded. These send [CaughtUp], and the others emit nothing.
		Preloading bool
		// Loading says that this source sends [CaughtUp], because results wait for it.
		Loading bool
		// Listed comes from the latest [SplitsFound] that has one. Tasks have received all splits from before it.
		Listed operator.Timestamp
	}
	// Limit sets the event time to which a source may advance before the other sources have followed.
	Limit struct{ At operator.Timestamp }
	// AskWatermark asks a source for a [WatermarkReached] as soon as its watermark differs from the last one.
	AskWatermark struct{}
	// Follow tells an idle source how far the others have come.
	Follow struct {
		At    operator.Timestamp   // the other tasks of the source
		Edges []operator.Timestamp // the sources that each edge of its vertex meets
	}
	// Inject makes a source send a checkpoint barrier.
	Inject struct{ Barrier }
	// Drain makes a source end its input at its current position. Completeness is as in [Barrier].
	Drain struct{ Completeness Completeness }
	// Durable says that a checkpoint is durable, so that sinks commit the output that they prepared for it.
	Durable struct {
		Checkpoint uint64
		Uncopied   uint64 // the first checkpoint that the bucket lacks; 0 unless it is behind
	}
	// Aborted says that a checkpoint has failed, or is skipped because nothing has changed.
	Aborted struct{ Checkpoint uint64 }
	// Release lets a source read a micro-batch.
	Release struct {
		Batch      uint64
		Records    int64
		Checkpoint bool // the batch ends with a checkpoint
	}
)

// A Barrier starts a checkpoint in a task. If the barrier comes from another host, it may arrive before the leader's
// message about the checkpoint before.
type Barrier struct {
	Checkpoint uint64
	Durable    uint64 // the latest durable checkpoint
	Extent     Extent
	Assignment uint64 // version of the assignment behind the barrier
	Final      bool   // sources read no more behind the barrier
	Savepoint  bool
	// Completeness is that of the step which has sent the barrier, or as far as the leader knows it for a source.
	Completeness Completeness
	EndsFill     bool // it follows all rows of the attempt's fill
	// IsConfirmed says that each task sends [Committed], because groups of sinks commit even without tokens.
	IsConfirmed bool
	// Logged says that the barrier is a commit in the log. It is a checkpoint as well, unless it is Interim.
	Logged, Interim bool
	LastLogged      uint64 // the latest durable commit in the log
}

// Extent says how much of the state a checkpoint captures.
type Extent uint8

// The extents.
const (
	Changed Extent = iota // state that has changed since the checkpoint before
	All                   // all state, because a savepoint must not depend on earlier checkpoints
	Fetched               // as All in steps that have restored state from other stores, and else as Changed
	Nothing               // no state, because the input has ended and no attempt will need it
)

// Messages from a task to the leader.
type (
	// SplitsRequested asks for more splits.
	SplitsRequested struct {
		Task   TaskID
		Splits int
	}
	// EventTimeReached reports the event time that a source has reached.
	EventTimeReached struct {
		Task           TaskID
		SplitsReceived int                // splits that the task has received so far
		At             operator.Timestamp // the end of time if the source has nothing to read
		AtLimit        bool               // the source has reached its Limit
	}
	// WatermarkReached reports the watermark of a source: on request, and while it is or was idle.
	WatermarkReached struct {
		Task           TaskID
		SplitsReceived int
		At             operator.Timestamp
		Idle           bool // or has ended
	}
	// CaughtUp says that a task has emitted all records that a split of a loading source had when it was opened.
	CaughtUp struct {
		Task  TaskID
		Split string
	}
	// Ended says that the input of a task has ended.
	Ended struct{ Task TaskID }
	// Failed ends the attempt.
	Failed struct {
		Err     *TaskError
		Opening bool // the task had not yet opened its state and sinks
	}
	// Acked says that a task's part of a checkpoint is durable.
	Acked struct {
		Task       TaskID
		Checkpoint uint64
		Part       snapshot.TaskSnapshot
		// Dirty and State are the encoded sizes of the changed state and of all state, in bytes.
		Dirty, State int64
		Alignment    time.Duration  // from the first barrier to the last
		Persist      time.Duration  // from the last barrier until the part was durable
		Paused       time.Duration  // the part of Persist in which the task has kept its pace, or waited for sinks
		Disk         stats.PartTime // the longest wait
		Acknowledges bool           // the task sends [Committed] even without output: it has readers to tell or fills
		Unsent       []Unsent
		Publication  Publication
		IsAwaited    bool // one of these readers cannot wait for a bucket that is behind
		HasRead      bool // the task has read input before the barrier, and moved past it
		HasNewInput  bool // it has emitted records since the barrier before, or owes a reader an acknowledgement

		IsOverlapped bool          // the part has only the state of a checkpoint whose barrier is a commit
		Changed      int           // bytes of changes that the task has left with its host, for a commit
		Work         time.Duration // that the task has spent on a commit
		Waits        []Wait
		Uncommitted  time.Duration // age of the oldest output that the barrier commits; 0 for none
		Written      int64         // records that its sinks have written since the latest durable barrier
		Read         int64         // records that its source has emitted since the barrier before
	}
	// Unsent has the key groups of a task whose rows a step has yet to emit for a fill.
	Unsent struct {
		Step   string
		Groups []int
	}
	// RowsSent says that a task has no key groups left for a fill.
	RowsSent struct{ Task TaskID }
	// Declined says that a task's part of a checkpoint cannot be made durable.
	Declined struct {
		Task         TaskID
		Checkpoint   uint64
		IsOverlapped bool   // as in Acked
		Host         string // of the task
		Err          error  `flyball:"-"` // travels as text
	}
	// Committed says that the sinks of a task have committed a checkpoint.
	Committed struct {
		Task       TaskID
		Checkpoint uint64
		Took       stats.PartTime // the longest commit
	}
	// Filled asks for a checkpoint, because a writer of the task is full. Captured is the latest checkpoint whose
	// barrier has passed the task.
	Filled struct{ Captured uint64 }
	// BatchRead says that a source has read its part of a micro-batch.
	BatchRead struct {
		Batch   uint64
		Records int64
	}
	// BatchPassed says that a task has processed a micro-batch.
	BatchPassed struct{ Batch uint64 }
)
