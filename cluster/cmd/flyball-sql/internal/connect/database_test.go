//go:build linux

package connect

import (
	"crypto/rand"
	"database/sql"
	"fmt"
	"testing"

	servers "github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

func TestSQLite(t *testing.T) {
	t.Parallel()
	testDriver(newPlace(t), "sqlite", t.TempDir()+"/test.db")
}

func TestMySQL(t *testing.T) {
	t.Parallel()
	p, server, name := newPlace(t), "root@tcp("+servers.Shared(t, servers.MariaDB)+")/", "test_"+rand.Text()
	admin, err := sql.Open("mysql", server)
	p.must(err)
	_, err = admin.Exec("CREATE DATABASE " + name)
	p.must(err)
	t.Cleanup(func() {
		admin.Exec("DROP DATABASE " + name)
		admin.Close()
	})
	testDriver(p, "mysql", server+name)
	err = p.build(`CREATE TABLE t WITH (connector = 'mysql', dsn = 'a:b@unix(none)/c') AS SELECT 1 AS n`)
	p.refuses(err, "password")
}

// testDriver writes each type, and keeps a result through a change of its query.
func testDriver(p *place, driver, dsn string) {
	db, err := sql.Open(driver, dsn)
	p.must(err)
	defer db.Close()
	await := func(query, want string) {
		p.Helper()
		p.must(wait.Until(nil, func() (bool, any) {
			var got string
			err := db.QueryRow(query).Scan(&got)
			return got == want, fmt.Sprint(got, err)
		}))
	}
	p.add("dsn", dsn)
	with := fmt.Sprintf("WITH (connector = '%s', dsn = '@$DIR/dsn'", driver)

	p.must(p.run(`SET timezone = 'Asia/Kolkata'; CREATE TABLE types ` + with + `) AS SELECT true AS a, 2::smallint AS b,
		0.5::real AS c, 1.25 AS d, '\x00ff'::bytea AS e, '2024-01-02'::date AS f, ARRAY[1, 2] AS g, NULL::int AS h,
		'2024-01-02 03:04:05.678901'::timestamp AS i, '2024-01-02 05:30:00.000001'::timestamptz AS j,
		'{"a": 1}'::jsonb AS k, 0.25::float8 AS l, 'é'::varchar(3) AS m`))
	await(`SELECT concat_ws('|', a, b, c, round(d, 2), hex(e), f, g, h, i, j, json_extract(k, '$.a'), l, m) FROM types`,
		"1|2|0.5|1.25|00FF|2024-01-02|{1,2}|2024-01-02 03:04:05.678901|2024-01-02 00:00:00.000001|1|0.25|é")

	p.add("sales.csv", "city,price\nRome,1.5\nrome,1.50\nRome,2\n")
	start := func(option, limit string) error {
		return p.start(`CREATE TABLE sales (city text, price numeric)
				WITH (connector = 'file', path = '$DIR/sales.csv', follow);
			CREATE TABLE prices ` + with + `) AS SELECT price, count(*) AS n FROM sales GROUP BY 1;
			CREATE TABLE totals ` + with + option + `) AS
				SELECT city, count(*) AS n FROM sales GROUP BY 1 HAVING count(*) < ` + limit)
	}
	const totals = "SELECT group_concat(concat(city, n) ORDER BY n, city) FROM totals"
	p.must(start("", "3"))
	await(totals, "rome1,Rome2")
	p.add("sales.csv", "Rome,1.500\nOslo,2.0\n")
	await(totals, "Oslo1,rome1")
	await("SELECT group_concat(concat(price = 2, price = 1.5, ':', n) ORDER BY n) FROM prices", "10:2,01:3")
	p.must(p.stop())
	p.refuses(start("", "2 - 1 OR count(*) > 2"), "must get all rows again")
	p.must(start(", others = 'delete'", "2 - 1 OR count(*) > 2"))
	await(totals, "Rome3")
}

// These results update, and have no derived key.
func TestSinkWithoutKey(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	const table = "CREATE TABLE t (n int) WITH (connector = 'file', path = '$DIR/t.csv'); CREATE TABLE total WITH "
	for _, sink := range []string{"'sqlite', dsn = '$DIR/a.db'", "'mysql', dsn = 'a@/b'", "'kafka', brokers = 'k:9092'"} {
		with := table + "(connector = " + sink
		for _, query := range []string{"SELECT count(*) FROM t", "SELECT n, count(*) FROM t GROUP BY ROLLUP (n)"} {
			p.refuses(p.build(with+") AS "+query), "has no key", "PRIMARY KEY", "select a constant as the key")
		}
		p.must(p.build(with + ", key = 'id') AS SELECT 1 AS id, count(*) FROM t"))
	}
}
