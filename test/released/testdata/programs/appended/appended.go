// Package appended has a flow that appends to a database, and therefore keeps its earlier commits.
package appended

import (
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/sqldb"

	"released/again"
)

type Params struct {
	Rate     float64 `help:"records a second; 0 is as fast as they go"`
	Database string  `help:"a file of SQLite"`
}

type Row struct{ Digit, Total int64 }

// Appended writes the running sums of the numbers below 2000, for each last digit.
var Appended = dataflow.Define("appended", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
	opts := []dataflow.ReadOption[int64]{gen.Splits[int64](1)}
	if p.Rate > 0 {
		opts = append(opts, gen.Rate[int64](p.Rate))
	}
	same := func(i int64) int64 { return i }
	numbers := gen.Records(g, "numbers", 2000, again.Checked(same), opts...)
	sums := dataflow.Rolling(dataflow.KeyBy(numbers, "by-digit", func(i int64) int64 { return i % 10 }), "sum", agg.Sum(same))
	rows := dataflow.Map(sums, "row", func(e dataflow.Entry[int64, int64]) Row { return Row{e.Key, e.Value} })
	db := sqldb.Database{Driver: "sqlite", DSN: p.Database}
	sqldb.Write(rows, "sums", sqldb.Target{Database: db, Table: "sums", Create: true})
})
