package postgres_test

import (
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/postgres"
)

type Customer struct {
	Name   string
	Region *string // may be NULL
}

type ShopParams struct{ Postgres postgres.Database }

// Two tables share one replication slot. Other sources of the flow start when both are complete.
func ExampleFollow() {
	dataflow.Define("mirror", dataflow.ExactlyOnce, func(g *dataflow.Graph, p ShopParams) {
		feed := postgres.Follow(g, "shop", p.Postgres, dataflow.Preload[postgres.Event]())
		for _, table := range []string{"customers", "prospects"} {
			rows := postgres.ReadTable[int64, Customer](feed, table, table)
			postgres.WriteTable(rows, table+"-copy", postgres.Target{Database: p.Postgres, Table: "mirror." + table})
		}
	})
}

func ExampleReadTable() {
	dataflow.Define("regions", dataflow.ExactlyOnce, func(g *dataflow.Graph, p ShopParams) {
		feed := postgres.Follow(g, "shop", p.Postgres)
		customers := postgres.ReadTable[int64, Customer](feed, "customers", "sales.customers", postgres.FixedKeys())
		located := dataflow.MapRows(customers, "located", func(_ int64, c Customer) (Customer, bool) {
			return c, c.Region != nil
		})
		postgres.WriteTable(located, "out", postgres.Target{Database: p.Postgres, Table: "located_customers"})
	})
}

// An audit table gets a row for each change.
func ExampleReadChanges() {
	type Entry struct {
		Customer int64
		Action   string
	}
	dataflow.Define("audit", dataflow.ExactlyOnce, func(g *dataflow.Graph, p ShopParams) {
		feed := postgres.Follow(g, "shop", p.Postgres)
		changes := postgres.ReadChanges[int64, Customer](feed, "customers", "customers", postgres.NoSnapshot())
		entries := dataflow.Map(changes, "entry", func(c postgres.Change[int64, Customer]) Entry {
			return Entry{c.Key, string(c.Op)}
		})
		postgres.Write(entries, "out", postgres.Target{Database: p.Postgres, Table: "audit"})
	})
}

// The copy follows migrations, dropped partitions and restores without an operator.
func ExampleAutoReread() {
	dataflow.Define("mirror", dataflow.ExactlyOnce, func(g *dataflow.Graph, p ShopParams) {
		feed := postgres.Follow(g, "shop", p.Postgres, postgres.AutoReread())
		customers := postgres.ReadTable[int64, Customer](feed, "customers", "customers", postgres.FixedKeys())
		postgres.WriteTable(customers, "copy", postgres.Target{Database: p.Postgres, Table: "mirror.customers"})
	})
}

// The totals keep the events of dropped partitions, and a reread adds only those that they lack.
func ExampleReadEvents() {
	type Usage struct{ Customer, Units int64 }
	dataflow.Define("meter", dataflow.ExactlyOnce, func(g *dataflow.Graph, p ShopParams) {
		feed := postgres.Follow(g, "shop", p.Postgres)
		events := postgres.ReadEvents[Usage](feed, "usage", "usage")
		byCustomer := dataflow.KeyBy(events, "by-customer", func(u Usage) int64 { return u.Customer })
		totals := dataflow.Fold(byCustomer, "totals", agg.Sum(func(u Usage) int64 { return u.Units }))
		postgres.WriteTable(totals, "out", postgres.Target{Database: p.Postgres, Table: "totals"})
	})
}
