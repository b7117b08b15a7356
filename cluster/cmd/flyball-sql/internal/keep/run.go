package keep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

// run adds views to a job, and runs it until ctx ends.
func (k *keeper) run(ctx context.Context, names []string) error {
	k.limitGarbage()
	w := &watcher{keeper: k}
	if err := k.db.exclusively(ctx, func() error { return w.start(ctx, names) }); err != nil {
		return err
	}
	for {
		running := w.job
		w.hasMigrated = false
		err := w.runScript(ctx)
		if ctx.Err() == nil && err != nil {
			w.lookForCause(ctx)
		}
		switch {
		case w.job == nil:
			return errors.New("the job has been removed from the database")
		case ctx.Err() != nil || w.job.Version == running.Version && (err == nil || !w.hasMigrated):
			k.host.Say("the tables keep their rows. While the job has no process, the server retains WAL for it; "+
				"to end it for good, run: keep -remove -job %s URL", running.Name)
			return err
		case err != nil:
			k.host.Say("that run had the definitions from before a migration; going on with the new ones")
		default:
			k.host.Say("views or tables have changed; going on with their new definitions")
		}
	}
}

// lookForCause revises the job after a failed run. A migration may be the cause, even one that the stamp does not show.
// It may also be still under way, and so make a revision fail.
func (w *watcher) lookForCause(ctx context.Context) {
	for attempt := 1; ; attempt++ {
		w.retry, w.recheck = time.Time{}, time.Now()
		err := w.look(ctx)
		w.report(err)
		if err == nil || attempt >= 3 && !isTransient(err) || pause(ctx, time.Second) != nil {
			return
		}
	}
}

// start stores the job with some further views.
func (w *watcher) start(ctx context.Context, names []string) error {
	jobs, err := w.db.jobs(ctx)
	if err != nil {
		return err
	}
	j := findJob(jobs, cmp.Or(w.jobName, defaultJob))
	if j == nil {
		j = &job{
			Name: cmp.Or(w.jobName, defaultJob), ID: 1 + rand.N[int32](math.MaxInt32),
			Directory: w.host.Flag("state"), Publication: w.Publication,
		}
	}
	for _, name := range names {
		switch owner, v, err := w.db.lookUp(ctx, append(jobs, j), name); {
		case err != nil:
			return err
		case owner == nil:
			j.views, w.added = append(j.views, v), append(w.added, v.Name)
		case owner != j:
			return fmt.Errorf("another job keeps %s; to run that one, pass -job %s", v.Name, owner.Name)
		}
	}
	if len(j.views) == 0 {
		return fmt.Errorf("job %q has no view yet; name one after the URL, or list them with -check", j.Name)
	}
	slices.SortFunc(j.views, func(a, b *view) int { return cmp.Compare(a.Name, b.Name) })

	if err := w.setFlags(j); err != nil {
		return err
	}
	if err := w.checkSlot(ctx, j); err != nil {
		return err
	}
	if err := w.revise(ctx, jobs, j); err != nil {
		return err
	}
	w.adopt(j)
	for _, v := range j.views {
		if i := slices.IndexFunc(v.warnings, isOfCollation); i >= 0 {
			w.host.Warn(v.Target.SQL + " may differ from its view: " + v.warnings[i])
		}
	}
	return w.announce(ctx)
}

func findJob(jobs []*job, name string) *job {
	if i := slices.IndexFunc(jobs, func(j *job) bool { return j.Name == name }); i >= 0 {
		return jobs[i]
	}
	return nil
}

// setFlags sets the flags of the job's runs.
//
// All state can be computed again from the database, so a run discards incompatible state. For that reason a job has
// its own directory below -state, in which it meets no other script's state.
func (k *keeper) setFlags(j *job) error {
	flags := map[string]string{
		"job": j.Name, "drop-state": "true", "interval": cmp.Or(k.host.Flag("interval"), defaultInterval),
	}
	if k.host.Flag("interval") == "" && cmp.Or(k.host.Flag("governor"), "governor") == "governor" {
		flags["latency"] = cmp.Or(k.host.Flag("latency"), defaultLatency)
	}
	switch dir := k.host.Flag("state"); {
	case k.Publication != "" && k.Publication != j.Publication:
		return fmt.Errorf("job %q has another publication; leave -publication out, or first -remove the job", j.Name)
	case dir == "" && j.Directory != "":
		return fmt.Errorf("job %q has its state in a directory; pass -state %s", j.Name, j.Directory)
	case dir != "" && j.Directory == "":
		return fmt.Errorf("job %q has its state in the database; leave -state out, or first -remove the job", j.Name)
	case dir != "":
		flags["state"] = j.stateIn(dir)
	default:
		flags["copies-url"], flags["standby"] = "env:"+stateVariable, "true"
	}
	return k.host.SetFlags(flags)
}

// checkSlot returns an error if a job has run in another database, or with a directory that is not there.
func (k *keeper) checkSlot(ctx context.Context, j *job) error {
	const query = "SELECT slot_name, database, current_database() FROM pg_replication_slots WHERE slot_name ~ $1"
	var slot, its, ours string
	switch err := k.db.QueryRow(ctx, query, j.slots()).Scan(&slot, &its, &ours); {
	case errors.Is(err, pgx.ErrNoRows):
		return nil
	case err != nil:
		return err
	case its != ours:
		return fmt.Errorf("job %q is a copy of the one in database %s; run keep -remove on this database, and then "+
			"name the views again", j.Name, its)
	}
	dir := k.host.Flag("state")
	if _, err := os.Stat(dir); dir == "" || err == nil {
		return nil
	}
	return fmt.Errorf("the state of job %q is not in %s; it began with -state %s. If that is lost, stop the job's "+
		"other process, and to compute the tables again, run: SELECT pg_drop_replication_slot('%s'); "+
		"DROP PUBLICATION IF EXISTS %[4]s", j.Name, dir, j.Directory, slot)
}

func (j *job) stateIn(dir string) string {
	return filepath.Join(dir, fmt.Sprintf("%s-%08x", j.Name, j.ID))
}

// runScript runs the job's script until it ends or is replaced.
func (w *watcher) runScript(ctx context.Context) error {
	j := w.job
	for _, v := range j.active() {
		w.host.Say("keeping %s in %s", v.Source.SQL, v.Target.SQL)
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
		for w.awaited, w.isLive = 0, false; ; {
			if err := w.look(ctx); ctx.Err() == nil {
				w.report(err)
			}
			if w.job == nil || w.job.Version != j.Version || pause(running, w.period()) != nil {
				return
			}
		}
	})
	return w.host.Run(running, j.Name+".sql", j.Script)
}
