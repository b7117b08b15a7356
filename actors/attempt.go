package actors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/internal/bucket"
	"github.com/flyball-stream/flyball/actors/internal/lead"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
)

// An attempt is one execution of a flow, from a checkpoint to the end of the flow or to a failure. It deploys the
// tasks on all hosts, runs the leader on this host, and halts them all.
type attempt struct {
	job      *Job
	order    message.Deploy           // with the hosts at the start
	current  atomic.Pointer[[]string] // the hosts now, as in [message.Deploy]
	plan     *plan.Plan
	began    time.Time
	ctx      context.Context // ends when the outcome is known
	cancel   context.CancelFunc
	started  chan struct{} // closed when the leader and all hosts have started
	outcome  chan lead.Outcome
	followed chan struct{} // closed when the next attempt is the job's current one

	restarting     context.Context    // ends when requestRestart is called
	requestRestart context.CancelFunc // asks for a final checkpoint, and then for the next attempt
	holding        chan struct{}      // a semaphore, held during a hold and from the outcome on; see duringHold
	isHandedOver   atomic.Bool        // another host may lead the attempt

	goroutines  sync.WaitGroup
	stopLeader  func()
	checkpoints checkpoints
}

func newAttempt(j *Job, order message.Deploy, p *plan.Plan) *attempt {
	a := &attempt{
		job: j, order: order, plan: p, began: j.host.Clock.Wall(), started: make(chan struct{}),
		outcome: make(chan lead.Outcome, 1), followed: make(chan struct{}), holding: make(chan struct{}, 1),
		stopLeader: func() {},
	}
	a.current.Store(&order.Hosts)
	a.ctx, a.cancel = context.WithCancel(context.Background())
	a.restarting, a.requestRestart = context.WithCancel(context.Background())
	a.checkpoints = checkpoints{attempt: a, past: pastOf(&order), copying: make(chan struct{}, 1)}
	a.checkpoints.uploads = j.bucket.NewUploader(bucket.Attempt{
		Ctx: a.ctx, Generation: order.Generation, Began: a.began, Go: a.goroutines.Go,
		NotifySources: a.checkpoints.notifySources,
		End: func(err error) {
			a.end(lead.Outcome{Err: err, Kind: message.KindOf(err, message.State), Retriable: true})
		},
	})
	a.checkpoints.log = a.checkpoints.newLog()
	return a
}

// hosts returns the hosts of the attempt by index. The name of a host that has left is "".
func (a *attempt) hosts() []string { return *a.current.Load() }

// currentHosts returns the hosts that have not left.
func (a *attempt) currentHosts() []string {
	return (&message.Deploy{Hosts: a.hosts(), Leader: a.order.Leader}).CurrentHosts()
}

// otherHosts returns the current hosts except the leader's.
func (a *attempt) otherHosts() []string {
	return slices.DeleteFunc(a.currentHosts(), func(name string) bool { return name == a.order.Leader })
}

// deployAndLead deploys the tasks, leads them, and returns the outcome. If the flow is finished, the hosts only recover
// their sinks. When stop ends, the leader takes a final checkpoint.
func (a *attempt) deployAndLead(stop context.Context, finished bool) lead.Outcome {
	start, next, err := a.deploy(stop)
	if err != nil || finished {
		kind := message.User
		if volume.FailedIO(err) { // of a host's state directory, because errors of steps have their kinds
			kind = message.State
		}
		kind = message.KindOf(err, kind)
		return lead.Outcome{Err: err, Kind: kind, Retriable: kind == message.Lost}
	}
	return a.lead(stop, start, next)
}

// finish halts an attempt that has an outcome. It returns the outcome, or a worse one if tasks do not end.
func (a *attempt) finish(stop context.Context, o lead.Outcome) lead.Outcome {
	a.cancel()
	a.holding <- struct{}{}
	if a.isHandedOver.Load() {
		o = lead.Outcome{Err: ErrHandedOver}
	}
	if o.Err == nil && (!o.Reassigns || o.IsSaved) {
		a.checkpoints.settle()
	}

	err := a.halt(o.Err == nil && !o.Reassigns || stop.Err() != nil)
	if err == nil {
		if o.Err != nil && !a.isHandedOver.Load() {
			a.checkpoints.uploads.LeaveProgress()
		}
		return o
	}
	if o.Err == nil && !o.Reassigns { // all output is committed, so the remaining goroutines do no harm
		a.job.cfg.Logger.Warn("ended while something was still running", "err", err)
		return o
	}
	// Another attempt would run next to the remaining tasks.
	return lead.Outcome{Err: errors.Join(o.Err, err), Kind: message.Internal, Retriable: true}
}

