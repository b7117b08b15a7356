package builtin

import (
	"math"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

var timesOfDay = table{
	"+(time, interval) time":  laterInDay,
	"+(interval, time) time":  swapped(laterInDay),
	"-(time, interval) time":  func(c *Site, a, b value) value { return withinDay(a.N - toTimeOfDay(c, b).N) },
	"-(time, time) interval":  func(_ *Site, a, b value) value { return row.IntervalOf(0, 0, a.N-b.N) },
	"+(date, time) timestamp": onDate,
	"+(time, date) timestamp": swapped(onDate),

	"extract(text!, time) numeric":  partOfDay,
	"date_part(text!, time) float8": partOfDay,
	"make_time(int4, int4, float8) time": func(c *Site, a []value) value {
		hour, minute, micros := a[0].N, a[1].N, math.RoundToEven(a[2].Float()*1e6)
		n := (hour*60+minute)*60e6 + int64(micros)
		c.need(uint64(hour) <= 24 && uint64(minute) < 60 && 0 <= micros && micros <= 60e6 && n <= row.Day,
			"time field value out of range")
		return value{Kind: row.Time, N: n}
	},
}

func withinDay(micros int64) value {
	return value{Kind: row.Time, N: (micros%row.Day + row.Day) % row.Day}
}

// toTimeOfDay casts a timestamp or an interval.
func toTimeOfDay(c *Site, a value) value {
	if a.Infinity() != 0 {
		c.need(a.Kind != row.Interval, "an infinite interval has no time of day")
		return value{}
	}
	if a.Kind == row.Timestamptz {
		a = c.convert(a, row.Timestamp, c.Zone)
	}
	return withinDay(a.N)
}

func laterInDay(c *Site, a, b value) value { return withinDay(a.N + toTimeOfDay(c, b).N) }

func onDate(c *Site, date, a value) value {
	return later(c, c.convert(date, row.Timestamp, nil), row.IntervalOf(0, 0, a.N))
}

func partOfDay(c *Site, unit, a value) value {
	name := row.UnitOf(unit.S).Name
	if name != "hour" && name != "minute" && !strings.Contains(name, "second") && !strings.EqualFold(unit.S, "epoch") {
		fault.Throw(c.At, "unit %.40q is not supported for type time; use hour, minute, second or epoch", unit.S)
	}
	part := times["extract(text!, date|stamps|interval) numeric"].(Two)(c, unit, row.IntervalOf(0, 0, a.N))
	return Cast(part.Kind, c.Kind)(c, part)
}
