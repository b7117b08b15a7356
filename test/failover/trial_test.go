//go:build linux

package failover

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/test/kit/program"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

var within = flag.Duration("within", 0,
	"fail if a job that needs nobody has no output this long after a promotion, or if any wait takes twice as long")

const (
	maxEnds     = 10 // of processes after a promotion or a remedy; then the job is stuck
	maxRemedies = 2  // the source and a sink may each have one
)

// A trial is a job, the application that writes its input, and the judge of its output. Its caller fails the database
// over, and tells it with [trial.lose] and [trial.follow].
type trial struct {
	t      *testing.T
	job    *job
	writer *writer
	judge  *judge

	primary *db // nil during a failover
	target  *db // the primary, unless the targets are elsewhere
	seen    int // the last row of judge.shown that is judged

	stopReader func()
	readUpTo   atomic.Int64 // the newest event that a read after flyball_wait had to have

	promoted  time.Time
	firstNew  int           // the first event after the promotion
	outage    time.Duration // from the promotion to the output of that event, or 0
	ends      int           // of processes
	lastError string
	followed  []remedy
}

// A db is a connection of the test.
type db struct {
	t    *testing.T
	conn *pgx.Conn
}

func urlOf(hosts, database string) string { return "postgres://postgres@" + hosts + "/" + database }

func connect(t *testing.T, url string) *db {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url+"?application_name=judge")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.PgConn().Conn().Close() })
	return &db{t, conn}
}

func (d *db) exec(sql string) {
	d.t.Helper()
	if _, err := d.conn.Exec(d.t.Context(), sql); err != nil {
		d.t.Fatalf("%s: %v", sql, err)
	}
}

// query returns the only value of a query.
func query[T any](d *db, sql string, args ...any) (value T) {
	d.t.Helper()
	if err := d.conn.QueryRow(d.t.Context(), sql, args...).Scan(&value); err != nil {
		d.t.Fatalf("%s: %v", sql, err)
	}
	return value
}

// createTables creates the tables of all subjects.
func createTables(d *db) {
	ofService, err := os.ReadFile(filepath.Join(program.Root(d.t), service, "schema.sql"))
	if err != nil {
		d.t.Fatal(err)
	}
	d.exec(string(ofService) + schema)
}

// begin starts a trial, and returns when its first replica leads and has written the targets.
func begin(t *testing.T, s setup, seed int, primary string, u urls) *trial {
	r := &trial{t: t, job: newJob(t, s, u), judge: newJudge(), firstNew: math.MaxInt, stopReader: func() {}}
	r.writer = &writer{subject: s.subject, hooks: r.job.hooks, random: rand.New(rand.NewPCG(uint64(seed), 2))}
	r.primary = connect(t, primary)
	r.target = r.primary
	if s.isElsewhere {
		r.target = connect(t, u.target)
	}
	r.writer.start(primary)
	t.Cleanup(func() {
		r.writer.stop()
		r.stopReader()
	})

	r.job.add()
	first := s.targets()[totals]
	r.await("the first output", func() bool {
		return query[bool](r.target, "SELECT to_regclass($1) IS NOT NULL", first.table) &&
			query[state](r.target, first.shown) != ""
	})
	for i, x := range s.targets() {
		r.target.exec(fmt.Sprintf(`CREATE TRIGGER record AFTER INSERT OR UPDATE OR DELETE OR TRUNCATE ON %s
			EXECUTE FUNCTION judge.record(%t, $$%s$$)`, x.table, i == appended, x.shown))
	}
	r.startReader(primary)
	for range s.replicas - 1 {
		r.job.add()
	}
	r.awaitOutput(10)
	return r
}

