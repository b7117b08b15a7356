package plaintext

import (
	"bytes"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A notation is how a file writes numbers, times and missing values.
type notation struct {
	decimal byte // mark before decimals, '.' or ','; 0 is a point, unless isUnknown
	// isUnknown is set for files that a spreadsheet has saved in an unknown language. Either mark
	// may stand before decimals, and only numbers with one meaning are valid.
	isUnknown bool
	shown     *shownMark // by the numbers of a column, if isUnknown
	nulls     []string   // see CSV
	zones     []*time.Location
	caller    Package
}

func newFloatSetter(bits int, n notation) setFunc {
	pointMayGroup := n.isUnknown || n.decimal == ',' // strconv would take each point for a decimal one
	return func(p unsafe.Pointer, b []byte) error {
		if v, ok := ParseSmallInt(b); ok && v != 0 && len(b) <= 15 { // exact as a float64; an integer has no -0
			storeFloat(p, bits, float64(v))
			return nil
		}
		if bytes.IndexByte(b, '_') >= 0 { // strconv would read 2024_01 as Go does
			return numberError(b, "a number", strconv.ErrSyntax)
		}
		v, err := strconv.ParseFloat(string(b), bits)
		if err != nil || pointMayGroup && hasMark(b) {
			text, cause := n.normalize(b)
			if cause != nil {
				return cause
			}
			if v, err = strconv.ParseFloat(text, bits); err != nil {
				return numberError(b, "a number", err)
			}
		}

		storeFloat(p, bits, v)
		return nil
	}
}

// newIntSetter is not inlined, because the compiler would then inline no calls in the function that it returns.
//
//go:noinline
func newIntSetter(bits int, n notation) setFunc {
	return func(p unsafe.Pointer, b []byte) error {
		v, ok := ParseSmallInt(b)
		if !ok || !fits(v, bits) {
			var err error
			if v, err = strconv.ParseInt(string(b), 10, bits); errors.Is(err, strconv.ErrSyntax) {
				text, cause := n.integer(b)
				if cause != nil {
					return cause
				}
				v, err = strconv.ParseInt(text, 10, bits)
			}
			if err != nil {
				return numberError(b, "an integer", err)
			}
		}

		storeInt(p, bits, uint64(v))
		return nil
	}
}

func newUintSetter(bits int, n notation) setFunc {
	return func(p unsafe.Pointer, b []byte) error {
		v, err := strconv.ParseUint(string(b), 10, bits)
		if errors.Is(err, strconv.ErrSyntax) {
			text, cause := n.integer(b)
			if cause != nil {
				return cause
			}
			v, err = strconv.ParseUint(text, 10, bits)
		}
		if err != nil {
			return numberError(b, "a non-negative integer", err)
		}
		storeInt(p, bits, v)
		return nil
	}
}

func storeFloat(p unsafe.Pointer, bits int, v float64) {
	if bits == 32 {
		*(*float32)(p) = float32(v)
	} else {
		*(*float64)(p) = v
	}
}

// storeInt sets the integer at p, which has that many bits and may have a sign.
func storeInt(p unsafe.Pointer, bits int, v uint64) {
	switch bits {
	case 8:
		*(*uint8)(p) = uint8(v)
	case 16:
		*(*uint16)(p) = uint16(v)
	case 32:
		*(*uint32)(p) = uint32(v)
	default:
		*(*uint64)(p) = v
	}
}

// fits reports whether an integer type of that many bits can represent v.
func fits(v int64, bits int) bool {
	unused := 64 - bits
	return v<<unused>>unused == v
}

func numberError(b []byte, want string, err error) error {
	if errors.Is(err, strconv.ErrRange) {
		return operator.Errorf("%q is out of the field's range", operator.Private(b))
	}
	if len(trimSpace(b)) == 0 {
		return emptyError(want)
	}
	if accounted.Match(trimSpace(b)) {
		return operator.Errorf("%q is not %s; if it is a negative number, write the minus sign before it, or give the "+
			"field a type with UnmarshalText", operator.Private(b), want)
	}
	return notValue{operator.Errorf("%q is not %s", operator.Private(b), want)}
}

// accounted matches negative numbers as accountants write them. Elsewhere (5) is a footnote, and 5- a range or a grade.
var accounted = regexp.MustCompile(`^(\(\d[\d.,]*\)|\d[\d.,]*-)$`)

// ParseSmallInt parses an integer of up to 18 decimal digits. It returns false for other text.
func ParseSmallInt(b []byte) (v int64, ok bool) {
	digits := b
	if len(b) > 1 && b[0] == '-' {
		digits = b[1:]
	}
	if len(digits) == 0 || len(digits) > 18 {
		return 0, false
	}

	for _, c := range digits {
		if c -= '0'; c > 9 {
			return 0, false
		}
		v = 10*v + int64(c)
	}

	if len(digits) < len(b) {
		v = -v
	}
	return v, true
}

// hasMark reports whether a number has a point or comma, which may group its digits.
func hasMark(b []byte) bool {
	for _, c := range b {
		if c == '.' || c == ',' {
			return true
		}
	}
	return false
}

// normalize returns a number in the form that strconv parses: without spaces, and without marks
// between groups of digits. It returns an error if the number is ambiguous. It returns text that is
// not a number unchanged, and strconv refuses it.
func (n notation) normalize(b []byte) (string, error) {
	text := strings.Map(narrow, string(trimSpace(b)))
	digits, exponent := strings.TrimLeft(text, "+-\u2212"), ""
	sign := strings.ReplaceAll(text[:len(text)-len(digits)], "\u2212", "-")
	if sign == "+" {
		sign = "" // strconv does not accept it before unsigned numbers
	}

	if at := strings.IndexAny(digits, "eE"); at > 0 {
		digits, exponent = digits[:at], digits[at:]
	}
	// All characters except the digits show which of them is the decimal mark.
	marks := strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return -1
		}
		return r
	}, digits)

	whole, decimals, mark := digits, "", n.decimalMark(marks)
	if mark != 0 {
		at := strings.LastIndexByte(digits, mark)
		whole, decimals = digits[:at], "."+digits[at+1:]
	}

	whole, ok := removeGroups(whole)
	ok = ok && (exponent == "" || mark != 0 || marks != "." && marks != ",") // 1.234E+03 has no groups
	switch {
	case !ok && n.decimal == ',' && len(marks) > 0:
		return "", operator.Errorf("%q is not a number with a decimal comma", operator.Private(b))
	case !ok:
		return text, nil
	case exponent == "" && n.isAmbiguous(digits, marks):
		return n.resolve(b)
	case n.needsComma(mark, marks):
		return "", operator.Errorf("%q is a number with a decimal comma; read it with "+
			remedy.Say("%s.Decimal(',')"),
			operator.Private(b), n.caller)
	}

	return sign + whole + decimals + exponent, nil
}

