//go:build linux

package sinktest

import (
	"errors"
	"flag"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
)

var fillRows = flag.Int("fill-rows", 600, "number of rows in the table of TestRefills")

// A team deploys releases of a flow that copies the rows of items whose keys are no multiples of a number.
type team struct {
	pgtest.DB
	t         *testing.T
	cfg       actors.Config
	to        postgres.Target // no sink without a table
	multiple  int64           // also the version
	isRenamed bool
	isEarly   bool
	job       atomic.Pointer[job]

	beforeCommit atomic.Pointer[func()]
	isSlow       atomic.Bool
}

func newTeam(t *testing.T) *team {
	m := &team{t: t, multiple: 2, DB: pgtest.New(t, `CREATE TABLE items (id bigint PRIMARY KEY, name text);
		CREATE TABLE copy (LIKE items INCLUDING ALL); CREATE TABLE log (id bigint);
		CREATE PUBLICATION p FOR ALL TABLES`,
		fmt.Sprintf("INSERT INTO items SELECT i, 'a' FROM generate_series(1, %d) i", *fillRows))}
	m.cfg = actors.Config{
		Dir: t.TempDir(), Parallelism: 2, CheckpointInterval: 20 * time.Millisecond,
		Faults: func(point string) {
			if f := m.beforeCommit.Load(); f != nil && point == env.BeforeCommit {
				(*f)()
			}
		},
	}
	m.to = target(m.DB, "")
	return m
}

func (m *team) start() *job {
	to, multiple, name, opts := m.to, m.multiple, "out", []dataflow.Option(nil)
	if m.isRenamed {
		name, opts = "renamed", append(opts, dataflow.Alias(name))
	}
	if m.isEarly {
		opts = append(opts, dataflow.EarlyResults())
	}
	m.job.Store(start(m.t, m.cfg, func(g *dataflow.Graph) {
		feed := postgres.Follow(g, "feed", postgres.Database{URL: m.Owner})
		type change = postgres.Change[int64, item]
		changes := dataflow.KeyBy(postgres.ReadChanges[int64, item](feed, "changes", "items"), "key",
			func(c change) int64 { return c.Key }, dataflow.Parallelism(1))
		items := dataflow.Upsert(changes, "items", func(c change) (item, bool) {
			return c.Row, c.Op != postgres.Delete
		})
		ids := dataflow.Map(items.Updates(), "ids", func(u dataflow.Update[int64, item]) int64 { return u.Key })
		postgres.Write(ids, "log", target(m.DB, "log"))
		if to.Table != "" {
			postgres.WriteTable(dataflow.MapRows(items, "some", func(id int64, i item) (item, bool) {
				if m.isSlow.Load() && id <= 600 { // the fill lasts until the kill
					<-time.After(50 * time.Millisecond)
				}
				return i, id%multiple != 0
			}, dataflow.Version(int(multiple))), name, to, opts...)
		}
	}))
	return m.job.Load()
}

func (m *team) stop() {
	m.t.Helper()
	m.job.Load().stop()
	must(m.t, m.job.Load().wait())
}

// awaitEqual changes a row, and waits until the target has the rows that SQL finds, and no fill is left.
func (m *team) awaitEqual() {
	m.t.Helper()
	m.Exec("UPDATE items SET name = name || 'x' WHERE id = 1")
	want := fmt.Sprintf("SELECT * FROM items WHERE id %% %d <> 0", m.multiple)
	m.job.Load().await("an equal table", func() bool {
		const others = "(%s EXCEPT TABLE %s) UNION ALL (TABLE %[2]s EXCEPT %[1]s) LIMIT 1"
		return m.Value(fmt.Sprintf(others, want, m.to.Table)) == "" && m.Value("SELECT id FROM flyball_spill") == ""
	})
}

// killBeforeCommit kills a run when its first checkpoint is durable, and not committed.
func (m *team) killBeforeCommit() {
	var isReached atomic.Bool
	killed := make(chan struct{})
	m.beforeCommit.Store(new(func() {
		isReached.Store(true)
		<-killed
	}))
	j := m.start()
	j.await("a checkpoint", isReached.Load)
	j.Cancel()
	m.beforeCommit.Store(nil)
	close(killed)
	j.wait()
}

// killInHeldFill kills a run when a checkpoint has rows of a fill, of which the target must have none.
func (m *team) killInHeldFill() {
	const contents = "SELECT count(*), sum(id) FROM copy"
	before := m.Value(contents)
	var commits atomic.Int64
	m.isSlow.Store(true)
	j := m.start()
	j.await("a part of the fill", func() bool { return j.count("rows_sent") > 0 })
	m.beforeCommit.Store(new(func() { commits.Add(1) }))
	j.await("a checkpoint with it", func() bool { return commits.Load() > 2 })
	j.Cancel()
	m.isSlow.Store(false)
	j.wait()
	wantRows(m.t, m.DB, contents, before)
}

