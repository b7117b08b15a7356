package expr

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

func (b *Binder) operator(n *ast.A_Expr, at fault.Pos) *Expr {
	op := b.routineName(n.Name)
	switch n.Kind {
	case ast.A_Expr_Kind_AEXPR_OP_ANY, ast.A_Expr_Kind_AEXPR_OP_ALL:
		return b.quantified(op, n.Kind == ast.A_Expr_Kind_AEXPR_OP_ANY, at, b.Bind(n.Lexpr), b.Bind(n.Rexpr))
	case ast.A_Expr_Kind_AEXPR_DISTINCT, ast.A_Expr_Kind_AEXPR_NOT_DISTINCT:
		same := b.CompareRows(OpNotDistinct, at, b.fields(n.Lexpr), b.fields(n.Rexpr))
		return b.negated(n.Kind == ast.A_Expr_Kind_AEXPR_DISTINCT, same)
	case ast.A_Expr_Kind_AEXPR_NULLIF:
		return b.nullIf(at, b.Bind(n.Lexpr), b.Bind(n.Rexpr))
	case ast.A_Expr_Kind_AEXPR_IN:
		return b.negated(op == "<>", b.inList(at, n.Lexpr, n.Rexpr.GetList().Items))
	case ast.A_Expr_Kind_AEXPR_BETWEEN, ast.A_Expr_Kind_AEXPR_NOT_BETWEEN, ast.A_Expr_Kind_AEXPR_BETWEEN_SYM,
		ast.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM:
		bounds := n.Rexpr.GetList().Items
		x, low, high := repeated(b.fields(n.Lexpr), 2), b.fields(bounds[0]), b.fields(bounds[1])
		between := func(low, high []*Expr) *Expr {
			return b.Call(OpAnd, at, b.CompareRows(">=", at, x, low), b.CompareRows("<=", at, x, high))
		}
		e := between(low, high)
		if strings.HasSuffix(op, "SYMMETRIC") {
			e = b.Call(OpOr, at, e, between(repeated(high, 2), repeated(low, 2)))
		}
		return b.negated(strings.HasPrefix(op, "NOT"), e)
	}
	switch {
	case n.Lexpr == nil:
		return b.Call(op, at, b.Bind(n.Rexpr))
	case n.Lexpr.GetRowExpr() != nil && n.Rexpr.GetRowExpr() != nil:
		return b.CompareRows(op, at, b.fields(n.Lexpr), b.fields(n.Rexpr))
	}
	return b.Call(op, at, b.Bind(n.Lexpr), b.Bind(n.Rexpr))
}

// fields returns the fields of a row such as (a, b), or any other expression alone.
func (b *Binder) fields(n *ast.Node) []*Expr {
	if args := n.GetRowExpr().GetArgs(); len(args) > 0 {
		return b.rowArgs(args)
	}
	return []*Expr{b.Bind(n)}
}

// repeated returns operands that an expression has several times. It bounds their size, which nesting would multiply.
func repeated(operands []*Expr, times int) []*Expr {
	for _, e := range operands {
		size := 0
		e.Walk(func(*Expr) { size++ })
		if size > 10+1000/times {
			fault.Refuse(e.At, "so large an operand of BETWEEN or of a comparison of rows", splitRemedy)
		}
	}
	return operands
}

// CompareRows applies an operator to two rows, given their fields.
func (b *Binder) CompareRows(op string, at fault.Pos, left, right []*Expr) *Expr {
	isWhole := func(side []*Expr) bool { return len(side) == 1 && side[0].Type.Kind == row.Record }
	if len(left) != len(right) && (isWhole(left) || isWhole(right)) {
		fault.Refuse(at, "comparing a whole row with a list of values", "list its fields")
	}
	if len(left) != len(right) {
		fault.Throw(at, "unequal number of entries in row expressions")
	}
	pairs := make([]*Expr, len(left))
	for i := range pairs {
		pairs[i] = b.Call(op, at, left[i], right[i])
	}
	switch op {
	case "=", OpNotDistinct:
		return b.Call(OpAnd, at, pairs...)
	case "<>":
		return b.Call(OpOr, at, pairs...)
	case "<", "<=", ">", ">=":
	default:
		fault.Throw(at, "the operator %s does not compare rows", op)
	}
	e := pairs[len(pairs)-1]
	for i := len(pairs) - 2; i >= 0; i-- {
		pair := repeated([]*Expr{left[i], right[i]}, 2)
		e = b.Call(OpOr, at, b.Call(op[:1], at, pair...), b.Call(OpAnd, at, b.Call("=", at, pair...), e))
	}
	return e
}

// test returns an operator on the columns 1 and 2, which stand for two operands. So the caller can compute an operand
// once and use it often. It casts the right operand as the operator needs it, and types a literal on the left.
func (b *Binder) test(op string, at fault.Pos, left, right **Expr) *Expr {
	defer Involve(*left, *right)
	_, args, t := b.resolve(op, at, []*Expr{*left, *right})
	if t != boolType {
		fault.Throw(at, "the operator %s must return boolean here, not %v", op, t)
	}
	*right = args[1]
	if (*left).Type.Kind == row.Null {
		*left = args[0]
	}
	return b.Call(op, at, Column(1, (*left).Type, at), Column(2, (*right).Type, at))
}

type testFunc func(left, right row.Value) row.Value

