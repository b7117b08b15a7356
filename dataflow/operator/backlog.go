package operator

import "context"

// A Backlogger is a [GroupCommitter] whose work outlasts CommitAll: it sends output in the background, or has spilled
// output to delete. Package outbox implements it, and most sinks should use that. The engine calls it on the leader's
// host.
//
// It is for the engine and the built-in connectors, and may change in any release.
type Backlogger interface {
	// CaptureBacklog is called before each barrier, and once more when the last one is committed. It does not overlap
	// CommitAll, and must not wait. Of the barrier, only Last and Savepoint are set.
	CaptureBacklog(b Barrier) Backlog
	// WatchBacklog returns an error if sending has failed for good, which ends the attempt. When ctx ends, it stops
	// sending and returns nil.
	WatchBacklog(ctx context.Context) error
}

// A Backlog is the part of a [Backlogger] in a checkpoint.
//
// It is for the engine and the built-in connectors, and may change in any release.
type Backlog struct {
	// IsEnabled says that the sink makes use of [Output.MayQueue]. That needs a flow in one process.
	IsEnabled bool
	// Token names the unsent output of earlier checkpoints, or is nil if there is none. CommitAll gets it before the
	// tokens of the writers. It must have the same bytes for as long as that output does not change.
	Token []byte
	// IsOverdue says that a stop would probably leave some of that output unsent. Token must change with it.
	IsOverdue bool
	// Release, if not nil, deletes spilled output that only earlier checkpoints need. The engine may call it, in any
	// goroutine, once no other process can resume from these.
	Release func(context.Context) error
}

// A Spill stores output that is too large for tokens: in the job's bucket, or without one in the state directory of
// the host. Its methods may be called concurrently, and wait while the bucket is away.
//
// All steps share it, so that a renamed step finds its data. A name consists of letters, digits and hyphens. It must
// never be used twice, because a process that has been replaced may still put and delete.
//
// It is for the engine and the built-in connectors, and may change in any release.
type Spill interface {
	// Put stores data durably. It does not keep the slice.
	Put(ctx context.Context, name string, data []byte) error
	// Get returns the data, or an error that wraps [io/fs.ErrNotExist].
	Get(ctx context.Context, name string) ([]byte, error)
	// List returns the names that begin with prefix, in any order.
	List(ctx context.Context, prefix string) ([]string, error)
	// Delete removes data. Missing names are no error.
	Delete(ctx context.Context, names []string) error
	// HasBucket reports whether the data outlives the state directory.
	HasBucket() bool
	// CheckFence returns an error if it learns that another run has taken the bucket over. It asks once.
	CheckFence(ctx context.Context) error
}
