package expr

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// logic returns an operation that has no signature, or nil. It changes args.
func (b *Binder) logic(op string, at fault.Pos, args []*Expr) *Expr {
	t, name := boolType, strings.ToUpper(op)
	switch op {
	case OpAnd, OpOr, OpNot:
		for i, a := range args {
			args[i] = b.condition(name, a)
		}
		if len(args) == 1 && op != OpNot {
			return args[0]
		}
	case OpIsNull:
	case OpNotDistinct:
		_, args, _ = b.resolve("=", at, args)
	case OpCoalesce, "greatest", "least":
		t = b.Common(name, at, args...)
		args = b.castAll(args, t, Implicit)
		for i := 0; i < len(args) && op != OpCoalesce; i++ {
			args[i] = Ordered(args[i])
		}
	case OpCase:
		for i := 0; i+1 < len(args); i += 2 {
			args[i] = b.condition("WHEN", args[i])
		}
		t = b.castResults(at, args)
	default:
		return nil
	}
	return b.fold(Custom(op, t, at, logics[op], args...))
}

var logics = map[string]func(args []Eval) Eval{
	OpAnd: connective(false), OpOr: connective(true), "greatest": extreme(1), "least": extreme(-1),
	OpNot: func(args []Eval) Eval {
		return func(values []row.Value) row.Value {
			v := args[0](values)
			if !v.IsNull() {
				v.N ^= 1
			}
			return v
		}
	},
	OpIsNull: func(args []Eval) Eval {
		return func(values []row.Value) row.Value { return row.BoolOf(args[0](values).IsNull()) }
	},
	OpNotDistinct: func(args []Eval) Eval {
		return func(values []row.Value) row.Value { return row.BoolOf(builtin.Same(args[0](values), args[1](values))) }
	},
	OpCoalesce: func(args []Eval) Eval {
		return func(values []row.Value) (v row.Value) {
			for i := 0; i < len(args) && v.IsNull(); i++ {
				v = args[i](values)
			}
			return v
		}
	},
	OpCase: func(args []Eval) Eval {
		return func(values []row.Value) row.Value {
			for i := 0; i+1 < len(args); i += 2 {
				if args[i](values).IsTrue() {
					return args[i+1](values)
				}
			}
			return args[len(args)-1](values)
		}
	},
}

// decides adds an operand to the result of an OR if decisive is true, and else of an AND. It reports whether the result
// is final.
func decides(result *row.Value, v row.Value, decisive bool) bool {
	if v.IsNull() || v.IsTrue() == decisive {
		*result = v
		return !v.IsNull()
	}
	return false
}

//go:noinline
func connective(decisive bool) func([]Eval) Eval {
	return func(args []Eval) Eval {
		return func(values []row.Value) row.Value {
			result := row.BoolOf(!decisive)
			for _, a := range args {
				if decides(&result, a(values), decisive) {
					break
				}
			}
			return result
		}
	}
}

func extreme(sign int) func([]Eval) Eval {
	return func(args []Eval) Eval {
		return func(values []row.Value) (result row.Value) {
			for _, a := range args {
				if v := a(values); result.IsNull() || !v.IsNull() && row.Compare(v, result) == sign {
					result = v
				}
			}
			return result
		}
	}
}

func (b *Binder) condition(of string, e *Expr) *Expr {
	if !canCast(e.Type, boolType, Implicit) {
		defer Involve(e)
		fault.Throw(e.At, "argument of %s must be type boolean, not type %v", of, e.Type)
	}
	return b.Cast(e, boolType, Implicit)
}

func (b *Binder) negated(isNegated bool, e *Expr) *Expr {
	if isNegated {
		return b.Call(OpNot, e.At, e)
	}
	return e
}

// castResults casts the results among the arguments of an [OpCase] to their common type.
func (b *Binder) castResults(at fault.Pos, args []*Expr) row.Type {
	var results []*Expr
	for pair := range slices.Chunk(args, 2) {
		results = append(results, pair[len(pair)-1])
	}
	t := b.Common("CASE", at, results...)
	if last := results[len(results)-1]; t.Kind.IsString() { // among these the first decides, which is ELSE
		t = b.Common("CASE", at, append([]*Expr{last}, results...)...)
	}
	for pair := range slices.Chunk(args, 2) {
		pair[len(pair)-1] = b.Cast(pair[len(pair)-1], t, Implicit)
	}
	return t
}

func (b *Binder) caseExpr(n *ast.CaseExpr, at fault.Pos) *Expr {
	var args []*Expr
	if n.Arg != nil {
		subject := b.Bind(n.Arg)
		args = append(args, b.Cast(subject, cmp.Or(subject.Type, textType), Implicit))
	}
	for _, when := range n.Args {
		args = append(args, b.Bind(when.GetCaseWhen().Expr), b.Bind(when.GetCaseWhen().Result))
	}
	args = append(args, Const(row.Value{}, row.Type{}, at))
	if n.Defresult != nil {
		args[len(args)-1] = b.Bind(n.Defresult)
	}
	if n.Arg == nil {
		return b.Call(OpCase, at, args...)
	}
	tests := make([]*Expr, len(n.Args))
	for i := range tests {
		tests[i] = b.test("=", at, &args[0], &args[1+2*i])
	}
	return b.tested(OpCaseOf, b.castResults(at, args[1:]), at, args, tests, func(args []Eval, tests []testFunc) Eval {
		return func(values []row.Value) row.Value {
			subject := args[0](values)
			for i, equals := range tests {
				if equals(subject, args[1+2*i](values)).IsTrue() {
					return args[2+2*i](values)
				}
			}
			return args[len(args)-1](values)
		}
	})
}
