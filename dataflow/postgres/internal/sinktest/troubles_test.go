//go:build linux

package sinktest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// These tests plant a problem in the database, want a finding with its cause, and follow the remedy.

const usageTables = `
CREATE TABLE usage (id int PRIMARY KEY, units int NOT NULL, at timestamptz NOT NULL DEFAULT now())
	PARTITION BY RANGE (id);
CREATE TABLE first PARTITION OF usage FOR VALUES FROM (0) TO (1000000);
CREATE TABLE copied (id int PRIMARY KEY, units int, at timestamptz);
CREATE TABLE counts (n int);
INSERT INTO usage VALUES (1, 5)`

type usage struct {
	Units int64
	At    time.Time
}

// A usageDB has the usageTables.
type usageDB struct {
	pgtest.DB
	t   *testing.T
	cfg actors.Config
}

// newUsageDB starts a server, because an open transaction would hold up the sources of other tests.
func newUsageDB(t *testing.T) usageDB {
	t.Parallel()
	db := pgtest.At(t, pgserver.Start(t).URL())
	db.Exec(usageTables)
	return usageDB{db, t, actors.Config{Dir: t.TempDir(), CommitGap: 50 * time.Millisecond}}
}

func (db usageDB) address() postgres.Database { return postgres.Database{URL: db.Owner} }

func (db usageDB) startCopy(opts ...postgres.TableOption) *job {
	return start(db.t, db.cfg, func(g *dataflow.Graph) {
		rows := postgres.ReadTable[int64, usage](postgres.Follow(g, "db", db.address()), "usage", "usage", opts...)
		postgres.WriteTable(rows, "copied", postgres.Target{Database: db.address(), Table: "copied"})
	})
}

// awaitCopy waits until the copy is right, the job has no warning, and its results are fresh.
func (db usageDB) awaitCopy(j *job) {
	db.t.Helper()
	j.await("the copy", func() bool {
		return db.Value("SELECT sum(units) FROM copied") == db.Value("SELECT sum(units) FROM usage")
	})
	j.await("a job that is well", func() bool {
		s := j.Stats()
		age, known := s.ResultAge()
		return known && age < 2*time.Second && !slices.ContainsFunc(s.Judge(stats.Record{}).Findings,
			func(f stats.Finding) bool { return f.Severity > stats.Note && f.Kind != stats.NearLimit })
	})
}

// hold runs a statement in a transaction that stays open, and names its process.
func (db usageDB) hold(statement string) string {
	conn := db.Connect()
	_, err := conn.Exec(db.t.Context(), "BEGIN; "+statement)
	must(db.t, err)
	return fmt.Sprint("process ", conn.PgConn().PID())
}

// awaitFinding waits for a finding whose evidence has a text, and returns the match of a pattern in its remedy.
func (j *job) awaitFinding(least stats.Severity, evidence, pattern string) (match string) {
	j.t.Helper()
	var w stats.Words
	j.await("a finding with "+evidence, func() bool {
		s := j.Stats()
		return slices.ContainsFunc(s.Judge(stats.Record{}).Findings, func(f stats.Finding) bool {
			w = s.Words(f)
			return f.Severity >= least && strings.Contains(w.Evidence, evidence)
		})
	})
	j.t.Logf("%+v", w)
	if match = regexp.MustCompile(pattern).FindString(w.Remedy); match == "" {
		j.t.Fatalf("the remedy lacks %s", pattern)
	}
	return match
}

func (j *job) awaitAge(least time.Duration) {
	j.t.Helper()
	j.await("old results", func() bool {
		s := j.Stats()
		age, _ := s.ResultAge()
		return age >= least
	})
}

const terminate = `SELECT pg_terminate_backend\(\d+\)`

func TestTroubleLockedRow(t *testing.T) {
	db := newUsageDB(t)
	j := db.startCopy()
	db.awaitCopy(j)
	process := db.hold("SELECT FROM copied FOR UPDATE")
	db.Exec("UPDATE usage SET units = 6")
	statement := j.awaitFinding(stats.Warning, "a lock of "+process, terminate)
	j.awaitAge(4 * time.Second)
	db.Exec(statement)
	db.awaitCopy(j)
}

func TestTroubleOpenTransaction(t *testing.T) {
	long.Only(t)
	db := newUsageDB(t)
	process := db.hold("INSERT INTO counts VALUES (1)")
	j := db.startCopy()
	db.Exec(j.awaitFinding(stats.Warning, "open transaction of "+process, terminate))
	db.awaitCopy(j)
}

func TestTroubleLockedSource(t *testing.T) {
	long.Only(t)
	db := newUsageDB(t)
	db.hold("LOCK usage IN SHARE MODE")
	j := db.startCopy()
	j.awaitFinding(stats.Warning, "waits for a lock", "pg_locks")
	db.Exec("SELECT pg_terminate_backend(pid) FROM pg_locks WHERE relation = 'usage'::regclass AND mode = 'ShareLock'")
	db.awaitCopy(j)
}

