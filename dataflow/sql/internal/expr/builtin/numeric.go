package builtin

import (
	"math"
	"math/big"
	"math/bits"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

var numerics = table{
	"+(numeric, numeric) numeric":           add,
	"-(numeric, numeric) numeric":           Subtract,
	"*(numeric, numeric) numeric":           Multiply,
	"/(numeric, numeric) numeric":           Divide,
	"% mod(numeric, numeric) numeric":       remainder,
	"div(numeric, numeric) numeric":         quotient,
	"gcd(numeric, numeric) numeric":         gcd,
	"lcm(numeric, numeric) numeric":         lcm,
	"^ power pow(numeric, numeric) numeric": power,
	"log(numeric, numeric) numeric":         logarithm,
	"ln(numeric) numeric":                   naturalLogarithm,
	"exp(numeric) numeric":                  exponential,
	"sqrt(numeric) numeric":                 squareRoot,
	"@ abs(numeric) numeric":                absolute,

	"log log10(numeric) numeric":     func(c *Site, a value) value { return logarithm(c, whole(10), a) },
	"-(numeric) numeric":             func(c *Site, a value) value { return Subtract(c, whole(0), a) },
	"sign(numeric) numeric":          func(_ *Site, a value) value { return special(min(max(a.Sign(), -1), 1)) },
	"ceil ceiling(numeric) numeric":  func(c *Site, a value) value { return c.round(a, 0, 1) },
	"floor(numeric) numeric":         func(c *Site, a value) value { return c.round(a, 0, -1) },
	"round(numeric, int4=0) numeric": func(c *Site, a, b value) value { return c.round(a, b.N, 0) },
	"trunc(numeric, int4=0) numeric": func(c *Site, a, b value) value { return c.round(a, b.N, -a.Sign()) },
	"trim_scale(numeric) numeric":    func(_ *Site, a value) value { return row.Canonical(a) },
	"min_scale(numeric) int4":        func(c *Site, a value) value { return scaleOrNull(c, row.Canonical(a)) },
	"scale(numeric) int4":            scaleOrNull,
	"factorial(int8) numeric": func(c *Site, a value) value {
		return row.NumericOf(new(big.Int).MulRange(1, c.exact(a.N, uint64(a.N) <= 32177)), 0)
	},
}

func whole(n int64) value { return value{Kind: row.Numeric, N: n} }

// special returns the result of an operation on NaN or an infinity, from the same operation on the signs.
func special(f float64) value {
	if math.Abs(f) <= 1 {
		return whole(int64(f))
	}
	return row.SpecialOf(f)
}

// bounded returns v unless it has too many digits.
func (c *Site) bounded(v value) value {
	if len(v.S) > row.MaxDigits {
		_, exponent := v.Digits(nil)
		c.exact(0, exponent <= row.MaxDigits)
	}
	return v
}

// Scale returns the number of digits behind the point of a numeric.
func Scale(a row.Value) int {
	_, fraction, _ := strings.Cut(a.S, ".")
	return int(a.Scale) + len(fraction)
}

func scaleOrNull(c *Site, a value) value {
	if a.IsSpecial() {
		return value{}
	}
	return c.number(int64(Scale(a)))
}

func aligned(a, b value) (x, y *big.Int, scale int) {
	x, aScale := a.Decimal()
	y, bScale := b.Decimal()
	scale = max(aScale, bScale)
	return row.Shift(x, scale-aScale), row.Shift(y, scale-bScale), scale
}

func add(c *Site, a, b value) value {
	if x, y, scale, ok := row.Align(a, b); ok {
		if n, ok := row.Add(x, y); ok {
			return value{Kind: row.Numeric, N: n, Scale: scale}
		}
	}
	if a.IsSpecial() || b.IsSpecial() {
		return special(a.Sign() + b.Sign())
	}
	x, y, scale := aligned(a, b)
	return c.bounded(row.NumericOf(x.Add(x, y), scale))
}

// Subtract returns the difference of two numerics.
func Subtract(c *Site, a, b row.Value) row.Value { return add(c, a, Multiply(c, b, whole(-1))) }

// Multiply returns the product of two numerics.
func Multiply(c *Site, a, b row.Value) row.Value {
	if n, ok := row.Mul(a.N, b.N); ok && a.S == "" && b.S == "" && a.Scale|b.Scale < 128 {
		return value{Kind: row.Numeric, N: n, Scale: a.Scale + b.Scale}
	}
	if a.IsSpecial() || b.IsSpecial() {
		return special(a.Sign() * b.Sign())
	}
	x, aScale := a.Decimal()
	y, bScale := b.Decimal()
	v := row.NumericOf(x.Mul(x, y), aScale+bScale)
	if aScale+bScale > row.MaxScale {
		v = row.Round(v, row.MaxScale)
	}
	return c.bounded(v)
}

// maxInexact is the greatest scale of a result that is not exact.
const maxInexact = 1000

// inexactScale returns the scale of a result near 10^exponent: 16 digits in all, and no fewer places than an argument.
func inexactScale(exponent int, a, b value) int {
	return min(max(16-exponent, Scale(a), Scale(b)), maxInexact)
}

// leading returns the first digit of a numeric in base 10,000, and its power. PostgreSQL estimates results from these.
func leading(a value) (digit, power int) {
	digits, exponent := a.Digits(make([]byte, 0, 24))
	if len(digits) == 0 {
		return 0, 0
	}
	for _, d := range append(digits, "000"...)[:(exponent-1)&3+1] {
		digit = digit*10 + int(d-'0')
	}
	return digit, (exponent - 1) >> 2
}

// Divide returns the quotient of two numerics.
func Divide(c *Site, a, b row.Value) row.Value {
	c.needAs(b.Sign() != 0 || a.S == "NaN", row.DivisionByZero, byZero)
	if a.IsSpecial() || b.IsSpecial() {
		return special(a.Sign() / b.Sign())
	}
	aDigit, aPower := leading(a)
	bDigit, bPower := leading(b)
	if aDigit <= bDigit {
		aPower--
	}
	scale := inexactScale(4*(aPower-bPower), a, b)
	shift := scale + Scale(b) - Scale(a)
	if a.S == "" && b.S == "" && shift <= 36 && scale <= math.MaxUint8 {
		n, ok := row.Mul(a.N, row.Pow10[max(shift-18, 0)])
		hi, lo := bits.Mul64(magnitude(n), uint64(row.Pow10[min(shift, 18)]))
		if d := magnitude(b.N); ok && hi < d {
			if q, r := bits.Div64(hi, lo, d); q < math.MaxInt64 {
				return value{Kind: row.Numeric, N: int64(q+2*r/d) * int64(a.Sign()*b.Sign()), Scale: uint8(scale)}
			}
		}
	}
	x, y, _ := aligned(a, b)
	return c.bounded(row.NumericOf(row.Quo(row.Shift(x, scale), y), scale))
}

func quotient(c *Site, a, b value) value {
	if a.IsSpecial() || b.IsSpecial() || b.Sign() == 0 {
		return Divide(c, a, b)
	}
	x, y, _ := aligned(a, b)
	return c.bounded(row.NumericOf(x.Quo(x, y), 0))
}

func remainder(c *Site, a, b value) value {
	c.needAs(b.Sign() != 0 || a.S == "NaN", row.DivisionByZero, byZero)
	switch x, y, scale, ok := row.Align(a, b); {
	case ok:
		return value{Kind: row.Numeric, N: x % y, Scale: scale}
	case a.IsSpecial() || b.S == "NaN":
		return special(math.NaN())
	case b.IsSpecial():
		return a
	}
	x, y, scale := aligned(a, b)
	return row.NumericOf(x.Rem(x, y), scale)
}

func absolute(c *Site, a value) value {
	if a.Sign() < 0 {
		return Multiply(c, a, whole(-1))
	}
	return a
}

func gcd(_ *Site, a, b value) value {
	if a.IsSpecial() || b.IsSpecial() {
		return special(math.NaN())
	}
	x, y, scale := aligned(a, b)
	return row.NumericOf(x.GCD(nil, nil, x, y), scale)
}

func lcm(c *Site, a, b value) value {
	d := gcd(c, a, b)
	if d.Sign() == 0 {
		return d
	}
	return row.Round(absolute(c, Multiply(c, quotient(c, a, d), b)), Scale(d))
}

// round rounds up if direction is 1, down if it is -1, and else to the nearest.
func (c *Site) round(a value, places int64, direction float64) value {
	scale := int(min(max(places, -row.MaxDigits-1), row.MaxScale))
	r := row.Round(a, scale)
	if direction != 0 && float64(row.Compare(a, r)) == direction {
		r = add(c, r, row.NumericOf(big.NewInt(int64(direction)), scale))
	}
	return c.bounded(r)
}
