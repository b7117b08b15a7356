package aggregate

import (
	"cmp"
	"math"
	"math/big"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// linear completes an aggregate that is NULL for fewer than some values.
func (c call) linear(k row.Kind, l layout, least int64, result func(Acc) row.Value) {
	c.Type.Kind, c.Add, c.Merge = k, l.add, l.merge
	c.Result = func(a Acc) row.Value {
		if a.Count < least {
			return row.Value{}
		}
		return result(a)
	}
}

func numeric(n int64) row.Value { return row.Value{Kind: row.Numeric, N: n} }

// sum binds sum and avg.
func sum(c call) {
	if c.kind == row.Time {
		c.kind = row.Interval
		c.cast(0, c.kind)
	}
	short := layout{mayBeShort: true}
	switch isAvg, isExact := c.Name == "avg", c.kind.IsInt() || c.kind == row.Numeric; {
	case isExact && isAvg:
		c.linear(row.Numeric, short, 1, func(a Acc) row.Value {
			return builtin.Divide(c.site, exactSum(a), numeric(a.Count))
		})
	case c.kind == row.Int2 || c.kind == row.Int4:
		toBigint := builtin.Cast(row.Numeric, row.Int8)
		c.linear(row.Int8, short, 1, func(a Acc) row.Value { return toBigint(c.site, exactSum(a)) })
	case isExact:
		c.linear(row.Numeric, short, 1, exactSum)
	case c.kind.IsFloat() && isAvg:
		c.linear(row.Float8, layout{}, 1, func(a Acc) row.Value {
			return row.FloatOf(c.floatSum(a).Float() / float64(a.Count))
		})
	case c.kind.IsFloat():
		c.linear(c.kind, layout{}, 1, c.floatSum)
	case c.kind == row.Interval && isAvg:
		c.linear(c.kind, layout{}, 1, func(a Acc) row.Value {
			return builtin.DivideInterval(c.site, c.intervalSum(a), row.FloatOf(float64(a.Count)))
		})
	case c.kind == row.Interval:
		c.linear(c.kind, layout{}, 1, c.intervalSum)
	}
}

func exactSum(a Acc) row.Value {
	if len(a.S) <= 1 {
		return row.Value{Kind: row.Numeric, N: a.N, Scale: a.shortScale()}
	}
	t := terms(a.S)
	if f := t.special(); f != 0 {
		return row.SpecialOf(f)
	}
	return row.NumericOf(t.total(sums))
}

func (c call) inRange(ok bool) {
	if !ok {
		c.site.Check(c.Type.Kind.OutOfRange())
	}
}

// float rounds x / 2^shift to the type of the result.
func (c call) float(x *big.Float, shift int) float64 {
	f, _ := x.SetMantExp(x, -shift).Float64()
	if c.Type.Kind == row.Float4 {
		narrow, _ := x.Float32()
		f = float64(narrow)
	}
	c.inRange(!math.IsInf(f, 0))
	return f
}

func (c call) floatSum(a Acc) row.Value {
	t := terms(a.S)
	f := t.special()
	if f == 0 {
		n, _ := t.total(sums)
		f = c.float(new(big.Float).SetInt(n), floatShift)
	}
	return row.Value{Kind: c.Type.Kind, N: row.FloatOf(f).N}
}

func (c call) intervalSum(a Acc) row.Value {
	t := terms(a.S)
	if f := t.special(); f != 0 {
		c.inRange(!math.IsNaN(f))
		return row.InfinityOf(row.Interval, cmp.Compare(f, 0))
	}
	var parts [3]int64
	t.each(sums, func(group int, n *big.Int) {
		c.inRange(n.IsInt64())
		parts[group] = n.Int64()
	})
	return c.site.Interval(parts[0], parts[1], parts[2])
}

// variance binds the variances and standard deviations.
func variance(c call) {
	k, nan := row.Numeric, row.SpecialOf(math.NaN())
	if c.kind.IsFloat() {
		k, nan = row.Float8, row.FloatOf(math.NaN())
	} else if !c.kind.IsInt() && c.kind != row.Numeric {
		return
	}
	isRoot, lost := strings.HasPrefix(c.Name, "stddev"), row.BoolOf(!strings.HasSuffix(c.Name, "_pop")).N
	c.linear(k, layout{hasSquares: true}, 1+lost, func(a Acc) row.Value {
		t, n := terms(a.S), big.NewInt(a.Count)
		if t.special() != 0 {
			return nan
		}
		x, scale := t.total(sums)
		xx, ofSquares := t.total(squares)
		xx = row.Shift(xx, 2*scale-ofSquares)
		spread := xx.Sub(xx.Mul(xx, n), x.Mul(x, x))
		pairs := n.Mul(n, big.NewInt(a.Count-lost))
		if spread.Sign() <= 0 {
			return row.Value{Kind: k}
		}
		if k == row.Float8 {
			f := c.float(new(big.Float).Quo(new(big.Float).SetInt(spread), new(big.Float).SetInt(pairs)), 2*floatShift)
			if isRoot {
				f = math.Sqrt(f)
			}
			return row.FloatOf(f)
		}
		v := builtin.Divide(c.site, row.NumericOf(spread, 2*scale), row.NumericOf(pairs, 0))
		if isRoot {
			v = builtin.Root(v, builtin.Scale(v))
		}
		return v
	})
}
