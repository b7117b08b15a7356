package actors

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/flyball-stream/flyball/actors/internal/changes"
	"github.com/flyball-stream/flyball/actors/internal/lead"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Everything that changes a running job passes its queue (package changes) and runs alone. A change of parallelism,
// whoever asks for it, then takes these steps:
//
//  1. The job checks that it can have the target.
//  2. All hosts reserve the memory for it, if that is more than they have.
//  3. The cluster records it, and adds the hosts that the job can use with it.
//  4. The job sets its layout, and the leader of the attempt moves the tasks.
//  5. The job settles: record, hosts and reservations follow the layout.
//
// Invariant: a target reaches the record and the tasks only after all hosts have reserved the memory for it. So the
// epoch that follows a failure in any step can start with the record.
//
// The tuner's target may be a trial. An epoch that starts with it goes back to the accepted parallelism, which it finds
// in its checkpoint. So the job takes a checkpoint before it records a target of the tuner.
//
// Step 5 follows success and failure alike. After success it frees hosts and memory; after a failure the layout is the
// old one, and the same calls take the record and the reservations back. There is no separate undo that could be wrong.
// If step 5 fails, the job is not settled, and the cluster repeats it.

// A Change describes how the tasks of a running job change.
type Change struct {
	// Parallelism is the new number of subtasks of the steps that do not set their own; 0 keeps it.
	Parallelism int
	// Owners changes the owners of key groups, or replaces tasks, in a copy of the assignment after the change of
	// parallelism. Nil keeps them.
	Owners func(p *plan.Plan, a *plan.Assignment) error
	// IsTuned says that the tuner asks for the change. It then spreads the tasks as [Job.Rescale] does, and gives way
	// to a user's rescale.
	IsTuned bool

	spreads    bool   // the tasks are spread evenly over the hosts
	vacates    string // a host that keeps no task
	mayRestart bool   // the job stops and starts again if the change cannot be live
	pins       bool   // the tuner leaves the parallelism alone from then on
}

// request returns the description of the change for the queue.
func (c Change) request() changes.Request {
	switch {
	case c.Parallelism <= 0:
		return changes.Request{Kind: changes.Owners}
	case c.IsTuned:
		return changes.Request{Kind: changes.Tune, Parallelism: c.Parallelism}
	}
	return changes.Request{Kind: changes.Rescale, Parallelism: c.Parallelism}
}

// A Cluster takes part in each change of a job's parallelism. The job calls it while no other change is under way, and
// may repeat each call.
type Cluster interface {
	// Reserve sets the memory that each host has reserved for the job to the bound of a parallelism. If a host has too
	// little, the error wraps [ErrNoMemory], and other hosts may have reserved it.
	Reserve(ctx context.Context, parallelism int) error
	// Record sets the parallelism with which the next epoch starts, and the number of hosts that the job can use.
	Record(ctx context.Context, parallelism int) error
	// AddHosts adds the hosts that the job lacks for its record, as far as there are any.
	AddHosts(ctx context.Context, c *Changer) error
	// RemoveHosts removes the hosts that the job has beyond its record.
	RemoveHosts(ctx context.Context, c *Changer) error
}

// A Changer changes a job while no other change is under way. It is valid during the call that receives it.
type Changer struct{ job *Job }

// ErrNotLive is part of the errors of [Job.Move] that say why the job must stop and start again for a change.
var ErrNotLive = lead.ErrNotLive

// ErrNoMemory is part of the errors of [Job.Move] that say which node lacks the memory for a change.
var ErrNoMemory = errors.New("not enough memory")

// ErrSuperseded is part of the error of a change of parallelism that has not begun, because a later target counts, or
// that of a user.
var ErrSuperseded = changes.ErrSuperseded

var (
	errOtherShape   = lead.NotLive(errors.New("some steps have their own parallelism, and would run in other tasks"))
	errOtherWindows = lead.NotLive(errors.New("its memory goal must be divided among more tasks"))
)

// WhyNotLive returns the reason of an error that wraps [ErrNotLive], and "" for other errors.
func WhyNotLive(err error) string {
	if e, ok := errors.AsType[*lead.NotLiveError](err); ok {
		return e.Why.Error()
	}
	return ""
}

// Move changes the tasks of the running job, and the owners of its key groups, while records flow. It first waits in
// the job's queue, and returns when the job runs by the new assignment. If an attempt fails meanwhile, the next one
// starts with it. If ctx ends, a move that has begun goes on.
func (j *Job) Move(ctx context.Context, c Change) error {
	c.spreads = c.spreads || c.IsTuned
	if _, err := j.submit(ctx, c); err != nil {
		return fmt.Errorf("change the tasks of flow %q: %w", j.graph.Flow, err)
	}
	return nil
}

