package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/access"
	"github.com/flyball-stream/flyball/cluster/internal/history"
	"github.com/flyball-stream/flyball/cluster/internal/journal"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A job is an [actors.Job], or a fake of it in tests.
type job interface {
	Run(ctx context.Context) error
	Drain()
	Close() error
	Stats() stats.Job
	Bound() actors.Bound
	Savepoint(ctx context.Context, label string) (uint64, error)
	Rescale(ctx context.Context, parallelism int) (actors.Rescaled, error)
	Balance(ctx context.Context) (report string, err error)
}

// compile checks the flags of the commands run and plan, and compiles the flow.
func (a *app) compile(cmd *cli.Command) (*plan.Plan, error) {
	for _, p := range a.clusterFlags {
		switch {
		case !p.set, p.name == "o" && cmd.Name == "plan", p.name == "token" && a.settings.HTTP != "":
		case p.name == "token":
			return nil, usagef("-token is for -http, and for commands that ask a cluster, such as submit and jobs")
		default:
			return nil, usagef("-%s is for commands that ask a cluster, such as submit and jobs", p.name)
		}
	}
	if err := a.needFlow(); err != nil {
		return nil, err
	}
	a.warn(a.ignoredVariables(a.Env, false)...)
	if a.settings.From != 0 && a.settings.State == "" && a.settings.CopiesURL == "" {
		return nil, usagef("-from %d: needs the state directory, -state DIR", a.settings.From)
	}

	g, err := a.build("")
	if err != nil {
		return nil, err
	}
	return plan.Compile(g, plan.Config{Parallelism: a.settings.Parallelism})
}

// run executes the command run: it runs the flow in this process.
func (a *app) run(ctx context.Context, cmd *cli.Command) error {
	p, err := a.compile(cmd)
	if err != nil {
		return err
	}
	cfg, m := a.config(), a.machine()
	if err := m.CheckGoal(cfg.Goals.Memory); err != nil {
		return &usageError{err}
	}

	r := &runner{app: a, plan: p, memory: memory.NewController(m, a.Env), over: make(chan struct{})}
	if r.guard, err = a.serverGuard(); err != nil {
		return err
	}
	cfg.Memory, cfg.Faults = r.memory, a.faults
	cfg.Logger = r.jobLogger()
	if cfg.Bucket, err = a.bucket(&a.settings); err != nil {
		return &usageError{err}
	}
	r.copies = cfg.Bucket
	cfg.Events.Downloading = func(id uint64, bytes int64) {
		r.say("downloading checkpoint %d, %s", id, report.Bytes(bytes))
	}
	cfg.Events.Restored = func(id uint64, taken time.Time) {
		r.restored.Store(id)
		r.say("restoring checkpoint %d, taken %s ago", id, report.Duration(r.now().Sub(taken)))
	}
	if r.picture, err = a.newPictureFile(); err != nil {
		return err
	}

	r.prepareHistory(&cfg)
	_, err = snapshot.Owner(a.settings.State) // before the job creates the directory
	r.newState = errors.Is(err, fs.ErrNotExist)
	if r.job, err = a.engine(p.Graph, cfg); err != nil {
		return err
	}
	return r.run(ctx)
}

// A runner runs a flow for the command run. It shows the progress, serves the job's pages and handles interrupts.
type runner struct {
	*app
	plan     *plan.Plan
	job      job
	memory   *memory.Controller
	picture  *pictureFile
	copies   *actors.Bucket               // nil without -copies-url
	guard    access.Guard                 // of -http
	journal  *journal.Journal             // nil without -http
	newState bool                         // there was no state directory before
	restored atomic.Uint64                // the checkpoint that the run started from; 0 for none
	drained  atomic.Bool                  // the input was ended on request
	trend    atomic.Pointer[report.Trend] // replaced, never changed; nil without -http

	history  *history.Store // nil without -state and -http
	recorder *history.Recorder

	running context.Context // ends when the job is to stop
	cancel  context.CancelFunc

	// These are final when over is closed. Requests for a stop wait for that.
	over        chan struct{}
	err         error
	stopped     bool   // the job was stopped before its input ended
	memoryShort error  // the process cannot keep to its memory goal
	summary     string // last line of the run
	unreadInput string // warning about the input that a drain left unread
}