// startReader reads the table of keep after flyball_wait, again and again.
func (r *trial) startReader(primary string) {
	if r.job.program != keep {
		return
	}
	r.stopReader = repeat(primary, "reader", func(ctx context.Context, conn *pgx.Conn) error {
		var newest int
		var s state
		if err := conn.QueryRow(ctx, "SELECT max(newest) FROM judge.writes").Scan(&newest); err != nil {
			return err
		}
		if _, err := conn.Exec(ctx, "CALL flyball_wait('2 s')"); err != nil {
			return err
		}
		if err := conn.QueryRow(ctx, r.job.targets()[totals].shown).Scan(&s); err != nil {
			return err
		}
		if s.newest() < newest {
			r.t.Errorf("a read after flyball_wait ends at event %d, and event %d was committed", s.newest(), newest)
		}
		r.readUpTo.Store(int64(newest))
		return nil
	})
}

// await supervises the job and judges its output until a goal is reached. Only new output is progress.
func (r *trial) await(goal string, isReached func() bool) {
	r.t.Helper()
	began := time.Now()
	err := wait.Until(nil, func() (bool, any) {
		r.step()
		if *within > 0 && time.Since(began) > 2**within {
			r.t.Fatalf("waiting for %s: it has taken more than %v", goal, 2**within)
		}
		return isReached(), r.judge.latest[totals].newest()
	})
	if err != nil {
		_, last := r.writer.history()
		r.t.Fatalf("waiting for %s: %v; the error of the last write is %v", goal, err, last)
	}
}

// awaitOutput waits until n more events are written, and the totals have them.
func (r *trial) awaitOutput(n int) {
	r.t.Helper()
	event := r.writer.take(0) + n
	r.await(fmt.Sprint("the output of event ", event), func() bool { return r.judge.latest[totals].newest() >= event })
}

// step judges new output, restarts processes, and follows remedies.
func (r *trial) step() {
	r.t.Helper()
	r.look()
	if r.t.Failed() {
		r.t.FailNow()
	}
	ended := r.job.supervise()
	for _, message := range ended {
		if message != r.lastError {
			r.t.Logf("%s a process has ended: %s", now(), message)
		}
		r.lastError = message
	}
	if r.primary == nil {
		return
	}
	if r.promoted.IsZero() && len(ended) > 0 {
		r.t.Fatal("nothing has failed yet")
	}
	if r.ends += len(ended); r.ends > maxEnds {
		r.t.Fatalf("the job is stuck: %d processes have ended", r.ends)
	}
	if r.promoted.IsZero() {
		return
	}
	if r.job.needsNobody() {
		if *within > 0 && (r.outage > *within || r.outage == 0 && time.Since(r.promoted) > *within+time.Second) {
			r.t.Fatalf("no output within %v of the promotion", *within)
		}
		return
	}
	for _, message := range append(ended, r.job.probe()...) {
		if offered := remediesIn(message); len(offered) > 0 {
			r.apply(message, offered[r.job.choice%len(offered)])
			return
		}
	}
}

func now() string { return time.Now().Format("15:04:05.0") }

// look judges the states that the targets have had since the last call.
func (r *trial) look() {
	r.t.Helper()
	if r.target == nil {
		return
	}
	type row struct {
		N, Target int
		State     state
		At        time.Time
	}
	result, _ := r.target.conn.Query(r.t.Context(), // CollectRows returns the error
		"SELECT n, is_appended::int, state, at FROM judge.shown WHERE n > $1 ORDER BY n", r.seen)
	rows, err := pgx.CollectRows(result, pgx.RowToStructByPos[row])
	if err != nil {
		r.t.Fatal(err)
	}
	writes, _ := r.writer.history()
	for _, x := range rows {
		if err := r.judge.see(writes, x.Target, x.State); err != nil {
			r.t.Fatalf("table %s at %s: %v", r.job.targets()[x.Target].table, x.At.Format("15:04:05.0"), err)
		}
		r.seen = x.N
		if r.outage == 0 && x.Target == totals && x.State.newest() >= r.firstNew {
			r.outage = x.At.Sub(r.promoted)
		}
	}
}