// TestTroubleLockedLookup holds the lock for longer than the timeout of a query.
func TestTroubleLockedLookup(t *testing.T) {
	long.Only(t)
	db := newUsageDB(t)
	db.Exec("CREATE TABLE plans (LIKE copied INCLUDING ALL)")
	j := start(t, db.cfg, func(g *dataflow.Graph) {
		events := postgres.ReadEvents[usage](postgres.Follow(g, "db", db.address()), "usage", "usage")
		found := postgres.Lookup[usage](events, "plan", postgres.Index{Database: db.address(), Table: "plans"},
			func(u usage) int64 { return u.Units })
		db.writeCounts(dataflow.Map(found, "one", func(postgres.Match[usage, usage]) tally { return tally{1} }))
	})
	db.awaitCount(j, "1")
	process := db.hold("LOCK plans")
	db.Exec("INSERT INTO usage VALUES (2, 1)")
	j.awaitAge(35 * time.Second)
	if why := j.why(); strings.Contains(why, "does not answer") {
		t.Errorf("the server answers, but why says: %s", why)
	}
	db.Exec(j.awaitFinding(stats.Warning, "a lock of "+process, terminate))
	db.awaitCount(j, "2")
}

type tally struct{ N int64 }

func (db usageDB) writeCounts(s dataflow.Stream[tally]) {
	postgres.Write(s, "counts", postgres.Target{Database: db.address(), Table: "counts"})
}

func (db usageDB) awaitCount(j *job, want string) {
	db.t.Helper()
	j.await("the count "+want, func() bool { return db.Value("SELECT sum(n) FROM counts") == want })
}

func TestTroubleAttachedPartition(t *testing.T) {
	db := newUsageDB(t)
	j := db.startCopy()
	db.awaitCopy(j)
	db.Exec(`CREATE TABLE old (LIKE usage INCLUDING ALL); INSERT INTO old VALUES (-1, 300);
		ALTER TABLE usage ATTACH PARTITION old FOR VALUES FROM (-10) TO (0)`)
	restart := func(opts ...postgres.TableOption) {
		j.stop()
		_ = j.wait() // a stop is no failure
		j = db.startCopy(opts...)
	}
	for range 2 {
		restart()
		j.awaitFinding(stats.Warning, "partition", `postgres\.Reread`)
	}
	restart(postgres.Reread("old"))
	db.awaitCopy(j)
}

func TestTroubleQuietTable(t *testing.T) {
	long.Only(t)
	db := newUsageDB(t)
	startCount := func(opts ...dataflow.ReadOption[postgres.Event]) *job {
		return start(t, db.cfg, func(g *dataflow.Graph) {
			all := postgres.ReadChanges[int64, usage](postgres.Follow(g, "db", db.address(), opts...), "usage", "usage")
			rows := dataflow.Map(all, "row", func(c postgres.Change[int64, usage]) usage { return c.Row })
			timed := dataflow.Retime(rows, "at", func(u usage) time.Time { return u.At }, time.Second)
			windows := dataflow.Window(dataflow.KeyBy(timed, "all", func(usage) int { return 0 }),
				window.Tumbling(time.Second))
			db.writeCounts(dataflow.Map(dataflow.Aggregate(windows, "count", agg.Count[usage]()), "n",
				func(p dataflow.Pane[int, int64]) tally { return tally{p.Value} }))
		})
	}
	j := startCount()
	j.awaitFinding(stats.Note, "No records come", `postgres\.CommitTime`)
	j.stop()
	_ = j.wait() // a stop is no failure
	db.awaitCount(startCount(postgres.CommitTime()), "1")
}

func (db usageDB) alterSystem(change string) {
	pgserver.SQL(db.t, db.URL, "ALTER SYSTEM "+change, "SELECT pg_reload_conf()")
}

func TestTroubleAbsentStandby(t *testing.T) {
	long.Only(t)
	db := newUsageDB(t)
	if db.Value("SELECT current_setting('server_version_num')::int >= 170000") != "t" {
		return // the setting came with version 17
	}
	j := db.startCopy()
	db.awaitCopy(j)
	db.Exec("SELECT pg_create_physical_replication_slot('spare', true)")
	db.alterSystem("SET synchronized_standby_slots = spare")
	setting := j.awaitFinding(stats.Warning, "the slot spare", `synchronized_\w+`)
	db.Exec("UPDATE usage SET units = 6")
	j.awaitAge(4 * time.Second)
	db.alterSystem("RESET " + setting)
	db.awaitCopy(j)
}

func TestTroubleReadOnly(t *testing.T) {
	long.Only(t)
	db := newUsageDB(t)
	j := db.startCopy()
	db.awaitCopy(j)
	db.alterSystem("SET default_transaction_read_only = on")
	j.await("the setting", func() bool { return db.Value("SHOW default_transaction_read_only") == "on" })
	db.Exec("BEGIN READ WRITE; UPDATE usage SET units = 6; COMMIT")
	db.alterSystem("RESET " + j.awaitFinding(stats.Warning, "is read-only", `default_\w+`))
	db.awaitCopy(j)
}

func TestTroubleSlowTrigger(t *testing.T) {
	long.Only(t)
	db := newUsageDB(t)
	j := db.startCopy()
	db.awaitCopy(j)
	db.Exec(`CREATE FUNCTION nap() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(3); RETURN NEW; END';
		CREATE TRIGGER nap AFTER UPDATE ON copied FOR EACH ROW EXECUTE FUNCTION nap()`)
	j.await("a slow commit", func() bool {
		db.Exec("UPDATE usage SET units = units + 1")
		return strings.Contains(j.why(), "to commit its output")
	})
	j.awaitFinding(stats.Warning, "copied takes", "triggers")
	db.Exec("DROP TRIGGER nap ON copied; UPDATE usage SET units = 0")
	db.awaitCopy(j)
}
