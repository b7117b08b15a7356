package actors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/internal/lead"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Run runs the flow until its input ends or ctx does. In the second case it first takes a final checkpoint, from
// which a later run resumes. If a task fails, the flow restarts from its last checkpoint as the restart policy
// allows. It does not restart after an error that is [operator.Permanent], or if its first attempt cannot open its
// state and sinks, unless it [Config.Resumes]. A start that the checks refuse changes nothing.
//
// Run returns nil if the flow has ended in one of these ways and all its output is committed. If the keyed state
// outgrows the goals for memory and disk, the run ends as if ctx had ended, with an error. If the state is half above
// its limit in memory, the run fails without a final checkpoint.
func (j *Job) Run(ctx context.Context) (err error) {
	defer close(j.ended)
	defer j.stats.setEnded()
	defer j.forgetTemporary()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	defer context.AfterFunc(j.canceled, stop)()
	defer j.startBalancing(ctx)()
	defer j.tuning.Start(ctx)()
	defer j.startJudging(ctx)()

	restarts, logged := restarts{policy: j.cfg.Restart}, ""
	faults := hostFaults{job: j, counts: map[string]int{}}
	first := 1
	if j.taken != nil {
		first = j.taken.Order.Attempt
	}
	isSaved, last := true, first
	defer leaveStore(j)
	defer func() { foldAtEnd(j, last, err) }()
	for number := first; ; number++ {
		o := j.runAttempt(ctx, number, isSaved)
		isSaved = o.IsSaved
		last = number
		if o.Reassigns && ctx.Err() == nil {
			continue
		}
		if errors.Is(o.Err, ErrHandedOver) {
			return o.Err
		}
		if o.Err == nil && o.Outgrown == nil && ctx.Err() == nil && leaveStore(j) {
			j.cfg.Logger.Warn("a failover may have taken the flow's last commit, restarting", "attempt", number)
			continue
		}
		if o.Err == nil {
			return j.outgrownError(o)
		}
		// Without all hosts, or without the results of all calls, there is no final checkpoint.
		if (o.Kind == message.Lost || o.Kind == message.Hung) && ctx.Err() != nil {
			return fmt.Errorf("stop flow %q: %w: %w", j.graph.Flow, ErrUnfinished, o.Err)
		}

		if j.stats.takeProgress() {
			restarts.resetFailures()
			clear(faults.counts)
		}
		isRestart, isLasting := number > 1 || j.cfg.hasOpenedBefore(), message.IsLasting(o.Err)
		if operator.IsDenied(o.Err) && (isRestart || j.stats.completed() > 0) { // a host may join in a rotation
			o.Kind, o.Retriable, isLasting = message.Unavailable, true, false
		}
		if ctx.Err() == nil && leaveStore(j) { // the failure may follow from that failover
			o.Kind, o.Retriable, isLasting = message.Unavailable, true, false
		}
		wait, restart := restarts.next(o.Kind)
		retriable := isRestart || o.Retriable || o.Kind == message.Lost
		isLast := !restart || !retriable || isLasting
		o.Err = faults.report(ctx, o, isLast)
		if isLast || ctx.Err() != nil {
			return o.Err
		}

		if text := o.Err.Error(); text != logged {
			logged = text
			j.cfg.Logger.Warn("flow failed, restarting", "attempt", number, "after", wait, "err", o.Err)
		} else {
			j.cfg.Logger.Warn("flow failed again in the same way, restarting", "attempt", number, "after", wait)
		}
		j.stats.setRestarting(number+1, wait, o.Err)
		env.Wait(ctx, wait)
		if ctx.Err() != nil {
			return o.Err
		}
	}
}

