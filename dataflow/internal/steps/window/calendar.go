package window

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// A calendar computes the bounds of calendar windows. It writes dates and readings of clocks as times in UTC.
type calendar struct {
	unit   window.Unit
	zone   *time.Location
	offset time.Duration
	last   bounds // the latest result of window
}

func newCalendar(s window.Spec) *calendar {
	zone, err := time.LoadLocation(s.Zone)
	if err != nil {
		panic(err) // a flow with an unknown zone is never built
	}
	return &calendar{unit: s.Unit, zone: zone, offset: s.Offset}
}

// window returns the window that contains t.
func (c *calendar) window(t operator.Timestamp) bounds {
	if c.last.start <= t && t < c.last.end {
		return c.last
	}
	at := t.Time()
	date := c.firstDay(at.Add(c.zoneOffset(at)).Add(-c.offset))
	for !c.begin(c.next(date)).After(at) { // the clocks have been set back across a bound
		date = c.next(date)
	}
	c.last = bounds{clamp(c.begin(date)), clamp(c.begin(c.next(date)))}
	return c.last
}

// firstDay returns the first date of the unit that contains a reading.
func (c *calendar) firstDay(clock time.Time) time.Time {
	year, month, day := clock.Date()
	switch c.unit {
	case window.Week:
		day -= (int(clock.Weekday()) + 6) % 7
	case window.Month:
		day = 1
	case window.Year:
		month, day = time.January, 1
	}
	return time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
}

// next returns the first date of the next unit.
func (c *calendar) next(date time.Time) time.Time {
	switch c.unit {
	case window.Week:
		return date.AddDate(0, 0, 7)
	case window.Month:
		return date.AddDate(0, 1, 0)
	case window.Year:
		return date.AddDate(1, 0, 0)
	}
	return date.AddDate(0, 0, 1)
}

// begin returns the first instant at which the clocks show the beginning of a date or a later time. [time.Date] makes
// no promise for a time that occurs twice or never.
func (c *calendar) begin(date time.Time) time.Time {
	clock := date.Add(c.offset)
	before := c.zoneOffset(clock.Add(-24 * time.Hour))
	first := clock.Add(-before)
	after := c.zoneOffset(first)
	if after == before {
		return first
	}
	change, _ := first.In(c.zone).ZoneBounds()
	if second := clock.Add(-after); second.After(change) {
		return second
	}
	return change
}

func (c *calendar) zoneOffset(t time.Time) time.Duration {
	_, seconds := t.In(c.zone).Zone()
	return time.Duration(seconds) * time.Second
}

// clamp returns the timestamp that is nearest to t.
func clamp(t time.Time) operator.Timestamp { return operator.Timestamp(t.Sub(time.Unix(0, 0))) }
