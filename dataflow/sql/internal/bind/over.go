package bind

import (
	"fmt"
	"slices"
	"time"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Bits of WindowDef.FrameOptions, as PostgreSQL's parser sets them.
const (
	frameIsGiven     = 1 << 0
	frameRows        = 1 << 2
	frameGroups      = 1 << 3
	frameFromStart   = 1 << 5
	frameFromCurrent = 1 << 9
	frameToCurrent   = 1 << 10
	frameExcludes    = 7 << 15
)

func isRank(name string) bool { return name == "row_number" || name == "rank" || name == "dense_rank" }

func isOffset(name string) bool {
	return name == "lag" || name == "first_value" || name == "last_value"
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

// over binds a window function. Whether its input allows it is known only when the query is lowered.
func (b *block) over(f *ast.FuncCall) *expr.Expr {
	const allows = subqueries | aggregates
	name, at, w := funcName(f), b.at(f), b.inherit(f.Over)
	if w.Name != "" {
		w = b.namedWindow(w.Name, at)
	}
	if f.AggDistinct || f.AggOrder != nil || f.AggFilter != nil && (isRank(name) || isOffset(name)) {
		fault.Throw(at, "%s with OVER takes only plain arguments; remove the other words", name)
	}
	bindKey := func(n *ast.Node) *expr.Expr { return b.known(b.bind(n, "OVER", allows)) }
	n := b.top(apply(w.PartitionClause, bindKey), b.order(w.OrderClause, bindKey), rel.NoLimit, at)
	switch {
	case isRank(name) && f.Args == nil:
		n.Rank = name
		return b.later(windowCalls, n.New[0], n.Uses(), func(args []*expr.Expr) {
			n.Exprs, n.Order = args[:len(n.Exprs)], resort(n.Order, args[len(n.Exprs):])
			b.addTop(n, "row_number()")
		})
	case name == "lag":
		return b.lag(n, f, allows)
	case isOffset(name) && len(f.Args) == 1:
		return b.overCall(n, b.frame(w), stepCall(name, bindKey(f.Args[0]), at))
	case !isAggregate(name):
		fault.Refuse(at, fmt.Sprintf("the window function %s with %d arguments", name, len(f.Args)),
			"use row_number(), rank(), dense_rank(), lag, first_value, last_value or an aggregate")
	}
	c := b.call(f, allows)
	if c.Fold != nil {
		c.Order = n.Order
	}
	return b.overCall(n, b.frame(w), c)
}

// stepCall returns a call that the steps know by its name.
func stepCall(name string, arg *expr.Expr, at fault.Pos) *rel.Call {
	return &rel.Call{At: at, Func: aggregate.Func{Name: name, Args: []*expr.Expr{arg}, Type: arg.Type}}
}

// lag binds lag(value, n, otherwise) as the first value of a frame of n+1 rows, if that is full.
func (b *block) lag(n *rel.Node, f *ast.FuncCall, allows parts) *expr.Expr {
	args, back := b.bindAll(f.Args, "lag", allows), row.IntOf(1)
	if len(args) > 1 {
		back = b.constant(f.Args[1], "the offset of lag", row.Type{Kind: row.Int4})
	}
	if len(args) == 0 || len(args) > 3 || back.N < 0 || back.IsNull() {
		fault.Refuse(n.At, "this form of lag", "write lag(value [, offset of 0 or more [, default]])")
	}
	frame, value := rel.Frame{IsRows: true, Before: back.N}, b.known(args[0])
	otherwise := null(value.Type)
	if len(args) == 3 {
		otherwise = args[2]
	}
	isFull := b.x.Call(">", n.At, b.overCall(n, frame, b.count(n.At)), integer(back.N))
	return b.x.Call(expr.OpCase, n.At, isFull, b.overCall(n, frame, stepCall("first_value", value, n.At)), otherwise)
}

// overCall returns the column of a call with the partition and order of a node. Calls with the same window share an
// operator if they follow each other.
func (b *block) overCall(like *rel.Node, frame rel.Frame, c *rel.Call) *expr.Expr {
	column := b.column(c.Type, c.At)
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

func (b *block) frame(w *ast.WindowDef) rel.Frame {
	f := rel.Frame{IsRows: w.FrameOptions&frameRows != 0}
	switch bits := w.FrameOptions; {
	case bits&frameToCurrent == 0 || bits&(frameGroups|frameExcludes) != 0:
		fault.Refuse(b.at(w), "this frame", "use ROWS or RANGE BETWEEN ... PRECEDING AND CURRENT ROW")
	case bits&frameFromStart != 0:
		f.Before = rel.NoLimit
	case bits&frameFromCurrent != 0:
		f.Before = -1
		if f.IsRows || len(w.OrderClause) == 1 {
			f.Before = 0
		}
	case f.IsRows:
		v := b.constant(w.StartOffset, "a frame", bigintType)
		f.Before = v.N
		if v.IsNull() {
			f.Before = -1
		}
	case len(w.OrderClause) != 1:
		f.Before = -1
	default:
		f.Before = b.span(w.StartOffset, "a frame", 0)
		if _, days, _ := b.constant(w.StartOffset, "a frame", intervalType).Interval(); days != 0 &&
			b.Zone != time.UTC {
			fault.Refuse(b.at(w.StartOffset), "a frame of days under SET timezone", "give it in hours")
		}
	}
	if f.Before < 0 {
		fault.Refuse(b.at(w), "this frame", "use ROWS with 0 or more, or RANGE with the event time alone in ORDER BY")
	}
	return f
}
