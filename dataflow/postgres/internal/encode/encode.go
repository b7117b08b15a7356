// Package encode converts the fields of structs to the text in which PostgreSQL reads values. The text is exact; the
// server rounds it where the type of the column demands that.
package encode

import (
	"bytes"
	"database/sql/driver"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"time"
	"unsafe"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// An appender appends the text of the value at p. For NULL it returns errNull.
type appender func(dst []byte, p unsafe.Pointer) ([]byte, error)

var errNull = errors.New("the value is NULL")

var (
	valuer        = reflect.TypeFor[driver.Valuer]()
	textMarshaler = reflect.TypeFor[encoding.TextMarshaler]()
)

// IsValue reports whether a type takes one column, and is not a struct with a field for each.
func IsValue(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return t.Kind() != reflect.Struct || p.Implements(valuer) || p.Implements(textMarshaler)
}

// firstUserType is the lowest OID of a type that is not built in.
const firstUserType = 16384

var (
	integers = []uint32{pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID, pgtype.OIDOID}
	reals    = []uint32{pgtype.Float4OID, pgtype.Float8OID, pgtype.NumericOID}
)

// takes reports whether oid is one of some types, or may take the text of any value.
func takes(oid uint32, types ...uint32) bool {
	return slices.Contains(types, oid) || oid >= firstUserType ||
		oid == pgtype.TextOID || oid == pgtype.VarcharOID || oid == pgtype.BPCharOID
}

func only(suits bool, a appender) appender {
	if !suits {
		return nil
	}
	return a
}

// appenderOf returns nil if a column of the type oid cannot take values of t.
func appenderOf(t reflect.Type, oid uint32) appender {
	if t.Kind() != reflect.Pointer && reflect.PointerTo(t).Implements(valuer) {
		return valuerAppender(t, oid)
	}
	if schema.NeedsDriver(t, oid) {
		return driverAppender(t, oid)
	}
	switch t.Kind() {
	case reflect.Pointer:
		element := appenderOf(t.Elem(), oid)
		return only(element != nil, func(dst []byte, p unsafe.Pointer) ([]byte, error) {
			if v := *(*unsafe.Pointer)(p); v != nil {
				return element(dst, v)
			}
			return dst, errNull
		})
	case reflect.Slice, reflect.Map, reflect.Interface:
		value := valueAppender(t, oid)
		return only(value != nil, func(dst []byte, p unsafe.Pointer) ([]byte, error) {
			if *(*unsafe.Pointer)(p) == nil { // the first word of each of these kinds
				return dst, errNull
			}
			return value(dst, p)
		})
	}
	return valueAppender(t, oid)
}

// valueAppender is appenderOf for values that are not nil.
func valueAppender(t reflect.Type, oid uint32) appender {
	isBytes := t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8
	switch {
	case schema.IsDocument(t, oid, valuer):
		return func(dst []byte, p unsafe.Pointer) ([]byte, error) {
			text, err := json.Marshal(reflect.NewAt(t, p).Interface())
			return append(dst, text...), err
		}
	case t == reflect.TypeFor[time.Time]() && oid == pgtype.DateOID:
		return appendDate
	case t == reflect.TypeFor[time.Time]():
		return only(takes(oid, pgtype.TimestampOID, pgtype.TimestamptzOID), appendTime)
	case t == reflect.TypeFor[time.Duration]() && (oid == pgtype.IntervalOID || oid == pgtype.TimeOID):
		return appendDuration
	case integerAppenders[t.Kind()] != nil && slices.Contains(integers, oid):
		return integerAppenders[t.Kind()]
	case reflect.PointerTo(t).Implements(textMarshaler):
		return func(dst []byte, p unsafe.Pointer) ([]byte, error) {
			text, err := reflect.NewAt(t, p).Interface().(encoding.TextMarshaler).MarshalText()
			return append(dst, text...), err
		}
	case isBytes && oid == pgtype.ByteaOID:
		return appendBytea
	case isBytes:
		return func(dst []byte, p unsafe.Pointer) ([]byte, error) { return append(dst, *(*[]byte)(p)...), nil }
	case t.Kind() == reflect.Slice:
		return arrayAppender(t, oid)
	case t.Kind() == reflect.Array && t.Len() == 16 && t.Elem().Kind() == reflect.Uint8:
		return only(takes(oid, pgtype.UUIDOID), appendUUID)
	}
	return scalarAppender(t.Kind(), oid)
}

func scalarAppender(kind reflect.Kind, oid uint32) appender {
	switch kind {
	case reflect.String:
		if oid == pgtype.ByteaOID {
			return appendStringAsBytea
		}
		return appendString
	case reflect.Bool:
		return only(takes(oid, pgtype.BoolOID), appendBool)
	case reflect.Float32:
		return only(takes(oid, reals...), appendFloat[float32])
	case reflect.Float64:
		return only(takes(oid, reals...), appendFloat[float64])
	}
	return only(takes(oid, reals...), integerAppenders[kind])
}

// valuerAppender appends the value that a type has for package database/sql.
func valuerAppender(t reflect.Type, oid uint32) appender {
	return func(dst []byte, p unsafe.Pointer) ([]byte, error) {
		v, err := reflect.NewAt(t, p).Interface().(driver.Valuer).Value()
		if err != nil {
			return dst, err
		}
		if v == nil {
			return dst, errNull
		}
		value := reflect.New(reflect.TypeOf(v))
		value.Elem().Set(reflect.ValueOf(v))
		if a := valueAppender(value.Type().Elem(), oid); a != nil {
			return a(dst, value.UnsafePointer())
		}
		return dst, fmt.Errorf("its method Value returns a %T, which does not suit the column", v)
	}
}

// driverAppender appends the text that pgx has for a value.
func driverAppender(t reflect.Type, oid uint32) appender {
	return func(dst []byte, p unsafe.Pointer) ([]byte, error) {
		types := schema.Drivers.Get().(*pgtype.Map)
		defer schema.Drivers.Put(types)
		text, err := types.Encode(oid, pgtype.TextFormatCode, reflect.NewAt(t, p).Elem().Interface(), []byte{})
		if text == nil && err == nil {
			return dst, errNull
		}
		return append(dst, text...), err
	}
}

var builtIn = sync.OnceValue(pgtype.NewMap)

// arrayAppender returns nil unless oid is an array, or a type that users have defined.
func arrayAppender(t reflect.Type, oid uint32) appender {
	elementOID := oid
	if oid < firstUserType {
		described, ok := builtIn().TypeForOID(oid)
		if !ok {
			return nil
		}
		codec, ok := described.Codec.(*pgtype.ArrayCodec)
		if !ok {
			return nil
		}
		elementOID = codec.ElementType.OID
	}
	element, isNested := appenderOf(t.Elem(), elementOID), false
	if e := t.Elem(); e.Kind() == reflect.Slice && e.Elem().Kind() != reflect.Uint8 &&
		elementOID != pgtype.JSONOID && elementOID != pgtype.JSONBOID {
		element, isNested = arrayAppender(e, oid), true
	}

	size := t.Elem().Size()
	return only(element != nil, func(dst []byte, p unsafe.Pointer) (_ []byte, err error) {
		slice := *(*[]byte)(p) // only its address and its length are used
		dst = append(dst, '{')
		for i := range len(slice) {
			if i > 0 {
				dst = append(dst, ',')
			}
			start := len(dst)
			dst, err = element(dst, unsafe.Add(unsafe.Pointer(unsafe.SliceData(slice)), uintptr(i)*size))
			switch {
			case err == errNull:
				dst = append(dst, "NULL"...)
			case err != nil:
				return dst, err
			case !isNested:
				dst = AppendElement(dst[:start], bytes.Clone(dst[start:]))
			}
		}
		return append(dst, '}'), nil
	})
}

// AppendElement appends text as an element of an array, with quotes.
func AppendElement(dst, text []byte) []byte {
	dst = append(dst, '"')
	for _, c := range text {
		if c == '"' || c == '\\' {
			dst = append(dst, '\\')
		}
		dst = append(dst, c)
	}
	return append(dst, '"')
}