// narrow returns the ASCII form of a full-width digit, sign or point, as East Asian keyboards type them.
func narrow(r rune) rune {
	if r >= '０' && r <= '９' || r == '＋' || r == '－' || r == '．' {
		return r - '０' + '0'
	}
	return r
}

// resolve normalizes an ambiguous number with the mark that its column has shown.
func (n notation) resolve(b []byte) (string, error) {
	if n.shown != nil && n.shown.mark != 0 {
		return notation{decimal: n.shown.mark}.normalize(b)
	}
	err := operator.Errorf("%q has either decimals or a group of digits; set the mark before decimals with "+
		remedy.Say("%s.Decimal"), operator.Private(b), n.caller)
	if n.shown != nil {
		err = unknownMarkError{err}
	}
	return "", err
}

// decimalMark returns the mark before the decimals of a number, or 0 if it has none. The argument
// has all characters of the number except the digits. If no mark is set, it is the last one, if that
// occurs once; normalize then refuses a comma, unless isUnknown.
func (n notation) decimalMark(marks string) byte {
	if n.decimal != 0 {
		if strings.IndexByte(marks, n.decimal) < 0 {
			return 0
		}
		return n.decimal
	}

	if len(marks) == 0 {
		return 0
	}
	last := marks[len(marks)-1]
	if last != '.' && last != ',' || strings.Count(marks, string(last)) > 1 {
		return 0
	}
	return last
}

// needsComma reports whether a number has a meaning only with a decimal comma, although numbers
// have a decimal point by default: 12,5 or 1.234.567.
func (n notation) needsComma(mark byte, marks string) bool {
	if n.decimal != 0 || n.isUnknown {
		return false
	}
	pointsGroup := mark == 0 && strings.Contains(marks, ".")
	return mark == ',' || pointsGroup
}

// isAmbiguous reports whether the last three digits of a number may be decimals or a group.
func (n notation) isAmbiguous(digits, marks string) bool {
	mayGroup := marks == "," || marks == "." && n.isUnknown
	if n.decimal != 0 || !mayGroup {
		return false
	}
	whole, decimals, _ := strings.Cut(digits, marks)
	return len(decimals) == 3 && len(whole) > 0 && len(whole) <= 3 && whole[0] != '0'
}

// groupMarks are the characters that may separate groups of digits.
const groupMarks = ".,' \u00a0\u202f\u2009\u2019"

// removeGroups removes the marks between groups of three digits. It returns false if the groups
// have other lengths or the marks differ.
func removeGroups(digits string) (string, bool) {
	var b strings.Builder
	mark, group := rune(0), 0 // the latest mark, and the number of digits after it
	for _, r := range digits {
		if r >= '0' && r <= '9' {
			group++
			b.WriteRune(r)
			continue
		}

		isFirst := mark == 0
		switch {
		case !strings.ContainsRune(groupMarks, r):
			return "", false
		case isFirst && (group == 0 || group > 3 || digits[0] == '0'): // 0.125 has decimals
			return "", false
		case !isFirst && (r != mark || group != 3):
			return "", false
		}
		mark, group = r, 0
	}

	return b.String(), mark == 0 || group == 3
}
