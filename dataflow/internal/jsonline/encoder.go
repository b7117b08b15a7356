// Package jsonline encodes structs of strings, numbers, bools and times as JSON, several times faster than
// encoding/json and to the same bytes.
//
// [For] makes an [Encoder] for a type, if the type is simple enough. The encoder refuses single values that need care,
// such as a string with quotes. In both cases the caller uses encoding/json.
package jsonline

import (
	"cmp"
	"encoding/json"
	"math"
	"math/bits"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/fields"
	"github.com/flyball-stream/flyball/dataflow/internal/jsontype"
)

// An Encoder encodes values of one struct type. Only one goroutine at a time may use it.
type Encoder struct {
	pointer reflect.Type // to the struct
	fields  []field
}

// A field is a member of the JSON object.
type field struct {
	prefix string // the comma or brace before the member, its name and a colon
	offset uintptr
	append appendFunc
}

// An appendFunc appends the value of the field at p. It returns false if encoding/json must encode the record.
type appendFunc func(b []byte, p unsafe.Pointer) ([]byte, bool)

// Append appends the JSON of the value that v points to, as encoding/json writes it without escaping HTML. It returns
// false, and the bytes after dst are invalid, if encoding/json must encode the value.
func (e *Encoder) Append(dst []byte, v any) (_ []byte, ok bool) {
	record := reflect.ValueOf(v).UnsafePointer()
	if reflect.TypeOf(v) != e.pointer || record == nil {
		return dst, false
	}
	for i := range e.fields {
		f := &e.fields[i]
		dst = append(dst, f.prefix...)
		if dst, ok = f.append(dst, unsafe.Add(record, f.offset)); !ok {
			return dst, false
		}
	}
	return append(dst, '}'), true
}

func appendInt[T int8 | int16 | int32 | int64](b []byte, p unsafe.Pointer) ([]byte, bool) {
	return strconv.AppendInt(b, int64(*(*T)(p)), 10), true
}

func appendUint[T uint8 | uint16 | uint32 | uint64](b []byte, p unsafe.Pointer) ([]byte, bool) {
	return strconv.AppendUint(b, uint64(*(*T)(p)), 10), true
}

func appendBool(b []byte, p unsafe.Pointer) ([]byte, bool) {
	return strconv.AppendBool(b, *(*bool)(p)), true
}

// appendFloat refuses numbers that may have an exponent, and those that JSON cannot represent.
func appendFloat[T float32 | float64](b []byte, p unsafe.Pointer) ([]byte, bool) {
	f := float64(*(*T)(p))
	if size := math.Abs(f); f != 0 && !(size > 1e-5 && size < 1e20) {
		return b, false
	}
	return strconv.AppendFloat(b, f, 'f', -1, 8*int(unsafe.Sizeof(T(0)))), true
}

// A lastTime is the latest time of a field, with its JSON. The rows of a window all have the same times.
type lastTime struct {
	time time.Time
	text []byte // empty if there is none
}

// append refuses times that RFC 3339 cannot represent.
func (l *lastTime) append(b []byte, p unsafe.Pointer) ([]byte, bool) {
	if t := *(*time.Time)(p); t != l.time || len(l.text) == 0 { // Equal would ignore the zone
		text, err := t.AppendText(append(l.text[:0], '"'))
		if err != nil {
			l.text = nil
			return b, false
		}
		l.time, l.text = t, append(text, '"')
	}
	return append(b, l.text...), true
}

// appendText refuses strings with characters that JSON escapes, and strings that are not UTF-8.
func appendText(b []byte, p unsafe.Pointer) ([]byte, bool) {
	text := *(*string)(p)
	ascii := true
	for i := range len(text) {
		c := text[i]
		if c < ' ' || c == '"' || c == '\\' {
			return b, false
		}
		ascii = ascii && c < utf8.RuneSelf
	}

	if !ascii && needsCare(text) {
		return b, false
	}
	b = append(b, '"')
	b = append(b, text...)
	return append(b, '"'), true
}

// needsCare reports whether encoding/json changes a character in a string that is not ASCII.
func needsCare(text string) bool {
	for _, r := range text {
		if r == utf8.RuneError || r == '\u2028' || r == '\u2029' {
			return true
		}
	}
	return false
}

// For returns an encoder for t, or nil if only encoding/json can encode t.
func For(t reflect.Type) *Encoder {
	if t.Kind() != reflect.Struct || jsontype.IsMarshaler(t) {
		return nil
	}
	isWhole := func(f reflect.StructField) bool { return !f.IsExported() || jsontype.IsMarshaler(f.Type) }
	var members []field
	start, names := "{", map[string]bool{}
	for _, f := range fields.Of(t, "json", isWhole) {
		if f.Err != nil {
			continue // as in encoding/json
		}
		name, appendValue := cmp.Or(f.Spec, f.Name), appendFuncFor(f.Type)
		if f.Anonymous || appendValue == nil || !isPlainName(name) || names[name] {
			return nil
		}
		members = append(members, field{start + `"` + name + `":`, f.Offset, appendValue})
		start, names[name] = ",", true
	}
	if len(members) == 0 {
		return nil
	}
	return &Encoder{reflect.PointerTo(t), members}
}

// isPlainName reports whether a tag or a field's name is the name of the member. Other tags have options.
func isPlainName(name string) bool {
	return strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-") == ""
}

// appendFuncFor returns the function for fields of a type, or nil if there is none.
func appendFuncFor(t reflect.Type) appendFunc {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return new(lastTime).append
	case jsontype.IsMarshaler(t) || t == reflect.TypeFor[json.Number]():
		return nil
	}

	switch t.Kind() {
	case reflect.String:
		return appendText
	case reflect.Bool:
		return appendBool
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return ofSize(t, appendInt[int8], appendInt[int16], appendInt[int32], appendInt[int64])
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		return ofSize(t, appendUint[uint8], appendUint[uint16], appendUint[uint32], appendUint[uint64])
	case reflect.Float32, reflect.Float64:
		return ofSize(t, nil, nil, appendFloat[float32], appendFloat[float64])
	}
	return nil
}

// ofSize returns the function for a type, among those for 1, 2, 4 and 8 bytes.
func ofSize(t reflect.Type, funcs ...appendFunc) appendFunc {
	return funcs[bits.TrailingZeros(uint(t.Size()))]
}
