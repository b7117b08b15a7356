package row

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"
	"unicode/utf8"
)

// A JSON is a jsonb or a part of one, as PostgreSQL prints it. Its methods scan the text, and rely on that layout.
type JSON string

// A Member is a key of an object with its value.
type Member struct {
	Key   string
	Value JSON
}

// maxDepth bounds nesting, since some operations scan a value once for each level.
const maxDepth = 200

// Value returns j as a jsonb, or NULL if it is empty.
func (j JSON) Value() Value {
	if j == "" {
		return Value{}
	}
	return Value{Kind: JSONB, S: string(j)}
}

// Type returns "object", "array", "string", "number", "boolean" or "null".
func (j JSON) Type() string {
	types := [...]string{"number", "object", "array", "string", "boolean", "boolean", "null"}
	return types[1+strings.IndexByte(`{["tfn`, j[0])]
}

// Text returns the content of a string, and any other value as it is.
func (j JSON) Text() string {
	if j[0] != '"' {
		return string(j)
	}
	s, _ := unquote(string(j))
	return s
}

// Number returns a number as a numeric.
func (j JSON) Number() Value {
	v, _ := parseNumeric(string(j))
	return v
}

// All yields the members of an object, or the elements of an array with empty keys.
func (j JSON) All(yield func(key string, value JSON) bool) {
	if j[0] != '{' && j[0] != '[' {
		return
	}
	for s := j[1 : len(j)-1]; s != ""; {
		key := ""
		if j[0] == '{' {
			n := s.end()
			key, s = s[:n].Text(), s[n+len(": "):]
		}
		n := s.end()
		if !yield(key, s[:n]) {
			return
		}
		s = s[min(n+len(", "), len(s)):]
	}
}

// Members collects the results of All.
func (j JSON) Members() (all []Member) {
	for key, value := range j.All {
		all = append(all, Member{key, value})
	}
	return all
}

// end returns the length of the first value.
func (j JSON) end() int {
	depth := 0
	for i := 0; i < len(j); i++ {
		switch j[i] {
		case '"':
			for i++; j[i] != '"'; i++ {
				if j[i] == '\\' {
					i++
				}
			}
		case '{', '[':
			depth++
		case '}', ']':
			if depth--; depth < 0 {
				return i
			}
		case ',', ':', ' ', '\t', '\n', '\r':
			if depth == 0 {
				return i
			}
		}
	}
	return len(j)
}

// JSONOf returns an array if open is '[', and an object if it is '{'. It sorts the members of an object, and takes the
// last of those with the same key.
func JSONOf(open byte, members []Member) JSON {
	if open == '{' {
		slices.SortStableFunc(members, func(a, b Member) int {
			return cmp.Or(len(a.Key)-len(b.Key), strings.Compare(a.Key, b.Key))
		})
	}
	b := append(make([]byte, 0, 256), open)
	for i, m := range members {
		if open == '{' && i+1 < len(members) && members[i+1].Key == m.Key {
			continue
		}
		if len(b) > 1 {
			b = append(b, ", "...)
		}
		if open == '{' {
			b = append(appendQuoted(b, m.Key), ": "...)
		}
		b = append(b, m.Value...)
	}
	return JSON(append(b, open+'}'-'{'))
}

func parseJSON(s string) (Value, error) {
	if !utf8.ValidString(s) || !json.Valid([]byte(s)) {
		return Value{}, errSyntax
	}
	p := jsonParser{rest: s}
	j := p.value(0)
	return j.Value(), p.err
}

// A jsonParser brings valid JSON into the layout of a jsonb.
type jsonParser struct {
	rest  string
	grown int // by writing numbers without exponents
	err   error
}

// peek skips spaces and separators, and returns the next byte.
func (p *jsonParser) peek() byte {
	for p.rest[0] <= ' ' || p.rest[0] == ',' || p.rest[0] == ':' {
		p.rest = p.rest[1:]
	}
	return p.rest[0]
}

