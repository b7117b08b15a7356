package bind

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A block binds one SELECT.
type block struct {
	*Catalog
	parent *block
	ctes   map[string]*cte
	scope
	node     *rel.Node          // the rows so far
	ordering rel.Ordering       // of these
	targets  []connector.Column // of INSERT, which give VALUES its types

	variables map[expr.ID]*expr.Expr // the values of the columns, in the outermost block of a function
	inputs    []*expr.Expr           // the arguments of that function
	catcher   *catcher               // the innermost of its blocks with handlers; may be nil
	isCaught  bool                   // a caller has such a block
	result    *expr.Expr             // the column of its OUT parameter; may be nil
	phrases   []phrase

	references func() map[reference]bool // the query's references that may be whole rows

	// The expression that is being bound.
	clause string
	allows parts

	aggregates   []*rel.Call
	results      []*expr.Expr // their columns
	groupingSets groupingSets
	deferred     []*deferred
	collectors   []collector
	expansion    *rel.Node    // of the set-returning function in the list of SELECT; may be nil
	wanted       []*expr.Expr // all that is computed behind the window functions
	windows      map[string]*ast.WindowDef
	isTest       map[*ast.SubLink]bool // subqueries for which NULL is equivalent to false
}

// A scope has the names that expressions see.
type scope struct {
	aliases []alias
	columns []named // those without a table's name
}

type alias struct {
	name    string
	columns []named
	key     []*expr.Expr // the primary key of a table
	value   *expr.Expr   // the only column of a function, for which its name stands

	isOptional bool       // an outer join may have no row of it
	witness    *expr.Expr // a column that is NULL only then; may be nil
}

type named struct {
	name string
	*expr.Expr
}

// parts is a set of the parts of expressions that need operators of their own.
type parts int

const (
	subqueries parts = 1 << iota
	aggregates
	windowCalls
	setCalls
)

// A deferred is a subquery, a window function or a set-returning function. An expression has its column, and its
// operators are added when that is needed.
type deferred struct {
	part   parts
	column *expr.Expr
	args   []*expr.Expr // grouping rewrites them
	add    func(args []*expr.Expr)
}

func (c *Catalog) block(parent *block) *block {
	return &block{
		Catalog: c, parent: parent, ctes: map[string]*cte{}, windows: map[string]*ast.WindowDef{},
		isTest: map[*ast.SubLink]bool{},
	}
}

// bind binds an expression of a clause.
func (b *block) bind(n *ast.Node, clause string, allows parts) *expr.Expr {
	defer func(clause string, allows parts) { b.clause, b.allows = clause, allows }(b.clause, b.allows)
	b.clause, b.allows = clause, allows
	x := b.binder(b.x.Script)
	x.Hook, x.KeepsCasts = b.hook, b.KeepsCasts
	e := x.Bind(n)
	if clause == "DEFAULT" || clause == "GENERATED" {
		refuseClock(e, clause, "compute the column in the query, or leave it to the database")
	}
	return e
}

func (b *block) bindAll(nodes []*ast.Node, clause string, allows parts) []*expr.Expr {
	return apply(nodes, func(n *ast.Node) *expr.Expr { return b.bind(n, clause, allows) })
}

// condition binds a clause, which may be missing, and returns its conjuncts.
func (b *block) condition(n *ast.Node, clause string, allows parts) []*expr.Expr {
	if n == nil {
		return nil
	}
	b.markTests(n)
	e := b.bind(n, clause, allows)
	if k := e.Type.Kind; k != row.Bool && k != row.Null {
		defer expr.Involve(e)
		fault.Throw(b.at(n), "the condition of %s is %v, not boolean; compare it with a value", clause, e.Type)
	}
	return rel.Conjuncts(b.x.Cast(e, boolType, expr.Implicit))
}

func (b *block) markTests(n *ast.Node) {
	if link := n.GetSubLink(); link != nil {
		b.isTest[link] = true
	}
	if e := n.GetBoolExpr(); e != nil && e.Boolop != ast.BoolExprType_NOT_EXPR {
		for _, a := range e.Args {
			b.markTests(a)
		}
	}
}