// runAttempt runs the flow from its latest checkpoint to the end or to a failure. If isSaved is true, no attempt
// of the run has left work behind that checkpoint.
func (j *Job) runAttempt(ctx context.Context, number int, isSaved bool) lead.Outcome {
	if taken := j.taken; taken != nil {
		j.taken = nil
		return j.continueAttempt(ctx, taken)
	}
	if err := j.awaitHosts(ctx); err != nil {
		return stoppedEarly(isSaved, err)
	}

	j.stats.setStarting()
	defer j.host.Disconnect()
	l, err := j.restartLayout()
	if err != nil {
		return lead.Outcome{Err: err, Kind: message.State}
	}
	order, finished, err := j.prepareAttempt(ctx, number, &l)
	if ctx.Err() != nil && errors.Is(err, context.Cause(ctx)) { // it was stopped while it waited for the bucket
		return stoppedEarly(isSaved, err)
	}
	if j.awaitCluster(ctx, err) {
		return lead.Outcome{Err: err, Kind: message.Lost}
	}
	if err != nil {
		kind := message.KindOf(err, message.State)
		// If a service does not answer now, it will be back: its address was right when the checkpoint was taken.
		retriable := kind == message.Unavailable && order.Restored != nil || errors.Is(err, remote.ErrContended) ||
			errors.Is(err, errUnread) || errors.Is(err, remote.ErrInterrupted) || remote.IsInterrupted(err) ||
			errors.As(err, new(*operator.LostOutput)) && !operator.IsPermanent(err) // the next check has the remedies
		if j.ignoresFrom && !j.started && !retriable {
			err = j.cfg.explainSpent(err)
		}
		return lead.Outcome{Err: err, Kind: kind, Retriable: retriable}
	}
	if finished && len(order.Hosts) == 1 { // prepareAttempt has recovered all sinks
		j.endAtRecovery(nil)
		return lead.Outcome{}
	}

	j.tuning.load(order.Restored, j.cfg.Resumes)
	a := newAttempt(j, order, l.plan)
	return j.runTasks(ctx, a, func() lead.Outcome { return a.deployAndLead(ctx, finished) })
}

// stoppedEarly returns the outcome of an attempt that was stopped while it waited to start.
func stoppedEarly(isSaved bool, err error) lead.Outcome {
	if isSaved {
		return lead.Outcome{}
	}
	return lead.Outcome{Err: err, Kind: message.Lost}
}

// runTasks makes an attempt the current one, calls leadTasks for its outcome, and halts it.
func (j *Job) runTasks(stop context.Context, a *attempt, leadTasks func() lead.Outcome) lead.Outcome {
	j.stats.startAttempt(a.order.Attempt, a.plan, a.order.Restored.IsFilling())
	j.stats.setBalance(j.cfg.isBalanced, keyedSteps(j.Plan()))
	if before := j.current.Swap(a); before != nil {
		close(before.followed)
	}
	o := a.finish(stop, leadTasks())
	j.stats.endAttempt(o)
	if a.order.Restored.IsFilling() && a.order.Consent != (operator.Consent{}) {
		j.consentUntil = j.stats.completed()
	}
	if o.Err == nil {
		j.forget(a.order.State)
	}
	return o
}

// awaitHosts waits until the job can reach all its hosts, and these are ready for an attempt.
func (j *Job) awaitHosts(ctx context.Context) error {
	for {
		others := j.otherHosts()
		name, changed, err := j.host.Exchange.Unreachable(others)
		if err == nil {
			name, err = j.prepareHosts(ctx, others)
		}
		if err == nil {
			return nil
		}

		j.stats.setWaiting(fmt.Sprintf("waiting for %s: %v", name, err))
		select {
		case <-changed:
		case <-time.After(time.Second):
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			return fmt.Errorf("waiting for host %q: %w", name, err)
		}
	}
}

// prepareHosts calls [Config.PrepareHost] for some hosts at the same time. It returns the first host that is not
// ready, and the error.
func (j *Job) prepareHosts(ctx context.Context, others []string) (name string, err error) {
	if j.cfg.PrepareHost == nil {
		return "", nil
	}
	errs := make([]error, len(others))
	env.ForEach(others, func(i int, name string) { errs[i] = j.cfg.PrepareHost(ctx, name) })
	for i, err := range errs {
		if err != nil {
			return others[i], err
		}
	}
	return "", nil
}

