//go:build linux

package postgres_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// feedBoth reads the table items with ReadTable as "items", and with ReadChanges as "log".
func feedBoth[K comparable, V any](f *feedFlow, opts ...postgres.TableOption) {
	f.tables = nil
	feedTable[K, V](f, "items", opts...)
	f.tables = append(f.tables, func(feed *postgres.Feed) {
		changes, one := postgres.ReadChanges[K, V](feed, "log", "items", opts...), dataflow.Parallelism(1)
		f.collect("log", dataflow.Map(changes, "log-text", func(c postgres.Change[K, V]) feedLine {
			return feedLine{Op: string(c.Op), Key: feedText(c.Key), Row: feedText(c.Row)}
		}, one), one)
	})
}

// awaitBoth waits until both outputs of feedBoth amount to the table.
func (f *feedFlow) awaitBoth(columns string) {
	f.t.Helper()
	f.awaitRows("items", "SELECT "+columns+" FROM items")
	f.awaitRows("log", "SELECT "+columns+" FROM items")
	f.awaitThat("end of the snapshot", func() bool { return f.gauge("consistent") == 1 })
}

func (f *feedFlow) count(table, op string) int {
	return len(slices.DeleteFunc(f.lines(table), func(l feedLine) bool { return l.Op != op }))
}

// reread asks for tables as the command does.
func (f *feedFlow) reread(tables ...string) {
	f.t.Helper()
	r, _ := operator.As[operator.Rereader](f.source)
	f.awaitThat("reader", func() bool {
		isHere, err := r.Reread(f.t.Context(), tables)
		return isHere && err == nil
	})
}

const feedParts = `CREATE TABLE items (id int PRIMARY KEY, n int) PARTITION BY RANGE (id);
	CREATE TABLE low PARTITION OF items FOR VALUES FROM (0) TO (100);
	CREATE TABLE high PARTITION OF items FOR VALUES FROM (100) TO (200);
	INSERT INTO items SELECT i, 0 FROM generate_series(90, 110) i`

// Each cause comes while the flow is stopped, with a deletion that the stream may lack. The flow refuses to start, and
// goes on with a new label. The same cause then meets the policy while the flow runs.
func TestCausesOfRereads(t *testing.T) {
	const unpublish = "ALTER PUBLICATION SLOT DROP TABLE items; DELETE FROM items WHERE id % 5 = ROUND"
	for name, c := range map[string]struct {
		change, refusal string // no refusal for a warning
		hasGap          bool
	}{
		"rewritten": {"ALTER TABLE items ALTER n TYPE int USING n + 5", "rewritten", false},
		"made again": {"DROP TABLE items;" + feedParts + "; DELETE FROM items WHERE id % 5 = ROUND",
			"is another table", true},
		"unpublished":    {unpublish, "removed from the publication", true},
		"no publication": {"DROP PUBLICATION SLOT; DELETE FROM items WHERE id % 5 = ROUND", "is gone", true},
		"no slot": {`DO $$ BEGIN LOOP BEGIN PERFORM pg_drop_replication_slot('SLOT'); EXIT;
			EXCEPTION WHEN object_in_use THEN PERFORM pg_terminate_backend(active_pid) FROM pg_replication_slots
			WHERE slot_name = 'SLOT'; END; END LOOP; END $$; DELETE FROM items WHERE id % 5 = ROUND`, "is gone", true},
		"partition truncated": {"INSERT INTO items VALUES (ROUND, 0); TRUNCATE low", "", true},
		"partition replaced": {`INSERT INTO items VALUES (150 + ROUND, 0); DROP TABLE high;
			CREATE TABLE high (LIKE low INCLUDING INDEXES); INSERT INTO high VALUES (160 + ROUND, 0);
			ALTER TABLE items ATTACH PARTITION high FOR VALUES FROM (100) TO (200)`, "", true},
	} {
		t.Run(name, func(t *testing.T) {
			long.Sample(t, 3)
			t.Parallel()
			f := newFeedFlow(t, pgtest.New(t, feedParts))
			feedBoth[int, feedItem](f)
			f.startConsistent()
			f.stop()
			slot := f.slot()
			change := func(round string) {
				f.Exec("UPDATE items SET n = n + 1")
				f.Exec(strings.NewReplacer("SLOT", slot, "ROUND", round).Replace(c.change))
			}

			change("1")
			f.start()
			if c.refusal != "" {
				f.awaitFailure(c.refusal, "start with -reread", "AutoReread")
			} else {
				f.awaitThat("warning", func() bool { return f.counter("suspect_tables") > 0 && f.gauge("consistent") == 1 })
				f.stop()
			}
			feedBoth[int, feedItem](f, postgres.Reread("once"))
			f.start()
			f.awaitBoth("*")
			f.stop()
			f.opts = append(f.opts, postgres.AutoReread())
			f.startConsistent()

			before := f.count("log", "gap")
			change("2")
			f.awaitThat("gap", func() bool { return !c.hasGap || f.count("log", "gap") > before })
			f.awaitBoth("*")
			if after := f.count("log", "gap"); c.hasGap != (before > 0) || !c.hasGap && after > 0 {
				t.Errorf("%d gaps, and then %d\n%s", before, after, &f.log)
			}
		})
	}
}

