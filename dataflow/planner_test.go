package dataflow_test

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// The graph names a planner only if its build function has added a script with sql.Run.
func ExampleFlow_WithPlanner() {
	copies := dataflow.Define("copies", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		file.WriteJSON(file.ReadLines(g, "in", "lines.txt"), "out", "copies")
	})
	g, err := copies.WithPlanner(plan.NewestPlanner).Build(copies.Params())
	fmt.Println(g.Planner, err)
	// Output: <nil> <nil>
}
