package bind

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// A dependent join computes its right input for each left row. The binder makes one where it cannot lift a subquery's
// conditions into an ordinary join, and unnests them all at the end of the statement, as in Neumann and Kemper,
// "Unnesting Arbitrary Queries": the right input is computed once for all distinct outer values, its [domain], and is
// joined back by these values.
//
// A dependent join goes before those in its subquery, so each domain has only values that occur. The left input has
// two readers, and so becomes a view. A view gets no conditions from its readers and stores all its columns, so the
// conditions and the needed columns are passed down to it here.

// dependent returns a join whose right input reads outer columns.
func dependent(kind rel.JoinKind, left, right *rel.Node, on []*expr.Expr) *rel.Node {
	outer := rel.Unique(right.Free())
	n := &rel.Node{Kind: rel.Join, Join: kind, At: right.At, Cond: on, Params: outer, Exprs: outer}
	return n.On(left, right)
}

func isDependent(n *rel.Node) bool { return n.Params != nil }

// An unnester replaces the dependent joins of one statement.
type unnester struct {
	*Catalog
	isDone map[*rel.View]bool
}

// unnested returns an outermost query without dependent joins.
func (c *Catalog) unnested(q rel.Query) rel.Query {
	u := &unnester{c, map[*rel.View]bool{}}
	q.Node = u.unnest(q.Node, nil, slices.Concat(q.Exprs, rel.Sorted(q.Ordering.Sorts)))
	return q
}

// unnestViews unnests the views of the statement that a tree refers to, in place.
func (u *unnester) unnestViews(n *rel.Node) {
	if v := n.View; v != nil && v.Name == "" && !u.isDone[v] {
		u.isDone[v] = true
		v.Node = u.unnest(v.Node, nil, v.Outputs())
	}
	for _, in := range n.In {
		u.unnestViews(in)
	}
}

// unnest returns the rows of a tree for which some conditions are true, with the columns that the needed expressions
// read. The tree reads no outer columns.
func (u *unnester) unnest(n *rel.Node, cond, needed []*expr.Expr) *rel.Node {
	switch {
	case !n.Has(isDependent):
		u.unnestViews(n)
		return n.Where(cond...)
	case n.Kind == rel.Filter:
		return u.unnest(n.In[0], slices.Concat(n.Cond, cond), needed)
	}

	n = n.On(slices.Clone(n.In)...)
	below := make([][]*expr.Expr, len(n.In))
	for i := range filterable(n) {
		below[i], cond = rel.Split(cond, n.In[i].Columns().Cover)
	}
	needed = slices.Concat(needed, cond)
	if n.Kind == rel.Map {
		columns := n.New
		n.New, _ = rel.Split(columns, rel.ColumnsOf(needed...).Touch)
		n.Exprs = substituted(n.New, columns, n.Exprs)
	}
	needed = append(needed, n.Uses()...)
	for i := range n.In {
		if i == 1 && isDependent(n) {
			u.joinBack(n, needed)
			needed = append(needed, n.Cond...)
		}
		n.In[i] = u.unnest(n.In[i], below[i], within(n.In[i], needed))
	}
	return n.Where(cond...)
}

// filterable returns how many of a node's first inputs can be filtered before it as well as after it.
func filterable(n *rel.Node) int {
	switch n.Kind {
	case rel.Filter, rel.Map, rel.Expand, rel.Cross:
		return len(n.In)
	case rel.Join:
		return map[rel.JoinKind]int{rel.Inner: 2, rel.Left: 1, rel.Mark: 1}[n.Join]
	}
	return 0
}

// joinBack makes an ordinary join of a dependent one whose left input is unnested.
func (u *unnester) joinBack(n *rel.Node, needed []*expr.Expr) {
	left := u.share(n.In[0], within(n.In[0], needed))
	left.Refs = 2
	rows := &rel.Node{Kind: rel.Ref, At: n.At, View: left, New: left.Exprs}
	args, guard := n.Exprs[:len(n.Params)], n.Exprs[len(n.Params):]

	d, values := u.domainOf(rows.Where(guard...), n.Params, args)
	right, columns := d.push(n.In[1])
	n.In[0], n.In[1], n.Cond = rows, right, slices.Concat(d.equal(values, columns), n.Cond)
	n.Params, n.Exprs = nil, nil
}

// share returns a view of an unnested tree.
func (u *unnester) share(n *rel.Node, output []*expr.Expr) *rel.View {
	v := &rel.View{Query: rel.Query{Node: n, Exprs: output}, IsSettled: true}
	u.isDone[v] = true
	return v
}

// substituted applies [rel.Substitute] to several expressions.
func substituted(all, columns, values []*expr.Expr) []*expr.Expr {
	return apply(all, func(e *expr.Expr) *expr.Expr { return rel.Substitute(e, columns, values) })
}
