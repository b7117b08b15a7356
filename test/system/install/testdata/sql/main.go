// This program has a flow with a stage in SQL.
package main

import (
	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/sql"
)

type Row struct{ N int64 }

var Squares = dataflow.Define("squares", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	s := sql.New(g)
	sql.Input(s, "numbers", gen.Records(g, "rows", 8, func(i int64) Row { return Row{i} }))
	file.WriteJSON(sql.Stream[Row](s, "squares", "SELECT n * n AS n FROM numbers WHERE n > 6"), "lines", "out/squares")
})

func main() { cluster.Main(Squares) }
