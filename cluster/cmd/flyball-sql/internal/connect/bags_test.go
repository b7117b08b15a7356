//go:build linux

package connect

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
)

// largeText is stored apart from its row.
const largeText = `(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 400) i)`

// awaitFinding waits until the command why shows some words.
func (s site) awaitFinding(words string) {
	s.Helper()
	s.await(func() string {
		w := httptest.NewRecorder()
		s.job.Handler().ServeHTTP(w, httptest.NewRequest("GET", "http://localhost/why", nil))
		return fmt.Sprint(strings.Contains(w.Body.String(), words))
	}, "true")
}

// TestBagSource follows a partitioned table with duplicates, of which the script has some columns.
func TestBagSource(t *testing.T) {
	t.Parallel()
	s := newSite(t, `CREATE TABLE log (a int, hidden json, b text, x numeric) PARTITION BY LIST (a);
		CREATE TABLE log_1 PARTITION OF log FOR VALUES IN (1);
		CREATE TABLE log_2 (x numeric, b text, hidden json, a int); ALTER TABLE log ATTACH PARTITION log_2 DEFAULT;
		INSERT INTO log SELECT nullif(i % 4, 0), to_json(i), nullif(i % 3, 0), 1 FROM generate_series(1, 100) i`)
	queries := map[string]string{
		"copy": "SELECT a, b, x FROM log", "top": "SELECT a FROM log ORDER BY a LIMIT 30",
	}
	start := func(label string) error {
		return s.start("CREATE TABLE log (b text, a int, x numeric NOT NULL) " + inSite +
			", reread = '" + label + "');" + sinksOf(queries))
	}
	s.follow(start("a"), "has no key", "log_2 REPLICA IDENTITY FULL")
	s.equal(s.sql("SELECT count(*) FROM pg_publication"), "0")
	s.must(start("a"))
	for _, change := range []string{
		"",
		`UPDATE log SET b = ` + largeText + ` WHERE hidden::text::int < 20; UPDATE log SET b = '' WHERE b IS NULL;
			UPDATE log SET x = 1.0 WHERE a = 2; UPDATE log SET a = 1 WHERE a = 3;
			DELETE FROM log WHERE hidden::text::int % 5 = 0; UPDATE log SET hidden = '0'`,
		`TRUNCATE log; INSERT INTO log SELECT 1, to_json(i), '', 1 FROM generate_series(1, 5) i;
			DELETE FROM log WHERE hidden::text = '5'`,
	} {
		s.sql(change)
		s.awaitResults(queries)
	}

	s.sql(`UPDATE log SET x = NULL WHERE hidden::text < '3'; UPDATE log SET x = 2 WHERE hidden::text = '1'`)
	s.awaitFinding("1 bad row")
	s.sql(`DELETE FROM log WHERE x IS NULL`)
	s.awaitResults(queries)
	s.must(s.stop())

	queries["pairs"] = "SELECT a, count(*), count(DISTINCT l.x) AS xs FROM log l JOIN log USING (a) GROUP BY 1"
	s.sql(`INSERT INTO log TABLE log; CREATE TABLE log_3 PARTITION OF log FOR VALUES IN (7)`)
	s.must(start("b"))
	s.awaitResults(queries)
	s.awaitFinding("refuses updates of table public.log")
}

// TestChangingKeys changes the key of a row whose large value the server then leaves out.
func TestChangingKeys(t *testing.T) {
	t.Parallel()
	const table = "CREATE TABLE docs (id int PRIMARY KEY, n int, body text)"
	s := newSite(t, table+"; INSERT INTO docs SELECT id, 0, "+largeText+" FROM generate_series(1, 3) id")
	queries := map[string]string{"copy": "TABLE docs", "total": "SELECT sum(length(body)) FROM docs"}
	s.must(s.start(table + inSite + ", fixed_keys = false);" + sinksOf(queries)))
	s.awaitResults(queries)
	version := s.sql("SELECT xmin FROM total")
	s.sql("UPDATE docs SET id = -id WHERE id < 3; UPDATE docs SET n = 1; UPDATE docs SET id = 2 WHERE id = -1")
	s.awaitResults(queries)
	s.equal(s.sql("SELECT xmin FROM total"), version)
}

// TestUpdatesKeepWorking follows the remedies for tables without a key as long as there are any. No step may make the
// application's updates fail.
func TestUpdatesKeepWorking(t *testing.T) {
	const plain, full = "CREATE TABLE t (a int, b int);", "ALTER TABLE t REPLICA IDENTITY FULL;"
	const parted = "CREATE TABLE t (a int) PARTITION BY LIST (a); CREATE TABLE p PARTITION OF t DEFAULT;" + full
	for _, c := range []struct{ name, tables, options, refusal string }{
		{name: "nothing", tables: plain + "ALTER TABLE t REPLICA IDENTITY NOTHING"},
		{name: "deferrable", tables: "CREATE TABLE t (a int PRIMARY KEY DEFERRABLE)"},
		{name: "deferrable partition", tables: parted + "ALTER TABLE p ADD PRIMARY KEY (a) DEFERRABLE"},
		{name: "missing publication", tables: parted, options: ", publication = 'p'"},
		{name: "generated", tables: "CREATE TABLE t (a int, g int GENERATED ALWAYS AS (a) STORED)"},
		{
			name: "publication of insertions", options: ", publication = 'p'",
			tables: parted + "CREATE PUBLICATION p FOR TABLE t WITH (publish = 'insert')",
		},
		{
			name: "virtual", refusal: "virtual column", options: ", publication = 'p'",
			tables: "CREATE TABLE t (a int, g int GENERATED ALWAYS AS (a));" + full,
		},
		{
			name: "column list", refusal: "has a list of its columns",
			tables: parted + "ALTER TABLE p ADD PRIMARY KEY (a); CREATE PUBLICATION other FOR TABLE p (a)",
		},
		{name: "key", tables: "CREATE TABLE t (a int PRIMARY KEY)", refusal: "declare its PRIMARY KEY (a)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			long.Sample(t, 3)
			t.Parallel()
			s := newSite(t, c.tables+"; INSERT INTO t VALUES (1)")
			script := "CREATE TABLE t (a int) " + inSite + c.options + "); TABLE t"
			err := s.start(script)
			for i := 0; i < 3 && strings.Contains(fmt.Sprint(err), "run: "); i++ {
				s.follow(err)
				s.sql("UPDATE t SET a = 1")
				err = s.start(script)
			}
			if c.refusal != "" {
				s.refuses(err, c.refusal)
				return
			}
			s.must(err)
			s.await(s.printed, "a=1")
			s.sql("UPDATE t SET a = 2")
			s.await(s.printed, "a=2")
		})
	}
}
