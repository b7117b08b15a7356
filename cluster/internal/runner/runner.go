// Package runner runs one flow in this process, from its first message to its summary. The command run and
// cluster.Start use it.
//
//	r, err := runner.New(ctx, config)
//	r.Describe(false)
//	server := r.NewServer(api.Config{})
//	r.Start()
//	err = r.Wait()
//
// A runner uses nothing of the process that its [Config] does not give it.
//
// The package belongs to the engine: programs do not import it.
package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/history"
	"github.com/flyball-stream/flyball/cluster/internal/journal"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/standby"
	"github.com/flyball-stream/flyball/cluster/node"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// An execution is a [Job], or a [standby.Replica].
type execution interface {
	Run(ctx context.Context) error
	Close() error
	Stats() stats.Job
	IsResting() bool
	Bound() actors.Bound
}

// A Job is an [actors.Job], or a fake of it in tests.
type Job interface {
	execution
	Drain()
	Savepoint(ctx context.Context, label string) (uint64, error)
	Rescale(ctx context.Context, parallelism int) (actors.Rescaled, error)
	Balance(ctx context.Context) (report string, err error)
}

// Config configures a [Runner].
type Config struct {
	Name string // of the job; "" for the flow's name
	Plan *plan.Plan
	// Engine configures the job. The runner starts its controller of memory, if it has one.
	Engine    actors.Config
	NewJob    func(*plan.Graph, actors.Config) (Job, error)
	Arguments []string // the flags that were set, for clients
	Available int64    // bytes of memory that the process can have; 0 if unknown
	// IsServed says that the runner will have a server, for which it keeps a log, a trend and a history.
	IsServed bool
	// IsFinal is as in [standby.Config].
	IsFinal func(refusal error) bool
	// Replans says that the caller runs the flow again after a [restore.PlannerError], which is then no failure.
	Replans bool
	// Print gets the messages. Any goroutine calls it.
	Print func(Message)
	// Observe gets the job's stats at most once in a [WatchPeriod], and before the summary. It may be nil.
	Observe func(s stats.Job, now time.Time)
	Now     func() time.Time
}

// A Runner runs a job once. Any goroutine may call its methods.
type Runner struct {
	Config
	job        execution
	replica    *standby.Replica // the same; nil without standbys
	health     healthCache
	began      time.Time
	isNew      bool                         // there was no state directory before
	restored   atomic.Uint64                // the checkpoint that the run started from; 0 for none
	restoredAt atomic.Pointer[time.Time]    // when that was taken
	drained    atomic.Bool                  // the input was ended on request
	journal    *journal.Journal             // nil unless IsServed
	trend      atomic.Pointer[report.Trend] // replaced, never changed; nil unless IsServed
	history    *history.Store               // nil without a state directory and a server
	recorder   *history.Recorder
	// inspected is the job for which a request has last passed CheckInspection. Its term may have ended since.
	inspected atomic.Pointer[actors.Job]

	running context.Context // ends when the job is to stop
	cancel  context.CancelFunc
	detach  func() bool // from the context of New

	checked     atomic.Pointer[time.Time] // when the job first passed its checks
	started     chan struct{}             // see AwaitStart
	markStarted func()

	// These are final when over is closed.
	over        chan struct{}
	err         error
	stopped     bool   // the job was stopped before its input ended
	memoryShort error  // the process cannot keep to its memory goal
	summary     string // last line of the run
	unreadInput string // warning about the input that a drain left unread
}

// New opens the state directory. The caller must call Start or Discard. When ctx ends, the job stops with a final
// checkpoint.
func New(ctx context.Context, c Config) (_ *Runner, err error) {
	r := &Runner{Config: c, began: c.Now(), started: make(chan struct{}), over: make(chan struct{})}
	r.markStarted = sync.OnceFunc(func() { close(r.started) })
	cfg := c.Engine
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if c.IsServed {
		r.journal = journal.New("", r.began)
		r.trend.Store(&report.Trend{})
		cfg.Logger = slog.New(slog.NewMultiHandler(cfg.Logger.Handler(), r.journal.Handler()))
	}
	cfg.Events.Downloading, cfg.Events.Restored = r.sayDownloading, r.noteRestored
	cfg.SkipUnchanged = true
	releaseHistory := r.prepareHistory(&cfg)
	cfg.Events.Checked = sync.OnceFunc(func() {
		releaseHistory()
		r.checked.Store(new(time.Now()))
	})

	_, err = snapshot.Owner(cfg.Dir) // before the job creates the directory
	r.isNew = errors.Is(err, fs.ErrNotExist)
	if r.job, err = r.open(cfg); err != nil {
		return nil, err
	}
	r.running, r.cancel = context.WithCancel(context.WithoutCancel(ctx))
	r.detach = context.AfterFunc(ctx, func() { r.Stop("stopping with a final checkpoint") })
	return r, nil
}

