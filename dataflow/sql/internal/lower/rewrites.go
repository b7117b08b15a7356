package lower

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/analytic"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// This file has the warnings of steps in which one changed input row changes many rows of a result.

// reaching returns those of some columns that have at least some reach.
func (f *Flow) reaching(least rel.Reach, columns []*expr.Expr) []*expr.Expr {
	all, _ := rel.Split(columns, func(c *expr.Expr) bool { return f.reaches[c.Column] >= least })
	return all
}

// warnOfSharedValue warns if a join gives many rows of a result a value from one row of its side i, which stands for
// many input rows. Columns has those that it takes from that side.
func (s *step) warnOfSharedValue(n *rel.Node, on joinCondition, i int, columns []*expr.Expr) {
	side, other := n.In[i], n.In[1-i]
	switch {
	case s.reaching(rel.Aggregated, columns) == nil || rel.IsUnique(other, on.keys[1-i]):
	case on.keys[i] == nil && rel.IsUnique(side, nil):
		s.g.Warn("", s.name+" gives all rows one value that changes, such as a total, so one changed row may "+
			"rewrite all rows of the result; keep that value in a view of its own, and join it when you read")
	case !rel.IsUnique(side, on.keys[i]) || !rel.HasMeasure(side, s.reaching(rel.Shown, columns)):
	case !slices.Contains(on.matchesNull, false): // as for an aggregate with OVER
		s.g.Warn("", s.name+" gives each row an aggregate of its partition, so one changed row may rewrite all rows "+
			"of its partition; if they are many, keep the aggregates in a view of their own, and join it when you read")
	default:
		s.g.Warn("", s.name+" gives each row an aggregate of its group, so one changed row may rewrite all rows of "+
			"its group; if they are many, keep the aggregates in a view of their own, and join it when you read")
	}
}

// warnOfWindow warns of the cost of a step that computes window functions for rows in any order.
func (s *step) warnOfWindow(n *rel.Node) {
	rows := "its partition"
	if len(n.Exprs) == 0 {
		rows = "the result"
	}
	for i, c := range n.Calls {
		if s.reaches[n.New[i].Column] < rel.Shown || !dependsOnFarRows(c) {
			continue
		}
		remedy := "bound its frame, or apply it when you read"
		if slices.Contains(rankings, c.Name) {
			remedy = "limit the rank with a condition such as WHERE rank <= 10, or apply it when you read"
		} else if slices.Contains(distributions, c.Name) {
			remedy = "apply it when you read"
		}
		when := "; if they are many, "
		if analytic.IsLocal(c) {
			when = "; if they are many, and changes are not near the end of the window's order, "
		}
		s.g.Warn("", s.name+" computes "+c.Name+" over a window, so one changed row may rewrite all rows of "+rows+
			when+remedy)
		return
	}
	i := slices.IndexFunc(n.Calls, func(c *rel.Call) bool { return !analytic.IsLocal(c) })
	if i >= 0 && len(n.Exprs) == 0 {
		s.g.Warn("", s.name+" computes "+n.Calls[i].Name+" over all rows whenever one changes; if they are many, add "+
			"PARTITION BY")
	} else if i = slices.IndexFunc(n.Calls, dependsOnFarRows); i >= 0 && len(n.Exprs) == 0 {
		s.g.Warn("", s.name+" computes "+n.Calls[i].Name+" again for all rows after a changed one; if they are many, "+
			"add PARTITION BY, or limit the rank with a condition such as WHERE rank <= 10")
	}
}

// The window functions that depend on the position of a row in its whole partition.
var (
	rankings      = []string{"row_number", "rank", "dense_rank"}
	distributions = []string{"percent_rank", "cume_dist", "ntile"}
)

// dependsOnFarRows reports whether the value of a window function may change with a row at any distance.
func dependsOnFarRows(c *rel.Call) bool {
	isFromStart, isToEnd := c.Extent.Start.Unit == rel.Unbounded, c.Extent.End.Unit == rel.Unbounded
	switch c.Name {
	case "lag", "lead":
		return false
	case "first_value", "nth_value":
		return isFromStart
	case "last_value":
		return isToEnd
	}
	return isFromStart || isToEnd || slices.Contains(rankings, c.Name) || slices.Contains(distributions, c.Name)
}
