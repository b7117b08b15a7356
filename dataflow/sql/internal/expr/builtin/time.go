package builtin

import (
	"cmp"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

var times = table{
	"+(date, int4) date": addDays,
	"+(int4, date) date": swapped(addDays),
	"-(date, int4) date": func(c *Site, a, b value) value { return addDays(c, a, row.IntOf(-b.N)) },
	"-(date, date) int4": func(c *Site, a, b value) value {
		c.need(a.Infinity() == 0 && b.Infinity() == 0, "cannot subtract infinite dates")
		return c.number(a.N - b.N)
	},
	"+(stamps, interval) T":       later,
	"+(interval, stamps) T":       swapped(later),
	"-(stamps, interval) T":       earlier,
	"+(date, interval) timestamp": later,
	"+(interval, date) timestamp": swapped(later),
	"-(date, interval) timestamp": earlier,
	"-(stamps, T) interval": func(c *Site, a, b value) value {
		if v, ok := c.infinite(a, b, -1); ok {
			return v
		}
		d := c.exact(row.Sub(a.N, b.N))
		return c.Interval(0, d/row.Day, d%row.Day)
	},
	"age(stamps, T) interval":          age,
	"date_bin(interval!, stamps, T) T": bin,
	"date_trunc(text!, stamps) T": func(c *Site, unit, a value) value {
		return c.truncate(cached(c, unit.S, "", func() row.Unit { return c.unit(unit.S) }), a, c.Zone)
	},
	"date_trunc(text!, timestamptz, text!) timestamptz": func(c *Site, a []value) value {
		return c.truncate(c.unit(a[0].S), a[1], c.zone(a[2]))
	},
	"timezone(text|interval!, timestamp) timestamptz": atZone,
	"timezone(text|interval!, timestamptz) timestamp": atZone,
	"extract(text!, date|stamps|interval) numeric":    extract,
	"date_part(text!, date|stamps|interval) float8":   datePart,

	"isfinite(date|stamps|interval) bool": func(_ *Site, a value) value { return row.BoolOf(a.Infinity() == 0) },
	"to_timestamp(float8) timestamptz": func(c *Site, a value) value {
		if isInf(a) {
			return row.InfinityOf(c.Kind, cmp.Compare(a.Float(), 0))
		}
		return c.moment(row.Add(c.exact(rounded((a.Float()-row.Year2000/row.Second)*row.Second)), row.Year2000))
	},
	"make_date(int4, int4, int4) date":                                          makeTime,
	"make_timestamp(int4, int4, int4, int4, int4, float8) timestamp":            makeTime,
	"make_timestamptz(int4, int4, int4, int4, int4, float8) timestamptz":        makeTime,
	"make_timestamptz(int4, int4, int4, int4, int4, float8, text!) timestamptz": makeTime,
}

// moment returns a finite time of the result's kind, or throws that it is out of range.
func (c *Site) moment(n int64, ok bool) value { return c.number(c.exact(n, ok && c.Kind.HoldsTime(n))) }

// floorMod returns the remainder that is not negative.
func floorMod(n, unit int64) int64 {
	n %= unit
	return n + n>>63&unit
}

func floorDiv(n, unit int64) int64 { return (n - floorMod(n, unit)) / unit }

// local returns the day and the time of day that the clocks show at a finite time.
func local(a value, zone *time.Location) (days, clock int64) {
	switch a.Kind {
	case row.Date:
		return a.N, 0
	case row.Timestamptz:
		a.N += row.Offset(a.N, zone)
	}
	return floorDiv(a.N, row.Day), floorMod(a.N, row.Day)
}

// fromLocal is the inverse of local.
func (c *Site) fromLocal(k row.Kind, days, clock int64, zone *time.Location) value {
	n := days
	if k != row.Date {
		n = c.exact(row.Add(c.exact(row.Mul(days, row.Day)), clock))
	}
	if k == row.Timestamptz {
		n = row.Instant(n, zone)
	}
	return value{Kind: k, N: c.exact(n, k.HoldsTime(n))}
}

func (c *Site) convert(a value, to row.Kind, zone *time.Location) value {
	if a.Infinity() != 0 {
		return value{Kind: to, N: a.N}
	}
	days, clock := local(a, zone)
	return c.fromLocal(to, days, clock, zone)
}

// monthOf returns the months from the year 0 to a day, and its day of the month.
func monthOf(days int64) (months, day int64) {
	y, m, d := value{Kind: row.Date, N: days}.Time(nil).Date()
	return 12*int64(y) + int64(m) - 1, int64(d)
}

// firstOf returns the first day of a month.
func firstOf(months int64) int64 {
	days, _ := row.Days(int(months/12), int(months%12)+1, 1)
	return days
}

func addDays(c *Site, a, b value) value {
	if a.Infinity() != 0 {
		return a
	}
	return c.moment(a.N+b.N, true)
}

func later(c *Site, a, b value) value { return c.shift(a, b, 1) }

func earlier(c *Site, a, b value) value { return c.shift(a, b, -1) }

// shift adds months and then days on the local calendar, and then the rest.
func (c *Site) shift(a, by value, sign int64) value {
	if a.Kind == row.Date {
		a = c.convert(a, row.Timestamp, nil)
	}
	if by.S != "" || !a.Kind.HoldsTime(a.N) {
		if v, ok := c.infinite(a, by, sign); ok {
			return v
		}
		byMonths, byDays, _ := parts(by)
		if byMonths != 0 {
			days, clock := local(a, c.Zone)
			months, day := monthOf(days)
			months += sign * byMonths
			a = c.fromLocal(a.Kind, min(firstOf(months)+day, firstOf(months+1))-1, clock, c.Zone)
		}
		if byDays != 0 {
			days, clock := local(a, c.Zone)
			a = c.fromLocal(a.Kind, days+sign*byDays, clock, c.Zone)
		}
	}
	return c.moment(row.Add(a.N, c.exact(row.Mul(sign, by.N))))
}

func age(c *Site, a, b value) value {
	if v, ok := c.infinite(a, b, -1); ok {
		return v
	}
	sign := int64(1)
	if a.N < b.N {
		a, b, sign = b, a, -1
	}
	aDays, aClock := local(a, c.Zone)
	bDays, bClock := local(b, c.Zone)
	aMonths, aDay := monthOf(aDays)
	bMonths, bDay := monthOf(bDays)
	months, days := aMonths-bMonths, aDay-bDay+floorDiv(aClock-bClock, row.Day)
	if days < 0 {
		months, days = months-1, days+firstOf(bMonths+1)-firstOf(bMonths)
	}
	return c.Interval(sign*months, sign*days, sign*floorMod(aClock-bClock, row.Day))
}

func bin(c *Site, a []value) value {
	if a[1].Infinity() != 0 {
		return a[1]
	}
	months, days, micros := parts(a[0])
	c.need(months == 0, "date_bin takes no stride with months or years; use date_trunc")
	stride := c.exact(row.Add(c.exact(row.Mul(days, row.Day)), micros))
	c.need(stride > 0, "stride must be greater than zero")
	c.need(a[2].Infinity() == 0, "origin out of range")
	return c.moment(row.Sub(a[1].N, floorMod(c.exact(row.Sub(a[1].N, a[2].N)), stride)))
}

func (c *Site) unit(name string) row.Unit {
	u := row.UnitOf(name)
	if u.Name == "" {
		fault.Throw(c.At, "unit %.40q not recognized; use one such as second, hour, day or month", name)
	}
	return u
}

func (c *Site) truncate(u row.Unit, a value, zone *time.Location) value {
	if a.Infinity() != 0 {
		return a
	}
	days, clock := local(a, zone)
	switch {
	case u.Micros != 0:
		return c.moment(a.N-clock%u.Micros, true)
	case u.Days != 0:
		days -= floorMod(days+3, u.Days) // 1970 began three days after a Monday
	default:
		months, _ := monthOf(days)
		origin := 12 * min(u.Months/1200, 1) // centuries and millennia begin in the year 1
		days = firstOf(months - floorMod(months-origin, u.Months))
	}
	return c.fromLocal(a.Kind, days, 0, zone)
}

// zone returns the zone of a name or an interval.
func (c *Site) zone(a value) *time.Location {
	if a.Kind == row.Interval {
		c.need(a.S == "" && magnitude(a.N) < 1000*row.Day, "the interval of a time zone must not have months or days")
		return time.FixedZone("", int(a.N/row.Second))
	}
	return cached(c, a.S, "", func() *time.Location {
		zone, err := row.ZoneIn(a.S, c.Zone)
		c.Check(err)
		return zone
	})
}

func atZone(c *Site, zone, a value) value {
	if a.Infinity() != 0 {
		return c.number(a.N)
	}
	return c.convert(a, c.Kind, c.zone(zone))
}

// sharedYears is the first year that only PostgreSQL's timestamps have.
const sharedYears = 294247

func makeTime(c *Site, a []value) value {
	t := row.Civil{Year: int(a[0].N), Month: int(a[1].N), Day: int(a[2].N), Zone: c.Zone}
	if t.Year < 0 {
		t.Year++
	}
	if len(a) > 3 {
		t.Hour, t.Minute, t.Micros = int(a[3].N), int(a[4].N), c.exact(rounded(a[5].Float()*row.Second))
	}
	if len(a) > 6 && !t.ReadOffset(a[6].S) {
		c.need(a[6].S >= "A", "invalid time zone; use a name, or an offset such as +02:00")
		t.Zone = c.zone(a[6])
	}
	v, ok := t.Value(c.Kind)
	const outOfRange = "date/time field value out of range"
	c.need(ok || t.Year < sharedYears, outOfRange)
	c.needAs(ok && a[0].N != 0 && t.Micros <= row.Minute, row.TimeFieldOverflow, outOfRange)
	return v
}
