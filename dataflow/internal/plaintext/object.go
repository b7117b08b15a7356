package plaintext

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/fields"
)

// An objectDecoder decodes JSON objects as encoding/json does, but several times faster. It returns false for values
// that need care, and encoding/json must decode them.
type objectDecoder []member

// A member is a field of a struct as a member of an object.
type member struct {
	name   string
	offset uintptr
	set    func(p unsafe.Pointer, value []byte) bool
}

// newObjectDecoder returns a decoder for a struct of strings, numbers, bools and times, or nil for other types.
func newObjectDecoder(t reflect.Type) (d objectDecoder) {
	if t.Kind() != reflect.Struct || hasOwnForm(t) {
		return nil
	}
	for _, f := range fields.Of(t, "json", fields.Whole) {
		name, options, _ := strings.Cut(f.Spec, ",")
		name = cmp.Or(name, f.Name)
		m := member{name, f.Offset, newMemberSetter(f.Type)}
		isPlain := strings.Trim(strings.ToLower(name), "abcdefghijklmnopqrstuvwxyz0123456789_") == ""
		switch {
		case f.Err != nil:
			continue // as in encoding/json
		case f.Anonymous || m.set == nil || !isPlain || options != "" && options != "omitempty" || d.find(name) != nil:
			return nil
		}
		d = append(d, m)
	}
	return d
}

// hasOwnForm reports whether a type decodes itself.
func hasOwnForm(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[json.Unmarshaler]()) || p.Implements(unmarshalerType)
}

// find returns the member whose name differs at most in its case, or nil.
func (d objectDecoder) find(name string) *member {
	for i := range d {
		if strings.EqualFold(d[i].name, name) {
			return &d[i]
		}
	}
	return nil
}

// decode sets the fields of the record at p, which is zero. If it returns false, it may have set some of them.
func (d objectDecoder) decode(text []byte, p unsafe.Pointer) bool {
	rest, ok := cutByte(text, '{')
	for i := 0; ok; i++ {
		var name, value []byte
		if name, rest, ok = cutScalar(rest); !ok || name[0] != '"' {
			return false
		}
		name = name[1 : len(name)-1]
		if rest, ok = cutByte(rest, ':'); !ok {
			return false
		}
		if value, rest, ok = cutScalar(rest); !ok {
			return false
		}

		// Most objects have their members in the order of the fields.
		var m *member
		if i < len(d) && d[i].name == string(name) {
			m = &d[i]
		} else if m = d.find(string(name)); m != nil && m.name != string(name) {
			return false
		}
		if m != nil && !m.set(unsafe.Add(p, m.offset), value) {
			return false
		}

		if end, isLast := cutByte(rest, '}'); isLast {
			return len(end) == 0
		}
		rest, ok = cutByte(rest, ',')
	}
	return false
}

// cutByte removes a byte from the start of a string, and spaces before it.
func cutByte(text []byte, c byte) ([]byte, bool) {
	for len(text) > 0 && text[0] == ' ' {
		text = text[1:]
	}
	if len(text) == 0 || text[0] != c {
		return text, false
	}
	return text[1:], true
}

// cutScalar returns the string, number or bool at the start of a string. It returns false for other values, and for
// strings with escapes.
func cutScalar(text []byte) (value, rest []byte, ok bool) {
	for len(text) > 0 && text[0] == ' ' {
		text = text[1:]
	}
	if len(text) == 0 {
		return nil, nil, false
	}

	if text[0] != '"' {
		n := bytes.IndexAny(text, ",} ")
		if n < 0 {
			return nil, nil, false
		}
		value = text[:n]
		return value, text[n:], string(value) == "true" || string(value) == "false" || isPlainNumber(value)
	}
	isASCII := true
	for i, c := range text[1:] {
		switch {
		case c == '"':
			value = text[:i+2]
			return value, text[i+2:], isASCII || utf8.Valid(value)
		case c < ' ' || c == '\\':
			return nil, nil, false
		}
		isASCII = isASCII && c < utf8.RuneSelf
	}
	return nil, nil, false
}

// isPlainNumber reports whether a string is a number of JSON without an exponent.
func isPlainNumber(text []byte) bool {
	digits := bytes.TrimPrefix(text, []byte{'-'})
	whole, decimals, hasPoint := bytes.Cut(digits, []byte{'.'})
	if len(whole) == 0 || whole[0] == '0' && len(whole) > 1 || hasPoint && len(decimals) == 0 {
		return false
	}
	for _, part := range [2][]byte{whole, decimals} {
		for _, c := range part {
			if c < '0' || c > '9' {
				return false
			}
		}
	}
	return true
}

// newMemberSetter returns a function that sets a field to a value of cutScalar, or nil for other types.
func newMemberSetter(t reflect.Type) func(unsafe.Pointer, []byte) bool {
	if t == timeType {
		return func(p unsafe.Pointer, value []byte) bool { return (*time.Time)(p).UnmarshalJSON(value) == nil }
	}
	if hasOwnForm(t) || t == reflect.TypeFor[json.Number]() {
		return nil
	}

	switch t.Kind() {
	case reflect.String:
		return func(p unsafe.Pointer, value []byte) bool {
			if value[0] != '"' {
				return false
			}
			*(*string)(p) = string(value[1 : len(value)-1])
			return true
		}
	case reflect.Bool:
		return func(p unsafe.Pointer, value []byte) bool {
			*(*bool)(p) = value[0] == 't'
			return value[0] == 't' || value[0] == 'f'
		}
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		bits := t.Bits()
		return func(p unsafe.Pointer, value []byte) bool {
			v, ok := parseSmallInt(value)
			storeInt(p, bits, uint64(v))
			return ok && fits(v, bits)
		}
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		bits := t.Bits()
		return func(p unsafe.Pointer, value []byte) bool {
			v, ok := parseSmallInt(value)
			storeInt(p, bits, uint64(v))
			return ok && value[0] != '-' && uint64(v)<<(64-bits)>>(64-bits) == uint64(v)
		}
	case reflect.Float32, reflect.Float64:
		bits := t.Bits()
		return func(p unsafe.Pointer, value []byte) bool {
			v, err := strconv.ParseFloat(string(value), bits)
			storeFloat(p, bits, v)
			return err == nil
		}
	}
	return nil
}
