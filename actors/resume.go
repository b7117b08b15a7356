package actors

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/internal/bucket"
	"github.com/flyball-stream/flyball/actors/internal/connector"
	"github.com/flyball-stream/flyball/actors/internal/task"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// SurveyBucket returns the identity of the state in a job's bucket, "" if it is empty, and the lowest number that an
// epoch needs to take the bucket over.
func SurveyBucket(ctx context.Context, flow string, cfg Config) (stateID string, epoch uint64, err error) {
	return bucket.Identify(ctx, cfg.Bucket, flow, cfg.withDefaults().Logger)
}

// IsOutdated reports whether a job has a bucket in which another run has gone on, apart from a checkpoint or beyond it.
func IsOutdated(ctx context.Context, m *snapshot.Manifest, cfg Config) (bool, error) {
	if cfg.Bucket == nil {
		return false, nil
	}
	return bucket.Outdates(ctx, cfg.Bucket, m, cfg.withDefaults().Logger)
}

// findCheckpoint returns the checkpoint with a number or, for 0, the newest checkpoint without damage, and the
// damage that it has skipped. Elsewhere is as in [snapshot.Store.Latest].
func findCheckpoint(
	store *snapshot.Store, number uint64, elsewhere func(*snapshot.Manifest) error,
) (*snapshot.Manifest, []snapshot.Damage, error) {
	store.AwaitRepair()
	if number != 0 {
		m, err := store.Load(number)
		if err == nil && elsewhere != nil {
			err = elsewhere(m)
		}
		return m, nil, err
	}

	m, damage, err := store.Latest(elsewhere)
	for _, d := range damage {
		if err != nil {
			err = fmt.Errorf("%w\n%w", err, d)
		}
	}
	return m, damage, err
}

// prepareAttempt checks the start, stops earlier attempts from writing, finds the checkpoint to restore, and recovers
// the sinks by it. It returns the order for the hosts, and whether the flow is finished. A run that is stopped while it
// starts still takes a final checkpoint, so stop ends at once only the waits for a bucket.
func (j *Job) prepareAttempt(
	stop context.Context, number int, l *layout,
) (order message.Deploy, finished bool, err error) {
	ctx, store := context.WithoutCancel(stop), j.host.Store
	order = message.Deploy{
		Attempt: number, Hosts: l.hosts, Leader: j.host.Name, Apart: j.cfg.isApart(),
		Parallelism: l.parallelism, Assignment: l.assignment, Rereads: j.cfg.Rereads(j.graph), Job: j.cfg.job(j.graph),
	}
	skipped, err := j.beginGeneration(stop, &order, l)
	if err != nil {
		return order, false, err
	}
	from := j.from()
	m, err := logRecovery{j, order.Generation}.findRestorable(ctx, from)
	if err != nil {
		return order, false, err
	}
	order.Kept, order.Consent = numbersOf(store), consentOf(j)
	if skipsLog(store, m, from) {
		order.Kept = m.WithCommits(order.Kept, store.NextCheckpoint()-1)
	}
	if skipped && from >= newestOf(order.Kept) { // sinks have the output of the damaged checkpoint
		order.Kept = append(order.Kept, store.NextCheckpoint()-1)
	}
	p := prospect{
		manifest: m, store: store, state: order.State, generation: order.Generation, kept: order.Kept,
		goesBack: from != 0 && (skipped || from < newestOf(order.Kept)), isOwned: true,
		server: j.bucket.Server(), hasGoneBack: j.bucket.HasGoneBack(),
	}
	order.Kept = p.keptOrLost()
	v, err := j.check(stop, &order, l, p)
	if err != nil {
		return order, false, err
	}
	r := v.restored
	lowered := r.LowerWatermarks(j.cfg.LowerWatermarks)
	j.followState(l, r.Manifest)
	order.Restored, order.Declared, order.Assignment = r.Manifest, r.Declared, l.assignment

	if err := j.confirmRestored(ctx, m, []string{j.host.Name}); err != nil {
		return order, false, err
	}
	if err := j.bucket.PublishLatest(stop, m, skipped); err != nil {
		return order, false, err
	}
	if err := j.host.Connect(ctx, &order); err != nil {
		return order, false, p.explain(j.cfg.Bucket, err)
	}
	if !v.isPlain && !j.started && !r.Finished() {
		if err := j.tryReaders(stop, &order); err != nil {
			return order, false, err
		}
	}
	recovery := restore.SinkRecovery{Deploy: &order, Host: j.host.Name, CheckStore: j.bucket.Verify, Fault: j.cfg.fault}
	if j.cfg.Epoch != nil || j.bucket != nil { // another process may run a later attempt already
		recovery.Generation = order.Generation
	}
	if err := j.recoverSinks(stop, r, recovery); err != nil {
		j.endAtRecovery(err)
		return order, false, p.explain(j.cfg.Bucket, err)
	}
	if err := j.bucket.Resolve(stop); err != nil {
		return order, false, err
	}
	j.reportRestored(r, lowered)
	return order, r.Finished(), nil
}

