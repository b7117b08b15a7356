package bind

import (
	"cmp"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// deferredOf returns the deferred part whose column an expression is, or nil.
func (b *block) deferredOf(e *expr.Expr) *deferred {
	for _, d := range b.deferred {
		if d.column.Column == e.Column {
			return d
		}
	}
	return nil
}

func (b *block) hasDeferred(e *expr.Expr) bool {
	return b.deferredOf(e) != nil || slices.ContainsFunc(e.Args, b.hasDeferred)
}

// operands returns the arguments of an expression, or of the deferred part that it stands for.
func (b *block) operands(e *expr.Expr) []*expr.Expr {
	if d := b.deferredOf(e); d != nil {
		return d.args
	}
	return e.Args
}

// reads returns the columns that expressions and their deferred parts read.
func (b *block) reads(all ...*expr.Expr) rel.Columns {
	columns := rel.ColumnsOf(all...)
	for _, d := range slices.Backward(b.deferred) {
		if columns[d.column.Column] {
			columns.Add(d.args...)
		}
	}
	return columns
}

// touches reports whether an expression or one of its deferred parts reads a column of a node.
func (b *block) touches(e *expr.Expr, n *rel.Node) bool {
	own := n.Columns()
	for id := range b.reads(e) {
		if own[id] {
			return true
		}
	}
	return false
}

// isOuter reports whether an expression is a column of an outer query.
func (b *block) isOuter(e *expr.Expr) bool {
	return e.Op == expr.OpColumn && !b.node.Columns().Add(b.results...)[e.Column] && b.deferredOf(e) == nil
}

// attachToSides adds the subqueries in the condition of an outer join to its inputs. A condition whose subquery needs
// both moves into the right input, which is then lateral.
func (b *block) attachToSides(n *rel.Node) {
	var kept, moved []*expr.Expr
	for _, e := range n.Cond {
		if b.attachToSide(n, e, kept) {
			kept = append(kept, e)
		} else {
			moved = append(moved, e)
		}
	}
	if moved == nil {
		return
	}
	if n.Join == rel.Full {
		fault.Refuse(moved[0].At, "a subquery on both sides of a FULL JOIN in its ON",
			"write a LEFT JOIN, and add the other rows with UNION ALL and NOT EXISTS")
	}
	b.node = n.In[1].Where(kept...)
	b.where(moved)
	n.In[1], n.Cond = b.node, nil
}

// attachToSide attaches each largest part of an expression that reads one input of a join to that, with those of the
// earlier conditions that it can compute as its guard. It reports whether no subquery is left.
func (b *block) attachToSide(n *rel.Node, e *expr.Expr, earlier []*expr.Expr) bool {
	if !b.hasDeferred(e) {
		return true
	}
	for i, side := range n.In {
		if !b.touches(e, n.In[1-i]) {
			guard, _ := rel.Split(earlier, side.Columns().Cover)
			b.node = side
			b.attach(b.when(guard, e))
			n.In[i] = b.node
			return true
		}
	}
	for i, arg := range e.Args {
		isGuarded := n.Join != rel.Full && b.hasDeferred(arg) && b.x.Reaches(e, i) != nil
		if isGuarded || !b.attachToSide(n, arg, earlier) {
			return false
		}
	}
	return e.Op != expr.OpColumn
}

// placedAggregate binds an aggregate in the innermost query whose columns it reads, which may be an outer one.
func (b *block) placedAggregate(n *ast.Node) *expr.Expr {
	var paths [][]string
	hasSubquery := false
	var visit func(m protoreflect.Message)
	visit = func(m protoreflect.Message) {
		switch n := m.Interface().(type) {
		case *ast.ColumnRef:
			paths = append(paths, names(n.Fields))
		case *ast.SelectStmt:
			hasSubquery = true
			return
		}
		for _, child := range children(m) {
			visit(child)
		}
	}
	visit(n.ProtoReflect())

	owner := b
	for o := b; o != nil && o.variables == nil && !hasSubquery; o = o.parent {
		if slices.ContainsFunc(paths, o.has) {
			owner = o
			break
		}
	}
	if owner.allows&aggregates == 0 {
		fault.Throw(b.at(n), "an aggregate cannot be in %s; compute it in a subquery in FROM",
			cmp.Or(owner.clause, "FROM"))
	}
	result := owner.aggregate(n.GetFuncCall())
	if hasSubquery {
		b.refuseOuterAggregate(b.aggregates[slices.IndexFunc(b.results, result.Equal)])
	}
	return result
}

// refuseOuterAggregate throws an error if an aggregate reads columns of outer queries, and none of this one.
func (b *block) refuseOuterAggregate(c *rel.Call) {
	read := b.reads(c.Inputs()...)
	for o := b; o != nil && o.variables == nil; o = o.parent {
		columns := slices.Concat(append(apply(o.aliases, func(a alias) []named { return a.columns }), o.columns)...)
		switch {
		case !slices.ContainsFunc(columns, func(c named) bool { return read[c.Column] }):
		case o == b:
			return
		default:
			fault.Refuse(c.At, "a subquery in an aggregate of an outer query", "compute the aggregate in FROM")
		}
	}
}

// has reports whether a reference to a column or a row finds it in the scope.
func (s scope) has(path []string) bool {
	return slices.ContainsFunc(s.aliases, func(a alias) bool { return a.name == path[0] }) ||
		len(path) == 1 && slices.ContainsFunc(s.columns, func(c named) bool { return c.name == path[0] })
}
