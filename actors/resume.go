package actors

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/internal/bucket"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Resumption describes the checkpoint from which a run would resume.
type Resumption struct {
	// Manifest is the checkpoint, with the current names of steps and without discarded contents. It is nil if
	// there is no checkpoint, so that the flow would start from the beginning. If it is final, nothing is left to
	// do.
	Manifest *snapshot.Manifest
	Left     []restore.Refusal // the contents that the run would discard, as [Config.DropState] allows
	Changes  []restore.Change  // what the run would do with each step
	Damaged  []snapshot.Damage // newer checkpoints, and other damage, that the run would skip
	Bucket   string            // URL of the bucket from which the run would download the checkpoint; "" for none
}

// Resume returns the checkpoint from which a run of the graph would resume, or the error that the run would return,
// such as a [restore.Error]. It only reads the bucket and the state directory, which another process may open
// meanwhile. If another process has it open already, the error wraps [snapshot.ErrLocked].
func Resume(g *plan.Graph, cfg Config) (*Resumption, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("resume flow %q: %w", g.Flow, err)
	}
	cfg = cfg.withDefaults()
	store, err := (*snapshot.Store)(nil), fs.ErrNotExist
	if cfg.Dir != "" {
		store, err = snapshot.View(snapshot.Config{
			Dir: cfg.Dir, Flow: g.Flow, Retain: cfg.Retain, MemoryBytes: cfg.StoreBytes, Logger: cfg.Logger,
		})
	}
	if err != nil && (!errors.Is(err, fs.ErrNotExist) || cfg.From != 0 && cfg.Bucket == nil) {
		return nil, err
	}

	r, err := resumeFromBucket(store, g, cfg)
	switch {
	case r != nil || err != nil:
	case store == nil:
		_, err = restore.New(nil, nil, g, false)
		r = &Resumption{}
	default:
		r, err = resumeFrom(store, g, cfg)
	}
	if store != nil {
		err = errors.Join(err, store.Close())
	}
	return r, err
}

// resumeFromBucket returns the checkpoint that a run would download, or nil if it would resume from its state
// directory. The store is nil if that does not exist.
func resumeFromBucket(store *snapshot.Store, g *plan.Graph, cfg Config) (*Resumption, error) {
	if cfg.Bucket == nil {
		return nil, nil
	}
	job := bucket.Job{Graph: g, Dir: cfg.Dir, Log: cfg.Logger}
	m, downloads, err := bucket.Preview(cfg.Bucket, job, store, cfg.From)
	if err != nil || !downloads {
		return nil, err
	}
	restored, err := restore.New(m, nil, g, cfg.DropState)
	if err != nil {
		return nil, err
	}
	return &Resumption{Manifest: restored.Manifest, Left: restored.Left, Bucket: cfg.Bucket.URL}, nil
}

// SurveyBucket returns the identity of the state in a job's bucket, "" if it is empty, and the lowest number that an
// epoch needs to take the bucket over.
func SurveyBucket(ctx context.Context, flow string, cfg Config) (stateID string, epoch uint64, err error) {
	return bucket.Identify(ctx, cfg.Bucket, flow, cfg.withDefaults().Logger)
}

func resumeFrom(store *snapshot.Store, g *plan.Graph, cfg Config) (*Resumption, error) {
	m, damage, err := findCheckpoint(store, cfg.From, nil)
	r := &Resumption{Damaged: damage}
	if err != nil {
		return r, err
	}
	restored, err := restore.New(m, store, g, cfg.DropState)
	if err == nil {
		r.Manifest, r.Left, r.Changes = restored.Manifest, restored.Left, restored.Changes
	}
	return r, err
}

