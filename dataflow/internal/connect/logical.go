// Package connect reads the JSON that Kafka Connect and Debezium write.
//
// By default Connect wraps each key and value in an envelope with the members "schema" and "payload". Decimals and
// times in the payload are bytes and numbers, whose meaning only the schema has. An [Unwrapper] removes the envelope,
// and returns a [Conversion] that rewrites them to the JSON that a Go type takes.
package connect

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

const (
	ofConnect  = "org.apache.kafka.connect.data."
	ofDebezium = "io.debezium."

	day = 24 * time.Hour
)

// convertLogical returns the conversion of a logical type. It returns false if the schema has none that it knows.
func convertLogical(s *Schema, t reflect.Type) (Conversion, bool) {
	switch s.Name {
	case ofConnect + "Decimal":
		return convertDecimal(t, func(value []byte) (string, error) { return fixedDecimal(s, value) }), true
	case ofDebezium + "data.VariableScaleDecimal":
		return convertDecimal(t, variableDecimal), true

	case ofConnect + "Date", ofDebezium + "time.Date":
		return convertInstant(t, day), true
	case ofConnect + "Timestamp", ofDebezium + "time.Timestamp":
		return convertInstant(t, time.Millisecond), true
	case ofDebezium + "time.MicroTimestamp":
		return convertInstant(t, time.Microsecond), true
	case ofDebezium + "time.NanoTimestamp":
		return convertInstant(t, time.Nanosecond), true

	case ofConnect + "Time", ofDebezium + "time.Time":
		return convertDuration(t, time.Millisecond), true
	case ofDebezium + "time.MicroTime", ofDebezium + "time.MicroDuration":
		return convertDuration(t, time.Microsecond), true
	case ofDebezium + "time.NanoTime", ofDebezium + "time.NanoDuration":
		return convertDuration(t, time.Nanosecond), true

	case ofDebezium + "data.Json":
		return convertDocument(t), true
	case ofDebezium + "data.Bits":
		return convertBits(s, t), true
	}
	return nil, false
}

// convertDecimal converts the text that decimal returns to a JSON number or string.
func convertDecimal(t reflect.Type, decimal func(value []byte) (string, error)) Conversion {
	var spell func(text string) []byte
	switch {
	case DecodesItself(t) && !decodesText(t):
		return nil
	case DecodesItself(t), isNumber(t) && !decodesText(t):
		spell = func(text string) []byte {
			if whole, fraction, _ := strings.Cut(text, "."); strings.Trim(fraction, "0") == "" {
				return []byte(whole) // which an integer takes, too
			}
			return []byte(text)
		}
	case decodesText(t), t.Kind() == reflect.String, t.Kind() == reflect.Interface:
		spell = quote
	default:
		return nil
	}

	return func(value []byte) ([]byte, error) {
		text, err := decimal(value)
		return spell(text), err
	}
}

// fixedDecimal returns the text of a decimal whose scale is in the schema.
func fixedDecimal(s *Schema, value []byte) (string, error) {
	if value[0] != '"' {
		return string(value), nil // the converter has decimal.format=NUMERIC
	}
	scale, err := strconv.Atoi(s.Parameters["scale"])
	if err != nil {
		return "", fmt.Errorf("the schema of the decimal has no scale: %w", err)
	}
	var unscaled []byte
	if err := json.Unmarshal(value, &unscaled); err != nil {
		return "", err
	}
	return formatDecimal(unscaled, scale)
}

// variableDecimal returns the text of a decimal that has its own scale.
func variableDecimal(value []byte) (string, error) {
	var d struct {
		Scale int
		Value []byte
	}
	if err := json.Unmarshal(value, &d); err != nil {
		return "", err
	}
	return formatDecimal(d.Value, d.Scale)
}

// maxDigits is the most digits that PostgreSQL has before a decimal point. It limits what one value can allocate.
const maxDigits = 1 << 17

// formatDecimal returns the text of unscaled × 10^-scale. Unscaled is in two's complement, high byte first.
func formatDecimal(unscaled []byte, scale int) (string, error) {
	if len(unscaled) == 0 || len(unscaled) > maxDigits || scale > maxDigits || scale < -maxDigits {
		return "", fmt.Errorf("%d bytes with the scale %d are no decimal", len(unscaled), scale)
	}
	n, sign := new(big.Int).SetBytes(unscaled), ""
	if unscaled[0] >= 0x80 {
		n.Sub(new(big.Int).Lsh(big.NewInt(1), 8*uint(len(unscaled))), n)
		sign = "-"
	}

	digits := n.String()
	switch {
	case scale > 0:
		digits = strings.Repeat("0", max(0, scale+1-len(digits))) + digits
		return sign + digits[:len(digits)-scale] + "." + digits[len(digits)-scale:], nil
	case n.Sign() == 0:
		return digits, nil
	}
	return sign + digits + strings.Repeat("0", -scale), nil
}

