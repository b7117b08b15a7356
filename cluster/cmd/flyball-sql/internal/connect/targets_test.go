//go:build linux

package connect

import (
	"fmt"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// A site is a place with a database.
type site struct {
	*place
	db string
}

// inSite begins the options of a table in the database of a site.
const inSite = `WITH (connector = 'postgres', url = '@$DIR/url'`

func newSite(t *testing.T, statements string) site {
	s := site{newPlace(t), pgserver.Database(t)}
	s.add("url", s.db)
	s.sql(statements)
	return s
}

func (s site) sql(statements string) string {
	s.Helper()
	return pgserver.SQL(s.T, s.db, statements)
}

// awaitResults waits until each table has the text of its query's rows.
func (s site) awaitResults(queries map[string]string) {
	s.Helper()
	var missing, differences []string
	for table, query := range queries {
		missing = append(missing, fmt.Sprintf("SELECT $$%s$$ WHERE to_regclass($$%[1]s$$) IS NULL;", table))
		differences = append(differences, fmt.Sprintf(`SELECT $$%s$$, left(r, 80), sum(n) FROM (
			SELECT t::text, 1 FROM %[1]s t UNION ALL SELECT q::text, -1 FROM (%s) q) x (r, n)
			GROUP BY r HAVING sum(n) <> 0;`, table, query))
	}
	s.await(func() string { return s.sql(strings.Join(missing, "")) })
	s.await(func() string { return s.sql(strings.Join(differences, "")) })
}

// sinksOf returns the statements that keep queries in tables.
func sinksOf(queries map[string]string) (script string) {
	for table, query := range queries {
		script += fmt.Sprintf("CREATE TABLE %s %s, others = 'delete') AS %s;", table, inSite, query)
	}
	return script
}

const (
	itemColumns = `CREATE TABLE items (id int PRIMARY KEY, a int, b text, x numeric, doc jsonb, tags int[])`
	itemTable   = itemColumns + `; ALTER TABLE items REPLICA IDENTITY FULL;
		INSERT INTO items SELECT i, nullif(i % 4, 0), nullif(i % 3, 0), i % 2, to_jsonb(i % 2),
			CASE i % 3 WHEN 0 THEN '{}'::int[] WHEN 1 THEN '{1,NULL}' END FROM generate_series(1, 60) i;`
	itemSource = itemColumns + inSite + ");"
)

var itemChanges = []string{
	"",
	`UPDATE items SET b = (SELECT string_agg(md5(i::text), E'\t') FROM generate_series(1, 400) i) WHERE id < 4`,
	`UPDATE items SET x = x * 1.00, a = NULL WHERE id % 2 = 0; DELETE FROM items WHERE id % 7 = 0`,
	`DELETE FROM items WHERE a IS NULL OR id = 1; INSERT INTO items (id, b) VALUES (100, '\N'), (101, '')`,
}

// TestDerivedTargets keeps results without a declared key, in new tables and in ones that have wrong rows.
func TestDerivedTargets(t *testing.T) {
	t.Parallel()
	s := newSite(t, itemTable+`CREATE PUBLICATION everything FOR ALL TABLES;
		CREATE TABLE docs (doc json, a int) PARTITION BY LIST (a);
		CREATE TABLE docs_1 PARTITION OF docs FOR VALUES IN (1); CREATE TABLE docs_2 PARTITION OF docs DEFAULT;
		CREATE TABLE twice (a int, n bigint); CREATE TABLE indexed (a int, tags int[], n bigint, UNIQUE (tags, a));
		ALTER TABLE docs_1 REPLICA IDENTITY FULL; ALTER TABLE docs_2 REPLICA IDENTITY FULL;
		ALTER TABLE twice REPLICA IDENTITY FULL; ALTER TABLE indexed REPLICA IDENTITY FULL;
		INSERT INTO docs SELECT '1', nullif(i % 3, 0) FROM generate_series(1, 90) i;
		INSERT INTO twice VALUES (1, 0), (1, 0), (NULL, 0), (NULL, 1), (9, 9), (9, 9);
		INSERT INTO indexed VALUES (9, NULL, 0), (NULL, NULL, 0), (NULL, '{9}', 0)`)
	queries := map[string]string{
		`"A ""b"".%s"`: `SELECT a AS "n, %d", b AS place, count(*) AS c0 FROM items GROUP BY 1, 2`,
		"bag":          `SELECT b, x, tags FROM items`,
		"docs":         `SELECT doc, a FROM items`,
		"forms":        `SELECT DISTINCT ON (x) x, id % 2 AS odd FROM items ORDER BY x, id`,
		"indexed":      `SELECT a, tags, count(*) AS n FROM items GROUP BY 1, 2`,
		"joined":       `SELECT i.id, j.b FROM items i LEFT JOIN items j ON j.id = i.a`,
		"single":       `SELECT count(*), max(a) FROM items`,
		"twice":        `SELECT a, count(*) AS n FROM items GROUP BY 1`,
	}
	s.must(s.start(itemSource + sinksOf(queries)))
	for _, change := range itemChanges {
		s.sql(change)
		s.awaitResults(queries)
	}
	s.must(s.stop())

	queries["bag"] += " WHERE id > 30"
	queries["twice"] = `SELECT a, count(*) AS n FROM items GROUP BY a, b`
	queries["docs"] = `SELECT DISTINCT doc, a FROM items`
	s.must(s.start(itemSource + sinksOf(queries)))
	s.awaitResults(queries)
	s.equal(s.sql(`SELECT count(*) FROM pg_indexes WHERE tablename IN ('twice', 'indexed')`), "2")
	s.sql("TRUNCATE items")
	s.awaitResults(queries)
}

// TestPrimaryKeyLeavesNulls checks that a sink deletes no row whose key it could never write.
func TestPrimaryKeyLeavesNulls(t *testing.T) {
	t.Parallel()
	s := newSite(t, itemTable+"CREATE TABLE ids (id int UNIQUE, a int); INSERT INTO ids VALUES (NULL, 1), (-1, 1)")
	s.must(s.start(itemSource + "CREATE TABLE ids (id int PRIMARY KEY, a int)" + inSite + `, others = 'delete');
		INSERT INTO ids SELECT id, a FROM items`))
	s.awaitResults(map[string]string{"ids": "SELECT id, a FROM items UNION ALL SELECT NULL, 1"})
}

// TestTargetsAreNotScanned counts the rows that the server reads for some changes of large targets.
func TestTargetsAreNotScanned(t *testing.T) {
	long.Only(t)
	t.Parallel()
	s := newSite(t, itemTable+`INSERT INTO items (id, x) SELECT i, i FROM generate_series(100, 5000) i`)
	queries := map[string]string{
		"bag": "SELECT a FROM items", "keyed": "SELECT a, x, count(*) FROM items GROUP BY 1, 2",
	}
	script := itemSource + sinksOf(queries) + "CREATE TABLE nulls " + inSite + ", key = 'a, x') AS TABLE keyed"
	queries["nulls"] = queries["keyed"]
	s.must(s.start(script))
	s.awaitResults(queries)
	s.must(s.stop())

	// The counters of a session that commits show in a trigger at the end of its transaction.
	s.sql(`ANALYZE bag, nulls; CREATE TABLE reads (n bigint);
		CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO reads
			SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_xact_user_tables; RETURN NULL; END $$;
		CREATE CONSTRAINT TRIGGER note AFTER DELETE ON bag DEFERRABLE FOR EACH ROW EXECUTE FUNCTION note()`)
	s.must(s.start(script))
	s.sql(`DELETE FROM items WHERE id IN (1, 4000, 4001); UPDATE items SET x = 200 WHERE id = 201`)
	s.awaitResults(queries)
	s.equal(s.sql(`SELECT greatest(max(n), 500), count(*) FROM reads`), "500|3")
}

// TestCreatedTargets follows the remedies for targets that are missing.
func TestCreatedTargets(t *testing.T) {
	t.Parallel()
	s := newSite(t, itemTable+"CREATE PUBLICATION everything FOR ALL TABLES")
	const query = "SELECT a, count(*) AS n FROM items GROUP BY 1"
	script := func(create string) string {
		return itemSource + fmt.Sprintf(`CREATE TABLE copy (id bigint PRIMARY KEY, x numeric(5,2)) %s);
			INSERT INTO copy SELECT id, x FROM items;
			CREATE TABLE totals %[1]s, table = '"S".totals', others = 'delete', create = '%s') AS %s`,
			inSite, create, query)
	}
	queries := map[string]string{`"S".totals`: query, "copy": "SELECT id, x::numeric(5,2) FROM items"}
	s.refuses(s.start(script("index")), "does not exist")
	s.follow(s.start(script("table")), "CREATE SCHEMA")
	s.equal(s.sql(`SELECT count(*) FROM pg_stat_user_tables`), "1")

	s.must(s.start(script("table")))
	s.sql(itemChanges[2])
	s.awaitResults(queries)
	s.must(s.stop())

	s.sql(`DROP TABLE "S".totals`)
	s.follow(s.start(script("table")), "although the job has written rows")
	s.follow(s.start(script("nothing")), "has no index")
	s.sql(`ALTER TABLE "S".totals REPLICA IDENTITY DEFAULT`)
	s.follow(s.start(script("nothing")), "REPLICA IDENTITY FULL")
	s.must(s.start(script("nothing")))
	s.sql(itemChanges[3])
	s.awaitResults(queries)
}

// follow runs the statements at the end of an error that has some words.
func (s site) follow(err error, words ...string) {
	s.Helper()
	s.refuses(err, append(words, "run: ")...)
	if s.Failed() {
		s.FailNow()
	}
	_, statements, _ := strings.Cut(err.Error(), "run: ")
	statements, _, _ = strings.Cut(statements, "\n")
	s.sql(statements)
}

// TestTargetTypes keeps values that have no equality or several forms, behind a pooler.
func TestTargetTypes(t *testing.T) {
	long.Only(t)
	const table = `CREATE TYPE "Mood" AS ENUM ('b', 'a'); CREATE TABLE t (id int, m "Mood", c citext, j json, js json[],
		p point, f float8, i interval, ch char(3), ip inet, at timestamptz, doc jsonb)`
	s := newSite(t, "CREATE EXTENSION citext;"+table+`; ALTER TABLE t REPLICA IDENTITY FULL;
		INSERT INTO t SELECT i, 'a', 'Bob', '{"a":  1}', '{1,2}', '(1,2)',
			(ARRAY['NaN', 'inf', '-0'])[i % 3 + 1]::float8, '1 day', 'a', '::1', now(), '[1, 1, 1.0]'
			FROM generate_series(1, 12) i;
		INSERT INTO t (id) VALUES (20), (20)`)
	s.add("pooled", pgserver.StartPooler(t, s.db).URL)
	s.add("password", pgserver.Password)
	queries := map[string]string{
		"bag":      "SELECT m, c, j, js, p, f, i, ch, ip, at, doc FROM t",
		"elements": "SELECT id, e FROM (SELECT DISTINCT id, doc FROM t) d, jsonb_array_elements(doc) e",
		"keyed":    "SELECT DISTINCT ON (m, c, i, ch) m, c, i, ch, ip, j FROM t ORDER BY 1, 2, 3, 4, id",
		"nans":     "SELECT f - f AS d, ARRAY[-f] AS fs FROM t",
		"signs":    "SELECT f - f AS d FROM t",
		"unhashed": "SELECT js FROM t",
	}
	s.must(s.start("CREATE TYPE point; CREATE TYPE inet;" + table + inSite + ");" +
		strings.ReplaceAll(sinksOf(queries), "/url", "/pooled', password = '@$DIR/password")))
	for _, change := range []string{
		"", `UPDATE t SET c = 'bob', i = '24 h', j = '{"a": 1}' WHERE id < 5`,
		"DELETE FROM t WHERE id % 2 = 0 OR f = 'NaN'",
	} {
		s.sql(change)
		s.awaitResults(queries)
	}
}

// TestBagWithRefusedRows writes the other rows of a commit when a table refuses some.
func TestBagWithRefusedRows(t *testing.T) {
	long.Only(t)
	s := newSite(t, itemTable+`CREATE TABLE bag (a int CHECK (a <> 2));
		CREATE TABLE hashed (LIKE bag INCLUDING ALL, n bigint);
		CREATE TABLE nulls (LIKE hashed INCLUDING ALL, UNIQUE (a))`)
	const counts = "SELECT a, count(*) AS n FROM items GROUP BY 1"
	queries := map[string]string{"bag": "SELECT a FROM items", "hashed": counts, "nulls": counts}
	s.must(s.start(itemSource + strings.ReplaceAll(sinksOf(queries), "others", "on_error = 'drop', others")))
	for table, query := range queries {
		queries[table] = "SELECT * FROM (" + query + ") q WHERE a IS DISTINCT FROM 2"
	}
	for _, change := range []string{"", "DELETE FROM items WHERE id < 9", "UPDATE items SET a = 2 WHERE a IS NULL"} {
		s.sql(change)
		s.awaitResults(queries)
	}
}