// Writers insert, delete, move and update rows, some with large values, while partitions vanish, the table is truncated
// and read again, and the flow crashes and gets other numbers of tasks.
func TestRereadsUnderWrites(t *testing.T) {
	t.Parallel()
	pgtest.NeedVersion(t, 16)
	type row struct {
		ID, Body string
		N        int
	}
	const fill = "LOCK items IN EXCLUSIVE MODE;" + // against a deadlock with the writer
		"INSERT INTO items SELECT 'k' || i, CASE WHEN i % 50 = 0 THEN repeat('x', 3000) ELSE '' END, 0 " +
		"FROM generate_series(1, 600) i ON CONFLICT DO NOTHING"
	f := newFeedFlow(t, pgtest.New(t, `CREATE TABLE items (id text COLLATE "und-x-icu" PRIMARY KEY,
		body text STORAGE EXTERNAL, n int) PARTITION BY HASH (id);
		CREATE TABLE even PARTITION OF items FOR VALUES WITH (MODULUS 2, REMAINDER 0);
		CREATE TABLE odd PARTITION OF items FOR VALUES WITH (MODULUS 2, REMAINDER 1)`, fill))
	f.config.Hosts, f.config.Fabric = 2, fabric.Connect
	f.opts = append(f.opts, postgres.AutoReread(), postgres.SmallSweeps(200))
	feedTable[string, row](f, "items", postgres.FixedKeys())
	f.startConsistent()

	var isDone atomic.Bool
	var writer sync.WaitGroup
	stop := func() { isDone.Store(true); writer.Wait() }
	conn := f.Connect()
	t.Cleanup(stop)
	writer.Go(func() {
		for ; !isDone.Load(); <-time.After(5 * time.Millisecond) {
			if _, err := conn.Exec(context.Background(), fmt.Sprintf(`UPDATE items SET n = n + 1 WHERE id = 'k%d';
				DELETE FROM items WHERE id = 'k%d'; INSERT INTO items VALUES ('k%d', '', 0) ON CONFLICT DO NOTHING`,
				50*rand.IntN(12), rand.IntN(700), rand.IntN(700))); err != nil {
				t.Error(err)
				return
			}
		}
	})
	awaitMore := func(counter func() int64) {
		before := counter()
		f.awaitThat("progress", func() bool { return counter() > before || f.gauge("consistent") == 1 })
	}
	swept := func() int64 { return f.job.Stats().Counters[stats.CounterKey{Step: "items/rows", Name: "swept"}] }
	read := func() int64 { return f.counter("snapshot_rows") }
	for i, change := range []string{"TRUNCATE odd", "TRUNCATE items;" + fill, "TRUNCATE even", fill, "TRUNCATE odd"} {
		f.reread("items")
		awaitMore(read)
		f.Exec(change)
		f.reread("items")
		awaitMore([]func() int64{read, swept}[i%2])
		f.crash()
		f.config.Parallelism = 2 + i%2
		f.start()
	}
	f.awaitThat("end of the snapshot", func() bool { return f.gauge("consistent") == 1 })
	stop()
	f.awaitRows("items", "TABLE items")

	exists := map[string]bool{}
	for _, l := range f.lines("items") {
		if exists[l.Key] == (l.Op == "insert") {
			t.Fatalf("key %s: %s after %v", l.Key, l.Op, exists[l.Key])
		}
		exists[l.Key] = l.Op != "delete"
	}
}

