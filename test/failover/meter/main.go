// Command meter is the flow that package failover puts through failovers. It adds up the units of each customer in the
// table sums. If it reads events, it also appends them to the table copies.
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
	Source, Target postgres.Database
	Hooks          http.Listener // if it has an address, events come from it
	Rows           bool          // read the events as a table that changes
	Auto           bool          // read tables again without being asked
}

type event struct {
	Customer string
	Units    int64
}

var meter = dataflow.Define("meter", dataflow.ExactlyOnce, func(g *dataflow.Graph, p params) {
	sum := agg.Sum(func(e event) int64 { return e.Units })
	sums := postgres.Target{Database: p.Target, Table: "sums", Others: postgres.DeleteOthers}
	if p.Rows {
		rows := postgres.ReadTable[int64, event](follow(g, p), "events", "events", postgres.FixedKeys())
		customer := func(_ int64, e event) string { return e.Customer }
		postgres.WriteTable(dataflow.Regroup(rows, "add", customer, sum), "sums", sums)
		return
	}
	events := readEvents(g, p)
	byCustomer := dataflow.KeyBy(events, "by-customer", func(e event) string { return e.Customer })
	postgres.WriteTable(dataflow.Fold(byCustomer, "add", sum), "sums", sums)
	postgres.Write(events, "copies", postgres.Target{Database: p.Target, Table: "copies"})
})

func follow(g *dataflow.Graph, p params) *postgres.Feed {
	if p.Auto {
		return postgres.Follow(g, "db", p.Source, postgres.AutoReread())
	}
	return postgres.Follow(g, "db", p.Source)
}

func readEvents(g *dataflow.Graph, p params) dataflow.Stream[event] {
	if p.Hooks.Address == "" {
		return postgres.ReadEvents[event](follow(g, p), "events", "events")
	}
	hooks := http.ReadJSON[event](g, "hooks", p.Hooks)
	return dataflow.Map(hooks, "events", func(w http.Webhook[event]) event { return w.Body })
}

func main() {
	blobs := map[string]blob.Opener{"postgres": postgres.Blobs}
	cluster.MainWith(cluster.Options{Flows: []*dataflow.Flow{meter}, Blobs: blobs})
}
