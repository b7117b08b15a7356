package encode

import (
	"encoding/hex"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unsafe"
)

var integerAppenders = map[reflect.Kind]appender{
	reflect.Int: appendInt[int], reflect.Int8: appendInt[int8], reflect.Int16: appendInt[int16],
	reflect.Int32: appendInt[int32], reflect.Int64: appendInt[int64],
	reflect.Uint: appendUint[uint], reflect.Uint8: appendUint[uint8], reflect.Uint16: appendUint[uint16],
	reflect.Uint32: appendUint[uint32], reflect.Uint64: appendUint[uint64],
}

func appendInt[T int | int8 | int16 | int32 | int64](dst []byte, p unsafe.Pointer) ([]byte, error) {
	return strconv.AppendInt(dst, int64(*(*T)(p)), 10), nil
}

func appendUint[T uint | uint8 | uint16 | uint32 | uint64](dst []byte, p unsafe.Pointer) ([]byte, error) {
	return strconv.AppendUint(dst, uint64(*(*T)(p)), 10), nil
}

func appendFloat[T float32 | float64](dst []byte, p unsafe.Pointer) ([]byte, error) {
	v := float64(*(*T)(p))
	switch hundredths := math.RoundToEven(v * 100); {
	case v > 0 && v < 1e13 && hundredths/100 == v: // most amounts; with 15 digits at most the text is the shortest
		n := uint64(hundredths)
		return appendFraction(strconv.AppendUint(dst, n/100, 10), pairs[n%100][:]), nil
	case math.IsInf(v, 1):
		return append(dst, "Infinity"...), nil
	case math.IsInf(v, -1):
		return append(dst, "-Infinity"...), nil
	default:
		return strconv.AppendFloat(dst, v, 'g', -1, 8*int(unsafe.Sizeof(T(0)))), nil
	}
}

// pairs has the two digits of each number below 100.
var pairs = func() (all [100][2]byte) {
	for i := range all {
		all[i] = [2]byte{byte('0' + i/10), byte('0' + i%10)}
	}
	return all
}()

// appendFraction appends a point and digits without their last zeros, unless all are zeros.
func appendFraction(dst, digits []byte) []byte {
	for len(digits) > 0 && digits[len(digits)-1] == '0' {
		digits = digits[:len(digits)-1]
	}
	if len(digits) == 0 {
		return dst
	}
	return append(append(dst, '.'), digits...)
}

func appendBool(dst []byte, p unsafe.Pointer) ([]byte, error) {
	return strconv.AppendBool(dst, *(*bool)(p)), nil
}

func appendString(dst []byte, p unsafe.Pointer) ([]byte, error) {
	return append(dst, *(*string)(p)...), nil
}

func appendBytea(dst []byte, p unsafe.Pointer) ([]byte, error) {
	return hex.AppendEncode(append(dst, `\x`...), *(*[]byte)(p)), nil
}

// appendStringAsBytea takes a string for the text of a bytea if it has that form, as when it was read from one. Any
// other string is the bytes.
func appendStringAsBytea(dst []byte, p unsafe.Pointer) ([]byte, error) {
	s := *(*string)(p)
	if digits, ok := strings.CutPrefix(s, `\x`); ok && len(digits)%2 == 0 &&
		strings.TrimLeft(digits, "0123456789abcdefABCDEF") == "" {
		return append(dst, s...), nil
	}
	return hex.AppendEncode(append(dst, `\x`...), []byte(s)), nil
}

func appendUUID(dst []byte, p unsafe.Pointer) ([]byte, error) {
	id := (*[16]byte)(p)
	for _, part := range [][]byte{id[:4], id[4:6], id[6:8], id[8:10]} {
		dst = append(hex.AppendEncode(dst, part), '-')
	}
	return hex.AppendEncode(dst, id[10:]), nil
}

// appendTime appends a time in UTC, which is also what a column without a zone gets.
func appendTime(dst []byte, p unsafe.Pointer) ([]byte, error) {
	t := (*time.Time)(p).UTC()
	const first, end = -62135596800, 253402300800 // of the years 1 to 9999
	seconds := t.Unix()
	if seconds < first || seconds >= end {
		return appendWithEra(dst, t, "-01-02 15:04:05.999999999Z"), nil
	}

	// This is RFC3339Nano, several times as fast as AppendFormat.
	year, month, day := t.Date()
	clock, ns := int((seconds-first)%86400), t.Nanosecond()
	c, y, mo, d := pairs[year/100], pairs[year%100], pairs[month], pairs[day]
	h, m, s := pairs[clock/3600], pairs[clock/60%60], pairs[clock%60]
	dst = append(dst, c[0], c[1], y[0], y[1], '-', mo[0], mo[1], '-', d[0], d[1], 'T', h[0], h[1], ':', m[0], m[1], ':',
		s[0], s[1])
	f1, f2, f3, f4 := pairs[ns/1e7], pairs[ns/1e5%100], pairs[ns/1e3%100], pairs[ns/10%100]
	fraction := [...]byte{f1[0], f1[1], f2[0], f2[1], f3[0], f3[1], f4[0], f4[1], byte('0' + ns%10)}
	return append(appendFraction(dst, fraction[:]), 'Z'), nil
}

// appendDate appends the day that a time has in its own zone.
func appendDate(dst []byte, p unsafe.Pointer) ([]byte, error) {
	return appendWithEra(dst, *(*time.Time)(p), "-01-02"), nil
}

// appendWithEra appends the year, and the rest of a time in a layout. The year 0 is 1 BC.
func appendWithEra(dst []byte, t time.Time, layout string) []byte {
	year, era := t.Year(), ""
	if year < 1 {
		year, era = 1-year, " BC"
	}
	return append(t.AppendFormat(fmt.Appendf(dst, "%04d", year), layout), era...)
}

// appendDuration appends hours, minutes and seconds, which both an interval and a time of day take.
func appendDuration(dst []byte, p unsafe.Pointer) ([]byte, error) {
	ns := uint64(*(*time.Duration)(p))
	if int64(ns) < 0 {
		dst, ns = append(dst, '-'), -ns
	}
	seconds := ns / 1e9
	return fmt.Appendf(dst, "%02d:%02d:%02d.%09d", seconds/3600, seconds/60%60, seconds%60, ns%1e9), nil
}
