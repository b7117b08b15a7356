package governor

import (
	"time"

	"github.com/flyball-stream/flyball/governor/estimate"
)

// Observation holds the measurements of one task in one control period. Durations are
// parts of the period unless noted otherwise.
type Observation struct {
	Now    time.Duration // monotonic time since a fixed origin
	Period time.Duration // since the last observation
	// Records, Batches and Bytes of memory were processed or, by a source, read.
	Records, Batches, Bytes int64
	// FullBatches is the number of a source's Batches that had no room for more records, and were no burst.
	FullBatches int64
	// Lag is the longest time from the arrival of a record until a source emitted it; 0 if
	// the source does not know when its records arrived.
	Lag time.Duration
	// HasLive says that a source has a live split, and HasBacklog that it has read from another one; see [SplitGauge].
	// The rows of a fill are a backlog, too.
	HasLive, HasBacklog bool
	Company             Company
	// Busy is the time in which there were records to process, including waits for a
	// CPU and without checkpoint work.
	Busy       time.Duration
	Blocked    time.Duration // waiting for downstream credit
	Dry        time.Duration // time in which no input was on its way to the task
	LongestDry time.Duration // longest part of Dry without an interruption; 0 if unknown
	// Firing is the longest time that the task took for the results of one watermark or
	// alarm, without waiting for credit.
	Firing     time.Duration
	Checkpoint Checkpoint
	Channels   []Channel // input channels, at the end of the period
	Outputs    []Output
	// Memory is the memory used by the process, in bytes; 0 if not measured.
	Memory int64
	// CPUShare is the share of the available CPU time that the process used; 0
	// if not measured.
	CPUShare float64
	// IsLinked says that the task has a channel from or to another host.
	IsLinked bool
	// MinBatch is a number of records below which a batch is hardly processed sooner, as
	// with a request to a service; 0 if none is known.
	MinBatch int
}

// Channel holds the measurements of one input channel.
type Channel struct {
	InFlight Window // sent and not yet processed
	// Starved says that the sender ran out of credit during the period.
	Starved bool
	// KeepsUp is the sender's [Decision.KeepsUp], as of its latest batch or later.
	KeepsUp bool
	// IsLive is the sender's [Decision.IsLive] in the same way.
	IsLive bool
	// IsRemote says that the sender is on another host.
	IsRemote bool
	// Records and Batches were processed in the period.
	Records, Batches int64
}

// Output holds the measurements of one output edge of a task.
type Output struct {
	Records  int64 // emitted in the period
	Channels []OutputChannel
}

// OutputChannel holds the measurements of one channel of an output, at the sender's end.
type OutputChannel struct {
	Records int64   // sent in the period
	Rate    float64 // latest grant of the receiver; 0 if there is none
}

// Checkpoint is the state of a task's checkpoints.
type Checkpoint struct {
	// Due is the time until the next checkpoint begins, or below 0 if none is
	// scheduled.
	Due time.Duration
	// Deadline is the time within which a checkpoint should be durable; see [NextCheckpoint.Deadline]. It is 0 if
	// something waits for the checkpoint.
	Deadline time.Duration
	Pending  bool          // a checkpoint has begun, and the task has not captured its state
	Writing  bool          // the task has captured its state, which is not durable yet
	Captured uint64        // ID of the latest captured checkpoint
	Capture  time.Duration // time in which the task was paused for a capture
	Encode   time.Duration // time that the task spent encoding
	Persist  time.Duration // time in which the process was writing a checkpoint of any task
	// Dirty and State are the bytes that have changed since the last capture, and all
	// bytes, at the end of the period.
	Dirty, State int64
	// LastID and Last are the ID and the cost of the latest durable checkpoint. The
	// policy learns from it when the ID is new, so a lost observation does not lose a
	// checkpoint.
	LastID uint64 // 0 for none
	Last   estimate.Checkpoint
}
