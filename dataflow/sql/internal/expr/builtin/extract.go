package builtin

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

const julian1970 = 2440588

// A field is a part of a time or an interval.
type field struct {
	row.Unit
	grows bool // it is infinite if the whole is; other fields are then NULL
}

func (c *Site) field(name string, k row.Kind) field {
	f := field{Unit: row.UnitOf(name)}
	f.Name = cmp.Or(f.Name, strings.ToLower(name))
	f.grows = f.Months >= 12 || k == row.Interval && (f.Days == 1 || f.Micros == row.Hour)
	ok := f.Months+f.Days != 0 || f.Micros != 0 && k != row.Date
	switch f.Name {
	case "epoch":
		ok, f.grows = true, true
	case "isoyear", "julian":
		ok, f.grows = k != row.Interval, true
	case "dow", "isodow", "doy":
		ok = k != row.Interval
	case "timezone", "timezone_hour", "timezone_minute":
		ok = k == row.Timestamptz
	}
	if !ok {
		fault.Throw(c.At, "unit %.40q not recognized for type %v; use one such as year, day or epoch", name, k)
	}
	return f
}

func extract(c *Site, name, a value) value {
	f := cached(c, name.S, "", func() field { return c.field(name.S, a.Kind) })
	switch sign := a.Infinity(); {
	case sign != 0 && f.grows:
		return special(math.Inf(sign))
	case sign != 0:
		return value{}
	case a.Kind == row.Interval:
		return f.ofInterval(c, a)
	case f.Name == "epoch" && a.Kind == row.Date:
		return whole(a.N * 86400)
	case f.Name == "epoch":
		return seconds(a.N)
	}
	switch days, clock := local(a, c.Zone); {
	case f.Micros != 0:
		return f.ofClock(clock)
	case f.Name == "julian" && a.Kind == row.Date:
		return whole(days + julian1970)
	case f.Name == "julian":
		return add(c, whole(days+julian1970), Divide(c, whole(clock), whole(row.Day)))
	}
	return whole(int64(calendar(f.Name, a.Time(c.Zone))))
}

func datePart(c *Site, name, a value) value {
	if a.Kind == row.Date {
		a = c.convert(a, row.Timestamp, nil)
	}
	if a = extract(c, name, a); a.IsNull() {
		return a
	}
	return toFloat(c, a)
}

func seconds(micros int64) value { return value{Kind: row.Numeric, N: micros, Scale: 6} }

func (f field) ofClock(micros int64) value {
	switch f.Micros {
	case row.Hour:
		return whole(micros / row.Hour)
	case row.Minute:
		return whole(micros / row.Minute % 60)
	}
	return value{Kind: row.Numeric, N: micros % row.Minute, Scale: uint8(slices.Index(row.Pow10[:], f.Micros))}
}

func (f field) ofInterval(c *Site, a value) value {
	switch months, days, micros := parts(a); {
	case f.Micros != 0:
		return f.ofClock(micros)
	case f.Days != 0:
		return whole(days / f.Days)
	case f.Months == 1:
		return whole(months % 12)
	case f.Months == 3:
		return whole(months%12/3 + (months>>63 | 1))
	case f.Months != 0:
		return whole(months / f.Months)
	default:
		return add(c, whole(months/12*(365.25*86400)+(months%12*30+days)*86400), seconds(micros))
	}
}

// ordinal counts spans of years from the year 1, and skips 0.
func ordinal(year, span int) int {
	if year > 0 {
		return (year-1)/span + 1
	}
	return year/span - 1
}

// calendar returns a field of a time's date or zone.
func calendar(name string, t time.Time) int {
	switch name {
	case "day":
		return t.Day()
	case "dow":
		return int(t.Weekday())
	case "isodow":
		return int(t.Weekday()+6)%7 + 1
	case "doy":
		return t.YearDay()
	case "week":
		_, week := t.ISOWeek()
		return week
	case "month":
		return int(t.Month())
	case "quarter":
		return int(t.Month()+2) / 3
	case "year":
		return ordinal(t.Year(), 1)
	case "isoyear":
		year, _ := t.ISOWeek()
		return ordinal(year, 1)
	case "decade":
		return int(floorDiv(int64(t.Year()), 10))
	case "century":
		return ordinal(t.Year(), 100)
	case "millennium":
		return ordinal(t.Year(), 1000)
	}
	switch _, offset := t.Zone(); name {
	case "timezone_hour":
		return offset / 3600
	case "timezone_minute":
		return offset / 60 % 60
	default:
		return offset
	}
}