// unfinishedError returns the error of a run whose final checkpoint was not complete in time, or that was canceled.
func (j *Job) unfinishedError() error {
	if j.canceled.Err() != nil {
		return fmt.Errorf("run flow %q: %w", j.graph.Flow, ErrCanceled)
	}
	err := fmt.Errorf("stop flow %q: %w after %v", j.graph.Flow, ErrUnfinished, j.cfg.StopTimeout)
	s := j.Stats()
	if why := cmp.Or(s.Checkpoints.Bucket.Trouble(), s.LargestBacklog()); why != "" {
		return fmt.Errorf("%w: %s", err, why)
	}
	return err
}

// outgrownError returns the error of a run that ended because its keyed state had no more room, or else nil.
func (j *Job) outgrownError(o lead.Outcome) error {
	if o.Outgrown == nil {
		return nil
	}
	bound := j.Bound()
	cause, remedy := bound.Explain(o.Outgrown, j.Stats())
	if j.temp != "" {
		remedy += ", and keep the state in a directory (-state) to resume from there"
	} else {
		remedy = "its state is saved: " + remedy + ", and run again"
	}
	return fmt.Errorf("run flow %q: stopped because %s; %s", j.graph.Flow, cause, remedy)
}

// A RestartPolicy says how often and how soon a failed job restarts from its last checkpoint.
type RestartPolicy struct {
	// Attempts is the number of restarts without progress in between; see [stats.Checkpoint]. Default 6; below zero
	// none.
	Attempts int
	// Backoff is the wait before the first restart. It doubles for each further one, up to MaxBackoff. Defaults 100
	// ms and 10 s.
	Backoff, MaxBackoff time.Duration
	// UserAttempts limits the restarts after failures of the flow's own functions, which often fail again on the same
	// record. Default 3; below zero none.
	UserAttempts int
}

func (p RestartPolicy) withDefaults() RestartPolicy {
	setDefault(&p.Attempts, 6)
	setDefault(&p.UserAttempts, 3)
	setDefault(&p.Backoff, 100*time.Millisecond)
	setDefault(&p.MaxBackoff, 10*time.Second)
	return p
}

// restarts decides whether a job restarts. It is pure.
type restarts struct {
	policy      RestartPolicy
	failed      int // attempts in a row without progress
	user        int // attempts among them in which the flow's own functions have failed
	unavailable int // further attempts in a row that have failed because a service did not answer
}

// resetFailures makes the next failure count as the first one, because the job has got on since the last one.
func (r *restarts) resetFailures() { r.failed, r.user, r.unavailable = 0, 0, 0 }

// next returns the wait before the next attempt, and whether there is one. The policy does not limit the attempts
// after the loss of a host, which wait for the host, and those while a service does not answer. There is no attempt
// after a failure of the engine itself, which would fail again in the same way or do harm.
func (r *restarts) next(kind message.Kind) (wait time.Duration, restart bool) {
	if kind == message.Lost {
		return 0, true
	}
	if kind == message.Unavailable && r.policy.Attempts >= 0 {
		r.unavailable++
		return r.backoff(r.unavailable), true
	}

	r.failed++
	if kind == message.User {
		r.user++
	}
	if kind == message.Internal || r.failed > max(r.policy.Attempts, 0) || r.user > max(r.policy.UserAttempts, 0) {
		return 0, false
	}
	return r.backoff(r.failed), true
}

// backoff returns the wait before the nth attempt in a row.
func (r *restarts) backoff(n int) time.Duration {
	wait := r.policy.Backoff
	for range n - 1 {
		wait *= 2
		if wait >= r.policy.MaxBackoff {
			return r.policy.MaxBackoff
		}
	}
	return min(wait, r.policy.MaxBackoff)
}
