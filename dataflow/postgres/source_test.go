//go:build linux

package postgres_test

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

func TestSourceKit(t *testing.T) {
	var db pgtest.DB
	dataflowtest.TestGrowing(t, func(t *testing.T) dataflowtest.Input[int] {
		db = pgtest.New(t, "CREATE TABLE ids (id int PRIMARY KEY)")
		return dataflowtest.Input[int]{
			Source: func() dataflow.Source[int] { return postgres.KeySource(postgres.Database{URL: db.Owner}, "ids") },
			Add: func(ids []int) error {
				db.Exec("INSERT INTO ids SELECT unnest($1::int[])", ids)
				return nil
			},
		}
	}, func(i int) int { return i })
	if left := db.Value(feedLeftovers); left != "" {
		t.Errorf("Forget has left %s", left)
	}
}

const feedLeftovers = `SELECT slot_name FROM pg_replication_slots WHERE database = current_database()
	UNION ALL SELECT pubname FROM pg_publication`

// Each update adds 1 to a row, so a lost or repeated change shows in the numbers. The flow crashes several times within
// the snapshot. Some writers commit asynchronously, and all hold their transactions open across snapshots.
func TestSnapshotMeetsStream(t *testing.T) {
	type pair struct {
		Name string
		Size int64
	}
	type row struct{ N int }
	for name, c := range map[string]struct {
		columns, key, values string
		add                  func(*feedFlow, func())
	}{
		"integer": {"k int8", "k", "i * 7 - 5000", func(f *feedFlow, each func()) {
			feedChanges[int64, row](f, "counts", each)
		}},
		"uuid": {"k uuid", "k", "md5(i::text)::uuid", func(f *feedFlow, each func()) {
			feedChanges[[16]byte, row](f, "counts", each)
		}},
		"collated": {`name text COLLATE "und-x-icu", size int`, "name, size",
			"(ARRAY['a', 'B', 'é', '', 'Z z', '_'])[i % 6 + 1] || repeat('x', i % 3), 700 - i",
			func(f *feedFlow, each func()) { feedChanges[pair, row](f, "counts", each) }},
	} {
		t.Run(name, func(t *testing.T) {
			long.Sample(t, 3)
			t.Parallel()
			const rows = 1500
			f := newFeedFlow(t, pgtest.New(t,
				"CREATE TABLE counts ("+c.columns+", i int UNIQUE, n int, PRIMARY KEY ("+c.key+"))",
				fmt.Sprintf("INSERT INTO counts SELECT %s, i, 0 FROM generate_series(1, %d) i", c.values, rows)))
			var isSlow atomic.Bool
			isSlow.Store(true)
			c.add(f, func() {
				if isSlow.Load() {
					<-time.After(time.Millisecond)
				}
			})
			stopWriters := feedWriters(t, f.DB)
			for _, atLeast := range []int{1, rows / 3, rows * 2 / 3} {
				f.start()
				f.awaitThat("rows", func() bool { return len(f.lines("counts")) >= atLeast })
				f.crash()
			}
			isSlow.Store(false)
			f.startConsistent()
			stopWriters()

			total, _ := strconv.Atoi(f.Value("SELECT sum(n) FROM counts"))
			f.awaitThat("last change", func() bool {
				latest, sum := map[string]int{}, 0
				for _, l := range f.lines("counts") {
					n, _ := strconv.Atoi(l.Row)
					before, isKnown := latest[l.Key]
					if isKnown != (l.Op == "update") || isKnown && n != before+1 {
						t.Fatalf("key %s: %s to %d after %d", l.Key, l.Op, n, before)
					}
					latest[l.Key], sum = n, sum+n-before
				}
				return len(latest) == rows && sum == total
			})
		})
	}
}

