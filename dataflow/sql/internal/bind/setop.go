package bind

import (
	"slices"
	"strconv"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// unionAll returns the rows of two queries, in common types.
func (c *Catalog) unionAll(left, right rel.Query, at fault.Pos) rel.Query {
	if len(left.Exprs) != len(right.Exprs) {
		fault.Throw(at, "one query has %d columns and the other %d; select as many in both",
			len(left.Exprs), len(right.Exprs))
	}
	n := &rel.Node{Kind: rel.Union, At: at}
	for i, e := range left.Exprs {
		t := e.Type
		if t.Kind == row.Null || t != right.Exprs[i].Type {
			t = c.x.Common("UNION", at, e, right.Exprs[i])
		}
		n.New = append(n.New, c.column(t, at, e, right.Exprs[i]))
	}
	for _, q := range []rel.Query{left, right} {
		values := slices.Clone(q.Exprs)
		for i, column := range n.New {
			values[i] = c.castLike(values[i], column)
		}
		if q.Node.Kind == rel.Union && slices.EqualFunc(values, q.Node.New, (*expr.Expr).Equal) {
			n.In, n.Branches = append(n.In, q.Node.In...), append(n.Branches, q.Node.Branches...)
		} else {
			n.In, n.Branches = append(n.In, q.Node), append(n.Branches, values)
		}
	}
	ordering := left.Ordering.Or(right.Ordering).Lost("UNION, INTERSECT or EXCEPT")
	return rel.Query{Node: n, Exprs: slices.Clone(n.New), Names: left.Names, Ordering: ordering}
}

// castLike casts a value to the type of a column that it has in common with others.
func (c *Catalog) castLike(value, column *expr.Expr) *expr.Expr {
	defer expr.Involve(column)
	return c.x.Cast(value, column.Type, expr.Implicit)
}

// setOperation binds UNION, INTERSECT and EXCEPT. The last two count how often each side has a row.
func (b *block) setOperation(s *ast.SelectStmt) rel.Query {
	left, right, at := b.Catalog.query(b, s.Larg), b.Catalog.query(b, s.Rarg), b.at(s.Rarg)
	if left.Exprs == nil {
		fault.Refuse(at, "a set operation without columns", "select a constant")
	}
	if s.Op == ast.SetOperation_SETOP_UNION || len(left.Exprs) != len(right.Exprs) {
		q := b.unionAll(left, right, at)
		if !s.All {
			q.Node = b.grouping(q.Exprs, at).On(q.Node)
		}
		return q
	}

	width := len(left.Exprs)
	left.Exprs = append(slices.Clip(left.Exprs), rel.True, null(boolType))
	right.Exprs = append(slices.Clip(right.Exprs), null(boolType), rel.True)
	q := b.unionAll(left, right, at)
	g := b.grouping(q.Exprs[:width], at).On(q.Node)
	for _, side := range q.Exprs[width:] {
		g.Calls, g.New = append(g.Calls, b.count(at, side)), append(g.New, b.column(bigintType, at))
	}
	q.Exprs = q.Exprs[:width]
	l, r := g.New[width], g.New[width+1]
	times := b.x.Call("-", at, l, r)
	if s.Op == ast.SetOperation_SETOP_INTERSECT {
		times = b.x.Call(expr.OpCase, at, b.x.Call("<", at, l, r), l, r)
	}
	switch {
	case s.All:
		q.Node = b.expand(b.x.Set("generate_series", at, integer(1), times), at).On(g)
	case s.Op == ast.SetOperation_SETOP_INTERSECT:
		q.Node = g.Where(b.x.Call(">", at, times, integer(0)))
	default:
		q.Node = g.Where(b.x.Call("=", at, r, integer(0)))
	}
	return q
}

// expand returns the operator of a set-returning function, on no table.
func (c *Catalog) expand(s *expr.Set, at fault.Pos) *rel.Node {
	n := &rel.Node{Kind: rel.Expand, Join: rel.Inner, At: at, Set: s, Exprs: s.Args}
	for _, t := range append(slices.Clip(s.Types), bigintType) {
		n.New = append(n.New, c.column(t, at, s.Args...))
	}
	return n.On(&rel.Node{Kind: rel.Unit, At: at})
}

// set binds the call of a set-returning function.
func (b *block) set(f *ast.FuncCall, allows parts) *expr.Set {
	if f.AggDistinct || f.AggOrder != nil || f.AggFilter != nil || f.FuncVariadic {
		fault.Throw(b.at(f), "%s takes only plain arguments; remove the other words", funcName(f))
	}
	return b.x.Set(funcName(f), b.at(f), b.bindAll(f.Args, "the arguments of "+funcName(f), allows)...)
}

// setCall binds a set-returning function in the list of SELECT.
func (b *block) setCall(f *ast.FuncCall) *expr.Expr {
	n := b.expand(b.set(f, b.allows&^setCalls), b.at(f))
	if len(n.Set.Types) > 1 {
		fault.Refuse(n.At, "a set-returning function with several columns in SELECT", "call it in FROM")
	}
	return b.later(setCalls, n.New[0], slices.Clone(n.Exprs), func(args []*expr.Expr) {
		if first := b.expansion; first != nil { // the functions run side by side
			if b.node.Set != first.Set {
				fault.Refuse(n.At, "a second set-returning function with this GROUP BY", "call one in FROM")
			}
			first.Set, first.Exprs = zip(first.Set, n.Set), slices.Concat(first.Exprs, args)
			first.New = slices.Insert(slices.Clone(first.New), len(first.New)-1, n.New[0])
			b.node = first.On(b.node.In...)
			return
		}
		n.Exprs = args
		b.add(n)
		b.ordering, b.expansion = expanded(b.ordering, n), n
	})
}

// values binds VALUES as a set-returning function of all its expressions.
func (b *block) values(lists []*ast.Node) (q rel.Query) {
	at, width := b.at(lists[0]), len(lists[0].GetList().Items)
	s := &expr.Set{Name: "values", Each: func(args, out []row.Value, yield func()) {
		for values := range slices.Chunk(args, width) {
			copy(out, values)
			yield()
		}
	}}
	for _, list := range lists {
		if len(list.GetList().Items) != width || width > maxColumns {
			fault.Throw(b.at(list), "the rows of VALUES differ in length, or are too long; give each the same columns")
		}
		s.Args = append(s.Args, b.bindAll(list.GetList().Items, "VALUES", subqueries)...)
	}
	for i := range width {
		column := connector.Column{Name: "column" + strconv.Itoa(i+1)}
		q.Names = append(q.Names, column.Name)
		if i < len(b.targets) {
			column = b.targets[i]
		} else {
			rows := slices.Collect(slices.Chunk(s.Args, width))
			column.Type = b.x.Common("VALUES", at, apply(rows, func(r []*expr.Expr) *expr.Expr { return r[i] })...)
		}
		for j := i; j < len(s.Args); j += width {
			s.Args[j] = b.Assign(s.Args[j], column.Name, column.Type)
		}
		s.Types = append(s.Types, column.Type)
	}
	b.node = &rel.Node{Kind: rel.Unit, At: at}
	b.add(b.expand(s, at))
	q.Node = b.node
	q.Exprs = slices.Clone(q.Node.New[:width])
	return q
}
