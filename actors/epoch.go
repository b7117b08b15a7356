package actors

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/internal/commits"
	"github.com/flyball-stream/flyball/actors/snapshot"
)

// An Epoch is the epoch of a job in a cluster, and connects the job with the cluster's control.
type Epoch struct {
	// Job is the name of the job. Its goroutines have it as a label, which profiles and the report of a crash show.
	Job string
	// StateID identifies the job's state. It is the same in all epochs, and sinks recognize their output by it.
	StateID string
	// Number is the number of the epoch. Runs with lower numbers can no longer write.
	Number uint32
	// Durable is the latest checkpoint that the cluster has confirmed, 0 for none.
	Durable uint64
	// ConfirmDurable lets the cluster confirm that a checkpoint is durable: all hosts have their part of it, and the
	// holders have its manifest. Sinks commit after that.
	ConfirmDurable func(ctx context.Context, checkpoint uint64, holders []string) error
	// IsCurrent reports whether the cluster has a leader and, as far as this host knows, needs no further checkpoint of
	// this epoch and has no later epoch. Only then is an unchanged checkpoint skipped. It may be nil, for never.
	IsCurrent func() bool
	// ConfirmFill is called before each checkpoint of a fill is saved, if it is not nil.
	ConfirmFill func(ctx context.Context, checkpoint uint64) error
	// Defers reports whether periodic checkpoints outside a fill must wait, if it is not nil. It must not block.
	Defers func() bool
	// CommitObstacle returns why the job must not commit between checkpoints for now, or "". It must not block, and
	// may be nil.
	CommitObstacle func() string
	// ChangeLeader lets another host lead the next epoch, or this one again if there is no other. The job calls it
	// every two seconds while it cannot restore the latest checkpoint. The error says why no host can.
	ChangeLeader func() error
	// Escape asks the cluster for an epoch in which a host runs no tasks, because the job fails there. IsLast says that
	// the job has no restart left. If such an epoch follows, Escape cancels the job. It may be nil.
	Escape func(ctx context.Context, host string, failure error, isLast bool)
	// HasEscaped says that this epoch follows one without restarts left. It fails at once if it cannot open its sources
	// and sinks, like a first start.
	HasEscaped bool
	// IsBarred reports whether a host must get no tasks, and takes part only to hand over its state. It must not block,
	// and may be nil.
	IsBarred func(host string) bool
	// DiskFailed is called with each error of the files in this host's state directory, if it is not nil. It must not
	// wait.
	DiskFailed func(error)
	// Patience is how long another host that is not lost may take to answer a small request; default 10 s.
	Patience time.Duration
}

// generation returns the generation of an attempt.
func (e *Epoch) generation(attempt int) snapshot.Generation {
	return snapshot.Generation(e.Number)<<32 + snapshot.Generation(attempt)
}

// job returns Job, or "" for a job without a cluster.
func (e *Epoch) job() string {
	if e == nil {
		return ""
	}
	return e.Job
}

// diskFailed returns DiskFailed, or nil for a job without a cluster.
func (e *Epoch) diskFailed() func(error) {
	if e == nil {
		return nil
	}
	return e.DiskFailed
}

// patience returns Patience or its default, also for a job without a cluster.
func (e *Epoch) patience() time.Duration {
	if e == nil || e.Patience == 0 {
		return 10 * time.Second
	}
	return e.Patience
}

// awaitingHosts returns the context of a request to other hosts. Its timeout grows each time that it expires, so that
// slow hosts do not fail one attempt after the other.
func (j *Job) awaitingHosts(ctx context.Context) (context.Context, context.CancelFunc) {
	return j.patience.WithTimeout(ctx, j.cfg.Epoch.patience())
}

// IsFilling reports whether the latest attempt of the job fills steps.
func (j *Job) IsFilling() bool {
	a := j.current.Load()
	return a != nil && a.order.Restored.IsFilling()
}

// errBehind says that this host cannot restore the latest confirmed checkpoint.
var errBehind = errors.New("it does not have the checkpoint whole, so another one must lead")

// errDamagedPart says that each checkpoint of a job in a cluster is damaged on some host.
var errDamagedPart = errors.New("a part of the state is damaged, and the cluster looks for its replica")

// errScattered says that a part of a checkpoint is on hosts that the job does not have.
var errScattered = errors.New("run it on the hosts that it ran on")

// errUnconfirmed says that the cluster has not confirmed a checkpoint.
var errUnconfirmed = errors.New("the cluster has not agreed to it")

// deleteUnconfirmed deletes the unconfirmed checkpoints of earlier epochs. An epoch that this host has not taken
// part in may have removed their output.
func (j *Job) deleteUnconfirmed() error {
	if j.cfg.Epoch == nil {
		return nil
	}
	for _, c := range j.host.Store.List() {
		if c.ID <= j.latestDurable() || uint32(c.Generation>>32) >= j.cfg.Epoch.Number {
			continue
		}
		unconfirmedPoint.Hit()
		if err := j.host.Store.Delete(c.ID, true); err != nil {
			return err
		}
	}
	return nil
}

// confirmRestored lets the cluster confirm the checkpoint to restore. An attempt of this epoch may have ended after
// all hosts had saved the checkpoint and before the cluster confirmed it. The job will commit its output now, so no
// later epoch may start before it.
func (j *Job) confirmRestored(ctx context.Context, m *snapshot.Manifest, holders []string) error {
	if m == nil {
		return nil
	}
	if j.cfg.Epoch != nil && m.ID > j.latestDurable() {
		lateConfirmPoint.Hit()
	}
	ctx, cancel := j.awaitingHosts(ctx)
	defer cancel()
	if err := j.confirmDurable(ctx, m.ID, holders); err != nil {
		return fmt.Errorf("resume from checkpoint %d: %w: %w", m.ID, errUnconfirmed, err)
	}
	return nil
}

// awaitCluster reports whether err keeps an attempt from starting until the cluster changes something. It returns
// when the job may try again.
func (j *Job) awaitCluster(ctx context.Context, err error) bool {
	if j.cfg.Epoch == nil {
		return false
	}
	if errors.Is(err, errUnconfirmed) {
		j.stats.setWaiting(err.Error())
		env.Wait(ctx, time.Second)
		return true
	}
	is := func(target error) bool { return errors.Is(err, target) }
	if !is(snapshot.ErrDamaged) && !is(errDamagedPart) && !is(errBehind) && !is(errScattered) &&
		!is(snapshot.ErrExcerpt) && !is(commits.ErrMissing) {
		return false
	}

	text := "waiting for other hosts that have the latest checkpoint"
	if is(commits.ErrMissing) {
		text = "waiting for an intact copy of the commit log"
	}
	j.cfg.Logger.Error(text, "err", err)
	j.stats.setWaiting(fmt.Sprintf("%s: %v", text, err))
	j.yieldLeadership(ctx)
	return true
}

// yieldLeadership asks the cluster for another leader until that has replaced this run, which ends ctx.
func (j *Job) yieldLeadership(ctx context.Context) {
	yieldPoint.Hit()
	logged := ""
	for {
		env.Wait(ctx, 2*time.Second)
		if ctx.Err() != nil {
			return
		}
		err := j.cfg.Epoch.ChangeLeader()
		if err == nil || ctx.Err() != nil || err.Error() == logged {
			continue
		}
		logged = err.Error()
		j.cfg.Logger.Warn("waiting for the latest checkpoint", "err", err)
		j.stats.setWaiting("waiting for the latest checkpoint: " + logged)
	}
}
