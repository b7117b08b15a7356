package keep

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

// A follower decides when a job is revised.
type follower struct {
	isSettled  bool      // the latest look has found nothing to revise
	isThorough bool      // the next revision examines all views
	refusal    *refusal  // that has ended the latest run, or nil
	failure    error     // of the latest revision
	retry      time.Time // of that revision
	recheck    time.Time // of the views with problems, whose causes may go without a trace in their stamps; or zero
	configured time.Time // when the server has last loaded its configuration
}

const (
	retryPeriod = 10 * time.Second
	// takeOverPeriod is the time after which a script of release 0.6.0 is replaced. During a rolling deploy, a process of
	// that release will put its own back.
	takeOverPeriod = time.Minute
)

func (v *view) mayRecover() bool { return v.Problem != "" && !v.IsRefused }

func (f *follower) scheduleRecheck(j *job) {
	switch {
	case !j.hasDetails:
		f.recheck = time.Now().Add(takeOverPeriod)
	case slices.ContainsFunc(j.views, (*view).mayRecover):
		f.recheck = time.Now().Add(retryPeriod)
	default:
		f.recheck = time.Time{}
	}
}

// surveyJob describes job $1 with the ID $2: its version, whether its script has the digest $3, its revision, the views
// whose stamps have changed, and the views whose successors are complete.
const surveyJob = `
SELECT j.version, sha256(convert_to(script, 'UTF8')) = $3, coalesce(revision, 0),
	ARRAY(SELECT name FROM flyball_keep.stamps(ARRAY(SELECT name FROM flyball_keep.views WHERE job = $1)) s
		JOIN flyball_keep.tables t ON t.name = view_name WHERE t.stamp <> s.stamp),
	ARRAY(SELECT name FROM flyball_keep.tables WHERE job = $1 AND is_replaced AND mark > 0)
FROM flyball_keep.jobs j LEFT JOIN flyball_keep.job_details d ON d.job = j.name WHERE name = $1 AND id = $2`

// followCatalog adopts the revisions of other processes, and makes one after a migration.
func (w *watcher) followCatalog(ctx context.Context) error {
	var version, revision int64
	var isSame bool
	var stale, built []string
	digest := sha256.Sum256([]byte(w.job.Script))
	err := w.db.QueryRow(ctx, surveyJob, w.job.Name, w.job.ID, digest[:]).
		Scan(&version, &isSame, &revision, &stale, &built)
	isGone := errors.Is(err, pgx.ErrNoRows) || isMissing(err)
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
	if err := w.pulse.doubt(ctx, &w.db, stale); err != nil {
		return err
	}

	f := &w.follower
	rechecks := !f.recheck.IsZero() && !time.Now().Before(f.recheck)
	if w.blockage.isOn() {
		built = nil
	}
	f.isSettled = len(stale) == 0 && len(built) == 0
	isDue := (!f.isSettled || f.isThorough || rechecks) && isSame && time.Now().After(f.retry)
	if !isDue && isSame && revision == w.job.Revision {
		return nil
	}
	jobs, err := w.db.jobs(ctx)
	j := findJob(jobs, w.job.Name)
	if err != nil || j == nil {
		return err
	}
	f.failure = nil
	if isDue {
		f.failure = w.revise(ctx, jobs, j, func(v *view) bool {
			return f.isThorough && !v.IsRefused || rechecks && v.mayRecover() || slices.Contains(built, v.Name)
		})
	}
	if f.failure != nil {
		return w.noteFailure(ctx, stale)
	}
	f.isThorough = f.isThorough && !isDue
	w.adopt(j)
	return nil
}

// revise revises a job. Then it suspends a table that has refused a commit.
func (w *watcher) revise(ctx context.Context, jobs []*job, j *job, isDue func(*view) bool) error {
	r := revision{keeper: w.keeper, jobs: jobs, job: j, isDue: isDue}
	if err := r.run(ctx); err != nil {
		return err
	}
	if !w.follower.refusal.suspend(j) {
		return nil
	}
	r.isDue = noView
	return r.run(ctx)
}

// closeSecured closes those of the tables $1 that may have come under row security.
const closeSecured = `
UPDATE flyball_keep.views v SET is_closed = true WHERE name = ANY ($1) AND NOT is_closed
	AND NOT (SELECT is_secured FROM flyball_keep.view_details WHERE name = v.name)
	AND EXISTS (SELECT FROM pg_class WHERE oid = ANY (relations::oid[]) AND relrowsecurity)`

// noteFailure shows readers why some views cannot be revised, unless that will pass.
func (w *watcher) noteFailure(ctx context.Context, stale []string) error {
	const blame = "UPDATE flyball_keep.views SET problem = $2 WHERE name = ANY ($1) AND NOT is_suspended"
	d, f := &w.db, &w.follower
	if !isMigrating(f.failure) {
		f.retry = time.Now().Add(retryPeriod)
	}
	return d.atomically(ctx, func() error {
		if err := d.exec(ctx, closeSecured, stale); err != nil || isMigrating(f.failure) {
			return err
		}
		return d.exec(ctx, blame, stale, f.failure.Error())
	})
}
