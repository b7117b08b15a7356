//go:build linux

package sinktest

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/proxy"
)

// century is the number of commits in 100 years, at 1,000 a second.
const century = 100 * 366 * 86400 * 1000

// committer plays the engine for the sink of a verb. Each call of its result commits the next record.
func committer[T any](t testing.TB, verb func(dataflow.Stream[T]), record func(int64) T) (commit func()) {
	ctx, sink := t.Context(), dataflowtest.SinkOf(t, verb)
	if c, ok := operator.As[operator.CommitCoster](sink); !ok || c.CommitCost() != operator.Cheap {
		t.Error("the sink is not cheap")
	}
	starter, _ := operator.As[operator.Starter](sink)
	group, _ := operator.As[operator.GroupCommitter](sink)
	must(t, starter.Start(ctx, operator.Trial{State: "state", Step: "out"}.Site()))
	w, err := sink.Open(ctx, operator.Place{State: "state", Step: "out", Parallelism: 1})
	must(t, err)

	var n int64
	var previous uint64
	return func() {
		n++
		checkpoint := century + 3*uint64(n)
		must(t, w.Write(ctx, &operator.Records[T]{Values: []T{record(n)}}))
		prepared, err := w.Prepare(checkpoint)
		must(t, err)
		token, err := prepared.Persist(ctx)
		must(t, err)
		out := operator.Output{Sink: group, Tokens: [][]byte{token}, Previous: previous}
		must(t, group.CommitAll(ctx, checkpoint, []operator.Output{out}))
		previous = checkpoint
	}
}

const smallTable = "CREATE TABLE t (name text PRIMARY KEY, id bigint)"

func appendItems(t testing.TB, to postgres.Target) (commit func()) {
	return committer(t, func(s dataflow.Stream[item]) { postgres.Write(s, "out", to) },
		func(i int64) item { return item{i, fmt.Sprint(i)} })
}

func upsertItems(t testing.TB, to postgres.Target) (commit func()) {
	type update = dataflow.Update[string, int64]
	return committer(t, func(s dataflow.Stream[update]) { postgres.WriteTable(dataflow.TableOf(s), "out", to) },
		func(i int64) update { return set(fmt.Sprint(i), i) })
}

var smallSinks = []struct {
	name       string
	open       func(testing.TB, postgres.Target) (commit func())
	roundTrips int64
}{{"Write", appendItems, 5}, {"WriteTable", upsertItems, 6}}

// countRequests returns the database behind a proxy that counts the messages to which clients await an answer.
func countRequests(t *testing.T, db pgtest.DB, n *atomic.Int64) postgres.Database {
	return via(db, proxy.Intercept(t, hostOf(db), func(client, server net.Conn) {
		in := io.TeeReader(client, server)
		for head := make([]byte, 5); ; {
			if _, err := io.ReadFull(in, head); err != nil {
				return
			}
			rest := binary.BigEndian.Uint32(head[1:]) - 4
			switch head[0] {
			case 0: // the messages of the handshake have no type
				rest = binary.BigEndian.Uint32(head) - 5
			case 'Q', 'S':
				n.Add(1)
			}
			io.CopyN(io.Discard, in, int64(rest))
		}
	}).Address)
}

// TestSmallCommits counts the round trips of commits with one record, and looks for what they leave behind.
func TestSmallCommits(t *testing.T) {
	t.Parallel()
	for _, s := range smallSinks {
		t.Run(s.name, func(t *testing.T) {
			db := pgtest.New(t, smallTable)
			var requests atomic.Int64
			commit := s.open(t, postgres.Target{Database: countRequests(t, db, &requests), Table: "t"})
			commit()
			commit()
			const leftovers = `SELECT (SELECT count(*) FROM flyball_ledger), (SELECT count(*) FROM flyball_spill),
				(SELECT array_agg((oid, xmin) ORDER BY oid) FROM pg_class WHERE oid >= 't'::regclass)`
			before := db.Value(leftovers)
			requests.Store(0)
			const n = 48
			for range n {
				commit()
			}
			if got := requests.Load() / n; got > s.roundTrips {
				t.Errorf("a commit takes %d round trips, want %d", got, s.roundTrips)
			}
			wantRows(t, db, leftovers, before)
			wantRows(t, db, "SELECT count(*), sum(id) FROM t", "50|1275")
		})
	}
}

