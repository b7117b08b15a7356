// Command regions keeps the totals of regions up to date. See doc.go.
package main

import (
	"strconv"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/dataflow/parquet"
	"github.com/flyball-stream/flyball/dataflow/postgres"
)

// Params defines the flags -postgres-url, -postgres-password, -archive and -alerts.
type Params struct {
	Postgres postgres.Database
	Archive  string `default:"out/orders" help:"begins the names of the Parquet files"`
	Alerts   string `default:"http://127.0.0.1:8099/" help:"URL to which large orders are posted"`
}

// An Order is a row of the table orders.
type Order struct {
	ID, Customer, Cents int64
	Placed              time.Time
}

// A Customer is a row of the table customers.
type Customer struct{ Region string }

// A Sale is an order with the region in which its customer lives now.
type Sale struct {
	Region string
	Cents  int64
}

// A Total is a row of the table totals, without its key.
type Total struct{ Orders, Cents int64 }

// An Entry is a row of the archive.
type Entry struct {
	Change string // insert, change or delete
	Order
}

// largeCents is the amount from which on a new order is reported.
const largeCents = 1000_00

// Regions is the flow.
var Regions = dataflow.Define("regions", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
	feed := postgres.Follow(g, "database", p.Postgres)
	orders := postgres.ReadTable[int64, Order](feed, "orders", "orders")
	customers := postgres.ReadTable[int64, Customer](feed, "customers", "customers")

	sales := dataflow.JoinBy(orders, "sales", customers, customerOf, sale)
	totals := dataflow.Regroup(sales, "by-region", regionOf, agg.Of2(agg.Count[Sale](), agg.Sum(cents), total))
	postgres.WriteTable(totals, "totals", postgres.Target{Database: p.Postgres, Table: "totals"})

	entries := dataflow.Map(orders.Updates(), "entry", entry)
	parquet.Write(entries, "archive", p.Archive)
	http.PostJSON(dataflow.Filter(entries, "large", isLarge), "alerts", http.Endpoint{URL: p.Alerts}, buyer)
})

func customerOf(o Order) int64        { return o.Customer }
func regionOf(_ int64, s Sale) string { return s.Region }
func cents(s Sale) int64              { return s.Cents }
func total(n, cents int64) Total      { return Total{n, cents} }
func buyer(e Entry) string            { return strconv.FormatInt(e.Customer, 10) }
func isLarge(e Entry) bool            { return e.Change == "insert" && e.Cents >= largeCents }

// sale leaves out an order whose customer has not been read yet.
func sale(_ int64, o Order, c *Customer) (Sale, bool) {
	if c == nil {
		return Sale{}, false
	}
	return Sale{c.Region, o.Cents}, true
}

func entry(u dataflow.Update[int64, Order]) Entry {
	if u.Kind == dataflow.Deleted {
		return Entry{u.Kind.String(), u.Before}
	}
	return Entry{u.Kind.String(), u.After}
}

func main() {
	var p play
	cluster.MainWith(cluster.Options{
		Flows: []*dataflow.Flow{Regions},
		Commands: []cluster.Command{
			{Name: "play", Usage: "make the tables, place orders, and print alerts and totals", Flags: &p, Run: p.run},
		},
	})
}