// killInFill kills a run with early results when it has committed more rows of a fill that lists its keys.
func (m *team) killInFill() {
	m.isEarly = true
	defer func() { m.isEarly = false }()
	const pieces = "SELECT count(*) FROM flyball_spill"
	before := m.Value(pieces)
	m.isSlow.Store(true)
	j := m.start()
	j.await("a part of the fill", func() bool { return m.Value(pieces+" HAVING count(*) > "+before) != "" })
	j.Cancel()
	m.isSlow.Store(false)
	j.wait()
	wantRows(m.t, m.DB, phase, "listing")
}

const phase = "SELECT flow::json ->> 'phase' FROM flyball_ledger WHERE step = 'out (target)'"

// TestRefills changes a flow and its target in the ways that need a fill, with kills during the fills.
func TestRefills(t *testing.T) {
	t.Parallel()
	m := newTeam(t)
	m.start().await("the rows", func() bool { return m.Value("SELECT count(*) FROM log") == fmt.Sprint(*fillRows) })
	m.stop()

	t.Log("a new sink needs no choice")
	m.to.Table = "copy"
	m.killBeforeCommit()
	m.start()
	m.awaitEqual()
	m.stop()

	t.Log("another function needs one")
	const contents = "SELECT md5(string_agg(r, '' ORDER BY r)) FROM (SELECT c::text FROM copy c UNION ALL " +
		"SELECT l::text FROM flyball_ledger l) q (r)"
	before := m.Value(contents)
	m.multiple = 3
	wantPermanent(t, m.start().wait(), "DeleteOthers if only this sink adds rows to it, or to postgres.KeepOthers")
	wantRows(t, m.DB, contents, before)
	m.to.Others = postgres.DeleteOthers
	m.isSlow.Store(true)
	m.killBeforeCommit()
	m.killInHeldFill()
	m.killInFill()
	m.killInFill()
	m.Exec("CREATE TABLE child (id bigint REFERENCES copy); INSERT INTO child VALUES (3)")
	wantPermanent(t, m.start().wait(), "delete (id) = (3)")
	m.Exec("DROP TABLE child")
	m.start()
	m.awaitEqual()

	t.Log("the target is made again while the flow runs")
	m.Exec("DROP TABLE copy; CREATE TABLE copy (LIKE items INCLUDING ALL); INSERT INTO copy VALUES (-1)")
	m.awaitEqual()
	m.stop()

	t.Log("the target and its ledger are restored in the middle of a fill")
	m.Exec("CREATE TABLE old_copy AS TABLE copy; CREATE TABLE old_ledger AS TABLE flyball_ledger")
	m.multiple = 5
	m.killInFill()
	m.Exec(`TRUNCATE copy, flyball_spill; INSERT INTO copy TABLE old_copy;
		DELETE FROM flyball_ledger WHERE step LIKE 'out%';
		INSERT INTO flyball_ledger SELECT * FROM old_ledger WHERE step LIKE 'out%'`)
	m.start()
	m.awaitEqual()
	m.stop()

	t.Log("a column is replaced, and then the table")
	m.Exec("ALTER TABLE copy DROP name, ADD name text; CREATE SCHEMA s; CREATE TABLE s.copy (LIKE items INCLUDING ALL)")
	for _, m.to.Table = range []string{"copy", "s.copy"} {
		m.start()
		m.awaitEqual()
		m.stop()
	}

	t.Log("a renamed sink is new to the ledger, and must not take its first changes for all rows")
	m.isRenamed = true
	m.start()
	m.awaitEqual()
	m.stop()
	wantRows(t, m.DB, "SELECT count(*) FROM log WHERE id <> 1", fmt.Sprint(*fillRows-1))
}

// numbers returns a flow whose table has the latest number for each of ten keys.
func numbers[V any](to postgres.Target, row func(int64) V, opts ...dataflow.Option) func(*dataflow.Graph) {
	return func(g *dataflow.Graph) {
		all := gen.Sequence(g, "in", -1, gen.Rate[int64](200), gen.Splits[int64](1))
		latest := dataflow.Upsert(dataflow.KeyBy(all, "key", func(i int64) int64 { return i % 10 }), "latest",
			func(i int64) (int64, bool) { return i, true })
		rows := dataflow.MapRows(latest, "rows", func(_, i int64) (V, bool) { return row(i), true })
		postgres.WriteTable(rows, "out", to, opts...)
	}
}