// beginGeneration makes an attempt the owner of the store and the bucket, unless the start is refused, and sets its
// generation and the identity of its state. It reports whether the newest checkpoint of the bucket was skipped because
// of damage.
func (j *Job) beginGeneration(stop context.Context, order *message.Deploy, l *layout) (skipped bool, err error) {
	// The cluster numbers the epochs, so that a later epoch can stop this one from writing. Without a cluster the
	// store numbers the attempts.
	store, epoch, g := j.host.Store, j.cfg.Epoch, snapshot.Generation(0)
	if epoch != nil {
		g = epoch.generation(order.Attempt)
	}
	if err := store.FoldLocalLog(); err != nil { // of the attempt before
		return false, err
	}
	if j.ignoresFrom, err = isFromSpent(stop, j); err != nil {
		return false, err
	}
	from := j.cfg.From
	if j.started || j.ignoresFrom {
		from = 0
	}
	if order.Generation, err = j.bucket.Survey(stop, g, from); err != nil {
		return false, err
	}
	if err := j.checkUnclaimed(stop, order, l); err != nil {
		return false, err
	}
	j.cfg.fault(env.BeforeBegin)
	if order.Generation, err = store.Begin(context.WithoutCancel(stop), order.Generation); err != nil {
		return false, err
	}
	j.cfg.fault(env.AfterBegin)

	if err := j.deleteUnconfirmed(); err != nil {
		return false, err
	}
	skipped, err = j.bucket.Claim(stop, order.Generation, placementOf(l, &j.cfg))
	order.State = store.ID() // it may be the bucket's now
	if epoch != nil {
		order.State = epoch.StateID
	}
	if err != nil {
		return false, err
	}
	lacksCommits, err := logRecovery{j, order.Generation}.foldBucket(stop)
	return skipped || lacksCommits, err
}

// reportRestored logs the checkpoint that an attempt resumes from. Only the first attempt of a run calls
// [Events.Restored], and logs what it changes. Lowered is the number of watermarks that it has lowered.
func (j *Job) reportRestored(r *restore.Restored, lowered int) {
	m := r.Manifest
	if m != nil {
		j.cfg.Logger.Info("resuming", "checkpoint", m.ID, "taken", m.Created)
	}
	if j.started {
		return
	}
	j.started = true
	bucket.WarnIfLeft(j.cfg.Bucket, m, j.cfg.Logger)
	for _, refusal := range r.Left {
		j.cfg.Logger.Warn("discarded saved state", "what", refusal)
	}
	for _, p := range r.Postponed {
		j.cfg.Logger.Warn("a step goes on as before, without a correction", "step", p.Step, "result", p.String())
	}
	for _, c := range r.Changes {
		if c.Action != restore.Keep {
			j.cfg.Logger.Info("changed", "step", c.Step, "action", c.Action, "why", c.Why)
		} else if c.Why != "" && j.graph.Step(c.Step).Sink != nil {
			j.cfg.Logger.Warn("the table upstream of a sink is rebuilt", "step", c.Step, "result", c.Why)
		}
	}
	if lowered > 0 {
		j.cfg.Logger.Warn("lowered the watermarks of the checkpoint", "to", j.cfg.LowerWatermarks, "count", lowered)
	} else if to := j.cfg.LowerWatermarks; !to.IsZero() && m != nil && m.LoweredTo == restore.LoweredTo(to, nil) {
		j.cfg.Logger.Warn("-lower-watermarks does nothing, because an earlier start has used this value; leave the "+
			"flag out or, to lower the watermarks again, give it another time", "to", to)
	}
	if step, at := r.HighestWatermark(); at > j.host.Clock.Now().Add(stats.FarAhead) {
		j.cfg.Logger.Warn(task.AheadWarning(), "step", step, "watermark", at.Time().UTC(), "checkpoint", m.ID)
	}
	if m != nil && j.cfg.Events.Restored != nil {
		j.cfg.Events.Restored(m.ID, m.Created)
	}
}

// from returns the checkpoint that the user has named, or 0 if the run has continued from it already.
func (j *Job) from() uint64 {
	newest := max(newestOf(numbersOf(j.host.Store)), j.latestDurable())
	if j.ignoresFrom || j.stats.completed() > 0 || j.cfg.Resumes && newest > j.cfg.Since {
		return 0
	}
	return j.cfg.From
}