// deploy makes the tasks on all hosts. It returns the message that lets them start, and the lowest number that a
// checkpoint may have. The sinks may take as long as they need, but after a stop only until the stop timeout.
func (a *attempt) deploy(stop context.Context) (start message.Start, next uint64, err error) {
	ctx, cancel := context.WithCancelCause(a.ctx)
	defer cancel(nil)
	a.goroutines.Go(func() {
		select {
		case <-stop.Done():
			if a.job.canceled.Err() == nil {
				env.Wait(ctx, a.job.cfg.StopTimeout)
			}
			cancel(a.job.unfinishedError())
		case <-ctx.Done():
		}
	})

	answers, err := a.job.host.AskEach(ctx, a.order.Hosts, func(name string) any {
		return restore.OrderFor(name, a.order, a.plan)
	})
	if err != nil {
		return start, 0, err
	}
	start.Generation, start.Stores = a.order.Generation, map[string]string{}
	for i, answer := range answers {
		d, err := host.As[message.Deployed](answer, nil)
		if err == nil {
			err = addOwner(start.Stores, d.Store, a.order.Hosts[i])
		}
		if err != nil {
			return start, 0, err
		}
		next = max(next, d.Next)
	}

	if m := a.order.Restored; hasSharedLog(m) { // a store that is away may have its marker
		next = max(next, m.ID+2)
	}
	a.checkpoints.ownStores = maps.Clone(start.Stores)
	for store, name := range a.job.located.hosts {
		if _, ok := start.Stores[store]; !ok { // only a replica has this part of the state
			start.Stores[store] = name
		}
	}
	return start, next, nil
}

// lead starts the leader and then the tasks, and waits for the outcome.
func (a *attempt) lead(stop context.Context, start message.Start, next uint64) lead.Outcome {
	leader := lead.New(a.leaderConfig(next, len(start.Stores) > len(a.checkpoints.ownStores)))
	var err error
	if a.stopLeader, err = a.job.host.StartLeader(&a.order, leader.Receive); err != nil {
		return lead.Outcome{Err: fmt.Errorf("lead flow %q: %w", a.job.graph.Flow, err)}
	}
	startOf := func(name string) any { return a.job.located.startOf(name, slices.Index(a.order.Hosts, name), start) }
	if _, err := a.job.host.AskEach(a.ctx, a.order.Hosts, startOf); err != nil {
		return lead.Outcome{Err: err, Kind: message.KindOf(err, message.Network), Retriable: true}
	}
	close(a.started)
	a.watchBacklogs()
	return a.awaitOutcome(stop)
}

// leaderConfig returns the configuration of the leader. The first checkpoint has the given number. If some state is
// only in replicas, the tasks that have read it capture all of theirs, so that later checkpoints do not need these.
func (a *attempt) leaderConfig(next uint64, captureAll bool) lead.Config {
	j, cfg := a.job, &a.job.cfg
	l := lead.Config{
		Plan: a.plan, Deploy: a.order, Began: a.began, CaptureAll: captureAll, ControlPeriod: cfg.ControlPeriod,
		Checkpoints: lead.CheckpointConfig{
			Interval: cfg.CheckpointInterval, Timeout: cfg.CheckpointTimeout,
			Tolerate: max(cfg.TolerateFailures, 0), Next: next, IsFirstDue: cfg.endsWithCheckpoint(j.from()),
		},
		Messenger: j.host, Go: a.goroutines.Go, Context: a.ctx, End: a.end, Stopping: a.checkpoints.uploads.Stop,
		Store: &a.checkpoints, AskHosts: a.askAll, Observer: j.stats, Reported: j.stats.Reported,
		Moving: j.stats.setMoving, Clock: j.host.Clock, Log: cfg.Logger, Fault: cfg.fault,
		Ran: cfg.Events.CheckpointRun, Scrub: a.checkpoints.scrub, Commits: a.commitConfig(),
		IsTemporary: j.temp != "" && j.bucket == nil, CheckStore: j.bucket.Verify,
	}
	switch {
	case cfg.Adaptive:
		l.Schedule = governor.NewSchedule(governor.ScheduleConfig{
			Recovery: cfg.Goals.Recovery, First: max(cfg.CheckpointInterval, 0), Expiry: cfg.expiry,
		})
	case cfg.Relax && cfg.CheckpointInterval > 0:
		l.Schedule = governor.NewSchedule(governor.ScheduleConfig{Fixed: cfg.CheckpointInterval, Expiry: cfg.expiry})
	}
	if cfg.SkipUnchanged {
		l.Verify = a.checkpoints.verify
	}
	if cfg.Epoch != nil {
		l.Defers = cfg.Epoch.Defers
	}
	if b := cfg.MicroBatch; b != nil {
		l.Batches = &lead.BatchConfig{Interval: b.Interval, Every: b.Every, Policy: j.tuning.Watch(b.Policy())}
	}
	return l
}