// infinity is the least number that Debezium writes for PostgreSQL's timestamp 'infinity'.
const infinity = 9223372036825200000

// convertInstant converts a number of units since 1970 to RFC 3339, in UTC.
func convertInstant(t reflect.Type, unit time.Duration) Conversion {
	if accepts(t, `0`) {
		return nil
	}
	layout := time.RFC3339Nano
	if unit == day && accepts(t, `"1970-01-01"`) {
		layout = time.DateOnly
	}

	return func(value []byte) ([]byte, error) {
		n, err := strconv.ParseInt(string(value), 10, 64)
		switch {
		case err != nil:
			return nil, operator.Errorf("%.40s is not the number of a time", operator.Private(value))
		case t.Kind() == reflect.String && n >= infinity:
			return quote("infinity"), nil
		case t.Kind() == reflect.String && n <= -infinity:
			return quote("-infinity"), nil
		}

		var at time.Time
		if unit == day {
			at = time.Unix(min(max(n, math.MinInt32), math.MaxInt32)*int64(day/time.Second), 0).UTC()
		} else {
			perSecond := int64(time.Second / unit)
			at = time.Unix(n/perSecond, n%perSecond*int64(unit)).UTC()
		}
		if at.Year() < 0 || at.Year() > 9999 || n >= infinity || n <= -infinity {
			return nil, operator.Errorf("the time %s is infinite or outside the years 0 to 9999; "+
				"make the field an int64", operator.Private(fmt.Sprint(n)))
		}
		return quote(at.Format(layout)), nil
	}
}

// convertDuration converts a number of units to the nanoseconds of a time.Duration, or to a string such as 17:05:06.5.
func convertDuration(t reflect.Type, unit time.Duration) Conversion {
	isDuration := t == reflect.TypeFor[time.Duration]()
	if !isDuration && accepts(t, `0`) {
		return nil
	}

	return func(value []byte) ([]byte, error) {
		n, err := strconv.ParseInt(string(value), 10, 64)
		if limit := math.MaxInt64 / int64(unit); err != nil || n > limit || n < -limit {
			return nil, operator.Errorf("%.40s is not a duration of at most 292 years; make the field an int64",
				operator.Private(value))
		}
		d := time.Duration(n) * unit
		if isDuration {
			return strconv.AppendInt(nil, int64(d), 10), nil
		}

		sign := ""
		if d < 0 {
			sign, d = "-", -d
		}
		rest := time.Time{}.Add(d % time.Hour).Format("04:05.999999999")
		return quote(fmt.Sprintf("%s%02d:%s", sign, d/time.Hour, rest)), nil
	}
}

// convertDocument converts a string with JSON to that JSON, unless t takes the string.
func convertDocument(t reflect.Type) Conversion {
	if DecodesItself(t) || decodesText(t) || accepts(t, `""`) {
		return nil
	}
	return func(value []byte) ([]byte, error) {
		var text string
		if err := json.Unmarshal(value, &text); err != nil {
			return nil, err
		}
		if !json.Valid([]byte(text)) {
			return nil, operator.Errorf("%.40q is not JSON; make the field a string", operator.Private(text))
		}
		return []byte(text), nil
	}
}

// convertBits converts bytes, low byte first, to a number or to a string of zeros and ones.
func convertBits(s *Schema, t reflect.Type) Conversion {
	if DecodesItself(t) || !isNumber(t) && t.Kind() != reflect.String {
		return nil
	}
	length, _ := strconv.Atoi(s.Parameters["length"]) // without it there are no leading zeros
	if length < 0 || length > maxDigits {
		length = 0 // a column of any length
	}

	return func(value []byte) ([]byte, error) {
		var b []byte
		if err := json.Unmarshal(value, &b); err != nil {
			return nil, err
		}
		slices.Reverse(b)
		n := new(big.Int).SetBytes(b)
		if isNumber(t) {
			return n.Append(nil, 10), nil
		}
		return quote(fmt.Sprintf("%0*b", length, n)), nil
	}
}

// quote returns the JSON of a string in ASCII.
func quote(text string) []byte { return strconv.AppendQuote(nil, text) }
