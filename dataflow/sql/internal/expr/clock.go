package expr

import (
	"math"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// OpNow is the time of the commit. The planner treats it as a constant, but it is compiled as the column ClockID.
const OpNow = "now"

// ClockID is the column of [OpNow].
const ClockID ID = math.MinInt32

// Now returns the time of the commit.
func Now(at fault.Pos) *Expr {
	return &Expr{Op: OpNow, Type: row.Type{Kind: row.Timestamptz}, Column: ClockID, At: at}
}

// ReadsClock reports whether an expression depends on the time of the commit.
func (e *Expr) ReadsClock() bool {
	return e.Op == OpNow || slices.ContainsFunc(e.Args, (*Expr).ReadsClock)
}
