package keep

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// removed returns the error for a job that its database no longer has.
func (j *job) removed() error {
	return fmt.Errorf("the job has been removed from the database. After pg_restore, start keep again; otherwise see "+
		"that its slot is gone, with: %s", j.slotRemoval())
}

// run adds views to a job, and runs it until ctx ends.
func (k *keeper) run(ctx context.Context, names []string) error {
	k.limitGarbage()
	w := &watcher{keeper: k}
	if err := w.begin(ctx, names); err != nil {
		return err
	}
	defer w.leave()
	for {
		running := w.job
		w.hasMigrated, w.hasReconnected = false, false
		err := w.runScript(ctx)
		if ctx.Err() == nil && err != nil {
			w.lookForCause(ctx, refusalIn(err, running.Script))
		} else if err != nil && isOutdated(running) { // the next start will not meet the cause
			err = nil
		}
		if w.job == nil {
			return running.removed()
		}
		if ctx.Err() != nil || !w.goesOn(ctx, running, err) {
			k.host.Say("the tables keep their rows. While the job has no process, the server retains WAL for it; "+
				"to end it for good, run: keep -remove -job %s URL", running.Name)
			return err
		}
		if w.mustBegin() {
			if err := w.begin(ctx, nil); err != nil {
				return err
			}
		}
	}
}

// goesOn reports whether another run follows one that has ended with err, and says why.
func (w *watcher) goesOn(ctx context.Context, ran *job, err error) bool {
	w.previous = nil
	switch isRevised := w.job.Script != ran.Script; {
	case w.isSetBack:
		w.host.Warn(fmt.Sprintf("a failover or a restore has rolled back changes of job %q; applying them again",
			ran.Name))
	case w.job.isCondemned():
		w.host.Say("another process has found the state lost or damaged; going on with a new one")
	case w.damage != nil: // begin reports it
	case err == nil && isRevised:
		w.previous = ran
		w.host.Say("views or tables have changed; going on with their new definitions")
	case err == nil:
		return false
	case !isRevised && (isStateLost(err) || w.lacksState(ctx)):
		w.damage = err
		_ = pause(ctx, w.holdOff) // begin fails with ctx
		w.holdOff = min(2*w.holdOff+time.Second, time.Minute)
	case isRevised && len(w.job.active()) < len(ran.active()):
		w.host.Warn(indent("going on without a table that has failed:\n" + err.Error()))
	case isRevised || w.hasMigrated || errors.As(err, new(interface{ NeedsRevision() })):
		w.previous = ran
		w.host.Say("a migration has ended that run, and you need not act; going on with the new definitions")
	case w.hasReconnected || operator.IsUnavailable(err) && !operator.IsPermanent(err):
		w.host.Warn(indent("starting again after an outage of the database:\n" + err.Error()))
		return pause(ctx, time.Second) == nil
	default:
		return false
	}
	return true
}

// isOutdated reports whether a migration or a command has overtaken the script of a job. It is for a process that ends.
func isOutdated(j *job) (is bool) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	const query = `SELECT version <> $2 OR EXISTS (
		SELECT FROM flyball_keep.stamps(ARRAY(SELECT name FROM flyball_keep.views WHERE job = $1)) s
		JOIN flyball_keep.tables t ON t.name = view_name WHERE t.stamp <> s.stamp) FROM flyball_keep.jobs WHERE name = $1`
	var d database
	defer d.close()
	return d.connect(ctx) == nil && d.QueryRow(ctx, query, j.Name, j.Version).Scan(&is) == nil && is
}

func (w *watcher) lacksState(ctx context.Context) bool {
	why, _ := w.findAbsence(ctx, w.job) // without an answer, the error of the run counts
	return why != ""
}

// mustBegin reports whether the job cannot run as it is stored.
func (w *watcher) mustBegin() bool { return w.isSetBack || w.damage != nil || w.job.isCondemned() }

// lookForCause revises the job after a failed run. A migration may be the cause, even one that the stamp does not show.
// It may also be still under way, and so make a revision fail.
func (w *watcher) lookForCause(ctx context.Context, r *refusal) {
	f := &w.follower
	f.refusal = r
	defer func() { f.refusal = nil }()
	for attempt := 1; ; attempt++ {
		f.retry, f.isThorough = time.Time{}, true
		err := w.look(ctx)
		w.report(err)
		if err == nil || attempt >= 3 && !isTransient(err) && !w.db.IsClosed() || pause(ctx, time.Second) != nil {
			return
		}
	}
}

// isUnchanged reports whether the previous run has kept the same view in the same table.
func (w *watcher) isUnchanged(v *view) bool {
	return w.previous != nil && slices.ContainsFunc(w.previous.active(), func(was *view) bool {
		return was.Name == v.Name && was.Since == v.Since && was.Source.SQL == v.Source.SQL &&
			was.Target.SQL == v.Target.SQL
	})
}

// runScript runs the job's script until it ends or is replaced.
func (w *watcher) runScript(ctx context.Context) error {
	j := w.job
	wereLive := w.pulse.said
	w.pulse = pulse{}
	for _, v := range j.active() {
		if !w.isUnchanged(v) {
			w.host.Say("keeping %s in %s", v.Source.SQL, v.Target.SQL)
		} else if slices.Contains(wereLive, v.Name) {
			w.pulse.said = append(w.pulse.said, v.Name)
		}
		if v.Successor.OID != 0 {
			w.host.Say("%s has other columns now; %s keeps its rows until a new table is complete", v.Source.SQL,
				v.Target.SQL)
		}
	}
	if len(w.added) > 0 {
		w.host.Say("loading; a new table is empty until its result is complete")
	}
	running, stop := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop()
	watching.Go(func() {
		defer stop()
		for {
			if err := w.look(ctx); ctx.Err() == nil {
				w.report(err)
			}
			if w.job == nil || w.mustBegin() || w.job.Script != j.Script || pause(running, w.period()) != nil {
				return
			}
		}
	})
	return w.host.Run(running, j.Name+".sql", j.Script)
}
