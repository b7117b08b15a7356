//go:build linux

package postgres_test

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
)

// Changes that leave all values as they are pass, both while the flow runs and with older changes still in the slot.
// An unchanged row must not come again, as it would from a new snapshot.
func TestHarmlessChanges(t *testing.T) {
	t.Parallel()
	type row struct {
		Name, Price string
		N           int
	}
	f := newFeedFlow(t, pgtest.New(t, `CREATE EXTENSION citext; CREATE DOMAIN label AS text; CREATE DOMAIN count AS int;
		CREATE TABLE items (id int PRIMARY KEY, name varchar(5), price numeric(4,2));
		CREATE TABLE plain (id int PRIMARY KEY);
		INSERT INTO items VALUES (1, 'a', 1.5), (2, 'b', 2); INSERT INTO plain VALUES (1);
		ALTER TABLE items ADD n int DEFAULT 0; ALTER TABLE plain ADD n int DEFAULT 0`))
	feedTable[int, row](f, "items")
	feedTable[int, feedItem](f, "plain")
	f.startConsistent()
	const update = "UPDATE items SET n = n + 1 WHERE id = 1; UPDATE plain SET n = n + 1"
	for i, change := range []string{
		"VACUUM FULL items, plain", "ALTER TABLE items ADD notes text",
		"ALTER TABLE items ALTER name TYPE varchar(9), ALTER price TYPE numeric(9,2)",
		"ALTER TABLE items ALTER name TYPE label, ALTER n TYPE count", "ALTER TABLE items ALTER name TYPE citext",
		"ALTER TABLE items ALTER name TYPE text, ALTER n TYPE int; CLUSTER items USING items_pkey",
	} {
		if i%2 == 1 {
			f.stop()
		}
		f.Exec(update)
		f.Exec(change)
		f.Exec(update)
		if i%2 == 1 {
			f.start()
		}
		f.awaitRows("items", "SELECT name, price, n FROM items")
		f.awaitRows("plain", "TABLE plain")
	}
	f.stop()
	if strings.Count(f.log.String(), "read the rows of a table") != 2 {
		t.Errorf("a table was read again:\n%s", &f.log)
	}
}