// awaitOutcome waits for the outcome. It passes requests to drain and to stop the flow to the leader.
func (a *attempt) awaitOutcome(stop context.Context) lead.Outcome {
	draining := a.job.draining.Done()
	if a.order.Restored.IsFilling() { // the next attempt drains
		draining = nil
	}
	select {
	case o := <-a.outcome:
		return o
	case <-stop.Done():
	case <-a.restarting.Done():
		o := a.awaitFinalCheckpoint()
		o.Reassigns = o.Err == nil && o.Outgrown == nil
		o.IsSaved = o.Reassigns
		return o
	case <-draining:
		a.sendLeader(lead.Drain{})
		select {
		case o := <-a.outcome:
			return o
		case <-stop.Done():
		}
	}
	return a.awaitFinalCheckpoint()
}

// awaitFinalCheckpoint stops the attempt and waits for the outcome.
func (a *attempt) awaitFinalCheckpoint() lead.Outcome {
	timeout, cancel := context.WithTimeout(a.job.canceled, a.job.cfg.StopTimeout)
	defer cancel()
	if a.job.canceled.Err() == nil {
		a.checkpoints.uploads.Stop()
		a.sendLeader(lead.Stop{})
	}
	select {
	case o := <-a.outcome:
		if o.Err == nil {
			o.Err = a.checkpoints.checkFinal()
		}
		return o
	case <-timeout.Done():
		return lead.Outcome{Err: a.job.unfinishedError(), Kind: message.State, Retriable: true}
	}
}

// end sets the outcome of the attempt, unless it has one.
func (a *attempt) end(o lead.Outcome) {
	select {
	case a.outcome <- o:
	default:
	}
}

func (a *attempt) sendLeader(msg any) { a.job.host.SendLeader(&a.order, msg) }

// savepoint takes a savepoint and returns its number when it is durable. Before the first
// attempt of a job, a is nil.
func (a *attempt) savepoint(ctx context.Context, label string) (uint64, error) {
	if err := a.awaitLeader(ctx); err != nil {
		return 0, err
	}

	reply := make(chan lead.Saved, 1)
	a.sendLeader(lead.Savepoint{Label: label, Reply: reply})
	r, err := await(ctx, a, reply)
	if errors.Is(err, ErrNotRunning) && len(reply) > 0 { // the leader has answered before it ended
		r, err = <-reply, nil
	}
	return r.ID, cmp.Or(err, r.Err)
}

// askHosts sends a request to hosts at the same time and returns their answers in order. It returns at the first
// error.
func (a *attempt) askHosts(ctx context.Context, hosts []string, request any) ([]any, error) {
	return a.job.host.AskEach(ctx, hosts, func(string) any { return request })
}

// askAll sends a request to all hosts of the attempt and waits for their answers.
func (a *attempt) askAll(ctx context.Context, request any) error {
	_, err := a.job.host.AskEach(ctx, a.currentHosts(), func(name string) any {
		if load, ok := request.(message.LoadState); ok {
			return load.For(slices.Index(a.hosts(), name))
		}
		return request
	})
	return err
}

// halt ends the tasks on all hosts and the leader, and waits for them. It waits only briefly if no other attempt
// follows.
func (a *attempt) halt(last bool) error {
	timeout, toAnswer := a.job.cfg.HaltTimeout, a.job.cfg.Epoch.patience()
	if last {
		timeout, toAnswer = min(timeout, host.LastHalt), time.Second
	}
	ctx, cancel := env.WithTimeout(context.Background(), timeout+toAnswer)
	defer cancel()
	err := a.haltHosts(ctx, timeout)
	_, ended := env.Within(timeout, func() error {
		a.stopLeader()
		a.goroutines.Wait()
		return nil
	})
	if !ended {
		err = errors.Join(err, fmt.Errorf("stop flow %q: after %v a source or the disk does not respond",
			a.job.graph.Flow, timeout))
	}
	return err
}

// haltHosts ends the tasks on all hosts and adds their last stats to the job's. A host that cannot be reached has
// lost the leader, and ends its tasks without a request.
func (a *attempt) haltHosts(ctx context.Context, timeout time.Duration) error {
	hosts := a.currentHosts()
	if a.isHandedOver.Load() {
		hosts = []string{a.order.Leader}
	}
	errs := make([]error, len(hosts))
	env.ForEach(hosts, func(i int, name string) {
		r, err := host.As[message.Report](a.job.host.Ask(ctx, name, message.Halt{Timeout: timeout}))
		if err == nil {
			a.job.stats.record(r, true)
		} else if !errors.Is(err, message.ErrAbsent) {
			errs[i] = err
		}
	})
	return errors.Join(errs...)
}
