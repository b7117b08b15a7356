package actors

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"
	"time"

	"github.com/flyball-stream/flyball/actors/aside"
	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/internal/bucket"
	"github.com/flyball-stream/flyball/actors/internal/task"
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/actors/wire"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
)

// Config configures a Job. The zero value of each field stands for its default. The package's documentation lists the
// fields that tests of flows may set.
type Config struct {
	// Dir is the state directory. Without one the state is in a temporary directory, which Close removes.
	Dir string
	// Identity lets connectors notice another state of the same job. Its default name is the flow's. A job of a
	// cluster has the name in its Epoch.
	Identity operator.Job
	// SpillDir is the directory for the state that does not fit into memory, if Goals has a Disk. It must exist.
	// Default Dir.
	SpillDir string
	// Parallelism is the number of subtasks of the steps that do not set their own. Default 1.
	Parallelism int
	// CheckpointInterval is the time from the start of one checkpoint to the start of the next. Default 10 s; below
	// zero there is only the final checkpoint.
	CheckpointInterval time.Duration
	// CommitGap is the least time between two commits, if the flow's sinks allow commits between checkpoints; see
	// [CommitsOf]. By default there are none.
	CommitGap time.Duration
	// RefusesLatency says that the user cannot set a latency goal with this policy, so messages do not advise one.
	RefusesLatency bool
	// CheckpointTimeout is the time after which a checkpoint is aborted. Default 10 min.
	CheckpointTimeout time.Duration
	// TolerateFailures is the number of checkpoints that may fail in a row before the attempt fails. Default 2;
	// below zero none.
	TolerateFailures int
	// Retain is the number of complete checkpoints to keep, besides any that sinks need for a return. Default 3.
	Retain int
	// From is the checkpoint, savepoint or kept commit to restore, 0 for the latest one.
	From uint64
	// FromLabel, if set, makes From act once for each label.
	FromLabel string
	// Consent allows repeats or gaps for the return to From. Connectors get it only while From is in effect.
	Consent operator.Consent
	// DropState allows a restore to discard the contents of a checkpoint that the flow cannot take over, see
	// [restore.Error]. Discarded state starts empty. Discarded output that a sink had prepared but not committed is
	// lost.
	DropState bool
	// LowerWatermarks, unless it is zero, lowers all later watermarks of the restored checkpoint to this time. The
	// checkpoints that follow record it, so the same time has no effect on them.
	LowerWatermarks time.Time
	// Reread names the tables that sources read again at the start; see [Job.Reread]. They do so once for each
	// RereadLabel, whose default is new in each run.
	Reread      []string
	RereadLabel string
	// Bucket gets a copy of each checkpoint, if it is not nil.
	Bucket *Bucket
	// Restart says when a failed job restarts.
	Restart RestartPolicy
	// Window is the largest credit window of each channel. Default [governor.DefaultWindow].
	Window governor.Window
	// Policy returns the policy of one task. Default [governor.New] or, with micro-batches, fixed windows.
	Policy func(governor.Config) governor.Policy
	// Goals are the goals of the tasks' policies.
	Goals governor.Goals
	// ControlPeriod is the time between two decisions of a task's policy. Default 100 ms.
	ControlPeriod time.Duration
	// Adaptive lets a [governor.Schedule] choose the time between checkpoints, by their cost and by the recovery
	// goal. It starts with CheckpointInterval.
	Adaptive bool
	// Relax delays the next checkpoint if records are queuing and the last checkpoint took over half of
	// CheckpointInterval, so that records get at least half of the time. Adaptive implies it.
	Relax bool
	// SkipUnchanged does not save periodic checkpoints in which nothing has changed. Stats and events then report the
	// latest saved checkpoint again, with the new time.
	SkipUnchanged bool
	// MicroBatch makes the job work in micro-batches if it is not nil. The policies of the tasks should then be
	// fixed, because the sizes of the batches control the flow.
	MicroBatch *MicroBatch
	// Balance says whether the job moves key groups from busy tasks to others without a request; see [Job.Balance].
	Balance Balancing
	// Linger is the longest time that a record waits for its batch to fill, unless the receiver is full. Up to the
	// default of 5 ms, a task without further input sends at once, and a busy one with over 16 receivers waits longer.
	Linger time.Duration
	// Tune configures the tuner, which changes some of these settings while the job runs. By default it is off.
	Tune Tuning
	// StoreBytes is the memory that the state store may use. Default 64 MiB, or less with a small memory goal.
	StoreBytes int64
	// Memory is the controller of a program that leaves its garbage collector to its jobs. If it is nil, the job
	// changes no setting of the GC, and its tables adapt to those that they find.
	Memory *memory.Controller
	// SharesProcess says that the process has other work, whose memory does not count for the memory goal.
	SharesProcess bool
	// CPUs has the jobs that share the CPUs of the process. Their backlogs step aside for the live work of the others. By
	// default the job is alone.
	CPUs *aside.Process
	// StopTimeout is the time for the final checkpoint after a stop. Default 20 s. After that [Job.Run] returns
	// [ErrUnfinished].
	StopTimeout time.Duration
	// HaltTimeout is the time for tasks to return from user code at the end of an attempt. Default 30 s; at most 5
	// s if no other attempt follows.
	HaltTimeout time.Duration
	// Logger receives the log of the job. Default none.
	Logger *slog.Logger
	// Tracer returns the tracer of a step, if it is not nil.
	Tracer func(step string) operator.Tracer
	// Events has functions that the job calls.
	Events Events
	// Faults is for tests of crashes. Any goroutine calls it at each of [env.Points]. It may end the process.
	Faults func(point string)
	// EvictAt is for tests of state on a disk; see [host.Config.EvictAt].
	EvictAt int64
	// ExcerptBytes is for tests: the size of a manifest from which most hosts store only an excerpt. Default 16 KiB.
	ExcerptBytes int

	// Hosts above 1 spreads the tasks over several hosts within this process. They exchange bytes over Fabric as
	// the nodes of a cluster do over a network. It is for tests.
	Hosts  int
	Fabric func(hosts ...string) wire.Fabric

	// Exchange connects the job with the other nodes of a cluster. Others are the names of the nodes that run its
	// tasks at first, Name is this one, and Job is the number of the job among them. Without an Exchange the job runs
	// only in this process.
	Exchange *host.Exchange
	Name     string
	Others   []string
	Job      uint64
	// Assign returns the tasks of a plan, their hosts, and the owners of the key groups for an attempt. Default
	// [plan.Assign], or [plan.Resume] with a checkpoint.
	Assign func(p *plan.Plan, hosts int) *plan.Assignment
	// PrepareHost makes sure that another node has a host for the job, if it is not nil. The job calls it before each
	// attempt for all Others at the same time, when it can reach them. If a call fails, the job waits and calls
	// again.
	PrepareHost func(ctx context.Context, name string) error
	// Gossip returns the latest summaries of workloads that have come from another node, if it is not nil. If they lack
	// this job's summary, the job asks that node directly.
	Gossip func(name string) []byte
	// Resumes says that the flow has run before and resumes without a request of its user. It restarts even if its
	// first attempt cannot open its state and sinks.
	Resumes bool
	// Since is the latest checkpoint from before the flow first ran with From. If Resumes is set and there is a later
	// checkpoint, the job ignores From.
	Since uint64
	// Replicas are the replicas that this node keeps of the state of other nodes.
	Replicas host.Replicas
	// Epoch is the job's epoch in a cluster in which another node may lead the job next. It is nil elsewhere.
	Epoch *Epoch
	// Cluster takes part in each change of parallelism. It is nil for a job in a single process.
	Cluster Cluster

	// apart makes hosts in this process count as machines of their own.
	apart bool
	// shares is the number of processes that divide the tasks, or 0 for this one and Others.
	shares int
	// isBalanced says that the job balances without a request.
	isBalanced bool
	// expiry is the longest time between checkpoints that the sinks allow, 0 for any.
	expiry time.Duration
}

