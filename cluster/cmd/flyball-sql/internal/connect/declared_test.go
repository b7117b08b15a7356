//go:build linux

package connect

import (
	"fmt"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

const (
	declaredColumns = `mail ext.citext, e "It's ""a"".Level", es "It's ""a"".Level"[], code char(3), pad bpchar, n name,
		o oid, doc json, clock time, path ext.ltree, ip inet, span tstzrange, spot point`
	declaredRows = `INSERT INTO t VALUES ('Ann', 'low', '{high,NULL}', 'a', 'b ', 'n', 4294967295, '{"b":1, "a" : 2}',
		'24:00', 'a.b', '10.0.0.1/8', '[2026-01-01 10:00+02,)', '(1,2)'), ('', 'high', '{}', '', '', '', 0, '"x"',
		'00:00', '', '::1', 'empty', NULL)`
	levelType = `TYPE "It's ""a"".Level" `
)

// newDeclaredPlace returns a place whose database has a table t of the declaredColumns, and a function that queries it.
func newDeclaredPlace(t *testing.T) (*place, func(...string) string) {
	t.Parallel()
	p, db := newPlace(t), pgserver.Database(t)
	p.add("url", db)
	psql := func(s ...string) string { return pgserver.SQL(t, db, s...) }
	psql(`CREATE SCHEMA ext; CREATE EXTENSION citext SCHEMA ext; CREATE EXTENSION ltree SCHEMA ext;
		CREATE `+levelType+`AS ENUM ('low', 'high'); CREATE TABLE t (`+declaredColumns+`, PRIMARY KEY (mail));
		ALTER TABLE t REPLICA IDENTITY FULL`, declaredRows)
	return p, psql
}

const inDatabase = ` WITH (connector = 'postgres', url = '@$DIR/url'`

func declaredTypes(labels string) string {
	return `CREATE TYPE inet; CREATE TYPE tstzrange; CREATE TYPE point;` +
		`CREATE ` + levelType + `AS ENUM (` + labels + `);`
}

func declaredScript(labels string) string {
	return declaredTypes(labels) + `CREATE TABLE t (` + declaredColumns + `, PRIMARY KEY (mail))` + inDatabase + `);`
}

func textsOf(query string) string { return `SELECT q::text FROM (` + query + `) q ORDER BY 1` }

func TestDeclaredTypesFollowChanges(t *testing.T) {
	p, psql := newDeclaredPlace(t)
	queries := []string{
		`TABLE t`, `SELECT e, count(*) FROM t GROUP BY e`, `SELECT doc, spot, mail::text::ext.citext FROM t`,
		`SELECT max(e) FROM t WHERE o = 0`, `SELECT array_agg(ARRAY[code, pad] ORDER BY mail) FROM t`,
	}
	sinks := ""
	for i, query := range queries {
		psql(fmt.Sprintf("CREATE TABLE q%d AS %s WITH NO DATA", i, query))
		sinks += fmt.Sprintf("CREATE TABLE q%d %s, others = 'delete') AS %s;", i, inDatabase, query)
	}
	awaitAll := func() {
		t.Helper()
		for i, query := range queries {
			p.await(func() string { return psql(textsOf(fmt.Sprint("TABLE q", i))) }, psql(textsOf(query)))
		}
	}
	p.must(p.start(declaredScript(`'low', 'high'`) + sinks))
	awaitAll()
	psql(`ALTER `+levelType+`ADD VALUE 'mid' BEFORE 'high'`, `UPDATE t SET mail = 'ANN' WHERE e = 'low'`,
		`INSERT INTO t (mail, e, es) VALUES ('Bo', 'mid', '{mid}')`)
	awaitAll()
	p.must(p.stop())

	psql(`UPDATE t SET o = 0`)
	p.must(p.start(declaredScript(`'low', 'mid', 'high'`) + sinks))
	awaitAll()
	psql(`DELETE FROM t WHERE e = 'high'`)
	awaitAll()
	p.must(p.stop())
}

func TestDeclarationsAreChecked(t *testing.T) {
	p, psql := newDeclaredPlace(t)
	psql(`ALTER TABLE t ALTER code TYPE char(3) COLLATE "en-x-icu"`)
	for _, c := range []struct{ labels, query, refusal, warning string }{
		{`'high', 'low'`, `max(e)`, "its labels in another order", ""},
		{`'low', 'top'`, `e`, "has no label 'top'", ""},
		{`'low'`, `max(es)`, "", "has a label 'high' that the script lacks"},
		{`'low', 'high'`, `max(code)`, "", "collation en-x-icu"},
		{`'low', 'high'`, `max(code COLLATE "C"), max(e), max(clock), count(DISTINCT (ip, path, pad, n, o))`, "", ""},
	} {
		warnings, err := p.plan(declaredScript(c.labels) + "SELECT " + c.query + " FROM t")
		if c.refusal != "" {
			p.refuses(err, c.refusal, "import the schema again")
			continue
		}
		p.must(err)
		if !strings.Contains(warnings, c.warning) || c.warning == "" && strings.Contains(warnings, "orders by") {
			t.Errorf("%s: the warnings are %q, want %q", c.query, warnings, c.warning)
		}
	}
}

func TestDeclaredTypesInFiles(t *testing.T) {
	p, psql := newDeclaredPlace(t)
	psql(p.expand(`\copy t TO '$DIR/t.csv' CSV HEADER`), `CREATE TABLE got (LIKE t)`)
	types := declaredTypes(`'low', 'high'`)
	write := types + `CREATE TABLE t (` + declaredColumns + `) WITH (connector = 'file', path = '$DIR/t.csv');`
	read := types + `CREATE TABLE got (` + declaredColumns + `)` + inDatabase + `);`
	for _, format := range []string{"csv", "json", "parquet"} {
		options := fmt.Sprintf(`connector = 'file', path = '$DIR/%s/', format = '%[1]s'`, format)
		write += fmt.Sprintf(`CREATE TABLE %q WITH (%s) AS TABLE t;`, format, options)
		read += fmt.Sprintf(`CREATE TABLE %q (%s) WITH (%s, follow = false); INSERT INTO got TABLE %[1]q;`,
			format, declaredColumns, options)
	}
	p.must(p.run(write))
	p.must(p.run(read))
	p.equal(psql(textsOf(`TABLE got`)), psql(textsOf(`SELECT t.* FROM t, generate_series(1, 3)`)))
}