// run runs the job to its end and closes it. After an abort, it returns while the job is still running, because the
// process is about to end.
func (r *runner) run(ctx context.Context) error {
	interrupts, unsubscribe := r.subscribeInterrupts()
	defer unsubscribe()
	r.printStart()
	r.running, r.cancel = context.WithCancel(context.WithoutCancel(ctx))
	defer r.cancel()
	stopWatching := context.AfterFunc(ctx, func() { r.requestStop("stopping with a final checkpoint") })
	defer stopWatching()

	closeServer, err := r.listen()
	if err != nil {
		_ = r.job.Close()
		return err
	}
	done := make(chan error, 1)
	go func() { done <- r.runJob() }()
	r.err = r.wait(interrupts, done)
	if errors.Is(r.err, errAborted) {
		env.Within(flushTimeout, r.picture.write) // a slow disk must not delay the end of the process
		return r.err
	}

	close(r.over)
	closeServer()
	unsubscribe() // all work is saved, so an interrupt may now end the process at once
	err = r.err
	if err == nil && !r.stopped && r.After != nil {
		err = r.After(r.params, r.Stdout)
	}
	return cmp.Or(err, r.picture.write())
}

// printStart describes the run before it starts.
func (r *runner) printStart() {
	verbose := r.settings.Verbose || r.settings.LogLevel == "debug"
	r.say("flow %s, %v%s", r.flow.Name(), r.flow.Guarantee(), describeSinks(r.plan.Graph))
	if verbose {
		r.say("fingerprint %s, plan %s", r.plan.Fingerprint, r.plan.Summary())
	}
	for _, w := range r.plan.Warnings {
		r.advise(w.String())
	}

	switch {
	case r.copies != nil:
		r.say("state in %s; %s", cmp.Or(r.settings.State, "a temporary directory"), describeBucket(r.copies))
	case r.settings.State == "":
		r.say("state is not kept; pass -state DIR to resume where a run stopped")
	case r.newState:
		r.say("state in %s, which is new: the flow starts from the beginning", r.settings.State)
	default:
		r.say("state in %s", r.settings.State)
	}

	if r.settings.SpillDir != "" && r.settings.Disk == 0 {
		r.advise("-spill-dir has no effect without -disk")
	}
	if r.settings.Tune == "on" {
		r.say("the tuner tries other settings while the flow runs; -http or -log-level info shows its steps")
	}

	bound, available := r.job.Bound(), r.machine().Available()
	if verbose {
		r.say("%v", bound)
	} else {
		r.say("%s", bound.Brief())
	}
	if bound.Goal == 0 && available > 0 && bound.Total > available {
		r.advise(fmt.Sprintf("the memory bound exceeds the available %s; -memory narrows the windows, "+
			"-parallelism and -credit-bytes make it smaller", report.Bytes(available)))
	}
}

// say prints a message unless -quiet is set.
func (r *runner) say(format string, args ...any) {
	if !r.settings.Quiet {
		r.printf(format, args...)
	}
}

// advise prints a warning unless -quiet is set.
func (r *runner) advise(text string) {
	if !r.settings.Quiet {
		r.warn(text)
	}
}

// runJob runs the job, prints its summary and closes it.
func (r *runner) runJob() error {
	began, stopWatching := r.now(), r.watch()
	stopRecording := r.startRecording()
	err := r.job.Run(r.running)
	r.stopped = r.running.Err() != nil
	stopRecording(err)
	stopWatching()
	r.printSummary(r.now().Sub(began), err)

	err = cmp.Or(err, r.job.Close())
	if r.stopped {
		err = cmp.Or(err, r.memoryShort)
	}
	return err
}

// watchPeriod is the time between two looks at the stats of a running job.
const watchPeriod = 100 * time.Millisecond