// A truncation is a part of its transaction unless the table is large, which is counted. Rows that come back equal make
// no update.
func TestTruncate(t *testing.T) {
	t.Parallel()
	const fill = "INSERT INTO items SELECT i, 0 FROM generate_series(1, %d) i"
	f := newItemFlow(t, pgtest.New(t))
	f.opts = append(f.opts, postgres.SmallSweeps(1000), postgres.MaxTransactionWait(time.Hour))
	f.config.Parallelism = 1 // one task shows a checkpoint at once
	var isSlow atomic.Bool   // so that a checkpoint is due at the end of the transaction
	f.tables = append(f.tables, func(feed *postgres.Feed) {
		changes := postgres.ReadChanges[int, feedItem](feed, "log", "items", postgres.NoSnapshot())
		f.collect("log", dataflow.Map(changes, "slow", func(postgres.Change[int, feedItem]) feedLine {
			if isSlow.Swap(false) {
				<-time.After(2 * f.config.CheckpointInterval)
			}
			return feedLine{}
		}))
	})
	f.config.CheckpointInterval, f.groups = 300*time.Millisecond, 4096 // the sweep has several batches
	f.startConsistent()
	isSlow.Store(true)
	f.Exec("TRUNCATE items; INSERT INTO items VALUES (2, 0), (3, 0)")
	f.awaitThat("change", func() bool { return len(f.lines("items")) > 2 })
	if got := f.lines("items"); len(got) != 4 || f.count("items", "delete") != 1 || f.counter("divided") > 0 {
		t.Fatalf("the first checkpoint with the transaction has %v\n%s", got, &f.log)
	}

	f.Exec("DELETE FROM items;" + fmt.Sprintf(fill, 4000))
	f.Exec("TRUNCATE items")
	f.Exec(fmt.Sprintf(fill, 500))
	f.awaitRows("items", "TABLE items")
	f.awaitThat("end of the sweep", func() bool { return f.gauge("consistent") == 1 })
	if f.counter("divided") != 1 || f.counter("snapshot_rows") != 2 || f.counter("suspect_tables") > 0 {
		t.Errorf("counters: %v", f.job.Stats().Counters)
	}
}

// Changes from before a migration are delivered with the values that fit.
func TestRereadKeepsChanges(t *testing.T) {
	t.Parallel()
	type row struct{ N, Extra int }
	f := newFeedFlow(t, pgtest.New(t, "CREATE TABLE items (id int PRIMARY KEY, n numeric)",
		"INSERT INTO items VALUES (1, 0)"))
	feedChanges[int, struct{ N float64 }](f, "items", nil)
	f.startConsistent()
	f.stop()
	f.Exec("UPDATE items SET n = 0.5; UPDATE items SET n = 1; INSERT INTO items VALUES (2, 2); DELETE FROM items " +
		"WHERE id = 2")
	f.Exec("ALTER TABLE items ALTER n TYPE int, ADD extra int DEFAULT 7; UPDATE items SET n = 3")
	f.tables = nil
	feedChanges[int, row](f, "items", nil, postgres.Reread("int"))
	f.start()
	f.awaitChanges("items", "snapshot 1 NULL 0", "update 1 NULL 0|0 without n without extra",
		"update 1 NULL 1|0 without extra", "insert 2 NULL 2|0 without extra", "delete 2 NULL 0|0", "update 1 NULL 3|7",
		"snapshot 1 NULL 3|7")
}

