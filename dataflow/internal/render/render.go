// Package render shows any Go value as JSON of a bounded length, for people to read.
//
// Unlike package encoding/json it never fails, and shows unexported fields. It masks the fields that are tagged
// flyball:"secret". The text cannot be decoded into the value again.
package render

import (
	"encoding/hex"
	"math"
	"reflect"
	"slices"
	"strconv"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
	"unsafe"
)

// Limit is the most bytes of a text.
const Limit = 4 << 10

// Mask stands for a secret.
const Mask = `"***"`

const (
	omitted = `"…"`
	// softLimit is the length from which no further element begins. The rest is for one scalar with its name, and for
	// closing maxDepth brackets.
	softLimit = Limit - 640
	maxDepth  = 20
	maxName   = 120     // bytes of the name of a field or the key of a map
	maxString = 1 << 10 // bytes of a string within another value, so that the fields behind it have room
	maxSorted = 1 << 10 // entries of a map that are looked at
	maxExact  = 1 << 53 // JavaScript rounds larger numbers
)

// A Text is a rendered value.
type Text struct {
	JSON     string
	IsCut    bool // parts were left out
	IsMasked bool // it has a secret
}

// Value renders v. The zero Value is null. V must not come from an unexported field, unless it is addressable.
func Value(v reflect.Value) Text {
	var p printer
	p.value(v, 0)
	return Text{string(p.out), p.isCut, p.isMasked}
}

// At renders the value of type t at p.
func At(t reflect.Type, p unsafe.Pointer) Text { return Value(reflect.NewAt(t, p).Elem()) }

type printer struct {
	out             []byte
	path            []reference // that lead to the current value
	isCut, isMasked bool
}

// A reference identifies the target of a pointer, a slice or a map.
type reference struct {
	to unsafe.Pointer
	of reflect.Type
}

func (p *printer) put(s string) { p.out = append(p.out, s...) }

func (p *printer) omit() {
	p.put(omitted)
	p.isCut = true
}

// accessible returns v as an addressable value whose methods may be called.
func accessible(v reflect.Value) reflect.Value {
	if !v.CanAddr() {
		return copyOf(v)
	}
	if v.CanInterface() {
		return v
	}
	return reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Elem()
}

func copyOf(v reflect.Value) reflect.Value {
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	return c
}

func (p *printer) value(v reflect.Value, depth int) {
	if !v.IsValid() {
		p.put("null")
		return
	}
	v = accessible(v)
	f := formOf(v.Type())
	if depth > maxDepth || f.isShared {
		p.omit()
		return
	}
	if text, ok := f.textOf(v); ok {
		p.string(text, depth)
		return
	}

	switch v.Kind() {
	case reflect.Struct:
		p.fields(v, f.fields, depth)
	case reflect.Array:
		p.list(v, depth)
	case reflect.Interface:
		p.value(v.Elem(), depth+1)
	case reflect.Pointer, reflect.Slice, reflect.Map:
		p.referred(v, depth)
	case reflect.String:
		p.string(v.String(), depth)
	default:
		p.scalar(v)
	}
}

// referred prints the target of a pointer, a slice or a map, unless that contains the value itself.
func (p *printer) referred(v reflect.Value, depth int) {
	r := reference{v.UnsafePointer(), v.Type()}
	switch {
	case v.IsNil():
		p.put("null")
		return
	case slices.Contains(p.path, r) && (v.Kind() != reflect.Slice || v.Len() > 0):
		p.omit()
		return
	}

	p.path = append(p.path, r)
	switch v.Kind() {
	case reflect.Pointer:
		p.value(v.Elem(), depth+1)
	case reflect.Slice:
		p.list(v, depth)
	default:
		p.entries(v, depth)
	}
	p.path = p.path[:len(p.path)-1]
}

// each prints as many of n elements as have room, between two brackets. Rest stands for the others.
func (p *printer) each(brackets string, n int, rest string, element func(i int)) {
	p.put(brackets[:1])
	for i := range n {
		if i > 0 {
			p.put(",")
		}
		if len(p.out) >= softLimit {
			p.put(rest)
			p.isCut = true
			break
		}
		element(i)
	}
	p.put(brackets[1:])
}

