// Package windows computes the windows of a time. All times and lengths are in microseconds.
package windows

import (
	"fmt"
	"time"
)

// Day is the length of a day without a change of the clocks.
const Day = 24 * 60 * 60 * 1_000_000

// A Spec describes the windows of a function in FROM.
type Spec struct {
	Func string // tumble, hop, cumulate or session
	// Size is the greatest length, or the gap of sessions. It is 0 if Months is not.
	Size, Months int64
	// Step is the time between two starts of hop, and between two ends of cumulate.
	Step   int64
	Offset int64 // of the first window, from the start of 1970
	// Zone is nil unless the windows begin at its midnights.
	Zone *time.Location
}

// String describes the windows. Stored state depends on it.
func (s *Spec) String() string {
	text := fmt.Sprintf("%s %v", s.Func, Duration(s.Size))
	if s.Months > 0 {
		text = fmt.Sprintf("%s %d months", s.Func, s.Months)
	}
	if s.Step > 0 {
		text += fmt.Sprintf(" every %v", Duration(s.Step))
	}
	if s.Offset != 0 {
		text += fmt.Sprintf(" offset %v", Duration(s.Offset))
	}
	if s.Zone != nil {
		text += " in " + s.Zone.String()
	}
	return text
}

// Duration converts a length.
func Duration(micros int64) time.Duration { return time.Duration(micros) * time.Microsecond }

// IsFixed reports whether the windows are independent of calendars.
func (s *Spec) IsFixed() bool { return s.Months == 0 && s.Zone == nil }

// Lengths returns bounds for the length of a window that is not a session.
func (s *Spec) Lengths() (least, most int64) {
	least, most = s.Size+s.Months*28*Day, s.Size+s.Months*31*Day
	if s.Zone != nil { // zones have crossed the date line
		least, most = least-Day, most+Day
	}
	if s.Func == "cumulate" {
		least = 0
	}
	return least, most
}

// Each calls f for each window [start, end) that has the time t.
func (s *Spec) Each(t int64, f func(start, end int64)) {
	if s.Func == "hop" {
		wall := s.wall(t)
		for start := floor(wall-s.Offset, s.Step) + s.Offset; start+s.Size > wall; start -= s.Step {
			f(s.instant(start), s.instant(start+s.Size))
		}
		return
	}
	from, to := s.period(s.wall(t))
	start, end := s.instant(from), s.instant(to)
	switch {
	case s.Func == "tumble":
	case s.Step%Day == 0:
		for e := from + floor(s.wall(t)-from, s.Step) + s.Step; e < to; e += s.Step {
			f(start, s.instant(e))
		}
	default:
		for e := start + floor(t-start, s.Step) + s.Step; e < end; e += s.Step {
			f(start, e)
		}
	}
	f(start, end)
}

// LastEnd returns the end of the longest window with a start.
func (s *Spec) LastEnd(start int64) int64 {
	if s.IsFixed() {
		return start + s.Size
	}
	if s.Func == "hop" {
		return s.instant(floor(s.wall(start), Day) + s.Size)
	}
	_, to := s.period(s.wall(start))
	return s.instant(to)
}

// period returns the bounds of the tumbling window of a time on the zone's clocks.
func (s *Spec) period(wall int64) (from, to int64) {
	if s.Months == 0 {
		from = floor(wall-s.Offset, s.Size) + s.Offset
		return from, from + s.Size
	}
	year, month, _ := time.UnixMicro(wall - s.Offset).UTC().Date()
	first := time.Unix(0, 0).UTC().AddDate(0, int(floor(int64(year-1970)*12+int64(month-1), s.Months)), 0)
	return first.UnixMicro() + s.Offset, first.AddDate(0, int(s.Months), 0).UnixMicro() + s.Offset
}

// wall returns what the zone's clocks show at an instant.
func (s *Spec) wall(t int64) int64 {
	if s.Zone == nil {
		return t
	}
	_, offset := time.UnixMicro(t).In(s.Zone).Zone()
	return t + int64(offset)*1e6
}

// instant returns the time at which the zone's clocks first reach or skip a time.
func (s *Spec) instant(wall int64) int64 {
	if s.Zone == nil {
		return wall
	}
	for t := wall - Day; ; { // through the zone's periods of one offset
		reached := max(t, wall-(s.wall(t)-t))
		_, end := time.UnixMicro(t).In(s.Zone).ZoneBounds()
		if end.IsZero() || reached < end.UnixMicro() || end.UnixMicro() <= t {
			return reached
		}
		t = end.UnixMicro()
	}
}

// floor returns the greatest multiple of unit that is not above n.
func floor(n, unit int64) int64 { return n - (n%unit+unit)%unit }
