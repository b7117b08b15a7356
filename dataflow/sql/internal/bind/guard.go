package bind

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// A guard has the conditions under which a query needs a value, as in CASE WHEN x <> 0 THEN 1 / x END. Subqueries and
// the arguments of aggregates are computed ahead of the expressions around them, so they repeat these conditions.
// Otherwise they would fail for rows that PostgreSQL passes over.

// guardOf returns the guard of a column within some expressions, or nil if they always read it. For several references
// it is the guard of the smallest part that has them all.
func (c *Catalog) guardOf(column *expr.Expr, all []*expr.Expr) (guard []*expr.Expr) {
	path, _ := pathTo(column, all)
	for ; len(path) > 1; path = path[1:] {
		e := all[path[0]]
		if cond := c.x.Reaches(e, path[1]); cond != nil {
			guard = append(guard, cond)
		}
		all = e.Args
	}
	return guard
}

// pathTo returns the indexes that lead from some expressions to the smallest part with all references to a column.
func pathTo(column *expr.Expr, all []*expr.Expr) (path []int, found bool) {
	for i, e := range all {
		rest, ok := pathTo(column, e.Args)
		if !ok && !e.Equal(column) {
			continue
		}
		if found {
			return nil, true
		}
		path, found = slices.Insert(rest, 0, i), true
	}
	return path, found
}

// guarded returns a value that is NULL, and does not fail, unless a guard holds.
func (c *Catalog) guarded(guard []*expr.Expr, e *expr.Expr) *expr.Expr {
	if !e.MayFail() {
		return e
	}
	return c.when(guard, e)
}

// filtered applies the FILTER of an aggregate to one of its arguments, and so to the subqueries in it.
func (b *block) filtered(filter, e *expr.Expr) *expr.Expr {
	read := rel.ColumnsOf(e)
	if e.MayFail() || slices.ContainsFunc(b.deferred, func(d *deferred) bool { return read[d.column.Column] }) {
		return b.when([]*expr.Expr{filter}, e)
	}
	return e
}

// guardSubquery applies a guard to the operators from n down to rows, which add a subquery to those. The subquery's own
// rows serve all outer rows, and stay as they are, except in a dependent join.
func (c *Catalog) guardSubquery(guard []*expr.Expr, n, rows *rel.Node) {
	for ; guard != nil && n != rows; n = n.In[0] {
		outer := n.In[0].Columns()
		if isDependent(n) {
			args, inner := slices.Clip(n.Exprs[:len(n.Params)]), n.Exprs[len(n.Params):]
			n.Exprs = append(args, c.when(guard, rel.And(inner...)))
		} else {
			n.Exprs = apply(n.Exprs, func(e *expr.Expr) *expr.Expr { return c.guarded(guard, e) })
		}
		n.Cond = apply(n.Cond, func(e *expr.Expr) *expr.Expr {
			switch key, inner := rel.Equality(e, outer); {
			case key != nil && key.MayFail():
				return c.x.Call(e.Op, e.At, c.when(guard, key), inner)
			case key == nil && outer.Touch(e):
				return c.guarded(guard, e)
			}
			return e
		})
	}
}
