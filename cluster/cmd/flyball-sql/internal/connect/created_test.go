//go:build linux

package connect

import (
	"crypto/rand"
	"database/sql"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/cluster"
	servers "github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// A target is a place with an empty database. In its scripts, $TO has the options of a sink.
type target struct {
	*place
	db       *sql.DB
	options  string
	isSQLite bool
}

func newSQLiteTarget(t *testing.T) *target {
	p := newPlace(t)
	return openTarget(p, "sqlite", p.dir+"/test.db", "?_pragma=busy_timeout(120000)")
}

func openTarget(p *place, driver, dsn, parameters string) *target {
	db, err := sql.Open(driver, dsn+parameters)
	p.must(err)
	p.Cleanup(func() { db.Close() })
	return &target{p, db, fmt.Sprintf("connector = '%s', dsn = '%s'", driver, dsn), driver == "sqlite"}
}

// onServers runs a test on MariaDB, and with -long on MySQL.
func onServers(t *testing.T, test func(*target)) {
	kinds := []servers.Kind{servers.MariaDB}
	if long.All() {
		kinds = append(kinds, servers.MySQL)
	}
	for _, kind := range kinds {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			p, server, name := newPlace(t), "root@tcp("+servers.Shared(t, kind)+")/", "test_"+rand.Text()
			admin := openTarget(p, "mysql", server, "")
			admin.exec("CREATE DATABASE " + name)
			t.Cleanup(func() { admin.exec("DROP DATABASE " + name) })
			test(openTarget(p, "mysql", server+name, ""))
		})
	}
}

func onAll(t *testing.T, test func(*target)) {
	onServers(t, test)
	t.Run("sqlite", func(t *testing.T) { test(newSQLiteTarget(t)) })
}

func (d *target) either(mysql, sqlite string) string {
	if d.isSQLite {
		return sqlite
	}
	return mysql
}

func (d *target) script(s string) string { return strings.ReplaceAll(s, "$TO", d.options) }

func (d *target) exec(statement string) {
	d.Helper()
	_, err := d.db.Exec(statement)
	d.must(err)
}

// column returns the values of a query with one column, or its error.
func (d *target) column(query string) string {
	rows, err := d.db.Query(query)
	if err != nil {
		return err.Error()
	}
	defer rows.Close()
	var all []string
	for rows.Next() {
		var value string
		d.must(rows.Scan(&value))
		all = append(all, value)
	}
	d.must(rows.Err())
	return strings.Join(all, "; ")
}

func (d *target) want(query, want string) {
	d.Helper()
	d.equal(d.column(query), want)
}

