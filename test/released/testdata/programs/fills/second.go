package fills

import (
	"cmp"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
)

var Fills = dataflow.Define("fills", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
	orders, sums := first(g, p)
	if p.First {
		return
	}
	paced := dataflow.Filter(orders.Updates(), "pace", func(dataflow.Update[int64, int64]) bool {
		time.Sleep(p.Pace)
		return true
	})
	file.WriteJSON(paced, "copy", p.Out+"-copy", dataflow.Fill())

	type place = dataflow.Place[bool]
	ranks := dataflow.Rank(sums, "ranks", func(int64, int64) bool { return true }, 50, cmp.Compare, dataflow.Version(2))
	final := dataflow.Latest(ranks.Updates(), "final",
		func(u dataflow.Update[place, dataflow.Entry[int64, int64]]) place { return u.Key }, dataflow.AtEnd())
	file.WriteJSON(final, "out", p.Out)
})
