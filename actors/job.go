package actors

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/internal/bucket"
	"github.com/flyball-stream/flyball/actors/internal/changes"
	"github.com/flyball-stream/flyball/actors/internal/connector"
	"github.com/flyball-stream/flyball/actors/internal/lead"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Job is a flow that is ready to run. Make it with [New], run it once, and close it.
type Job struct {
	cfg    Config
	graph  *plan.Graph
	host   *host.Host // of this process
	others *neighbors // further hosts in this process, nil if there are none
	temp   string     // the state directory, if Close must remove it
	unmark func()     // ends the mark of temp in package durable
	stats  *jobStats
	tuning *tuning
	bucket *bucket.Tier // nil if there is none

	takesNoCheckpoints bool // periodic ones; any goroutine may read it

	draining context.Context // ends when Drain is called
	drain    context.CancelFunc
	canceled context.Context // ends when Cancel is called
	cancel   context.CancelFunc
	ended    chan struct{} // closed when Run returns

	isChecked bool          // the run has passed the checks of a start
	started   bool          // an attempt has started
	taken     *takenAttempt // the attempt with which Run begins, nil for a new one
	located   location      // of the checkpoint to restore
	durable   atomic.Uint64 // the latest checkpoint that this run has confirmed in the cluster
	current   atomic.Pointer[attempt]
	patience  env.Patience // see awaitingHosts

	ignoresFrom  bool  // see isFromSpent
	consentUntil int64 // the completed checkpoints at the end of a fill that had consent

	layout   atomic.Pointer[layout]
	updating sync.Mutex // held while the layout is replaced

	queue       changes.Queue // of all changes of tasks, hosts and the leader
	isRescaled  bool          // a user has rescaled the job; only the change under way uses it
	isUnsettled atomic.Bool   // see [Job.IsSettled]
}

// ErrCanceled is the error of a run that was canceled.
var ErrCanceled = errors.New("canceled")

// ErrUnfinished is the error of a run that was stopped, and whose final checkpoint was not complete in time. The next
// run resumes from the checkpoint before it.
var ErrUnfinished = errors.New("the final checkpoint was not complete")

// ErrNotRunning says that no attempt is running. Another attempt may follow.
var ErrNotRunning = errors.New("is not running")

// New compiles the graph and opens the state directory, which is locked until the job is closed.
func New(g *plan.Graph, cfg Config) (*Job, error) {
	others, cfg := newNeighbors(cfg)
	j := emptyJob(g, cfg)
	j.others = others
	err := j.compile(cfg)
	if err != nil {
		return nil, errors.Join(err, others.Close())
	}

	if cfg.Dir == "" {
		if j.temp, err = snapshot.MakeTempDir(cfg.Bucket != nil && cfg.Bucket.IsLeased); err != nil {
			return nil, errors.Join(fmt.Errorf("run flow %q: %w", g.Flow, err), others.Close())
		}
		j.cfg.Dir, j.unmark = j.temp, durable.MarkTemporary(j.temp)
	}

	hostConfig := j.cfg.host(g)
	hostConfig.LeaderPanicked = j.leaderPanicked
	if j.host, err = host.New(g, hostConfig); err != nil {
		return nil, errors.Join(err, others.Close(), j.removeTemp())
	}
	j.bucket = newTier(j)
	if err := others.Open(g, j.cfg); err != nil {
		return nil, errors.Join(err, j.Close())
	}
	return j, nil
}

// emptyJob returns a job without a configuration, a layout and a host.
func emptyJob(g *plan.Graph, cfg Config) *Job {
	j := &Job{graph: g, stats: newJobStats(g.Flow, cfg.Events), ended: make(chan struct{})}
	j.stats.hasBucket, j.takesNoCheckpoints = cfg.Bucket != nil, cfg.takesNoCheckpoints()
	j.tuning = newTuning(j)
	j.draining, j.drain = context.WithCancel(context.Background())
	j.canceled, j.cancel = context.WithCancel(context.Background())
	return j
}

// compile sets the configuration and the first layout of the job.
func (j *Job) compile(cfg Config) error {
	p, cfg, bound, err := compile(j.graph, cfg)
	if err != nil {
		return err
	}
	j.cfg, j.stats.job.Commits = cfg, CommitsOf(j.graph, cfg)
	j.layout.Store(&layout{
		hosts: append([]string{cfg.Name}, cfg.Others...), parallelism: cfg.Parallelism, plan: p, bound: bound,
		shares: cfg.processes(),
	})
	return nil
}

// newTier returns the use that a job with a host makes of its bucket, nil if it has none.
func newTier(j *Job) *bucket.Tier {
	of := bucket.Job{
		Graph: j.graph, Host: j.host, Dir: j.cfg.Dir, Retain: j.cfg.Retain, Resumes: j.cfg.Resumes,
		IsTemp: j.temp != "",
		Expiry: j.cfg.expiry, Log: j.cfg.Logger, Locate: j.locateState, LastWords: j.lastWords,
		Downloading: j.cfg.Events.Downloading, Waiting: j.stats.setWaiting, Starting: j.stats.setStarting,
	}
	if j.cfg.Epoch != nil {
		of.StateID, of.Confirmed = j.cfg.Epoch.StateID, j.loadDurable
	}
	return bucket.New(j.cfg.Bucket, of)
}

// NewHost returns a host for the tasks that a job on another node places on this one. The graph must be built from
// the same parameters. The configuration must equal the job's except for Name and Dir. The bound limits the
// memory that the host uses for the flow.
func NewHost(g *plan.Graph, cfg Config) (*host.Host, Bound, error) {
	_, cfg, bound, err := compile(g, cfg)
	if err != nil {
		return nil, bound, err
	}
	h, err := host.New(g, cfg.host(g))
	return h, bound, err
}

