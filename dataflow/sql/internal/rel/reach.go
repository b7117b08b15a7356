package rel

import (
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
)

// A Reach says how far the values of a column get in a result. It serves warnings, and shapes no state.
type Reach int

// The reaches.
const (
	Unseen     Reach = iota // no column of the result depends on them, or it has only a few rows for all
	Aggregated              // they pass a grouping, or a limit on each partition
	Shown                   // each is in a row of the result
)

// Reaches has the reach of columns.
type Reaches map[expr.ID]Reach

// Add adds the columns of an optimized query.
func (r Reaches) Add(q Query) {
	wanted := Reaches{}
	wanted.raise(Shown, q.Exprs...)
	r.visit(q.Node, wanted, map[*View]Reaches{})
}

// raise gives the columns of expressions at least some reach. It reports whether that is news.
func (r Reaches) raise(to Reach, all ...*expr.Expr) (isRaised bool) {
	for id := range ColumnsOf(all...) {
		if r[id] < to {
			r[id], isRaised = to, true
		}
	}
	return isRaised
}

// visit notes the reach of the columns that a tree defines, given that of its output. Views has that of their outputs.
func (r Reaches) visit(n *Node, wanted Reaches, views map[*View]Reaches) {
	below := Reaches{}
	if n.Kind > Group {
		below = maps.Clone(wanted)
	}
	isNew := false
	for i, c := range n.New {
		reach := wanted[c.Column]
		if n.Kind != Group || i >= len(n.Exprs) { // a key may be a column of the input
			r.raise(reach, c)
		}
		switch call := i - len(n.New) + len(n.Calls); {
		case call >= 0:
			below.raise(reach, n.Calls[call].Inputs()...)
		case n.Kind == Map, n.Kind == Group:
			below.raise(reach, n.Exprs[i])
		case n.Kind == Union:
			for _, branch := range n.Branches {
				below.raise(reach, branch[i])
			}
		case n.Kind == Ref:
			if views[n.View] == nil {
				views[n.View] = Reaches{}
			}
			isNew = views[n.View].raise(reach, n.View.Outputs()[i]) || isNew
		}
	}
	if isNew {
		r.visit(n.View.Optimized().Node, maps.Clone(views[n.View]), views)
	}

	if n.Kind == Group || n.Kind == Top && n.Limit != NoLimit {
		if len(n.Exprs) == 0 {
			return
		}
		for id, reach := range below {
			below[id] = min(reach, Aggregated)
		}
	}
	for _, in := range n.In {
		r.visit(in, below, views)
	}
}

// HasMeasure reports whether one of some columns of a tree comes from an aggregate or a window function.
func HasMeasure(n *Node, columns []*expr.Expr) bool {
	r := (&tracer{provesNothing: true}).trace(n)
	return slices.ContainsFunc(columns, func(c *expr.Expr) bool { return r.roleOf(c).isMeasure })
}
