package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/access"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/runner"
	"github.com/flyball-stream/flyball/cluster/internal/tracing"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A job is an [actors.Job], or a fake of it in tests.
type job = runner.Job

// compile checks the flags of the commands run and plan, and compiles the flow.
func (a *app) compile(ctx context.Context, cmd *cli.Command) (*plan.Plan, error) {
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
	a.choosePlanner(ctx)
	return a.compileFlow()
}

// compileFlow checks the settings and compiles the flow.
func (a *app) compileFlow() (*plan.Plan, error) {
	if a.settings.From != 0 && !a.settings.keepsState() {
		return nil, usagef("-from %d: needs the state directory, -state DIR, or -copies-url", a.settings.From)
	}

	g, err := a.build("")
	if err != nil {
		return nil, err
	}
	return plan.Compile(g, plan.Config{Parallelism: a.settings.Parallelism})
}

// runConfig converts the settings to a run, for the command run and for [Embed].
func (a *app) runConfig(p *plan.Plan) (c runner.Config, err error) {
	m := a.machine()
	c = runner.Config{
		Plan: p, Engine: a.config(), NewJob: a.engine.(newJob), Arguments: a.arguments(),
		Available: m.Available(), Now: a.now, IsFinal: a.isFinal,
	}
	if err := m.CheckGoal(c.Engine.Goals.Memory); err != nil {
		return c, &usageError{err}
	}
	if c.Engine.Bucket, err = a.settings.bucket(&a.Options, a.jobName()); err != nil {
		return c, &usageError{err}
	}
	c.Engine.Faults = a.faults
	return c, nil
}

// run executes the command run: it runs the flow in this process.
func (a *app) run(ctx context.Context, cmd *cli.Command) error {
	p, err := a.compile(ctx, cmd)
	for err == nil {
		if err = a.runPlan(ctx, p); !a.correctPlanner(err) {
			break
		}
		p, err = a.compileFlow()
	}
	return err
}

// runPlan runs the flow once.
func (a *app) runPlan(ctx context.Context, p *plan.Plan) error {
	c, err := a.runConfig(p)
	if err != nil {
		return err
	}
	guard, err := a.serverGuard()
	if err != nil {
		return err
	}
	picture, err := a.newPictureFile()
	if err != nil {
		return err
	}

	c.Engine.Memory, c.Engine.Logger = memory.NewController(a.machine(), a.Env), a.logger()
	tracing.Add(&c.Engine, a.TracerProvider, p.Graph.Flow, p.Graph.Flow)
	c.IsServed, c.Print, c.Replans = a.settings.HTTP != "", a.tell, true
	pace, expansion := report.NewPace(a.now()), a.newExpansionSaver(c.Engine)
	c.Observe = func(s stats.Job, now time.Time) {
		expansion.observe(s, now)
		picture.add(s, now)
		if a.observes != nil {
			a.observes(s)
		}
		if !a.settings.Quiet {
			a.out.show(report.Line(pace.Observe(s, now), a.out.width()-1))
		}
	}
	r, err := runner.New(ctx, c)
	if err != nil {
		return err
	}
	return a.runToEnd(r, guard, picture)
}

// runToEnd runs the job to its end, serves its pages and handles interrupts. After an abort, it returns while the job
// is still running, because the process is about to end.
func (a *app) runToEnd(r *runner.Runner, guard access.Guard, picture *pictureFile) error {
	interrupts, unsubscribe := a.subscribeInterrupts()
	defer unsubscribe()
	isVerbose := a.settings.Verbose || a.settings.LogLevel == "debug"
	if isVerbose || !a.isDriven && a.scriptFlags.Query == "" {
		r.Describe(isVerbose)
	} else if a.isDriven {
		a.warnOnce(r.Plan.Warnings)
		r.DescribeCommits()
	}
	if a.isDriven {
		a.describePlanner(r.Plan.Graph)
	}
	closeServer, err := a.listen(r, guard)
	if err != nil {
		r.Discard()
		return err
	}

	r.Start()
	err = a.await(r, interrupts)
	if errors.Is(err, errAborted) {
		env.Within(flushTimeout, picture.write) // a slow disk must not delay the end of the process
		return err
	}
	closeServer()
	unsubscribe() // all work is saved, so an interrupt may now end the process at once
	if err == nil && !r.WasStopped() && a.After != nil {
		err = a.After(a.params, a.Stdout)
	}
	return cmp.Or(err, picture.write())
}

// sameRequest is the time after a signal in which another one counts as the same request. The program timeout(1)
// signals the process and its process group, so the process gets two signals.
const sameRequest = 500 * time.Millisecond

// await returns the error of a run. The first interrupt stops the job. A second one makes await return errAborted while
// the job is still running.
func (a *app) await(r *runner.Runner, interrupts <-chan os.Signal) error {
	done := make(chan error, 1)
	go func() { done <- r.Wait() }()
	for firstInterrupt := (time.Time{}); ; {
		select {
		case err := <-done:
			return err
		case <-interrupts:
			now := a.now()
			if firstInterrupt.IsZero() {
				firstInterrupt = now
				r.Stop("stopping with a final checkpoint; interrupt again to abort at once")
			} else if now.Sub(firstInterrupt) >= sameRequest {
				return fmt.Errorf("%w; %s", errAborted, runner.NextStart(a.settings.keepsState()))
			}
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
