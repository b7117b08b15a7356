package sqldb

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// A numeral is a finite decimal number. Equal numbers have equal numerals.
type numeral struct {
	isNegative      bool
	whole, fraction string // without leading zeros, and without trailing ones
}

var scientific = regexp.MustCompile(`^-?\d+(\.\d+)?[eE][-+]?\d{1,4}$`)

// parseNumeral reports whether a text is a number such as -1.50 or 2e-3.
func parseNumeral(s string) (n numeral, ok bool) {
	if strings.ContainsAny(s, "eE") && scientific.MatchString(s) {
		exact, _ := new(big.Rat).SetString(s) // the pattern has checked it
		scale, _ := exact.FloatPrec()
		s = exact.FloatString(scale)
	}
	digits, isNegative := strings.CutPrefix(s, "-")
	whole, fraction, _ := strings.Cut(digits, ".")
	isOther := func(r rune) bool { return r < '0' || r > '9' }
	if whole == "" || strings.ContainsFunc(whole, isOther) || strings.ContainsFunc(fraction, isOther) {
		return n, false
	}
	n.whole, n.fraction = strings.TrimLeft(whole, "0"), strings.TrimRight(fraction, "0")
	n.isNegative = isNegative && n != numeral{}
	return n, true
}

// format returns the number with at least scale digits after the point.
func (n numeral) format(scale int) string {
	s := cmp.Or(n.whole, "0")
	if n.isNegative {
		s = "-" + s
	}
	if n.fraction == "" && scale <= 0 {
		return s
	}
	return s + "." + n.fraction + strings.Repeat("0", max(scale-len(n.fraction), 0))
}

// asInteger reports whether the number is an int64.
func (n numeral) asInteger() (int64, bool) {
	if n.fraction != "" {
		return 0, false
	}
	i, err := strconv.ParseInt(n.format(0), 10, 64)
	return i, err == nil
}

// realDigits is the number of decimal digits that any float64 keeps.
const realDigits = 15

// nearestReal returns the nearest float64, and whether its shortest form is the number. So 0.1 is exact, and no two
// numbers are exact with the same result.
func (n numeral) nearestReal() (_ float64, isExact bool) {
	text := n.format(0)
	f, _ := strconv.ParseFloat(text, 64) // beyond the range it is infinite
	if len(n.whole)+len(n.fraction) <= realDigits {
		return f, true
	}
	return f, strconv.FormatFloat(f, 'f', -1, 64) == text && f != math.MinInt64 // that equals an INTEGER
}

// takesNumbers reports whether the column stores a text as a number if it looks like one.
func (c column) takesNumbers() bool {
	return c.kind == integer || c.kind == decimal || c.kind == float || c.kind == numeric
}

// numeralOf returns the number in a plain value of the cell, if the sink has to fit it into the column. The database
// would round it without an error, and would compare it with a key only after that.
func (c *cell) numeralOf(d *dialect, value any, isKey bool) (numeral, bool) {
	isDecimal, to := c.field.kind == decimal, c.column.kind
	if !c.column.takesNumbers() || d.isMySQL && to != decimal {
		return numeral{}, false
	}
	switch v := value.(type) {
	case string:
		if isDecimal || !isKey && d.isMySQL {
			return parseNumeral(v)
		}
		// The texts 1.5 and 1.50 are two keys of the flow, so only one of them may stand for the number.
		if isKey && (to == decimal || to == numeric) {
			n, ok := parseNumeral(v)
			return n, ok && n.format(c.column.scale) == v
		}
	case int64:
		if isDecimal && to == float || isKey && to == decimal {
			return parseNumeral(strconv.FormatInt(v, 10))
		}
	case float64:
		if isKey && to == decimal {
			return parseNumeral(strconv.FormatFloat(v, 'f', -1, 64))
		}
	}
	return numeral{}, false
}

// convertNumeral returns the argument for a number in a column, and whether the column stores it exactly.
func (d *dialect) convertNumeral(n numeral, c column) (arg any, isExact bool, _ error) {
	if d.isMySQL && len(n.whole) > c.size-c.scale {
		return nil, false, fmt.Errorf("the number has %d digits before the point, and the type %s holds %d; widen "+
			"the column, or beyond %d digits write the number as text", len(n.whole), c.typeName, c.size-c.scale,
			mostPrecision)
	}
	if i, ok := n.asInteger(); ok && c.kind != float {
		return i, true, nil
	}
	if d.isMySQL {
		return n.format(0), len(n.fraction) <= c.scale, nil
	}
	arg, isExact = n.nearestReal()
	return arg, isExact, nil
}

// convertSpecial is convert for the text of a decimal that is no numeral, in a column of numbers.
func (d *dialect) convertSpecial(text string, c column) (any, error) {
	if f, err := strconv.ParseFloat(text, 64); err == nil && (math.IsNaN(f) || math.IsInf(f, 0)) {
		return d.convert(f, c)
	}
	return d.convert(text, c)
}
