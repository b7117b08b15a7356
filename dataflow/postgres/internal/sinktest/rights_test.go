//go:build linux

package sinktest

import (
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
)

// TestLedgerIsClosed creates the ledger where default privileges would open it. Then it opens it, and follows the
// warning.
func TestLedgerIsClosed(t *testing.T) {
	t.Parallel()
	const schema = `"o'$$"`
	const tables = schema + ".flyball_ledger, " + schema + ".flyball_spill"
	db := pgtest.New(t, "CREATE SCHEMA "+schema+"; CREATE TABLE "+schema+".t (id bigint, name text)")
	web, _ := db.User()
	db.Exec("ALTER DEFAULT PRIVILEGES FOR ROLE " + userOf(db.Writer) + " GRANT ALL ON TABLES TO PUBLIC, " + web)
	warning := func() (statement string) {
		sink := dataflowtest.SinkOf(t, func(s dataflow.Stream[item]) { postgres.Write(s, "out", target(db, schema+".t")) })
		checker, _ := operator.As[operator.Checker](sink)
		warn := func(text string) { _, statement, _ = strings.Cut(text, "run: ") }
		must(t, checker.Check(t.Context(), operator.Trial{Warn: warn}))
		return statement
	}
	wantClosed := func() {
		t.Helper()
		must(t, insert(t, target(db, schema+".t"), item{1, "a"}))
		wantRows(t, db, "SELECT has_table_privilege('"+web+"', oid, 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE') "+
			"FROM pg_class WHERE relname IN ('flyball_ledger', 'flyball_spill')", "f", "f")
		if got := warning(); got != "" {
			t.Errorf("closed tables get the remedy %s", got)
		}
	}
	wantClosed()
	db.Exec("GRANT SELECT ON " + tables + " TO " + web)
	db.Exec(warning())
	wantClosed()
	db.Exec("ALTER TABLE " + schema + ".flyball_ledger OWNER TO current_user; GRANT ALL ON " + tables + " TO PUBLIC")
	db.Exec(warning())
	wantClosed()
}

func TestLookupUnderRowSecurity(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, `CREATE TABLE t (id int PRIMARY KEY, name text); INSERT INTO t VALUES (1, 'one'), (2, 'two');
		ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON t USING (id = 1)`)
	_, err := find(t, index(db, "t", ""), 2)
	wantPermanent(t, err, "CREATE POLICY")
	mend(t, db, err)
	names, err := find(t, index(db, "t", ""), "2", "x", "1")
	if got := strings.Join(names, " "); got != "two - one" {
		t.Errorf("got %s, %v", got, err)
	}
}

// TestSinkUnderRowSecurity follows the remedy for row security on each table that a sink writes.
func TestSinkUnderRowSecurity(t *testing.T) {
	t.Parallel()
	for _, table := range []string{"t", "flyball_ledger", "flyball_spill"} {
		db := pgtest.New(t, itemsTable)
		must(t, insert(t, target(db, "t"), item{1, "a"}))
		db.Exec("ALTER TABLE " + table + " ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY")
		err := insert(t, target(db, "t"), item{2, "b"})
		wantPermanent(t, err, "row security")
		mend(t, db, err)
		must(t, insert(t, target(db, "t"), item{2, "b"}))
		wantRows(t, db, "SELECT id FROM t ORDER BY id", "1", "2")
	}
}
