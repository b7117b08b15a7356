// Package fills has a flow whose second release fills new steps from the rows of the first. Each row is inserted once,
// so the results do not depend on when the releases change.
package fills

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/gen"

	"released/again"
)

type Params struct {
	First bool          `help:"run the first release"`
	Rate  float64       `help:"orders a second; 0 is as fast as they go"`
	Pace  time.Duration `help:"time for each row of the copy"`
	Out   string        `default:"out/fills"`
}

// first has the steps of the first release. This file compiles with f0b52644.
func first(g *dataflow.Graph, p Params) (orders, sums dataflow.Table[int64, int64]) {
	opts := []dataflow.ReadOption[int64]{gen.Splits[int64](1)}
	if p.Rate > 0 {
		opts = append(opts, gen.Rate[int64](p.Rate))
	}
	ids := gen.Records(g, "in", 3000, again.Checked(func(i int64) int64 { return i }), opts...)
	orders = dataflow.Upsert(dataflow.KeyBy(ids, "by-id", func(id int64) int64 { return id }), "orders",
		func(id int64) (int64, bool) { return id * 37 % 101, true }, dataflow.AnyOrder())
	sums = dataflow.Regroup(orders, "sums", func(id, _ int64) int64 { return id % 50 },
		agg.Sum(func(cents int64) int64 { return cents }))
	dataflow.Serve(sums, "sum")
	return orders, sums
}