// TestStageIsBounded passes 2 MB through the temporary table, which vacuum cannot reach.
func TestStageIsBounded(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, "CREATE TABLE t (id bigint PRIMARY KEY, name text)")
	type update = dataflow.Update[int64, string]
	write := func(s dataflow.Stream[update]) { postgres.WriteTable(dataflow.TableOf(s), "out", target(db, "t")) }
	noise := db.Value("SELECT string_agg(md5(i::text), '') FROM generate_series(1, 1000) i")
	commit := committer(t, write, func(i int64) update { return set(i, noise) })
	for range 64 {
		commit()
	}
	wantRows(t, db, `SELECT max(pg_total_relation_size(oid)) < 500000 FROM pg_class
		WHERE relpersistence = 't' AND relkind = 'r'`, "t")
}

// TestMigrationsBetweenCommits changes what the plan of a connection depends on.
func TestMigrationsBetweenCommits(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, "CREATE EXTENSION citext; CREATE TABLE t (name citext PRIMARY KEY, n numeric(5, 1))")
	type update = dataflow.Update[string, float64]
	write := func(s dataflow.Stream[update]) { postgres.WriteTable(dataflow.TableOf(s), "out", target(db, "t")) }
	commit := committer(t, write, func(i int64) update { return set(strings.Repeat("a", int(i)), 0.25) })
	commit()
	db.Exec("ALTER TABLE t ALTER n TYPE numeric(5, 2)")
	commit()
	db.Exec("CREATE SCHEMA s; ALTER EXTENSION citext SET SCHEMA s")
	commit()
	db.Exec("DELETE FROM t WHERE name = 'aaa'") // a row that stayed in the stage would come back
	commit()
	wantRows(t, db, "TABLE t ORDER BY name", "a|0.30", "aa|0.25", "aaaa|0.25")
}

// TestOwnCommitsAreNoInput reads the database that it writes to, with the ledger and the target in the publication.
func TestOwnCommitsAreNoInput(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, `CREATE TABLE items (id bigint PRIMARY KEY, name text); INSERT INTO items VALUES (1, 'a');
		CREATE TABLE copy (LIKE items INCLUDING ALL); CREATE PUBLICATION p FOR ALL TABLES;
		ALTER TABLE items REPLICA IDENTITY FULL`)
	to := target(db, "copy")
	j := start(t, actors.Config{CheckpointInterval: 10 * time.Millisecond}, func(g *dataflow.Graph) {
		feed := postgres.Follow(g, "feed", postgres.Database{URL: db.Owner}, postgres.Publication("p"))
		postgres.WriteTable(postgres.ReadTable[int64, item](feed, "items", "items"), "out", to)
	})
	j.await("the row", func() bool { return db.Value("TABLE copy") == "1|a" })
	const versions = "SELECT xmin, xmax FROM flyball_ledger ORDER BY step"
	before := db.Value(versions)
	for range 3 {
		end := db.Value("SELECT pg_logical_emit_message(true, '', '')")
		j.await("the slot", func() bool {
			return db.Value("SELECT confirmed_flush_lsn >= '"+end+"' FROM pg_replication_slots "+
				"WHERE database = current_database()") == "t"
		})
	}
	wantRows(t, db, versions, before)
}

// BenchmarkSmallCommit commits one record at a time.
func BenchmarkSmallCommit(b *testing.B) {
	for _, s := range smallSinks {
		b.Run(s.name, func(b *testing.B) {
			commit := s.open(b, target(pgtest.New(b, smallTable), "t"))
			for b.Loop() {
				commit()
			}
		})
	}
}
