package expr

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Handler has the result of an expression for some errors.
type Handler struct {
	// States has SQLSTATEs or their beginnings: two characters are a class, and "" is any error.
	States []string
	Result *Expr
}

// Catch returns an expression that computes e, and then has the value of next, or of e if next is nil. If e fails, it
// has the result of the first handler for the error. All results have one type.
//
// It catches an error only if PostgreSQL is known to fail as well, and to choose the same handler.
func Catch(e, next *Expr, handlers []Handler) *Expr {
	op, t, args := "catch", e.Type, []*Expr{e}
	for _, h := range handlers {
		op, args = fmt.Sprintf("%s [%s]", op, strings.Join(h.States, " ")), append(args, h.Result)
	}
	if next != nil {
		op, t, args = op+" then", next.Type, append(args, next)
	}
	return Custom(op, t, e.At, func(args []Eval) Eval {
		return func(values []row.Value) (v row.Value) {
			if err := fault.Try(func() { v = args[0](values) }); err != nil {
				return args[1+handlerOf(err, handlers)](values)
			}
			if next != nil {
				return args[len(args)-1](values)
			}
			return v
		}
	}, args...)
}

// handlerOf returns the index of the handler for an error, or throws.
func handlerOf(err *fault.Error, handlers []Handler) int {
	var chosen []int
	for _, state := range row.StatesOf(err) {
		chosen = append(chosen, slices.IndexFunc(handlers, func(h Handler) bool {
			return slices.ContainsFunc(h.States, func(s string) bool { return strings.HasPrefix(state, s) })
		}))
	}
	chosen = slices.Compact(chosen)
	if len(chosen) == 1 && chosen[0] >= 0 {
		return chosen[0]
	}
	if len(chosen) == 1 || errors.As(err, new(passed)) {
		panic(err)
	}
	panic(&fault.Error{At: err.At, Err: passed{err.Err.Error()}})
}

// passed is an error that no handler may catch.
type passed struct{ cause string }

func (p passed) Error() string {
	return p.cause + "; EXCEPTION does not catch this, because PostgreSQL may accept the value or raise another error"
}

// opStrict has the value of its argument, which is a text for a cast.
const opStrict = "strict"

// Strict returns an expression whose casts fail for the texts that only Flyball may read. Where errors are caught, a
// result for these would be wrong.
func Strict(e *Expr) *Expr {
	return e.Replace(func(e *Expr) *Expr {
		k := e.Type.Kind
		if e.Op != OpCast || !k.IsTime() && k != row.Time && k != row.Interval || !e.Args[0].Type.Kind.IsString() {
			return nil
		}
		if e.Args[0].Op == opStrict {
			return e
		}
		cast := *e
		cast.Args = []*Expr{Custom(opStrict, e.Args[0].Type, e.At, func(args []Eval) Eval {
			return func(values []row.Value) row.Value {
				v := args[0](values)
				if row.IsLoose(v.S, k) {
					fault.Throw(e.At, "%.100q is an unusual text for type %v", v.S, k)
				}
				return v
			}
		}, Strict(e.Args[0]))}
		return &cast
	})
}

// After returns an expression that computes some others, and then has the value of e.
func After(first []*Expr, e *Expr) *Expr {
	return Custom("after", e.Type, e.At, func(args []Eval) Eval {
		return func(values []row.Value) (v row.Value) {
			for _, arg := range args {
				v = arg(values)
			}
			return v
		}
	}, append(slices.Clip(first), e)...)
}

// Raise returns an expression that fails with an error.
func Raise(err *fault.Error, t row.Type) *Expr {
	return Custom(fmt.Sprint("raise ", row.StatesOf(err)), t, err.At, func([]Eval) Eval {
		return func([]row.Value) row.Value { panic(&fault.Error{At: err.At, Err: err.Err}) }
	})
}