func feedWriters(t *testing.T, db pgtest.DB) (stop func()) {
	var isDone atomic.Bool
	var writers sync.WaitGroup
	for w, mode := range []string{"on", "off"} {
		conn := db.Connect()
		writers.Go(func() {
			for !isDone.Load() {
				if _, err := conn.Exec(context.Background(), fmt.Sprintf("SET synchronous_commit = %s; UPDATE counts "+
					"SET n = n + 1 WHERE i %% 2 = %d AND i %% 53 = %d; SELECT pg_sleep(0.03)", mode, w, rand.IntN(53)),
				); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	stop = func() { isDone.Store(true); writers.Wait() }
	t.Cleanup(stop)
	return stop
}

func TestFeedChanges(t *testing.T) {
	t.Parallel()
	f := newFeedFlow(t, pgtest.New(t, feedItems, "CREATE TABLE notes (id int, n int)",
		"INSERT INTO notes VALUES (0, 0)",
		"ALTER TABLE notes REPLICA IDENTITY FULL"))
	feedChanges[int, feedItem](f, "items", nil)
	feedChanges[struct{}, feedItem](f, "notes", nil, postgres.NoSnapshot())
	f.startConsistent()
	f.Exec("INSERT INTO items VALUES (3, 1); UPDATE items SET id = 4 WHERE id = 1; DELETE FROM items WHERE id = 2")
	f.Exec("BEGIN; DELETE FROM items; ROLLBACK")
	f.Exec("BEGIN; UPDATE items SET n = 5 WHERE id = 3; SAVEPOINT s; DELETE FROM items; ROLLBACK TO s; COMMIT")
	f.Exec("UPDATE notes SET n = 1; DELETE FROM notes; TRUNCATE items, notes")

	f.awaitChanges("items", "snapshot 1 NULL 1|0", "snapshot 2 NULL 2|0", "insert 3 NULL 3|1", "delete 1 NULL 0|0",
		"insert 4 NULL 4|0", "delete 2 NULL 0|0", "update 3 NULL 3|5", "truncate 0 NULL 0|0")
	f.awaitChanges("notes", "update  0|0 0|1", "delete  0|1 0|0", "truncate  NULL 0|0")
	if l := f.lines("items"); l[0].Commit != 0 || l[2].Commit != l[5].Commit || l[5].Commit >= l[6].Commit {
		t.Errorf("the places of the commits are wrong: %v", l)
	}
}

type feedDocument struct {
	Body string
	N    int
}

// feedLarge is a text that the server stores apart from its row.
const feedLarge = "(SELECT string_agg(md5(random()::text), '') FROM generate_series(1, 400))"

func TestLargeValues(t *testing.T) {
	t.Parallel()
	const create, query = " (id int PRIMARY KEY, body text, n int)", "SELECT body, n FROM "
	f := newFeedFlow(t, pgtest.New(t, "CREATE TABLE whole"+create, "CREATE TABLE fixed"+create,
		"CREATE TABLE plain"+create, "CREATE TABLE keyed (body text PRIMARY KEY, n int)",
		"ALTER TABLE keyed ALTER body SET STORAGE EXTERNAL", "INSERT INTO keyed VALUES (repeat('k', 2300), 0)"))
	for _, table := range []string{"whole", "fixed", "plain"} {
		f.Exec("INSERT INTO " + table + " VALUES (1, " + feedLarge + ", 0)")
	}
	feedTable[int, feedDocument](f, "whole")
	feedTable[string, feedDocument](f, "keyed")
	feedChanges[int, feedDocument](f, "plain", nil, postgres.NoSnapshot())
	feedTable[int, feedDocument](f, "fixed", postgres.FixedKeys())
	f.start()
	f.mend("large values in body", "FixedKeys", "REPLICA IDENTITY FULL")
	f.startConsistent()

	f.Exec("UPDATE keyed SET n = 1; UPDATE plain SET n = 1")
	for _, table := range []string{"whole", "fixed"} {
		f.Exec("INSERT INTO " + table + " VALUES (2, " + feedLarge + ", 0); UPDATE " + table + " SET n = n + 1")
	}
	f.Exec("UPDATE whole SET id = id + 10")
	for _, table := range []string{"whole", "fixed", "keyed"} {
		f.awaitRows(table, query+table)
	}
	f.awaitChanges("plain", "update 1 NULL |1 without body")

	f.Exec("UPDATE fixed SET id = 7, n = 7 WHERE id = 1")
	f.awaitFailure("changed a key to (7)", "Reread")
	f.tables = f.tables[:3]
	feedTable[int, feedDocument](f, "fixed", postgres.FixedKeys(), postgres.Reread("once"))
	f.startConsistent()
	f.awaitRows("fixed", query+"fixed")
}

type feedValues struct {
	Flag     bool
	Small    int8
	Amount   int64
	Real     float64
	Inf      float32
	Money    string
	Blob     []byte
	Day      time.Time
	At       time.Time
	Never    pgtype.Timestamptz
	Took     time.Duration
	Mood     string
	Moods    []string
	Grid     [][]int
	Texts    []*string
	Positive uint16
	Doc      struct{ A []int }
	Token    [16]byte
	Missing  *int
	Maybe    sql.NullString
	Empty    *string
}

// The database's own settings for the text of values must not matter.
func TestFeedValues(t *testing.T) {
	t.Parallel()
	const insert = `INSERT INTO v VALUES (%d, true, -128, 12.00, 0.1::float8 + 0.2, '-Infinity', 'NaN', '\x00ff5c',
		'0044-03-15 BC', '12345-06-07 08:09:10.0123+02', 'infinity', '-2 days +03:00:00.5', 'ok', '{ok,"so so"}',
		'[0:1][1:2]={{1,2},{3,4}}', ARRAY['a"\,{', NULL, 'NULL', ''], 7, '{"A": [1]}',
		'00010203-0405-0607-0809-0a0b0c0d0eff', NULL, NULL, '')`
	db := pgtest.New(t, "CREATE TYPE mood AS ENUM ('ok', 'so so'); CREATE DOMAIN positive AS int CHECK (VALUE > 0)",
		`CREATE TABLE v (id int PRIMARY KEY, flag bool, small int2, amount numeric(9,2), real float8, inf float4,
		money numeric, blob bytea, day date, at timestamptz, never timestamptz, took interval, mood mood, moods mood[],
		grid int[], texts text[], positive positive, doc jsonb, token uuid, missing int, maybe text, empty text)`,
		fmt.Sprintf(insert, 1), fmt.Sprintf(insert, 2), "UPDATE v SET small = 128 WHERE id = 2")
	for _, setting := range []string{"DateStyle = German", "TimeZone = 'Asia/Kathmandu'", "bytea_output = escape",
		"IntervalStyle = iso_8601", "extra_float_digits = -3"} {
		db.Exec("ALTER DATABASE " + db.Value("SELECT current_database()") + " SET " + setting)
	}

	f := newFeedFlow(t, db)
	var letters dataflow.Stream[dataflow.DeadLetter]
	var got *dataflowtest.Collected[postgres.Change[int, feedValues]]
	var refused *dataflowtest.Collected[dataflow.DeadLetter]
	f.opts = append(f.opts, dataflow.OnError[postgres.Event](dataflow.To(&letters)))
	f.tables = append(f.tables, func(feed *postgres.Feed) {
		got = dataflowtest.Collect(postgres.ReadChanges[int, feedValues](feed, "v", "v"), "out",
			dataflow.Parallelism(1))
		refused = dataflowtest.Collect(letters, "letters", dataflow.Parallelism(1))
	})
	f.startConsistent()
	f.Exec(fmt.Sprintf(insert, 3))
	misfits := []string{"flag = NULL", "amount = 0.5", "amount = 'NaN'", "day = 'infinity'", "took = '1 month'",
		"grid = '{1}'", "moods = '{NULL}'", "positive = 70000", `doc = '{"A": "x"}'`}
	for _, set := range misfits {
		f.Exec("DELETE FROM v WHERE id = 4;" + fmt.Sprintf(insert, 4) + "; UPDATE v SET " + set + " WHERE id = 4")
	}
	f.awaitThat("dead letters", func() bool { return len(refused.Values()) > len(misfits) && len(got.Values()) > 1 })

	for i, l := range refused.Values() {
		column, _, _ := strings.Cut(append([]string{"small"}, misfits...)[i], " ")
		if !strings.Contains(l.Error, "column "+column) || l.Place != "public.v" {
			t.Errorf("dead letter %d does not name column %s: %+v", i, column, l)
		}
	}
	want := feedValues{
		true, -128, 12, 0.30000000000000004, float32(math.Inf(-1)), "NaN", []byte{0, 255, '\\'},
		time.Date(-43, 3, 15, 0, 0, 0, 0, time.UTC), time.Date(12345, 6, 7, 6, 9, 10, 12300000, time.UTC),
		pgtype.Timestamptz{InfinityModifier: pgtype.Infinity, Valid: true}, -45*time.Hour + time.Second/2, "ok",
		[]string{"ok", "so so"}, [][]int{{1, 2}, {3, 4}}, []*string{new(`a"\,{`), nil, new("NULL"), new("")}, 7,
		struct{ A []int }{[]int{1}}, [16]byte{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 255}, nil,
		sql.NullString{}, new(""),
	}
	for _, c := range got.Values()[:2] {
		if !reflect.DeepEqual(c.Row, want) {
			t.Errorf("%s:\n%+v, want\n%+v", c.Op, c.Row, want)
		}
	}
}

func TestFeedWithOddNames(t *testing.T) {
	t.Parallel()
	type row struct {
		Key   string `db:"it's \"a\" %s; --"`
		Value int    `db:"select"`
	}
	const table, publication = `"Odd; schema"."t'"" $1"`, `it's, "Odd"`
	f := newFeedFlow(t, pgtest.New(t, `CREATE SCHEMA "Odd; schema"`,
		"CREATE TABLE "+table+` ("it's ""a"" %s; --" text PRIMARY KEY, "select" int)`,
		"INSERT INTO "+table+` VALUES ('''); --\', 1)`))
	feedTable[string, row](f, table)
	f.opts = append(f.opts, postgres.Publication(publication))
	f.start()
	f.mend("does not exist")
	f.startConsistent()
	f.Exec("INSERT INTO " + table + " VALUES ('b', 2)")
	f.awaitRows(table, "TABLE "+table)
}

// A transaction is whole in the output while checkpoints wait for it, and exact through crashes if they cannot.
func TestLargeTransaction(t *testing.T) {
	for _, wait := range []time.Duration{time.Hour, time.Nanosecond} {
		t.Run(wait.String(), func(t *testing.T) {
			t.Parallel()
			const rows = 20_000
			f := newFeedFlow(t, pgtest.New(t, "CREATE TABLE items (id int PRIMARY KEY, n int)",
				fmt.Sprintf("INSERT INTO items SELECT i, 0 FROM generate_series(1, %d) i", rows)))
			var calls atomic.Int64
			feedChanges[int, feedItem](f, "items", func() {
				if calls.Add(1)%50 == 0 {
					<-time.After(time.Millisecond)
				}
			}, postgres.NoSnapshot())
			f.opts = append(f.opts, postgres.MaxTransactionWait(wait))
			f.startConsistent()
			f.Exec("UPDATE items SET id = -id") // two records for each message
			f.awaitThat("changes", func() bool { return len(f.lines("items")) > 0 })
			if n := len(f.lines("items")); wait == time.Hour && n != 2*rows {
				t.Fatalf("the output has %d records of the transaction's %d", n, 2*rows)
			}
			f.crash()
			f.start()
			f.Exec("INSERT INTO items VALUES (0, 0)")
			f.awaitThat("last change", func() bool { return len(f.lines("items")) > 2*rows })
			for i, l := range f.lines("items")[:2*rows] {
				if want := strconv.Itoa((i/2 + 1) * (1 - i%2*2)); l.Key != want {
					t.Fatalf("record %d has the key %s, want %s", i, l.Key, want)
				}
			}
		})
	}
}

// No record of another source passes before the table is whole.
func TestPreload(t *testing.T) {
	t.Parallel()
	const rows = 3000
	f := newFeedFlow(t, pgtest.New(t, "CREATE TABLE items (id int PRIMARY KEY, n int)",
		fmt.Sprintf("INSERT INTO items SELECT i, 0 FROM generate_series(1, %d) i", rows)))
	var loaded atomic.Int64
	var seen *dataflowtest.Collected[int64]
	f.opts = append(f.opts, dataflow.Preload[postgres.Event]())
	f.tables = append(f.tables, func(feed *postgres.Feed) {
		updates := postgres.ReadTable[int, feedItem](feed, "items", "items").Updates()
		dataflowtest.Collect(dataflow.Map(updates, "count", func(dataflow.Update[int, feedItem]) int64 {
			return loaded.Add(1)
		}), "counts")
		other := dataflowtest.FromSlice(updates.Graph(), "other", []int{1})
		seen = dataflowtest.Collect(dataflow.Map(other, "look", func(int) int64 { return loaded.Load() }), "out")
	})
	f.start()
	f.awaitThat("record", func() bool { return len(seen.Values()) > 0 })
	if n := seen.Values()[0]; n != rows {
		t.Errorf("the other source started after %d of %d rows", n, rows)
	}
}

func TestLastWindowCloses(t *testing.T) {
	t.Parallel()
	f := newFeedFlow(t, pgtest.New(t, feedItems))
	var panes *dataflowtest.Collected[dataflow.Pane[struct{}, int64]]
	f.opts = append(f.opts, postgres.CommitTime())
	f.tables = append(f.tables, func(feed *postgres.Feed) {
		all := dataflow.WindowAll(postgres.ReadChanges[int, feedItem](feed, "items", "items"), "all",
			window.Tumbling(100*time.Millisecond))
		panes = dataflowtest.Collect(dataflow.Aggregate(all, "count", agg.Count[postgres.Change[int, feedItem]]()),
			"out")
	})
	f.start()
	f.awaitThat("window of the snapshot", func() bool { return len(panes.Values()) == 1 })
	before := time.Now()
	f.Exec("INSERT INTO items VALUES (3, 0)")
	after := time.Now()
	f.awaitThat("window of the change", func() bool { return len(panes.Values()) == 2 })
	if p := panes.Values(); p[0].Value != 2 || p[1].Value != 1 || p[1].End.Before(before) || p[1].Start.After(after) {
		t.Errorf("got %v for a change between %v and %v", p, before, after)
	}
}

// The stream also has transactions that were prepared, replicated, interleaved or copied, from a database in Latin-1
// whose keys have several texts for one value. A second slot with the plugin test_decoding counts the changes.
func TestUnusualTransactions(t *testing.T) {
	t.Parallel()
	type key struct {
		Name   string
		Amount string
		Raw    string
	}
	type row struct {
		Name string
		N    int
	}
	server := pgserver.Start(t, "max_prepared_transactions = 1")
	pgserver.SQL(t, server.URL(), "CREATE DATABASE latin ENCODING 'LATIN1' TEMPLATE template0")
	f := newFeedFlow(t, pgtest.At(t, "postgres://postgres@"+server.Address()+"/latin?client_encoding=UTF8"))
	f.Exec(`CREATE TABLE items (name char(6), amount numeric DEFAULT 1.0, raw bytea DEFAULT '\xff', n int DEFAULT 0,
		PRIMARY KEY (name, amount, raw)); INSERT INTO items VALUES ('Zoë'), ('Åsa')`)
	feedChanges[key, row](f, "items", nil)
	f.startConsistent()

	pgserver.SQL(t, f.URL, "SELECT pg_create_logical_replication_slot('judge', 'test_decoding')",
		"BEGIN; INSERT INTO items VALUES ('früh'); PREPARE TRANSACTION 'p'",
		"UPDATE items SET amount = 1.00 WHERE name = 'Åsa'", "COMMIT PREPARED 'p'",
		"BEGIN; DELETE FROM items; PREPARE TRANSACTION 'p'", "ROLLBACK PREPARED 'p'",
		"COPY items (name) FROM PROGRAM 'seq 700'", "SELECT pg_logical_emit_message(false, 'other', 'text')",
		"SELECT pg_replication_origin_create('o')", "SELECT pg_replication_origin_session_setup('o')",
		"INSERT INTO items VALUES ('Zoë') ON CONFLICT (name, amount, raw) DO UPDATE SET n = 1")
	f.awaitRows("items", "SELECT name, n FROM items")

	const others = 3 // the snapshot, and the deletion of the changed key
	want := f.Value("SELECT count(*) FROM pg_logical_slot_get_changes('judge', NULL, NULL) WHERE data LIKE 'table %'")
	if got := strconv.Itoa(len(f.lines("items")) - others); got != want {
		t.Errorf("%s changes, want %s", got, want)
	}
}
