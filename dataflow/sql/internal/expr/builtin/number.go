package builtin

import (
	"math"
	"strconv"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

const (
	byZero       = "division by zero"
	negativeRoot = "cannot take square root of a negative number"
	badLogarithm = "cannot take logarithm of zero or a negative number"
)

// SQLSTATEs.
const (
	invalidLogarithm = "2201E"
	invalidPower     = "2201F"
)

var integers = table{
	"+(ints|floats|numeric) T": identity,

	"-(ints) T":     func(c *Site, a value) value { return c.integer(row.Sub(0, a.N)) },
	"@ abs(ints) T": func(c *Site, a value) value { return c.integer(max(a.N, -a.N), a.N != math.MinInt64) },
	"+(ints, T) T":  func(c *Site, a, b int64) int64 { return c.fit(row.Add(a, b)) },
	"-(ints, T) T":  func(c *Site, a, b int64) int64 { return c.fit(row.Sub(a, b)) },
	"*(ints, T) T":  func(c *Site, a, b int64) int64 { return c.fit(row.Mul(a, b)) },
	"/(ints, T) T": func(c *Site, a, b int64) int64 {
		c.needAs(b != 0, row.DivisionByZero, byZero)
		return c.fit(a/b, a != math.MinInt64 || b != -1)
	},
	"% mod(ints, T) T": func(c *Site, a, b int64) int64 {
		c.needAs(b != 0, row.DivisionByZero, byZero)
		return a % b
	},
	"~(ints) T":        func(c *Site, a value) value { return c.number(^a.N) },
	"&(ints, T) T":     func(c *Site, a, b value) value { return c.number(a.N & b.N) },
	"|(ints, T) T":     func(c *Site, a, b value) value { return c.number(a.N | b.N) },
	"#(ints, T) T":     func(c *Site, a, b value) value { return c.number(a.N ^ b.N) },
	">>(ints, int4) T": func(c *Site, a, b value) value { return c.number(a.N >> (b.N & (max(width(a), 32) - 1))) },
	"<<(ints, int4) T": func(c *Site, a, b value) value {
		unused := 64 - width(a)
		return c.number(a.N << (b.N & (max(width(a), 32) - 1)) << unused >> unused)
	},
	"gcd(int4|int8, T) T":    func(c *Site, a, b value) value { return toInteger(c, gcd(c, a, b)) },
	"lcm(int4|int8, T) T":    func(c *Site, a, b value) value { return toInteger(c, lcm(c, a, b)) },
	"to_bin(int4|int8) text": inBase(2),
	"to_oct(int4|int8) text": inBase(8),
	"to_hex(int4|int8) text": inBase(16),
}

func (c *Site) number(n int64) value { return value{Kind: c.Kind, N: n} }

func (c *Site) integer(n int64, ok bool) value { return c.number(c.fit(n, ok)) }

func (c *Site) fit(n int64, ok bool) int64 { return c.exact(n, ok && c.Kind.Holds(n)) }

func width(integer value) int64 { return 16 << (integer.Kind - row.Int2) }

func magnitude(n int64) uint64 { return uint64(max(n, -n)) }

func inBase(base int) One {
	return func(_ *Site, a value) value { return row.TextOf(strconv.FormatUint(uint64(a.N)&(1<<width(a)-1), base)) }
}

var floats = table{
	"+(floats, T) T": func(c *Site, a, b value) value {
		return c.float(a.Float()+b.Float(), isInf(a) || isInf(b), true)
	},
	"-(floats, T) T": func(c *Site, a, b value) value {
		return c.float(a.Float()-b.Float(), isInf(a) || isInf(b), true)
	},
	"*(floats, T) T": multiplyFloats,
	"/(floats, T) T": divideFloats,
	"^ power pow(float8, float8) float8": func(c *Site, a, b value) value {
		x, y := a.Float(), b.Float()
		c.checkPower(x, y, y == math.Floor(y))
		return c.float(pow(x, y), isInf(a) || isInf(b), x == 0 || isInf(a) || isInf(b))
	},
	"exp(float8) float8":     func(c *Site, a value) value { return c.float(math.Exp(a.Float()), isInf(a), isInf(a)) },
	"pi() float8":            func(*Site, []value) value { return row.FloatOf(math.Pi) },
	"degrees(float8) float8": func(c *Site, a value) value { return divideFloats(c, a, row.FloatOf(math.Pi/180)) },
	"radians(float8) float8": func(c *Site, a value) value { return multiplyFloats(c, a, row.FloatOf(math.Pi/180)) },
	"atan2(float8, float8) float8": func(_ *Site, a, b value) value {
		return row.FloatOf(math.Atan2(a.Float(), b.Float()))
	},
	"sign(float8) float8": func(_ *Site, a value) value {
		return row.FloatOf(float64(row.BoolOf(a.Float() > 0).N - row.BoolOf(a.Float() < 0).N))
	},
	"-(floats) T":                 ofFloat(func(x float64) float64 { return -x }),
	"@ abs(floats) T":             ofFloat(math.Abs),
	"ceil ceiling(float8) float8": ofFloat(math.Ceil),
	"floor(float8) float8":        ofFloat(math.Floor),
	"round(float8) float8":        ofFloat(math.RoundToEven),
	"trunc(float8) float8":        ofFloat(math.Trunc),
	"|/ sqrt(float8) float8":      ofFloat(math.Sqrt),
	"||/ cbrt(float8) float8":     ofFloat(math.Cbrt),
	"ln(float8) float8":           ofFloat(ln),
	"log log10(float8) float8":    ofFloat(log10),
	"sin(float8) float8":          ofFloat(math.Sin),
	"cos(float8) float8":          ofFloat(math.Cos),
	"tan(float8) float8":          ofFloat(math.Tan),
	"cot(float8) float8":          ofFloat(func(x float64) float64 { return 1 / math.Tan(x) }),
	"asin(float8) float8":         ofFloat(math.Asin),
	"acos(float8) float8":         ofFloat(math.Acos),
	"atan(float8) float8":         ofFloat(math.Atan),
	"sinh(float8) float8":         ofFloat(math.Sinh),
	"cosh(float8) float8":         ofFloat(math.Cosh),
	"tanh(float8) float8":         ofFloat(math.Tanh),
	"asinh(float8) float8":        ofFloat(math.Asinh),
	"acosh(float8) float8":        ofFloat(math.Acosh),
	"atanh(float8) float8":        ofFloat(math.Atanh),
	"erf(float8) float8":          ofFloat(math.Erf),
	"erfc(float8) float8":         ofFloat(math.Erfc),

	"width_bucket(float8|numeric, T, T, int4) int4": widthBucket,
}

func isInf(a value) bool { return math.Abs(a.Float()) > math.MaxFloat64 }

// float rounds f to the kind of the result. An infinity or a zero that the arguments do not explain is an error.
func (c *Site) float(f float64, mayBeInf, mayBeZero bool) value {
	if c.Kind == row.Float4 {
		f = float64(float32(f))
	}
	if math.IsNaN(f) {
		f = math.NaN() // processors differ in its bits, and a retraction must equal its row
	}
	c.needAs(mayBeInf || !math.IsInf(f, 0), row.NumberOutOfRange, "value out of range: overflow")
	c.needAs(mayBeZero || f != 0, row.NumberOutOfRange, "value out of range: underflow")
	return c.number(row.FloatOf(f).N)
}

func ofFloat(f func(float64) float64) One {
	return func(c *Site, a value) value {
		r := f(a.Float())
		if math.IsNaN(r) && !math.IsNaN(a.Float()) {
			fault.Throw(c.At, "input is out of range: the function is not defined for %s", row.Format(a, nil))
		}
		return c.float(r, true, true)
	}
}

func multiplyFloats(c *Site, a, b value) value {
	return c.float(a.Float()*b.Float(), isInf(a) || isInf(b), a.Float() == 0 || b.Float() == 0)
}

func divideFloats(c *Site, a, b value) value {
	c.needAs(b.Float() != 0 || math.IsNaN(a.Float()), row.DivisionByZero, byZero)
	return c.float(a.Float()/b.Float(), isInf(a), a.Float() == 0 || isInf(b))
}

func pow(x, y float64) float64 {
	if 0 < x && x < 0x1p-1022 && math.Abs(y) < 2 { // as in ln
		return math.Pow(x*0x1p60, y) * math.Pow(0x1p-60, y)
	}
	return math.Pow(x, y)
}

func ln(x float64) float64 {
	switch {
	case x <= 0:
		return math.NaN()
	case x < 0x1p-1022: // math.Log is wrong for these on amd64
		return math.Log(x*0x1p60) - 60*math.Ln2
	}
	return math.Log(x)
}

// log10 is exact for powers of ten, unlike math.Log10.
func log10(x float64) float64 {
	r := ln(x) / math.Ln10
	if n := math.Round(r); math.Abs(n) < 308 && math.Pow10(int(n)) == x {
		return n
	}
	return r
}

func (c *Site) checkPower(x, y float64, isWhole bool) {
	c.need(x != 0 || !(y < 0), "zero raised to a negative power is undefined")
	c.need(!(x < 0) || isWhole || math.IsNaN(y), "a negative number raised to a non-integer power is undefined")
}

func widthBucket(c *Site, a []value) value {
	x, low, high, count := a[0], a[1], a[2], a[3].N
	rough := value.Float
	if x.Kind == row.Numeric {
		rough = value.Sign
	}
	direction := row.Compare(high, low)
	c.need(count > 0 && direction != 0 && !math.IsNaN(rough(x)+0*rough(low)+0*rough(high)),
		"width_bucket needs a number, two different finite bounds and a count above zero")
	switch {
	case row.Compare(x, low)*direction < 0:
		return c.number(0)
	case row.Compare(x, high)*direction >= 0:
		return c.integer(count+1, true)
	case x.Kind == row.Numeric:
		return c.number(quotient(c, Multiply(c, Subtract(c, x, low), whole(count)), Subtract(c, high, low)).N + 1)
	}
	part, all := x.Float()-low.Float(), high.Float()-low.Float()
	if math.IsInf(all, 0) {
		part, all = x.Float()/2-low.Float()/2, high.Float()/2-low.Float()/2
	}
	return c.number(min(int64(float64(count)*(part/all))+1, count))
}
