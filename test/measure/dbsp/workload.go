package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/flyball-stream/flyball/test/measure/script"
)

// A workload has the queries of one script, and their input.
type workload struct {
	name    string
	queries script.Queries
	tables  []script.Table
	format  string // the extension of the files: csv, or jsonl for events of Debezium
}

func (w workload) String() string { return w.name }

// hasChanges reports whether the stream is a file of changes, which follows the load of the tables.
func (w workload) hasChanges() bool { return w.format == "jsonl" }

var (
	customers = script.Table{Name: "customers", Columns: "id int PRIMARY KEY, name text NOT NULL, region text NOT NULL"}
	orders    = script.Table{Name: "orders", Columns: "id bigint PRIMARY KEY, customer int NOT NULL, " +
		"day date NOT NULL, status text NOT NULL, amount numeric(10, 2) NOT NULL"}

	view = regexp.MustCompile(`(?s)MATERIALIZED VIEW (\w+) AS(.*?)WITH NO DATA`)
)

// readWorkloads reads the queries of the commands sql and views, whose directories are in dir.
func readWorkloads(dir string) (all []workload, err error) {
	nexmark, errOfNexmark := os.ReadFile(filepath.Join(dir, "sql/queries.sql"))
	schema, err := os.ReadFile(filepath.Join(dir, "views/schema.sql"))
	if err := cmp.Or(errOfNexmark, err); err != nil {
		return nil, err
	}
	for _, name := range []string{"q4", "q9", "q18", "q19", "q20"} {
		q, err := script.Parse(string(nexmark)).Find(name)
		if err != nil {
			return nil, err
		}
		all = append(all, workload{name, script.Queries{q}, q.Tables(), "csv"})
	}
	var views script.Queries
	for _, found := range view.FindAllStringSubmatch(string(schema), -1) {
		views = append(views, script.Query{Name: found[1], Text: strings.TrimSpace(found[2])})
	}
	tables := []script.Table{customers, orders}
	return append(all, workload{"load", views, tables, "csv"}, workload{"changes", views, tables, "jsonl"}), nil
}

// usedColumns has the columns that a workload needs of a table, unless it needs all.
var usedColumns = map[[2]string]string{
	{"q4", "auctions"}: "id, date_time, expires, category",
	{"q4", "bids"}:     "auction, price, date_time",
	{"q9", "bids"}:     "auction, bidder, price, date_time, extra",
}

// parsingAlone returns a workload that reads the same columns, and stores nothing.
func (w workload) parsingAlone() workload {
	alone := workload{name: w.name + "-parsing", format: w.format}
	for _, t := range w.tables {
		t.Columns = strings.ReplaceAll(t.Columns, " PRIMARY KEY", "")
		text := fmt.Sprintf("SELECT %s FROM %s", cmp.Or(usedColumns[[2]string{w.name, t.Name}], "*"), t.Name)
		alone.tables = append(alone.tables, t)
		alone.queries = append(alone.queries, script.Query{Name: "all_" + t.Name, Text: text})
	}
	return alone
}

// A sink returns the connector and the options for the rows of a query.
type sink func(query string) string

func discard(string) string { return script.Discard }

// serve keeps the rows in a served table. Unlike discarded rows, they cause commits.
func serve(string) string { return "'serve'" }

// script returns the workload for flyball-sql, with the files of a directory.
func (w workload) script(dir string, follows bool, to sink) (text string) {
	options := ""
	if w.hasChanges() {
		options += ", format = 'debezium'"
	}
	if follows {
		options += ", follow = true"
	}
	for _, t := range w.tables {
		text += fmt.Sprintf("CREATE TABLE %s (%s)\n  WITH (connector = 'file', path = %s%s);\n",
			t.Name, t.Columns, script.Quote(t.Path(dir, w.format)), options)
	}
	for _, q := range w.queries {
		text += q.Into(to(q.Name))
	}
	return text
}
