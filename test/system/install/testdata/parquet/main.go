// This program has a flow that writes three rows as Parquet, and one that converts them to JSON.
package main

import (
	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/parquet"
)

type Row struct{ N int64 }

var Store = dataflow.Define("store", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	parquet.Write(gen.Records(g, "rows", 3, func(i int64) Row { return Row{i} }), "files", "archive/")
})

var Convert = dataflow.Define("convert", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	file.WriteJSON(parquet.Read[Row](g, "rows", "archive"), "lines", "out/rows")
})

func main() { cluster.Main(Store, Convert) }
