package row

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"math/bits"
	"strconv"
	"strings"
)

// The most digits of a numeric before and behind the point.
const (
	MaxDigits = 131072
	MaxScale  = 16383
)

// Pow10 has the powers of ten that an int64 holds.
var Pow10 = [...]int64{
	1, 10, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18,
}

// NumericOf returns the numeric n / 10^scale.
func NumericOf(n *big.Int, scale int) Value {
	if scale < 0 {
		n, scale = Shift(n, -scale), 0
	}
	if n.IsInt64() && scale <= math.MaxUint8 {
		return Value{Kind: Numeric, N: n.Int64(), Scale: uint8(scale)}
	}
	return Value{Kind: Numeric, S: string(appendPointed(nil, n.Append(nil, 10), scale))}
}

// SpecialOf returns NaN or an infinity as a numeric.
func SpecialOf(f float64) Value { return Value{Kind: Numeric, S: string(appendFloat(nil, f, 64))} }

// IsSpecial reports whether a numeric is NaN or an infinity.
func (v Value) IsSpecial() bool { return v.S != "" && v.S[len(v.S)-1] > '9' }

// Sign returns -1, 0 or 1 for a finite numeric, and any other as a float.
func (v Value) Sign() float64 {
	switch {
	case v.S == "":
		return float64(cmp.Compare(v.N, 0))
	case v.IsSpecial():
		f, _ := strconv.ParseFloat(v.S, 64)
		return f
	case v.S[0] == '-':
		return -1
	}
	return float64(min(1, len(strings.Trim(v.S, "0."))))
}

// Decimal returns an integer or a finite numeric as n / 10^scale. The caller may change n.
func (v Value) Decimal() (n *big.Int, scale int) {
	if v.S == "" {
		return big.NewInt(v.N), int(v.Scale)
	}
	whole, fraction, _ := strings.Cut(v.S, ".")
	n, _ = new(big.Int).SetString(whole+fraction, 10)
	return n, len(fraction)
}

// Digits appends the digits of a finite numeric without zeros at either end. Its magnitude is 0.digits * 10^exponent.
func (v Value) Digits(b []byte) (digits []byte, exponent int) {
	if v.S == "" {
		b = strconv.AppendInt(b, v.N, 10)
		exponent = len(b) - int(v.Scale)
	} else {
		whole, fraction, _ := strings.Cut(v.S, ".")
		b, exponent = append(append(b, whole...), fraction...), len(whole)
	}
	for len(b) > 0 && b[0] <= '0' {
		b, exponent = b[1:], exponent-1
	}
	for len(b) > 0 && b[len(b)-1] == '0' {
		b = b[:len(b)-1]
	}
	return b, exponent
}

// Shift returns n * 10^places for places >= 0.
func Shift(n *big.Int, places int) *big.Int {
	p := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(places)), nil)
	return p.Mul(p, n)
}

// Quo returns a / b, and rounds a half away from zero.
func Quo(a, b *big.Int) *big.Int {
	q, r := new(big.Int).QuoRem(a, b, new(big.Int))
	if r.Lsh(r, 1).CmpAbs(b) >= 0 {
		q.Add(q, big.NewInt(int64(a.Sign()*b.Sign())))
	}
	return q
}

func roundedQuo(n, unit int64) int64 { return n/unit + n%unit*2/unit }

// Add returns a + b, and whether an int64 holds it.
func Add(a, b int64) (int64, bool) { return a + b, (a+b > a) == (b > 0) }

// Sub returns a - b, and whether an int64 holds it.
func Sub(a, b int64) (int64, bool) { return a - b, (a-b < a) == (b > 0) }

// Mul returns a * b, and whether an int64 holds it.
func Mul(a, b int64) (int64, bool) {
	hi, lo := bits.Mul64(uint64(a), uint64(b))
	return int64(lo), int64(hi)-a>>63&b-b>>63&a == int64(lo)>>63
}

// Align returns two numerics as multiples of 10^-scale, if int64s hold them.
func Align(a, b Value) (x, y int64, scale uint8, ok bool) {
	x, y, scale = a.N, b.N, max(a.Scale, b.Scale)
	switch d := int(scale - min(a.Scale, b.Scale)); {
	case a.S != "" || b.S != "" || d >= len(Pow10):
	case a.Scale < scale:
		x, ok = Mul(x, Pow10[d])
	default:
		y, ok = Mul(y, Pow10[d])
	}
	return x, y, scale, ok
}

