package main

import (
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/gen"
)

// Params are the parameters of the flow.
type Params struct {
	Rate float64 `want:"more than 0"` // visits a second
}

var pages = []string{"home", "search", "cart", "home"}

// Visits counts generated visits for each page, and serves the counts as the table visits.
var Visits = dataflow.Define("visits", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
	visit := func(i int64) string { return pages[i%int64(len(pages))] }
	visits := gen.Records(g, "pages", -1, visit, gen.Rate[string](p.Rate), gen.Splits[string](1))
	byPage := dataflow.KeyBy(visits, "by-page", func(page string) string { return page })
	dataflow.Serve(dataflow.Fold(byPage, "count", agg.Count[string]()), "visits")
})
