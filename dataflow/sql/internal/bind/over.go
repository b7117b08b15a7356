package bind

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

func isRank(name string) bool { return name == "row_number" || name == "rank" || name == "dense_rank" }

// windowFuncs has the least and the most arguments of the window functions that are no aggregates.
var windowFuncs = map[string][2]int{
	"row_number": {}, "rank": {}, "dense_rank": {}, "percent_rank": {}, "cume_dist": {}, "ntile": {1, 1},
	"lag": {1, 3}, "lead": {1, 3}, "first_value": {1, 1}, "last_value": {1, 1}, "nth_value": {2, 2},
}

func isWindowFunc(name string) bool {
	_, ok := windowFuncs[name]
	return ok
}

func (b *block) namedWindow(name string, at fault.Pos) *ast.WindowDef {
	if b.windows[name] == nil {
		fault.Throw(at, "there is no window %q; define it in a WINDOW clause", name)
	}
	return b.windows[name]
}

// inherit returns a window with the clauses of the one that it refers to.
func (b *block) inherit(w *ast.WindowDef) *ast.WindowDef {
	if w.Refname == "" {
		return w
	}
	base := b.namedWindow(w.Refname, b.at(w))
	if w.PartitionClause != nil || w.OrderClause != nil && base.OrderClause != nil ||
		base.FrameOptions&frameIsGiven != 0 {
		fault.Throw(b.at(w), "the clauses of window %q cannot be overridden; write the window in full", w.Refname)
	}
	w = proto.CloneOf(w)
	w.PartitionClause, w.OrderClause = base.PartitionClause, slices.Concat(base.OrderClause, w.OrderClause)
	return w
}

// over binds a window function.
func (b *block) over(f *ast.FuncCall) *expr.Expr {
	const allows = subqueries | aggregates
	name, at, w := funcName(f), b.at(f), b.inherit(f.Over)
	if w.Name != "" {
		w = b.namedWindow(w.Name, at)
	}
	if f.AggDistinct || f.AggOrder != nil || f.AggFilter != nil && isWindowFunc(name) {
		fault.Throw(at, "%s with OVER takes only plain arguments; remove the other words", name)
	}
	bindKey := func(n *ast.Node) *expr.Expr { return b.known(b.bind(n, "OVER", allows)) }
	n := b.top(apply(w.PartitionClause, bindKey), b.order(w.OrderClause, bindKey), rel.NoLimit, at)
	switch {
	case isAggregate(name):
		c := b.call(f, allows)
		if c.Fold != nil {
			c.Order = n.Order
		}
		return b.framedCall(n, w, c)
	case !isWindowFunc(name) || len(f.Args) < windowFuncs[name][0] || len(f.Args) > windowFuncs[name][1]:
		fault.Refuse(at, fmt.Sprintf("the window function %s with %d arguments", name, len(f.Args)),
			"use an aggregate, or one of: "+strings.Join(slices.Sorted(maps.Keys(windowFuncs)), ", "))
	case isRank(name):
		n.Rank = name
		return b.later(windowCalls, n.New[0], n.Uses(), func(args []*expr.Expr) {
			n.Exprs, n.Order = args[:len(n.Exprs)], resort(n.Order, args[len(n.Exprs):])
			b.addTop(n, "row_number()")
		})
	}
	return b.windowFunc(n, w, f, b.bindAll(f.Args, name, allows))
}

// windowFunc binds a window function that is neither an aggregate nor a ranking.
func (b *block) windowFunc(like *rel.Node, w *ast.WindowDef, f *ast.FuncCall, args []*expr.Expr) *expr.Expr {
	c := &rel.Call{At: like.At, Func: aggregate.Func{Name: funcName(f), Type: row.Type{Kind: row.Float8}}}
	switch c.Name {
	case "lag", "lead":
		return b.neighbor(like, c.Name, args)
	case "first_value", "last_value":
		return b.framedCall(like, w, stepCall(c.Name, b.known(args[0]), c.At))
	case "nth_value":
		c = stepCall(c.Name, b.known(args[0]), c.At)
		c.Args, c.Extent = append(c.Args, b.x.Cast(args[1], intType, expr.Implicit)), b.extent(w, like.Order)
	case "ntile":
		c = stepCall(c.Name, expr.Const(b.constant(f.Args[0], "ntile", intType), intType, c.At), c.At)
	}
	return b.overCall(like, rel.NoFrame, c)
}

// framedCall is overCall with the frame of a window.
func (b *block) framedCall(like *rel.Node, w *ast.WindowDef, c *rel.Call) *expr.Expr {
	c.Extent = b.extent(w, like.Order)
	return b.overCall(like, b.frame(w, like.Order), c)
}

// stepCall returns a call that the steps know by its name.
func stepCall(name string, arg *expr.Expr, at fault.Pos) *rel.Call {
	return &rel.Call{At: at, Func: aggregate.Func{Name: name, Args: []*expr.Expr{arg}, Type: arg.Type}}
}

