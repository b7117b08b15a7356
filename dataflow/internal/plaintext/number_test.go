package plaintext

import (
	"math"
	"math/big"
	"math/rand/v2"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/test/kit/long"
)

type measured struct {
	F float64
	I int64
	U uint32
}

const (
	twofold = "file.Decimal"
	asComma = "file.Decimal(',')"
	number  = "is not a"
)

var point, spreadsheet = notation{}, notation{isUnknown: true}

var numbersAsWritten = []struct {
	text    string
	n       notation
	float   float64
	integer int64
	cause   string // of no float
}{
	{"12", point, 12, 12, ""},
	{"-12", spreadsheet, -12, -12, ""},
	{" 12\u00a0", point, 12, 12, ""},
	{"\u221212", point, -12, -12, ""},
	{"+12", point, 12, 12, ""},
	{"12.5", point, 12.5, 0, ""},
	{"12.0", point, 12, 12, ""},
	{"12.000", point, 12, 0, ""},
	{"12,00", spreadsheet, 12, 12, ""},
	{"1.234", point, 1.234, 0, ""},
	{"1.234567e3", point, 1234.567, 0, ""},
	{"1,234.5", point, 1234.5, 0, ""},
	{"1,234,567", point, 1234567, 1234567, ""},
	{"1 234 567", point, 1234567, 1234567, ""},
	{"1\u202f234.5", point, 1234.5, 0, ""},
	{"1'234.5", point, 1234.5, 0, ""},
	{"1,234", point, 0, 0, twofold},
	{"12,5", point, 0, 0, asComma},
	{"1.234,5", point, 0, 0, asComma},
	{"1.234.567", point, 0, 0, asComma},
	{"12.5", spreadsheet, 12.5, 0, ""},
	{"12,5", spreadsheet, 12.5, 0, ""},
	{"-0,125", spreadsheet, -0.125, 0, ""},
	{"0.125", spreadsheet, 0.125, 0, ""},
	{"0.125", notation{decimal: ','}, 0, 0, number},
	{"-0,125", notation{decimal: '.'}, 0, 0, number},
	{"2024_01", point, 0, 0, number},
	{"1234.567", spreadsheet, 1234.567, 0, ""},
	{"1.234,5", spreadsheet, 1234.5, 0, ""},
	{"1,23E+5", spreadsheet, 123000, 123000, ""},
	{"3.3E+01", point, 33, 33, ""},
	{"3.35E+01", point, 33.5, 0, ""},
	{"-5E+00", point, -5, -5, ""},
	{"1e+05", point, 1e5, 1e5, ""},
	{"3.300000000000000000e+01", point, 33, 33, ""},
	{"1200e-2", point, 12, 12, ""},
	{"5e-3", point, 0.005, 0, ""},
	{"1.23457E+11", point, 1.23457e11, 0, ""},
	{"1.900E+03", spreadsheet, 1900, 1900, ""},
	{"1,900E+03", spreadsheet, 1900, 1900, ""},
	{"1.900E+03", notation{decimal: ','}, 0, 0, number},
	{"1,900E+03", notation{decimal: '.'}, 0, 0, number},
	{"1e", point, 0, 0, number},
	{".e1", point, 0, 0, number},
	{"－３３", point, -33, -33, ""},
	{"(5)", point, 0, 0, "minus sign"},
	{"5-", point, 0, 0, "minus sign"},
	{"1.234", spreadsheet, 0, 0, twofold},
	{"1,234", spreadsheet, 0, 0, twofold},
	{"1.234", notation{decimal: '.'}, 1.234, 0, ""},
	{"12.000", notation{decimal: '.'}, 12, 12, ""},
	{"12,000", notation{decimal: ','}, 12, 12, ""},
	{"12,000", spreadsheet, 0, 0, twofold},
	{"1,234", notation{decimal: '.'}, 1234, 1234, ""},
	{"1.234", notation{decimal: ','}, 1234, 1234, ""},
	{"1,234", notation{decimal: ','}, 1.234, 0, ""},
	{"1.234.567,89", notation{decimal: ','}, 1234567.89, 0, ""},
	{"12.5", notation{decimal: ','}, 0, 0, number},
	{"1.23.456", spreadsheet, 0, 0, number},
	{"1 23", spreadsheet, 0, 0, number},
	{"1,", spreadsheet, 1, 1, ""},
	{",5", spreadsheet, 0.5, 0, ""},
	{"12 EUR", spreadsheet, 0, 0, number},
	{"1,234.5,6", spreadsheet, 0, 0, number},
	{",", spreadsheet, 0, 0, number},
	{"", spreadsheet, 0, 0, "empty"},
	{" ", point, 0, 0, "empty"},
}

