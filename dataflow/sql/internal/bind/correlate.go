package bind

import (
	"cmp"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// refuseFree throws an error if a tree reads a column of an outer query.
func refuseFree(n *rel.Node) {
	if free := n.Free(); free != nil {
		fault.Refuse(cmp.Or(free[0].At, n.At), "a column of an outer query in this place",
			"use it only in the WHERE of the next subquery, or write a join")
	}
}

// decorrelate takes the conditions on outer columns out of a subquery.
func (c *Catalog) decorrelate(n *rel.Node) (*rel.Node, []*expr.Expr) {
	n, cond := c.lift(n, rel.ColumnsOf(n.Free()...), true)
	refuseFree(n)
	return n, cond
}

// lift returns a tree without the conditions on outer columns that can be applied after it, and those conditions. An
// aggregate without keys loses its row for no input by that, so only the root may be one.
func (c *Catalog) lift(n *rel.Node, outer rel.Columns, isRoot bool) (_ *rel.Node, cond []*expr.Expr) {
	n = n.On(slices.Clone(n.In)...)
	passes := 0 // inputs
	switch n.Kind {
	case rel.Filter, rel.Map, rel.Expand, rel.Cross, rel.Top:
		passes = len(n.In)
	case rel.Join:
		passes = map[rel.JoinKind]int{rel.Inner: 2, rel.Left: 1, rel.Mark: 1}[n.Join]
	case rel.Group:
		if isRoot || n.Exprs != nil {
			passes = 1
		}
	}
	for i := range passes {
		var lifted []*expr.Expr
		n.In[i], lifted = c.lift(n.In[i], outer, false)
		cond = append(cond, lifted...)
	}

	switch n.Kind {
	case rel.Filter:
		lifted, rest := rel.Split(n.Cond, outer.Touch)
		return n.In[0].Where(rest...), append(cond, lifted...)
	case rel.Group, rel.Top:
		for i, e := range cond {
			switch value, key := rel.Equality(e, outer); {
			case outer.Cover(e):
			case key == nil:
				fault.Refuse(e.At,
					"a condition on an outer query that is no equality, under an aggregate or LIMIT or in a "+
						"scalar subquery,", "write a join with GROUP BY")
			case n.Kind == rel.Top:
				n.Exprs = append(slices.Clip(n.Exprs), key)
			default:
				cond[i] = c.x.Call(e.Op, e.At, value, c.addKey(n, key))
			}
		}
	}
	return n, cond
}

// isSingle reports whether a tree has one row, unless its last conditions remove it.
func isSingle(n *rel.Node) bool {
	return n.Kind == rel.Unit || n.Kind == rel.Group && n.Exprs == nil ||
		(n.Kind == rel.Map || n.Kind == rel.Filter) && isSingle(n.In[0])
}

// single adds the columns of a subquery for which isSingle is true to some rows. It returns the conditions under which
// the subquery has its row.
func (c *Catalog) single(rows, n *rel.Node) (_ *rel.Node, cond []*expr.Expr) {
	switch n.Kind {
	case rel.Unit:
		return rows, nil
	case rel.Filter:
		rows, cond = c.single(rows, n.In[0])
		return rows, append(cond, n.Cond...)
	case rel.Map:
		rows, cond = c.single(rows, n.In[0])
		return rows.With(n.New, apply(n.Exprs, func(e *expr.Expr) *expr.Expr { return c.when(cond, e) })...), cond
	}

	if isLocal(n.In[0]) {
		return rows.With(n.New, apply(n.Calls, func(call *rel.Call) *expr.Expr {
			return localAggregate(n.In[0], call)
		})...), nil
	}
	g, on := c.decorrelate(n)
	rows = &rel.Node{Kind: rel.Join, Join: rel.Inner, At: n.At, In: []*rel.Node{rows, g}, Cond: on}
	if on == nil {
		return rows, nil
	}
	rows.Join, g.New = rel.Left, slices.Clone(g.New)
	for i, call := range g.Calls {
		if call.Name == "count" { // of no rows
			found := c.column(bigintType, n.At)
			g.New[len(g.Exprs)+i] = found
			rows = rows.With(n.New[i:i+1], c.x.Call(expr.OpCoalesce, n.At, found, integer(0)))
		}
	}
	return rows, nil
}

// lateral returns an inner or left join whose right side reads columns of the left. An inner one has no condition.
func (c *Catalog) lateral(kind rel.JoinKind, left, right *rel.Node, on []*expr.Expr) *rel.Node {
	switch {
	case kind == rel.Inner && right.IsConstant():
		return right.Graft(left)
	case kind == rel.Inner && right.Kind == rel.Map:
		return right.On(c.lateral(kind, left, right.In[0], nil))
	case right.Kind == rel.Expand && right.In[0].Kind == rel.Unit && on == nil:
		n := right.On(left)
		n.Join = rel.Left
		return n
	case isSingle(right):
		if n, cond := c.single(left, right); kind == rel.Inner || cond == nil && on == nil {
			return n.Where(cond...)
		}
		fallthrough
	case right.IsConstant():
		fault.Refuse(right.At, "this LEFT JOIN LATERAL with a condition",
			"write ON true and no WHERE, and test the condition with CASE")
	}
	n, cond := c.decorrelate(right)
	return (&rel.Node{Kind: rel.Join, Join: kind, At: right.At, Cond: append(cond, on...)}).On(left, n)
}
