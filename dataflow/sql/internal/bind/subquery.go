package bind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// subquery returns the column of a subquery in an expression.
func (b *block) subquery(link *ast.SubLink) *expr.Expr {
	at, kind := b.at(link), link.SubLinkType
	tested := []*ast.Node{link.Testexpr}
	if list := link.Testexpr.GetRowExpr(); list != nil {
		tested = list.Args
	}
	q := b.typed(b.Catalog.query(b, link.Subselect.GetSelectStmt()))
	if kind == ast.SubLinkType_EXISTS_SUBLINK {
		q.Exprs = nil
	} else if len(q.Exprs) != len(tested) {
		fault.Throw(at, "the subquery has %d columns; select %d", len(q.Exprs), len(tested))
	}
	column, free := b.column(boolType, at), b.computed(q).Node.Free()
	define := func(e *expr.Expr) { b.node = b.node.With([]*expr.Expr{column}, e) }

	switch kind {
	case ast.SubLinkType_EXISTS_SUBLINK:
		return b.later(subqueries, column, free, func([]*expr.Expr) { define(b.any(q.Node, rel.True, true, at)) })
	case ast.SubLinkType_EXPR_SUBLINK:
		column = b.column(q.Exprs[0].Type, at, q.Exprs[0])
		return b.scalar(q, column, free)
	case ast.SubLinkType_ARRAY_SUBLINK:
		return b.arrayOf(q, at)
	}

	op, isAll := cmp.Or(strings.Join(names(link.OperName), "."), "="), kind == ast.SubLinkType_ALL_SUBLINK
	negates := isAll // x op ALL is NOT (NOT x op ANY)
	if isAll && op == "<>" {
		op, negates = "=", false
	}
	b.later(subqueries, column, append(b.bindAll(tested, b.clause, b.allows), free...), func(args []*expr.Expr) {
		test := b.compare(op, at, args[:len(tested)], q.Exprs)
		if negates {
			test = b.x.Call(expr.OpNot, at, test)
		}
		define(b.any(q.Node, test, b.isTest[link] && !isAll, at))
	})
	if isAll {
		return b.x.Call(expr.OpNot, at, column)
	}
	return column
}

// compare applies an operator to two values, or to the fields of two rows.
func (c *Catalog) compare(op string, at fault.Pos, left, right []*expr.Expr) *expr.Expr {
	if len(left) == 1 && len(right) == 1 {
		return c.x.Cast(c.x.Call(op, at, left[0], right[0]), boolType, expr.Implicit)
	}
	return c.x.CompareRows(op, at, left, right)
}

// isRowComparison reports whether an expression has the form (a, b) < (SELECT ...).
func isRowComparison(e *ast.A_Expr) bool {
	return e.GetKind() == ast.A_Expr_Kind_AEXPR_OP && len(e.Lexpr.GetRowExpr().GetArgs()) > 0 &&
		e.Rexpr.GetSubLink().GetSubLinkType() == ast.SubLinkType_EXPR_SUBLINK
}

// rowComparison binds such an expression as a scalar subquery that selects the comparison.
func (b *block) rowComparison(e *ast.A_Expr) *expr.Expr {
	at, fields := b.at(e), b.bindAll(e.Lexpr.GetRowExpr().Args, b.clause, b.allows)
	q := b.typed(b.Catalog.query(b, e.Rexpr.GetSubLink().Subselect.GetSelectStmt()))
	q.Exprs = []*expr.Expr{b.compare(strings.Join(names(e.Name), "."), at, fields, q.Exprs)}
	return b.scalar(q, b.column(boolType, at), b.computed(q).Node.Free())
}

