package main

import (
	_ "embed"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/flyball-stream/flyball/test/measure/script"
)

// queriesText has the queries. A query has the note "flink" if Flink runs it too.
//
//go:embed queries.sql
var queriesText string

var queries = script.Parse(queriesText)

// A trial is a query on some files.
type trial struct {
	script.Query
	in, format string // directory and extension of the files
	out        string // directory for the rows; empty discards them
}

func (t trial) isTimed() bool { return strings.Contains(t.Text, "window_") }

func (t trial) path(of script.Table) string { return of.Path(t.in, t.format) }

// script returns the trial for flyball-sql.
func (t trial) script() (s string) {
	timed, sink := "", script.Discard
	if t.isTimed() {
		timed = ", event_time = 'date_time', disorder = '4 s'"
	}
	if t.out != "" {
		sink = script.File(filepath.Join(t.out, "rows.jsonl"))
	}
	for _, from := range t.Tables() {
		s += fmt.Sprintf("CREATE TABLE %s (%s)\n  WITH (connector = 'file', path = %s%s);\n",
			from.Name, from.Columns, script.Quote(t.path(from)), timed)
	}
	return s + t.Into(sink)
}

var toFlink = strings.NewReplacer(
	" text", " string", "timestamptz", "timestamp_ltz(3)", "\n", " ",
	"hop(bids, date_time", "hop(TABLE bids, DESCRIPTOR(date_time)",
)

// flinkScript returns the declarations of the tables and the query for Flink.
func (t trial) flinkScript() (all []string) {
	for _, from := range t.Tables() {
		columns := toFlink.Replace(from.Columns)
		if t.isTimed() {
			columns += ", WATERMARK FOR date_time AS date_time - interval '4' second"
		}
		all = append(all, fmt.Sprintf("CREATE TABLE %s (%s) WITH ('connector' = 'filesystem', 'path' = %s, "+
			"'format' = 'json', 'json.timestamp-format.standard' = 'ISO-8601')",
			from.Name, columns, script.Quote(t.path(from))))
	}
	return append(all, toFlink.Replace(t.Text))
}
