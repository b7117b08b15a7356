package rel

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
)

// Checked returns a node that orders and partitions only values for which PostgreSQL's rules are known; see
// [expr.Ordered]. An order that reaches no node has no effect, so its types do not matter.
func (n *Node) Checked() *Node {
	if n.Kind == Top || n.Kind == Over || n.Kind == Dedupe || n.Kind == Window {
		expr.CheckKeys(n.Exprs...)
	}
	if n.Order == nil && n.Calls == nil {
		return n
	}
	n = n.On(n.In...)
	n.Order, n.Calls = checkedOrder(n.Order), slices.Clone(n.Calls)
	for i, c := range n.Calls {
		n.Calls[i] = c.Checked()
	}
	return n
}

// Checked is like [Node.Checked].
func (c *Call) Checked() *Call {
	c = new(*c)
	c.Order = checkedOrder(c.Order)
	if c.Distinct {
		expr.CheckKeys(c.Args...)
	}
	if c.Distinct && c.Fold != nil { // DISTINCT also sorts
		c.Args = slices.Clone(c.Args)
		for i, e := range c.Args {
			c.Args[i] = expr.Ordered(e)
		}
	}
	return c
}

func checkedOrder(order []Sort) []Sort {
	order = slices.Clone(order)
	for i, s := range order {
		order[i].Expr = expr.Ordered(s.Expr)
	}
	return order
}
