package main

import (
	_ "embed"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/flyball-stream/flyball/test/measure/script"
)

// queries has a paragraph for each query. Its first line has the name, and "flink" if Flink runs it too.
//
//go:embed queries.sql
var queries string

// A statement is a query in SQL.
type statement struct {
	name, text string
	onFlink    bool
}

func statements() (all []statement) {
	for paragraph := range strings.SplitSeq(strings.TrimSpace(queries), "\n\n") {
		head, text, _ := strings.Cut(paragraph, "\n")
		all = append(all, statement{strings.Fields(head)[1], text, strings.HasSuffix(head, " flink")})
	}
	return all
}

func findStatement(name string) (statement, error) {
	for _, q := range statements() {
		if q.name == name {
			return q, nil
		}
	}
	return statement{}, fmt.Errorf("queries.sql has no query %q", name)
}

func (q statement) isTimed() bool { return strings.Contains(q.text, "window_") }

// tables returns the tables that the query reads.
func (q statement) tables() (some []table) {
	for _, t := range tables {
		if strings.Contains(q.text, t.name) {
			some = append(some, t)
		}
	}
	return some
}

// A trial is a query on some files.
type trial struct {
	statement
	in, format string // directory and extension of the files
	out        string // directory for the rows; empty discards them
}

func (t trial) path(of table) string { return filepath.Join(t.in, of.name+"."+t.format) }

// script returns the trial for flyball-sql.
func (t trial) script() (s string) {
	timed, sink := "", "'discard'"
	if t.isTimed() {
		timed = ", event_time = 'date_time', disorder = '4 s'"
	}
	if t.out != "" {
		sink = "'file', changes = 'weights', path = " + script.Quote(filepath.Join(t.out, "rows.jsonl"))
	}
	for _, from := range t.tables() {
		s += fmt.Sprintf("CREATE TABLE %s (%s)\n  WITH (connector = 'file', path = %s%s);\n",
			from.name, from.columns, script.Quote(t.path(from)), timed)
	}
	return s + fmt.Sprintf("CREATE TABLE %s WITH (connector = %s) AS\n%s;\n", t.name, sink, t.text)
}

var toFlink = strings.NewReplacer(
	" text", " string", "timestamptz", "timestamp_ltz(3)", "\n", " ",
	"hop(bids, date_time", "hop(TABLE bids, DESCRIPTOR(date_time)",
)

// flinkScript returns the declarations of the tables and the query for Flink.
func (t trial) flinkScript() (all []string) {
	for _, from := range t.tables() {
		columns := toFlink.Replace(from.columns)
		if t.isTimed() {
			columns += ", WATERMARK FOR date_time AS date_time - interval '4' second"
		}
		all = append(all, fmt.Sprintf("CREATE TABLE %s (%s) WITH ('connector' = 'filesystem', 'path' = %s, "+
			"'format' = 'json', 'json.timestamp-format.standard' = 'ISO-8601')",
			from.name, columns, script.Quote(t.path(from))))
	}
	return append(all, toFlink.Replace(t.text))
}