// A table keeps its rows under a new name, and they fill a new step. It is read again if they are dropped.
func TestRowsFollowTheFlow(t *testing.T) {
	t.Parallel()
	f := newItemFlow(t, pgtest.New(t))
	f.startConsistent()
	f.stop()
	f.tables = []func(*postgres.Feed){func(feed *postgres.Feed) {
		rows := postgres.ReadTable[int, feedItem](feed, "renamed", "items", postgres.Alias("items")).Updates()
		f.collect("copy", dataflow.Map(rows, "text", func(u dataflow.Update[int, feedItem]) feedLine {
			return feedLine{Key: strconv.Itoa(u.Key), Row: feedText(u.After)}
		}), dataflow.Fill())
	}}
	f.config.DropState = true // of the former sink
	f.startConsistent()
	f.awaitRows("copy", "TABLE items")
	if n := f.counter("snapshot_rows"); n > 0 {
		t.Errorf("%d rows were read again", n)
	}
	f.stop()

	f.Exec("DELETE FROM items WHERE id = 1; ALTER TABLE items ALTER n TYPE text USING 'none'")
	f.tables = []func(*postgres.Feed){func(feed *postgres.Feed) {
		type row struct{ N string }
		rows := postgres.ReadTable[int, row](feed, "renamed", "items", postgres.FixedKeys()).Updates()
		f.collect("texts", dataflow.Map(rows, "text", func(u dataflow.Update[int, row]) feedLine {
			return feedLine{Op: u.Kind.String(), Key: strconv.Itoa(u.Key), Row: u.After.N}
		}))
	}}
	f.startConsistent()
	f.awaitRows("texts", "SELECT n FROM items")
}

func TestWayBack(t *testing.T) {
	t.Parallel()
	f := newItemFlow(t, pgtest.New(t))
	f.startConsistent()
	savepoint, err := f.job.Savepoint(t.Context(), "early")
	if err != nil {
		t.Fatal(err)
	}
	f.Exec("DELETE FROM items WHERE id = 1; INSERT INTO items VALUES (3, 0)")
	f.awaitConfirmed()
	f.stop()

	delete(f.out, "items")
	f.config.From, f.opts = savepoint, append(f.opts, postgres.AutoReread())
	f.startConsistent()
	f.awaitThat("updates", func() bool { return len(f.lines("items")) > 1 })
	got := f.lines("items")
	slices.SortFunc(got, func(a, b feedLine) int { return strings.Compare(a.Key, b.Key) })
	if fmt.Sprint(got) != "[{delete 1  0|0 0} {insert 3  3|0 0}]" {
		t.Errorf("got %v", got)
	}
}

// A copy of the server's files has the same timeline and slot, and its WAL grows past the flow's position. The check of
// a start notices that, and changes nothing.
func TestRestoredVolume(t *testing.T) {
	long.Only(t)
	t.Parallel()
	server, other := pgserver.Start(t), pgtest.New(t, feedParts)
	f := newFeedFlow(t, pgtest.At(t, server.URL()))
	f.Exec(feedItems)
	feedBoth[int, feedItem](f)
	f.startConsistent()
	f.stop()
	server.Stop()
	restored := server.Volume()
	server.Start()
	f.start()
	f.Exec("DELETE FROM items WHERE id = 1")
	f.awaitBoth("*")
	f.stop()
	end := f.Value("SELECT pg_current_wal_lsn()")
	server.Stop()

	restored.Start()
	f.DB, f.from.URL = pgtest.At(t, restored.URL()), restored.URL()
	for f.Value("SELECT pg_current_wal_flush_lsn() > $1::text::pg_lsn", end) != "t" {
		f.Exec("INSERT INTO items SELECT max(id) + generate_series(1, 100), 0 FROM items")
	}
	const slot = "SELECT confirmed_flush_lsn FROM pg_replication_slots"
	before := f.Value(slot)
	f.start()
	f.awaitFailure("check: ", "other transactions", "-allow-gaps")
	f.opts = append(f.opts, postgres.AutoReread())
	f.start()
	refusal := f.awaitFailure("check: ", "has counted or appended rows", "-allow-gaps")
	if after := f.Value(slot); after != before {
		t.Errorf("the slot has moved from %s to %s", before, after)
	}

	_, remedy, _ := strings.Cut(refusal, "start with ")
	if _, err := fmt.Sscanf(remedy, "-from %d -allow-gaps", &f.config.From); err != nil {
		t.Fatal(err)
	}
	f.config.Consent.Gaps = true
	f.start()
	f.config.From, f.config.Consent.Gaps = 0, false
	f.awaitBoth("*")
	if n := f.count("log", "gap"); n != 1 {
		t.Errorf("%d gaps", n)
	}

	// A server with another identifier, as after pg_upgrade, and a table that is gone for a while.
	f.stop()
	f.DB = other
	f.from.URL = f.URL
	f.start()
	f.awaitBoth("*")
	f.Exec("DROP TABLE items")
	f.awaitWait("a table that was dropped")
	f.Exec(feedItems)
	f.awaitBoth("*")
}

