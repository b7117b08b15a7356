package builtin

import (
	"cmp"
	"math"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

var intervals = table{
	"-(interval) interval": func(c *Site, a value) value { return AddIntervals(c, row.IntervalOf(0, 0, 0), a, -1) },

	"+(interval, interval) interval": func(c *Site, a, b value) value { return AddIntervals(c, a, b, 1) },
	"-(interval, interval) interval": func(c *Site, a, b value) value { return AddIntervals(c, a, b, -1) },
	"*(interval, float8) interval":   MultiplyInterval,
	"*(float8, interval) interval":   swapped(MultiplyInterval),
	"/(interval, float8) interval":   DivideInterval,
	"justify_hours(interval) interval": ofParts(func(months, days, micros int64) (_, _, _ int64) {
		days, micros = carry(days, micros, row.Day)
		return months, days, micros
	}),
	"justify_days(interval) interval": ofParts(func(months, days, micros int64) (_, _, _ int64) {
		months, days = carry(months, days, 30)
		return months, days, micros
	}),
	"justify_interval(interval) interval": ofParts(func(months, days, micros int64) (_, _, _ int64) {
		days, micros = carry(30*months+days, micros, row.Day)
		return days / 30, days % 30, micros
	}),
	"date_trunc(text!, interval) interval": truncateInterval,

	"make_interval(int4=0, int4=0, int4=0, int4=0, int4=0, int4=0, float8=0) interval": func(c *Site, a []value) value {
		c.exact(0, row.Int4.Holds(12*a[0].N) && row.Int4.Holds(7*a[2].N))
		micros := c.exact(row.Add(a[4].N*row.Hour+a[5].N*row.Minute, c.exact(rounded(a[6].Float()*row.Second))))
		return c.Interval(12*a[0].N+a[1].N, 7*a[2].N+a[3].N, micros)
	},
}

func parts(interval value) (months, days, micros int64) {
	m, d, micros := interval.Interval()
	return int64(m), int64(d), micros
}

// Interval returns a finite interval, or throws that it is out of range.
func (c *Site) Interval(months, days, micros int64) row.Value {
	v := row.IntervalOf(int32(months), int32(days), micros)
	c.exact(0, row.Int4.Holds(months) && row.Int4.Holds(days) && v.Infinity() == 0)
	return v
}

func ofParts(f func(months, days, micros int64) (_, _, _ int64)) One {
	return func(c *Site, a value) value {
		if a.Infinity() != 0 {
			return a
		}
		return c.Interval(f(parts(a)))
	}
}

// carry moves whole units from low to high, and gives both the same sign.
func carry(high, low, unit int64) (_, _ int64) {
	high, low = high+low/unit, low%unit
	if sign := int64(cmp.Compare(high, 0)); sign*low < 0 {
		return high - sign, low + sign*unit
	}
	return high, low
}

// infinite returns a + sign*b if one of them is infinite.
func (c *Site) infinite(a, b value, sign int64) (value, bool) {
	x, y := a.Infinity(), int(sign)*b.Infinity()
	if x == 0 && y == 0 {
		return value{}, false
	}
	c.exact(0, x+y != 0)
	return row.InfinityOf(c.Kind, x+y), true
}

// AddIntervals returns a + b if sign is 1, and a - b if it is -1.
func AddIntervals(c *Site, a, b row.Value, sign int64) row.Value {
	if v, ok := c.infinite(a, b, sign); ok {
		return v
	}
	aMonths, aDays, _ := parts(a)
	bMonths, bDays, _ := parts(b)
	micros, ok := row.Add(a.N, b.N)
	if sign < 0 {
		micros, ok = row.Sub(a.N, b.N)
	}
	return c.Interval(aMonths+sign*bMonths, aDays+sign*bDays, c.exact(micros, ok))
}

// MultiplyInterval multiplies an interval by a float.
func MultiplyInterval(c *Site, a, b row.Value) row.Value {
	return c.stretch(a, isInf(b), func(x float64) float64 { return float64(x * b.Float()) })
}

// DivideInterval divides an interval by a float.
func DivideInterval(c *Site, a, b row.Value) row.Value {
	c.needAs(b.Float() != 0, row.DivisionByZero, byZero)
	return c.stretch(a, false, func(x float64) float64 { return x / b.Float() })
}

// stretch applies f to each part of an interval. Fractions spill into the next smaller part. The conversions to float64
// forbid fused operations, with which processors would differ.
func (c *Site) stretch(a value, isInfinite bool, f func(float64) float64) value {
	if isInfinite || a.Infinity() != 0 {
		r := f(float64(row.Compare(a, row.IntervalOf(0, 0, 0))) * math.Inf(1))
		c.exact(0, !math.IsNaN(r))
		return row.InfinityOf(row.Interval, cmp.Compare(r, 0))
	}
	toMillionths := func(x float64) float64 { return math.RoundToEven(x*1e6) / 1e6 }
	m, d, t := parts(a)
	months, ofMonth := math.Modf(f(float64(m)))
	days, ofDay := math.Modf(f(float64(d)))
	spilled := toMillionths(ofMonth * 30)
	seconds := toMillionths((ofDay + spilled - math.Trunc(spilled)) * 86400)
	days += math.Trunc(spilled) + math.Trunc(seconds/86400)
	micros := f(float64(t)) + float64(math.Mod(seconds, 86400)*row.Second)
	return c.Interval(c.exact(rounded(months)), c.exact(rounded(days)), c.exact(rounded(micros)))
}

func truncateInterval(c *Site, unit, a value) value {
	u := cached(c, unit.S, "", func() row.Unit { return c.unit(unit.S) })
	c.need(u.Days != 7, `unit "week" not supported for type interval`)
	switch months, days, micros := parts(a); {
	case a.Infinity() != 0:
		return a
	case u.Months != 0:
		return c.Interval(months-months%u.Months, 0, 0)
	case u.Days != 0:
		return c.Interval(months, days, 0)
	default:
		return c.Interval(months, days, micros-micros%u.Micros)
	}
}
