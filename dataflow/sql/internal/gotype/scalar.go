package gotype

import (
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// scalarFor returns the converter of a type without parts. It does not handle NULL.
func scalarFor(t reflect.Type) (Converter, bool) {
	if c, ok := byType[t]; ok {
		return c, true
	}
	if c, ok := byKind[t.Kind()]; ok {
		return c, true
	}
	switch k := t.Kind(); {
	case k == reflect.Array && t.ConvertibleTo(reflect.TypeFor[[16]byte]()):
		return scalar(row.UUID,
			func(b [16]byte) (row.Value, error) { return row.Value{Kind: row.UUID, S: string(b[:])}, nil },
			func(v row.Value) ([16]byte, bool) { return [16]byte([]byte(v.S)), true }), true
	case reflect.PointerTo(t).Implements(reflect.TypeFor[textual]()):
		return marshaled(t, row.Text, func(p any) ([]byte, error) { return p.(textual).MarshalText() },
			func(text []byte, p any) error { return p.(textual).UnmarshalText(text) }), true
	case k == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		return scalar(row.Bytea,
			func(b []byte) (row.Value, error) { return row.Value{Kind: row.Bytea, S: string(b)}, nil },
			func(v row.Value) ([]byte, bool) { return []byte(v.S), true }), true
	}
	return Converter{}, false
}

var byType = map[reflect.Type]Converter{
	reflect.TypeFor[json.RawMessage](): document(reflect.TypeFor[json.RawMessage]()),
	reflect.TypeFor[json.Number](): marshaled(reflect.TypeFor[json.Number](), row.Numeric,
		json.Marshal, json.Unmarshal),
	reflect.TypeFor[time.Time](): scalar(row.Timestamptz, Time, func(v row.Value) (time.Time, bool) {
		return time.UnixMicro(v.N).UTC(), v.Infinity() == 0
	}),
	reflect.TypeFor[time.Duration](): scalar(row.Interval, func(d time.Duration) (row.Value, error) {
		return row.IntervalOf(0, 0, d.Microseconds()), nil
	}, func(v row.Value) (time.Duration, bool) {
		months, days, micros := v.Interval()
		fits := months == 0 && math.Abs(float64(days)*86400e9+float64(micros)*1e3) < math.MaxInt64
		return time.Duration(days)*24*time.Hour + time.Duration(micros)*time.Microsecond, fits
	}),
}

var byKind = map[reflect.Kind]Converter{
	reflect.Bool: scalar(row.Bool, func(b bool) (row.Value, error) { return row.BoolOf(b), nil },
		func(v row.Value) (bool, bool) { return v.IsTrue(), true }),
	reflect.String: scalar(row.Text,
		func(s string) (row.Value, error) { return row.Parse(s, row.Type{Kind: row.Text}, time.UTC) },
		func(v row.Value) (string, bool) { return strings.Clone(v.S), true }), // rows share their memory
	reflect.Int8: integer[int8](row.Int2), reflect.Uint8: integer[uint8](row.Int2),
	reflect.Int16: integer[int16](row.Int2), reflect.Uint16: integer[uint16](row.Int4),
	reflect.Int32: integer[int32](row.Int4), reflect.Uint32: integer[uint32](row.Int8),
	reflect.Int64: integer[int64](row.Int8), reflect.Uint64: unsigned[uint64](),
	reflect.Int: integer[int](row.Int8), reflect.Uint: unsigned[uint](),
	reflect.Float32: float[float32](row.Float4), reflect.Float64: float[float64](row.Float8),
}

// Time returns a time as a timestamptz.
func Time(t time.Time) (row.Value, error) {
	if y := t.Year(); max(y, -y) > 290_000 || !row.Timestamptz.HoldsTime(t.UnixMicro()) {
		return row.Value{}, fmt.Errorf("the year %d is out of the range of timestamps", t.Year())
	}
	return row.Value{Kind: row.Timestamptz, N: t.UnixMicro()}, nil
}

func scalar[T any](k row.Kind, load func(T) (row.Value, error), store func(row.Value) (_ T, fits bool)) Converter {
	return Converter{row.Type{Kind: k}, func(p unsafe.Pointer) (row.Value, error) {
		return load(*(*T)(p))
	}, func(p unsafe.Pointer, v row.Value) error {
		x, fits := store(v)
		if !fits {
			return operator.Errorf("a %T cannot hold %s", x, operator.Private(row.Format(v, time.UTC)))
		}
		*(*T)(p) = x
		return nil
	}}
}

func integer[T int8 | int16 | int32 | int64 | int | uint8 | uint16 | uint32](k row.Kind) Converter {
	return scalar(k, func(n T) (row.Value, error) { return row.Value{Kind: k, N: int64(n)}, nil },
		func(v row.Value) (T, bool) { return T(v.N), int64(T(v.N)) == v.N })
}

func unsigned[T uint | uint64]() Converter {
	return scalar(row.Numeric, func(n T) (row.Value, error) {
		if int64(n) >= 0 {
			return row.Value{Kind: row.Numeric, N: int64(n)}, nil
		}
		return row.Parse(strconv.FormatUint(uint64(n), 10), row.Type{Kind: row.Numeric}, time.UTC)
	}, func(v row.Value) (T, bool) {
		whole, fraction, _ := strings.Cut(row.Format(v, time.UTC), ".")
		n, err := strconv.ParseUint(whole, 10, 64)
		return T(n), err == nil && uint64(T(n)) == n && strings.Trim(fraction, "0") == ""
	})
}

func float[T float32 | float64](k row.Kind) Converter {
	return scalar(k, func(f T) (row.Value, error) { return row.Value{Kind: k, N: row.FloatOf(float64(f)).N}, nil },
		func(v row.Value) (T, bool) { return T(v.Float()), true })
}