// arrayOf binds ARRAY(subquery).
func (b *block) arrayOf(q rel.Query, at fault.Pos) *expr.Expr {
	call := &rel.Call{Func: *aggregate.Bind(b.x, "array_agg", at, q.Exprs), At: at, Order: b.orderOf(q, "ARRAY", at)}
	g := &rel.Node{Kind: rel.Group, At: at, Calls: []*rel.Call{call}, New: []*expr.Expr{b.column(call.Type, at)}}
	value := b.x.Call(expr.OpCoalesce, at, g.New[0], expr.Const(row.Value{Kind: row.Array}, call.Type, at))
	q = rel.Query{Node: g.On(q.Node), Exprs: []*expr.Expr{value}}
	return b.scalar(q, b.column(value.Type, at, call.Args...), q.Node.Free())
}

// isFirstRow reports whether a tree ends with LIMIT 1.
func isFirstRow(n *rel.Node) bool {
	return n.Kind == rel.Top && len(n.Exprs) == 0 && n.Rank == "row_number" && n.Limit-n.Offset <= 1
}

// scalar returns the value of a subquery that must have at most one row.
func (b *block) scalar(q rel.Query, column *expr.Expr, free []*expr.Expr) *expr.Expr {
	at, value := column.At, q.Exprs[0]
	mayShorten := b.Planner.Version > 1 || b.outermost().variables != nil
	switch {
	case mayShorten && q.Node.Kind == rel.Unit: // as a plain expression, it can be in the key of a join
		return value
	case mayShorten && isFirstRow(q.Node):
		return b.later(subqueries, column, free, func([]*expr.Expr) {
			found := []*expr.Expr{b.column(boolType, at)}
			n := b.lateral(rel.Left, b.node, q.Node.With(found, rel.True), nil)
			b.node = n.With([]*expr.Expr{column}, b.when(found, value))
		})
	case isSingle(q.Node):
		return b.later(subqueries, column, free, func([]*expr.Expr) {
			n, cond := b.single(b.node, q.Node)
			b.node = n.With([]*expr.Expr{column}, b.when(cond, value))
		})
	}

	// With one row, the minimum of each column is its value.
	count, inner := b.column(bigintType, at), within(q.Node, q.Exprs)
	g := &rel.Node{Kind: rel.Group, At: at, New: append(b.columnsLike(inner), count)}
	for _, e := range inner {
		least := stepCall("min", e, at)
		least.IsOnly = true
		least.Extreme, g.Calls = -1, append(g.Calls, least)
	}
	g.Calls = append(g.Calls, b.count(at))
	b.later(subqueries, column, free, func([]*expr.Expr) {
		n, _ := b.single(b.node, g.On(q.Node))
		isOne := []*expr.Expr{b.x.Call("=", at, count, integer(1))}
		b.node = n.With([]*expr.Expr{column}, b.when(isOne, rel.Substitute(value, inner, g.New)))
	})
	return expr.Custom("only", value.Type, at, func(args []expr.Eval) expr.Eval {
		return func(values []row.Value) row.Value {
			if n := args[1](values).N; n > 1 {
				fault.Throw(at, "the subquery has %d rows in place of one; add an aggregate, or ORDER BY with LIMIT 1",
					n)
			}
			return args[0](values)
		}
	}, column, count)
}

// when returns a value that is NULL unless all conditions are true.
func (c *Catalog) when(cond []*expr.Expr, value *expr.Expr) *expr.Expr {
	if cond == nil {
		return value
	}
	return c.x.Call(expr.OpCase, value.At, rel.And(cond...), value, null(value.Type))
}