// findRestorable returns the checkpoint to restore: the given one or, for 0, the newest one without damage on any host.
// It logs the checkpoints that it skips.
func (j *Job) findRestorable(ctx context.Context, from uint64) (*snapshot.Manifest, error) {
	j.located = location{}
	m, damage, err := findCheckpoint(j.host.Store, from, func(m *snapshot.Manifest) error {
		return j.checkRestorable(ctx, m)
	})
	j.reportDamage(damage)
	if j.cfg.Epoch != nil && errors.Is(err, snapshot.ErrDamaged) { // its remedy names a directory that may be whole
		return nil, fmt.Errorf("%w: %w", errDamagedPart, damage[0])
	}
	if errors.Is(err, snapshot.ErrDamaged) {
		return nil, operator.Permanent(err)
	}
	if latest := j.latestDurable(); err == nil && from == 0 && latest > 0 && (m == nil || m.ID < latest) {
		err = fmt.Errorf("resume from checkpoint %d: host %q: %w", latest, j.host.Name, errBehind)
	}
	return m, err
}

func (j *Job) reportDamage(damage []snapshot.Damage) {
	for _, d := range damage {
		skipDamagedPoint.Hit()
		switch {
		case !d.IsInLog():
			j.cfg.Logger.Error("skipping damaged checkpoint", "damage", d)
		case j.cfg.Epoch == nil: // a cluster waits for another copy
			j.cfg.Logger.Error(lostCommits, "damage", d)
		}
		if j.cfg.Events.Damaged != nil {
			j.cfg.Events.Damaged(d)
		}
	}
}

// checkRestorable checks that the hosts have all state and all unread input of a checkpoint.
func (j *Job) checkRestorable(ctx context.Context, m *snapshot.Manifest) (err error) {
	if j.located, err = j.locate(ctx, m); err != nil {
		return err
	}
	machines := []string{""} // any host can read a split without a host
	if j.cfg.isApart() {
		machines = append(machines, j.Hosts()...)
	}
	for _, s := range m.Splits() {
		if !s.Done && !slices.Contains(machines, s.Host) {
			return operator.Permanent(fmt.Errorf("restore checkpoint %d: step %q has read a part of split %q on "+
				"host %q, which the flow does not run on now; %w",
				m.ID, s.Step, s.ID, s.Host, errScattered))
		}
	}
	return nil
}

// startContext returns the context for calls of connectors before an attempt runs. They may wait for a service, and
// have the time of a final checkpoint after a stop.
func (j *Job) startContext(stop context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(stop))
	ignoreCancel := context.AfterFunc(j.canceled, cancel)
	ignoreStop := context.AfterFunc(stop, func() {
		env.Wait(ctx, j.cfg.StopTimeout)
		cancel()
	})
	return ctx, func() {
		ignoreCancel()
		ignoreStop()
		cancel()
	}
}

// errUnread marks the failure of a reader that was tried. Another attempt may succeed, as after any failed read.
var errUnread = errors.New("try the positions of the checkpoint")

// tryReaders lets the sources that have no check show that they can read from the checkpoint.
func (j *Job) tryReaders(stop context.Context, order *message.Deploy) error {
	return j.awaitConnectors(stop, func(ctx context.Context) error {
		if err := connector.TryReaders(ctx, j.graph, order); err != nil {
			return fmt.Errorf("%w: %w", errUnread, err)
		}
		return nil
	})
}

func (j *Job) recoverSinks(stop context.Context, r *restore.Restored, recovery restore.SinkRecovery) error {
	return j.awaitConnectors(stop, func(ctx context.Context) error { return r.RecoverSinks(ctx, j.graph, recovery) })
}

// awaitConnectors calls f, which uses the connectors of an attempt without tasks, and shows what these wait for.
func (j *Job) awaitConnectors(stop context.Context, f func(context.Context) error) error {
	ctx, cancel := j.startContext(stop)
	var showing sync.WaitGroup
	showing.Go(func() { j.showWaits(ctx) })
	defer showing.Wait()
	defer cancel()

	err := f(ctx)
	if err != nil && ctx.Err() != nil {
		return j.unfinishedError()
	}
	return err
}

// endAtRecovery ends an attempt that runs no task, because the flow is finished or its sinks have failed to recover.
func (j *Job) endAtRecovery(failure error) {
	j.stats.addCounters(j.host.ConnectorReport())
	if err := j.bucket.SettleRecovery(failure); err != nil {
		j.warnOfUnsettled(err)
	} else if failure == nil {
		releaseSpilled(j)
	}
}

// showWaits shows what a connector waits for until ctx ends. No task runs yet that would report it.
func (j *Job) showWaits(ctx context.Context) {
	defer j.stats.setConnectors(message.Report{})
	isShown := false
	for env.Wait(ctx, time.Second); ctx.Err() == nil; env.Wait(ctx, time.Second) {
		r := j.host.ConnectorReport()
		j.stats.setConnectors(r)
		if waits := r.Waits; len(waits) > 0 {
			isShown = true
			j.stats.setWaiting(fmt.Sprintf("step %q waits for %s", waits[0].Step, waits[0].For))
		}
	}
	if isShown {
		j.stats.setStarting()
	}
}