// constant returns the value of an expression that reads no column.
func (b *block) constant(n *ast.Node, what string, t row.Type) row.Value {
	e := b.x.Cast(b.bind(n, what, 0), t, expr.Assignment)
	if len(rel.ColumnsOf(e)) > 0 {
		fault.Refuse(b.at(n), what+" with a column", "use a constant")
	}
	refuseClock(e, what, "use a constant")
	return e.Compile(nil)(nil)
}

// hook binds the nodes that package expr leaves to the query.
func (b *block) hook(n *ast.Node) *expr.Expr {
	allow := func(p parts, what string) {
		if b.allows&p == 0 {
			fault.Throw(b.at(n), "%s cannot be in %s; compute it in a subquery in FROM", what, b.clause)
		}
	}
	switch f := n.GetFuncCall(); {
	case n.GetColumnRef() != nil:
		return b.current(b.resolve(n.GetColumnRef()))
	case n.GetParamRef() != nil:
		return b.numbered(n.GetParamRef())
	case n.GetSubLink() != nil:
		allow(subqueries, "a subquery")
		return b.remember(n, b.subquery(n.GetSubLink()))
	case isRowComparison(n.GetAExpr()):
		allow(subqueries, "a subquery")
		return b.remember(n, b.rowComparison(n.GetAExpr()))
	case n.GetGroupingFunc() != nil:
		allow(aggregates, "GROUPING")
		return b.groupingCall(n.GetGroupingFunc())
	case n.GetSqlvalueFunction() != nil:
		return b.clockKeyword(n.GetSqlvalueFunction())
	case n.GetTypeCast() != nil:
		return b.clockCast(n.GetTypeCast())
	case f == nil:
	case f.Over != nil:
		allow(windowCalls, "a window function")
		return b.over(f)
	case b.Funcs[funcName(f)].Call != nil:
	case b.isDefined(f):
		return b.inline(n)
	case isClockCall(f):
		return b.clockCall(f)
	case isAggregate(funcName(f)):
		return b.placedAggregate(n)
	case expr.IsSet(funcName(f)):
		if e := b.recall(n); e != nil && slices.Contains([]string{"GROUP BY", "ORDER BY", "DISTINCT ON"}, b.clause) {
			return e
		}
		allow(setCalls, "a set-returning function")
		return b.remember(n, b.setCall(f))
	case timeFuncs[funcName(f)] != "":
		fault.Throw(b.at(n), "%s belongs in FROM; write %s", funcName(f), timeFuncs[funcName(f)])
	case isWindowFunc(funcName(f)):
		fault.Throw(b.at(n), "%s is a window function; add OVER (ORDER BY ...)", funcName(f))
	}
	return nil
}

func funcName(f *ast.FuncCall) string {
	return strings.TrimPrefix(strings.Join(names(f.Funcname), "."), "pg_catalog.")
}

// later returns the column of a deferred part.
func (b *block) later(p parts, column *expr.Expr, args []*expr.Expr, add func(args []*expr.Expr)) *expr.Expr {
	if b.deferred = append(b.deferred, &deferred{p, column, args, add}); len(b.deferred) > maxDepth {
		fault.Throw(column.At, "the query has more than %d subqueries and window functions; use joins", maxDepth)
	}
	return column
}

// attach adds the operators of the deferred parts of expressions.
func (b *block) attach(all ...*expr.Expr) { b.attachSome(rel.ColumnsOf(all...), all) }

// attachSome is attach for the parts with some columns.
func (b *block) attachSome(needed rel.Columns, all []*expr.Expr) {
	for _, d := range b.deferred {
		add := d.add
		if add == nil || !needed[d.column.Column] {
			continue
		}
		d.add = nil
		var guard []*expr.Expr
		if d.part == subqueries {
			guard = b.guardOf(d.column, all)
			b.attachSome(rel.ColumnsOf(guard...), all)
		}
		b.attach(apply(d.args, func(e *expr.Expr) *expr.Expr { return b.when(guard, e) })...)
		rows := b.node
		add(d.args)
		b.guardSubquery(guard, b.node, rows)
	}
}

// where keeps the rows for which conditions are true.
func (b *block) where(cond []*expr.Expr) {
	b.attach(cond...)
	b.node = b.node.Where(cond...)
}

// add adds an operator.
func (b *block) add(n *rel.Node) {
	b.attach(n.Uses()...)
	b.node = n.On(b.node)
}
