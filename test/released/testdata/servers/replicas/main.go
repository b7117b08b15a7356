// Command replicas adds up the rows of a table and posts them. It can keep its state in the same database.
package main

import (
	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/dataflow/postgres"
)

type params struct {
	Postgres postgres.Database
	Out      http.Endpoint
}

type row struct{ ID, N int64 }

func sum(g *dataflow.Graph, p params) {
	rows := postgres.ReadEvents[row](postgres.Follow(g, "feed", p.Postgres), "events", "events")
	all := dataflow.KeyBy(rows, "all", func(row) int64 { return 0 })
	postgres.WriteTable(dataflow.Fold(all, "sum", agg.Sum(func(r row) int64 { return r.N })), "total",
		postgres.Target{Database: p.Postgres, Table: "total", Others: postgres.DeleteOthers})
	http.PostJSON(rows, "post", p.Out, func(row) string { return "" })
}

func main() {
	cluster.MainWith(cluster.Options{
		Flows: []*dataflow.Flow{dataflow.Define("sum", dataflow.ExactlyOnce, sum)},
		Blobs: map[string]blob.Opener{"postgres": postgres.Blobs},
	})
}
