package keep

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/actors/snapshot"
)

// A watcher accompanies the runs of a job: it follows migrations and rights, and sets marks.
type watcher struct {
	*keeper
	job   *job     // as last stored, or nil if it is removed
	added []string // the views that this command has added, until they are live

	awaited int64 // the mark at which the run has caught up, or 0
	isLive  bool

	hasMigrated    bool // the stamp has changed during the run
	hasReconnected bool // during the run
	isUnproven     bool // no process had the job when this one came, and no mark has passed since

	history   history
	isSetBack bool          // the database has lost the job, or some of its revisions
	damage    error         // of the state, which ends the run
	holdOff   time.Duration // before the next discard; it grows until the tables are live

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
//
// If the job had no process, its server may be another one, whose tables are read again. So they are not shown as live
// until a new mark has passed.
func (w *watcher) announce(ctx context.Context) error {
	const isAlone = "SELECT EXISTS (SELECT FROM flyball_keep.positions WHERE job = $1 AND NOT is_running)"
	err := w.db.QueryRow(ctx, isAlone, w.job.Name).Scan(&w.isUnproven)
	if w.isUnproven {
		w.awaited, w.isLive = 0, false
		err = w.distrust(ctx)
	}
	if err != nil && serverError(err).Code != undefinedTable {
		return err
	}
	const query = `SELECT pg_advisory_lock_shared($1, $2), set_config('idle_session_timeout', '1min', false),
		set_config('idle_in_transaction_session_timeout', '1min', false)`
	return w.db.exec(ctx, query, lockClass, w.job.ID)
}

// distrust makes the tables of the job so old that they count as behind, unless they have the awaited mark. An earlier
// time is still true. It does not wait for a commit of the job, after which the next look comes.
func (w *watcher) distrust(ctx context.Context) error {
	const update = `UPDATE flyball_keep.progress SET as_of = now() - interval '20 s' WHERE job IN (
		SELECT job FROM flyball_keep.progress WHERE job = $1 AND ($2 = 0 OR mark < $2::int8)
			AND as_of > now() - interval '20 s' FOR UPDATE SKIP LOCKED)`
	return w.db.atomically(ctx, func() error { return w.db.exec(ctx, update, w.job.Name, w.awaited) })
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
	if w.job == nil || w.mustBegin() {
		return nil
	}
	if err := w.db.export(); err != nil { // a file may have a new password
		return err
	}
	if w.db.IsClosed() {
		w.hasReconnected, w.retry = true, time.Time{}
		if err := w.db.connect(ctx); err != nil {
			return err
		}
		if err := w.announce(ctx); err != nil {
			w.db.close()
			return err
		}
	}
	script := w.job.Script
	err := w.db.exclusively(ctx, func() error {
		if err := w.followCatalog(ctx); err != nil || w.job == nil || w.mustBegin() {
			return err
		}
		return errors.Join(w.withdraw(ctx), w.db.atomically(ctx, func() error { return w.copyRights(ctx, w.job.Name) }))
	})
	if w.job == nil || w.isSetBack || w.job.Script != script || w.db.IsClosed() {
		return err
	}
	if w.isLive && w.directory != "" { // the run would wait a minute for it to come back
		if _, err := snapshot.Owner(w.job.stateIn(w.directory)); errors.Is(err, fs.ErrNotExist) {
			w.damage = fmt.Errorf("the state directory is gone: %w", err)
		}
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
	const query = "SELECT version, sha256(convert_to(script, 'UTF8')) = $3, stamp, (" + stampSQL + ") " +
		"FROM flyball_keep.jobs WHERE name = $1 AND id = $2"
	var version int64
	var isSame bool
	var stored, stamp string
	digest := sha256.Sum256([]byte(w.job.Script))
	err := w.db.QueryRow(ctx, query, w.job.Name, w.job.ID, digest[:]).Scan(&version, &isSame, &stored, &stamp)
	isGone := errors.Is(err, pgx.ErrNoRows) || serverError(err).Code == undefinedTable
	if err != nil && !isGone {
		return err
	}
	now, err := w.db.locate(ctx, w.history.latest)
	if err != nil {
		return err
	}
	if isGone {
		fork := func(timeline int32) uint64 { return w.db.findFork(ctx, now.timeline, timeline) }
		if w.isSetBack = w.history.mayHaveLost(now, fork); !w.isSetBack {
			w.job = nil
		}
		return nil
	}
	if w.isSetBack = version < w.job.Version; w.isSetBack {
		return nil
	}
	w.history.note(now, !isSame)

	isStale := stamp != stored || !w.recheck.IsZero() && !time.Now().Before(w.recheck)
	isDue := isStale && isSame && time.Now().After(w.retry)
	if !isDue && isSame && stored == w.job.Stamp {
		return nil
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
	if w.isUnproven {
		if err := w.distrust(ctx); err != nil {
			return err
		}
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
	w.added, w.isUnproven, w.holdOff = nil, false, 0
	return nil
}
