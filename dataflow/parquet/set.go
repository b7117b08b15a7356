package parquet

import (
	"cmp"
	"encoding"
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"time"
	"unsafe"

	pq "github.com/parquet-go/parquet-go"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A setter sets the scalar at an address to a value, or returns an error if that would change the value.
type setter func(p unsafe.Pointer, v *pq.Value) error

// setterOf returns the setter of a scalar from a column, or nil if no value of the column suits it.
func (d *decoder) setterOf(s *shape, n *node) setter {
	switch {
	case s.typ == timeType:
		return adjusted(timeSetter(n), adjusterOf(n, d.file, d.zone))
	case s.typ == durationType:
		return durationSetter(s, n)
	}
	switch n.meaning {
	case isBool:
		if s.typ.Kind() == reflect.Bool {
			return func(p unsafe.Pointer, v *pq.Value) error { *(*bool)(p) = v.Boolean(); return nil }
		}
	case isSigned, isUnsigned:
		if set := integerSetter(s.typ, n); set != nil || !s.hasText {
			return set
		}
		return decimalSetter(s, n)
	case isFloat:
		return floatSetter(s.typ)
	case isDecimal:
		return decimalSetter(s, n)
	case isText, isBinary, isIdentifier:
		return bytesSetter(s, n)
	}
	return nil
}

// integerOf returns the value of a column of integers. One above the largest int64 is negative.
func integerOf(v *pq.Value, isUnsigned bool) int64 {
	switch {
	case v.Kind() == pq.Int64:
		return v.Int64()
	case isUnsigned:
		return int64(v.Uint32())
	}
	return int64(v.Int32())
}

// integerStores has, for each kind of number, the function that stores an integer in it and reports whether it fits.
// The integer is unsigned if isLarge is set, because it is above the largest int64.
var integerStores = map[reflect.Kind]func(p unsafe.Pointer, n int64, isLarge bool) bool{
	reflect.Int: storeAs[int], reflect.Int8: storeAs[int8], reflect.Int16: storeAs[int16],
	reflect.Int32: storeAs[int32], reflect.Int64: storeAs[int64],
	reflect.Uint: storeAs[uint], reflect.Uint8: storeAs[uint8], reflect.Uint16: storeAs[uint16],
	reflect.Uint32: storeAs[uint32], reflect.Uint64: storeAs[uint64],
	reflect.Float32: storeAsFloat[float32], reflect.Float64: storeAsFloat[float64],
}

func storeAs[N integer | int | uint](p unsafe.Pointer, n int64, isLarge bool) bool {
	*(*N)(p) = N(n)
	return int64(N(n)) == n && (N(n) < 0) == (n < 0 && !isLarge)
}

func storeAsFloat[F float32 | float64](p unsafe.Pointer, n int64, isLarge bool) bool {
	f := F(n)
	if isLarge {
		f = F(uint64(n))
	}
	*(*F)(p) = f
	back, backIsLarge, ok := wholeNumber(float64(f))
	return ok && back == n && backIsLarge == isLarge
}

// wholeNumber returns a float as an integer for [integerStores], or false if it is none.
func wholeNumber(f float64) (n int64, isLarge, ok bool) {
	switch {
	case f != math.Trunc(f) || f < math.MinInt64 || f >= 1<<64:
		return 0, false, false
	case f >= 1<<63:
		return int64(uint64(f)), true, true
	}
	return int64(f), false, true
}

func inexact(value any, t reflect.Type) error {
	return operator.Errorf("a %v cannot hold %v exactly; change the type of the field", t,
		operator.Private(fmt.Sprint(value)))
}

func integerSetter(t reflect.Type, n *node) setter {
	store, unsigned := integerStores[t.Kind()], n.meaning == isUnsigned
	if store == nil {
		return nil
	}
	return func(p unsafe.Pointer, v *pq.Value) error {
		switch i := integerOf(v, unsigned); {
		case store(p, i, unsigned && i < 0):
			return nil
		case unsigned:
			return inexact(uint64(i), t)
		default:
			return inexact(i, t)
		}
	}
}

func floatOf(v *pq.Value) float64 {
	switch v.Kind() {
	case pq.Double:
		return v.Double()
	case pq.Float:
		return float64(v.Float())
	}
	bits := binary.LittleEndian.Uint16(v.ByteArray()) // of a float with 16 bits
	exponent, fraction, sign := int(bits>>10&31), float64(bits&1023), 1-2*float64(bits>>15)
	switch {
	case exponent == 0:
		return sign * math.Ldexp(fraction, -24)
	case exponent < 31:
		return sign * math.Ldexp(1024+fraction, exponent-25)
	case fraction == 0:
		return math.Inf(int(sign))
	}
	return math.NaN()
}

func floatSetter(t reflect.Type) setter {
	switch store := integerStores[t.Kind()]; {
	case t.Kind() == reflect.Float64:
		return func(p unsafe.Pointer, v *pq.Value) error { *(*float64)(p) = floatOf(v); return nil }
	case t.Kind() == reflect.Float32:
		return func(p unsafe.Pointer, v *pq.Value) error {
			f := floatOf(v)
			*(*float32)(p) = float32(f)
			if float64(float32(f)) != f && !math.IsNaN(f) {
				return inexact(f, t)
			}
			return nil
		}
	case store != nil:
		return func(p unsafe.Pointer, v *pq.Value) error {
			if i, isLarge, ok := wholeNumber(floatOf(v)); !ok || !store(p, i, isLarge) {
				return inexact(floatOf(v), t)
			}
			return nil
		}
	}
	return nil
}

// decimalSetter is also for integers, whose scale is 0.
func decimalSetter(s *shape, n *node) setter {
	const maxScale = 1000
	set := textSetter(s)
	if set == nil && integerStores[s.typ.Kind()] != nil {
		set = numberSetter(s.typ)
	}
	if set == nil || n.scale < 0 || n.scale > maxScale {
		return nil
	}
	var integer, text []byte
	return func(p unsafe.Pointer, v *pq.Value) error {
		switch {
		case v.Kind() == pq.ByteArray || v.Kind() == pq.FixedLenByteArray:
			integer = appendComplement(integer[:0], v.ByteArray())
		case n.meaning == isUnsigned:
			integer = strconv.AppendUint(integer[:0], uint64(integerOf(v, true)), 10)
		default:
			integer = strconv.AppendInt(integer[:0], integerOf(v, false), 10)
		}
		text = appendScaled(text[:0], integer, n.scale)
		return set(p, text)
	}
}

// numberSetter sets a number to a decimal, if the number then prints as that decimal. So a float takes 12.34.
func numberSetter(t reflect.Type) func(unsafe.Pointer, []byte) error {
	return func(p unsafe.Pointer, decimal []byte) error {
		text, v, fits := string(trimFraction(decimal)), reflect.NewAt(t, p).Elem(), false
		switch {
		case v.CanInt():
			n, err := strconv.ParseInt(text, 10, t.Bits())
			v.SetInt(n)
			fits = err == nil
		case v.CanUint():
			n, err := strconv.ParseUint(text, 10, t.Bits())
			v.SetUint(n)
			fits = err == nil
		default:
			f, err := strconv.ParseFloat(text, t.Bits())
			v.SetFloat(f)
			fits = err == nil && strconv.FormatFloat(f, 'f', -1, t.Bits()) == text
		}
		if !fits {
			return inexact(text, t)
		}
		return nil
	}
}

// textSetter returns nil for a scalar that is neither a string nor has a text form.
func textSetter(s *shape) func(p unsafe.Pointer, text []byte) error {
	switch {
	case s.hasText:
		return func(p unsafe.Pointer, text []byte) error {
			return reflect.NewAt(s.typ, p).Interface().(encoding.TextUnmarshaler).UnmarshalText(text)
		}
	case s.typ.Kind() == reflect.String:
		return func(p unsafe.Pointer, text []byte) error { *(*string)(p) = string(text); return nil }
	}
	return nil
}

func bytesSetter(s *shape, n *node) setter {
	setText := textSetter(s)
	switch isRaw := isBytes(s.typ) && (!s.hasText || n.meaning != isText && n.Type().Kind() == pq.FixedLenByteArray); {
	case isRaw && s.typ.Kind() == reflect.Slice:
		return func(p unsafe.Pointer, v *pq.Value) error {
			*(*[]byte)(p) = append([]byte{}, v.ByteArray()...)
			return nil
		}
	case isRaw:
		return func(p unsafe.Pointer, v *pq.Value) error {
			b := v.ByteArray()
			if copy(unsafe.Slice((*byte)(p), s.typ.Len()), b) != s.typ.Len() || len(b) > s.typ.Len() {
				return inexact(fmt.Sprintf("%d bytes", len(b)), s.typ)
			}
			return nil
		}
	case setText == nil:
		return nil
	case n.meaning == isIdentifier:
		return func(p unsafe.Pointer, v *pq.Value) error {
			b := v.ByteArray()
			return setText(p, fmt.Appendf(nil, "%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:]))
		}
	case s.hasText:
		return func(p unsafe.Pointer, v *pq.Value) error { return setText(p, v.ByteArray()) }
	}
	return func(p unsafe.Pointer, v *pq.Value) error { *(*string)(p) = string(v.ByteArray()); return nil }
}

// adjusted returns a setter of times that also calls an adjuster. Either may be nil.
func adjusted(set setter, adjust adjuster) setter {
	if set == nil || adjust == nil {
		return set
	}
	return func(p unsafe.Pointer, v *pq.Value) (err error) {
		if err = set(p, v); err == nil {
			*(*time.Time)(p), err = adjust(*(*time.Time)(p))
		}
		return err
	}
}

// timeSetter sets times in UTC. That is also the zone of those that have none.
func timeSetter(n *node) setter {
	switch {
	case n.meaning != isTime:
		return nil
	case n.Type().Kind() == pq.Int96:
		return setInt96
	case n.unit == 0:
		return nil
	case n.unit == day:
		return func(p unsafe.Pointer, v *pq.Value) error {
			*(*time.Time)(p) = time.Unix(int64(v.Int32())*secondsPerDay, 0).UTC()
			return nil
		}
	}
	unit, perSecond := int64(n.unit), int64(time.Second/n.unit)
	return func(p unsafe.Pointer, v *pq.Value) error {
		*(*time.Time)(p) = time.Unix(v.Int64()/perSecond, v.Int64()%perSecond*unit).UTC()
		return nil
	}
}

// setInt96 reads a time of Impala, Hive or Spark: nanoseconds of the day, and the Julian day.
func setInt96(p unsafe.Pointer, v *pq.Value) error {
	const julian1970 = 2_440_588
	words := v.Int96()
	nanoseconds, days := int64(words[1])<<32|int64(words[0]), int64(int32(words[2]))
	if nanoseconds < 0 || nanoseconds > int64(day) || days < 0 {
		return fmt.Errorf("the INT96 has the day %d and %d ns, and is not a time; its writer may have overflowed", days,
			nanoseconds)
	}
	*(*time.Time)(p) = time.Unix((days-julian1970)*secondsPerDay, nanoseconds).UTC()
	return nil
}

// durationSetter takes the unit of an integer from the tag only if the file has none.
func durationSetter(s *shape, n *node) setter {
	unit := map[meaning]time.Duration{isTimeOfDay: n.unit, isSigned: cmp.Or(n.unit, s.flags.unit)}[n.meaning]
	if unit == 0 {
		return nil
	}
	return func(p unsafe.Pointer, v *pq.Value) error {
		count := time.Duration(integerOf(v, false))
		*(*time.Duration)(p) = count * unit
		if count*unit/unit != count {
			return inexact(fmt.Sprintf("%d times %v", count, unit), durationType)
		}
		return nil
	}
}
