package main

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/test/measure/script"
)

// A table has the columns of TPC-H that the views use. None of them is NULL.
type table struct{ name, columns, key string }

var tables = []table{
	{"region", "r_regionkey int, r_name text", "r_regionkey"},
	{"nation", "n_nationkey int, n_name text, n_regionkey int", "n_nationkey"},
	{"supplier", "s_suppkey int, s_nationkey int", "s_suppkey"},
	{"customer", "c_custkey int, c_name text, c_nationkey int, c_mktsegment text", "c_custkey"},
	{"part", "p_partkey int, p_name text, p_type text", "p_partkey"},
	{"partsupp", "ps_partkey int, ps_suppkey int, ps_supplycost numeric(12,2)", "ps_partkey, ps_suppkey"},
	{"orders", "o_orderkey int, o_custkey int, o_orderdate date", "o_orderkey"},
	{"lineitem", "l_orderkey int, l_linenumber int, l_partkey int, l_suppkey int, l_quantity numeric(12,2), " +
		"l_extendedprice numeric(12,2), l_discount numeric(12,2), l_returnflag text, l_shipdate date",
		"l_orderkey, l_linenumber"},
}

func (t table) path(dir string) string { return filepath.Join(dir, t.name+".csv") }

// declaration returns the statement that reads the table from a directory.
func (t table) declaration(dir string) string {
	return fmt.Sprintf("CREATE TABLE %s (%s NOT NULL, PRIMARY KEY (%s))\n  WITH (connector = 'file', path = %s);\n",
		t.name, strings.ReplaceAll(t.columns, ", ", " NOT NULL, "), t.key, script.Quote(t.path(dir)))
}

// writeInput writes all tables to a directory. Lineitem gets about the given number of rows.
func writeInput(dir string, lines int) (err error) {
	files, types := map[string]*bytes.Buffer{}, regexp.MustCompile(` \S+( |$)`)
	for _, t := range tables {
		header := strings.TrimSuffix(types.ReplaceAllString(t.columns, ","), ",")
		files[t.name] = bytes.NewBufferString(header + "\n")
	}
	generate(lines, func(table, format string, values ...any) { fmt.Fprintf(files[table], format+"\n", values...) })
	for _, t := range tables {
		err = errors.Join(err, os.WriteFile(t.path(dir), files[t.name].Bytes(), 0o666))
	}
	return err
}

// generate calls add with each row. The tables have the proportions of TPC-H.
func generate(lines int, add func(table, format string, values ...any)) {
	r, suppliers, customers, parts := rand.New(rand.NewPCG(0, 0)), lines/600, lines/40, lines/30
	supplier := func(part, i int) int { return (part + i*(suppliers/4)) % suppliers }
	date := func(day int) string { return time.Date(1992, 1, 1+day, 0, 0, 0, 0, time.UTC).Format(time.DateOnly) }
	for i := range 5 {
		add("region", "%d,region %d", i, i)
	}
	for i := range 25 {
		add("nation", "%d,nation %d,%d", i, i, i%5)
	}
	for i := range suppliers {
		add("supplier", "%d,%d", i, r.IntN(25))
	}
	for i := range customers {
		add("customer", "%d,Customer#%d,%d,segment %d", i, i, r.IntN(25), r.IntN(5))
	}
	for part := range parts {
		add("part", "%d,colour%d part,type %d", part, r.IntN(18), r.IntN(150))
		for i := range 4 {
			add("partsupp", "%d,%d,%.2f", part, supplier(part, i), r.Float64()*1000)
		}
	}
	for order := range lines / 4 {
		day := r.IntN(2400)
		add("orders", "%d,%d,%s", order, r.IntN(customers), date(day))
		for line := range 1 + order%7 {
			part := r.IntN(parts)
			add("lineitem", "%d,%d,%d,%d,%d,%.2f,%.2f,%c,%s", order, 1+line, part, supplier(part, r.IntN(4)),
				1+r.IntN(50), r.Float64()*90_000, r.Float64()/10, "RNNN"[r.IntN(4)], date(day+r.IntN(120)))
		}
	}
}
