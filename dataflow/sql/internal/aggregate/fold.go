package aggregate

import (
	"iter"
	"math"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

func arrayAgg(c call) {
	if c.kind == row.Array {
		matrixAgg(c)
		return
	}
	expr.CheckElement(c.argType(), c.site.At)
	c.Type = c.argType().Array()
	c.Fold = func(rows iter.Seq[[]row.Value]) (v row.Value) {
		var b []byte
		for r := range rows {
			b, v.Kind = row.Append(b, r[0]), row.Array
			c.site.Limit(int64(len(b)))
		}
		v.S = string(b)
		return v
	}
}

// matrixAgg binds array_agg of arrays.
func matrixAgg(c call) {
	c.Type = c.binder.Matrix(c.argType(), c.site.At)
	c.Fold = func(rows iter.Seq[[]row.Value]) row.Value {
		var b []byte
		separator, width := byte('{'), 0
		for r := range rows {
			n := len(row.Row(r[0].S).Values())
			if n == 0 || b != nil && n != width {
				fault.Throw(c.site.At, "array_agg needs arrays of one length that are neither empty nor NULL; "+
					"use jsonb_agg")
			}
			b, separator, width = row.AppendText(append(b, separator), r[0], nil), ',', n
			c.site.Limit(int64(len(b)))
		}
		if b == nil {
			return row.Value{}
		}
		return row.Value{Kind: row.Opaque, S: string(b) + "}"}
	}
}

// bitwise binds bit_and, bit_or and bit_xor.
func bitwise(c call) {
	if !c.kind.IsInt() {
		return
	}
	c.Type = c.argType()
	c.Fold = func(rows iter.Seq[[]row.Value]) (v row.Value) {
		for r := range rows {
			switch {
			case r[0].IsNull():
			case v.IsNull():
				v = r[0]
			case c.Name == "bit_and":
				v.N &= r[0].N
			case c.Name == "bit_or":
				v.N |= r[0].N
			default:
				v.N ^= r[0].N
			}
		}
		return v
	}
}

func stringAgg(c call) {
	c.Type.Kind = row.Text
	if c.kind == row.Bytea {
		c.Type.Kind = row.Bytea
	}
	c.cast(0, c.Type.Kind)
	c.cast(1, c.Type.Kind)
	c.Fold = func(rows iter.Seq[[]row.Value]) (v row.Value) {
		var b []byte
		for r := range rows {
			if r[0].IsNull() {
				continue
			}
			if !v.IsNull() {
				b = append(b, r[1].S...)
			}
			b, v.Kind = append(b, r[0].S...), c.Type.Kind
			c.site.Limit(int64(len(b)))
		}
		v.S = string(b)
		return v
	}
}

// printsArgs prepares arguments whose text becomes a part of the result.
func (c call) printsArgs() {
	for i, e := range c.Args {
		expr.CheckText(e)
		c.Args[i] = c.binder.InZone(e)
	}
}

// jsonTextAgg binds json_agg and json_object_agg.
func jsonTextAgg(c call) {
	c.printsArgs()
	c.Type.Kind = row.JSONText
	open, end := "[", "]"
	if len(c.Args) == 2 {
		open, end = "{ ", " }"
	}
	c.Fold = func(rows iter.Seq[[]row.Value]) row.Value {
		var b []byte
		for r := range rows {
			switch {
			case b == nil:
				b = append(b, open...)
			case r[0].Kind == row.Array || r[0].Kind == row.Record:
				b = append(b, ", \n "...)
			default:
				b = append(b, ", "...)
			}
			if len(r) == 2 {
				b = c.site.AppendMember(b, r[0], r[1])
			} else {
				b = row.AppendJSONText(b, r[0], c.site.Zone)
			}
			c.site.Limit(int64(len(b)))
		}
		if b == nil {
			return row.Value{}
		}
		return row.JSONTextOf(string(b) + end)
	}
}

// jsonAgg binds jsonb_agg and jsonb_object_agg.
func jsonAgg(c call) {
	c.printsArgs()
	last := len(c.Args) - 1
	c.Type.Kind = row.JSONB
	c.Fold = func(rows iter.Seq[[]row.Value]) row.Value {
		var members []row.Member
		key, size := row.TextOf(""), 0
		for r := range rows {
			if last > 0 {
				key = r[0]
			}
			m := c.site.Member(key, r[last])
			members, size = append(members, m), size+len(m.Key)+len(m.Value)+len(", ")
			c.site.Limit(int64(size))
		}
		if members == nil {
			return row.Value{}
		}
		return row.JSONOf("[{"[last], members).Value()
	}
}

func mode(c call) {
	c.Type = c.argType()
	c.Fold = func(rows iter.Seq[[]row.Value]) (best row.Value) {
		var current row.Value
		run, longest := 0, 0
		for r := range rows {
			if !builtin.Same(r[0], current) {
				current, run = r[0], 0
			}
			if run++; run > longest && !current.IsNull() {
				best, longest = current, run
			}
		}
		return best
	}
}

func percentile(c call) {
	if c.Name == "percentile_cont" && c.kind == row.Time {
		c.kind = row.Interval
		c.cast(0, c.kind)
	}
	if c.Name == "percentile_cont" && c.kind != row.Interval {
		c.cast(0, row.Float8)
	}
	if c.Args[1].Type.Kind == row.Array {
		fault.Refuse(c.site.At, "an array of fractions", "call "+c.Name+" for each")
	}
	c.cast(1, row.Float8)
	fraction := c.Args[1].Value
	if c.Args[1].Op != expr.OpConst {
		fault.Refuse(c.Args[1].At, "a fraction that is not a constant", "write a number such as 0.5")
	}
	if f := fraction.Float(); !(0 <= f && f <= 1) {
		fault.Throw(c.Args[1].At, "percentile value %v is not between 0 and 1", f)
	}
	c.Type = c.argType()
	c.Fold = func(rows iter.Seq[[]row.Value]) row.Value {
		var all []row.Value
		for r := range rows {
			if !r[0].IsNull() {
				all = append(all, r[0])
			}
		}
		return c.Pick(int64(len(all)), func(rank int64) row.Value { return all[rank] })
	}
	c.Pick = func(n int64, at func(int64) row.Value) row.Value {
		switch {
		case n <= 0 || fraction.IsNull():
			return row.Value{}
		case c.Name == "percentile_disc":
			return at(max(int64(math.Ceil(fraction.Float()*float64(n)))-1, 0))
		}
		i, part := math.Modf(float64(fraction.Float() * float64(n-1)))
		return c.interpolate([]row.Value{at(int64(i)), at(min(int64(i)+1, n-1))}, part)
	}
}

// interpolate returns the value that is a part of the way from the first one to the second.
func (c call) interpolate(v []row.Value, part float64) row.Value {
	switch {
	case part == 0:
		return v[0]
	case c.kind == row.Interval:
		way := builtin.AddIntervals(c.site, v[1], v[0], -1)
		return builtin.AddIntervals(c.site, v[0], builtin.MultiplyInterval(c.site, way, row.FloatOf(part)), 1)
	}
	return row.Canonical(row.FloatOf(v[0].Float() + float64(part*(v[1].Float()-v[0].Float()))))
}
