package parquet

import (
	"cmp"
	"encoding"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"time"
	"unicode/utf8"
	"unsafe"

	pq "github.com/parquet-go/parquet-go"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A putter appends the scalar at an address to a vector. After an error it has appended nothing.
type putter func(v *vector, p unsafe.Pointer) error

// putterOf returns the column of a scalar, and its putter. A duration must have a unit.
func putterOf(s *shape) (pq.Node, putter) {
	switch t := s.typ; {
	case t == timeType:
		return timePutter(cmp.Or(s.flags.unit, time.Microsecond), s.flags.local)
	case t == durationType:
		return pq.Int(64), func(v *vector, p unsafe.Pointer) error {
			return v.addNumber(uint64(*(*time.Duration)(p) / s.flags.unit))
		}
	case s.flags.precision > 0:
		return decimalPutter(s)
	case isUUID(t):
		return pq.UUID(), arrayPutter(t.Len())
	case s.hasText:
		return pq.String(), func(v *vector, p unsafe.Pointer) error {
			text, err := marshal(t, p)
			if err != nil {
				return err
			}
			return v.addText(string(text))
		}
	case t.Kind() == reflect.String:
		return pq.String(), func(v *vector, p unsafe.Pointer) error {
			return v.addText(*(*string)(p))
		}
	case t.Kind() == reflect.Slice:
		return pq.Leaf(pq.ByteArrayType), func(v *vector, p unsafe.Pointer) error {
			return v.addBytes(*(*[]byte)(p))
		}
	case t.Kind() == reflect.Array:
		return pq.Leaf(pq.FixedLenByteArrayType(t.Len())), arrayPutter(t.Len())
	}
	return numberPutter(s.typ)
}

const uuidBytes = 16

// isUUID reports whether a type is like that of the usual packages for UUIDs.
func isUUID(t reflect.Type) bool {
	return t.Name() == "UUID" && t.Kind() == reflect.Array && t.Len() == uuidBytes && isBytes(t)
}

func marshal(t reflect.Type, p unsafe.Pointer) ([]byte, error) {
	return reflect.NewAt(t, p).Interface().(encoding.TextMarshaler).MarshalText()
}

func arrayPutter(size int) putter {
	return func(v *vector, p unsafe.Pointer) error { return v.addBytes(unsafe.Slice((*byte)(p), size)) }
}

// numberPutter is for bools, too. It stores the bits of floats.
func numberPutter(t reflect.Type) (node pq.Node, put putter) {
	isSigned := t.Kind() >= reflect.Int && t.Kind() <= reflect.Int64
	bits := 8 * int(t.Size())
	switch k := t.Kind(); {
	case k == reflect.Bool:
		node = pq.Leaf(pq.BooleanType)
	case k == reflect.Float32:
		node = pq.Leaf(pq.FloatType)
	case k == reflect.Float64:
		node = pq.Leaf(pq.DoubleType)
	case k == reflect.Int:
		node = pq.Int(64) // on all machines
	case k == reflect.Uint:
		node = pq.Uint(64)
	case isSigned:
		node = pq.Int(bits)
	default:
		node = pq.Uint(bits)
	}

	switch {
	case bits == 64:
		return node, putAs[uint64]
	case isSigned:
		return node, map[int]putter{8: putAs[int8], 16: putAs[int16], 32: putAs[int32]}[bits]
	}
	return node, map[int]putter{8: putAs[uint8], 16: putAs[uint16], 32: putAs[uint32]}[bits]
}

type integer interface {
	int8 | int16 | int32 | int64 | uint8 | uint16 | uint32 | uint64
}

func putAs[N integer](v *vector, p unsafe.Pointer) error { return v.addNumber(uint64(*(*N)(p))) }

func timePutter(unit time.Duration, isLocal bool) (pq.Node, putter) {
	if unit == day {
		return pq.Date(), putDate
	}
	stored := map[time.Duration]pq.TimeUnit{
		time.Millisecond: pq.Millisecond, time.Microsecond: pq.Microsecond, time.Nanosecond: pq.Nanosecond,
	}[unit]
	perSecond := int64(time.Second / unit)
	most := math.MaxInt64/perSecond - 1
	return pq.TimestampAdjusted(stored, !isLocal), func(v *vector, p unsafe.Pointer) error {
		t := (*time.Time)(p)
		seconds, nanoseconds := t.Unix(), uint32(t.Nanosecond())
		if isLocal {
			_, offset := t.Zone()
			seconds += int64(offset)
		}
		if seconds > most || seconds < -most {
			return operator.Errorf("the time %v is out of the range of its unit; "+
				remedy.Say("tag the field with a larger unit"),
				operator.Private(t.String()))
		}
		return v.addNumber(uint64(seconds*perSecond + int64(nanoseconds/uint32(unit))))
	}
}

const secondsPerDay = int64(day / time.Second)

func putDate(v *vector, p unsafe.Pointer) error {
	year, month, dayOfMonth := (*time.Time)(p).Date()
	days := time.Date(year, month, dayOfMonth, 0, 0, 0, 0, time.UTC).Unix() / secondsPerDay
	if int64(int32(days)) != days {
		return fmt.Errorf("the year %d is out of the range of dates", year)
	}
	return v.addNumber(uint64(days))
}

func decimalPutter(s *shape) (pq.Node, putter) {
	const maxInt32Digits, maxInt64Digits = 9, 18
	precision, scale := s.flags.precision, s.flags.scale
	stored := pq.FixedLenByteArrayType(wideBytes)
	if precision <= maxInt32Digits {
		stored = pq.Int32Type
	} else if precision <= maxInt64Digits {
		stored = pq.Int64Type
	}
	return pq.Decimal(scale, precision, stored), func(v *vector, p unsafe.Pointer) error {
		var textBuf, digitBuf [64]byte
		text, err := appendNumber(textBuf[:0], s, p)
		if err != nil {
			return err
		}
		digits, isNegative, err := unscale(digitBuf[:0], text, precision, scale)
		if err != nil {
			return err
		}
		if precision <= maxInt64Digits {
			return v.addNumber(uint64(smallInteger(digits, isNegative)))
		}
		return v.addBytes(appendWide(nil, digits, isNegative))
	}
}

// appendNumber appends a scalar as text. A float has the fewest digits that identify it.
func appendNumber(b []byte, s *shape, p unsafe.Pointer) ([]byte, error) {
	switch v := reflect.NewAt(s.typ, p).Elem(); {
	case s.hasText:
		return marshal(s.typ, p)
	case v.CanInt():
		return strconv.AppendInt(b, v.Int(), 10), nil
	case v.CanUint():
		return strconv.AppendUint(b, v.Uint(), 10), nil
	case v.CanFloat():
		return strconv.AppendFloat(b, v.Float(), 'f', -1, s.typ.Bits()), nil
	default:
		return append(b, v.String()...), nil
	}
}

// maxValue limits the bytes of a value. The size of a page must fit 31 bits.
const maxValue = 256 << 20

var errTooLong = fmt.Errorf("the value has more than %d bytes", maxValue)

func (v *vector) addNumber(n uint64) error {
	v.numbers = append(v.numbers, n)
	return nil
}

func (v *vector) addBytes(b []byte) error {
	if len(b) > maxValue {
		return errTooLong
	}
	v.bytes = append(v.bytes, b...)
	return v.addNumber(uint64(len(b)))
}

func (v *vector) addText(s string) error {
	b := unsafe.Slice(unsafe.StringData(s), len(s))
	if !utf8.Valid(b) {
		return operator.Errorf("the string %.40q is not UTF-8; clean it with strings.ToValidUTF8, or use []byte",
			operator.Private(s))
	}
	return v.addBytes(b)
}
