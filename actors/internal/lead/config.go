package lead

import (
	"context"
	"log/slog"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
)

// Config configures a Leader and connects it with the other parts of the attempt.
type Config struct {
	Plan   *plan.Plan
	Deploy message.Deploy // the order to the hosts of the attempt
	Began  time.Time      // start of the attempt
	// CaptureAll makes the first checkpoint contain all state that tasks have read from other stores, changed or not.
	CaptureAll bool
	// IsTemporary says that no later run can resume from the checkpoints.
	IsTemporary bool

	Checkpoints CheckpointConfig
	Commits     CommitConfig
	// Defers reports whether periodic checkpoints must wait. Those of a fill do not. It may be nil.
	Defers func() bool
	// Schedule adapts the checkpoint interval; nil keeps the configured one.
	Schedule *governor.Schedule
	// Batches configures micro-batches, nil for none.
	Batches       *BatchConfig
	ControlPeriod time.Duration

	Messenger Messenger
	// Go runs f in a goroutine. The end of the attempt waits for it. Context ends with the attempt.
	Go      func(f func())
	Context context.Context
	// End receives the outcome of the attempt. The Leader calls it once.
	End func(Outcome)
	// Stopping is called before the final checkpoint of a fill, for which the job has not asked.
	Stopping func()

	Store Store
	// Verify reports whether the latest durable checkpoint can stand for one in which the tasks have changed nothing. It
	// may wait for other hosts, and does not overlap a save. If it is nil, all checkpoints are saved.
	Verify func(latest uint64) bool
	// CheckStore serves the sinks that verify a commit.
	CheckStore restore.StoreCheck
	// Scrub verifies the stores of all hosts before the final checkpoint of a stop. It may be nil.
	Scrub func() []message.Damaged
	// AskHosts sends a request of package message to all hosts, and waits until they have carried it out.
	AskHosts func(ctx context.Context, request any) error
	Observer Observer
	// Ran receives the timeline of each checkpoint when it is over. It may be nil.
	Ran func(stats.CheckpointRun)
	// Reported receives the reports of the other hosts.
	Reported func(r message.Report)
	// Moving receives the number of key groups that are still to move to other tasks.
	Moving func(groups int)
	Clock  env.Clock
	Log    *slog.Logger
	// Fault is called at the points that package env lists, for tests of crashes.
	Fault func(point string)
}

// A Messenger sends messages to tasks, to hosts, and to the Leader itself. It does not block. The order identifies the
// attempt and says where its tasks run.
type Messenger interface {
	SendTask(order *message.Deploy, task message.TaskID, msg any)
	SendHost(name string, msg any)
	SendLeader(order *message.Deploy, msg any)
}

// A Store keeps the checkpoints of a job on all its hosts.
type Store interface {
	// Save makes a checkpoint durable. It returns the first checkpoint that the job's bucket lacks, or 0 unless that is
	// behind. A checkpoint that readers await is not written behind.
	Save(m *snapshot.Manifest, isAwaited bool) (uncopied uint64, err error)
	// Collect frees the disk space of checkpoints that are no longer kept.
	Collect(ctx context.Context) error
	// NotifySources tells the sources that a checkpoint is durable. It returns when they have handled the
	// notification, or after NotifyTimeout.
	NotifySources(ctx context.Context, checkpoint uint64) error
}

// NotifyTimeout is the longest time that sources may take to handle the notification of a durable checkpoint.
const NotifyTimeout = 10 * time.Second

// An Observer follows the checkpoints of an attempt. The Leader's actor calls it.
type Observer interface {
	// Pending reports the checkpoint under way, 0 for none, when it started, and the tasks that it waits for.
	Pending(checkpoint uint64, started time.Time, missing []message.TaskID)
	// Durable reports a durable checkpoint, and again each time that it stands for an unchanged one.
	Durable(c stats.Checkpoint)
	// Committed reports that all sinks have committed the latest durable checkpoint, and the longest commit.
	Committed(longest stats.PartTime)
	// Failed reports that a checkpoint has failed.
	Failed(checkpoint uint64, err error)
	// Holding reports why results are held back, at the start and before each call of Durable for a new checkpoint.
	Holding(holds []stats.Hold)
	// Publishing reports that the checkpoint under way makes progress with the results of a load.
	Publishing()
	// Scheduled reports a decision about the checkpoint interval.
	Scheduled(p governor.Proposal)
}

// Messages to a Leader from its host and from the job. Package message has those from tasks and other hosts.
type (
	// Tick passes the time.
	Tick struct{ Now time.Time }
	// Stop asks for a final checkpoint and the end of the attempt.
	Stop struct{}
	// Drain asks all sources to end their input. The attempt ends when all tasks have processed it.
	Drain struct{}
	// Savepoint asks for a checkpoint that is kept until it is deleted.
	Savepoint struct {
		Label string
		Reply chan<- Saved // has a buffer of at least one
	}
	// Saved answers a Savepoint.
	Saved struct {
		ID  uint64 // the number of the checkpoint, once it is durable
		Err error
	}
)

// An Outcome says how an attempt ended.
type Outcome struct {
	Err  error // nil if the final checkpoint is committed
	Kind message.Kind
	// Retriable says that another attempt may succeed although this one was the first.
	Retriable bool
	// Reassigns says that the attempt has ended only so that another one can start: with the target of the latest Move,
	// or after a fill.
	Reassigns bool
	// IsSaved says that an attempt that reassigns has ended as a stop does, with a final checkpoint.
	IsSaved bool
	// IsFilled says that the attempt has completed a fill.
	IsFilled bool
	// Outgrown is not nil if the keyed state has had no more room, and so ended the attempt.
	Outgrown *message.StateOverLimit
}
