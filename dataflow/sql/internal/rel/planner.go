package rel

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// NewestPlanner is the highest version of the planner.
const NewestPlanner = 3

// A Planner optimizes the queries of a flow.
//
// The rules of planner 2 rewrite only trees that read nothing but stored tables. Their steps can be filled again when a
// change of the script leads to another plan, and do not depend on event time.
type Planner struct {
	// Version is the value of SET planner.
	Version int
	// Sinks has all sinks of the flow, or is nil if more may follow.
	Sinks []*Sink
	// NewColumn returns a column that no query has.
	NewColumn func(row.Kind) *expr.Expr

	isStored map[*View]bool
	pinned   map[*View]bool // see isPinned; nil until it is known
	isTrial  bool           // prune leaves sources and other views as they are
}

// rewrites reports whether the rules of planner 2 apply to a tree.
func (p *Planner) rewrites(n *Node) bool { return p.Version >= 2 && !n.Has(p.isStream) }

// isStream reports whether a node brings in rows that no table stores.
func (p *Planner) isStream(n *Node) bool {
	switch n.Kind {
	case Scan:
		return n.Source.Key == nil && !connector.HasBags(n.Source.Connector)
	case Ref:
		if p.isStored == nil {
			p.isStored = map[*View]bool{}
		}
		if _, ok := p.isStored[n.View]; !ok {
			p.isStored[n.View] = p.rewrites(n.View.Node)
		}
		return !p.isStored[n.View]
	}
	return false
}

// inlines reports whether a view becomes a part of its only reader, and so stores only the columns in use. A view that
// is written as a table does not, so that its steps stay when it gets another reader.
func (p *Planner) inlines(v *View) bool {
	return v.Refs == 1 && p.Sinks != nil && !p.isWritten(v) && p.rewrites(v.Node) && !p.isPinned(v)
}

// isPinned reports whether a view must keep its steps when it gets another reader or loses one, because a query behind
// it could not be filled again: one that also reads a stream, or appends its changes.
func (p *Planner) isPinned(v *View) bool {
	if p.pinned == nil && p.Version >= 3 {
		p.pinned = map[*View]bool{}
		for _, s := range p.Sinks {
			if n := s.Query.asWritten(); !p.rewrites(n) || s.Changes != "" && s.Use != Printed {
				n.walk(p.pinned, func(*Node) {})
			}
		}
	}
	return p.pinned[v]
}

// isWritten reports whether a view is the query of a sink.
func (p *Planner) isWritten(v *View) bool {
	return slices.ContainsFunc(p.Sinks, func(s *Sink) bool { return s.Name == v.Name })
}

// column returns a new column of a type.
func (p *Planner) column(t row.Type) *expr.Expr {
	c := p.NewColumn(t.Kind)
	return expr.Column(c.Column, t, c.At)
}

// throughKeys separates the conditions that keep or remove whole partitions of a Group or a Top from the others.
func throughKeys(n *Node, cond []*expr.Expr) (below, above []*expr.Expr) {
	keys, _ := Split(n.Exprs, func(e *expr.Expr) bool { return e.Op == expr.OpColumn && e.Type.HasOneForm() })
	columns := ColumnsOf(keys...)
	return Split(cond, func(c *expr.Expr) bool { return columns.Touch(c) && columns.Cover(c) && CannotFail(c) })
}

// CannotFail reports whether an expression is known to have a value for all rows. A rule may then compute it for rows
// that the query would have left out. The limit of 131,072 digits of a numeric does not count.
func CannotFail(e *expr.Expr) bool {
	if slices.ContainsFunc(e.Args, func(a *expr.Expr) bool { return !CannotFail(a) }) {
		return false
	}
	switch e.Op {
	case expr.OpColumn, expr.OpConst, expr.OpAnd, expr.OpOr, expr.OpNot, expr.OpIsNull, expr.OpNotDistinct, expr.OpCase,
		expr.OpCoalesce, "in", "=", "<>", "<", "<=", ">", ">=":
		return true
	case "+", "-", "*":
		return e.Type.Kind == row.Numeric
	case expr.OpCast:
		from, to := e.Args[0].Type, e.Type
		isWider := to.Kind.IsInt() && to.Kind >= from.Kind || to.Kind.IsFloat() || to == row.Type{Kind: row.Numeric}
		return to == from.Bare() || from.Kind.IsInt() && isWider
	}
	return false
}

// isStrict reports whether an expression is known to be NULL if all of some columns are.
func isStrict(e *expr.Expr, columns Columns) bool {
	switch e.Op {
	case expr.OpColumn:
		return columns[e.Column]
	case expr.OpCast, "+", "-", "*", "/", "=", "<>", "<", "<=", ">", ">=":
		return slices.ContainsFunc(e.Args, func(a *expr.Expr) bool { return isStrict(a, columns) })
	}
	return false
}
