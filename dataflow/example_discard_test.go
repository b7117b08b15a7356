package dataflow_test

import (
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
)

// The previous release had a step "unique", and another aggregate in "visits". The first start of this release discards
// the state of both. Later starts keep the counts.
func ExampleRemoved() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		dataflow.Removed(g, "unique")
		pages := dataflowtest.FromSlice(g, "pages", []string{"home", "home"})
		byPage := dataflow.KeyBy(pages, "by-page", func(page string) string { return page })
		visits := dataflow.Rolling(byPage, "visits", agg.Count[string](), dataflow.Reset(1))
		file.WriteJSON(visits, "out", "-")
	})
	// Output:
	// {"Key":"home","Value":1}
	// {"Key":"home","Value":2}
}
