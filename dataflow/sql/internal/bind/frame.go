package bind

import (
	"math"
	"strings"
	"time"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/windows"
)

// Bits of WindowDef.FrameOptions, as PostgreSQL's parser sets them. Each bit for the start of a frame is followed by
// that for its end.
const (
	frameIsGiven      = 1 << 0
	frameRows         = 1 << 2
	frameGroups       = 1 << 3
	frameUnbounded    = 1<<5 | 1<<7
	frameCurrent      = 1 << 9
	framePreceding    = 1 << 11
	frameExcludeRow   = 1 << 15
	frameExcludeGroup = 1 << 16
	frameExcludeTies  = 1 << 17
)

// extent binds the frame of a window with an order.
func (b *block) extent(w *ast.WindowDef, order []rel.Sort) rel.Extent {
	if w.FrameOptions&frameGroups != 0 && order == nil {
		fault.Throw(b.at(w), "a frame of GROUPS needs an order; add ORDER BY")
	}
	e := rel.Extent{Start: b.bound(w, order, false), End: b.bound(w, order, true)}
	switch bits := w.FrameOptions; {
	case bits&frameExcludeRow != 0:
		e.Exclude = rel.ExcludeRow
	case bits&frameExcludeGroup != 0:
		e.Exclude = rel.ExcludeGroup
	case bits&frameExcludeTies != 0:
		e.Exclude = rel.ExcludeTies
	}
	return e
}

func (b *block) bound(w *ast.WindowDef, order []rel.Sort, isEnd bool) rel.Bound {
	bits, offset, bound := w.FrameOptions, w.StartOffset, rel.Bound{Unit: rel.Peers}
	if isEnd {
		bits, offset = bits>>1, w.EndOffset
	}
	if w.FrameOptions&frameRows != 0 {
		bound.Unit = rel.Rows
	}
	switch {
	case bits&frameUnbounded != 0:
		return rel.Bound{}
	case bits&frameCurrent != 0:
		return bound
	case w.FrameOptions&(frameRows|frameGroups) != 0:
		bound.Offset = min(b.frameOffset(offset, bigintType).Value.N, rel.NoLimit/4)
		if bits&framePreceding != 0 {
			bound.Offset = -bound.Offset
		}
		return bound
	case len(order) != 1:
		fault.Throw(b.at(offset), "RANGE with an offset needs one expression in ORDER BY; use ROWS or GROUPS")
	}
	return b.valueBound(order[0], offset, bits&framePreceding != 0, isEnd)
}

// valueBound binds a bound of RANGE that has an offset.
func (b *block) valueBound(key rel.Sort, offset *ast.Node, isPreceding, isEnd bool) rel.Bound {
	defer expr.Involve(key.Expr)
	at, t := b.at(offset), intervalType
	switch k := key.Type.Kind; {
	case k.IsInt() || k == row.Numeric: // a sum of integers might overflow
		t = row.Type{Kind: row.Numeric}
	case k.IsFloat():
		t = row.Type{Kind: row.Float8}
	case !k.IsTime() && k != row.Interval:
		fault.Refuse(at, "RANGE with an offset on "+key.Type.String(), "use ROWS or GROUPS")
	}
	shift, compare := "+", "<"
	if isPreceding != key.Descending {
		shift = "-"
	}
	if key.Descending {
		compare = ">"
	}
	if isEnd {
		compare += "="
	}
	by := b.frameOffset(offset, t)
	limit := b.x.Call(shift, at, expr.Column(1, key.Type, at), by)
	bound := rel.Bound{Unit: rel.Values, Precedes: b.x.Call(compare, at, expr.Column(0, key.Type, at), limit)}
	if k := key.Type.Kind; k == row.Timestamp || k == row.Timestamptz {
		bound.Span = calendarSpan(by.Value, isPreceding)
	}
	return bound
}

// calendarSpan returns the [rel.Bound.Span] for an interval. If all its parts lead backward, the rows that decide the
// bound lie between it and the key.
func calendarSpan(offset row.Value, isPreceding bool) float64 {
	m, d, us := offset.Interval()
	months, days, micros := float64(m), float64(d), float64(us)
	if months == 0 && days == 0 || isPreceding && min(months, days, micros) >= 0 {
		return 0
	}
	return (31*math.Abs(months)+math.Abs(days)+1)*windows.Day + math.Abs(micros)
}

func (b *block) frameOffset(n *ast.Node, t row.Type) *expr.Expr {
	v := b.constant(n, "a frame", t)
	if text := row.Format(v, time.UTC); v.IsNull() || row.Compare(v, row.Value{Kind: t.Kind}) < 0 ||
		text == "NaN" || strings.EqualFold(text, "infinity") {
		fault.Throw(b.at(n), "the offset of a frame is NULL, negative or not finite; use 0 or more, or UNBOUNDED")
	}
	return expr.Const(v, t, b.at(n))
}

// frame returns the frame of a window for rows in the order of event time, or [rel.NoFrame].
func (b *block) frame(w *ast.WindowDef, order []rel.Sort) rel.Frame {
	bits := w.FrameOptions
	f := rel.Frame{IsRows: bits&frameRows != 0}
	switch {
	case bits>>1&frameCurrent == 0 || bits&(frameGroups|frameExcludeRow|frameExcludeGroup|frameExcludeTies) != 0:
		return rel.NoFrame
	case bits&frameUnbounded != 0:
		f.Before = rel.NoLimit
	case !f.IsRows && (len(order) != 1 || !isTime(order[0].Type)):
		return rel.NoFrame
	case bits&frameCurrent != 0:
	case f.IsRows:
		f.Before = b.constant(w.StartOffset, "a frame", bigintType).N
	default:
		months, days, micros := b.constant(w.StartOffset, "a frame", intervalType).Interval()
		if months != 0 || days != 0 && b.Zone != time.UTC || float64(days)*windows.Day+float64(micros) > maxSpan {
			return rel.NoFrame
		}
		f.Before = int64(days)*windows.Day + micros
	}
	return f
}
