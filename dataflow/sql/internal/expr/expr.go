// Package expr types, prints and compiles the scalar expressions of SQL, as PostgreSQL defines them. Its functions
// throw their errors; see package fault.
package expr

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// An ID identifies a column within a script. It is positive.
type ID int

// An Expr is a typed expression. It does not change.
type Expr struct {
	// Op is one of the constants, an operator such as "=" or "+", or the name of a function.
	Op   string
	Type row.Type
	Args []*Expr
	At   fault.Pos

	Column ID        // of OpColumn
	Value  row.Value // of OpConst; a quoted literal whose type is still unknown is a text
	// Definition describes a [Custom] expression whose arguments do not tell all that it computes. It may be nil.
	Definition any

	// detail has all else that the result depends on, such as the time zone.
	detail string
	// isZoned says that a constant would have another value in another time zone.
	isZoned bool
	// compile makes the function of an expression from its compiled arguments. It is nil for columns and constants.
	compile func(e *Expr, args []Eval) Eval
}

// The operations that the planner knows, besides the operators for comparing, "+" and "-". The arguments of a
// comparison have the same kind. BETWEEN is an OpAnd of two comparisons.
const (
	OpColumn      = "column"
	OpConst       = "const"
	OpCast        = "cast"
	OpAnd         = "and" // of two or more
	OpOr          = "or"  // of two or more
	OpNot         = "not"
	OpIsNull      = "is null"
	OpNotDistinct = "is not distinct from"
	OpCase        = "case"    // pairs of a condition and a result, and the result for all others
	OpCaseOf      = "case of" // a subject, and then the arguments of OpCase
	OpCoalesce    = "coalesce"
)

// An Eval computes an expression from the values of a row. It may have scratch memory, so only one goroutine may call
// it. Its results stay valid.
type Eval func(values []row.Value) row.Value

// Column returns a reference to a column.
func Column(id ID, t row.Type, at fault.Pos) *Expr {
	return &Expr{Op: OpColumn, Column: id, Type: t, At: at}
}

// Const returns a constant.
func Const(v row.Value, t row.Type, at fault.Pos) *Expr {
	return &Expr{Op: OpConst, Value: v, Type: t, At: at}
}

// Custom returns an expression that the caller compiles. Op must identify the computation.
func Custom(op string, t row.Type, at fault.Pos, compile func(args []Eval) Eval, args ...*Expr) *Expr {
	return &Expr{Op: op, Type: t, At: at, Args: args, compile: func(_ *Expr, args []Eval) Eval { return compile(args) }}
}

// Compile returns the function of an expression. Slot returns the index of a column among the values.
func (e *Expr) Compile(slot func(ID) int) Eval {
	switch e.Op {
	case OpColumn, OpNow:
		i := slot(e.Column)
		return func(values []row.Value) row.Value {
			if values[i].Kind == row.Failed {
				fault.Check(fault.Pos{}, row.Unknown{Value: values[i]})
			}
			return values[i]
		}
	case OpConst:
		v := e.Value
		return func([]row.Value) row.Value { return v }
	}
	args := make([]Eval, len(e.Args))
	for i, a := range e.Args {
		args[i] = a.Compile(slot)
	}
	return e.compile(e, args)
}

// Equal reports whether two expressions are the same but for their positions.
func (e *Expr) Equal(o *Expr) bool {
	return e.Op == o.Op && e.Type == o.Type && e.Column == o.Column && e.Value == o.Value && e.detail == o.detail &&
		slices.EqualFunc(e.Args, o.Args, (*Expr).Equal)
}

// Walk calls f for an expression and all its parts.
func (e *Expr) Walk(f func(*Expr)) {
	f(e)
	for _, a := range e.Args {
		a.Walk(f)
	}
}

// Replace returns a copy in which each outermost part is replaced for which f does not return nil.
func (e *Expr) Replace(f func(*Expr) *Expr) *Expr {
	if r := f(e); r != nil {
		return r
	}
	c := *e
	c.Args = make([]*Expr, len(e.Args))
	for i, a := range e.Args {
		c.Args[i] = a.Replace(f)
	}
	return &c
}
