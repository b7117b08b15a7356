//go:build linux

package sinktest

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/lossy"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
	"github.com/flyball-stream/flyball/test/kit/proxy"
)

var (
	faults    = flag.Int("faults", 8, "number of faults in TestTransfers")
	outage    = flag.Duration("outage", 0, "least time for which the server is away in TestServerAway")
	allCommit = flag.Bool("commits", false, "let each job of TestTransfers commit between checkpoints")
)

// A relay passes connections to a server, and interferes with the first COMMIT.
type relay struct {
	postgres.Database
	used atomic.Bool
}

// newRelay calls interfere in place of sending the first COMMIT to the server.
func newRelay(t *testing.T, db pgtest.DB, interfere func(client, server net.Conn, commit []byte)) *relay {
	r := &relay{}
	p := proxy.Intercept(t, hostOf(db), func(client, server net.Conn) {
		for buffer := make([]byte, 1<<16); ; {
			n, err := client.Read(buffer)
			if bytes.HasSuffix(buffer[:n], []byte("COMMIT\x00")) && !r.used.Swap(true) {
				interfere(client, server, buffer[:n])
				return
			}
			if _, failed := server.Write(buffer[:n]); err != nil || failed != nil {
				return
			}
		}
	})
	r.Database = via(db, p.Address)
	return r
}

const (
	itemsTable = "CREATE TABLE t (id bigint, name text)"
	// waitsForLock counts the sessions of the database that wait for a lock.
	waitsForLock = `SELECT count(*) FROM pg_stat_activity
		WHERE datname = current_database() AND wait_event_type = 'Lock'`
)

func TestLostAnswer(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, itemsTable)
	r := newRelay(t, db, func(client, server net.Conn, commit []byte) {
		client.Close()
		server.Write(commit)
		<-t.Context().Done()
	})
	must(t, insert(t, postgres.Target{Database: r.Database, Table: "t"}, item{1, "a"}))
	wantRows(t, db, "TABLE t", "1|a")
	if !r.used.Load() {
		t.Error("the relay has seen no COMMIT")
	}
}

// TestSilentProxy ends the session of a commit, and leaves the connection of the sink open.
func TestSilentProxy(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, itemsTable)
	r := newRelay(t, db, func(_, server net.Conn, _ []byte) {
		server.Close()
		<-t.Context().Done()
	})
	must(t, insert(t, postgres.Target{Database: r.Database, Table: "t"}, item{1, "a"}))
	wantRows(t, db, "TABLE t", "1|a")
}

// TestOldAttempt holds back the COMMIT of an attempt until the next one waits for it, or for ever.
func TestOldAttempt(t *testing.T) {
	t.Parallel()
	for _, arrives := range []bool{true, false} {
		t.Run(fmt.Sprint("arrives=", arrives), func(t *testing.T) {
			t.Parallel()
			db := pgtest.New(t, itemsTable)
			late := make(chan struct{})
			r := newRelay(t, db, func(_, server net.Conn, commit []byte) {
				select {
				case <-late:
					server.Write(commit)
				case <-t.Context().Done():
				}
				<-t.Context().Done()
			})
			cfg := actors.Config{Dir: t.TempDir(), CheckpointInterval: -1}
			build := func(g *dataflow.Graph) {
				rows := dataflowtest.FromSlice(g, "in", []item{{1, "a"}})
				postgres.Write(rows, "out", postgres.Target{Database: r.Database, Table: "t"})
			}
			old := start(t, cfg, build)
			old.await("its COMMIT", r.used.Load)
			old.Cancel()
			old.wait()

			next := start(t, cfg, build)
			if arrives {
				next.await("its wait", func() bool {
					return db.Value(waitsForLock) != "0" || db.Value("TABLE t") != "" // on a slow machine it is over
				})
				close(late)
			}
			must(t, next.wait())
			wantRows(t, db, "TABLE t", "1|a")
		})
	}
}

