package bind

import (
	"fmt"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// inherited returns the elements by which the order of the block's rows extends an operator's own order, within
// partitions. If the own order is no prefix, there are none: PostgreSQL sorts again, and keeps no order of ties.
func (b *block) inherited(what string, at fault.Pos, partition []*expr.Expr, own []rel.Sort) []rel.Sort {
	o := b.ordering
	mayBeLocal := b.aggregates != nil && isLocal(b.node) // such an aggregate preserves the order
	if !o.Exists() && len(own) == 0 && !mayBeLocal && b.knowsAllOrders() {
		return b.ordinals(b.node)
	}
	var none rel.Dependencies
	rest, own := none.Reduce(partition, o.Sorts), none.Reduce(partition, own)
	if !o.Exists() || len(own) > len(rest) || !slices.EqualFunc(own, rest[:len(own)], rel.Sort.Equal) {
		return nil
	}
	rest = rest[len(own):]
	b.markUsed(o)
	if o.LostIn == "" && (len(rest) == 0 || b.IsFormer()) {
		return nil
	}

	_, outer := rel.Split(rel.Sorted(rest), b.node.Columns().Cover)
	if outer != nil && !mayBeLocal && !b.knowsAllOrders() {
		o = o.Lost("a subquery that sorts by a column of an outer query")
	}
	if !b.canFollow(o, what, at) {
		return nil
	}
	return rest
}

func (c *Catalog) markUsed(o rel.Ordering) {
	c.unusedOrders = slices.DeleteFunc(c.unusedOrders, func(p fault.Pos) bool { return p == o.At })
}

// canFollow reports whether an operator can sort by an ordering, and warns if not.
func (c *Catalog) canFollow(o rel.Ordering, what string, at fault.Pos) bool {
	if slices.ContainsFunc(o.Views, func(v *rel.View) bool { return !v.Reveal() }) {
		o = o.Lost("an earlier query that does not select its columns")
	}
	if o.LostIn != "" {
		c.Warn(at, fmt.Sprintf("%s does not follow the ORDER BY at %v, because that order is lost in %s; give %[1]s "+
			"its own ORDER BY", what, o.At.Position(), o.LostIn))
	}
	return o.LostIn == ""
}

// orderOf returns the order of a query's rows for an operator without ORDER BY.
func (c *Catalog) orderOf(q rel.Query, what string, at fault.Pos) []rel.Sort {
	c.markUsed(q.Ordering)
	if !c.canFollow(q.Ordering, what, at) {
		return nil
	}
	return slices.Concat(q.Ordering.Sorts, c.ordinals(q.Node))
}

// ordinals returns the order that PostgreSQL gives to some rows without ORDER BY, and on which queries rely: that of
// the branches of UNION ALL, and of set-returning functions on one row. For other rows it returns nil.
func (c *Catalog) ordinals(n *rel.Node) (order []rel.Sort) {
	for ; !isSingle(n); n = n.In[0] {
		switch n.Kind {
		case rel.Union:
			return []rel.Sort{{Expr: c.branchNumber(n)}}
		case rel.Expand:
			order = slices.Insert(order, 0, rel.Sort{Expr: n.New[len(n.New)-1]})
		case rel.Filter, rel.Map, rel.Join, rel.Top:
		default:
			return nil
		}
	}
	return order
}

// branchNumber returns a column that numbers the inputs of a Union, which it adds unless it is the last.
func (c *Catalog) branchNumber(n *rel.Node) *expr.Expr {
	isNumbered, branches := true, slices.Clone(n.Branches)
	for i, values := range branches {
		isNumbered = isNumbered && values[len(values)-1].Equal(integer(int64(i)))
		branches[i] = append(slices.Clip(values), integer(int64(i)))
	}
	if !isNumbered {
		n.New, n.Branches = append(slices.Clip(n.New), c.column(bigintType, n.At)), branches
	}
	return n.New[len(n.New)-1]
}

// withOrdinals returns a Group whose calls collect their rows by ordinals, unless they have an order.
func (c *Catalog) withOrdinals(g *rel.Node) *rel.Node {
	g = g.On(g.In...)
	g.Calls = apply(g.Calls, func(call *rel.Call) *rel.Call {
		if call.Collects() && len(call.Order) == 0 {
			call = new(*call)
			call.Order = c.ordinals(g.In[0])
		}
		return call
	})
	return g
}

// knowsAllOrders reports whether the block's rows can be sorted by ordinals and by outer columns. Planner 1 does that
// only in functions and dependent joins.
func (b *block) knowsAllOrders() bool {
	if b.Planner.Version > 1 || b.outermost().variables != nil {
		return true
	}
	_, _, ok := b.decorrelate(b.node)
	return !ok
}

// orderCall gives the order of the block's rows to an aggregate that shows it.
func (b *block) orderCall(c *rel.Call, partition []*expr.Expr) {
	if c.Collects() {
		more := b.inherited(c.Name, c.At, partition, c.Order)
		c.Order, c.Inherited = slices.Concat(c.Order, more), len(more)
	}
}

// addTop adds a ranking. If that tells peers apart, it gets the order of the block's rows.
func (b *block) addTop(n *rel.Node, what string) {
	if n.Rank == "row_number" {
		more := b.inherited(what, n.At, n.Exprs, n.Order)
		n.Order, n.Inherited = slices.Concat(n.Order, more), len(more)
	}
	b.add(n)
}

// sortBy makes the ORDER BY of a statement, if it has one, the order of the block's rows.
func (b *block) sortBy(s *ast.SelectStmt, order []rel.Sort) {
	if order == nil {
		return
	}
	have := b.ordering.Sorts
	if len(have) <= len(order) || !slices.EqualFunc(order, have[:len(order)], rel.Sort.Equal) {
		b.ordering = rel.Ordering{Sorts: order}
		n, sorted := b.expansion, rel.ColumnsOf(rel.Sorted(order)...)
		if n != nil && s.DistinctClause == nil && !slices.ContainsFunc(n.New, sorted.Touch) {
			b.ordering = expanded(b.ordering, n)
		}
	}
	b.ordering.At = b.at(s.SortClause[0])
}

// warnOfUnusedOrders warns of each ORDER BY that nothing has depended on.
func (c *Catalog) warnOfUnusedOrders() {
	for _, at := range c.unusedOrders {
		c.Warn(at, "ORDER BY without LIMIT has no effect, because results have no order; sort them where they are read")
	}
	c.unusedOrders = nil
}

// hide gives a view hidden columns for the expressions that its output lacks, and returns the view.
func hide(v *rel.View, all []*expr.Expr) *rel.View {
	for _, e := range all {
		if !slices.ContainsFunc(v.Outputs(), e.Equal) {
			v.Hidden = append(v.Hidden, e)
		}
	}
	return v
}

// through returns an ordering that has passed a view.
func through(o rel.Ordering, v *rel.View) rel.Ordering {
	if v.Hidden != nil {
		o.Views = append(slices.Clip(o.Views), v)
	}
	return o
}

// renamed returns an ordering with columns in place of the elements that they are computed by.
func renamed(o rel.Ordering, values, columns []*expr.Expr) rel.Ordering {
	o.Sorts = resort(o.Sorts, apply(o.Sorts, func(s rel.Sort) *expr.Expr {
		if i := slices.IndexFunc(values, s.Expr.Equal); i >= 0 {
			return columns[i]
		}
		return s.Expr
	}))
	return o
}

// upToKey returns an ordering without the elements behind a unique key.
func upToKey(o rel.Ordering, key []*expr.Expr) rel.Ordering {
	if found := positions(key, rel.Sorted(o.Sorts)); found != nil {
		o.Sorts = o.Sorts[:slices.Max(found)+1]
	}
	return o
}

// expanded returns the ordering behind a set-returning function, whose rows follow each other.
func expanded(o rel.Ordering, n *rel.Node) rel.Ordering {
	if o.Sorts != nil {
		o.Sorts = append(slices.Clip(o.Sorts), rel.Sort{Expr: n.New[len(n.New)-1]})
	}
	return o
}

// joined returns the ordering of an inner or left join. It keeps the left order if the right side is a single row
// or a function of the left row. Otherwise the order depends on PostgreSQL's plan.
func joined(left, right item) rel.Ordering {
	switch n := right.node; {
	case isSingle(n):
		return left.ordering
	case n.Kind == rel.Expand && n.In[0].Kind == rel.Unit && isLocal(n) && !right.ordering.Exists():
		return expanded(left.ordering, n)
	}
	return left.ordering.Or(right.ordering).Lost("a join")
}

// A collector is an aggregate with OVER whose result shows the order of its rows. Its slices are parts of the arguments
// of its deferred, so grouping rewrites them.
type collector struct {
	window []*expr.Expr // the partition and the order
	args   []*expr.Expr
}

// peersIn returns the arguments of all collectors with a window, if there are several.
func (b *block) peersIn(window []*expr.Expr) []*expr.Expr {
	var all [][]*expr.Expr
	for _, c := range b.collectors {
		if areSameSet(c.window, window) {
			all = append(all, c.args)
		}
	}
	if len(all) < 2 || b.IsFormer() {
		return nil
	}
	return slices.Concat(all...)
}

func areSameSet(a, b []*expr.Expr) bool {
	return len(positions(a, b)) == len(a) && len(positions(b, a)) == len(b)
}