// watch passes the job's stats to the picture, the controller of memory and the progress line, periodically
// and once more when stop is called.
func (r *runner) watch() (stop func()) {
	stopController := r.memory.Start(func(err error) {
		if r.running.Err() == nil {
			r.memoryShort = err
			r.requestStop("the memory goal is exceeded: stopping with a final checkpoint")
		}
	})
	r.memory.Expect(r.job.Bound())
	pace := report.NewPace(r.now())
	look := func() {
		s := r.job.Stats()
		now := r.now()
		r.picture.add(s, now)
		if before := r.trend.Load(); before != nil {
			trend := before.Clone()
			trend.Add(s, now)
			r.trend.Store(trend)
		}
		if t := s.Total(); t.Opened {
			r.memory.Report(memory.Use{Bound: r.job.Bound(), State: t.StateBytes})
		} else { // the size of the state is unknown
			r.memory.Report()
		}
		if !r.settings.Quiet {
			r.out.show(report.Line(pace.Observe(s, r.now()), r.out.width()-1))
		}
	}

	look()
	stopLooking := every(watchPeriod, look)
	return func() {
		stopLooking()
		stopController()
		r.out.show("")
	}
}

// outcome returns one word for the end of the run.
func (r *runner) outcome(err error) string {
	switch {
	case errors.Is(err, actors.ErrUnfinished):
		return "aborted"
	case err != nil:
		return "failed"
	case r.stopped:
		return "stopped"
	}
	return "ended"
}

// printSummary prints the summary of the run, also with -quiet, and what the user should know about an early end.
func (r *runner) printSummary(took time.Duration, err error) {
	s, outcome := r.job.Stats(), r.outcome(err)
	r.summary = report.Summary(s, outcome, took)
	r.printf("%s", r.summary)
	if outcome != "ended" {
		return
	}

	if r.unreadInput = r.findUnreadInput(); r.unreadInput != "" {
		r.warn(r.unreadInput)
	}
	if id := r.restored.Load(); id != 0 && len(s.Tasks) == 0 {
		r.say("%s", report.Finished(id, s))
		if r.copies != nil {
			r.say("to start over, also name a new prefix (-copies-url)")
		}
	}
}

const (
	// sameRequest is the time after a signal in which another one counts as the same request. The program timeout(1)
	// signals the process and its process group, so the process gets two signals.
	sameRequest = 500 * time.Millisecond
	// grace is how much longer than -stop-timeout a stop may take before the process ends without the job.
	grace = 8 * time.Second
)

// requestStop stops the job with a final checkpoint. It prints the reason unless the job is stopping already.
func (r *runner) requestStop(reason string) {
	if r.running.Err() == nil {
		r.say("%s", reason)
	}
	r.cancel()
}

// wait returns the job's error from done. The first interrupt stops the job. A second one, or a stop that takes too
// long, makes wait return errAborted while the job is still running.
func (r *runner) wait(interrupts <-chan os.Signal, done <-chan error) error {
	var firstInterrupt time.Time
	var overdue <-chan time.Time
	stopping := r.running.Done()
	for {
		select {
		case err := <-done:
			return err
		case <-stopping:
			stopping = nil // it stays closed
			overdue = time.After(r.settings.StopTimeout + grace)
		case <-interrupts:
			now := r.now()
			if firstInterrupt.IsZero() {
				firstInterrupt = now
				r.requestStop("stopping with a final checkpoint; interrupt again to abort at once")
			} else if now.Sub(firstInterrupt) >= sameRequest {
				return fmt.Errorf("%w; %s", errAborted, r.nextStart())
			}
		case <-overdue:
			return fmt.Errorf("%w: the flow did not stop within %v; %s",
				errAborted, r.settings.StopTimeout+grace, r.nextStart())
		}
	}
}

// subscribeInterrupts returns a channel with the interrupts of a command. They come from Options.Interrupts or, for
// [Main], from the signals SIGINT, SIGTERM and SIGHUP of the process until unsubscribe is called. A SIGHUP that was
// ignored when the process started, as under nohup, stays ignored.
func (a *app) subscribeInterrupts() (interrupts <-chan os.Signal, unsubscribe func()) {
	if a.Interrupts != nil || !a.signals {
		return a.Interrupts, func() {}
	}

	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	c := make(chan os.Signal, 2)
	signal.Notify(c, signals...)
	return c, func() { signal.Stop(c) }
}
