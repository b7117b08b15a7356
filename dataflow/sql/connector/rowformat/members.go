package rowformat

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// members finds the members of JSON objects that have some names.
type members struct {
	names []string
	keys  [][]byte // each name in quotes, and a colon
}

func membersOf(names ...string) members {
	m := members{names: names}
	for _, name := range names {
		m.keys = append(m.keys, append(row.AppendJSON(nil, row.TextOf(name), nil), ':'))
	}
	return m
}

// find checks an object, and sets the value of each name that it has. A key that differs from a name in case counts
// if no other has a value for that name.
func (m *members) find(object []byte, values [][]byte) error {
	rest, ok := cutByte(object, '{')
	for next, isMore := 0, !bytes.HasPrefix(rest, []byte("}")); ok && isMore; {
		at := next // most objects have their members in the order of the columns
		if at < len(m.keys) && bytes.HasPrefix(rest, m.keys[at]) {
			rest = skipSpaces(rest[len(m.keys[at]):])
		} else if at, rest, ok = m.cutName(rest, values); !ok {
			break
		}
		n := valueLen(rest)
		ok = n > 0
		if at >= 0 {
			values[at], next = rest[:n], at+1
		}
		rest, isMore = cutByte(rest[n:], ',')
	}
	if rest, isClosed := cutByte(rest, '}'); ok && isClosed && len(rest) == 0 {
		return nil
	}
	return cmp.Or(json.Unmarshal(object, new(json.RawMessage)), errors.New("the JSON value is not an object"))
}

// cutName removes a key and its colon. It returns the index of the value to set, or -1.
func (m *members) cutName(text []byte, values [][]byte) (at int, rest []byte, ok bool) {
	n := valueLen(text)
	if n == 0 || text[0] != '"' {
		return 0, nil, false
	}
	name := row.JSON(view(text[:n])).Text()
	if at = dynamic.Index(m.names, name); at >= 0 && values[at] != nil && m.names[at] != name {
		at = -1
	}
	rest, ok = cutByte(text[n:], ':')
	return at, rest, ok
}

func skipSpaces(text []byte) []byte {
	const spaces uint64 = 1<<' ' | 1<<'\t' | 1<<'\r' | 1<<'\n'
	for len(text) > 0 && text[0] <= ' ' && spaces>>text[0]&1 != 0 {
		text = text[1:]
	}
	return text
}

// cutByte removes a byte and the spaces around it from the start of a text.
func cutByte(text []byte, c byte) ([]byte, bool) {
	if text = skipSpaces(text); len(text) == 0 || text[0] != c {
		return text, false
	}
	return skipSpaces(text[1:]), true
}

// valueLen returns the length of the value with which the rest of an object or array begins, or 0 if it is not valid.
func valueLen(text []byte) int {
	if n := plaintext.ScalarLen(text); n > 0 && n < len(text) && text[n] != 'e' && text[n] != 'E' {
		return n
	} else if bytes.HasPrefix(text, []byte("null")) {
		return len("null")
	}
	depth, isQuoted := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			isQuoted = !isQuoted
		case isQuoted:
		case c == '{' || c == '[':
			depth++
		case depth > 0 && (c == '}' || c == ']'):
			depth--
		case depth == 0 && (c <= ' ' || c == ',' || c == ':' || c == '}' || c == ']'):
			if !json.Valid(text[:i]) {
				return 0
			}
			return i
		}
	}
	return 0
}

func isNull(value []byte) bool { return len(value) == 0 || string(value) == "null" }
