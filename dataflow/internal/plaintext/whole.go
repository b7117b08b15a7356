package plaintext

import (
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// integer returns a whole number as strconv parses integers: normalized, and without decimals or an exponent. It
// returns other text in a form that strconv refuses.
func (n notation) integer(b []byte) (string, error) {
	text, err := n.normalize(b)
	if err != nil {
		return "", err
	}
	at := strings.IndexAny(text, "eE")
	if at < 0 {
		return n.trimZeroDecimals(text), nil
	}

	mantissa, isNegative := strings.CutPrefix(text[:at], "-")
	whole, decimals, _ := strings.Cut(mantissa, ".")
	exponent, err := strconv.ParseInt(text[at+1:], 10, 16)
	if all := whole + decimals; err != nil || all == "" || strings.Trim(all, "0123456789") != "" {
		return text, nil
	}

	// The digits are moved, because a float64 would lose some.
	digits, zeros := strings.TrimLeft(whole+decimals, "0"), int(exponent)-len(decimals)
	switch {
	case digits == "":
		return "0", nil
	case zeros > 0 && len(digits)+zeros >= roundedDigits:
		return "", operator.Errorf("%q lacks its last digits, as when a spreadsheet has rounded a long number; "+
			"save the column with all digits, or make the field a float64", operator.Private(b))
	case zeros >= 0:
		digits += strings.Repeat("0", zeros)
	case len(strings.TrimRight(digits, "0")) > len(digits)+zeros:
		return text, nil // it has a fraction
	default:
		digits = digits[:len(digits)+zeros]
	}
	if isNegative {
		return "-" + digits, nil
	}
	return digits, nil
}

// roundedDigits is the length from which a spreadsheet rounds whole numbers without being asked: it saves the
// identifier 123456789012 as 1.23457E+11.
const roundedDigits = 12

// trimZeroDecimals removes decimals that are all zeros, which some programs write after whole
// numbers. If the decimal mark is not set, it keeps three zeros, so that 12.000 is refused as an
// integer: it may be twelve thousand.
func (n notation) trimZeroDecimals(number string) string {
	whole, decimals, _ := strings.Cut(number, ".")
	mayBeGroup := n.decimal == 0 && len(decimals) == 3
	if mayBeGroup || strings.Trim(decimals, "0") != "" {
		return number
	}
	return whole
}