// warnings runs a script to its end, and returns the warnings in its log.
func (d *target) warnings(script string) string {
	d.Helper()
	log := newPlace(d.T)
	job, err := cluster.Start(d.Context(), d.flow(d.script(script)), nil, cluster.Config{
		State: d.TempDir(), Parallelism: 2, RestartAttempts: -1,
		Logger: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	d.must(err)
	d.must(job.Wait())
	log.mu.Lock()
	defer log.mu.Unlock()
	return log.out.String()
}

func (d *target) wantCount(text, part string, want int) {
	d.Helper()
	if got := strings.Count(text, part); got != want {
		d.Fatalf("%q occurs %d times; want %d:\n%s", part, got, want, text)
	}
}

func TestCreatedTypes(t *testing.T) {
	t.Parallel()
	onAll(t, func(d *target) {
		const id, all = "0b9c6d1e-6f5a-4c0e-9d55-3a1f2b7c8e90", "a,b,c,d,e,f,g,h,i,j,k,l"
		d.add("in.csv", all+"\nS,firefox,12.5,7,8,0.1,2024-01-02 03:04:05.6781,"+id+",true,12:00:00.5,1234,0.001\n")
		const source = `CREATE TABLE t (a char(2), b varchar(20), c numeric(10,2), d smallint, e int, f real,
			g timestamp(3), h uuid, i boolean, j time(1), k numeric(3,-2), l numeric(2,4))
			WITH (connector = 'file', path = '$DIR/in.csv');`
		d.wantCount(d.warnings(source+`CREATE TABLE appended WITH ($TO) AS TABLE t;
			CREATE TABLE grouped WITH ($TO) AS SELECT *, count(*) AS n FROM t GROUP BY `+all), "column", 0)
		for table, real := range map[string]string{"appended": "float", "grouped": "double"} {
			types := d.column(fmt.Sprintf(d.either("SELECT column_type FROM information_schema.columns WHERE "+
				"table_schema = DATABASE() AND table_name = '%s' ORDER BY ordinal_position LIMIT 12",
				"SELECT type FROM pragma_table_info('%s') LIMIT 12"), table))
			d.equal(regexp.MustCompile(`int\(\d+\)`).ReplaceAllString(types, "int"), d.either(
				"char(2); varchar(20); decimal(10,2); smallint; int; "+real+"; datetime(3); char(36); tinyint; "+
					"time(1); decimal(5,0); decimal(4,4)",
				"CHAR(2); VARCHAR(20); NUMERIC(10,2); INTEGER; INTEGER; REAL; DATETIME; TEXT; BOOLEAN; TEXT; "+
					"NUMERIC(3,-2); NUMERIC(2,4)"))
			d.want("SELECT count(*) FROM "+table+" WHERE a = 'S' AND c = 12.5 AND g = '2024-01-02 03:04:05.678' AND i "+
				"AND j = '12:00:00.5' AND k = 1200 AND l = 0.001", "1")
		}

		// A deletion finds the row by each of these types.
		d.must(d.start(d.script(strings.Replace(source, ".csv'", ".csv', follow", 1) +
			"CREATE TABLE single WITH ($TO) AS SELECT * FROM t GROUP BY " + all + " HAVING count(*) = 1")))
		count := func() string { return d.column("SELECT count(*) FROM single") }
		d.await(count, "1")
		d.add("in.csv", "S ,firefox,12.50,7,8,0.1,2024-01-02 03:04:05.678,"+id+",t,12:00:00.5,1200,0.001\n")
		d.await(count, "0")
		d.must(d.stop())
	})
}

// TestModifiersAsInPostgreSQL compares the columns of created tables with the results of CREATE TABLE AS.
func TestModifiersAsInPostgreSQL(t *testing.T) {
	t.Parallel()
	p, db := newPlace(t), pgserver.Database(t)
	const columns = "(c char(2), v varchar(20), w varchar(5), n numeric(10,2), at timestamp(3), a varchar(3)[])"
	const view = "CREATE VIEW seen AS SELECT v AS x, n::numeric(6,1), c FROM t;"
	p.add("t.csv", "c,v,w,n,at,a\n")
	script := "CREATE TABLE t " + columns + " WITH (connector = 'file', path = '$DIR/t.csv');" + view
	statements := "CREATE SCHEMA want; SET search_path = want; CREATE TEMP TABLE t " + columns + ";" + view
	for i, query := range []string{
		"TABLE t", "TABLE seen", "SELECT DISTINCT c, v, n FROM t",
		"SELECT c, v, n, at, sum(n) AS s, max(n) AS m, min(c) AS l FROM t GROUP BY 1, 2, 3, 4",
		"SELECT x, n, count(*) FROM seen GROUP BY ROLLUP (x, n)",
		"SELECT v::varchar(3) AS k, sum(n)::numeric(12,2) AS s, max(at)::timestamp(0) AS at FROM t GROUP BY 1",
		"SELECT v, n, c FROM t UNION ALL SELECT v, n + 1, 'abc' FROM t",
		"SELECT w::text AS x, n::numeric AS y, -n AS z, coalesce(n, n) AS a, coalesce(n, 0.125) AS b, " +
			"nullif(n, 0) AS c, CASE WHEN n > 0 THEN c ELSE 'abc' END AS d, greatest(n, 0.125) AS e FROM t",
		"SELECT t.c, s.x, s.n FROM t LEFT JOIN seen s ON s.x = t.v",
		"SELECT v, (SELECT n FROM t u WHERE u.v = t.v ORDER BY at LIMIT 1) AS x, " +
			"lag(n, 1, 0.125) OVER (ORDER BY at) FROM t",
	} {
		script += fmt.Sprintf("CREATE TABLE q%d WITH (connector = 'postgres', url = '%s') AS %s;", i, db, query)
		statements += fmt.Sprintf("CREATE TABLE q%d AS %s;", i, query)
	}
	p.must(p.run(script))
	pgserver.SQL(t, db, statements)
	types := func(schema string) string {
		return pgserver.SQL(t, db, `SELECT relname, attname, format_type(atttypid, atttypmod)
			FROM pg_class c JOIN pg_attribute ON attrelid = c.oid WHERE relkind = 'r' AND relname ~ '^q' AND attnum > 0
			AND relnamespace = '`+schema+`'::regnamespace ORDER BY relname, attnum`)
	}
	p.equal(types("public"), types("want"))
}

func TestNumericsInSQLite(t *testing.T) {
	t.Parallel()
	d := newSQLiteTarget(t)
	d.add("in.csv", "fits,long\n12.50,0.33333333333333333333\n0.1,123456789012345678901234567890\n"+
		"9007199254740993,1e400\n1e30,1e-400\n-Infinity,2\n")
	const source = "CREATE TABLE t (fits numeric, long numeric) WITH (connector = 'file', path = '$DIR/in.csv');"
	log := d.warnings(source + "CREATE TABLE out WITH ($TO) AS TABLE t")
	d.wantCount(log, "column long stores numbers that fit neither", 1)
	d.wantCount(log, "column fits", 0)
	d.want("SELECT fits FROM out ORDER BY fits", "-Inf; 0.1; 12.5; 9007199254740993; 1e+30")
	d.want("SELECT long FROM out ORDER BY long", "0; 0.3333333333333333; 2; 1.2345678901234568e+29; +Inf")

	// A text keeps its digits only in a column of that type.
	const texts = " WITH ($TO) AS SELECT fits::text, long::text FROM t WHERE long < 1"
	log = d.warnings(source + "CREATE TABLE out" + texts)
	d.wantCount(log, "column long stores numbers that fit neither", 1)
	d.wantCount(log, "column fits", 0)
	d.wantCount(d.warnings(source+"CREATE TABLE digits"+texts), "column", 0)
	d.want("SELECT max(long) FROM digits", "0.33333333333333333333")

	keyed := func(table, key string) error {
		return d.run(d.script(source + "CREATE TABLE " + table + " WITH ($TO) AS SELECT " + key +
			" AS k, count(*) FROM t WHERE long < 1 GROUP BY 1"))
	}
	d.refuses(keyed("inexact", "long"), "column k", "round the key to 15 digits, or write it as text")
	d.must(keyed("inexact", "round(long, 15)"))
	d.must(keyed("texts", "long::text"))
	d.want("SELECT max(k) FROM inexact UNION ALL SELECT max(k) FROM texts", "0.333333333333333; 0.33333333333333333333")

	d.refuses(d.run(d.script("CREATE TABLE nan WITH ($TO) AS SELECT 'NaN'::numeric AS n")), "column n", "write NULL")
	d.must(d.run(d.script("CREATE TABLE nan WITH ($TO) AS SELECT nullif('NaN'::numeric, 'NaN') AS n")))
}

// TestRoundingInMySQL has a script whose types have grown since it created its table.
func TestRoundingInMySQL(t *testing.T) {
	t.Parallel()
	onServers(t, func(d *target) {
		const query = `CREATE TABLE out WITH ($TO, table = 'rounded') AS SELECT 1.125::%s AS a, 0.123456789::%s AS b,
			'2024-01-02 03:04:05.5'::%s AS c, '03:04:05.5'::%s AS d, 1.5::%s AS e FROM generate_series(1, 3)`
		narrow := fmt.Sprintf(query, "numeric(5,2)", "real", "timestamp(0)", "time(0)", "int")
		d.wantCount(d.warnings(narrow), "column", 0)
		log := d.warnings(fmt.Sprintf(query, "numeric(5,3)", "float8", "timestamp", "time", "numeric"))
		for _, column := range "abcde" {
			d.wantCount(log, fmt.Sprintf("column %c rounds", column), 1)
		}

		const large = "CREATE TABLE large WITH ($TO) AS SELECT %s::numeric(78,0) AS n"
		d.wantCount(d.warnings(fmt.Sprintf(large, "1e64")), "column n gets the type DECIMAL(65,0)", 1)
		d.refuses(d.run(d.script(fmt.Sprintf(large, "1e65"))), "column n", "write the number as text")
		d.must(d.run(d.script("CREATE TABLE larger WITH ($TO) AS SELECT 1e65::numeric(78,0)::text AS n")))
	})
}

// TestLimitsOfMySQL fills each column to its length, with characters of four bytes.
func TestLimitsOfMySQL(t *testing.T) {
	t.Parallel()
	onServers(t, func(d *target) {
		tables := 0
		repeat := func(n int, expression string) []string {
			return strings.Split(strings.Repeat("|"+expression, n), "|")[1:]
		}
		texts := func(n, length int) []string {
			return repeat(n, fmt.Sprintf("repeat(s, %d)::varchar(%[1]d)", length))
		}
		d.add("in.csv", "s\n😀\n")
		script := func(key, others []string) string {
			tables++
			var columns, names []string
			for i, expression := range append(key, others...) {
				names = append(names, fmt.Sprint("c", i))
				columns = append(columns, expression+" AS "+names[i])
			}
			options := "$TO"
			if key != nil {
				options += ", key = '" + strings.Join(names[:len(key)], ",") + "'"
			}
			return fmt.Sprintf(`CREATE TABLE t (s text) WITH (connector = 'file', path = '$DIR/in.csv');
				CREATE TABLE t%d WITH (%s) AS SELECT %s FROM t GROUP BY s`,
				tables, options, strings.Join(columns, ", "))
		}
		id := []string{"s"}
		for _, c := range [][2][]string{
			{texts(1, 768)}, {texts(4, 192)}, {repeat(16, "repeat(s, 48)")},
			{append(texts(1, 600), "repeat(s, 84)", "repeat(s, 84)")},
			{{"length(s)::numeric", "length(s)", "convert_to(s, 'UTF8')", "s", "s::char(300)", "s::char(2)"}},
			{id, texts(1, 100_000)}, {id, texts(20, 1000)}, {id, texts(60, 63)}, {texts(3, 256), texts(120, 20)},
		} {
			d.wantCount(d.warnings(script(c[0], c[1])), "column", 0)
			d.want(fmt.Sprint("SELECT count(*) FROM t", tables), "1")
		}

		d.wantCount(d.warnings(script([]string{"s::varchar(1000)"}, nil)), "c0 gets the length 768 instead of 1000", 1)
		d.wantCount(d.warnings(script([]string{"s::varchar(900)", "s::varchar(800)"}, nil)), "drop the new table", 2)
		d.exec(fmt.Sprint("DROP TABLE t", tables))
		tables-- // the next script has the same name
		d.wantCount(d.warnings(script([]string{"s::varchar(68)", "repeat(s, 700)::varchar(700)"}, nil)), "column", 0)
		d.want(fmt.Sprint("SELECT char_length(c1) FROM t", tables), "700")

		d.refuses(d.run(d.script(script([]string{"repeat(s, 769)"}, nil))), "column c0", "use a hash")
		d.must(d.run(d.script(script([]string{"md5(repeat(s, 769))"}, []string{"repeat(s, 769)"}))))
		d.refuses(d.run(d.script(script(repeat(33, "s"), nil))), "its key has 33 columns", "into one text")
		d.must(d.run(d.script(script(append(repeat(15, "s"), "concat_ws('/', "+strings.Repeat("s, ", 17)+"s)"), nil))))

		err := d.run(d.script(script(id, repeat(500, "s"))))
		d.refuses(err, "no room for column", "second table")
		var first int
		_, err = fmt.Sscanf(regexp.MustCompile(`column c\d+`).FindString(err.Error()), "column c%d", &first)
		d.must(err)
		d.must(d.run(d.script(script(id, repeat(first-1, "s")))))
	})
}

// TestNumbersInText has a table as release 0.6.0 has created it.
func TestNumbersInText(t *testing.T) {
	t.Parallel()
	onAll(t, func(d *target) {
		d.exec("CREATE TABLE totals (`price` " + d.either("VARCHAR(255) COLLATE utf8mb4_bin", "TEXT COLLATE BINARY") +
			" NOT NULL, `total` " + d.either("DECIMAL(65,30)", "TEXT") + ", PRIMARY KEY (`price`))")
		d.exec("CREATE INDEX by_total ON totals (total)")
		d.add("in.csv", "price\n9.50\n10.00\n0.25\n")
		script := d.script(`CREATE TABLE t (price numeric(10,2))
				WITH (connector = 'file', path = '$DIR/in.csv', follow);
			CREATE TABLE totals WITH ($TO) AS SELECT price, sum(price) AS total FROM t GROUP BY 1
			HAVING count(*) < 3`)
		d.wantCount(d.warnings(strings.Replace(script, ", follow", "", 1)), "stores the numbers of column price", 1)
		d.want("SELECT price FROM totals ORDER BY price", "0.25; 10; 9.5")
		if d.isSQLite {
			d.want("SELECT total FROM totals ORDER BY price", "0.25; 10.00; 9.50")
		}

		d.must(d.start(script))
		d.add("in.csv", "10\n")
		d.await(func() string { return d.column("SELECT price FROM totals WHERE total + 0 = 20") }, "10")
		d.must(d.stop())
		warning, err := d.plan(script)
		d.must(err)
		_, remedy, _ := strings.Cut(warning, "run: ")
		d.exec(remedy)
		warning, err = d.plan(script)
		d.must(err)
		d.equal(warning, "")

		d.must(d.start(script))
		d.add("in.csv", "0.25\n0.25\n9.5\n")
		d.await(func() string { return d.column("SELECT CAST(total AS FLOAT) FROM totals ORDER BY price") }, "19; 20")
		d.must(d.stop())
		d.exec("DROP INDEX by_total" + d.either(" ON totals", ""))
	})
}
