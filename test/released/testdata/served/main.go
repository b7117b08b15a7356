// Command served is the command count with a served table, for which it commits between checkpoints.
package main

import (
	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
)

type params struct{ In, Out string }

func main() {
	cluster.Main(dataflow.Define("count", dataflow.ExactlyOnce, func(g *dataflow.Graph, p params) {
		lines := file.ReadLines(g, "lines", p.In, file.Follow[string]())
		byLine := dataflow.KeyBy(lines, "by-line", func(line string) string { return line })
		file.WriteJSON(dataflow.Rolling(byLine, "count", agg.Count[string]()), "counts", p.Out)
		dataflow.Serve(dataflow.Fold(byLine, "total", agg.Count[string]()), "totals")
	}))
}
