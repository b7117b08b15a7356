package parquet

import (
	"bytes"
	"math/big"
	"strconv"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// unscale returns the digits of a decimal number times 10 to the scale, and whether it is negative. The digits have no
// leading zero. It appends them to buf.
func unscale(buf, text []byte, precision, scale int) (digits []byte, isNegative bool, err error) {
	number, isNegative := bytes.CutPrefix(text, []byte{'-'})
	if !isNegative {
		number = bytes.TrimPrefix(number, []byte{'+'})
	}
	whole, fraction, _ := bytes.Cut(number, []byte{'.'})
	if len(whole)+len(fraction) == 0 || !isDigits(whole) || !isDigits(fraction) {
		return nil, false, operator.Errorf("%.40q is not a decimal number like -12.34", operator.Private(text))
	}
	whole, fraction = bytes.TrimLeft(whole, "0"), bytes.TrimRight(fraction, "0")
	if len(fraction) > scale || len(whole) > precision-scale {
		return nil, false, operator.Errorf("%.60s does not fit a decimal(%d,%d); round it, or "+
			remedy.Say("change the tag"),
			operator.Private(text), precision, scale)
	}
	digits = append(append(buf, whole...), fraction...)
	for range scale - len(fraction) {
		digits = append(digits, '0')
	}
	return bytes.TrimLeft(digits, "0"), isNegative, nil
}

func isDigits(b []byte) bool {
	return !bytes.ContainsFunc(b, func(r rune) bool { return r < '0' || r > '9' })
}

// smallInteger returns a number with at most 18 digits.
func smallInteger(digits []byte, isNegative bool) (n int64) {
	for _, d := range digits {
		n = 10*n + int64(d-'0')
	}
	if isNegative {
		return -n
	}
	return n
}

// wideBytes is the size of a decimal with more than 18 digits.
const wideBytes = 16

// appendWide appends a number with at most 38 digits, in two's complement with the highest byte first.
func appendWide(b, digits []byte, isNegative bool) []byte {
	var n big.Int
	n.SetString("0"+string(digits), 10)
	if isNegative && n.Sign() > 0 {
		n.Sub(powerOf256(wideBytes), &n)
	}
	return append(b, n.FillBytes(make([]byte, wideBytes))...)
}

func powerOf256(n int) *big.Int { return new(big.Int).Lsh(big.NewInt(1), 8*uint(n)) }

// appendComplement appends the digits of a number in two's complement with the highest byte first.
func appendComplement(b, number []byte) []byte {
	if len(number) > 0 && len(number) <= 8 {
		n := int64(int8(number[0]))
		for _, c := range number[1:] {
			n = n<<8 | int64(c)
		}
		return strconv.AppendInt(b, n, 10)
	}
	n := new(big.Int).SetBytes(number)
	if len(number) > 0 && number[0] >= 0x80 {
		n.Sub(n, powerOf256(len(number)))
	}
	return n.Append(b, 10)
}

// appendScaled appends an integer with a point before its last digits.
func appendScaled(b, integer []byte, scale int) []byte {
	digits, isNegative := bytes.CutPrefix(integer, []byte{'-'})
	if isNegative {
		b = append(b, '-')
	}
	whole := max(0, len(digits)-scale)
	b = append(b, digits[:whole]...)
	if whole == 0 {
		b = append(b, '0')
	}
	if scale == 0 {
		return b
	}
	b = append(b, '.')
	for range scale - len(digits) {
		b = append(b, '0')
	}
	return append(b, digits[whole:]...)
}

// trimFraction removes the zeros at the end of a fraction, and its point if it has only zeros.
func trimFraction(text []byte) []byte {
	if bytes.IndexByte(text, '.') < 0 {
		return text
	}
	return bytes.TrimSuffix(bytes.TrimRight(text, "0"), []byte{'.'})
}
