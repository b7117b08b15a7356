//go:build linux

package connect

import (
	"errors"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// TestPostgres keeps tables equal to PostgreSQL's own answers, through a restart and a change of the query.
func TestPostgres(t *testing.T) {
	t.Parallel()
	p, db := newPlace(t), pgserver.Database(t)
	psql := func(s string) string { return pgserver.SQL(t, db, s) }
	p.add("url", db)
	psql(`CREATE TABLE "Shop; --" (id int PRIMARY KEY, "City" char(5), note text, other point);
		ALTER TABLE "Shop; --" ALTER note SET STORAGE EXTERNAL;
		CREATE TABLE sales (shop int, n numeric(5,1), "a ""b"", c" numeric, PRIMARY KEY (n, shop));
		ALTER TABLE sales REPLICA IDENTITY FULL;
		CREATE TABLE totals (city text PRIMARY KEY, total numeric, size int);
		CREATE TABLE log (n numeric, weight bigint);
		INSERT INTO "Shop; --" VALUES (1, 'a', repeat('x', 3000)), (2, 'b', ''), (3, 'c', NULL);
		INSERT INTO sales SELECT i % 4, i, i / 8.0 FROM generate_series(1, 20) i;
		CREATE VIEW shops AS SELECT id, "City"::text AS city, note FROM "Shop; --"`)
	const with = `WITH (connector = 'postgres', url = '@$DIR/url'`
	query := `SELECT city, sum("a ""b"", c")::numeric(9,3) AS total, max(length(note)) AS size
		FROM shops JOIN sales ON id = shop GROUP BY 1`
	start := func(more string) error {
		return p.start(fmt.Sprintf(`
			CREATE TABLE shops (id int PRIMARY KEY, city text, note text) %s, table = '"Shop; --"', fixed_keys);
			CREATE TABLE sales ("a ""b"", c" numeric NOT NULL, shop bigint, n numeric, PRIMARY KEY (shop, n)) %[1]s);
			CREATE TABLE log %[1]s, changes = 'weights') AS SELECT n FROM sales;
			CREATE TABLE totals %[1]s, key = 'city' %s) AS %s`, with, more, query))
	}
	await := func() {
		t.Helper()
		p.await(func() string { return psql(`TABLE totals ORDER BY 1`) }, psql(query+` ORDER BY 1`))
		p.await(func() string { return psql(`SELECT sum(n * weight) FROM log`) }, psql(`SELECT sum(n) FROM sales`))
	}
	p.must(start(""))
	await()
	psql(`UPDATE "Shop; --" SET "City" = 'd' WHERE id = 1; UPDATE sales SET shop = 2, n = n + 0.5 WHERE n < 6`)
	await()
	p.equal(psql(`SELECT count(*) FROM pg_replication_slots WHERE database = current_database()`), "1")
	p.equal(psql(`SELECT DISTINCT totals.xmin = log.xmin FROM totals, log WHERE city = 'd' AND weight < 0`), "t")
	p.must(p.stop())

	psql(`TRUNCATE sales; INSERT INTO sales VALUES (1, 1, 1), (2, 2, 20), (3, 3, 30), (3, 4, 1);
		DELETE FROM sales WHERE n = 4`)
	p.must(start(""))
	await()
	p.must(p.stop())

	query += ` HAVING min(n) > 1`
	p.refuses(start(""), "must get all rows again")
	p.must(start(", others = 'delete'"))
	await()

	psql(`INSERT INTO sales VALUES (7, 8, NULL)`)
	why := func() string {
		w := httptest.NewRecorder()
		p.job.Handler().ServeHTTP(w, httptest.NewRequest("GET", "http://localhost/why", nil))
		return w.Body.String()
	}
	p.await(func() string { return fmt.Sprint(strings.Contains(why(), "1 bad row")) }, "true")
	p.refuses(errors.New(why()), "public.sales, key (8.0, 7)", `column "a \"b\", c" has no value`)
	psql(`UPDATE sales SET "a ""b"", c" = 1 WHERE shop = 7`)
	await()
}

// TestPostgresCoarseKey changes keys of a source to others that the target takes for the same, and then deletes some.
func TestPostgresCoarseKey(t *testing.T) {
	t.Parallel()
	p, db := newPlace(t), pgserver.Database(t)
	psql := func(s string) string { return pgserver.SQL(t, db, s) }
	p.add("url", db)
	psql(`CREATE EXTENSION citext;
		CREATE TABLE a (mail citext, x numeric, at timestamptz, PRIMARY KEY (mail, x, at));
		CREATE TABLE b (mail citext, x numeric(5,1), at timestamptz(0), PRIMARY KEY (mail, x, at));
		INSERT INTO a SELECT 'User', i + 0.01, '2026-01-01 00:00:00.1Z' FROM generate_series(1, 40) i`)
	const table = `(mail text, x numeric, at timestamptz, PRIMARY KEY (mail, x, at))
		WITH (connector = 'postgres', url = '@$DIR/url');`
	p.must(p.start("CREATE TABLE a " + table + "CREATE TABLE b " + table + "INSERT INTO b TABLE a"))
	for _, change := range []string{
		"", "UPDATE a SET mail = 'user'", "UPDATE a SET x = x + 0.01, at = at + '0.1 s'; DELETE FROM a WHERE x < 9",
	} {
		want := psql(change + "; SELECT mail, round(x, 1), at::timestamptz(0) FROM a ORDER BY x")
		p.await(func() string { return psql("TABLE b ORDER BY x") }, want)
	}
}