type sized struct{ Size int64 }

func sizeOf(i int64) sized { return sized{i} }

// runUntil runs a flow until a query is true, and stops it.
func runUntil(t *testing.T, db pgtest.DB, cfg actors.Config, build func(*dataflow.Graph), query string) *job {
	t.Helper()
	cfg.CheckpointInterval = 20 * time.Millisecond
	j := start(t, cfg, build)
	j.await(query, func() bool { return db.Value(query) == "t" })
	j.stop()
	must(t, j.wait())
	return j
}

func (j *job) fills() int { return j.Stats().Fills }

// TestWayBack goes back to a savepoint twice, as a user that can create no table, with a ledger of an earlier release.
func TestWayBack(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, "CREATE TABLE t (id int PRIMARY KEY, size bigint)")
	to, cfg := postgres.Target{Database: unprivileged(t, db), Table: "t"}, actors.Config{Dir: t.TempDir()}
	mend(t, db, start(t, cfg, numbers(to, sizeOf)).wait())
	cfg.CheckpointInterval = 20 * time.Millisecond
	j := start(t, cfg, numbers(to, sizeOf))
	j.await("all keys", func() bool { return db.Value("SELECT count(*) FROM t") == "10" })
	savepoint, err := j.Savepoint(t.Context(), "")
	j.stop()
	must(t, errors.Join(err, j.wait()))

	db.Exec("DELETE FROM flyball_ledger WHERE step <> 'out'")
	later := "SELECT min(size) > " + db.Value("SELECT max(size) FROM t") + " FROM t"
	if runUntil(t, db, cfg, numbers(to, sizeOf), later).fills() > 0 {
		t.Error("an unchanged sink was filled")
	}
	cfg.From = savepoint
	wantPermanent(t, start(t, cfg, numbers(to, sizeOf)).wait(), "the flow resumes from")
	for others, want := range map[postgres.OtherRows]string{postgres.KeepOthers: "11", postgres.DeleteOthers: "10"} {
		db.Exec("UPDATE t SET size = -1; INSERT INTO t VALUES (99, 0) ON CONFLICT (id) DO UPDATE SET size = 0")
		to.Others = others
		j := start(t, cfg, numbers(to, sizeOf))
		j.await("the fill", func() bool { return j.fills() == 1 })
		j.stop()
		must(t, j.wait())
		wantRows(t, db, "SELECT count(*) FROM t WHERE size >= 0", want)
	}
}

// TestRowsOfEarlierFlow has rows in a checkpoint that their table does not take, and a release that writes others.
func TestRowsOfEarlierFlow(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	for _, change := range []string{"DROP name", "ALTER size SET NOT NULL", "ALTER name TYPE int USING 0"} {
		db.Exec("DROP TABLE IF EXISTS t; CREATE TABLE t (id int PRIMARY KEY, name text CHECK (id < 0), size bigint)")
		to, cfg := target(db, "t"), actors.Config{Dir: t.TempDir(), CheckpointInterval: 20 * time.Millisecond}
		type named struct{ Name string }
		err := start(t, cfg, numbers(to, func(int64) named { return named{"a"} })).wait()
		wantPermanent(t, err, "check constraint")
		db.Exec("ALTER TABLE t DROP CONSTRAINT t_id_check, " + change)
		to.Others = postgres.KeepOthers
		runUntil(t, db, cfg, numbers(to, sizeOf), "SELECT count(size) = 10 FROM t")
	}
}

// TestSweep deletes other rows at the first start. The table refuses some, and the next run repeats the commit.
func TestSweep(t *testing.T) {
	t.Parallel()
	type key struct {
		ID   int
		Name string
	}
	db := pgtest.New(t, `CREATE EXTENSION citext; CREATE TABLE t (id int, name citext, n int, PRIMARY KEY (id, name));
		INSERT INTO t SELECT i, E'\t"\\,)' FROM generate_series(1, 9000) i; INSERT INTO t VALUES (0, 'A"\(', 0);
		CREATE TABLE child (id int, name citext, FOREIGN KEY (id, name) REFERENCES t);
		INSERT INTO child SELECT id, name FROM t WHERE id IN (5000, 8999)`)
	to, cfg := target(db, "t"), actors.Config{Dir: t.TempDir(), CheckpointInterval: -1}
	to.Others = postgres.DeleteOthers
	write := func(opts ...dataflow.Option) *job {
		return start(t, cfg, func(g *dataflow.Graph) {
			postgres.WriteTable(tableOf(g, "in", set(key{0, `a"\(`}, 1), set(key{1, ""}, 2)), "out", to, opts...)
		})
	}
	wantPermanent(t, write().wait(), "delete (id, name) = (")
	j := write(dataflow.OnRefused(dataflow.Drop))
	must(t, j.wait())
	wantRows(t, db, "SELECT id, n FROM t ORDER BY id", "0|1", "1|2", "5000|NULL", "8999|NULL")
	wantRows(t, db, "TABLE flyball_spill")
	if n := j.count("dropped"); n != 2 {
		t.Errorf("%d deletions are counted as dropped, want 2", n)
	}
}