// apply follows a message as an operator would: it stops all replicas, and starts them with the remedy.
func (r *trial) apply(message string, x remedy) {
	r.t.Helper()
	if message != r.lastError {
		r.t.Logf("%s a process is not ready: %s", now(), message)
	}
	r.t.Logf("%s following the remedy %q", now(), x)
	switch {
	case slices.ContainsFunc(r.followed, func(y remedy) bool { return y.String() == x.String() }):
		r.t.Fatal("that remedy has been followed, and has not helped")
	case len(r.followed) == maxRemedies:
		r.t.Fatalf("the remedies %q have not helped", r.followed)
	case r.outage != 0:
		r.t.Fatal("the job has stopped although its output was back")
	}
	flags := x.flags
	if len(r.followed) > 0 && x.recount == "" && !r.followed[0].has(x.flags[0]) { // the first start was refused
		flags = slices.Concat(r.followed[0].flags, flags)
	}
	r.followed, r.ends = append(r.followed, x), 0
	r.job.killAll()
	r.look()
	x.rereads = x.rereads || r.job.readsRows // tables must always converge
	r.judge.allow(x)
	if x.recount != "" {
		r.await("the end of the job's sessions", func() bool {
			return query[bool](r.primary, "SELECT count(*) = 0 FROM pg_replication_slots WHERE active")
		})
		r.primary.exec(x.recount)
		r.target.exec("TRUNCATE copies")
		r.job.state++
	}
	for range r.job.replicas {
		r.job.add(flags...)
	}
}

// lose tells the trial that its primary has ended.
func (r *trial) lose() {
	r.writer.stop()
	r.stopReader()
	r.primary = nil
	if !r.job.isElsewhere {
		r.target = nil
	}
}

// follow tells the trial of a new primary, and returns how many writes that has lost.
func (r *trial) follow(primary string, promoted time.Time) (lost int) {
	r.primary = connect(r.t, primary)
	if !r.job.readsHooks {
		lost = r.writer.settle(query[[]int](r.primary, "SELECT array_agg(newest) FROM judge.writes"))
	}
	if !r.job.isElsewhere { // all that this server has shown must fit its own history
		r.target, r.seen, r.judge.latest = r.primary, 0, [2]state{}
	}
	r.promoted, r.firstNew, r.outage, r.ends = promoted, r.writer.take(0), 0, 0
	r.writer.start(primary)
	r.startReader(primary)
	return lost
}

// awaitRecovery waits until output is back.
func (r *trial) awaitRecovery() {
	r.t.Helper()
	r.await("output after the promotion", func() bool { return r.outage != 0 })
	r.judge.exactFrom = r.writer.take(0)
	r.t.Logf("%s: output is back %.1f s after the promotion, with the remedies %q",
		r.job.name, r.outage.Seconds(), r.followed)
	r.awaitOutput(20)
	if r.job.program == keep {
		r.await("a read after flyball_wait", func() bool { return int(r.readUpTo.Load()) >= r.firstNew })
	}
}

// checkTargets returns an error unless the targets are right for the last write.
func (r *trial) checkTargets() (err error) {
	writes, _ := r.writer.history()
	for i, x := range r.job.targets() {
		if wrong := r.judge.checkEnd(writes, i); wrong != nil {
			err = errors.Join(err, fmt.Errorf("table %s: %w", x.table, wrong))
		}
	}
	return err
}

// finish ends the writes, and compares the targets with the sources.
func (r *trial) finish() {
	r.t.Helper()
	r.writer.isPaused.Store(true)
	r.await("the output of the last write", func() bool {
		isIdle := r.writer.isIdle.Load()
		last, _ := r.writer.last()
		return isIdle && r.judge.latest[totals].newest() == last.newest
	})
	if err := r.checkTargets(); err != nil {
		r.t.Error(err)
	}
	for i, x := range r.job.targets() {
		if s := query[state](r.target, x.shown); s != r.judge.latest[i] {
			r.t.Errorf("table %s has changed without its trigger", x.table)
		}
	}
}
