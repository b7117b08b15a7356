package analytic

import (
	"math"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Window has calls with the same order, and knows how far they reach. It is not safe for concurrent use.
//
// Invariant: the results of a row follow from the rows within its reach, and from the [Carry] of all rows before these.
// Both ends of the reach only advance from one row to the next.
type Window struct {
	calls []Call
	// The greatest distances that are within reach, by Direction. The distance of peers is 0 groups.
	rows, groups [2]int64
	bounds       []valueBound
	carried      []int // the indexes of the calls that use the carry
	keys         [2]row.Value
}

// A Direction is one in the order of a window.
type Direction int

// The directions.
const (
	Back Direction = iota
	Forth
)

// A valueBound is a bound of the unit [rel.Values].
type valueBound struct {
	precedes expr.Eval
	span     float64
}

const endless = math.MaxInt64

// NewWindow returns the window of some calls.
func NewWindow(calls []Call) *Window {
	w := &Window{calls: calls, groups: [2]int64{-1, -1}}
	for i, c := range calls {
		e, isCarried := extentOf(c.Call)
		if isCarried {
			w.carried = append(w.carried, i)
		} else {
			w.include(e.Start, Back)
		}
		w.include(e.End, Forth)
		if isCarried && (e.Exclude == rel.ExcludeGroup || e.Exclude == rel.ExcludeTies) {
			w.include(rel.Bound{Unit: rel.Peers}, Back) // a carry cannot leave rows out
		}
	}
	return w
}

// extentOf returns the rows on which the result of a call depends. IsCarried says that they begin with the partition,
// and that a carry can stand for the first ones.
func extentOf(c *rel.Call) (_ rel.Extent, isCarried bool) {
	hasFixedCount := len(c.Args) < 2 || c.Args[1].Op == expr.OpConst
	switch c.Name {
	case "row_number", "rank", "dense_rank":
		return rel.Extent{End: rel.Bound{Unit: rel.Rows}}, true
	case "percent_rank", "cume_dist", "ntile":
		return rel.Extent{}, false
	case "lag", "lead":
		if !hasFixedCount {
			return rel.Extent{}, false
		}
		at := rel.Bound{Unit: rel.Rows, Offset: c.Args[1].Value.N}
		if c.Name == "lag" {
			at.Offset = -at.Offset
		}
		return rel.Extent{Start: at, End: at}, false
	}
	return c.Extent, c.Extent.Start.Unit == rel.Unbounded && c.Fold == nil && hasFixedCount
}

// IsLocal reports whether a result of a call can be computed without reading to an end of the partition.
func IsLocal(c *rel.Call) bool {
	e, isCarried := extentOf(c)
	return e.End.Unit != rel.Unbounded && (isCarried || e.Start.Unit != rel.Unbounded)
}

// include extends the reach to a bound on one side of a frame. A start may lie ahead of its row, and an end behind it.
func (w *Window) include(b rel.Bound, side Direction) {
	switch b.Unit {
	case rel.Unbounded:
		w.rows[side] = endless
	case rel.Rows:
		w.rows = [2]int64{max(w.rows[Back], -b.Offset), max(w.rows[Forth], b.Offset)}
	case rel.Peers:
		edge := b.Offset + int64(side) // the bound is before the group at this distance
		w.groups = [2]int64{max(w.groups[Back], -edge), max(w.groups[Forth], edge-1)}
	case rel.Values:
		w.bounds = append(w.bounds, valueBound{compilePrecedes(b), b.Span})
	}
}

// NeedsAll reports whether each row reaches to the end of its partition, so that any change may concern all rows.
func (w *Window) NeedsAll() bool { return w.rows[Forth] == endless }

// Carries reports whether a call uses the [Carry].
func (w *Window) Carries() bool { return w.carried != nil }

// spans reports whether a bound of RANGE lies beyond another row, as seen from its own row.
func (w *Window) spans(own, other Entry, d Direction) bool {
	if w.bounds == nil {
		return false
	}
	if w.keys[0], w.keys[1] = other.Row.At(0), own.Row.At(0); w.keys[0].IsNull() || w.keys[1].IsNull() {
		return own.Peers == other.Peers
	}
	for _, b := range w.bounds {
		isBeyond := true // also if the bound is out of range
		if b.span > 0 {
			isBeyond = math.Abs(float64(w.keys[0].N)-float64(w.keys[1].N)) <= b.span
		} else {
			_ = fault.Try(func() { isBeyond = b.precedes(w.keys[:]).IsTrue() == (d == Forth) })
		}
		if isBeyond {
			return true
		}
	}
	return false
}

// A Walk leads away from an entry, and tells how far a reach goes.
type Walk struct {
	window       *Window
	origin       Entry
	isReader     bool      // the origin reads the entries on the way; otherwise they read it
	looks        Direction // from the reader
	rows, groups int64     // passed so far
	peers        string    // of the last entry
}

// Inputs begins a walk over the entries that e reaches.
func (w *Window) Inputs(e Entry, d Direction) Walk {
	return Walk{window: w, origin: e, isReader: true, looks: d, peers: e.Peers}
}

// Readers begins a walk over the entries that reach e, or did before it was deleted.
func (w *Window) Readers(e Entry, d Direction) Walk {
	return Walk{window: w, origin: e, looks: Forth - d, peers: e.Peers}
}

// Includes passes the next entry, and reports whether it belongs to the walk.
func (k *Walk) Includes(e Entry) bool {
	if e.Peers != k.peers {
		k.groups, k.peers = k.groups+1, e.Peers
	}
	w, between := k.window, k.rows
	k.rows += e.Copies
	switch {
	case between < w.rows[k.looks] || k.groups <= w.groups[k.looks]:
		return true
	case k.isReader:
		return w.spans(k.origin, e, k.looks)
	}
	return w.spans(e, k.origin, k.looks)
}