// Round returns a numeric with another scale, which may be negative. It rounds a half away from zero.
func Round(v Value, scale int) Value {
	if d := scale - int(v.Scale); v.S == "" && scale == int(uint8(scale)) && max(d, -d) < len(Pow10) {
		if d < 0 {
			return Value{Kind: Numeric, N: roundedQuo(v.N, Pow10[-d]), Scale: uint8(scale)}
		}
		if n, ok := Mul(v.N, Pow10[d]); ok {
			return Value{Kind: Numeric, N: n, Scale: uint8(scale)}
		}
	}
	if v.IsSpecial() {
		return v
	}
	n, old := v.Decimal()
	if scale >= old {
		return NumericOf(Shift(n, scale-old), scale)
	}
	return NumericOf(Quo(n, Shift(big.NewInt(1), old-scale)), scale)
}

func fitNumeric(v Value, t Type) (Value, error) {
	r, most := Round(v, int(t.Scale)), int(t.Precision)-int(t.Scale)
	if limit := Pow10[min(t.Precision, 18)]; r.S == "" && -limit < r.N && r.N < limit || r.S == "NaN" {
		return r, nil
	}
	if digits, exponent := r.Digits(nil); r.IsSpecial() || len(digits) > 0 && exponent > most {
		err := fmt.Errorf("numeric field overflow: %v cannot hold %.60s", t, Format(v, nil))
		return Value{}, WithStates(err, NumberOutOfRange)
	}
	return r, nil
}

// trimScale removes the zeros at the end of a numeric's fraction.
func trimScale(v Value) Value {
	if strings.HasSuffix(v.S, "0") && strings.Contains(v.S, ".") {
		v.S = strings.TrimRight(v.S, "0")
		return NumericOf(v.Decimal())
	}
	for v.Scale > 0 && v.N%10 == 0 {
		v.N, v.Scale = v.N/10, v.Scale-1
	}
	return v
}

// appendPointed appends an integer with a point before its last scale digits.
func appendPointed(b, digits []byte, scale int) []byte {
	if scale == 0 {
		return append(b, digits...)
	}
	if digits[0] == '-' {
		b, digits = append(b, '-'), digits[1:]
	}
	if whole := len(digits) - scale; whole > 0 {
		return append(append(append(b, digits[:whole]...), '.'), digits[whole:]...)
	}
	return append(append(append(b, "0."...), strings.Repeat("0", scale-len(digits))...), digits...)
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func cutSign(s string) (sign int64, rest string) {
	if rest, ok := strings.CutPrefix(s, "-"); ok {
		return -1, rest
	}
	return 1, strings.TrimPrefix(s, "+")
}

// hasRadix reports whether a number without a sign begins with 0x, 0o or 0b.
func hasRadix(s string) bool { return len(s) > 2 && s[0] == '0' && strings.Contains("xXoObB", s[1:2]) }

func parseNumeric(text string) (Value, error) {
	sign, s := cutSign(text)
	n, digits, point := int64(0), 0, -1
	for i := range len(s) {
		switch c := s[i]; {
		case isDigit(c) && digits < 18:
			n, digits = n*10+int64(c-'0'), digits+1
		case c == '.' && point < 0:
			point = i
		case strings.EqualFold(text, "nan"):
			return SpecialOf(math.NaN()), nil
		default:
			return parseLongNumeric(sign, strings.ToLower(s))
		}
	}
	if digits == 0 {
		return Value{}, errSyntax
	}
	if point < 0 {
		point = digits
	}
	return Value{Kind: Numeric, N: sign * n, Scale: uint8(digits - point)}, nil
}

func parseLongNumeric(sign int64, s string) (Value, error) {
	base, scale := 0, 0
	switch {
	case s == "inf" || s == "infinity":
		return SpecialOf(math.Inf(int(sign))), nil
	case len(s) > 2*MaxDigits:
		return Value{}, errRange
	case !hasRadix(s):
		for i := range len(s) {
			if s[i] == '_' && (i == 0 || i == len(s)-1 || !isDigit(s[i-1]) || !isDigit(s[i+1])) {
				return Value{}, errSyntax
			}
		}
		mantissa, power, hasPower := strings.Cut(strings.ReplaceAll(s, "_", ""), "e")
		whole, fraction, _ := strings.Cut(mantissa, ".")
		exponent, err := strconv.ParseInt(power, 10, 31)
		if hasPower && err != nil || strings.ContainsAny(mantissa, "+-") {
			return Value{}, errSyntax
		}
		s, base, scale = whole+fraction, 10, len(fraction)-int(exponent)
	}
	n, ok := new(big.Int).SetString(s, base)
	if !ok {
		return Value{}, errSyntax
	}
	if n.Sign() == 0 {
		scale = max(scale, 0)
	}
	if scale > MaxScale || len(n.String())-scale > MaxDigits {
		return Value{}, errRange
	}
	return NumericOf(n.Mul(n, big.NewInt(sign)), scale), nil
}