func (p *printer) fields(v reflect.Value, fields []field, depth int) {
	p.each("{}", len(fields), omitted+":"+omitted, func(i int) {
		f := fields[i]
		p.quote(f.name, maxName)
		p.put(":")
		if f.isSecret {
			p.put(Mask)
			p.isMasked = true
			return
		}
		if masked := maskedField(v, f.name); masked != "" {
			p.string(masked, depth+1)
			p.isMasked = true
			return
		}
		p.value(v.Field(f.index), depth+1)
	})
}

func (p *printer) list(v reflect.Value, depth int) {
	if e := v.Type().Elem(); e.Kind() != reflect.Uint8 || formOf(e).method != noMethod {
		p.each("[]", v.Len(), omitted, func(i int) { p.value(v.Index(i), depth+1) })
		return
	}
	b := v.Bytes()
	b = b[:min(len(b), Limit)]
	if v.Kind() == reflect.Array { // such as a checksum or an ID
		p.string(hex.EncodeToString(b), depth)
	} else {
		p.string(string(b), depth)
	}
}

// entries prints a map in the order of its keys. A key that is no string is shown as a string with its JSON.
func (p *printer) entries(v reflect.Value, depth int) {
	var pairs [][2]reflect.Value
	for it := v.MapRange(); len(pairs) < maxSorted && it.Next(); {
		pairs = append(pairs, [2]reflect.Value{it.Key(), it.Value()})
	}
	slices.SortFunc(pairs, func(a, b [2]reflect.Value) int { return Compare(a[0], b[0]) })

	p.each("{}", len(pairs), omitted+":"+omitted, func(i int) { // maxSorted entries never have room
		from := len(p.out)
		p.value(pairs[i][0], depth+1)
		key := string(p.out[from:])
		if s, err := strconv.Unquote(key); err == nil {
			key = s
		}
		p.out = p.out[:from]
		p.quote(key, maxName)
		p.put(":")
		p.value(pairs[i][1], depth+1)
	})
}

func (p *printer) scalar(v reflect.Value) {
	var text string
	isNumber := false
	switch {
	case v.Kind() == reflect.Bool:
		text, isNumber = strconv.FormatBool(v.Bool()), true
	case v.CanInt():
		text, isNumber = strconv.FormatInt(v.Int(), 10), -maxExact <= v.Int() && v.Int() <= maxExact
	case v.CanUint():
		text, isNumber = strconv.FormatUint(v.Uint(), 10), v.Uint() <= maxExact
	case v.CanFloat():
		f, format := v.Float(), byte('f')
		if a := math.Abs(f); a != 0 && (a < 1e-6 || a >= 1e21) {
			format = 'e'
		}
		text, isNumber = strconv.FormatFloat(f, format, -1, v.Type().Bits()), !math.IsNaN(f) && !math.IsInf(f, 0)
	case v.CanComplex():
		text = strconv.FormatComplex(v.Complex(), 'g', -1, v.Type().Bits())
	default: // a function, a channel or an unsafe.Pointer
		text = "(" + v.Kind().String() + ")"
	}
	if isNumber {
		p.put(text)
	} else {
		p.quote(text, maxName)
	}
}

func (p *printer) string(s string, depth int) {
	room := max(softLimit-len(p.out), maxName)
	if depth > 0 {
		room = min(room, maxString)
	}
	p.quote(s, room)
}

// quote prints a JSON string of about room bytes at most. It escapes all that a terminal would not show as it is.
func (p *printer) quote(s string, room int) {
	end := len(p.out) + room
	p.put(`"`)
	for len(s) > 0 && len(p.out) <= end {
		r, size := utf8.DecodeRuneInString(s)
		switch {
		case r == utf8.RuneError && size == 1:
			p.out = hex.AppendEncode(append(p.out, `\\x`...), []byte{s[0]})
		case r == '"' || r == '\\':
			p.out = append(p.out, '\\', s[0])
		case r == '\n':
			p.put(`\n`)
		case r == '\t':
			p.put(`\t`)
		case unicode.IsPrint(r):
			p.put(s[:size])
		default:
			for _, unit := range utf16.AppendRune(nil, r) {
				p.out = hex.AppendEncode(append(p.out, `\u`...), []byte{byte(unit >> 8), byte(unit)})
			}
		}
		s = s[size:]
	}
	if len(s) > 0 {
		p.put("…")
		p.isCut = true
	}
	p.put(`"`)
}