// any returns whether a test is true for a row of a subquery. If it is not, but NULL for a row, the result is NULL,
// unless isTwoValued is set.
func (b *block) any(n *rel.Node, test *expr.Expr, isTwoValued bool, at fault.Pos) *expr.Expr {
	no := expr.Const(row.BoolOf(false), boolType, at)
	var cond []*expr.Expr
	if isSingle(n) {
		b.node, cond = b.single(b.node, n)
		return b.x.Call(expr.OpCase, at, rel.And(cond...), test, no)
	}
	isNull := func(e *expr.Expr) *expr.Expr { return b.x.Call(expr.OpIsNull, at, e) }
	if isLocal(n) {
		some := func(cond *expr.Expr) *expr.Expr {
			return b.x.Call(">", at, localAggregate(n.Where(cond), b.count(at)), integer(0))
		}
		if isTwoValued {
			return some(test)
		}
		return b.x.Call(expr.OpCase, at, some(test), rel.True, some(isNull(test)), null(boolType), no)
	}
	switch rows, cond, ok := b.decorrelate(n); {
	case ok && isTwoValued:
		return b.mark(rows, append(cond, rel.Conjuncts(test)...), at)
	case ok:
		return b.markOrNull(rows, cond, test, at)
	case isTwoValued:
		b.node = dependent(rel.Mark, b.node, n, rel.Conjuncts(test))
		b.node.New = []*expr.Expr{b.column(boolType, at)}
		return b.node.New[0]
	}

	g := &rel.Node{Kind: rel.Group, At: at}
	for _, e := range []*expr.Expr{test, isNull(test)} {
		g.Calls = append(g.Calls, &rel.Call{Func: *aggregate.Bind(b.x, "bool_or", at, []*expr.Expr{e}), At: at})
		g.New = append(g.New, b.column(boolType, at))
	}
	b.node, _ = b.single(b.node, g.On(n))
	return b.x.Call(expr.OpCase, at, g.New[0], rel.True, g.New[1], null(boolType), no)
}

// markOrNull is any with three values, for the rows of a decorrelated subquery that meet some conditions.
func (b *block) markOrNull(n *rel.Node, cond []*expr.Expr, test *expr.Expr, at fault.Pos) *expr.Expr {
	no := expr.Const(row.BoolOf(false), boolType, at)
	isNull := func(e *expr.Expr) *expr.Expr { return b.x.Call(expr.OpIsNull, at, e) }

	// A comparison is NULL if a side is. So for that question the subquery has two different rows at most.
	unknown, compared := isNull(test), test
	if test.Op == expr.OpNot {
		compared = test.Args[0]
	}
	if inner, op, outer := rel.Comparison(compared, n.Columns()); op != "" {
		column := b.column(boolType, at)
		n, unknown = n.With([]*expr.Expr{column}, isNull(inner)), b.x.Call(expr.OpOr, at, column, isNull(outer))
	}
	v := &rel.View{Query: rel.Query{Node: n, Exprs: within(n, append(slices.Clip(cond), test, unknown))}}
	use := func(last ...*expr.Expr) (*rel.Node, []*expr.Expr) {
		q := b.refer(v, at)
		return q.Node, apply(slices.Concat(cond, last), func(e *expr.Expr) *expr.Expr {
			return rel.Substitute(e, v.Exprs, q.Exprs)
		})
	}
	rows, all := use(rel.Conjuncts(test)...)
	found := b.mark(rows, all, at)
	rows, all = use(unknown)
	if keys := within(rows, all); keys != nil {
		rows = b.grouping(keys, at).On(rows)
	}
	return b.x.Call(expr.OpCase, at, found, rel.True, b.mark(rows, all, at), null(boolType), no)
}

// within returns the columns of a node that expressions read.
func within(n *rel.Node, all []*expr.Expr) (columns []*expr.Expr) {
	own := n.Columns()
	for _, e := range all {
		e.Walk(func(e *expr.Expr) {
			if e.Op == expr.OpColumn && own[e.Column] {
				columns, own[e.Column] = append(columns, e), false
			}
		})
	}
	return columns
}

// mark returns a column that says whether a row of n meets some conditions.
func (b *block) mark(n *rel.Node, cond []*expr.Expr, at fault.Pos) *expr.Expr {
	columns := []*expr.Expr{b.column(boolType, at)}
	b.node = &rel.Node{Kind: rel.Join, Join: rel.Mark, At: at, In: []*rel.Node{b.node, n}, Cond: cond, New: columns}
	return columns[0]
}