// TestNumbers reads numbers as people write them, and refuses ambiguous ones.
func TestNumbers(t *testing.T) {
	columns, err := ColumnsToRead(reflect.TypeFor[measured]())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range numbersAsWritten {
		d := NewCSVDecoder(reflect.TypeFor[measured](), columns, CSV{NoHeader: true})
		var record measured
		cells := d.cellsInOrder(columns, c.n)
		err := cells[0].setText(unsafe.Pointer(&record), []byte(c.text), false)
		if c.cause == "" && (err != nil || math.Abs(record.F-c.float) > 1e-9) ||
			c.cause != "" && (err == nil || !strings.Contains(err.Error(), c.cause)) {
			t.Errorf("%q as %+v: got %v, %v, want %v or an error with %q", c.text, c.n, record.F, err, c.float,
				c.cause)
		}
		err = cells[1].setText(unsafe.Pointer(&record), []byte(c.text), false)
		if record.I != c.integer || (err == nil) != (c.integer != 0) {
			t.Errorf("%q as %+v: got %v, %v, want %v", c.text, c.n, record.I, err, c.integer)
		}
		err = cells[2].setText(unsafe.Pointer(&record), []byte(c.text), false)
		if int64(record.U) != max(0, c.integer) || (err == nil) != (c.integer > 0) {
			t.Errorf("%q as %+v: got %v, %v, want %v", c.text, c.n, record.U, err, c.integer)
		}
	}
}

// grouped writes an integer with a mark between groups of three digits.
func grouped(digits, mark string) string {
	for at := len(digits) - 3; at > 0; at -= 3 {
		digits = digits[:at] + mark + digits[at:]
	}
	return digits
}

// TestNumbersKeepTheirValue reads random numbers in the notations of several languages. With the
// option for the notation they are exact. Without it they are exact or refused.
func TestNumbersKeepTheirValue(t *testing.T) {
	long.Gate(t)
	columns, err := ColumnsToRead(reflect.TypeFor[measured]())
	if err != nil {
		t.Fatal(err)
	}
	var record measured
	at := unsafe.Pointer(&record)
	d := NewCSVDecoder(reflect.TypeFor[measured](), columns, CSV{NoHeader: true})
	known := map[string]*cell{
		".": &d.cellsInOrder(columns, notation{decimal: '.'})[0],
		",": &d.cellsInOrder(columns, notation{decimal: ','})[0],
	}
	cells := d.cellsInOrder(columns, notation{isUnknown: true})
	unknown, whole := cells[0], cells[1]
	r := rand.New(rand.NewPCG(1, 8))
	refused := 0
	for range 20_000 {
		digits := strconv.Itoa(r.IntN(int(math.Pow10(1 + r.IntN(9)))))
		decimals := ""
		for range r.IntN(5) {
			decimals += strconv.Itoa(r.IntN(10))
		}
		want, err := strconv.ParseFloat(digits+"."+decimals, 64)
		if err != nil {
			t.Fatal(err)
		}
		for _, style := range [][2]string{{".", ""}, {".", ","}, {",", ""}, {",", "."}, {",", "\u00a0"}, {".", "'"}} {
			text := grouped(digits, style[1])
			if decimals != "" {
				text += style[0] + decimals
			}
			if err := known[style[0]].setText(at, []byte(text), false); err != nil || record.F != want {
				t.Fatalf("%q: got %v, %v, want %v", text, record.F, err, want)
			}
			if err := unknown.setText(at, []byte(text), false); err != nil {
				refused++
			} else if record.F != want {
				t.Fatalf("%q without the option: got %v, want %v or an error", text, record.F, want)
			}
			if err := whole.setText(at, []byte(text), false); err == nil && float64(record.I) != want {
				t.Fatalf("%q as a whole number: got %v, want %v or an error", text, record.I, want)
			}
		}
	}
	if refused > 20_000 {
		t.Errorf("%d of 120000 numbers were refused", refused)
	}
}

// TestExponents compares integers that have an exponent with math/big.
func TestExponents(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		digits := strconv.FormatUint(r.Uint64()>>r.IntN(64), 10) + strings.Repeat("0", r.IntN(3))
		at, exponent := r.IntN(len(digits)+1), r.IntN(24)-4
		text := []string{"", "-", "+"}[r.IntN(3)] + digits[:at] + "." + digits[at:] + "e" + strconv.Itoa(exponent)
		want, _ := new(big.Rat).SetString(text)
		isRounded := exponent > len(digits)-at && want.Num().CmpAbs(big.NewInt(1e11)) >= 0

		var got int64
		err := newIntSetter(64, point)(unsafe.Pointer(&got), []byte(text))
		if (err == nil) != (want.IsInt() && want.Num().IsInt64() && !isRounded) ||
			err == nil && got != want.Num().Int64() {
			t.Fatalf("%s: got %d, %v", text, got, err)
		}
	}
}
