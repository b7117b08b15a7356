//go:build linux

package connect

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestFollow prints each row of growing files once, through a restart.
func TestFollow(t *testing.T) {
	t.Parallel()
	const script = `CREATE TABLE t (n int NOT NULL, s text)
		WITH (connector = 'file', path = '$DIR/*.csv', follow, encoding = 'windows-1252', on_error = 'drop');
		CREATE TABLE nothing WITH (connector = 'discard') AS SELECT count(*) FROM t; TABLE t`
	p := newPlace(t)
	p.add("a.csv", "S;N\nZ\xfcrich;1\nbad;\n\"two\n")
	p.must(p.start(script))
	p.await(p.printed, "n=1 s=Zürich")
	p.must(p.stop())
	p.add("a.csv", "lines\";2\n")
	p.add("b.csv", "n,s\n3,\n4,NULL\n")
	p.must(p.start(script))
	p.await(p.printed, "n=1 s=Zürich", `n=2 s="two\nlines"`, "n=3 s=NULL", "n=4 s='NULL'")
}

// TestNames writes and reads columns whose names mean something in a format or a tag, and reads none of them.
func TestNames(t *testing.T) {
	t.Parallel()
	const columns = `"-" int, "a,""b'\" int, "Ü x.y" int, "N" int, n int`
	var write, read string
	var want []string
	for _, f := range []string{"csv", "json", "parquet"} {
		with := fmt.Sprintf(`(%s) WITH (connector = 'file', path = '$DIR/%s/', format = '%[2]s');`, columns, f)
		write += fmt.Sprintf(`CREATE TABLE %q %s INSERT INTO %[1]q VALUES (1, 2, 3, 4, 5);`, f, with)
		read += fmt.Sprintf(`CREATE TABLE %q %s CREATE TABLE %[1]s2 %[2]s
			INSERT INTO out SELECT '%[1]s', a.* FROM %[1]q a, %[1]s2;`, f, with)
		want = append(want, `{"f":"`+f+`","-":1,"a,\"b'\\":2,"Ü x.y":3,"N":4,"n":5}`)
	}
	p := newPlace(t)
	p.must(p.run(write))
	p.must(p.run(`CREATE TABLE out (f text, ` + columns + `) WITH (connector = 'print', format = 'json');` + read))
	p.equal(p.printed(), want...)
}

func TestDebeziumWithoutSchemas(t *testing.T) {
	t.Parallel()
	const table = `CREATE TABLE t (id int PRIMARY KEY, day date NOT NULL, b bytea)
		WITH (connector = 'file', path = '$DIR/events', format = 'debezium');`
	p := newPlace(t)
	p.add("events", strings.Join([]string{
		`{"op":"c","after":{"id":1,"day":1,"b":"AP8="}}`, `{"op":"r","after":{"id":2,"day":2}}`,
		`{"op":"c","after":{"id":3,"day":3}}`, `{"op":"d","before":{"id":2,"day":null},"after":null}`, `null`,
		`{"op":"u","before":{"id":3},"after":{"id":4,"day":"2026-01-02","b":"\\x01"}}`, ``,
	}, "\n"))
	p.must(p.run(table + `TABLE t`))
	p.equal(p.printed(), `id=1 day=1970-01-02 b=\x00ff`, `id=4 day=2026-01-02 b=\x01`)
	p.add("events", `{"op":"t"}`)
	p.refuses(p.run(table+`TABLE t`), "events", "line 7", "truncated")
}

// TestDebeziumInTime joins rows with the versions of a table whose events are out of order.
func TestDebeziumInTime(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.add("rates.json", `{"op":"d","before":{"id":1},"ts_ms":30000}
		{"op":"u","after":{"id":1,"rate":2,"at":20}}
		{"op":"c","after":{"id":1,"rate":1,"at":10}}`)
	p.add("orders.csv", "n,id,at\n1,1,15\n2,1,25\n3,1,35\n")
	const with = ` WITH (connector = 'file', time_unit = 's', event_time = 'at', disorder = '1 min', path = '$DIR/`
	p.must(p.run(`CREATE TABLE orders (n int, id int, at timestamp)` + with + `orders.csv');
		CREATE TABLE rates (id int PRIMARY KEY, rate int, at timestamp)` + with + `rates.json', format = 'debezium');
		SELECT n, rate FROM orders o LEFT JOIN as_of(rates, o.at) r ON r.id = o.id`))
	p.equal(p.printed(), "n=1 rate=1", "n=2 rate=2", "n=3 rate=NULL")
}

// TestRoll waits for a file that only its age can finish. Its name has the four more digits of rolled files.
func TestRoll(t *testing.T) {
	t.Parallel()
	const script = `CREATE TABLE t (n int) WITH (connector = 'file', path = '$DIR/in.csv', follow);
		CREATE TABLE out WITH (connector = 'file', path = '$DIR/out.csv', roll = '200 ms') AS TABLE t`
	p := newPlace(t)
	p.add("in.csv", "n\n1\n")
	p.must(p.start(script))
	p.await(func() (text string) {
		paths, _ := filepath.Glob(p.expand("$DIR/out-*-???0000.csv"))
		for _, path := range paths {
			content, _ := os.ReadFile(path)
			text += string(content)
		}
		return strings.TrimSpace(text)
	}, "n", "1")
}
