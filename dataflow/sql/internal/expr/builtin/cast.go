package builtin

import (
	"fmt"
	"math"
	"strconv"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Cast returns the conversion between two kinds other than arrays, or nil. Its site must have the second kind.
func Cast(from, to row.Kind) One {
	isNumber := func(k row.Kind) bool { return k.IsInt() || k.IsFloat() || k == row.Numeric }
	switch {
	case from == to:
		return identity
	case to == row.Text:
		return func(c *Site, a value) value { return row.TextOf(c.asText(a)) }
	case from == row.Bool && to == row.Name:
		return func(_ *Site, a value) value { return value{Kind: to, S: row.Format(a, nil)} }
	case to.IsString():
		return func(c *Site, a value) value { return c.must(row.Parse(c.asText(a), row.Type{Kind: to}, nil)) }
	case from.IsString() || from == row.Null || from.IsJSON() && to.IsJSON():
		return func(c *Site, a value) value { return c.must(c.DateOrder.Parse(a.S, row.Type{Kind: to}, c.Zone)) }
	case from.IsInt() && to.IsInt(), from == row.Bool && to == row.Int4:
		return func(c *Site, a value) value { return c.integer(a.N, true) }
	case isNumber(from) && to.IsInt():
		return toInteger
	case isNumber(from) && to.IsFloat():
		return toFloat
	case isNumber(from) && to == row.Numeric:
		return toNumeric
	case from == row.Int4 && to == row.Bool:
		return func(_ *Site, a value) value { return row.BoolOf(a.N != 0) }
	case from.IsTime() && to.IsTime():
		return func(c *Site, a value) value { return c.convert(a, to, c.Zone) }
	case from == row.JSONB && (isNumber(to) || to == row.Bool):
		return fromJSON(Cast(row.Numeric, to))
	case from.IsInt() && to == row.OID:
		return toOID
	case from == row.OID && to == row.Int4:
		return func(_ *Site, a value) value { return value{Kind: to, N: int64(int32(a.N))} }
	case from == row.OID && to == row.Int8, from == row.Time && to == row.Interval:
		return func(_ *Site, a value) value { return value{Kind: to, N: a.N} }
	case to == row.Time && (from == row.Timestamp || from == row.Timestamptz || from == row.Interval):
		return toTimeOfDay
	}
	return nil
}

func (c *Site) asText(a value) string {
	switch a.Kind {
	case row.Bool:
		return strconv.FormatBool(a.IsTrue())
	case row.Char:
		return row.Canonical(a).S
	}
	return row.Format(a, c.Zone)
}

func toOID(c *Site, a value) value {
	n := int64(uint32(a.N))
	return value{Kind: row.OID, N: c.exact(n, n == a.N || a.Kind != row.Int8)}
}

func toInteger(c *Site, a value) value {
	if a.Kind == row.Numeric {
		a = row.Round(a, 0)
		return c.integer(a.N, a.S == "")
	}
	return c.integer(rounded(a.Float()))
}

// rounded returns the nearest integer, and whether an int64 holds it.
func rounded(f float64) (int64, bool) { return int64(math.RoundToEven(f)), -1<<63 <= f && f < 1<<63 }

func toFloat(c *Site, a value) value {
	switch {
	case a.Kind.IsFloat():
		return c.float(a.Float(), isInf(a), a.Float() == 0)
	case a.Kind.IsInt() && c.Kind == row.Float4:
		return c.float(float64(float32(a.N)), true, true)
	case a.Kind.IsInt(), c.Kind == row.Float8 && a.S == "" && a.Scale <= 18 && magnitude(a.N) < 1<<53:
		return row.FloatOf(float64(a.N) / float64(row.Pow10[a.Scale]))
	}
	return c.must(row.Parse(row.Format(a, nil), row.Type{Kind: c.Kind}, nil))
}

func toNumeric(c *Site, a value) value {
	if a.Kind.IsInt() {
		return whole(a.N)
	}
	digits := 15
	if a.Kind == row.Float4 {
		digits = 6
	}
	return c.must(row.Parse(strconv.FormatFloat(a.Float(), 'g', digits, 64), row.Type{Kind: row.Numeric}, nil))
}

func fromJSON(fromNumeric One) One {
	return func(c *Site, a value) value {
		switch t := row.JSON(a.S).Type(); {
		case t == "boolean" && c.Kind == row.Bool:
			return row.BoolOf(a.S == "true")
		case t == "number" && c.Kind != row.Bool:
			return fromNumeric(c, row.JSON(a.S).Number())
		case t != "null":
			c.failAs(row.InvalidParameter,
				fmt.Sprintf("cannot cast jsonb %s to type %v; take its text with ->> and cast that", t, c.Kind))
		}
		return value{}
	}
}
