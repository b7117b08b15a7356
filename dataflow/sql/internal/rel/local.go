package rel

import "github.com/flyball-stream/flyball/dataflow/sql/internal/expr"

// A Local is the definition of an expression that aggregates rows which come from one outer row.
type Local struct {
	Rows *Node
	Call *Call
	// Outer has the columns that stand for the arguments of the expression.
	Outer []*expr.Expr
}