// neighbor binds lag or lead. A lag by a constant n is the first value of a frame of n+1 rows, if that is full.
func (b *block) neighbor(n *rel.Node, name string, args []*expr.Expr) *expr.Expr {
	defer expr.Involve(args...)
	value := b.known(args[0])
	args = append(args, []*expr.Expr{smallInteger(1), null(value.Type)}[len(args)-1:]...)
	offset, otherwise := b.x.Cast(args[1], intType, expr.Assignment), args[2]
	if back := offset.Value; name == "lag" && offset.Op == expr.OpConst && !back.IsNull() && back.N >= 0 {
		over := func(c *rel.Call) *expr.Expr {
			c.Extent = rel.Extent{Start: rel.Bound{Unit: rel.Rows, Offset: -back.N}, End: rel.Bound{Unit: rel.Rows}}
			return b.overCall(n, rel.Frame{IsRows: true, Before: back.N}, c)
		}
		isFull := b.x.Call(">", n.At, over(b.count(n.At)), integer(back.N))
		return b.x.Call(expr.OpCase, n.At, isFull, over(stepCall("first_value", value, n.At)), otherwise)
	}
	t := b.x.Common(name, n.At, value, otherwise)
	c := stepCall(name, b.x.Cast(value, t, expr.Implicit), n.At)
	c.Args = append(c.Args, offset, b.x.Cast(otherwise, t, expr.Implicit))
	return b.overCall(n, rel.NoFrame, c)
}

// overCall returns the column of a call with the partition and order of a node. Calls with the same window share an
// operator if they follow each other.
func (b *block) overCall(like *rel.Node, frame rel.Frame, c *rel.Call) *expr.Expr {
	column := b.column(c.Type, c.At, c.Args...)
	all, width := slices.Concat(like.Uses(), c.Inputs()), len(like.Uses())
	if c.Collects() {
		b.collectors = append(b.collectors, collector{all[:width], all[width:][:len(c.Args)]})
	}
	return b.later(windowCalls, column, all, func(args []*expr.Expr) {
		take := func(n int) (first []*expr.Expr) {
			first, args = args[:n:n], args[n:]
			return first
		}
		n := &rel.Node{Kind: rel.Over, At: c.At, Frame: frame, Exprs: take(len(like.Exprs))}
		n.Order = resort(like.Order, take(len(like.Order)))
		c.Args, c.Order = take(len(c.Args)), resort(c.Order, take(len(c.Order)))
		if c.Filter != nil {
			c.Filter = args[0]
		}
		if c.Collects() {
			c.Peers = b.peersIn(all[:width])
			b.attach(c.Peers...)
		}
		if len(n.Order) == 0 && frame == (rel.Frame{Before: rel.NoLimit}) && isAggregate(c.Name) {
			b.overPartition(n.Exprs, c, column)
			return
		}
		b.orderCall(c, n.Exprs)
		if len(n.Order) == 0 && !c.Collects() { // as for lag(x) OVER () on a sorted subquery
			c.Order = b.inherited(c.Name, c.At, n.Exprs, nil)
			c.Inherited = len(c.Order)
		}
		if o := b.node; o.Kind != rel.Over || o.Frame != frame ||
			!slices.EqualFunc(o.Exprs, n.Exprs, (*expr.Expr).Equal) ||
			!slices.EqualFunc(o.Order, n.Order, rel.Sort.Equal) ||
			slices.ContainsFunc(c.Inputs(), rel.ColumnsOf(o.New...).Touch) {
			b.add(n)
		}
		b.node.Calls, b.node.New = append(b.node.Calls, c), append(b.node.New, column)
	})
}

// overPartition adds an aggregate of whole partitions, as a join of the rows with their groups.
func (b *block) overPartition(partition []*expr.Expr, c *rel.Call, column *expr.Expr) {
	wanted := slices.Clone(b.wanted)
	for _, d := range b.deferred {
		wanted = append(wanted, d.args...)
	}
	v := &rel.View{Query: rel.Query{Node: b.node, Exprs: within(b.node, wanted)}, Refs: 2}
	b.ordering = through(b.ordering, hide(v, within(b.node, rel.Sorted(b.ordering.Sorts))))
	b.orderCall(c, partition)
	rows, keys := &rel.Node{Kind: rel.Ref, At: c.At, View: v, New: v.Outputs()}, b.columnsLike(partition)
	g := b.grouping(keys, c.At).On(rows.With(keys, partition...))
	g.Calls, g.New = []*rel.Call{c}, append(g.New, column)
	b.node = &rel.Node{Kind: rel.Join, Join: rel.Inner, At: c.At, In: []*rel.Node{rows, g}}
	for i, key := range keys {
		b.node.Cond = append(b.node.Cond, b.x.Call(expr.OpNotDistinct, c.At, partition[i], key))
	}
}