func (p *jsonParser) value(depth int) JSON {
	open := p.peek()
	if open != '{' && open != '[' {
		return p.scalar()
	}
	if depth == maxDepth {
		p.err = Unsupported(fmt.Sprintf("jsonb with more than %d levels is not supported; use text", maxDepth))
	}
	members := make([]Member, 0, 8)
	for p.rest = p.rest[1:]; p.err == nil; {
		if c := p.peek(); c == '}' || c == ']' {
			p.rest = p.rest[1:]
			return JSONOf(open, members)
		}
		key := ""
		if open == '{' {
			key = p.scalar().Text()
		}
		members = append(members, Member{key, p.value(depth + 1)})
	}
	return ""
}

func (p *jsonParser) scalar() JSON {
	s := p.rest[:JSON(p.rest).end()]
	p.rest = p.rest[len(s):]
	switch {
	case s[0] == '"' && strings.Contains(s, `\`):
		text, err := unquote(s)
		s, p.err = string(appendQuoted(nil, text)), cmp.Or(p.err, err)
	case s[0] == '-' || isDigit(s[0]) && (len(s) > MaxScale || strings.ContainsAny(s, "eE")):
		v, err := parseNumeric(s)
		s, p.err = Format(v, nil), cmp.Or(p.err, err)
		if p.grown += len(s); p.grown > MaxSize {
			p.err = ErrSize
		}
	}
	return JSON(s)
}

// The letters behind a backslash, and their characters.
const escapes, escaped = `"\bfnrt/`, "\"\\\b\f\n\r\t/"

// unquote returns the content of a valid string. Unlike encoding/json it refuses zero and half a surrogate pair.
func unquote(s string) (string, error) {
	if s = s[1 : len(s)-1]; !strings.Contains(s, `\`) {
		return s, nil
	}
	var b []byte
	var err error
	code := func() rune {
		n, _ := strconv.ParseUint(s[2:6], 16, 16)
		s = s[6:]
		return rune(n)
	}
	for s != "" {
		switch {
		case s[0] != '\\':
			b, s = append(b, s[0]), s[1:]
		case s[1] != 'u':
			b, s = append(b, escaped[strings.IndexByte(escapes, s[1])]), s[2:]
		default:
			r := code()
			isHalf := utf16.IsSurrogate(r)
			if isHalf && strings.HasPrefix(s, `\u`) {
				r = utf16.DecodeRune(r, code())
			}
			if r == 0 || isHalf && r <= 0xffff {
				err = errSyntax
			}
			b = utf8.AppendRune(b, r)
		}
	}
	return string(b), err
}

func appendQuoted(b []byte, s string) []byte {
	const digits = "0123456789abcdef"
	b = append(b, '"')
	for _, c := range []byte(s) {
		if c >= ' ' && c != '"' && c != '\\' {
			b = append(b, c)
		} else if i := strings.IndexByte(escaped, c); i >= 0 {
			b = append(b, '\\', escapes[i])
		} else {
			b = append(b, '\\', 'u', '0', '0', digits[c>>4], digits[c&15])
		}
	}
	return append(b, '"')
}

var lineBreaks = strings.NewReplacer("\n", " ", "\r", " ")

// AppendJSON appends a value as to_jsonb converts it, and null for NULL. But a json and a record keep the order of
// their keys, so with those the result is not a [JSON]. It has no line breaks.
func AppendJSON(b []byte, v Value, zone *time.Location) []byte {
	switch {
	case v.Kind == Null:
		return append(b, "null"...)
	case v.Kind == Bool:
		return strconv.AppendBool(b, v.IsTrue())
	case v.Kind.IsTime():
		return append(appendTime(append(b, '"'), v, zone, 'T'), '"')
	case v.Kind == Array:
		b = append(b, '[')
		for i, e := range Row(v.S).Values() {
			if i > 0 {
				b = append(b, ", "...)
			}
			b = AppendJSON(b, e, zone)
		}
		return append(b, ']')
	case v.Kind == JSONText || v.Kind == Record:
		return append(b, lineBreaks.Replace(string(AppendJSONText(nil, v, zone)))...)
	case v.Kind != JSONB && !v.isNumber():
		return appendQuoted(b, Format(v, zone))
	case v.Kind.IsFloat():
		if a := max(v.Float(), -v.Float()); a < 1e-3 || a >= 1e6 {
			v = JSON(Format(v, nil)).Number() // which has no exponent and no negative zero
		}
	}
	return AppendText(b, v, zone)
}
