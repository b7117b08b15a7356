package plaintext

import (
	"bytes"
	"cmp"
	"encoding/json"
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

// An objectDecoder decodes JSON objects as encoding/json does, but several times faster. It returns false for values
// that need care, and encoding/json must decode them.
type objectDecoder []member

// A member is a field of a struct as a member of an object.
type member struct {
	name   string
	key    []byte // the name in quotes, and a colon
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
		m := member{name, []byte(`"` + name + `":`), f.Offset, newMemberSetter(f.Type)}
		isPlain := strings.Trim(strings.ToLower(name), "abcdefghijklmnopqrstuvwxyz0123456789_") == ""
		switch {
		case f.Err != nil:
			continue // as in encoding/json
		case f.Anonymous || m.set == nil || !isPlain || options != "" && options != "omitempty" || d.find(name) >= 0:
			return nil
		}
		d = append(d, m)
	}
	return d
}

// hasOwnForm reports whether a type decodes itself.
func hasOwnForm(t reflect.Type) bool {
	return jsontype.IsUnmarshaler(t) || reflect.PointerTo(t).Implements(unmarshalerType)
}

// find returns the index of the member whose name differs at most in its case, or -1.
func (d objectDecoder) find(name string) int {
	for i := range d {
		if strings.EqualFold(d[i].name, name) {
			return i
		}
	}
	return -1
}

// decode sets the fields of the record at p, which is zero. If it returns false, it may have set some of them.
func (d objectDecoder) decode(text []byte, p unsafe.Pointer) bool {
	rest, ok := cutByte(text, '{')
	for next := 0; ok; {
		// Most objects have their members in the order of the fields.
		at := next
		if rest = skipSpaces(rest); at < len(d) && bytes.HasPrefix(rest, d[at].key) {
			rest = rest[len(d[at].key):]
		} else if at, rest, ok = d.cutName(rest); !ok {
			return false
		}

		rest = skipSpaces(rest)
		n := ScalarLen(rest)
		if n == 0 || at >= 0 && !d[at].set(unsafe.Add(p, d[at].offset), rest[:n]) {
			return false
		}
		if at >= 0 {
			next = at + 1
		}

		if rest, ok = cutByte(rest[n:], ','); !ok {
			return string(rest) == "}"
		}
	}
	return false
}

// cutName removes a name and its colon from the start of a string. It returns the index of the member, or -1.
func (d objectDecoder) cutName(text []byte) (at int, rest []byte, ok bool) {
	n := ScalarLen(text)
	if n == 0 || text[0] != '"' {
		return 0, nil, false
	}
	name := text[1 : n-1]
	at = d.find(string(name))
	rest, ok = cutByte(text[n:], ':')
	return at, rest, ok && (at < 0 || d[at].name == string(name))
}

func skipSpaces(text []byte) []byte {
	for len(text) > 0 && text[0] == ' ' {
		text = text[1:]
	}
	return text
}

// cutByte removes spaces from the start of a string, and a byte if it follows them.
func cutByte(text []byte, c byte) ([]byte, bool) {
	if text = skipSpaces(text); len(text) == 0 || text[0] != c {
		return text, false
	}
	return text[1:], true
}

// ScalarLen returns the length of the string, number or bool at the start of a string. It returns 0 for other values,
// and for strings with escapes.
func ScalarLen(text []byte) int {
	switch {
	case len(text) == 0:
		return 0
	case text[0] == '"':
		return stringLen(text)
	case text[0] <= '9':
		return numberLen(text)
	case bytes.HasPrefix(text, []byte("true")):
		return len("true")
	case bytes.HasPrefix(text, []byte("false")):
		return len("false")
	}
	return 0
}

// stringLen is ScalarLen for a text that begins with a quote.
func stringLen(text []byte) int {
	var all uint64 // has the bits of all bytes so far
	for at := 1; at < len(text); at += 8 {
		word := wordAt(text, at)
		all |= word
		controls := equalBytes(word&bytesOf(0xe0), 0)
		found := equalBytes(word, bytesOf('"')) | equalBytes(word, bytesOf('\\')) | controls
		if found == 0 {
			continue
		}
		end := at + bits.TrailingZeros64(found)/8
		if end < len(text) && text[end] == '"' && (all&bytesOf(utf8.RuneSelf) == 0 || utf8.Valid(text[:end])) {
			return end + 1
		}
		break
	}
	return 0
}

// numberLen returns the length of the number of JSON at the start of a string, without an exponent, or 0.
func numberLen(text []byte) int {
	first := 0
	if len(text) > 0 && text[0] == '-' {
		first = 1
	}
	end := skipDigits(text, first)
	if end == first || text[first] == '0' && end > first+1 {
		return 0
	}
	if end < len(text) && text[end] == '.' {
		if last := skipDigits(text, end+1); last > end+1 {
			return last
		}
	}
	return end
}

// skipDigits returns the index of the first byte in text[at:] that is not a digit.
func skipDigits(text []byte, at int) int {
	for at < len(text) && text[at]-'0' <= 9 {
		at++
	}
	return at
}

// isPlainNumber reports whether a string is a number of JSON without an exponent.
func isPlainNumber(text []byte) bool { return len(text) > 0 && numberLen(text) == len(text) }

// newMemberSetter returns a function that sets a field to a value of ScalarLen, or nil for other types.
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
			v, ok := ParseSmallInt(value)
			storeInt(p, bits, uint64(v))
			return ok && fits(v, bits)
		}
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		bits := t.Bits()
		return func(p unsafe.Pointer, value []byte) bool {
			v, ok := ParseSmallInt(value)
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
