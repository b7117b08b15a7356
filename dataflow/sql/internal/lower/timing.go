package lower

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/steps"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/windows"
)

// A timing relates a value to the event time of its row: that is from lo to hi later. So when the watermark is more
// than hi past a time, no row with that value is to come. The value is never NULL.
type timing struct {
	lo, hi time.Duration
	// window is not nil if the value is the start or the end of a window. Both bounds of one have the same pointer.
	window *windows.Spec
	isEnd  bool
}

type timed struct {
	*expr.Expr
	timing
}

// maxLag limits timings, so that their sums do not overflow.
const maxLag = 60 * 366 * 24 * time.Hour

func (t timing) isExact() bool { return t.lo == 0 && t.hi == 0 }

// later returns the timing after the event time has grown by lo to hi.
func (t timing) later(lo, hi time.Duration) timing {
	t.lo, t.hi = t.lo+lo, t.hi+hi
	return t
}

// or returns a timing that holds wherever one of two does.
func (t timing) or(o timing) timing {
	if t.window == nil || o.window == nil || *t.window != *o.window || t.isEnd != o.isEnd {
		t.window = nil
	}
	t.lo, t.hi = min(t.lo, o.lo), max(t.hi, o.hi)
	return t
}

// start returns the timing of a window's start from the timing of its end.
func (t timing) start() timing {
	least, most := t.window.Lengths()
	t.isEnd = false
	return t.later(windows.Duration(least), windows.Duration(most))
}

func (s *stream) setTiming(e *expr.Expr, t timing) {
	if t.lo > -maxLag && t.hi < maxLag {
		s.times = append(slices.Clip(s.times), timed{e, t})
	}
}

// timing returns the timing of an expression, if it has one.
func (s stream) timing(e *expr.Expr) (t timing, ok bool) {
	if !s.isTimed || e.Type.Kind != row.Timestamp && e.Type.Kind != row.Timestamptz {
		return t, false
	}
	if i := slices.IndexFunc(s.times, func(t timed) bool { return t.Equal(e) }); i >= 0 {
		return s.times[i].timing, true
	}
	switch e.Op {
	case expr.OpCast:
		if s.zone == time.UTC && e.Type.Precision == 0 {
			return s.timing(e.Args[0])
		}
	case "+", "-":
		base, by := e.Args[0], e.Args[1]
		if base.Type.Kind == row.Interval {
			base, by = by, base
		}
		if t, ok = s.timing(base); ok && by.Op == expr.OpConst && by.Value.Kind == row.Interval {
			return t.shifted(by.Value, e.Op == "-", s.zone != time.UTC && e.Type.Kind == row.Timestamptz)
		}
	}
	return t, false
}

// shifted returns the timing of the value plus or minus an interval.
func (t timing) shifted(by row.Value, isMinus, isLocal bool) (timing, bool) {
	months, days, micros := by.Interval()
	length := (math.Abs(float64(months))*33+math.Abs(float64(days)))*windows.Day + math.Abs(float64(micros))
	d := windows.Duration((int64(months)*30+int64(days))*windows.Day + micros)
	slack := windows.Duration(int64(months) * 3 * windows.Day).Abs() // months, and local days, differ in length
	if isLocal && (days != 0 || months != 0) {
		slack += 3 * time.Hour
	}
	if isMinus {
		d = -d
	}
	t = timing{lo: t.lo - d - slack, hi: t.hi - d + slack}
	return t, length*1e3 < float64(maxLag) && t.lo > -maxLag && t.hi < maxLag
}

// carry is pass for a step that makes event times lo to hi later.
func (s *stream) carry(in stream, columns []*expr.Expr, lo, hi time.Duration) {
	s.pass(in, columns)
	copies := map[*windows.Spec]*windows.Spec{} // both sides of a join may have the windows of one view
	for _, c := range columns {
		if t, ok := in.timing(c); ok {
			if t.window != nil && copies[t.window] == nil {
				copies[t.window] = new(*t.window)
			}
			t.window = copies[t.window]
			s.setTiming(c, t.later(lo, hi))
		}
	}
}

// A closer is the part of a key after whose time no more rows come.
type closer struct {
	timing
	index int
}

// closerOf returns the bound of a window among some keys that closes first, or nil.
func (s stream) closerOf(keys []*expr.Expr) (c *closer) {
	for i, key := range keys {
		if t, ok := s.timing(key); ok && t.window != nil && (c == nil || t.hi < c.hi) {
			c = &closer{t, i}
		}
	}
	return c
}

func (c *closer) String() string {
	if c == nil {
		return ""
	}
	return fmt.Sprintf(" until key %d + %v", c.index+1, c.hi+1)
}

// end returns the timing of the window's end at the time of closing.
func (c *closer) end() timing {
	lag := c.hi
	if _, most := c.window.Lengths(); !c.isEnd {
		lag -= windows.Duration(most)
	}
	return timing{lag, lag, c.window, true}
}

func (c *closer) closing() steps.Closing {
	if c == nil {
		return nil
	}
	lag := c.end().hi
	return func(key row.Row) time.Time {
		end := key.At(c.index).N
		if !c.isEnd {
			end = c.window.LastEnd(end)
		}
		return time.UnixMicro(end).Add(lag)
	}
}

// apply sets the timing of a column in the output of a step that closes keys, if that is a bound of their window.
func (c *closer) apply(out *stream, column *expr.Expr, in stream, e *expr.Expr) {
	switch t, ok := in.timing(e); {
	case c == nil || !ok || t.window != c.window:
	case !t.isEnd:
		out.setTiming(column, c.end().start())
	case c.isEnd || c.window.Func != "cumulate":
		out.setTiming(column, c.end())
	}
}

// needTime throws an error unless the rows only append and have event times.
func (s stream) needTime(at fault.Pos, what string) {
	if s.updates {
		fault.Refuse(at, what+" on rows that update", "apply it to a table without a PRIMARY KEY, before outer joins "+
			"and aggregates without a window")
	}
	if !s.isTimed {
		fault.Throw(at, "%s needs event time; give each of its tables the option event_time", what)
	}
}

// retime returns a stream whose event time is an expression, with the columns that a node needs.
func (f *Flow) retime(n *rel.Node, in stream, e *expr.Expr, what string) stream {
	in.needTime(n.At, what)
	t, ok := in.timing(e)
	if !ok {
		fault.Refuse(cmp.Or(e.At, n.At), what+" by another value than event time",
			"use the column of the option event_time, or the bound of a window, before any join without "+
				"a bound in time")
	}
	if t.isExact() {
		return in
	}
	columns, s := in.needed(n.In[0].Needed), f.step(n.At, "retime", "", in)
	var rows steps.Stream
	s.calc(in, "/in", &rows, nil, columns)
	of := steps.TimeOf(e, columns)
	out := s.output(dataflow.Retime(rows, s.name, func(c steps.Change) time.Time { return of(c.Row) }, max(t.hi, 0)))
	out.carry(in, columns, -t.hi, -t.lo)
	exact, _ := out.timing(e)
	exact.lo, exact.hi = 0, 0
	out.times = slices.Insert(out.times, 0, timed{e, exact})
	return out
}