// Rescaled describes a change of parallelism that is complete.
type Rescaled struct {
	Previous  int      // the parallelism when the change began
	Hosts     []string // when it ended, the leader first
	Restarted string   // why the job has stopped and started again; "" if records have flowed all the time
}

// Rescale changes the parallelism of the running job as Move does. If that is not possible while records flow,
// the job stops at a checkpoint and starts again. The tuner leaves the parallelism alone from then on.
func (j *Job) Rescale(ctx context.Context, parallelism int) (Rescaled, error) {
	if parallelism < 1 {
		return Rescaled{}, fmt.Errorf("rescale flow %q: a parallelism of %d: want 1 or more", j.graph.Flow, parallelism)
	}
	r, err := j.submit(ctx, Change{Parallelism: parallelism, spreads: true, mayRestart: true, pins: true})
	if err != nil {
		return Rescaled{}, fmt.Errorf("rescale flow %q to %d: %w", j.graph.Flow, parallelism, err)
	}
	return r, nil
}

// ChangeHosts calls f, which changes the hosts or the leader of the job. It waits for the change under way, and goes
// before all others in the queue.
func (j *Job) ChangeHosts(ctx context.Context, f func(*Changer) error) error {
	return j.queue.Do(ctx, changes.Request{Kind: changes.Hosts}, func() error { return f(&Changer{j}) })
}

// IsMoving reports whether the tasks, the hosts or the leader of the job are changing.
func (j *Job) IsMoving() bool { return j.queue.IsBusy() }

// IsSettled reports false from the start of a change of parallelism until [Changer.Settle] has succeeded.
func (j *Job) IsSettled() bool { return !j.isUnsettled.Load() }

// submit waits in the queue, and carries out a change.
func (j *Job) submit(ctx context.Context, c Change) (r Rescaled, err error) {
	err = j.queue.Do(ctx, c.request(), func() (err error) {
		carryOut := (*Changer).move
		if c.Parallelism > 0 {
			carryOut = (*Changer).rescale
		}
		r.Previous = j.Parallelism()
		r.Restarted, err = carryOut(&Changer{j}, ctx, c)
		r.Hosts = j.Hosts()
		return err
	})
	return r, err
}

// rescale takes the steps of a change of parallelism.
func (ch *Changer) rescale(ctx context.Context, c Change) (restarted string, err error) {
	j, cluster := ch.job, ch.job.cfg.Cluster
	if c.IsTuned && j.isRescaled {
		return "", fmt.Errorf("%w by a user's rescale", ErrSuperseded)
	}
	target, check := *j.layout.Load(), c
	check.Owners = nil // it is called once, and with the hosts that the job then has
	if _, err := j.changeLayout(&target, check); err != nil {
		return "", err
	}
	if cluster == nil {
		return ch.move(ctx, c)
	}

	j.isUnsettled.Store(true)
	if c.Parallelism > j.Parallelism() || target.bound.Total > j.Bound().Total {
		err = cluster.Reserve(ctx, c.Parallelism)
	}
	if err == nil && c.IsTuned {
		err = ch.Checkpoint(ctx)
	}
	if err == nil {
		err = cluster.Record(ctx, c.Parallelism)
	}
	if err == nil {
		err = cluster.AddHosts(ctx, ch)
	}
	if err == nil {
		restarted, err = ch.move(ctx, c)
	}
	if ctx.Err() != nil { // tasks may still move, and need their memory
		return restarted, err
	}
	if why := ch.Settle(ctx); why != nil && err == nil && ctx.Err() == nil && !j.stats.hasEnded() {
		err = fmt.Errorf("its tasks have moved, and it will free nodes and memory later: %w", why)
	}
	return restarted, err
}

// Settle lets the cluster's record, the hosts and their reservations follow the parallelism that the job has. The job
// must have a [Cluster].
func (ch *Changer) Settle(ctx context.Context) error {
	j, cluster := ch.job, ch.job.cfg.Cluster
	err := cluster.Record(ctx, j.Parallelism())
	if err == nil { // until then the next epoch might start with another parallelism
		err = cmp.Or(cluster.RemoveHosts(ctx, ch), cluster.Reserve(ctx, j.Parallelism()))
	}
	j.isUnsettled.Store(err != nil)
	return err
}

// changeLayout applies a change to a layout of the running job. NotLive says why the job must stop and start again.
func (j *Job) changeLayout(l *layout, c Change) (notLive, err error) {
	if a := j.current.Load(); a == nil || a.isHandedOver.Load() || j.stats.hasEnded() {
		return nil, ErrNotRunning
	}
	if l.assignment == nil { // the caller has copied it just before the first attempt
		return nil, ErrNotRunning
	}
	if notLive, err = l.apply(c, j.cfg); err == nil && !c.mayRestart {
		err = notLive
	}
	return notLive, err
}

