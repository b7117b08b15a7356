//go:build linux

package postgres_test

import (
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// A flow that is blocked within a snapshot has no transaction, and its slot is in use.
func TestBlockedSnapshotHoldsNoLock(t *testing.T) {
	t.Parallel()
	f := newFeedFlow(t, pgtest.New(t, "CREATE TABLE items (id int PRIMARY KEY, n int)",
		"INSERT INTO items SELECT i, 0 FROM generate_series(1, 5000) i"))
	entered, released := make(chan struct{}), make(chan struct{})
	enter, release := sync.OnceFunc(func() { close(entered) }), sync.OnceFunc(func() { close(released) })
	t.Cleanup(release)
	f.opts = append(f.opts, postgres.SmallSteps(5000))
	feedChanges[int, feedItem](f, "items", func() { enter(); <-released })
	f.start()
	<-entered
	f.Exec("SET lock_timeout = '1min'; ALTER TABLE items ADD note text; UPDATE items SET n = 1 WHERE id % 1000 = 0")
	if f.sender() == "NULL" {
		t.Error("the slot is idle")
	}
	release()
	f.awaitRows("items", "SELECT id, n FROM items")
}

// Changes and later tables pass a table that is locked.
func TestSnapshotBesideStream(t *testing.T) {
	t.Parallel()
	f := newFeedFlow(t, pgtest.At(t, pgserver.Start(t).URL()))
	f.Exec(feedItems + "; CREATE TABLE locked (id int PRIMARY KEY, n int); INSERT INTO locked TABLE items")
	feedTable[int, feedItem](f, "locked")
	feedTable[int, feedItem](f, "items")
	f.startConsistent()

	// An older transaction holds the snapshots up until the index is locked.
	older, locker := f.Connect(), f.Connect()
	run := func(conn *pgx.Conn, statement string) {
		if _, err := conn.Exec(t.Context(), statement); err != nil {
			t.Fatal(err)
		}
	}
	run(older, "BEGIN; SELECT pg_current_xact_id()")
	f.reread("locked", "items")
	f.awaitWait("the open transaction")
	f.changeItems()
	run(locker, "BEGIN; REINDEX TABLE locked")
	run(older, "COMMIT")
	f.awaitWait("a lock on table public.locked")
	f.awaitThat("later table", func() bool { return f.counter("snapshot_rows") == 6 })
	f.changeItems()
	run(locker, "COMMIT")
	f.awaitThat("locked table", func() bool { return f.counter("snapshot_rows") == 8 && f.gauge("consistent") == 1 })
}

// The operators of this key are not in the search path, and its order is not that of its text.
func TestKeysAreReadByTheirIndex(t *testing.T) {
	t.Parallel()
	pgtest.NeedVersion(t, 15)
	f := newFeedFlow(t, pgtest.New(t, "CREATE SCHEMA x; CREATE EXTENSION citext SCHEMA x",
		`CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE DOMAIN felt AS mood;
		CREATE TABLE items (mood felt, name x.citext, code varchar(9), PRIMARY KEY (mood, name, code));
		INSERT INTO items SELECT (enum_range(NULL::mood))[i % 2 + 1], chr(65 + i % 26 + i % 3 / 2 * 32), i
		FROM generate_series(1, 500) i; ANALYZE items; SELECT pg_stat_force_next_flush()`))
	type key struct{ Mood, Name, Code string }
	const scans = "SELECT seq_scan FROM pg_stat_user_tables"
	before := f.Value(scans)
	feedChanges[key, key](f, "items", nil)
	f.startConsistent()
	f.stop()
	f.awaitThat("statistics", func() bool { return f.Value("SELECT idx_scan > 0 FROM pg_stat_user_tables") == "t" })
	if n, after := len(f.lines("items")), f.Value(scans); n != 500 || after != before {
		t.Errorf("%d rows; the server had read the whole table %s times, and now %s times", n, before, after)
	}
}

// A byte that is not UTF-8 stops the snapshot, and later the stream. Both go on after the remedy.
func TestTextThatCannotBeSent(t *testing.T) {
	t.Parallel()
	server := pgserver.Start(t)
	pgserver.SQL(t, server.URL(), "CREATE DATABASE raw ENCODING 'SQL_ASCII' LOCALE 'C' TEMPLATE template0")
	f := newFeedFlow(t, pgtest.At(t, strings.TrimSuffix(server.URL(), "postgres")+"raw"))
	const spoil, mend = `UPDATE items SET body = E'\xff' WHERE id = 2`, "UPDATE items SET body = 'b' || n WHERE id = 2"
	f.Exec("CREATE TABLE items (id int PRIMARY KEY, body text, n int); INSERT INTO items VALUES (1, '', 0), (2, '', 0)")
	f.Exec(spoil)
	feedTable[int, feedDocument](f, "items", postgres.FixedKeys())
	f.start()
	f.awaitFailure("after the key (1)", "0xff", "correct that row")
	f.Exec(mend)
	f.startConsistent()

	f.Exec(spoil)
	f.awaitFailure("not UTF-8", "-reread all")
	f.Exec("UPDATE items SET n = 1;" + mend)
	f.tables = nil
	feedTable[int, feedDocument](f, "items", postgres.FixedKeys(), postgres.Reread("mended"))
	f.start()
	f.awaitRows("items", "SELECT body, n FROM items")
}

// The server shows the lag, but never takes the flow for a synchronous standby.
func TestLagIsShown(t *testing.T) {
	t.Parallel()
	server := pgserver.Start(t)
	f := newItemFlow(t, pgtest.At(t, server.URL()))
	f.startConsistent()
	awaitShown := func(want string) {
		const query = "SELECT flush_lsn IS NOT NULL, replay_lsn IS NOT NULL FROM pg_stat_replication"
		f.awaitThat("places "+want, func() bool { return f.Value(query) == want })
	}
	awaitShown("t|t")
	f.awaitThat("gauge", func() bool { return f.gauge("lag_seconds") == 0 })
	pgserver.SQL(t, f.URL, "ALTER SYSTEM SET synchronous_standby_names = '*'", "SELECT pg_reload_conf()")
	awaitShown("f|t")
	server.Stop()
	f.awaitThat("lag", func() bool { return f.gauge("lag_seconds") > 1 && f.gauge("lag_seconds") < 600 })
}