// A Bucket is a place for checkpoints from which a job resumes when its state directories are gone.
type Bucket = bucket.Config

// DefaultCheckpointTimeout is the default of [Config.CheckpointTimeout].
const DefaultCheckpointTimeout = 10 * time.Minute

const defaultLinger = 5 * time.Millisecond

// MicroBatch makes a job work in batches, as Spark Streaming does. The job forms a batch in each Interval, of the
// records that the sources have, but at most as many as the policy allows. It processes one batch after the other.
type MicroBatch struct {
	Interval time.Duration
	// Every is the number of batches from one checkpoint to the next; 0 for only the final checkpoint. A batch with a
	// checkpoint is complete when the checkpoint is durable.
	Every int
	// Policy returns the policy that sizes the batches of an attempt.
	Policy func() governor.BatchPolicy
}

// Events has functions that a job calls. Each may be nil, and none may block. The leader calls Checkpoint and
// CheckpointRun, and the goroutine of [Job.Run] calls the others.
type Events struct {
	Checked    func() // the start is not refused, and nothing has changed yet
	Restored   func(checkpoint uint64, taken time.Time)
	Checkpoint func(stats.Checkpoint)
	Restarting func(attempt int, after time.Duration, err error)
	Damaged    func(err error) // a checkpoint was skipped
	// Downloading says that the job begins to read a checkpoint from its bucket.
	Downloading func(checkpoint uint64, bytes int64)
	// CheckpointRun says that a checkpoint is over: committed, failed, or interrupted by the end of its attempt.
	CheckpointRun func(stats.CheckpointRun)
}