// A review that takes longer than its period does not come again before each transaction.
func TestSlowReviews(t *testing.T) {
	t.Parallel()
	const transactions = 1000
	f := newFeedFlow(t, pgtest.New(t, feedItems))
	f.config.Logger = slog.New(slog.NewTextHandler(&f.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	reviews := func() int64 { return int64(strings.Count(f.log.String(), "compared the tables")) }
	var first, last atomic.Int64
	feedChanges[int, feedItem](f, "items", func() {
		last.Store(reviews())
		first.CompareAndSwap(0, last.Load())
	}, postgres.NoSnapshot())
	f.opts = []dataflow.ReadOption[postgres.Event]{postgres.ConstantReviews()}
	f.startConsistent()
	f.stop()
	f.Exec(fmt.Sprintf("DO $$ BEGIN FOR i IN 1..%d LOOP UPDATE items SET n = i WHERE id = 1; COMMIT; END LOOP; END $$",
		transactions))
	f.start()
	f.awaitThat("changes", func() bool { return len(f.lines("items")) == transactions })
	if n := last.Load() - first.Load(); first.Load() == 0 || n > transactions/4 {
		t.Errorf("%d reviews before %d transactions, and %d among them", first.Load(), transactions, n)
	}
}

// The field follows a column that takes the name of a dropped one, while the slot has changes with both.
func TestRenamedColumn(t *testing.T) {
	t.Parallel()
	f := newFeedFlow(t, pgtest.New(t, "CREATE TABLE items (id int PRIMARY KEY, n int, m int)",
		"INSERT INTO items VALUES (1, 10, 1), (2, 20, 2), (3, 30, 3)"))
	{
		type row struct{ M int }
		feedTable[int, row](f, "items")
	}
	f.startConsistent()
	f.stop()
	f.Exec("UPDATE items SET m = 4 WHERE id = 1")
	f.Exec("ALTER TABLE items DROP n; ALTER TABLE items RENAME m TO n; ALTER TABLE items RENAME id TO number")
	f.Exec("UPDATE items SET n = 5 WHERE number = 2")

	type row struct {
		M int `db:"n"`
	}
	f.tables = nil
	feedTable[int, row](f, "items")
	f.start()
	f.awaitRows("items", "SELECT n FROM items")
}

// Neither a review nor a message in the stream is needed to notice that a partition has lost its rows.
func TestPartitionOfQuietTable(t *testing.T) {
	t.Parallel()
	f := newFeedFlow(t, pgtest.New(t, feedParts))
	f.opts = append(f.opts, postgres.AutoReread(), postgres.NoReviews())
	feedTable[int, feedItem](f, "items")
	f.startConsistent()
	f.Exec("TRUNCATE low")
	f.awaitRows("items", "SELECT id, n FROM items")
}

// A new partition logs only its keys. Its old rows must not pass for rows of NULL.
func TestPartitionWithoutWholeRows(t *testing.T) {
	t.Parallel()
	type key struct {
		ID  int
		Day postgres.KeyTime
	}
	type row struct{ Note *string }
	f := newFeedFlow(t, pgtest.New(t,
		`CREATE TABLE items (id int, day date, note text, PRIMARY KEY (id, day)) PARTITION BY RANGE (day);
		CREATE TABLE past PARTITION OF items FOR VALUES FROM (MINVALUE) TO ('2027-01-01');
		CREATE TABLE copy (LIKE items INCLUDING ALL); INSERT INTO items VALUES (1, '2026-12-31', 'a')`))
	feedChanges[key, row](f, "items", nil, postgres.NoSnapshot())
	f.tables = append(f.tables, func(feed *postgres.Feed) {
		rows := postgres.ReadTable[key, row](feed, "rows", "items")
		postgres.WriteTable(rows, "copy", postgres.Target{Database: f.from, Table: "copy"})
	})
	f.start()
	f.mend("large values in note")
	f.startConsistent()
	f.Exec("CREATE TABLE rest PARTITION OF items DEFAULT; INSERT INTO items VALUES (2, '2027-01-01', 'b')")
	f.Exec("DELETE FROM items; INSERT INTO items VALUES (3, '2027-01-02', 'c')")
	f.awaitChanges("items", "insert 2|2027-01-01T00:00:00Z NULL b", "delete 1|2026-12-31T00:00:00Z a NULL",
		"delete 2|2027-01-01T00:00:00Z NULL NULL", "insert 3|2027-01-02T00:00:00Z NULL c")
	f.awaitThat("copy", func() bool { return f.Value("TABLE copy") == f.Value("TABLE items") })
	f.stop()
	f.start()
	f.Exec("DELETE FROM items")
	f.awaitThat("deletion", func() bool { return f.Value("TABLE copy") == "" })
	if log := f.log.String(); strings.Contains(log, "partitions have come") {
		t.Errorf("a partition that was created empty is suspect:\n%s", log)
	}
}

func TestTimeInKey(t *testing.T) {
	type key struct{ At time.Time }
	flow := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		postgres.ReadTable[key, feedItem](postgres.Follow(g, "feed", postgres.Database{}), "items", "items")
	})
	if _, err := flow.Build(flow.Params()); !strings.Contains(fmt.Sprint(err), "use postgres.KeyTime") {
		t.Errorf("got %v", err)
	}
}

// The application can still update its tables after each statement that an error names.
func TestRemediesDoNoHarm(t *testing.T) {
	t.Parallel()
	pgtest.NeedVersion(t, 18)
	const generated = "ALTER TABLE items ADD g int GENERATED ALWAYS AS (n) STORED;"
	db := pgtest.New(t)
	for _, c := range []struct{ setUp, want string }{
		{generated + "CREATE PUBLICATION p FOR TABLE items", "lacks its generated columns"},
		{"CREATE PUBLICATION p FOR TABLE items; CREATE PUBLICATION q FOR TABLE items (id, n)",
			"publication q has a list"},
		{generated + "CREATE PUBLICATION p FOR TABLES IN SCHEMA public WITH (publish = 'insert');" +
			"ALTER TABLE items DROP body, ADD body char(1)", "another publication"},
		{"ALTER TABLE items ADD v int GENERATED ALWAYS AS (n); CREATE PUBLICATION p FOR TABLE items", "virtual column"},
		{generated + "ALTER TABLE items REPLICA IDENTITY FULL; CREATE PUBLICATION p", "publish_generated_columns"},
	} {
		db.Exec(`DROP PUBLICATION IF EXISTS p, q; DROP TABLE IF EXISTS items, keyless; CREATE TABLE keyless (n int);
			CREATE TABLE items (id int PRIMARY KEY, n int, body text);` + c.setUp)
		f := newFeedFlow(t, db)
		f.opts = append(f.opts, postgres.Publication("p"))
		var opts []postgres.TableOption
		if c.want == "another publication" {
			opts = append(opts, postgres.FixedKeys())
		}
		feedTable[int, feedDocument](f, "items", opts...)
		f.start()
		if _, statement, ok := strings.Cut(f.awaitFailure(c.want), "run: "); ok {
			db.Exec(statement)
		}
		db.Exec("UPDATE items SET n = 1; UPDATE keyless SET n = 1")
	}
}

