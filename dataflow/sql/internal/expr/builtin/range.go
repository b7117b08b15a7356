package builtin

import (
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// ranges returns the functions of the built-in range types, and OVERLAPS.
func ranges() table {
	t := table{
		"overlaps(stamps|time, T, T, T) bool nulls":          overlaps,
		"overlaps(stamps, interval, T, interval) bool nulls": overlaps,
		"overlaps(stamps, interval, T, T) bool nulls":        overlaps,
		"overlaps(stamps, T, T, interval) bool nulls":        overlaps,
	}
	for name, bound := range map[string]string{
		"int4range": "int4", "int8range": "int8", "numrange": "numeric", "daterange": "date", "tsrange": "timestamp",
		"tstzrange": "timestamptz",
	} {
		for declaration, f := range rangeType(Kinds[bound]).functions() {
			t[strings.NewReplacer("R", name, "B", bound).Replace(declaration)] = f
		}
	}
	return t
}

// A rangeType is the kind of a range's bounds.
type rangeType row.Kind

// functions returns declarations with R for the type, and B for the type of its bounds.
func (t rangeType) functions() table {
	test := func(f func(row.Range) bool) One {
		return func(c *Site, a value) value { return row.BoolOf(f(t.read(c, a))) }
	}
	return table{
		"R(B, B) R nulls":        makeRange,
		"R(B, B, text!) R nulls": makeRange,
		"lower(R) B":             func(c *Site, a value) value { return t.read(c, a).Lower.Value },
		"upper(R) B":             func(c *Site, a value) value { return t.read(c, a).Upper.Value },
		"isempty(R) bool":        test(func(r row.Range) bool { return r.IsEmpty }),
		"lower_inc(R) bool":      test(func(r row.Range) bool { return r.Lower.IsIncluded }),
		"upper_inc(R) bool":      test(func(r row.Range) bool { return r.Upper.IsIncluded }),
		"lower_inf(R) bool":      test(func(r row.Range) bool { return !r.IsEmpty && r.Lower.IsNull() }),
		"upper_inf(R) bool":      test(func(r row.Range) bool { return !r.IsEmpty && r.Upper.IsNull() }),
		"@>(R, R|B) bool":        t.contains,
		"<@(R|B, R) bool":        swapped(t.contains),
		"&&(R, R) bool": func(c *Site, a, b value) value {
			x, y := t.read(c, a), t.read(c, b)
			return row.BoolOf(!x.IsEmpty && !y.IsEmpty && x.Lower.Precedes(y.Upper) && y.Lower.Precedes(x.Upper))
		},
	}
}

// read returns a range, or the range of a single value.
func (t rangeType) read(c *Site, a value) row.Range {
	if a.Kind != row.Opaque {
		point := row.Bound{Value: a, IsIncluded: true}
		return row.Range{Lower: point, Upper: point}
	}
	r, err := row.ParseRange(a.S, row.Kind(t), nil)
	c.Check(err)
	return r
}

func (t rangeType) contains(c *Site, a, b value) value {
	x, y := t.read(c, a), t.read(c, b)
	return row.BoolOf(y.IsEmpty || !x.IsEmpty && encloses(x.Lower, y.Lower, -1) && encloses(x.Upper, y.Upper, 1))
}

// encloses reports whether a bound reaches at least as far as another in a direction, which is -1 or 1.
func encloses(outer, inner row.Bound, direction int) bool {
	if outer.IsNull() || inner.IsNull() {
		return outer.IsNull()
	}
	order := row.Compare(outer.Value, inner.Value)
	return order == direction || order == 0 && (outer.IsIncluded || !inner.IsIncluded)
}

func makeRange(c *Site, a []value) value {
	ends := "[)"
	if len(a) == 3 {
		ends = a[2].S
	}
	c.need(slices.Contains([]string{"[)", "[]", "(]", "()"}, ends), "the bounds of a range must be [), [], (] or ()")
	lower := row.Bound{Value: a[0], IsIncluded: ends[0] == '['}
	upper := row.Bound{Value: a[1], IsIncluded: ends[1] == ']'}
	return c.must(row.Range{Lower: lower, Upper: upper}.Value())
}

func overlaps(c *Site, a []value) value {
	start, end := c.period(a[0], a[1])
	otherStart, otherEnd := c.period(a[2], a[3])
	if start.IsNull() || otherStart.IsNull() {
		return value{}
	}
	order := row.Compare(start, otherStart)
	if order > 0 {
		end, otherStart, otherEnd = otherEnd, start, end
	}
	if order != 0 && !end.IsNull() && row.Compare(otherStart, end) < 0 {
		return row.BoolOf(true)
	}
	return only(!end.IsNull() && !otherEnd.IsNull(), row.BoolOf(order == 0))
}

// period sorts the ends of a period, with NULL last. The second may be given as an interval.
func (c *Site) period(a, b value) (start, end value) {
	if b.Kind == row.Interval {
		if a.IsNull() {
			return a, a
		}
		b = later(&Site{At: c.At, Zone: c.Zone, Kind: a.Kind}, a, b)
	}
	if a.IsNull() || !b.IsNull() && row.Compare(a, b) > 0 {
		return b, a
	}
	return a, b
}
