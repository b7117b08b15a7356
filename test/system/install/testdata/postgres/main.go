// This program writes the numbers below 100 to the table numbers.
package main

import (
	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/postgres"
)

type Params struct{ Postgres postgres.Database }

var Numbers = dataflow.Define("numbers", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
	postgres.Write(gen.Sequence(g, "numbers", 100), "rows", postgres.Target{Database: p.Postgres, Table: "numbers"})
})

func main() { cluster.Main(Numbers) }
