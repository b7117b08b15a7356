package stats

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor/workload"
)

// Workload describes where the work of a task with keys has come from in the last second or so. It never changes.
type Workload struct {
	// Load is the share of its time that the task has worked. Predicted is the share that follows from its counts and
	// the costs that it had learned before.
	Load, Predicted float32
	Rate            float32           // records a second
	HotKeys         []workload.HotKey // the hottest first
	Partitions      []Partition       // of a spatial step
}

// A Partition is a rectangle of tiles that one task owns.
type Partition struct {
	workload.Rect
	Load            float32 // part of the task's
	Points, Queries int
}

// NewWorkload returns the stats of an estimate.
func NewWorkload(e *workload.Estimate) *Workload {
	w := &Workload{Load: float32(e.Load), Predicted: float32(e.Predicted), Rate: float32(e.Rate), HotKeys: e.HotKeys}
	for _, p := range e.Partitions {
		w.Partitions = append(w.Partitions, Partition{p.Rect, float32(p.Load), p.Points, p.Queries})
	}
	return w
}

// Balance describes how a job has moved key groups to even out the work of its tasks.
type Balance struct {
	Continuous bool                 // it does so without a request
	Steps      map[string]KeyedStep // by the name of the vertex
	Moves      int64                // times that it has moved key groups
	Groups     int64                // key groups that it has moved
	Last       string               // the latest move, in words
	// Bytes is the size of the messages about the workload that the leader has exchanged with other hosts. It does not
	// include gossip.
	Bytes int64
}

// A KeyedStep describes the step that gets the records of a vertex by their keys.
type KeyedStep struct {
	Name    string
	Grid    *plan.Grid // nil unless the vertex has a spatial step
	HotKeys plan.HotKeys
}

// DescribeKey names a hot key for people. With a grid it is a tile.
func DescribeKey(k workload.HotKey, g *plan.Grid) string {
	switch {
	case g == nil && k.Key == Hidden:
		return "one key"
	case g == nil:
		return fmt.Sprintf("the key %q", k.Key)
	}
	return "the tile " + DescribeArea(workload.Grid{Columns: g.Columns, Rows: g.Rows}.Tile(k.Group), g)
}

// DescribeArea returns the corners of a rectangle of tiles in the coordinates of their grid.
func DescribeArea(r workload.Rect, g *plan.Grid) string {
	corner := func(column, row int) string {
		return fmt.Sprintf("(%.6g, %.6g)", g.MinX+(g.MaxX-g.MinX)*float64(column)/float64(g.Columns),
			g.MinY+(g.MaxY-g.MinY)*float64(row)/float64(g.Rows))
	}
	return "from " + corner(r.Column, r.Row) + " to " + corner(r.Column+r.Columns, r.Row+r.Rows)
}

// Hidden stands for a key or another text that the reader of the stats may not see.
const Hidden = "(hidden)"
