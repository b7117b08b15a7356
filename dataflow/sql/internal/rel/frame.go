package rel

import (
	"fmt"
	"strconv"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
)

// An Extent is the frame of a window function, in any form.
type Extent struct {
	Start, End Bound
	Exclude    Exclusion
}

// A Bound is the start or the end of an [Extent].
type Bound struct {
	Unit FrameUnit
	// Offset counts units from the current one, and is negative for PRECEDING.
	Offset int64
	// Precedes is for the unit Values. It says whether the sort key in column 0 comes before the bound of the key in
	// column 1, or for an end, before or at it. Neither key is NULL.
	Precedes *expr.Expr
	// Span, if not 0, says that a calendar may move the bound back from one row to the next, in a way that rows outside
	// the frame decide. These rows, and the bound, are at most Span microseconds from the key.
	Span float64
}

// A FrameUnit is the unit of a [Bound].
type FrameUnit string

// The units. Peers are rows that the order does not tell apart.
const (
	Unbounded FrameUnit = ""
	Rows      FrameUnit = "rows"
	Peers     FrameUnit = "peers"
	Values    FrameUnit = "values"
)

// An Exclusion names the rows that an [Extent] leaves out, or is empty.
type Exclusion string

// The exclusions.
const (
	ExcludeRow   Exclusion = "current row"
	ExcludeGroup Exclusion = "group"
	ExcludeTies  Exclusion = "ties"
)

// String describes the extent. Stored state depends on it.
func (e Extent) String() string { return fmt.Sprintf("[%v, %v]%s", e.Start, e.End, e.Exclude) }

// String describes the bound.
func (b Bound) String() string {
	switch b.Unit {
	case Unbounded:
		return "unbounded"
	case Values:
		return b.Precedes.Text(func(id expr.ID) string { return "$" + strconv.Itoa(int(id)) })
	}
	return fmt.Sprintf("%+d %s", b.Offset, b.Unit)
}

// A Frame is an [Extent] that can be computed in the order of event time. It has the rows from some rows or
// microseconds before a row up to that row, or up to its last peer.
type Frame struct {
	IsRows bool
	Before int64 // may be NoLimit
}

// NoFrame is the frame of calls that need their whole partition.
var NoFrame = Frame{Before: -1}