// The check of a new release refuses it beside the running one, which keeps its connection.
func TestCheckBesideRunningFlow(t *testing.T) {
	t.Parallel()
	type wider struct{ ID, N, Extra int }
	f := newItemFlow(t, pgtest.New(t))
	f.Exec("ALTER TABLE items ADD extra int; CREATE TABLE later (id int PRIMARY KEY, n int)")
	f.startConsistent()
	savepoint, err := f.job.Savepoint(t.Context(), "early")
	if err != nil {
		t.Fatal(err)
	}
	m, err := f.job.Store().Load(savepoint)
	if err != nil {
		t.Fatal(err)
	}
	positions, sender := message.CommittedOf(m.SplitsOf("feed")), f.sender()
	f.changeItems()
	f.awaitConfirmed()

	check := func(trial operator.Trial, build func(*postgres.Feed)) string {
		flow := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			build(postgres.Follow(g, "feed", f.from))
		})
		g, err := flow.Build(flow.Params())
		if err != nil {
			t.Fatal(err)
		}
		c, _ := operator.As[operator.Checker](g.Step("feed").End())
		trial.Positions = positions
		return fmt.Sprint(c.Check(t.Context(), trial))
	}
	widen := func(feed *postgres.Feed) {
		dataflowtest.Collect(postgres.ReadTable[int, wider](feed, "items", "items").Updates(), "out")
		dataflow.Serve(postgres.ReadTable[int, feedItem](feed, "later", "later"), "later-out")
	}
	asked := map[string]string{"items": "now"}
	for want, trial := range map[string]operator.Trial{
		"start with -reread items": {}, "<nil>": {Rereads: asked}, "not the latest checkpoint": {GoesBack: true},
	} {
		if got := check(trial, widen); !strings.Contains(got, want) {
			t.Errorf("%+v: got %s, want %s", trial, got, want)
		}
	}
	f.changeItems()
	if f.sender() != sender || f.Value("SELECT count(*) FROM pg_publication_tables") != "1" {
		t.Errorf("the check has disturbed the flow\n%s", &f.log)
	}
}

// A release without a table is taken back before its first checkpoint. The earlier one still gets the table's changes.
func TestTableIsWithdrawnAfterCheckpoint(t *testing.T) {
	t.Parallel()
	f := newItemFlow(t, pgtest.New(t, "CREATE TABLE other (id int PRIMARY KEY, n int)"))
	feedTable[int, feedItem](f, "other")
	f.startConsistent()
	f.stop()

	both, interval := f.tables, f.config.CheckpointInterval
	f.tables, f.config.DropState, f.config.CheckpointInterval = both[:1], true, time.Hour
	f.start()
	f.Exec("INSERT INTO other VALUES (1, 1)")
	f.awaitThat("change", func() bool { return f.counter("other_changes") > 0 })
	f.crash()
	f.tables, f.config.CheckpointInterval = both, interval
	f.start()
	f.awaitRows("other", "TABLE other")
	f.stop()

	f.tables = both[:1]
	f.start()
	f.awaitThat("withdrawal", func() bool { return f.Value("SELECT tablename FROM pg_publication_tables") == "items" })
}