// move sets the layout of a change, and waits until an attempt runs by it. If the job stops and starts again for that,
// move returns the reason.
func (ch *Changer) move(ctx context.Context, c Change) (restarted string, err error) {
	j := ch.job
	if c.pins {
		j.isRescaled = true
		j.PinParallelism()
	}

	var before layout
	var running *attempt
	var notLive error
	if err := j.updateLayout(func(l *layout) (err error) {
		before, running = *l, j.current.Load()
		if running == nil {
			return ErrNotRunning
		}
		notLive, err = j.changeLayout(l, c)
		return err
	}); err != nil {
		return "", err
	}

	err = notLive
	if err == nil {
		running, err = j.reachLayout(ctx)
	}
	if errors.Is(err, ErrNotLive) && c.mayRestart {
		restarted = WhyNotLive(err)
		j.cfg.Logger.Info("stopping at a checkpoint to start again with other tasks", "why", restarted)
		err = j.restart(ctx, running)
	}
	if refusal, ok := errors.AsType[*lead.RefusedError](err); ok {
		j.revert(before, running, refusal.Current)
	}
	if now := j.layout.Load(); err == nil && now.parallelism != before.parallelism {
		j.cfg.Logger.Info("rescaled", "parallelism", now.parallelism, "bound", now.bound.Brief())
	}
	return restarted, err
}

// revert gives up a change that an attempt has refused. The attempt goes on by the current assignment.
func (j *Job) revert(before layout, a *attempt, current *plan.Assignment) {
	_ = j.updateLayout(func(l *layout) error {
		if a.ctx.Err() != nil { // the next attempt may have started with the change
			return ErrNotRunning
		}
		*l = before
		l.hosts, l.assignment, l.isMoved = a.hosts(), current, true
		return nil
	})
}

// reachLayout waits until an attempt runs by the assignment of the layout. It returns the attempt that has answered.
func (j *Job) reachLayout(ctx context.Context) (*attempt, error) {
	for {
		a := j.current.Load()
		err := a.move(ctx)
		if !errors.Is(err, ErrNotRunning) {
			return a, err
		}
		if err := j.awaitNextAttempt(ctx, a); err != nil {
			return a, err
		}
	}
}

// restart ends an attempt with a final checkpoint, and waits until the next one runs.
func (j *Job) restart(ctx context.Context, a *attempt) error {
	a.requestRestart()
	if err := j.awaitNextAttempt(ctx, a); err != nil {
		return err
	}
	// The attempt may have been prepared before the layout changed.
	next, err := j.reachLayout(ctx)
	if errors.Is(err, ErrNotLive) {
		return j.restart(ctx, next)
	}
	return err
}

// awaitNextAttempt waits until an attempt has been followed by another one. It returns [ErrNotRunning] if none will.
func (j *Job) awaitNextAttempt(ctx context.Context, a *attempt) error {
	select {
	case <-a.followed:
		return nil
	case <-j.ended:
		return ErrNotRunning
	case <-ctx.Done():
		return ctx.Err()
	}
}

// move asks the leader of the attempt to reach the assignment of the job's layout, and waits for that.
func (a *attempt) move(ctx context.Context) error {
	if err := a.awaitLeader(ctx); err != nil {
		return err
	}
	l := a.job.layout.Load()
	if !a.plan.HasShapeOf(l.plan) {
		return errOtherShape
	}
	if l.bound.Goal > 0 && l.parallelism > a.order.Parallelism {
		return errOtherWindows
	}
	reply := make(chan error, 1)
	a.sendLeader(lead.Move{Target: l.assignment, Reply: reply})
	answer, err := await(ctx, a, reply)
	return cmp.Or(answer, err)
}

// awaitLeader waits until the leader of the attempt receives messages. Before the first attempt of a job, a is nil.
func (a *attempt) awaitLeader(ctx context.Context) error {
	if a == nil {
		return ErrNotRunning
	}
	_, err := await(ctx, a, a.started)
	if err == nil && a.ctx.Err() != nil {
		err = ErrNotRunning
	}
	return err
}

// await waits for an answer of the leader. It returns [ErrNotRunning] if the attempt ends first.
func await[T any](ctx context.Context, a *attempt, reply <-chan T) (answer T, err error) {
	select {
	case answer = <-reply:
		return answer, nil
	case <-ctx.Done():
		return answer, ctx.Err()
	case <-a.ctx.Done():
		return answer, ErrNotRunning
	}
}
