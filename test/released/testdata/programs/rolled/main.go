// Command rolled has a flow whose files stay open across checkpoints, beside a sink whose files do not.
package main

import (
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/gen"

	"released/again"
)

type Params struct {
	Rate float64 `help:"records a second; 0 is as fast as they go"`
	Out  string  `default:"out/rolled"`
}

type Square struct{ Side, Area int64 }

var Rolled = dataflow.Define("rolled", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
	opts := []dataflow.ReadOption[Square]{gen.Splits[Square](1)}
	if p.Rate > 0 {
		opts = append(opts, gen.Rate[Square](p.Rate))
	}
	squares := gen.Records(g, "squares", 1000, again.Checked(func(i int64) Square { return Square{i, i * i} }), opts...)

	roll := file.Roll(1500, time.Hour)
	byParity := file.Partition(func(s Square) string { return fmt.Sprint("odd=", s.Side%2) })
	file.WriteJSON(squares, "plain", p.Out+"plain")
	file.WriteCSV(squares, "gzip", p.Out+"gzip", roll, file.Compress(file.Gzip))
	file.WriteJSON(squares, "zstd", p.Out+"zstd", roll, file.Compress(file.Zstd))
	file.WriteFormat(squares, "parts", p.Out+"parts", format.JSONLines[Square](), roll, byParity)
})

func main() { cluster.Main(Rolled) }
