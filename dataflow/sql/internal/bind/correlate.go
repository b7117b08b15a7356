package bind

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// decorrelate takes the conditions on outer columns out of a subquery, and reports whether it then reads none.
// Otherwise the subquery needs a dependent join.
func (c *Catalog) decorrelate(n *rel.Node) (_ *rel.Node, cond []*expr.Expr, ok bool) {
	n, cond = c.lift(n, rel.ColumnsOf(n.Free()...), true)
	return n, cond, n.Free() == nil
}

// lift returns a tree without the conditions on outer columns that can be applied after it, and those conditions. An
// aggregate without keys loses its row for no input by that, so only the root may be one.
func (c *Catalog) lift(n *rel.Node, outer rel.Columns, isRoot bool) (_ *rel.Node, cond []*expr.Expr) {
	original := n
	n = n.On(slices.Clone(n.In)...)
	passes := filterable(n)
	switch {
	case isDependent(n): // its domain would have the rows that the conditions remove
		passes = 0
	case n.Kind == rel.Top, n.Kind == rel.Group && (isRoot || n.Exprs != nil):
		passes = 1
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
			case key == nil, isMasked(n, key):
				return original, nil
			case n.Kind == rel.Top:
				n.Exprs = append(slices.Clip(n.Exprs), key)
			default:
				cond[i] = c.x.Call(e.Op, e.At, value, c.addKey(n, key))
			}
		}
	}
	return n, cond
}

// isMasked reports whether a Group has other values in a column than its input, as grouping sets do.
func isMasked(n *rel.Node, column *expr.Expr) bool {
	return slices.ContainsFunc(n.New, column.Equal) && !slices.ContainsFunc(n.Exprs, column.Equal)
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
	g, on, ok := c.decorrelate(n)
	if !ok {
		g = n.On(n.In...)
		c.addKey(g, rel.True) // which saves the join that would make the empty groups
		return c.orEmptyGroup(dependent(rel.Left, rows, g, nil)), nil
	}
	rows = &rel.Node{Kind: rel.Join, Join: rel.Inner, At: n.At, In: []*rel.Node{rows, g}, Cond: on}
	if on == nil {
		return rows, nil
	}
	rows.Join = rel.Left
	return c.orEmptyGroup(rows), nil
}

// orEmptyGroup returns a left join with a Group, in which a row without a match has the aggregates of no rows. It
// changes the Group.
func (c *Catalog) orEmptyGroup(join *rel.Node) *rel.Node {
	rows, g := join, join.In[1]
	results := g.New[len(g.Exprs):]
	g.New = slices.Clone(g.New)
	for i, call := range g.Calls {
		if call.Name == "count" || call.Name == "regr_count" {
			found := c.column(bigintType, g.At)
			g.New[len(g.Exprs)+i] = found
			rows = rows.With(results[i:i+1], c.x.Call(expr.OpCoalesce, g.At, found, integer(0)))
		}
	}
	return rows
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
		return dependent(kind, left, right, on)
	case right.IsConstant():
		return dependent(kind, left, right, on)
	}
	if n, cond, ok := c.decorrelate(right); ok {
		return (&rel.Node{Kind: rel.Join, Join: kind, At: right.At, Cond: append(cond, on...)}).On(left, n)
	}
	if kind == rel.Inner && isGraftable(right, rel.Filter, rel.Map, rel.Expand, rel.Join) {
		return grafted(right, left)
	}
	return dependent(kind, left, right, on)
}

// isGraftable reports whether a tree applies operators of some kinds to one empty row, and could apply them to each of
// the outer rows instead.
func isGraftable(n *rel.Node, kinds ...rel.Kind) bool {
	if n.Kind == rel.Join && (n.Join == rel.Full || !isDependent(n) && n.In[1].Free() != nil) {
		return false
	}
	return n.Kind == rel.Unit || slices.Contains(kinds, n.Kind) && isGraftable(n.In[0], kinds...)
}

// grafted returns the operators of a graftable tree on other rows.
func grafted(n, rows *rel.Node) *rel.Node {
	if n.Kind == rel.Unit {
		return rows
	}
	return n.On(append([]*rel.Node{grafted(n.In[0], rows)}, n.In[1:]...)...)
}
