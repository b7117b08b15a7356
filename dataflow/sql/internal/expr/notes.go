package expr

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
)

// Notes has the facts about a script that its expressions lose. A binder that takes notes also leaves [OpCollation] and
// [OpInherit] in the expressions. Those must not run, because stored state depends on their form.
type Notes struct {
	// Folded has the expressions that constants have replaced.
	Folded []*Expr
	// IgnoredCollations has the functions in FROM with COLLATE in their list of columns.
	IgnoredCollations []fault.Pos
	// ReadsDateOrder says that an expression would have another result in the order MDY.
	ReadsDateOrder bool
}

// These operations have the value of their first argument.
const (
	OpCollation = "collation " // is followed by the name in a COLLATE clause, unless that is an OpCollateC
	OpInherit   = "inherit"    // has the collation of its other arguments
)

func noted(op string, e *Expr, others ...*Expr) *Expr {
	return Custom(op, e.Type, e.At, func(args []Eval) Eval { return args[0] }, append([]*Expr{e}, others...)...)
}

// Inherit returns e, which is a parameter, a variable or the result of a function. In PostgreSQL these have the
// collation of the call's arguments, wherever their values come from.
func (b *Binder) Inherit(e *Expr, args []*Expr) *Expr {
	if b.Notes == nil || !e.IsCollatable() {
		return e
	}
	args = slices.DeleteFunc(slices.Clone(args), func(a *Expr) bool { return !a.IsCollatable() })
	if len(args) == 1 && args[0] == e {
		return e
	}
	return noted(OpInherit, e, args...)
}

// IsCollatable reports whether an expression is a text, or an array of texts.
func (e *Expr) IsCollatable() bool { return e.Type.Scalar().Kind.IsString() }
