package sqldb_test

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/sqldb"
)

type Sale struct {
	Product string
	Cents   int64
	At      time.Time
}

// Params defines the flags -db-driver and -db-dsn. The program also imports the driver.
type Params struct{ DB sqldb.Database }

// This appends to the table
//
//	CREATE TABLE sales (product VARCHAR(100), cents BIGINT, at DATETIME(6))
func ExampleWrite() {
	var Load = dataflow.Define("load", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
		sales := file.ReadJSON[Sale](g, "sales", "sales.jsonl")
		sqldb.Write(sales, "rows", p.DB.Table("sales"))
	})
	_ = Load
}

// This creates a table with the columns product and value, and keeps the sum of each product in it.
func ExampleWriteTable() {
	var Totals = dataflow.Define("totals", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
		sales := file.ReadJSON[Sale](g, "sales", "sales.jsonl")
		byProduct := dataflow.KeyBy(sales, "by-product", func(s Sale) string { return s.Product })
		sums := dataflow.Fold(byProduct, "sums", agg.Sum(func(s Sale) int64 { return s.Cents }))
		sqldb.WriteTable(sums, "totals", sqldb.Target{
			Database: p.DB, Table: "totals", Key: "product", Others: sqldb.DeleteOthers, Create: true,
		})
	})
	_ = Totals
}
