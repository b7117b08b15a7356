// Package jsonline encodes structs of strings, numbers, bools and times as JSON, several times faster than
// encoding/json and to the same bytes.
//
// [For] makes an [Encoder] for a type, if the type is simple enough. The encoder refuses single values that need care,
// such as a string with quotes. In both cases the caller uses encoding/json.
package jsonline

import (
	"cmp"
	"encoding"
	"encoding/json"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/internal/fields"
)

// An Encoder encodes values of one struct type.
type Encoder struct{ fields []field }

// A field is a member of the JSON object.
type field struct {
	prefix string // the comma or brace before the member, its name and a colon
	index  []int
	append appendFunc
}

// An appendFunc appends the value of a field. It returns false if encoding/json must encode the record.
type appendFunc func(b []byte, v reflect.Value) ([]byte, bool)

// Append appends the JSON of the value that v points to, as encoding/json writes it without escaping HTML. It returns
// false, and the bytes after dst are invalid, if encoding/json must encode the value.
func (e *Encoder) Append(dst []byte, v any) (_ []byte, ok bool) {
	record := reflect.ValueOf(v).Elem()
	for i := range e.fields {
		f := &e.fields[i]
		value := record.Field(f.index[0])
		for _, at := range f.index[1:] {
			value = value.Field(at)
		}

		dst = append(dst, f.prefix...)
		if dst, ok = f.append(dst, value); !ok {
			return dst, false
		}
	}
	return append(dst, '}'), true
}

func appendInt(b []byte, v reflect.Value) ([]byte, bool) {
	return strconv.AppendInt(b, v.Int(), 10), true
}

func appendUint(b []byte, v reflect.Value) ([]byte, bool) {
	return strconv.AppendUint(b, v.Uint(), 10), true
}

func appendBool(b []byte, v reflect.Value) ([]byte, bool) {
	return strconv.AppendBool(b, v.Bool()), true
}

// appendFloat refuses numbers that may have an exponent, and those that JSON cannot represent.
func appendFloat(b []byte, v reflect.Value) ([]byte, bool) {
	f := v.Float()
	if size := math.Abs(f); f != 0 && !(size > 1e-5 && size < 1e20) {
		return b, false
	}
	return strconv.AppendFloat(b, f, 'f', -1, v.Type().Bits()), true
}

// appendTime refuses times that RFC 3339 cannot represent.
func appendTime(b []byte, v reflect.Value) ([]byte, bool) {
	t := v.Addr().Interface().(*time.Time)
	if _, offset := t.Zone(); offset <= -24*60*60 || offset >= 24*60*60 {
		return b, false
	}
	b = append(b, '"')
	year := len(b)
	b = t.AppendFormat(b, time.RFC3339Nano)
	return append(b, '"'), b[year+len("2006")] == '-'
}

// appendText refuses strings with characters that JSON escapes, and strings that are not UTF-8.
func appendText(b []byte, v reflect.Value) ([]byte, bool) {
	text := v.String()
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
	if t.Kind() != reflect.Struct || hasOwnForm(t) {
		return nil
	}
	isWhole := func(f reflect.StructField) bool { return !f.IsExported() || hasOwnForm(f.Type) }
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
		members = append(members, field{start + `"` + name + `":`, f.Index, appendValue})
		start, names[name] = ",", true
	}
	if len(members) == 0 {
		return nil
	}
	return &Encoder{members}
}

// isPlainName reports whether a tag or a field's name is the name of the member. Other tags have options.
func isPlainName(name string) bool {
	return strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-") == ""
}

// appendFuncFor returns the function for fields of a type, or nil if there is none.
func appendFuncFor(t reflect.Type) appendFunc {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return appendTime
	case hasOwnForm(t) || t == reflect.TypeFor[json.Number]():
		return nil
	}

	switch t.Kind() {
	case reflect.String:
		return appendText
	case reflect.Bool:
		return appendBool
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return appendInt
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		return appendUint
	case reflect.Float32, reflect.Float64:
		return appendFloat
	}
	return nil
}

// hasOwnForm reports whether a type encodes itself.
func hasOwnForm(t reflect.Type) bool {
	p := reflect.PointerTo(t) // has the methods of t as well
	return p.Implements(reflect.TypeFor[json.Marshaler]()) || p.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}