// name returns the name of the job.
func (r *Runner) name() string { return cmp.Or(r.Name, r.Plan.Graph.Flow) }

// NewServer returns a server of the job. It sets the fields of c that concern the job.
func (r *Runner) NewServer(c api.Config) *api.Server {
	c.Process, c.Name, c.Log, c.Release = service{r}, r.name(), r.Engine.Logger, node.Release()
	c.Histories = api.OwnHistory{Job: r.name(), Store: r.history}
	return api.New(c)
}

// Discard releases the state directory of a job that has not started.
func (r *Runner) Discard() {
	r.detach()
	r.cancel()
	_ = r.job.Close() // the caller has a better error
}

// Start runs the job in a goroutine, and closes it at its end.
func (r *Runner) Start() {
	go pprof.Do(r.running, pprof.Labels("flow", r.Plan.Graph.Flow), func(context.Context) {
		r.err = r.run()
		r.detach()
		close(r.over)
		r.cancel()
	})
}

func (r *Runner) run() error {
	began, stopWatching := r.Now(), r.watch()
	stopRecording := r.startRecording()
	err := r.job.Run(r.running)
	r.stopped = r.running.Err() != nil
	stopRecording(err)
	stopWatching()
	if !r.Replans || !errors.As(err, new(*restore.PlannerError)) {
		r.summarize(r.Now().Sub(began), err)
	}

	err = cmp.Or(err, r.job.Close())
	r.Engine.Bucket.CloseIdleConnections()
	if r.stopped {
		err = cmp.Or(err, r.memoryShort)
	}
	return err
}

// AwaitStart returns nil when all tasks have opened their state and sinks or have had openingTime for it, when the job
// has met trouble that it waits out, or when it stands by. If the job ends before, AwaitStart is Wait.
func (r *Runner) AwaitStart() error {
	select {
	case <-r.started:
		return nil
	case <-r.running.Done():
	}
	if err := r.Wait(); !r.HasStarted() {
		return err
	}
	return nil
}

// HasStarted reports whether AwaitStart would return nil at once.
func (r *Runner) HasStarted() bool { return isClosed(r.started) }

func (r *Runner) isOver() bool { return isClosed(r.over) }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Grace is how much longer than its timeout a stop may take before the job is given up.
const Grace = 8 * time.Second

// ErrAborted reports that a job is given up before its work is saved.
var ErrAborted = errors.New("aborted")

// Wait returns the job's error. If a stop takes too long, it returns [ErrAborted] while the job is still running.
func (r *Runner) Wait() error {
	<-r.running.Done()
	limit := r.Engine.StopTimeout + Grace
	select {
	case <-r.over:
		return r.err
	case <-time.After(limit):
		return fmt.Errorf("%w: the flow did not stop within %v; %s", ErrAborted, limit,
			NextStart(r.Engine.Dir != "" || r.Engine.Bucket != nil))
	}
}

// WasStopped reports whether a job that is over was stopped before its input ended.
func (r *Runner) WasStopped() bool { return r.stopped }

// Stop stops the job with a final checkpoint. It tells the reason unless the job is stopping already.
func (r *Runner) Stop(reason string) {
	if _, err := r.Job(); err != nil {
		reason = "no longer standing by"
	}
	if r.running.Err() == nil {
		r.say(reason, "event", "stop")
	}
	r.cancel()
}

// Drain ends the input of a job that is not stopping. It fails on a standby.
func (r *Runner) Drain() error {
	job, err := r.Job()
	if err == nil && r.running.Err() == nil {
		r.drained.Store(true)
		job.Drain()
		r.say("drain requested: ending the input here", "event", "drain")
	}
	return err
}

// stopAndWait stops or drains the job on request, and returns its error when it is over.
func (r *Runner) stopAndWait(ctx context.Context, drain bool) error {
	if !drain {
		r.Stop("stop requested: stopping with a final checkpoint")
	} else if err := r.Drain(); err != nil {
		return service{r}.refuseChange(err)
	}
	select {
	case <-r.over:
		return r.err
	case <-ctx.Done():
		return ctx.Err()
	}
}
