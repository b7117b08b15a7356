package window

import (
	"iter"
	"reflect"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// A layout is a valid Spec with the properties of its kind. It computes the bounds of windows and panes.
type layout struct {
	window.Spec
	overlapping bool          // windows share records, and are combined from one pane for each slide
	growing     bool          // bounds depend on the records, and two windows may become one
	endless     bool          // one window covers all time
	cumulative  bool          // the windows of a period have the same start
	calendar    *calendar     // nil unless bounds follow a calendar
	uneven      bool          // the size is no multiple of the slide, so windows do not end with each pane
	pane        time.Duration // greatest common divisor of size and slide
}

//go:noinline
func layoutOf(s window.Spec) layout {
	inEventTime := s
	inEventTime.Processing = false
	growing := !inEventTime.Fixed()
	l := layout{Spec: s, overlapping: s.Merges() && !growing, growing: growing, endless: !inEventTime.ByEventTime()}
	l.cumulative = s.Kind == window.CumulativeKind
	l.pane = s.Slide
	for rest := s.Size; rest > 0; {
		l.pane, rest = rest, l.pane%rest
	}
	l.uneven = l.pane != s.Slide
	if s.Kind == window.CalendarKind {
		l.calendar = newCalendar(s)
	}
	return l
}

// floor returns the last window bound that is not after t if there is a bound every step. For times before the year
// 1678 it may return MinTimestamp, because earlier bounds cannot be represented.
func (s layout) floor(t operator.Timestamp, step time.Duration) operator.Timestamp {
	since := modulo(time.Duration(t), step) - modulo(s.Offset, step)
	if since < 0 {
		since += step
	}
	return t.Add(-since)
}

// modulo returns d modulo step, which is never negative.
func modulo(d, step time.Duration) time.Duration {
	if d %= step; d < 0 {
		d += step
	}
	return d
}

// paneStart returns the start of the pane that a record with event time t belongs to. A pane is a whole window, or a
// part that overlapping windows share.
func (s layout) paneStart(t operator.Timestamp) operator.Timestamp {
	if s.endless {
		return operator.MinTimestamp
	}
	if s.calendar != nil {
		return s.calendar.window(t).start
	}
	return s.floor(t, s.pane)
}

// paneEnd returns the end of the pane that starts at start.
func (s layout) paneEnd(start operator.Timestamp) operator.Timestamp {
	if s.endless {
		return operator.MaxTimestamp
	}
	if s.calendar != nil {
		return s.calendar.window(start).end
	}
	return start.Add(s.pane)
}

// nextEnd returns the first end of a window after t, which is the start of a pane.
func (s layout) nextEnd(t operator.Timestamp) operator.Timestamp {
	if !s.uneven {
		return s.paneEnd(t)
	}
	return s.floor(t.Add(-s.Size), s.Slide).Add(s.Slide).Add(s.Size)
}

// lastWindowEnd returns the end of the last window that contains the pane with a given start.
func (s layout) lastWindowEnd(start operator.Timestamp) operator.Timestamp {
	if s.endless {
		return operator.MaxTimestamp
	}
	if s.calendar != nil {
		return s.calendar.window(start).end
	}
	if s.cumulative {
		start = s.floor(start, s.Size)
	} else if s.uneven {
		start = s.floor(start, s.Slide)
	}
	return start.Add(s.Size)
}

// isBetween reports whether t is in no window, because the slide exceeds the size.
func (s *layout) isBetween(t operator.Timestamp) bool {
	return s.Slide > s.Size && s.lastWindowEnd(s.paneStart(t)) <= t
}

// windowEnds yields the ends of the windows that contain the pane with a given start.
func (s layout) windowEnds(start operator.Timestamp) iter.Seq[operator.Timestamp] {
	return func(yield func(operator.Timestamp) bool) {
		end, last := s.nextEnd(start), s.lastWindowEnd(start)
		for yield(end) && end < last {
			end = s.nextEnd(end)
		}
	}
}

// windowStart returns the start of the window that ends at end.
func (s layout) windowStart(end operator.Timestamp) operator.Timestamp {
	if s.endless {
		return operator.MinTimestamp
	}
	if s.calendar != nil {
		return s.calendar.window(end.Add(-1)).start
	}
	if s.cumulative {
		return s.floor(end.Add(-1), s.Size)
	}
	return end.Add(-s.Size)
}

// expired reports whether a window that ends at end accepts no more records.
func (s layout) expired(end, watermark operator.Timestamp) bool {
	return watermark >= end.Add(s.Lateness)
}

// noTimeError returns the error for a record without event time.
func (s layout) noTimeError(record any) error {
	return operator.Errorf("assign %v window: record %s has no event time; read the source with "+
		"dataflow.EventTime", s, operator.Quote(record))
}

// lacksTime reports whether a record with event time t cannot be assigned because it has none.
func (s layout) lacksTime(t operator.Timestamp) bool {
	return t == operator.MinTimestamp && !s.endless
}

// meaning returns the properties that stored state of these windows depends on.
//
// The allowed lateness may only shrink between runs. Records and panes are deleted when no window accepts records any
// more. With a longer allowance a late record would find its window empty and produce a result of its own; with a
// shorter one it is late.
func (s layout) meaning() []state.Property {
	// Equal bounds have equal strings, whatever multiple of the slide the offset contains.
	switch {
	case s.growing || s.endless:
		s.Offset = 0
	case s.cumulative:
		s.Offset = modulo(s.Offset, s.Size)
	case s.calendar == nil:
		s.Offset = modulo(s.Offset, s.Slide)
	}
	clock := "event time"
	if s.Processing {
		clock = "processing time"
	}
	bounds := s.AllowLateness(0)
	bounds.Processing = false
	p := []state.Property{{Name: "window", Value: bounds.String()}, {Name: "clock", Value: clock}}
	if s.endless {
		return p
	}

	return append(p, state.Property{
		Name: "allowed lateness", Value: s.Lateness.String(),
		Accepts: func(stored string) bool {
			was, err := time.ParseDuration(stored)
			return err == nil && s.Lateness <= was
		},
	})
}

// presentCell shows a [cell] or a [sitting] as its bounds and its accumulator; see [state.Presenter].
func (s layout) presentCell(key, value reflect.Value, yield func(state.Item)) {
	switch {
	case s.growing:
		yield(state.Item{Start: new(value.Field(0).Int()), End: new(value.Field(1).Int()), Value: value.Field(2)})
	case s.endless:
		yield(state.Item{Value: value.Field(0)})
	default:
		start := key.Field(1).Int()
		yield(state.Item{Start: &start, End: new(int64(s.paneEnd(operator.Timestamp(start)))), Value: value.Field(0)})
	}
}

// presentRecord shows a [stamped] record of a join.
func presentRecord(key, value reflect.Value, yield func(state.Item)) {
	yield(state.Item{Label: key.Field(1), At: new(value.Field(0).Int()), Value: value.Field(1)})
}