func TestDeadlock(t *testing.T) {
	t.Parallel()
	// The sink stops at row 2 until the application waits for row 1. So it is the sink that closes the circle.
	db := pgtest.New(t, `CREATE TABLE t (id int PRIMARY KEY, name text); INSERT INTO t VALUES (1), (2), (3);
		CREATE SEQUENCE tries;
		CREATE FUNCTION gate() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN PERFORM nextval(''tries''), pg_advisory_xact_lock_shared(1); RETURN NEW; END';
		CREATE TRIGGER gate BEFORE UPDATE ON t FOR EACH ROW WHEN (NEW.id = 2) EXECUTE FUNCTION gate()`)
	gate, application := db.Connect(), db.Connect()
	_, err := gate.Exec(t.Context(), "SELECT pg_advisory_lock(1)")
	must(t, err)
	_, err = application.Exec(t.Context(), "SET deadlock_timeout = '1h'; BEGIN; UPDATE t SET name = 'app' WHERE id = 3")
	must(t, err)

	j := start(t, actors.Config{}, func(g *dataflow.Graph) {
		postgres.WriteTable(tableOf(g, "in", set(3, "c"), set(2, "b"), set(1, "a")), "out", target(db, "t"))
	})
	j.await("its wait at the gate", func() bool { return db.Value("SELECT is_called FROM tries") == "t" })
	ended := make(chan error)
	go func() {
		_, err := application.Exec(t.Context(), "UPDATE t SET name = 'app' WHERE id = 1; COMMIT")
		ended <- err
	}()
	j.await("the wait of the application", func() bool { return db.Value(waitsForLock) == "2" })
	gate.Close(t.Context())
	must(t, errors.Join(<-ended, j.wait()))
	wantRows(t, db, "TABLE t ORDER BY id", "1|a", "2|b", "3|c")
	wantRows(t, db, "SELECT last_value FROM tries", "2")
	if j.restarts() > 0 {
		t.Error("the flow has restarted")
	}
}

// counting appends the numbers up to n to t, and goes on without records.
func counting(db pgtest.DB, n int64) func(*dataflow.Graph) {
	return func(g *dataflow.Graph) {
		numbers := gen.Sequence(g, "in", -1, gen.Rate[int64](1000), gen.Splits[int64](1))
		postgres.Write(dataflow.Filter(numbers, "first", func(i int64) bool { return i < n }), "out", target(db, "t"))
	}
}

// TestBackup restores the target from a backup after checkpoints without output. Then it follows both remedies.
func TestBackup(t *testing.T) {
	long.Only(t)
	t.Parallel()
	server := pgserver.Start(t)
	db := pgtest.At(t, server.URL())
	db.Exec("CREATE TABLE t (n bigint)")
	cfg := actors.Config{Dir: t.TempDir(), CheckpointInterval: 20 * time.Millisecond}
	writeMore := func(cfg actors.Config, n int64) (savepoint uint64) {
		t.Helper()
		before := db.Value("SELECT count(*) FROM t")
		j := start(t, cfg, counting(db, n))
		j.await("a commit", func() bool {
			return j.Stats().Checkpoints.Completed > 0 && (n == 0 || db.Value("SELECT count(*) FROM t") != before)
		})
		savepoint, err := j.Savepoint(t.Context(), "")
		j.stop()
		must(t, errors.Join(err, j.wait()))
		return savepoint
	}
	const all = 1 << 60
	older := writeMore(cfg, all)
	backup := server.Backup()
	writeMore(cfg, all)
	writeMore(cfg, 0)

	server.Stop()
	backup.Port = server.Port
	backup.Start()
	err := start(t, cfg, counting(db, all)).wait()
	wantPermanent(t, err, "restored from a backup")
	cfg.From, cfg.Consent = lossy.Remedy(t, err, lossy.Rewrite)
	writeMore(cfg, all)
	wantRows(t, db, "SELECT count(*) = count(DISTINCT n) AND count(*) = max(n) + 1 FROM t", "t")

	cfg.From = older
	err = start(t, cfg, counting(db, all)).wait()
	wantPermanent(t, err, "resume from the latest checkpoint")
	cfg.From, cfg.Consent = lossy.Remedy(t, err, lossy.Accept)
	writeMore(cfg, all)
}

// TestServerAway crashes the server of a sink and of a lookup.
func TestServerAway(t *testing.T) {
	t.Parallel()
	server := pgserver.Start(t, "synchronous_commit = off", "wal_writer_delay = 10s")
	db := pgtest.At(t, server.URL())
	db.Exec("CREATE TABLE t (n bigint); CREATE TABLE items (id int PRIMARY KEY, name text); CHECKPOINT")
	cfg := actors.Config{Hosts: 2, Parallelism: 2, CheckpointInterval: 50 * time.Millisecond}
	writer := start(t, cfg, counting(db, 1<<60))
	reader := start(t, cfg, func(g *dataflow.Graph) {
		numbers := gen.Sequence(g, "in", -1, gen.Rate[int64](100))
		index := postgres.Index{Database: postgres.Database{URL: db.Writer}, Table: "items"}
		dataflowtest.Collect(postgres.Lookup[item](numbers, "find", index, func(n int64) int64 { return n }), "out")
	})
	writer.await("a commit", func() bool { return db.Value("SELECT count(*) FROM t") != "0" })
	reader.await("a query", func() bool { return reader.count("queries") > 0 })

	server.Crash()
	back := time.After(*outage)
	for _, j := range []*job{writer, reader} {
		j.await("the name of the server", func() bool { return strings.Contains(j.why(), server.Address()) })
	}
	<-back
	t.Log(writer.why(), "\n", reader.why())
	server.Start()
	for _, j := range []*job{writer, reader} {
		j.Drain()
		must(t, j.wait())
		if j.restarts() > 0 {
			t.Error("the flow has restarted")
		}
	}
	stats := writer.Stats()
	total := stats.Total().Read
	wantRows(t, db, "SELECT count(*), count(DISTINCT n), max(n) + 1 FROM t", fmt.Sprintf("%d|%[1]d|%[1]d", total))
}

