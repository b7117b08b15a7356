package builtin

import (
	"fmt"
	"math"
	"math/big"
	"strconv"

	"github.com/cockroachdb/apd/v3"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// maxPrecision bounds the digits, and so the time, of an inexact power or logarithm.
const maxPrecision = 500

func squareRoot(c *Site, a value) value {
	c.needAs(!(a.Sign() < 0), invalidPower, negativeRoot)
	if a.IsSpecial() {
		return a
	}
	_, power := leading(a)
	return Root(a, inexactScale(2*power+1, a, a))
}

// Root returns the square root of a finite numeric that is not negative.
func Root(a row.Value, scale int) row.Value {
	n, old := a.Decimal()
	finer := max(scale+1, old)
	return row.Round(row.NumericOf(n.Sqrt(row.Shift(n, 2*finer-old)), finer), scale)
}

// approximate returns the nearest float, which may be zero or infinite.
func approximate(a value) float64 {
	f, _ := strconv.ParseFloat(row.Format(a, nil), 64)
	return f
}

// order returns about the logarithm to base 10 of a numeric's magnitude.
func order(a value) float64 {
	digits, exponent := a.Digits(nil)
	f, _ := strconv.ParseFloat("0."+string(digits), 64)
	return log10(f) + float64(exponent)
}

// logOrder estimates the power of ten of a numeric's natural logarithm.
func (c *Site) logOrder(a value) int {
	switch d := Subtract(c, a, whole(1)); {
	case d.Sign() == 0:
		return 0
	case math.Abs(approximate(d)) <= 0.1:
		_, exponent := d.Digits(nil)
		return exponent - 1
	}
	return int(log10(math.Abs(order(a) * math.Ln10)))
}

// inexact returns the result of f for two numerics, which is near 10^exponent.
func (c *Site) inexact(exponent int, a, b value, f func(e *apd.ErrDecimal, x, y *apd.Decimal) *apd.Decimal) value {
	scale := inexactScale(exponent, a, b)
	if exponent+scale > maxPrecision {
		fault.Refuse(c.At, fmt.Sprintf("a power or logarithm with more than %d digits", maxPrecision),
			"round the arguments, or cast them to double precision")
	}
	decimal := func(v value) *apd.Decimal {
		n, scale := v.Decimal()
		return apd.NewWithBigInt(new(apd.BigInt).SetMathBigInt(n), int32(-scale))
	}
	e := apd.MakeErrDecimal(apd.BaseContext.WithPrecision(uint32(max(exponent+scale, 0) + 20)))
	r := f(&e, decimal(a), decimal(b))
	c.exact(0, e.Err() == nil)
	return row.Round(c.must(row.Parse(r.String(), row.Type{Kind: row.Numeric}, nil)), scale)
}

func naturalLogarithm(c *Site, a value) value {
	c.needAs(!(a.Sign() <= 0), invalidLogarithm, badLogarithm)
	if a.IsSpecial() {
		return a
	}
	return c.inexact(c.logOrder(a), a, a, (*apd.ErrDecimal).Ln)
}

func logarithm(c *Site, base, a value) value {
	c.needAs(!(min(base.Sign(), a.Sign()) <= 0), invalidLogarithm, badLogarithm)
	if base.IsSpecial() || a.IsSpecial() {
		return special(a.Sign() / base.Sign())
	}
	c.needAs(row.Compare(base, whole(1)) != 0, row.DivisionByZero, byZero)
	return c.inexact(c.logOrder(a)-c.logOrder(base), a, base, func(e *apd.ErrDecimal, x, y *apd.Decimal) *apd.Decimal {
		return e.Quo(x, e.Ln(new(apd.Decimal), x), e.Ln(new(apd.Decimal), y))
	})
}

func exponential(c *Site, a value) value {
	if a.IsSpecial() {
		return special(math.Exp(a.Sign()))
	}
	exponent := approximate(a) / math.Ln10
	c.exact(0, exponent < row.MaxDigits)
	if exponent < -maxInexact-1 {
		return row.Round(whole(0), maxInexact)
	}
	return c.inexact(int(exponent), a, a, (*apd.ErrDecimal).Exp)
}

func power(c *Site, a, b value) value {
	n := row.Canonical(b)
	c.checkPower(a.Sign(), b.Sign(), Scale(n) == 0)
	isSmall := n.S == "" && n.Scale == 0 && row.Int4.Holds(n.N)
	sign, isNegative := whole(1), a.Sign() < 0
	if isNegative && math.Abs(remainder(c, n, whole(2)).Sign()) == 1 {
		sign = whole(-1)
	}
	switch a = absolute(c, a); {
	case isNegative && b.S == "NaN":
		return b
	case a.IsSpecial() || b.IsSpecial():
		base := math.Ldexp(a.Sign(), row.Compare(a, whole(1))) // on the same side of 1 as a
		return Multiply(c, sign, special(math.Pow(base, b.Sign())))
	case a.Sign() == 0 && isSmall:
		return row.Round(whole(1-min(n.N, 1)), inexactScale(0, a, b))
	case a.Sign() == 0:
		return row.Round(a, 16)
	}
	exponent := 0.0
	if d := approximate(Subtract(c, a, whole(1))); math.Abs(d) > 0.1 {
		exponent = order(a) * approximate(b)
	} else if d != 0 {
		exponent = math.Log1p(d) / math.Ln10 * approximate(b)
	}
	c.exact(0, exponent < row.MaxDigits)
	if exponent < -maxInexact-1 {
		return row.Round(whole(0), maxInexact)
	}
	x, places := row.Canonical(a).Decimal()
	if times := max(n.N, -n.N); isSmall && times*int64(x.BitLen()/4+places) < row.MaxDigits {
		x, y := x.Exp(x, big.NewInt(times), nil), row.Shift(big.NewInt(1), places*int(times))
		if n.N < 0 {
			x, y = y, x
		}
		scale := inexactScale(int(exponent), a, b)
		return Multiply(c, sign, row.NumericOf(row.Quo(row.Shift(x, scale), y), scale))
	}
	return Multiply(c, sign, c.inexact(int(exponent), a, b, func(e *apd.ErrDecimal, x, y *apd.Decimal) *apd.Decimal {
		return e.Exp(x, e.Mul(y, y, e.Ln(new(apd.Decimal), x)))
	}))
}
