package message

import (
	"time"

	"github.com/flyball-stream/flyball/actors/internal/commitlog"
	"github.com/flyball-stream/flyball/actors/snapshot"
)

// Messages about commits between checkpoints; package actors/internal/commits has the protocol.
type (
	// Waiting tells the leader that a task has output or senders that wait for a commit. Captured is the latest
	// checkpoint or commit whose barrier has passed the task.
	Waiting struct {
		Captured uint64
		IsUrgent bool // an [operator.Urger] asks, so the commit is not paced, and a checkpoint may take its place
		// IsAwaited says only that an [operator.Awaiter] has read input whose results a client waits for.
		IsAwaited bool
	}
	// Lagging tells the leader how far a source is behind its input.
	Lagging struct {
		Task TaskID
		Lag  time.Duration
		// HasLive says that the job has a latency goal, and the task a live split. LiveLag is the lag of such splits.
		HasLive bool
		LiveLag time.Duration
	}
	// Settled tells a task that a checkpoint has ended which commits have not waited for.
	Settled struct {
		Checkpoint uint64
		IsDurable  bool
	}
)

// A Wait is a sample of the records that wait for a commit.
type Wait struct {
	Age     time.Duration // since their arrival
	Records int64
}

// Requests to a host about its commit log, and their answers.
type (
	// AppendLog makes an entry durable.
	AppendLog struct{ Entry snapshot.LogEntry }
	// CutLog removes the logs before a checkpoint.
	CutLog struct{ Checkpoint snapshot.Info }
	// SealLog makes a generation the owner of the host's store, and a copy of a log refuse further records. The answer
	// is Sealed.
	SealLog struct {
		Generation snapshot.Generation
		Base       commitlog.Base
		Stores     []string // that have a log
		Replica    string   // identity of the replicated directory; "" for the host's own
	}
	// Sealed answers SealLog.
	Sealed struct {
		Store    string   // identity of the directory
		Replicas []string // as in [Deployed]
		End      snapshot.LogEnd
		Failure  string // why the directory has no intact log; "" if End is valid
	}
	// FoldLog stores the changes in a sealed log, up to a commit, in the host's store. The answer is Folded.
	FoldLog struct {
		Generation snapshot.Generation
		Base       commitlog.Base
		Store      string
		Upto       uint64
	}
	// Folded answers FoldLog.
	Folded struct{ Fold snapshot.Fold }
	// AdoptSegments copies segments from a replica on the host into its store. The answer is AdoptSegments with the
	// copies.
	AdoptSegments struct {
		Generation snapshot.Generation
		Refs       []snapshot.Ref
	}
)
