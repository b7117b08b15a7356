package keep

import (
	"context"
	"math"
	"slices"
	"time"
)

// A pulse sets the marks of a job, and keeps tables from counting as live while it has reason to doubt them.
type pulse struct {
	awaited int64    // the mark at which the run has caught up, or 0
	isLive  bool     // all tables have it
	said    []string // the views that have been announced as live
	files   string   // the digest of the files of the job's tables
}

// announce shows for as long as the session lasts that the job has a process. The timeouts end the session of one
// that is paused or cut off, and so release its locks.
//
// If the job had no process, its server may be another one, whose tables are read again. So they are not shown as live
// until a new mark has passed.
func (w *watcher) announce(ctx context.Context) error {
	const distrust = `UPDATE flyball_keep.view_details SET doubt_mark = (SELECT flyball_keep.mark()), doubt_at = now()
		WHERE name IN (SELECT name FROM flyball_keep.views JOIN flyball_keep.positions USING (job)
			WHERE job = $1 AND NOT is_running)`
	switch tag, err := w.db.Exec(ctx, distrust, w.job.Name); {
	case err != nil && !isMissing(err):
		return err
	case tag.RowsAffected() > 0:
		w.pulse = pulse{}
	}
	const query = `SELECT pg_advisory_lock_shared($1, $2), set_config('idle_session_timeout', '1min', false),
		set_config('idle_in_transaction_session_timeout', '1min', false)`
	return w.db.exec(ctx, query, lockClass, w.job.ID)
}

// unrevised is the doubt_mark of a view whose revision is due. No table has it.
const unrevised = math.MaxInt64

// doubt lets the tables of views whose stamps have changed count as behind, unless they are revised and get a new mark
// in a moment. Most migrations change nothing for a table, and should raise no alert.
func (p *pulse) doubt(ctx context.Context, d *database, stale []string) error {
	const update = `UPDATE flyball_keep.view_details d SET doubt_mark = $2,
		doubt_at = CASE WHEN t.mark < d.doubt_mark THEN d.doubt_at ELSE now() + interval '1 s' END
		FROM flyball_keep.tables t WHERE t.name = d.name AND d.name = ANY ($1) AND d.doubt_mark <> $2`
	if len(stale) == 0 {
		return nil
	}
	return d.exec(ctx, update, stale, unrevised)
}

// heartbeat sets a mark if none is more recent than $2, so that the age of a quiet database's tables stays low. It also
// deletes the marks that job $1 has long passed: along with a new mark, or if there are many, so that it causes few
// commits.
const heartbeat = `
WITH new AS (
	INSERT INTO flyball_keep.marks (is_heartbeat) SELECT true
	WHERE (SELECT at > now() - $2::interval FROM flyball_keep.marks ORDER BY id DESC LIMIT 1) IS NOT TRUE
	RETURNING id
)
DELETE FROM flyball_keep.marks
WHERE (EXISTS (TABLE new) OR (SELECT max(id) - min(id) > 20 FROM flyball_keep.marks))
	AND id < (SELECT mark FROM flyball_keep.progress WHERE job = $1)
	AND at < now() - CASE WHEN is_probe THEN interval '5 min' ELSE interval '15 s' END`

// The times between heartbeats. A paced job needs a recent one whenever it commits.
const quietBeat, pacedBeat = 10 * time.Second, 2 * time.Second

// showProcess tells standbys that job $1 has a process.
const showProcess = `
UPDATE flyball_keep.job_details SET seen_at = now(), warning = ` + walWarning + `
WHERE job = $1 AND ((seen_at > now() - interval '10 s') IS NOT TRUE OR warning <> ` + walWarning + `)`

// settleDoubts sets a mark for the views of job $1 that have been revised since they were doubted.
const settleDoubts = `
UPDATE flyball_keep.view_details d SET doubt_mark = (SELECT flyball_keep.mark())
FROM flyball_keep.stamps(ARRAY(
	SELECT name FROM flyball_keep.tables WHERE job = $1 AND doubt_mark = $2)) s
WHERE d.name = view_name AND d.stamp = s.stamp`

// digestFiles changes when rows come to or leave the tables of job $1 without a change in the WAL.
const digestFiles = `
WITH RECURSIVE tree (oid, link) AS (
	SELECT DISTINCT unnest(relations)::oid, 0::int8 FROM flyball_keep.views WHERE job = $1
	UNION SELECT inhrelid, i.xmin::text::int8 FROM tree JOIN pg_inherits i ON inhparent = tree.oid
)
SELECT concat(sum(relfilenode::int8 + link)) FROM tree JOIN pg_class USING (oid) WHERE relkind = 'r'`

// beat sets the marks that are due, and says when the run has caught up.
func (w *watcher) beat(ctx context.Context) error {
	d, p, name := &w.db, &w.pulse, w.job.Name
	var files string
	if err := d.QueryRow(ctx, digestFiles, name).Scan(&files); err != nil {
		return err
	}
	if p.awaited == 0 || files != p.files { // the source looks at its tables before a mark
		var mark int64
		if err := d.QueryRow(ctx, "SELECT flyball_keep.mark()").Scan(&mark); err != nil {
			return err
		}
		p.files = files
		if p.awaited == 0 {
			p.awaited = mark
		}
	}
	period := quietBeat
	if w.troubles.isPaced() {
		period = pacedBeat
	}
	err := d.atomically(ctx, func() error {
		if err := d.exec(ctx, heartbeat, name, period); err != nil {
			return err
		}
		if err := d.exec(ctx, settleDoubts, name, unrevised); err != nil {
			return err
		}
		return d.exec(ctx, showProcess, name)
	})
	if err != nil || p.isLive {
		return err
	}
	return w.sayLive(ctx)
}

// sayLive announces the tables that have caught up.
func (w *watcher) sayLive(ctx context.Context) error {
	const query = `SELECT name FROM flyball_keep.tables
		WHERE job = $1 AND mark >= greatest($2, doubt_mark) AND NOT is_replaced`
	p := &w.pulse
	live, err := w.db.texts(ctx, query, w.job.Name, p.awaited)
	if err != nil {
		return err
	}
	p.isLive = true
	for _, v := range w.job.active() {
		isLive := slices.Contains(live, v.Name)
		p.isLive = p.isLive && isLive
		if !isLive || slices.Contains(p.said, v.Name) {
			continue
		}
		p.said = append(p.said, v.Name)
		w.host.Say("%s is live", v.Target.SQL)
		if slices.Contains(w.added, v.Name) && v.Source.SQL == v.Name && v.Source.OID != 0 {
			w.host.Say("%s", v.swapAdvice())
		}
		w.added = slices.DeleteFunc(w.added, func(name string) bool { return name == v.Name })
		w.holdOff = 0
	}
	return nil
}

// leave tells standbys that the job may have no process. Any other one corrects that with its next look.
func (w *watcher) leave() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	const update = `UPDATE flyball_keep.job_details SET seen_at = NULL WHERE job = $1 AND 1 = (
		SELECT count(*) FROM pg_locks WHERE (locktype, classid, objid, objsubid) = ('advisory', $2::oid, $3::oid, 2))`
	if w.job != nil && w.db.Conn != nil {
		_ = w.db.exec(ctx, update, w.job.Name, lockClass, uint32(w.job.ID)) // otherwise they notice a little later
	}
}
