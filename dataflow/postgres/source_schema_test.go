//go:build linux

package postgres_test

import (
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// A table that cannot be followed is refused before anything is published, so the application's updates still work.
// The statement in the error mends it.
func TestTablesThatCannotBeFollowed(t *testing.T) {
	t.Parallel()
	const plain = "CREATE TABLE items (id int PRIMARY KEY, n int);"
	db := pgtest.New(t)
	for _, c := range []struct{ create, want string }{
		{"CREATE TABLE items (id int, n int)", "has no primary key"},
		{"CREATE TABLE items (id int PRIMARY KEY DEFERRABLE, n int)", "deferrable"},
		{"CREATE TABLE items (id int, n int, PRIMARY KEY (id, n))", "its key is (id, n)"},
		{"CREATE TABLE items (id int PRIMARY KEY, n text); ALTER TABLE items REPLICA IDENTITY FULL",
			"cannot hold column n"},
		{"CREATE TABLE items (id int PRIMARY KEY)", "matches none of the columns"},
		{"CREATE TABLE items (id int PRIMARY KEY, n int GENERATED ALWAYS AS (id) VIRTUAL)", "generated column n"},
		{plain + "ALTER TABLE items ADD v int GENERATED ALWAYS AS (id), REPLICA IDENTITY FULL", "virtual column v"},
		{plain + "CREATE TABLE child () INHERITS (items)", "inheritance"},
		{"CREATE VIEW items AS SELECT 1 id, 1 n", "is a view"},
		{"SELECT", "does not exist"},
		{plain + "ALTER TABLE items REPLICA IDENTITY NOTHING",
			"run: SET lock_timeout = '1s'; ALTER TABLE public.items REPLICA IDENTITY DEFAULT"},
		{plain + "ALTER TABLE items SET UNLOGGED", "run: SET lock_timeout = '1s'; ALTER TABLE public.items SET LOGGED"},
	} {
		if strings.Contains(c.create, "GENERATED") && pgtest.Version(t) < 18 {
			continue
		}
		db.Exec("DROP SCHEMA public CASCADE; CREATE SCHEMA public;" + c.create)
		f := newFeedFlow(t, db)
		f.config.Dir = "" // the end of the run drops the slot
		feedTable[int, feedItem](f, "items")
		f.start()
		if !strings.HasPrefix(c.want, "run: ") {
			f.awaitFailure(c.want)
		} else {
			f.mend(c.want)
			f.startConsistent()
			f.stop()
		}
		if left := db.Value(feedLeftovers); left != "" {
			t.Fatalf("%s: %s is left", c.create, left)
		}
	}
}

// A new user on a new server follows one error after the other.
func TestRemediesOfSettingsAndPrivileges(t *testing.T) {
	server := pgserver.Start(t, "wal_level = replica")
	t.Setenv("FEED_PASSWORD", pgtest.Password)
	f := newItemFlow(t, pgtest.At(t, server.URL()))
	f.Exec("ALTER TABLE items ENABLE ROW LEVEL SECURITY")
	user, url := f.User()
	f.from = postgres.Database{URL: url, Password: "env:HOME"}
	f.start()
	f.awaitFailure("password")
	f.from.Password = "env:FEED_PASSWORD"

	f.start()
	f.mend("wal_level = replica", "may not use replication")
	server.Stop()
	server.Start()
	for _, want := range []string{"REPLICATION", "CREATE POLICY", "GRANT SELECT", "postgres.Publication"} {
		f.start()
		f.mend(want)
	}
	f.opts = append(f.opts, postgres.Publication("flyball"))
	for _, c := range []struct{ change, want string }{
		{"SET (publish = 'insert')", "lacks changes"},
		{"SET TABLE items WHERE (id > 1)", "only some rows"},
		{"SET TABLE items (id)", "only some rows or columns"},
		{"DROP TABLE items", "does not have table"},
	} {
		if strings.HasPrefix(c.change, "SET TABLE") && pgtest.Version(t) < 15 {
			continue
		}
		f.Exec("ALTER PUBLICATION flyball " + c.change)
		f.start()
		f.mend(c.want)
	}
	f.startConsistent()
	f.changeItems()
	if !strings.Contains(f.log.String(), "max_slot_wal_keep_size") {
		t.Errorf("no warning of unlimited WAL in:\n%s", &f.log)
	}
	f.stop()

	owner := newFeedFlow(t, f.DB)
	owner.from, owner.config.Identity.Name = f.from, "of the owner"
	feedTable[int, feedItem](owner, "items")
	f.Exec("ALTER TABLE items OWNER TO " + user)
	owner.start()
	owner.mend("GRANT CREATE")
	owner.startConsistent()
	owner.stop()
}

func TestGeneratedColumn(t *testing.T) {
	t.Parallel()
	pgtest.NeedVersion(t, 18)
	f := newFeedFlow(t, pgtest.New(t, "CREATE TABLE items (id int PRIMARY KEY, n int GENERATED ALWAYS AS (id * 2) "+
		"STORED)",
		"ALTER TABLE items REPLICA IDENTITY FULL", "INSERT INTO items VALUES (1)"))
	feedTable[int, feedItem](f, "items")
	f.startConsistent()
	f.Exec("INSERT INTO items VALUES (2); UPDATE items SET id = 5 WHERE id = 1")
	f.awaitRows("items", "TABLE items")
}

// Columns that the flow lacks may change. A change of its own stops it until the table is read again.
func TestColumnsChange(t *testing.T) {
	t.Parallel()
	type wider struct{ ID, N, Extra int }
	f := newItemFlow(t, pgtest.New(t))
	f.Exec("INSERT INTO items SELECT i, i FROM generate_series(3, 300) i")
	f.startConsistent()
	f.Exec("ALTER TABLE items ADD gone text, ADD extra int DEFAULT 7; UPDATE items SET n = 1; ALTER TABLE items " +
		"DROP gone")
	f.Exec("VACUUM FULL items")
	f.changeItems()
	f.stop()

	for _, c := range []struct{ change, want string }{
		{"ALTER n TYPE int8, ALTER id TYPE int8", "another type"},
		{"ALTER n TYPE int8 USING n * 10", "rewritten"},
		{"DROP n, ADD n int8 DEFAULT 3", "replaced"},
	} {
		f.startConsistent()
		f.Exec("ALTER TABLE items " + c.change)
		f.awaitFailure(c.want, "Reread")
		f.Exec("DELETE FROM items WHERE id IN (SELECT min(id) FROM items); UPDATE items SET id = -id WHERE id % 50 = 0")
		f.tables = nil
		feedTable[int, feedItem](f, "items", postgres.Reread(c.want))
		f.startConsistent()
		f.changeItems()
		f.stop()
	}

	f.tables = nil
	feedTable[int, wider](f, "items", postgres.Reread("replaced"))
	f.start()
	f.awaitFailure(`column "extra" is new`, "Reread")
	f.tables = nil
	feedTable[int, wider](f, "items", postgres.Reread("wider"))
	f.startConsistent()
	f.awaitRows("items", "SELECT id, n, extra FROM items")
	f.Exec("ALTER TABLE items DROP n")
	f.awaitFailure("matches none of the columns")
}

func TestChangesThatCannotBeMended(t *testing.T) {
	for name, c := range map[string]struct{ change, want string }{
		"dropped":     {"DROP TABLE items", "does not exist"},
		"made again":  {"DROP TABLE items;" + feedItems, "is another table"},
		"another key": {"ALTER TABLE items DROP CONSTRAINT items_pkey", "no primary key"},
		"other keys":  {"ALTER TABLE items ALTER id TYPE int USING id + 10", "may have other keys"},
		"unpublished": {"ALTER PUBLICATION SLOT DROP TABLE items; ALTER PUBLICATION SLOT ADD TABLE items",
			"publication"},
	} {
		t.Run(name, func(t *testing.T) {
			long.Sample(t, 3)
			t.Parallel()
			f := newItemFlow(t, pgtest.New(t))
			f.startConsistent()
			f.Exec(strings.ReplaceAll(c.change, "SLOT", f.slot()))
			f.awaitFailure(c.want)
			f.start()
			f.awaitFailure(c.want)
		})
	}
}

// Rows that have gone with a partition stay in the flow, which says so at each start until it has read the table again.
func TestSuspicionLasts(t *testing.T) {
	t.Parallel()
	f := newFeedFlow(t, pgtest.New(t, feedParts))
	feedBoth[int, feedItem](f)
	f.startConsistent()
	f.stop()
	f.Exec("DROP TABLE high")

	for range 2 {
		f.startConsistent()
		f.awaitThat("warning", func() bool { return f.counter("suspect_tables") > 0 })
		f.stop()
	}
	f.opts = append(f.opts, postgres.AutoReread())
	f.start()
	f.awaitBoth("*")
	f.stop()
	f.startConsistent()
	if n := f.counter("suspect_tables") + f.counter("rereads"); n > 0 {
		t.Errorf("%d warnings after the table was read again\n%s", n, &f.log)
	}
}

func TestPartitions(t *testing.T) {
	t.Parallel()
	f := newFeedFlow(t, pgtest.New(t, "CREATE TABLE items (id int PRIMARY KEY, n int) PARTITION BY RANGE (id)",
		"CREATE TABLE low PARTITION OF items FOR VALUES FROM (0) TO (10)", "INSERT INTO items VALUES (1, 0), (2, 0)",
		"CREATE TABLE high (n int, id int PRIMARY KEY); ALTER TABLE items ATTACH PARTITION high FOR VALUES FROM "+
			"(10) TO (20)",
		"CREATE PUBLICATION leaves FOR TABLE items"))
	feedTable[int, feedItem](f, "items")
	f.opts = append(f.opts, postgres.Publication("leaves"))
	f.start()
	f.mend("publish_via_partition_root")
	f.startConsistent()
	f.Exec("UPDATE items SET id = 11 WHERE id = 1")
	f.changeItems()

	for i, change := range []string{
		"CREATE TABLE more (LIKE items); ALTER TABLE items ATTACH PARTITION more FOR VALUES FROM (20) TO (30)",
		"TRUNCATE low",
		"ALTER TABLE items DETACH PARTITION low",
	} {
		f.Exec(change)
		f.awaitThat("warning of "+change, func() bool { return f.counter("suspect_tables") > int64(i) })
	}

	f.stop()
	f.Exec("ALTER PUBLICATION leaves SET (publish_via_partition_root = false)")
	f.Exec("INSERT INTO items VALUES (21, 0)")
	f.Exec("ALTER PUBLICATION leaves SET (publish_via_partition_root = true)")
	f.start()
	f.awaitFailure("partition public.more was published under its own name")
}

// The stream lacks what an open transaction has written before its table was published, so the snapshot waits for it.
// So does the creation of the slot.
func TestOpenTransactionsAreAwaited(t *testing.T) {
	t.Parallel()
	f := newItemFlow(t, pgtest.At(t, pgserver.Start(t).URL()))
	f.Exec("CREATE TABLE later (LIKE items INCLUDING ALL); INSERT INTO later VALUES (1, 1)")
	conn := f.Connect()
	run := func(statement string) {
		if _, err := conn.Exec(t.Context(), statement); err != nil {
			t.Fatal(err)
		}
	}
	process := f.Value("SELECT 'process ' || $1::int", conn.PgConn().PID())

	for _, table := range []string{"items", "later"} {
		run("BEGIN; INSERT INTO " + table + " VALUES (9, 9)")
		f.start()
		f.awaitWait(process)
		run("COMMIT")
		f.awaitRows(table, "TABLE "+table)
		f.Exec("UPDATE later SET n = 2")
		f.changeItems()
		f.awaitRows(table, "TABLE "+table)
		f.stop()
		feedTable[int, feedItem](f, "later")
	}
	if n := len(f.lines("items")); n != 9 {
		t.Errorf("the first table has %d updates, want 9", n)
	}
}

// Version 18 skips the changes from the time without the publication, with a warning.
func TestPublicationYoungerThanSlot(t *testing.T) {
	t.Parallel()
	f := newItemFlow(t, pgtest.New(t))
	f.Exec("CREATE PUBLICATION p FOR TABLE items")
	f.Exec("ALTER DATABASE " + f.Value("SELECT current_database()") + " SET client_min_messages = error")
	f.opts = append(f.opts, postgres.Publication("p"))
	f.startConsistent()
	f.stop()
	f.Exec("ALTER PUBLICATION p RENAME TO q")
	f.Exec("UPDATE items SET n = 1")
	f.Exec("ALTER PUBLICATION q RENAME TO p")
	f.start()
	f.awaitFailure("the publication did not exist", "-reread all")
}

// Renaming a value of an enum changes rows without a message in the stream. Adding one changes none.
func TestEnumChanges(t *testing.T) {
	t.Parallel()
	type row struct{ Moods string }
	f := newFeedFlow(t, pgtest.New(t, "CREATE TYPE mood AS ENUM ('ok'); CREATE DOMAIN moods AS mood[]",
		"CREATE TABLE items (id int PRIMARY KEY, moods moods); INSERT INTO items VALUES (1, '{ok}')"))
	feedTable[int, row](f, "items", postgres.FixedKeys())
	f.startConsistent()
	f.Exec("ALTER TYPE mood ADD VALUE 'sad'")
	f.Exec("INSERT INTO items VALUES (2, '{sad}')")
	f.awaitRows("items", "SELECT moods FROM items")

	f.Exec("ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'")
	f.awaitFailure(`"fine" in place of "ok"`, "Reread")
	f.tables = nil
	feedTable[int, row](f, "items", postgres.FixedKeys(), postgres.Reread("fine"))
	f.start()
	f.awaitRows("items", "SELECT moods FROM items")
}

// The first NULL in a column stops the flow. Its user follows the errors, and the flow keeps its rows.
func TestRemedyOfNull(t *testing.T) {
	t.Parallel()
	f := newItemFlow(t, pgtest.New(t))
	f.startConsistent()
	f.Exec("ALTER TABLE items ALTER n DROP NOT NULL; INSERT INTO items VALUES (3, NULL)")
	f.awaitFailure("make the field a pointer")
	f.Exec("DELETE FROM items WHERE id = 1")

	type feedItem struct {
		ID int
		N  *int
	}
	f.tables = nil
	feedTable[int, feedItem](f, "items")
	f.start()
	f.awaitRows("items", "TABLE items")
}

func TestRowsOfEarlierRunAreNamed(t *testing.T) {
	t.Parallel()
	f := newFeedFlow(t, pgtest.New(t, feedItems, "CREATE TABLE copy (LIKE items INCLUDING ALL)"))
	f.config.Dir = "" // each run starts anew
	f.tables = append(f.tables, func(feed *postgres.Feed) {
		items := postgres.ReadTable[int, feedItem](feed, "items", "items")
		postgres.WriteTable(items, "copy", postgres.Target{Database: f.from, Table: "copy"})
	})
	for _, want := range []bool{false, true} {
		f.startConsistent()
		f.stop()
		if got := strings.Contains(f.log.String(), "has rows already"); got != want {
			t.Fatalf("warned: %v, want %v\n%s", got, want, &f.log)
		}
	}
}
