package encode

import (
	"encoding/hex"
	"fmt"
	"math"
	"reflect"
	"strconv"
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
	switch v := float64(*(*T)(p)); {
	case math.IsInf(v, 1):
		return append(dst, "Infinity"...), nil
	case math.IsInf(v, -1):
		return append(dst, "-Infinity"...), nil
	default:
		return strconv.AppendFloat(dst, v, 'g', -1, 8*int(unsafe.Sizeof(T(0)))), nil
	}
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

func appendStringAsBytea(dst []byte, p unsafe.Pointer) ([]byte, error) {
	return hex.AppendEncode(append(dst, `\x`...), []byte(*(*string)(p))), nil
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
	if seconds := t.Unix(); first <= seconds && seconds < end {
		return t.AppendFormat(dst, time.RFC3339Nano), nil
	}
	return appendWithEra(dst, t, "-01-02 15:04:05.999999999Z"), nil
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
