package row

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"
)

// JSONTextOf returns a json. The text must be valid.
func JSONTextOf(s string) Value { return Value{Kind: JSONText, S: s} }

func parseJSONText(s string) (Value, error) {
	if !utf8.ValidString(s) || !json.Valid([]byte(s)) {
		return Value{}, errSyntax
	}
	return JSONTextOf(s), nil
}

// A RawJSON is a json or a part of one. It is valid, has any layout, and has no spaces around it.
type RawJSON string

// RawJSON returns the content of a json.
func (v Value) RawJSON() RawJSON { return RawJSON(trim(v.S)) }

// Type is like [JSON.Type].
func (j RawJSON) Type() string { return JSON(j).Type() }

// Text is like [JSON.Text]. A json may have strings that no text can hold.
func (j RawJSON) Text() (string, error) {
	if j[0] != '"' {
		return string(j), nil
	}
	s, err := unquote(string(j))
	if err != nil {
		return "", fmt.Errorf("the json string %.40s is not Unicode, or has the character 0", j)
	}
	return s, nil
}

// All yields the members of an object, with quoted keys that may repeat, or the elements of an array with empty keys.
func (j RawJSON) All(yield func(key, value RawJSON) bool) {
	if j[0] != '{' && j[0] != '[' {
		return
	}
	rest := trim(string(j[1 : len(j)-1]))
	next := func() RawJSON {
		part := rest[:JSON(rest).end()]
		rest = strings.TrimLeft(rest[len(part):], ",:"+spaces)
		return RawJSON(part)
	}
	for rest != "" {
		var key RawJSON
		if j[0] == '{' {
			key = next()
		}
		if !yield(key, next()) {
			return
		}
	}
}

// AppendJSONText appends a value as to_json converts it, and null for NULL.
func AppendJSONText(b []byte, v Value, zone *time.Location) []byte {
	switch {
	case v.Kind == Array || v.Kind == Record:
		return AppendJSONParts(b, v, ",", zone)
	case v.Kind == JSONText || v.isNumber():
		return AppendText(b, v, zone)
	}
	return AppendJSON(b, v, zone)
}

// AppendJSONParts is like [AppendJSONText] for an array or a record, with a separator between its outermost parts.
func AppendJSONParts(b []byte, v Value, separator string, zone *time.Location) []byte {
	brackets, width := "[]", 1
	if v.Kind == Record {
		brackets, width = "{}", 2
	}
	b = append(b, brackets[0])
	values := Row(v.S).Values()
	for i := 0; i < len(values); i += width {
		if i > 0 {
			b = append(b, separator...)
		}
		if v.Kind == Record {
			b = append(appendQuoted(b, values[i].S), ':')
		}
		b = AppendJSONText(b, values[i+width-1], zone)
	}
	return append(b, brackets[1])
}
