package keep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// failoverWait is how long a process that has yet to run the job waits for its database.
const failoverWait = time.Minute

// begin calls start in a new session, which has none of the job's locks. It outlasts a failover.
func (w *watcher) begin(ctx context.Context, names []string) error {
	for giveUp := time.Now().Add(failoverWait); ; {
		w.db.close()
		err := cmp.Or(w.db.export(), w.db.connect(ctx))
		if err == nil {
			err = w.db.exclusively(ctx, func() error { return w.start(ctx, names) })
		}
		switch {
		case err == nil:
			w.damage, w.isSetBack = nil, false
			return nil
		case w.db.Conn == nil:
			if !mayBeFailover(err) || time.Now().After(giveUp) {
				return err
			}
		case isMigrating(err):
		case w.job == nil && (operator.IsPermanent(err) || time.Now().After(giveUp) && !errors.Is(err, errInUse)):
			return err
		case w.db.IsClosed(), operator.IsUnavailable(err):
		case errors.Is(err, errInUse), serverError(err).Code == objectInUse:
		case w.job == nil || !isTransient(err):
			return err
		}
		if ctx.Err() == nil {
			w.report(err)
		}
		if pause(ctx, time.Second) != nil {
			return err
		}
	}
}

// mayBeFailover reports whether a login has reached a standby, a server that starts, or a proxy without a server.
func mayBeFailover(err error) bool {
	return errors.Is(err, pgconn.ErrStandbyConnection) || serverError(err).Code == cannotConnectNow ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
}

// start stores the job with some further views.
func (w *watcher) start(ctx context.Context, names []string) error {
	if state, _ := w.db.inspect(ctx); state == lacksDetails { // jobs has the error
		if err := w.db.install(ctx); err != nil {
			return err
		}
	}
	jobs, err := w.db.jobs(ctx)
	if err != nil {
		return err
	}
	j := findJob(jobs, cmp.Or(w.jobName, defaultJob))
	if j == nil {
		j = w.newJob()
	}
	if w.job == nil && len(names) == 0 {
		w.acceptOrder(j.views...)
	}
	if w.isSetBack {
		if names, err = w.takeUp(ctx, j); err != nil {
			return err
		}
	} else if w.job != nil && (w.job.ID != j.ID || j.Version < w.job.Version) {
		ran := w.job
		if err := w.followCatalog(ctx); err != nil || !w.isSetBack {
			return cmp.Or(err, ran.removed())
		}
		return w.start(ctx, nil)
	}
	for _, name := range names {
		owner, v, err := w.db.lookUp(ctx, append(jobs, j), name)
		switch {
		case err != nil:
			return err
		case owner == nil:
			j.views, w.added = append(j.views, v), append(w.added, v.Name)
		case owner != j:
			return fmt.Errorf("another job keeps %s; to run that one, pass -job %s", v.Name, owner.Name)
		}
		if w.job == nil {
			w.acceptOrder(v)
		} else if lost := w.job.view(v.Name); lost != nil {
			v.Accepts = lost.Accepts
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
	if !j.isNew {
		if err := w.replaceLostState(ctx, j); err != nil {
			return err
		}
	}
	if err := (revision{keeper: w.keeper, jobs: jobs, job: j, isDue: everyView}).run(ctx); err != nil {
		if errors.As(err, new(accessError)) || errors.As(err, new(setupError)) {
			err = fmt.Errorf("%w\nwith -check, the same command prints one script for all that is missing", err)
		}
		return err
	}
	now, err := w.db.locate(ctx, w.history.latest)
	if err != nil {
		return err
	}
	w.history.note(now, true)
	if w.job == nil {
		warnings, err := w.db.serverWarnings(ctx)
		if err != nil {
			return err
		}
		w.host.Warn(warnings...)
	}
	w.adopt(j)
	return w.announce(ctx)
}

// newJob returns the job that the flags describe, without views.
func (k *keeper) newJob() *job {
	return &job{
		Name: cmp.Or(k.jobName, defaultJob), ID: 1 + rand.N[int32](math.MaxInt32), Directory: k.directory,
		Publication: k.Publication, jobDetails: jobDetails{Ledger: ownSchema, isNew: true},
	}
}

// takeUp prepares a job to stand in for the one that the database has lost, and returns the views of that one.
func (w *watcher) takeUp(ctx context.Context, j *job) (names []string, err error) {
	if j.isNew {
		j.Publication = w.job.Publication
	}
	if j.ID != w.job.ID { // its run may have gone on for a moment
		for _, statement := range []string{endSenders, dropSlots} {
			err = cmp.Or(err, w.db.exec(ctx, statement, w.job.slots()))
		}
		err = cmp.Or(err, w.db.execEach(ctx, dropPublications, w.job.slots()), w.removeDirectory(w.job))
		if err != nil {
			return nil, err
		}
	}
	for _, v := range w.job.views {
		isStored := slices.ContainsFunc(j.views, func(s *view) bool { return s.Name == v.Name })
		switch r, err := w.db.find(ctx, v.Name); {
		case err != nil:
			return nil, err
		case isStored:
		case r.OID == 0:
			w.host.Warn(fmt.Sprintf("the database has lost the view %s; create it again, and name it to keep", v.Name))
		default:
			names = append(names, v.Name)
		}
	}
	return names, nil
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
	flags := map[string]string{"job": j.Name, "drop-state": "true"}
	// The other policies get no goal, and without one, -interval would end the commits between checkpoints.
	if k.host.Flag("interval") == "" && cmp.Or(k.host.Flag("governor"), "governor") == "governor" {
		flags["interval"], flags["latency"] = defaultInterval, cmp.Or(k.host.Flag("latency"), defaultLatency)
	}
	switch dir := k.directory; {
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

// checkSlot returns an error if a job has run in another database.
func (k *keeper) checkSlot(ctx context.Context, j *job) error {
	const query = "SELECT database, current_database() FROM pg_replication_slots WHERE slot_name ~ $1"
	var its, ours string
	switch err := k.db.QueryRow(ctx, query, j.slots()).Scan(&its, &ours); {
	case errors.Is(err, pgx.ErrNoRows):
		return nil
	case err != nil:
		return err
	case its != ours:
		return fmt.Errorf("job %q is a copy of the one in database %s; run keep -remove on this database, and then "+
			"name the views again", j.Name, its)
	}
	return nil
}

func (j *job) stateIn(dir string) string {
	return filepath.Join(dir, fmt.Sprintf("%s-%08x", j.Name, j.ID))
}
