package rel

import (
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Call of expr.Binder needs neither a script nor a zone for the logical operators.
var logic = &expr.Binder{Zone: time.UTC}

// True is the constant.
var True = expr.Const(row.BoolOf(true), row.Type{Kind: row.Bool}, fault.Pos{})

// And returns the conjunction of any number of conditions.
func And(all ...*expr.Expr) *expr.Expr {
	switch len(all) {
	case 0:
		return True
	case 1:
		return all[0]
	}
	return logic.Call(expr.OpAnd, all[0].At, all...)
}

// Conjuncts returns conditions that are all true if and only if e is. It factors out terms that all branches of an OR
// have, which may be the keys of a join.
func Conjuncts(e *expr.Expr) (all []*expr.Expr) {
	switch {
	case e.Op == expr.OpConst && e.Value.IsTrue():
		return nil
	case e.Op == expr.OpAnd:
		for _, a := range e.Args {
			all = append(all, Conjuncts(a)...)
		}
		return all
	case e.Op != expr.OpOr:
		return []*expr.Expr{e}
	}

	branches := make([][]*expr.Expr, len(e.Args))
	for i, a := range e.Args {
		branches[i] = Conjuncts(a)
		if i == 0 {
			all = branches[0]
		}
		all, _ = Split(all, func(c *expr.Expr) bool { return slices.ContainsFunc(branches[i], c.Equal) })
		if all == nil {
			return []*expr.Expr{e}
		}
	}
	rest := make([]*expr.Expr, len(branches))
	for i, b := range branches {
		if _, b = Split(b, func(c *expr.Expr) bool { return slices.ContainsFunc(all, c.Equal) }); b == nil {
			return all
		}
		rest[i] = And(b...)
	}
	return append(all, logic.Call(expr.OpOr, e.At, rest...))
}

var mirrored = map[string]string{
	"=": "=", expr.OpNotDistinct: expr.OpNotDistinct, "<": ">", "<=": ">=", ">": "<", ">=": "<=",
}

// Comparison returns a condition as "left op right", where left reads only some columns and right none of them.
// Otherwise op is "".
func Comparison(cond *expr.Expr, columns Columns) (left *expr.Expr, op string, right *expr.Expr) {
	if mirrored[cond.Op] == "" || len(cond.Args) != 2 || cond.Args[0].Type.Kind != cond.Args[1].Type.Kind {
		return nil, "", nil
	}
	left, op, right = cond.Args[0], cond.Op, cond.Args[1]
	if !columns.Touch(left) {
		left, op, right = right, mirrored[op], left
	}
	if !columns.Touch(left) || !columns.Cover(left) || columns.Touch(right) {
		return nil, "", nil
	}
	return left, op, right
}

// Equality is like [Comparison] for the conditions that can be keys of a join. For others it returns nil.
func Equality(cond *expr.Expr, columns Columns) (left, right *expr.Expr) {
	left, op, right := Comparison(cond, columns)
	if op != "=" && op != expr.OpNotDistinct || right.Op == expr.OpConst {
		return nil, nil
	}
	return left, right
}
