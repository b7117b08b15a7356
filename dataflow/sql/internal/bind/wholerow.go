package bind

import (
	"slices"
	"sync"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// wholeRow returns the row of a table as a record. Where an outer join has found none, that is NULL, and not a record
// of NULLs.
func (b *block) wholeRow(a alias, at fault.Pos) *expr.Expr {
	here := func(e *expr.Expr) *expr.Expr { return expr.Column(e.Column, e.Type, at) }
	if a.value != nil {
		return here(a.value)
	}
	q := item{scope: scope{columns: a.columns}}.query()
	e := b.x.Row(at, q.Names, apply(q.Exprs, here))
	if !a.isOptional {
		return e
	}
	if a.witness == nil {
		fault.Refuse(at, "a whole row of this outer join", "list its columns")
	}
	return b.x.Call(expr.OpCase, at, b.x.Call(expr.OpIsNull, at, here(a.witness)), null(e.Type), e)
}

// optionalSides prepares the sides of a join for whole rows. Before has the other names that are visible.
func (b *block) optionalSides(j *ast.JoinExpr, left, right item, before scope) (item, item) {
	visible := slices.Concat(before.columns, left.columns, right.columns)
	if j.Jointype == ast.JoinType_JOIN_RIGHT || j.Jointype == ast.JoinType_JOIN_FULL {
		left = b.optional(left, visible)
	}
	if j.Jointype == ast.JoinType_JOIN_LEFT || j.Jointype == ast.JoinType_JOIN_FULL {
		right = b.optional(right, visible)
	}
	return left, right
}

// optional marks the tables on a side of an outer join. The witness of one is its key, or else a constant column. That
// is added only if the query may read the whole row, so that other queries keep their plans.
func (b *block) optional(side item, visible []named) item {
	side.aliases = slices.Clone(side.aliases)
	for i := range side.aliases {
		a := &side.aliases[i]
		isColumn := slices.ContainsFunc(visible, func(c named) bool { return c.name == a.name })
		switch {
		case a.isOptional || a.value != nil: // a constant behind an earlier join would not tell of its rows
		case a.key != nil:
			a.witness = a.key[0]
		case b.references()[reference{a.name, true}] || !isColumn && b.references()[reference{a.name, false}]:
			a.witness = b.column(boolType, side.node.At)
			side.node = side.node.With([]*expr.Expr{a.witness}, rel.True)
		}
		a.isOptional = true
	}
	return side
}

// A reference is t or t.* in an expression.
type reference struct {
	name    string
	hasStar bool
}

// referencesIn returns a function that finds the references within a query, at its first call.
func referencesIn(s *ast.SelectStmt) func() map[reference]bool {
	return sync.OnceValue(func() map[reference]bool {
		found := map[reference]bool{}
		addReferences(found, s.ProtoReflect())
		return found
	})
}

func addReferences(found map[reference]bool, m protoreflect.Message) {
	switch n := m.Interface().(type) {
	case *ast.ResTarget:
		if len(n.Val.GetColumnRef().GetFields()) > 1 { // here t.* is a list of columns
			return
		}
	case *ast.ColumnRef:
		if path := names(n.Fields); len(path) == 1 || path[1] == "" {
			found[reference{path[0], len(path) > 1}] = true
		}
		return
	}
	for _, c := range children(m) {
		addReferences(found, c)
	}
}