func (c Config) withDefaults() Config {
	setDefault(&c.Parallelism, 1)
	setDefault(&c.CheckpointInterval, 10*time.Second)
	setDefault(&c.CheckpointTimeout, DefaultCheckpointTimeout)
	setDefault(&c.TolerateFailures, 2)
	setDefault(&c.Retain, 3)
	setDefault(&c.Window, governor.DefaultWindow)
	setDefault(&c.ControlPeriod, 100*time.Millisecond)
	setDefault(&c.Linger, defaultLinger)
	setDefault(&c.StoreBytes, memory.StoreFor(c.Goals))
	setDefault(&c.StopTimeout, 20*time.Second)
	setDefault(&c.HaltTimeout, 30*time.Second)
	setDefault(&c.RereadLabel, rand.Text())
	c.Restart = c.Restart.withDefaults()

	if c.MicroBatch != nil {
		c.CheckpointInterval, c.Adaptive, c.Relax = -1, false, false // the batches schedule the checkpoints
		if c.Policy == nil {
			c.Policy = FixedWindows(c.Window)
		}
	}
	if c.Policy == nil {
		c.Policy = func(cfg governor.Config) governor.Policy { return governor.New(cfg) }
	}
	setDefault(&c.Logger, slog.New(slog.DiscardHandler))
	return c
}

// setDefault sets a field that has its zero value.
func setDefault[T comparable](field *T, value T) { *field = cmp.Or(*field, value) }

// FixedWindows returns a [Config.Policy] that gives every channel the window w, or [governor.DefaultWindow] if that
// is zero.
func FixedWindows(w governor.Window) func(governor.Config) governor.Policy {
	setDefault(&w, governor.DefaultWindow)
	return func(governor.Config) governor.Policy { return governor.Fixed(w) }
}

// isApart reports whether each host is on a separate machine.
func (c Config) isApart() bool { return len(c.Others) > 0 && (c.Hosts <= 1 || c.apart) }

// fault calls Faults, if it is set.
func (c Config) fault(point string) {
	if c.Faults != nil {
		c.Faults(point)
	}
}

// host returns the configuration of a host for a flow.
func (c Config) host(g *plan.Graph) host.Config {
	b := cmp.Or(c.Bucket, &Bucket{})
	return host.Config{
		Settings: c.taskSettings(),
		Compile: func(parallelism int, hosts []string) (*plan.Plan, task.Settings, error) {
			return c.on(hosts).compileTasks(g, parallelism)
		},
		Name: c.Name, Dir: c.Dir, Retain: c.Retain, StoreBytes: c.StoreBytes, HaltTimeout: c.HaltTimeout,
		Interval: max(0, c.CheckpointInterval),
		Exchange: c.Exchange, Job: c.Job, Replicas: c.Replicas, IsBalanced: c.isBalanced,
		DiskFailed: c.Epoch.diskFailed(), SpillDir: c.SpillDir, EvictAt: c.EvictAt, Memory: c.Memory,
		SharesProcess: c.SharesProcess, JobName: c.Epoch.job(), Bucket: b.Store, BucketURL: b.URL,
		CPUs: cmp.Or(c.CPUs, &aside.Process{}), Alias: c.job(g).Name,
	}
}

// taskSettings returns the settings of tasks without their bound.
func (c Config) taskSettings() task.Settings {
	return task.Settings{
		Policy: c.Policy, Goals: c.Goals, Latency: c.Goals.Latency, Window: c.Window, ControlPeriod: c.ControlPeriod,
		Linger: c.Linger, SendsWhenIdle: c.Linger <= defaultLinger && c.MicroBatch == nil,
		MicroBatches: c.MicroBatch != nil, Log: c.Logger, Tracer: c.Tracer, Fault: c.fault,
	}
}

// compileTasks implements [host.Config.Compile].
func (c Config) compileTasks(g *plan.Graph, parallelism int) (*plan.Plan, task.Settings, error) {
	c.Parallelism = cmp.Or(parallelism, c.Parallelism)
	p, c, b, err := fit(g, c)
	if err != nil {
		return nil, task.Settings{}, err
	}
	s := c.taskSettings()
	s.Bound, s.Buffers = b, memory.ConnectorBuffers(p, c.Goals.Memory, c.processes())
	if s.CommitGap = CommitsOf(g, c).Least; s.CommitGap > 0 {
		s.Goals, s.LogBytes = s.Goals.BeforeCommit(), c.logLimits(g).Due
	}
	return p, s, nil
}

// job returns the Identity with its name.
func (c Config) job(g *plan.Graph) operator.Job {
	job := c.Identity
	if c.Epoch != nil {
		job.Name = c.Epoch.Job
	}
	job.Name = cmp.Or(job.Name, g.Flow)
	return job
}
