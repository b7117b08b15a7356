package row

import (
	"strings"
	"time"
)

// ErrDimensions is the error for an array that has several dimensions or does not begin at 1.
var ErrDimensions error = Unsupported("an array with several dimensions or with bounds is not supported; use jsonb")

// ArrayOf returns an array.
func ArrayOf(elements ...Value) Value { return Value{Kind: Array, S: string(Of(elements...))} }

// Elements yields the elements of an array.
func (v Value) Elements(yield func(Value) bool) {
	for r := Row(v.S); r != ""; {
		if v, r = r.Next(); !yield(v) {
			return
		}
	}
}

// Map returns the array of f's results for the elements of an array. NULLs stay.
func (v Value) Map(f func(Value) Value) Value {
	b := make([]byte, 0, len(v.S))
	for e := range v.Elements {
		if !e.IsNull() {
			e = f(e)
		}
		b = Append(b, e)
	}
	return Value{Kind: Array, S: string(b)}
}

func parseArray(s string, elem Type, zone *time.Location, order DateOrder) (Value, error) {
	if strings.HasPrefix(s, "[") && strings.Contains(s, "]=") {
		return Value{}, ErrDimensions
	}
	if !strings.HasPrefix(s, "{") || !strings.HasSuffix(s, "}") {
		return Value{}, errSyntax
	}
	if s = trim(s[1:]); s == "}" {
		return ArrayOf(), nil
	}
	var b []byte
	for s != "" {
		if s[0] == '{' {
			return Value{}, ErrDimensions
		}
		text, rest, isPlain := cutElement(s)
		if rest = trim(rest); rest != "}" && !strings.HasPrefix(rest, ",") || isPlain && text == "" {
			return Value{}, errSyntax
		}
		var v Value
		if !isPlain || !strings.EqualFold(text, "null") {
			var err error
			if v, err = order.Parse(text, elem, zone); err != nil {
				return v, err
			}
		}
		if b, s = Append(b, v), trim(rest[1:]); len(b) > MaxSize {
			return Value{}, ErrSize
		}
	}
	return Value{Kind: Array, S: string(b)}, nil
}

// cutElement returns the first element of s. It is plain if it has neither quotes nor backslashes.
func cutElement(s string) (text, rest string, isPlain bool) {
	s, isQuoted := strings.CutPrefix(s, `"`)
	var b []byte
	escaped := 0 // the length of b up to its last escaped byte
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case c == '\\' && i+1 < len(s):
			i, escaped = i+1, len(b)+1
		case isQuoted && c == '"':
			return string(b), s[i+1:], false
		case !isQuoted && strings.IndexByte(`{},"`, c) >= 0:
			return string(b[:escaped]) + strings.TrimRight(string(b[escaped:]), spaces), s[i:], escaped == 0
		}
		b = append(b, s[i])
	}
	return "", "", false
}

var elementEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

func appendArray(b []byte, v Value, zone *time.Location) []byte {
	b = append(b, '{')
	for i, e := range Row(v.S).Values() {
		if i > 0 {
			b = append(b, ',')
		}
		s := Format(e, zone)
		if !e.IsNull() && (s == "" || strings.EqualFold(s, "null") || strings.ContainsAny(s, `{},"\`+spaces)) {
			s = `"` + elementEscaper.Replace(s) + `"`
		}
		b = append(b, s...)
	}
	return append(b, '}')
}
