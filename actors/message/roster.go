package message

import (
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Requests to a host that change the hosts or the leader of a running attempt. No checkpoint is under way meanwhile.
// The answer is Done unless the request names another one.
type (
	// SetRoster sets the hosts and the leader of the attempt. The host also closes the replicas that it has opened,
	// because their owners may be about to return.
	SetRoster struct {
		Generation snapshot.Generation
		Hosts      []string // as in Deploy
		Leader     string
		Stores     map[string]string // as in Start
		// Pause makes the host keep its messages to the leader until a SetRoster without Pause. When the answer has
		// arrived, all earlier messages have, too.
		Pause bool
	}
	// FetchState copies a part of a savepoint from the state directory of another host to the host's own. The answer
	// is the SaveManifest for all other hosts.
	FetchState struct {
		Generation snapshot.Generation
		Manifest   *snapshot.Manifest
		Store      string // identity of the other directory
	}
	// Leadership has all that a host needs to lead the running attempt. The host keeps it until the cluster has
	// confirmed the new leader.
	Leadership struct {
		Generation  snapshot.Generation
		Assignment  *plan.Assignment
		Parallelism int
		Leader      LeaderState
		Counts      Counts
		Note        []byte // of the node that gives up the leadership, for the next one
	}
)

// LeaderState is the state of a leader between two checkpoints.
type LeaderState struct {
	Durable, Next uint64   // numbers of the latest checkpoint and of the next one
	Active        []TaskID // the tasks whose input has not ended
	Sources       []SourceState
	Preloading    bool          // sources wait for the preloaded ones
	Interval      time.Duration // between checkpoints
	RestoreTime   time.Duration // that the attempt took to restore RestoredBytes
	RestoredBytes int64
}

// SourceState has the splits of a source that no task has, and the progress of its readers.
type SourceState struct {
	Unassigned, Finished []Split
	LastFinished         operator.Timestamp // highest watermark of the finished splits
	Start                operator.Timestamp // of the unassigned splits, as the readers know it
	Waiting              operator.Timestamp // up to which the unassigned splits hold other readers back
	Readers              []ReaderState
	Requests             []TaskID // the readers that wait for a split, in order
	Loading              []string // the splits of a preloaded source that have not caught up
}

// ReaderState is the progress of a task that reads a source.
type ReaderState struct {
	Task             TaskID
	Splits, Returned int // assigned to it, and given back
	HasEnded, Paused bool
	At, Limit        operator.Timestamp
	Idle             bool
	Watermark        operator.Timestamp
}

// Counts has what a job has counted so far.
type Counts struct {
	Reports           []Report     // the latest of the remaining hosts
	Tasks             []stats.Task // with Counters, the counts that these lack
	Counters          map[stats.CounterKey]int64
	LeftOut           []stats.LeftOut
	Restarted         int
	Completed, Failed int64 // checkpoints
	Last              stats.Checkpoint
}
