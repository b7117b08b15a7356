package rowformat

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// This file has the format 'raw', in which a payload is the value of one column.

// rawColumn returns the only column that is neither a part nor among some others.
func (l Layout) rawColumn(others []int) (index int, ok bool) {
	var names []string
	for i, c := range l.table.Columns {
		if l.partAt(i) == "" && !slices.Contains(others, i) {
			index, names = i, append(names, c.Name)
		}
	}
	if len(names) != 1 {
		l.table.Options.Fail("format", "'raw' needs exactly one column for the payload, but the other options "+
			"leave %q; change the columns, or use 'json'", names)
	}
	return index, len(names) == 1
}

// RawDecoder returns the decoder of the format 'raw', for a table from [Layout.Payload].
func (l Layout) RawDecoder(t *connector.Table) func(payload []byte) (connector.Row, error) {
	index, ok := l.rawColumn(nil)
	if !ok {
		return nil
	}
	c := &textColumnsOf(t)[index]
	return func(payload []byte) (_ connector.Row, err error) {
		values := make([]row.Value, len(t.Columns))
		if c.IsUnused && len(payload) > 0 {
			return row.Of(values...), nil
		}
		if values[index], err = c.parseRaw(payload); err != nil {
			return "", c.blame(err)
		}
		if values[index].IsNull() && c.NotNull {
			return "", c.checkNull()
		}
		return row.Of(values...), nil
	}
}

// parseRaw parses bytes as a value of the column. No bytes are NULL, except as text and bytea.
func (c *column) parseRaw(data []byte) (row.Value, error) {
	text, t := view(data), c.Type
	switch {
	case t.Kind == row.Bytea:
		return row.Value{Kind: row.Bytea, S: text}, nil
	case text == "" && t.Kind != row.Text:
		return row.Value{}, nil
	case !utf8.Valid(data) || bytes.IndexByte(data, 0) >= 0:
		return row.Value{}, errors.New("the bytes are not UTF-8, or have the character 0; declare the column as bytea")
	case t.Kind == row.Array && json.Valid(data) && skipSpaces(data)[0] == '[':
		return (&jsonColumn{column: *c}).decode(skipSpaces(data), t)
	case t.Kind.IsInt():
		text = wholeNumber(text)
	case t.Kind != row.Text && !t.Kind.IsJSON():
		text = strings.TrimSpace(text)
	}
	return c.parse(text, t)
}

// RawEncoder returns a function that appends the payload of a row in the format 'raw'. NULL has no bytes. The columns
// of key travel beside the payload, unless the table has no others.
func (l Layout) RawEncoder(key ...int) func([]byte, connector.Row) []byte {
	if len(key) == len(l.table.Columns) {
		key = nil
	}
	index, _ := l.rawColumn(key)
	return func(b []byte, r connector.Row) []byte {
		switch v := r.At(index); {
		case v.IsNull():
			return b
		case v.Kind == row.Bytea:
			return append(b, v.S...)
		case v.Kind == row.Bool, v.Kind == row.Array:
			return row.AppendJSON(b, v, l.table.Zone)
		default:
			return append(b, row.Format(v, l.table.Zone)...)
		}
	}
}

// SuggestRaw adds the remedy to the error for a payload that is no JSON object. It returns other errors as they are.
func SuggestRaw(payload []byte, err error) error {
	if err == nil || bytes.HasPrefix(skipSpaces(payload), []byte("{")) {
		return err
	}
	return operator.Errorf("%w; to read a bare value or an array, set format = 'raw' and declare one column for it", err)
}