// TestCheckChangesNothing asks sinks about starts, before and after another process has run the flow.
func TestCheckChangesNothing(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, "CREATE TABLE t (id int PRIMARY KEY, name text)")
	build := func(s dataflow.Stream[item]) { postgres.Write(s, "out", target(db, "t")) }
	checker, _ := operator.As[operator.Checker](dataflowtest.SinkOf(t, build))
	must(t, checker.Check(t.Context(), operator.Trial{Step: "out"}))
	wantPermanent(t, checker.Check(t.Context(), operator.Trial{Step: "out", Restored: 2, Previous: 1}), "a backup")
	wantPermanent(t, run(t, func(g *dataflow.Graph) {
		rows := dataflowtest.FromSlice(g, "in", []item{{1, "a"}})
		build(rows)
		postgres.Write(rows, "other", target(db, "missing"))
	}), "does not exist")
	wantRows(t, db, "SELECT relname FROM pg_class WHERE relname LIKE 'flyball%'")

	must(t, insert(t, target(db, "t"), item{1, "a"}))
	trial := operator.Trial{Step: "out", State: db.Value("SELECT DISTINCT state FROM flyball_ledger")}
	must(t, checker.Check(t.Context(), trial))
	trial.IsOwner = true
	wantPermanent(t, checker.Check(t.Context(), trial), "has the output of step \"out\" up to checkpoint 1")
}

// TestIdleConnections counts the connections of many sinks.
func TestIdleConnections(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, "CREATE TABLE t (n bigint)")
	db.Writer = db.Owner // a pooler has its own connections
	j := start(t, actors.Config{CheckpointInterval: 20 * time.Millisecond}, func(g *dataflow.Graph) {
		all := gen.Sequence(g, "in", -1, gen.Rate[int64](20))
		for i := range 4 {
			postgres.Write(all, fmt.Sprint("out", i), target(db, "t"))
		}
	})
	j.await("a connection for commits, and one that shows the state as running", func() bool {
		return db.Value(`SELECT count(*), EXISTS (TABLE t) FROM pg_stat_activity
			WHERE datname = current_database() AND application_name LIKE 'flyball%'`) == "2|t"
	})
}

// TestKindsOfRefusals drops the records that are to blame, whatever the code of their error, and no others.
func TestKindsOfRefusals(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, "CREATE EXTENSION ltree")
	trigger := func(each, body string) string {
		return "text); CREATE OR REPLACE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN " + body +
			"; RETURN NEW; END$$; CREATE TRIGGER f BEFORE INSERT ON t FOR EACH " + each + " EXECUTE FUNCTION f("
	}
	for column, want := range map[string]string{
		"ltree": "", "regclass": "", "text CHECK (nlevel(name::ltree) > 0)": "",
		trigger("ROW", "IF NEW.id = 2 THEN RAISE insufficient_privilege; END IF"): "",
		trigger("ROW", "DELETE FROM gone"):                                        "does not exist",
		trigger("STATEMENT", "RAISE 'closed'"):                                    "closed",
	} {
		db.Exec("DROP TABLE IF EXISTS t; CREATE TABLE t (id int PRIMARY KEY, name " + column + ")")
		j := start(t, actors.Config{CheckpointInterval: -1, Restart: actors.RestartPolicy{Attempts: -1}},
			func(g *dataflow.Graph) {
				rows := tableOf(g, "in", set(1, "t"), set(2, "no&name"), set(3, "t"))
				postgres.WriteTable(rows, "out", target(db, "t"), dataflow.OnRefused(dataflow.Drop))
			})
		if err := j.wait(); want == "" {
			must(t, err)
			wantRows(t, db, "SELECT id FROM t ORDER BY id", "1", "3")
		} else if !strings.Contains(fmt.Sprint(err), want) || j.count("dropped") > 0 {
			t.Errorf("%s: got %v after %d dropped records, want %q", column, err, j.count("dropped"), want)
		}
	}
}
