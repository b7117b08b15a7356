package dataflow_test

import (
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// A running total, at once and again at the end of the window.
func ExampleAggregateEarly() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		all := dataflow.WindowAll(dataflowtest.FromSlice(g, "tips", []int{5}), "all", window.Global())
		totals := dataflow.AggregateEarly(all, "total", agg.Sum(func(n int) int { return n }), dataflow.Every(0))
		file.WriteLines(dataflow.Map(totals, "text", func(r dataflow.Revision[struct{}, int]) string {
			return fmt.Sprint(r.Value, " ", r.Timing)
		}), "out", "-")
	})
	// Output:
	// 5 early
	// 5 on time
}

func ExampleWindowAll() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		all := dataflow.WindowAll(dataflowtest.FromSlice(g, "tips", []int{5, 1}), "all", window.Global())
		counts := dataflow.Aggregate(all, "count", agg.Count[int]())
		file.WriteLines(dataflow.Map(counts, "text", func(p dataflow.Pane[struct{}, int64]) string {
			return fmt.Sprint(p.Value)
		}), "out", "-")
	})
	// Output: 2
}

// At most one reading an hour, and the last one at the end of the input.
func ExampleEvery() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		readings := dataflowtest.FromSlice(g, "readings", []string{"a 1", "a 2"})
		sensor := func(s string) string { return s[:1] }
		file.WriteLines(dataflow.Latest(readings, "hourly", sensor, dataflow.Every(time.Hour)), "out", "-")
	})
	// Output: a 2
}