// TestSpill writes more for one checkpoint than the outbox holds, on two hosts. The first run ends before its commit.
func TestSpill(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, itemsTable, "ALTER TABLE t ADD CONSTRAINT stop CHECK (id <> 0)")
	const n = 2500
	cfg := actors.Config{Dir: t.TempDir(), Hosts: 2, Parallelism: 2, CheckpointInterval: -1}
	build := func(g *dataflow.Graph) {
		name := strings.Repeat("x", 10_000)
		postgres.Write(gen.Records(g, "in", n, func(i int64) item { return item{i, name} }), "out", target(db, "t"))
	}
	wantPermanent(t, start(t, cfg, build).wait(), `"stop"`)
	wantRows(t, db, "SELECT count(*) > 0 FROM flyball_spill", "t")
	db.Exec("ALTER TABLE t DROP CONSTRAINT stop")
	for range 2 {
		must(t, start(t, cfg, build).wait())
		wantRows(t, db, "SELECT count(*), count(DISTINCT id), min(length(name)) FROM t", "2500|2500|10000")
		wantRows(t, db, "TABLE flyball_spill")
	}
}

// TestTransfers writes payments and the balances that they add up to, through failures, lost sessions and changes of
// the parallelism. The two tables must agree in every read. Every other job commits between checkpoints.
func TestTransfers(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, `CREATE TABLE payments (id bigint, account bigint, cents bigint);
		CREATE TABLE balances (account bigint PRIMARY KEY, cents bigint)`)
	type payment struct{ ID, Account, Cents int64 }
	var fails, cancels atomic.Bool
	var j atomic.Pointer[job]
	cfg := actors.Config{
		Dir: t.TempDir(), Hosts: 2, Parallelism: 2,
		Faults: func(point string) {
			if (point == env.BeforeCommit || point == env.AfterCommit) && rand.N(3) == 0 && cancels.Swap(false) {
				go j.Load().Cancel()
			}
		},
	}
	build := func(g *dataflow.Graph) {
		payments := dataflow.Map(gen.Sequence(g, "in", -1, gen.Rate[int64](500), gen.Splits[int64](1)), "pay",
			func(i int64) payment {
				if fails.Load() && fails.Swap(false) {
					panic("a fault of the test")
				}
				return payment{i, i * i % 37, i%100 - 40}
			})
		byAccount := dataflow.KeyBy(payments, "by-account", func(p payment) int64 { return p.Account })
		balances := dataflow.Fold(byAccount, "sum", agg.Sum(func(p payment) int64 { return p.Cents }))
		postgres.Write(payments, "payments", target(db, "payments"))
		postgres.WriteTable(balances, "balances", target(db, "balances"))
	}
	const sums = "SELECT account, sum(cents) FROM payments GROUP BY account"
	const differences = "(" + sums + " EXCEPT TABLE balances) UNION ALL (TABLE balances EXCEPT " + sums + ")"
	commits := func() {
		before, logged := db.Value("SELECT count(*) FROM payments"), j.Load().Stats().Commits.Completed
		j.Load().await("a commit", func() bool {
			wantRows(t, db, differences)
			return db.Value("SELECT count(*) FROM payments") != before &&
				(cfg.CommitGap == 0 || j.Load().Stats().Commits.Completed > logged)
		})
	}
	startNext := func() {
		if *allCommit || cfg.CommitGap == 0 {
			cfg.CheckpointInterval, cfg.CommitGap = 300*time.Millisecond, 5*time.Millisecond
		} else {
			cfg.CheckpointInterval, cfg.CommitGap = 30*time.Millisecond, 0
		}
		j.Store(start(t, cfg, build))
	}

	startNext()
	for i := range *faults {
		commits()
		switch i % 4 {
		case 0:
			fails.Store(true)
			j.Load().await("the restart", func() bool { return j.Load().restarts() > 0 })
		case 1:
			db.Exec(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity
				WHERE datname = current_database() AND application_name LIKE 'flyball%'`)
		case 2:
			_, err := j.Load().Rescale(t.Context(), []int{1, 3}[i/4%2])
			must(t, err)
		case 3:
			cancels.Store(true)
			j.Load().wait()
			startNext()
		}
	}
	commits()
	j.Load().stop()
	must(t, j.Load().wait())
	wantRows(t, db, differences)
	wantRows(t, db, "SELECT count(*) = count(DISTINCT id), count(*) = max(id) + 1 FROM payments", "t|t")
}
