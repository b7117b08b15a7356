package keep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

// A watcher accompanies the runs of a job: it follows migrations and rights, and sets marks.
type watcher struct {
	*keeper
	job   *job     // as last stored, or nil if it is removed
	added []string // the views that this command has added, until they are live

	awaited int64 // the mark at which the run has caught up, or 0
	isLive  bool

	hasMigrated bool // the stamp has changed during the run

	failure  error     // of the latest revision
	retry    time.Time // of that revision
	recheck  time.Time // of a revision even with the same stamp, or zero
	reported string
	problems []string // that have been reported
}

const retryPeriod = 10 * time.Second

// recheckPerView lengthens the time between the rechecks of a large job.
const recheckPerView = time.Second

// period returns the time until the next look.
func (w *watcher) period() time.Duration {
	if w.isLive {
		return time.Second
	}
	return 250 * time.Millisecond
}

// announce shows for as long as the session lasts that the job has a process. The timeouts end the session of one
// that is paused or cut off, and so release its locks.
func (w *watcher) announce(ctx context.Context) error {
	const query = `SELECT pg_advisory_lock_shared($1, $2), set_config('idle_session_timeout', '1min', false),
		set_config('idle_in_transaction_session_timeout', '1min', false)`
	return w.db.exec(ctx, query, lockClass, w.job.ID)
}

// report prints an error unless it repeats.
func (w *watcher) report(err error) {
	text := fmt.Sprint(err)
	if err != nil && text != w.reported {
		w.host.Warn(text)
	}
	w.reported = text
}

// adopt makes a job the present one, and reports its new problems. Their causes may go without a trace in the stamp.
func (w *watcher) adopt(j *job) {
	w.hasMigrated = w.hasMigrated || w.job != nil && w.job.Stamp != "" && w.job.Stamp != j.Stamp
	before := w.problems
	w.job, w.problems, w.recheck = j, nil, time.Time{}
	for _, v := range j.views {
		text := v.Target.SQL + " goes on with the earlier definition of its view: " + v.Problem
		if v.IsClosed {
			text = v.Target.SQL + " is closed to its readers: " + v.Problem
		} else if v.IsSuspended {
			text = cmp.Or(v.Target.SQL, v.Name) + " is no longer updated: " + v.Problem
		}
		if v.Problem != "" {
			w.recheck = time.Now().Add(max(retryPeriod, time.Duration(len(j.views))*recheckPerView))
		}
		if v.Problem != "" && !slices.Contains(before, text) {
			w.host.Warn(indent(text))
		}
		w.problems = append(w.problems, text)
	}
}

// look does all that is due.
func (w *watcher) look(ctx context.Context) error {
	if w.job == nil {
		return nil
	}
	if err := w.db.export(); err != nil { // a file may have a new password
		return err
	}
	if w.db.IsClosed() {
		if err := w.db.connect(ctx); err != nil {
			return err
		}
		if err := w.announce(ctx); err != nil {
			return err
		}
	}
	version := w.job.Version
	err := w.db.exclusively(ctx, func() error {
		if err := w.followCatalog(ctx); err != nil || w.job == nil {
			return err
		}
		return errors.Join(w.withdraw(ctx), w.db.atomically(ctx, func() error { return w.copyRights(ctx, w.job.Name) }))
	})
	if w.job == nil || w.job.Version != version || w.db.IsClosed() {
		return err
	}
	return errors.Join(err, w.failure, w.beat(ctx))
}

// withdraw stops publishing the tables that have lost their replica identity.
func (w *watcher) withdraw(ctx context.Context) error {
	j := w.job
	if len(j.active()) == len(j.views) {
		return nil
	}
	return w.db.atomically(ctx, func() error { return w.db.execEach(ctx, withdrawTables, j.Name, j.slots()) })
}

// followCatalog adopts the revisions of other processes, and makes one after a migration.
func (w *watcher) followCatalog(ctx context.Context) error {
	const query = "SELECT version, stamp, (" + stampSQL + ") FROM flyball_keep.jobs WHERE name = $1 AND id = $2"
	var version int64
	var stored, stamp string
	err := w.db.QueryRow(ctx, query, w.job.Name, w.job.ID).Scan(&version, &stored, &stamp)
	if errors.Is(err, pgx.ErrNoRows) || serverError(err).Code == undefinedTable {
		w.job = nil
		return nil
	}
	isStale := stamp != stored || !w.recheck.IsZero() && !time.Now().Before(w.recheck)
	isDue := isStale && version == w.job.Version && time.Now().After(w.retry)
	if err != nil || !isDue && version == w.job.Version && stored == w.job.Stamp {
		return err
	}

	jobs, err := w.db.jobs(ctx)
	j := findJob(jobs, w.job.Name)
	if err != nil || j == nil {
		return err
	}
	w.failure = nil
	if isDue {
		w.failure = w.revise(ctx, jobs, j)
	}
	if w.failure == nil {
		w.adopt(j)
		return nil
	}
	w.retry = time.Now().Add(retryPeriod)
	if stamp == stored {
		return nil
	}
	return w.db.atomically(ctx, func() error { return w.db.exec(ctx, noteFailure, j.Name, w.failure.Error()) })
}

// noteFailure shows readers that job $1 cannot follow a migration. Any of its views may be affected.
const noteFailure = `
WITH due AS (UPDATE flyball_keep.jobs SET stamp = '' WHERE name = $1)
UPDATE flyball_keep.views SET problem = CASE WHEN is_suspended THEN problem ELSE $2 END,
	is_closed = is_closed OR EXISTS (SELECT FROM pg_class WHERE oid = ANY (relations::oid[]) AND relrowsecurity)
WHERE job = $1`

// heartbeat sets a mark if none is recent, so that the age of a quiet database's tables stays low. It also deletes the
// marks that job $1 has long passed: along with a new mark, or if there are many, so that it causes few commits.
const heartbeat = `
WITH new AS (
	INSERT INTO flyball_keep.marks SELECT
	WHERE (SELECT at > now() - interval '10 s' FROM flyball_keep.marks ORDER BY id DESC LIMIT 1) IS NOT TRUE
	RETURNING id
)
DELETE FROM flyball_keep.marks
WHERE (EXISTS (TABLE new) OR (SELECT max(id) - min(id) > 20 FROM flyball_keep.marks))
	AND id < (SELECT mark FROM flyball_keep.progress WHERE job = $1)
	AND at < now() - CASE WHEN is_probe THEN interval '5 min' ELSE interval '15 s' END`

// beat sets the marks that are due, and says when the run has caught up.
func (w *watcher) beat(ctx context.Context) error {
	d := &w.db
	if w.awaited == 0 {
		return d.QueryRow(ctx, "SELECT flyball_keep.mark()").Scan(&w.awaited)
	}
	if err := d.atomically(ctx, func() error { return d.exec(ctx, heartbeat, w.job.Name) }); err != nil || w.isLive {
		return err
	}
	const query = "SELECT mark >= $2 FROM flyball_keep.positions WHERE job = $1"
	if err := d.QueryRow(ctx, query, w.job.Name, w.awaited).Scan(&w.isLive); err != nil || !w.isLive {
		return err
	}
	for _, v := range w.job.active() {
		w.host.Say("%s is live", v.Target.SQL)
		if slices.Contains(w.added, v.Name) && v.Source.SQL == v.Name && v.Source.OID != 0 {
			w.host.Say("%s", v.swapAdvice())
		}
	}
	w.added = nil
	return nil
}
