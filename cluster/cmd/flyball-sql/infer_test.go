package main

import (
	"strings"
	"testing"
)

func TestInferredFormats(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	const query = `SELECT 7 AS n, 1.50::numeric(5, 2) AS price, '007' AS code, true AS ok, date '2026-03-01' AS day,
		timestamp '2026-03-01 10:00' AS wall, timestamptz '2026-03-01 10:00Z' AS at, NULL::text AS nothing;`
	u.write("job.sql", "CREATE TABLE a WITH (connector = 'file', path = 'out/t.parquet') AS "+query+
		"CREATE TABLE b WITH (connector = 'file', path = 'out/t.csv.gz') AS "+query+
		"CREATE TABLE c WITH (connector = 'file', path = 'out/t.jsonl') AS "+query+query)
	want, _, _ := strings.Cut(u.run(0, "run job.sql -quiet"), "\n")
	for _, extension := range []string{"parquet", "csv.gz", "jsonl"} {
		flag := ` -c "SELECT * FROM 'out/*.` + extension + `'"`
		u.run(0, "run"+flag, strings.TrimPrefix(want, "+ "))
		u.run(0, "plan -expand"+flag,
			"n bigint, price numeric, code text, ok boolean, day date, wall timestamp, at timestamptz, nothing text")
	}
}

// TestRowsBehindSample also shows that a restart does not look at the files again.
func TestRowsBehindSample(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	const first = "n,day,wall\n1,2026-03-01,2026-03-01 10:00\n"
	const script = "CREATE TABLE t () WITH (connector = 'file', path = 't.csv', follow = true);\n" +
		"CREATE TABLE c WITH (connector = 'file', path = 'out/c.csv') AS SELECT n FROM t WHERE day <= wall"
	u.write("t.csv", first)
	u.write("job.sql", script)
	p := u.start("run job.sql -state state -interval 100ms")
	p.awaitRows("c", "1")
	p.stop()
	for _, line := range []string{"1.5,,", ",2026-03-01 10:00,", ",,2026-03-01 10:00+02", "007,2026-03-01,2026-03-02"} {
		u.write("t.csv", first+line+"\n")
		u.run(1, "run job.sql -state state", "was inferred", "plan -expand")
	}
	u.write("job.sql", strings.Replace(script, "()", "(n text, day date, wall timestamp)", 1))
	u.start("run job.sql -state state -interval 100ms").awaitRows("c", "007", "1")
}

// TestMisfitShowsBothCells has a cell behind the sample that does not fit the cells in it.
func TestMisfitShowsBothCells(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.write("t.csv", "n\n"+strings.Repeat("7\n", 110_000)+"about 8\n")
	u.write("t.jsonl", "\n"+strings.Repeat(`{"n":7}`+"\n", 110_000)+`{"n":"about 8"}`+"\n")
	for _, file := range []string{"t.csv", "t.jsonl"} {
		u.run(1, `run -c "SELECT sum(n) FROM '`+file+`'"`, "line 110002", "about 8", `from "7" (`+file+", line 2)")
	}
}

func TestEmptyRowsGetWarning(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.write("t.csv", "city,n\nRome,1\n,\n\"\",\"\"\n")
	out := u.run(0, `run -c "SELECT count(*) AS n FROM 't.csv'"`, "n=3", "file=t.csv line=3")
	if strings.Count(out, "an empty row") != 1 {
		t.Errorf("want one warning in\n%s", out)
	}
}