// compile checks the configuration and fills in its defaults. It returns the plan and its memory bound.
func compile(g *plan.Graph, cfg Config) (*plan.Plan, Config, Bound, error) {
	fail := func(err error) (*plan.Plan, Config, Bound, error) {
		return nil, cfg, Bound{}, fmt.Errorf("run flow %q: %w", g.Flow, err)
	}
	if err := cfg.Validate(); err != nil {
		return fail(err)
	}
	if _, err := tablesToReread(g, cfg.Reread); err != nil {
		return fail(fmt.Errorf("-reread: %w", err))
	}
	cfg = cfg.withDefaults()
	p, _, bound, err := fit(g, cfg)
	if err != nil {
		return fail(err)
	}
	if err := checkBalance(p, &cfg); err != nil && cfg.Balance == BalanceOn {
		return fail(fmt.Errorf("-balance on: %w", err))
	}
	cfg.isBalanced = balancesItself(p, &cfg)
	if cfg.expiry, err = connector.Expiry(g, cfg.CheckpointInterval); err != nil {
		return fail(err)
	}
	return p, cfg, bound, nil
}

// fit compiles the graph at the configured parallelism. It returns the configuration with credit windows that fit the
// memory goal.
func fit(g *plan.Graph, cfg Config) (*plan.Plan, Config, Bound, error) {
	p, err := plan.Compile(g, plan.Config{Parallelism: cfg.Parallelism})
	if err == nil && cfg.isApart() {
		err = checkPerHostSources(p, 1+len(cfg.Others))
	}
	if err != nil {
		return nil, cfg, Bound{}, err
	}
	cfg, bound, err := fitWindows(p, cfg)
	return p, cfg, bound, err
}

// checkPerHostSources checks that each host has a task for each source with separate input on each host.
func checkPerHostSources(p *plan.Plan, hosts int) error {
	for _, v := range p.Vertices {
		s := p.Graph.Steps[v.Steps[0]]
		if s.Source == nil || !operator.IsLocated(s.Source.Source) {
			continue
		}
		if v.Parallelism < hosts {
			return fmt.Errorf("step %q: each of %d hosts has input of its own, and the step has %d subtasks; "+
				"set a higher parallelism (-parallelism)", s.Name, hosts, v.Parallelism)
		}
	}
	return nil
}

// leaderPanicked ends the attempt whose leader has panicked.
func (j *Job) leaderPanicked(reason any) {
	a := j.current.Load()
	a.end(lead.Outcome{Kind: message.Internal, Retriable: true, Err: fmt.Errorf(
		"flow %q: attempt %d: the leader panicked: %v", j.graph.Flow, a.order.Attempt, reason)})
}

// Store returns the state store of the job's host in this process.
func (j *Job) Store() *snapshot.Store { return j.host.Store }

// LocalTotal returns the sum of the stats of the job's tasks in this process.
func (j *Job) LocalTotal() stats.Total { return j.host.Total() }

// LocalStateBytes returns that field of LocalTotal, for much less.
func (j *Job) LocalStateBytes() int64 { return j.host.StateBytes() }

// IsResting reports whether the job's tasks in this process have had nothing to do for a while.
func (j *Job) IsResting() bool { return j.host.IsResting() }

// Stats returns the current stats of the job. Any goroutine may call it.
func (j *Job) Stats() stats.Job {
	if r, ok := j.host.Report(); ok {
		j.stats.Reported(r)
	}
	s := j.stats.Snapshot(j.host.Clock.Wall(), time.Duration(j.host.Clock.Mono()))
	s.Tuning, s.LatencyGoal = j.tuning.Status(), j.cfg.Goals.Latency
	s.IsAlone = j.cfg.Exchange == nil
	j.bucket.AddStats(&s)
	return s
}

// Close releases the state directory. The job must not be running. If a task does not return or the disk does not
// respond, Close leaves them to the end of the process and returns an error.
func (j *Job) Close() error { return errors.Join(j.host.Close(), j.others.Close(), j.removeTemp()) }

func (j *Job) removeTemp() error {
	if j.temp == "" {
		return nil
	}
	defer j.unmark()
	volume.Release(j.temp)
	return os.RemoveAll(j.temp)
}

// Drain asks the running flow to end as if its input ended here: open windows fire, event time advances to its end,
// and the final checkpoint commits all output. It does not wait. A later run on the state of a drained flow has
// nothing left to do, unless it starts from an earlier checkpoint ([Config.From]). Attempts that start after Drain
// drain at once. If the flow is stopped while it drains, it has [Config.StopTimeout] to end. After that it stays at
// its last checkpoint.
func (j *Job) Drain() { j.drain() }

// Cancel ends the run at once, without a final checkpoint. [Job.Run] returns [ErrCanceled], and a later run resumes
// from the latest checkpoint. Cancel does not wait.
func (j *Job) Cancel() { j.cancel() }

// Savepoint takes a checkpoint that contains all state and is kept until it is deleted. A restore can find it by
// its label. Savepoint returns the checkpoint's number when it is durable.
func (j *Job) Savepoint(ctx context.Context, label string) (uint64, error) {
	id, err := j.current.Load().savepoint(ctx, label)
	if errors.Is(err, ErrNotRunning) {
		err = fmt.Errorf("flow %q %w", j.graph.Flow, err)
	}
	if err != nil {
		return 0, fmt.Errorf("take savepoint %q: %w", label, err)
	}
	return id, nil
}