// The members of publications are those of the server's view, and a locked table does not hold up the query.
func TestMembers(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, `CREATE SCHEMA s; CREATE TABLE a (id int, n int); CREATE TABLE child () INHERITS (a);
		CREATE UNLOGGED TABLE u (); CREATE TABLE top (id int) PARTITION BY LIST (id); CREATE TABLE s.b (id int);
		CREATE TABLE s.middle PARTITION OF top DEFAULT PARTITION BY LIST (id);
		CREATE TABLE leaf PARTITION OF s.middle DEFAULT; CREATE TABLE one PARTITION OF top FOR VALUES IN (1)`)
	want := map[string][]string{}
	for _, tables := range []string{
		"ALL TABLES", "TABLE ONLY a (n) WHERE (id > 0), top", "TABLE top, leaf, a", "TABLE s.middle, one",
		"TABLES IN SCHEMA s, TABLE leaf, s.b WHERE (id > 0)",
	} {
		if strings.Contains(tables, "WHERE") && pgtest.Version(t) < 15 {
			continue
		}
		for _, viaRoot := range []bool{false, true} {
			name := fmt.Sprint("p", len(want))
			db.Exec(fmt.Sprintf("CREATE PUBLICATION %s FOR %s WITH (publish_via_partition_root = %v)",
				name, tables, viaRoot))
			want[name] = db.Rows(`SELECT DISTINCT concat_ws(' ', schemaname || '.' || tablename,
				(j ->> 'rowfilter' IS NOT NULL)::text,
				CASE j ->> 'attnames' WHEN '["n"]' THEN '[2]' ELSE '[]' END) COLLATE "C"
				FROM pg_publication_tables p, to_jsonb(p) j WHERE pubname = $1 ORDER BY 1`, name)
		}
	}
	_, err := db.Connect().Exec(t.Context(), "BEGIN; LOCK a, top, s.b")
	conn := db.Connect()
	if _, failed := conn.Exec(t.Context(), "SET lock_timeout = '10s'"); err != nil || failed != nil {
		t.Fatal(err, failed)
	}
	for name, want := range want {
		p, err := catalog.DescribePublication(t.Context(), conn, name)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, m := range p.Members {
			got = append(got, fmt.Sprint(m.SQL, " ", m.HasFilter, " ", m.Columns))
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}

// A user that has published its own table gets one of another owner.
func TestAddedTableOfAnotherOwner(t *testing.T) {
	t.Setenv("FEED_PASSWORD", pgtest.Password)
	f := newItemFlow(t, pgtest.New(t))
	user, url := f.User()
	f.from = postgres.Database{URL: url, Password: "env:FEED_PASSWORD"}
	f.Exec(fmt.Sprintf(`ALTER ROLE %s REPLICATION; GRANT CREATE ON DATABASE %s TO %[1]s;
		ALTER TABLE items OWNER TO %[1]s;
		CREATE TABLE later (LIKE items INCLUDING ALL); INSERT INTO later VALUES (1, 1); GRANT SELECT ON later TO %[1]s`,
		user, f.Value("SELECT current_database()")))
	f.startConsistent()
	f.stop()
	feedTable[int, feedItem](f, "later")
	f.start()
	f.mend("does not own table public.later")
	f.start()
	f.awaitRows("later", "TABLE later")
	f.changeItems()
	f.stop()
}