// findCheckpoint returns the checkpoint with a number or, for 0, the newest checkpoint without damage, and the
// damage that it has skipped. Elsewhere is as in [snapshot.Store.Latest].
func findCheckpoint(
	store *snapshot.Store, number uint64, elsewhere func(*snapshot.Manifest) error,
) (*snapshot.Manifest, []snapshot.Damage, error) {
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

// prepareAttempt stops earlier attempts from writing, finds the checkpoint to restore, and recovers the sinks by it.
// It returns the order for the hosts, and whether the flow is finished. A run that is stopped while it starts still
// takes a final checkpoint, so stop ends at once only the waits for a bucket.
func (j *Job) prepareAttempt(
	stop context.Context, number int, l *layout,
) (order message.Deploy, finished bool, err error) {
	ctx, store, g := context.WithoutCancel(stop), j.host.Store, j.graph
	order = message.Deploy{
		Attempt: number, Hosts: l.hosts, Leader: j.host.Name, Apart: j.cfg.isApart(),
		Parallelism: l.parallelism, Assignment: l.assignment,
	}
	skipped, err := j.beginGeneration(stop, &order)
	if err != nil {
		return order, false, err
	}
	m, err := j.findRestorable(ctx)
	if err != nil {
		return order, false, err
	}
	r, err := restore.New(m, store, g, j.cfg.DropState)
	if err != nil {
		return order, false, err
	}
	trial := operator.Trial{State: order.State, IsOwner: true, GoesBack: m != nil && m.ID < slices.Max(numbersOf(store))}
	if err := r.Check(ctx, g, trial); err != nil && message.KindOf(err, message.State) != message.Unavailable {
		return order, false, err
	}
	if err := l.bound.CheckRestored(r, len(l.hosts)); err != nil {
		return order, false, err
	}
	order.Restored, order.Declared, order.Kept = r.Manifest, r.Declared, numbersOf(store)

	if err := j.confirmRestored(ctx, m); err != nil {
		return order, false, err
	}
	if err := j.bucket.PublishLatest(stop, m, skipped); err != nil {
		return order, false, err
	}
	if err := j.host.Connect(ctx, &order); err != nil {
		return order, false, err
	}
	recovery := restore.SinkRecovery{Deploy: &order, Host: j.host.Name, Fault: j.cfg.fault}
	if j.cfg.Epoch != nil || j.bucket != nil { // another process may run a later attempt already
		recovery.Generation = order.Generation
	}
	if err := j.recoverSinks(stop, r, recovery); err != nil {
		j.endAtRecovery(err)
		return order, false, err
	}
	j.reportRestored(r)
	return order, r.Finished(), nil
}

// beginGeneration makes an attempt the owner of the store and the bucket, and sets its generation and the identity of
// its state. It reports whether the newest checkpoint of the bucket was skipped because of damage.
func (j *Job) beginGeneration(stop context.Context, order *message.Deploy) (skipped bool, err error) {
	// The cluster numbers the epochs, so that a later epoch can stop this one from writing. Without a cluster the
	// store numbers the attempts.
	store, epoch, g := j.host.Store, j.cfg.Epoch, snapshot.Generation(0)
	if epoch != nil {
		g = snapshot.Generation(epoch.Number)<<32 + snapshot.Generation(order.Attempt)
	}
	from := j.cfg.From
	if j.started {
		from = 0
	}
	if g, err = j.bucket.Survey(stop, g, from); err != nil {
		return false, err
	}
	j.cfg.fault(env.BeforeBegin)
	if order.Generation, err = store.Begin(context.WithoutCancel(stop), g); err != nil {
		return false, err
	}
	j.cfg.fault(env.AfterBegin)

	if err := j.deleteUnconfirmed(); err != nil {
		return false, err
	}
	skipped, err = j.bucket.Claim(stop, order.Generation)
	order.State = store.ID() // it may be the bucket's now
	if epoch != nil {
		order.State = epoch.StateID
	}
	return skipped, err
}

// reportRestored logs the checkpoint that an attempt resumes from. Only the first attempt of a run calls
// [Events.Restored].
func (j *Job) reportRestored(r *restore.Restored) {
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
	if m != nil && j.cfg.Events.Restored != nil {
		j.cfg.Events.Restored(m.ID, m.Created)
	}
}

// findRestorable returns the checkpoint to restore: the configured one or, after that, the newest one without
// damage on any host. It logs the checkpoints that it skips.
func (j *Job) findRestorable(ctx context.Context) (*snapshot.Manifest, error) {
	from := j.cfg.From
	newest := slices.Max(append(numbersOf(j.host.Store), j.latestDurable()))
	if j.stats.completed() > 0 || j.cfg.Resumes && newest > j.cfg.Since {
		from = 0 // the run has continued from it already
	}

	j.stores = nil
	m, damage, err := findCheckpoint(j.host.Store, from, func(m *snapshot.Manifest) error {
		return j.checkRestorable(ctx, m)
	})
	for _, d := range damage {
		j.cfg.Logger.Error("skipping damaged checkpoint", "damage", d)
		if j.cfg.Events.Damaged != nil {
			j.cfg.Events.Damaged(d)
		}
	}
	if latest := j.latestDurable(); err == nil && from == 0 && latest > 0 && (m == nil || m.ID < latest) {
		err = fmt.Errorf("resume from checkpoint %d: host %q: %w", latest, j.host.Name, errBehind)
	}
	return m, err
}

// checkRestorable checks that the hosts have all state and all unread input of a checkpoint.
func (j *Job) checkRestorable(ctx context.Context, m *snapshot.Manifest) (err error) {
	if j.stores, err = j.locateState(ctx, m); err != nil {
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

// locateState returns the host of each state directory that a checkpoint needs. The host may have a replica of it.
func (j *Job) locateState(ctx context.Context, m *snapshot.Manifest) (hosts map[string]string, err error) {
	hosts, replicas := map[string]string{}, map[string][]string{}
	for _, name := range j.Hosts() {
		d, err := j.checkState(ctx, name, message.CheckState{Manifest: m})
		if err != nil {
			return nil, err
		}
		hosts[d.Store] = name
		for _, store := range d.Replicas {
			replicas[store] = append(replicas[store], name)
		}
	}

	for ref := range m.Refs() {
		if _, ok := hosts[ref.Store]; ok {
			continue
		}
		if replicas[ref.Store] == nil {
			return nil, operator.Permanent(fmt.Errorf("restore checkpoint %d: a part of the state of step %q is in "+
				"the state directory %s, which none of the flow's %d hosts has; %w",
				m.ID, ref.Step, ref.Store, len(j.Hosts()), errScattered))
		}
		if hosts[ref.Store], err = j.findReplica(ctx, m, ref.Store, replicas[ref.Store]); err != nil {
			return nil, err
		}
	}
	return hosts, nil
}

// findReplica returns the first host whose replica of a state directory has its part of a checkpoint. Others may be
// outdated, because the cluster has replaced them.
func (j *Job) findReplica(
	ctx context.Context, m *snapshot.Manifest, store string, names []string,
) (name string, err error) {
	for _, name = range names {
		if _, err = j.checkState(ctx, name, message.CheckState{Manifest: m, Replica: store}); err == nil {
			return name, nil
		}
	}
	return "", err
}

// checkState asks a host whether it has its part of a checkpoint. If the part is damaged, the error is a
// [snapshot.Damage].
func (j *Job) checkState(ctx context.Context, name string, request message.CheckState) (message.Deployed, error) {
	d, err := host.As[message.Deployed](j.host.Ask(ctx, name, request))
	if operator.IsPermanent(err) {
		err = snapshot.Damage{Checkpoint: request.Manifest.ID, Path: fmt.Sprintf("host %q", name), Err: err}
	}
	return d, err
}

// recoverSinks gives the sinks the time of a final checkpoint after a stop, because they may wait for a service.
func (j *Job) recoverSinks(stop context.Context, r *restore.Restored, recovery restore.SinkRecovery) error {
	ctx, cancel := context.WithCancel(context.WithoutCancel(stop))
	defer context.AfterFunc(j.canceled, cancel)()
	defer context.AfterFunc(stop, func() {
		env.Wait(ctx, j.cfg.StopTimeout)
		cancel()
	})()
	var showing sync.WaitGroup
	showing.Go(func() { j.showWaits(ctx) })
	defer showing.Wait()
	defer cancel()

	err := r.RecoverSinks(ctx, j.graph, recovery)
	if err != nil && ctx.Err() != nil {
		return j.unfinishedError()
	}
	return err
}

// endAtRecovery ends an attempt that runs no task, because the flow is finished or its sinks have failed to recover.
func (j *Job) endAtRecovery(err error) {
	j.stats.addCounters(j.host.ConnectorReport().Counters)
	if err := j.bucket.SettleRecovery(err); err != nil {
		j.warnOfUnsettled(err)
	}
}

// showWaits shows what a connector waits for until ctx ends. No task runs yet that would report it.
func (j *Job) showWaits(ctx context.Context) {
	isShown := false
	for env.Wait(ctx, time.Second); ctx.Err() == nil; env.Wait(ctx, time.Second) {
		if waits := j.host.ConnectorReport().Waits; len(waits) > 0 {
			isShown = true
			j.stats.setWaiting(fmt.Sprintf("step %q waits for %s", waits[0].Step, waits[0].For))
		}
	}
	if isShown {
		j.stats.setStarting()
	}
}
