package expr

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// MayFail reports whether an expression does more than compare and choose values.
func (e *Expr) MayFail() bool {
	switch e.Op {
	case OpColumn, OpConst, OpNow, OpAnd, OpOr, OpNot, OpIsNull, OpNotDistinct, OpCase, OpCoalesce,
		"=", "<>", "<", "<=", ">", ">=":
		return slices.ContainsFunc(e.Args, (*Expr).MayFail)
	}
	return true
}

// Reaches returns the condition under which an expression computes its argument i, or nil if it always does. The
// condition is never NULL, and reads only earlier arguments.
func (b *Binder) Reaches(e *Expr, i int) *Expr {
	if i == 0 {
		return nil
	}
	yes, no := Const(row.BoolOf(true), boolType, e.At), Const(row.BoolOf(false), boolType, e.At)
	earlier := func() *Expr { return b.Call(e.Op, e.At, slices.Clone(e.Args[:i])...) }
	switch e.Op {
	case OpAnd, OpOr:
		return b.Call(OpCase, e.At, b.negated(e.Op == OpAnd, earlier()), no, yes)
	case OpCoalesce:
		return b.Call(OpIsNull, e.At, earlier())
	case OpCase, OpCaseOf:
		// The same CASE, whose results say whether it has come to the argument.
		c, last := *e, len(e.Args)-1
		c.Type, c.Args = boolType, slices.Clone(e.Args)
		c.Args[last] = yes
		for result := last - 1; result > 0; result -= 2 {
			if when := result - 1; when >= i {
				c.Args[when] = Const(row.Value{}, c.Args[when].Type, e.At)
			}
			c.Args[result] = no
			if result == i {
				c.Args[result], c.Args[last] = yes, no
			}
		}
		return &c
	}
	return nil
}
