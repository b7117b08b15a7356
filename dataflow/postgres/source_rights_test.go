//go:build linux

package postgres_test

import (
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// newGuestFlow returns a flow whose user may only use replication, and the name of that user.
func newGuestFlow(t *testing.T, db pgtest.DB) (_ *feedFlow, user string) {
	user, address := db.User()
	db.Exec("ALTER ROLE " + user + " REPLICATION")
	f := newFeedFlow(t, db)
	_, passfile, _ := strings.Cut(db.Owner, "?")
	f.from.URL, f.opts = address+"?"+passfile, append(f.opts, postgres.Publication("p"))
	return f, user
}

// The remedies grant no column that the flow does not read, and no right to other tables.
func TestLeastRights(t *testing.T) {
	t.Parallel()
	f, user := newGuestFlow(t, pgtest.New(t, `CREATE SCHEMA s;
		CREATE TABLE s.items (id int PRIMARY KEY, n int, hash text) PARTITION BY RANGE (id);
		CREATE TABLE s.rest PARTITION OF s.items DEFAULT; INSERT INTO s.items SELECT generate_series(1, 250), 0;
		ALTER TABLE s.items ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON s.items USING (hash = current_user);
		CREATE PUBLICATION p FOR TABLE s.items WITH (publish_via_partition_root)`))
	feedTable[int, feedItem](f, "s.items")
	for _, want := range []string{"GRANT USAGE ON SCHEMA", "CREATE POLICY", "GRANT SELECT (id, n)"} {
		f.start()
		f.mend(want)
	}
	f.startConsistent()
	f.Exec("UPDATE s.items SET n = 1 WHERE id = 7")
	f.awaitRows("s.items", "SELECT id, n FROM s.items")
	const hasMore = "SELECT rolbypassrls OR has_column_privilege(oid, 's.items', 'hash', 'SELECT') FROM pg_roles " +
		"WHERE rolname = $1"
	if f.Value(hasMore, user) != "f" {
		t.Error("the remedies have granted too much")
	}
}

// A range has all rows or fails, even if the policies have changed since the table was checked.
func TestRangeIsNeverFiltered(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), pgtest.New(t, feedItems, "ALTER TABLE items ENABLE ROW LEVEL SECURITY")
	f, user := newGuestFlow(t, db)
	db.Exec("GRANT SELECT ON items TO " + user + "; GRANT pg_monitor TO " + user)
	conn, err := f.from.Connect(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	table, err := catalog.DescribeTable(ctx, conn, "items")
	if err != nil {
		t.Fatal(err)
	}
	order, err := catalog.DescribeOrder(ctx, conn, table)
	if err != nil {
		t.Fatal(err)
	}

	for policies, isWhole := range map[[2]string]bool{
		{"USING (true)", "USING (id = 1)"}:                                 true,
		{"TO pg_monitor USING (true)", "AS RESTRICTIVE USING (true)"}:      true,
		{"USING (true)", "AS RESTRICTIVE FOR DELETE USING (false)"}:        true,
		{"USING (true)", "AS RESTRICTIVE TO current_user USING (false)"}:   true,
		{"USING (true)", "AS RESTRICTIVE TO pg_monitor USING (id = 1)"}:    false,
		{"USING (id = 1) WITH CHECK (true)", "FOR UPDATE USING (true)"}:    false,
		{"TO current_user USING (true)", "AS RESTRICTIVE USING (true)"}:    false,
		{"USING (false)", "USING (NULL)"}:                                  false,
		{"WITH CHECK (true)", "USING (current_setting('a.b', true) = '')"}: false,
	} {
		db.Exec("CREATE POLICY a ON items " + policies[0] + "; CREATE POLICY b ON items " + policies[1])
		rows := 0
		query := order.Select([]string{"id"}, false, 10)
		_, err := catalog.ReadRange(ctx, conn.PgConn(), table, query, nil, 0, func([][]byte) { rows++ })
		if isWhole && (rows != 2 || err != nil) || !isWhole && (rows > 0 || catalog.SQLState(err) != "42501") {
			t.Errorf("%q: got %d rows, %v", policies, rows, err)
		}
		if s, err := table.RowSecurity(ctx, conn); err != nil || (s.Remedy == "") != isWhole {
			t.Errorf("%q: got %+v, %v", policies, s, err)
		}
		db.Exec("DROP POLICY a ON items; DROP POLICY b ON items")
	}
}

// A flow goes on with another column list, and has all changes even if the table has left the publication in between.
func TestOtherColumnList(t *testing.T) {
	t.Parallel()
	pgtest.NeedVersion(t, 15)
	m := newMeter(t, serialID)
	m.Exec("ALTER TABLE events ADD more int; " + feedItems + "; ALTER TABLE items ADD more int")
	m.Exec("CREATE PUBLICATION p FOR TABLE events (id, day, customer, units), items (id, n) " +
		"WITH (publish_via_partition_root)")
	m.opts = append(m.opts, postgres.Publication("p"))
	m.Exec("CREATE TABLE copy (id int PRIMARY KEY, n int)")
	m.tables = append(m.tables, func(feed *postgres.Feed) {
		items := postgres.ReadTable[int, feedItem](feed, "items", "items")
		postgres.WriteTable(items, "copy", postgres.Target{Database: m.from, Table: "copy"})
	})
	m.start()
	m.check("ever")
	m.Exec("ALTER PUBLICATION p SET TABLE events (id, day, customer, units, more), items (id, n, more)")
	m.check("ever")
	m.stop()

	m.Exec("ALTER PUBLICATION p DROP TABLE events, items")
	m.Exec("DELETE FROM items WHERE id = 1; UPDATE items SET n = 5; " + m.insertion(5))
	m.Exec("ALTER PUBLICATION p ADD TABLE events, items")
	m.start()
	m.check("ever")
	m.awaitThat("the copy", func() bool { return m.Value("TABLE copy") == "2|5" })
}

// The roles of a provider choose the remedies.
func TestRemediesOfManagedServers(t *testing.T) {
	t.Setenv("FEED_PASSWORD", pgtest.Password)
	server := pgserver.Start(t, "wal_level = replica")
	f := newItemFlow(t, pgtest.At(t, server.URL()))
	for role, want := range map[string]string{
		"rds_superuser": "rds.logical_replication", "cloudsqlsuperuser": "cloudsql.logical_decoding",
		"azure_pg_admin": "wal_level = logical in the server parameters", "neon_superuser": "project",
	} {
		f.Exec("CREATE ROLE " + role)
		f.start()
		if message := f.awaitFailure(want); strings.Contains(message, "ALTER SYSTEM") {
			t.Errorf("with %s: %s", role, message)
		}
		f.Exec("DROP ROLE " + role)
	}

	server.Stop()
	server.Configure("wal_level = logical")
	server.Start()
	f.Exec("CREATE ROLE rds_replication")
	user, address := f.User()
	f.from = postgres.Database{URL: address, Password: "env:FEED_PASSWORD"}
	f.start()
	f.mend("GRANT rds_replication TO " + user)
}
