// Command services passes numbers through all connectors for services: from webhooks to a table, from there to a second
// table, a URL and a bucket, and from the bucket to a third table.
package main

import (
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/dataflow/objects"
	"github.com/flyball-stream/flyball/dataflow/parquet"
	"github.com/flyball-stream/flyball/dataflow/postgres"
)

type params struct {
	Postgres postgres.Database
	Store    objects.Store
	Bucket   string
	Hooks    http.Listener
	Out      http.Endpoint
}

type row struct{ ID, N int64 }

func forth(g *dataflow.Graph, p params) {
	to := func(table string) postgres.Target { return postgres.Target{Database: p.Postgres, Table: table} }
	hooks := http.ReadJSON[row](g, "hooks", p.Hooks)
	postgres.Write(dataflow.Map(hooks, "body", func(w http.Webhook[row]) row { return w.Body }), "in", to("received"))

	table := postgres.ReadTable[int64, row](postgres.Follow(g, "feed", p.Postgres), "received", "received")
	postgres.WriteTable(table, "copy", to("copied"))
	rows := dataflow.Map(table.Updates(), "row", func(u dataflow.Update[int64, row]) row { return u.After })
	http.PostJSON(rows, "post", p.Out, func(row) string { return "" })
	objects.Write(rows, "archive", p.Store.Bucket(p.Bucket), parquet.Format[row](), objects.Roll(1<<20, 2*time.Second))
}

func back(g *dataflow.Graph, p params) {
	archive := objects.Read(g, "objects", p.Store.Bucket(p.Bucket).At(""), parquet.Format[row](),
		objects.Follow[row](200*time.Millisecond))
	postgres.Write(archive, "out", postgres.Target{Database: p.Postgres, Table: "archived"})
}

func main() {
	cluster.Main(dataflow.Define("forth", dataflow.ExactlyOnce, forth),
		dataflow.Define("back", dataflow.ExactlyOnce, back))
}