// tested returns an expression whose function also gets those of some tests.
func (b *Binder) tested(
	op string, t row.Type, at fault.Pos, args, tests []*Expr, f func([]Eval, []testFunc) Eval,
) *Expr {
	e := Custom(op, t, at, func(args []Eval) Eval {
		funcs, pair := make([]testFunc, len(tests)), make([]row.Value, 2)
		for i, test := range tests {
			eval := test.Compile(func(id ID) int { return int(id) - 1 })
			funcs[i] = func(left, right row.Value) row.Value {
				pair[0], pair[1] = left, right
				return eval(pair)
			}
		}
		return f(args, funcs)
	}, args...)
	for _, test := range tests {
		test.Walk(func(part *Expr) { e.detail = cmp.Or(e.detail, part.detail) })
	}
	return b.fold(e)
}

func (b *Binder) nullIf(at fault.Pos, x, y *Expr) *Expr {
	test := b.test("=", at, &x, &y)
	if k := x.Type.Kind; k == row.Numeric || k.IsInt() && !y.Type.Kind.IsInt() { // PostgreSQL has no mixed operator
		x = b.Cast(x, y.Type.Bare(), Implicit)
		test = b.test("=", at, &x, &y)
	}
	if x.Type.Kind.IsString() {
		x = b.Cast(x, y.Type.Bare(), Implicit)
		test = b.test("=", at, &x, &y)
	}
	return b.tested("nullif", x.Type, at, []*Expr{x, y}, []*Expr{test}, func(args []Eval, equals []testFunc) Eval {
		return func(values []row.Value) row.Value {
			if v := args[0](values); !equals[0](v, args[1](values)).IsTrue() {
				return v
			}
			return row.Value{}
		}
	})
}

func (b *Binder) inList(at fault.Pos, left *ast.Node, list []*ast.Node) *Expr {
	x := b.fields(left)
	if left.GetRowExpr() != nil || len(list) == 1 {
		repeated(x, len(list))
		var each []*Expr
		for _, n := range list {
			each = append(each, b.CompareRows("=", at, x, b.fields(n)))
		}
		return b.Call(OpOr, at, each...)
	}
	var fixed, others []*Expr
	for _, e := range b.all(list) {
		if e.Op == OpConst {
			fixed = append(fixed, e)
		} else {
			others = append(others, e)
		}
	}
	defer Involve(x...)
	if len(fixed) > 1 {
		fixed = b.castAll(fixed, b.Common("IN", at, slices.Concat(x, fixed)...).Bare(), Implicit)
	}
	return b.in(at, x[0], fixed, others)
}

// in looks x up in a hash table of constants of one type, and then compares it with the other expressions.
func (b *Binder) in(at fault.Pos, x *Expr, fixed, others []*Expr) *Expr {
	tests, set, missing := []*Expr{Column(1, x.Type, at)}, map[row.Value]bool{}, row.BoolOf(false)
	if len(fixed) > 0 {
		tests[0] = b.test("=", at, &x, &fixed[0]).Args[0] // the cast of x alone
		fixed = b.castAll(fixed, fixed[0].Type.Bare(), Implicit)
	}
	for _, e := range fixed {
		v := e.Compile(nil)(nil)
		set[row.Canonical(v)] = true
		if v.IsNull() {
			missing = v
		}
	}
	for i := range others {
		tests = append(tests, b.test("=", at, &x, &others[i]))
	}
	args := slices.Concat([]*Expr{x}, others, fixed)
	return b.tested("in", boolType, at, args, tests, func(args []Eval, tests []testFunc) Eval {
		return func(values []row.Value) row.Value {
			v, result := args[0](values), missing
			if v.IsNull() {
				return v
			}
			if set[row.Canonical(tests[0](v, v))] {
				return row.BoolOf(true)
			}
			for i := 1; i < len(tests); i++ {
				if decides(&result, tests[i](v, args[i](values)), true) {
					break
				}
			}
			return result
		}
	})
}

// quantified binds x op ANY (array) or x op ALL (array).
func (b *Binder) quantified(op string, isAny bool, at fault.Pos, x, array *Expr) *Expr {
	defer Involve(x, array)
	if k := array.Type.Kind; k != row.Array && k != row.Null {
		fault.Throw(at, "ANY and ALL need an array or a subquery, not type %v", array.Type)
	}
	elem := Const(row.Value{}, array.Type.Element(), at)
	tests := []*Expr{b.test(op, at, &x, &elem)}
	if elem.Type.Kind == row.Array {
		b.site(at, row.Array).Check(row.ErrDimensions)
	}
	array = b.Cast(array, elem.Type.Array(), Implicit)
	var fixed []*Expr
	for v := range array.Value.Elements {
		fixed = append(fixed, Const(v, elem.Type, at))
	}
	if fixed != nil && (op == "=" && isAny || op == "<>" && !isAny) {
		return b.negated(!isAny, b.in(at, x, fixed, nil))
	}
	for i, e := range fixed { // a test for each, which keeps its pattern compiled
		tests = append(tests[:i], b.Call(op, at, Column(1, x.Type, at), e))
	}
	op += map[bool]string{true: " any", false: " all"}[isAny]
	return b.tested(op, boolType, at, []*Expr{x, array}, tests, func(args []Eval, tests []testFunc) Eval {
		return func(values []row.Value) row.Value {
			v, array, result, i := args[0](values), args[1](values), row.BoolOf(!isAny), 0
			if array.IsNull() {
				return array
			}
			for e := range array.Elements {
				if decides(&result, tests[min(i, len(tests)-1)](v, e), isAny) {
					break
				}
				i++
			}
			return result
		}
	})
}
