// Command third has the flows that were written for the third release.
package main

import (
	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/dataflow/postgres"

	"released/trades"
)

// Servers has the parameters of the connectors that this release has added.
type Servers struct {
	Postgres postgres.Database
	Hooks    http.Listener
	Post     http.Endpoint
}

// Connectors has their flags. It connects to no server.
var Connectors = dataflow.Define("connectors", dataflow.AtLeastOnce, func(g *dataflow.Graph, _ Servers) {
	file.WriteJSON(gen.Sequence(g, "one", 1), "out", "-")
})

func main() { cluster.Main(trades.Trades, Connectors) }
