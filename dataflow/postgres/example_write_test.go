package postgres_test

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/postgres"
)

type Sale struct {
	Product int64
	Cents   int64
	At      time.Time
}

type SalesParams struct{ Postgres postgres.Database }

// This appends to the table
//
//	CREATE TABLE sales (product bigint, cents bigint, at timestamptz)
func ExampleWrite() {
	var Load = dataflow.Define("load", dataflow.ExactlyOnce, func(g *dataflow.Graph, p SalesParams) {
		sales := file.ReadJSON[Sale](g, "sales", "sales.jsonl")
		postgres.Write(sales, "rows", postgres.Target{Database: p.Postgres, Table: "sales"})
	})
	_ = Load
}

// This keeps a row for each product, and no other, in the table
//
//	CREATE TABLE revenue (product bigint PRIMARY KEY, cents bigint)
func ExampleWriteTable() {
	var Revenue = dataflow.Define("revenue", dataflow.ExactlyOnce, func(g *dataflow.Graph, p SalesParams) {
		sales := file.ReadJSON[Sale](g, "sales", "sales.jsonl")
		byProduct := dataflow.KeyBy(sales, "by-product", func(s Sale) int64 { return s.Product })
		revenue := dataflow.Fold(byProduct, "sum", agg.Sum(func(s Sale) int64 { return s.Cents }))
		to := postgres.Target{Database: p.Postgres, Table: "revenue", Others: postgres.DeleteOthers}
		postgres.WriteTable(revenue, "rows", to)
	})
	_ = Revenue
}

// This adds the name of its product to each sale. A name may be a minute old.
func ExampleLookup() {
	type Product struct{ Name string }
	var Named = dataflow.Define("named", dataflow.ExactlyOnce, func(g *dataflow.Graph, p SalesParams) {
		sales := file.ReadJSON[Sale](g, "sales", "sales.jsonl")
		products := postgres.Index{Database: p.Postgres, Table: "products", CacheFor: time.Minute}
		named := postgres.Lookup[Product](sales, "product", products, func(s Sale) int64 { return s.Product })
		file.WriteJSON(named, "named", "out/")
	})
	_ = Named
}
