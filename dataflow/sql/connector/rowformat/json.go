package rowformat

import (
	"bytes"
	"context"
	"errors"
	"reflect"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/connect"
	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// JSON decodes objects with a member for each column. Several goroutines may use it.
type JSON struct {
	members
	columns   []jsonColumn
	watch     *plaintext.Watch
	envelopes *connect.Unwrapper // its conversions return rows; nil if the table has a column for the payload
}

var _ operator.Starter = (*JSON)(nil)

type jsonColumn struct {
	column
	isDebezium bool
	// convert rewrites a value or an element as a schema of Kafka Connect demands. It may be nil.
	convert connect.Conversion
}

// NewJSON returns the decoder for a table.
func NewJSON(t *connector.Table) *JSON {
	j := &JSON{members: membersOf(namesOf(t)...)}
	var used []string
	for _, c := range textColumnsOf(t) {
		j.columns = append(j.columns, jsonColumn{column: c})
		if !c.IsUnused {
			used = append(used, c.Name)
		}
	}
	j.watch = plaintext.NewColumnWatch(used)
	if !slices.Contains(j.names, "payload") {
		j.envelopes = &connect.Unwrapper{Plan: j.plan}
	}
	return j
}

// Start begins to look for columns that the input never has.
func (j *JSON) Start(_ context.Context, site operator.Site) error {
	j.watch.Start(site)
	return nil
}

// Decode returns the row of an object.
func (j *JSON) Decode(object []byte) (connector.Row, error) {
	b, err := j.appendRow(make([]byte, 0, 256), object)
	return row.Row(b), err
}

func (j *JSON) appendRow(b, object []byte) ([]byte, error) {
	var few [16][]byte
	values := slices.Grow(few[:0], len(j.columns))[:len(j.columns)]
	if err := j.find(object, values); err != nil {
		return nil, err
	}
	j.watch.See(object)
	for i, value := range values {
		var v row.Value
		var err error
		switch c := &j.columns[i]; {
		case isNull(value):
			if err := c.checkNull(); err != nil {
				return nil, err
			}
		case c.IsUnused:
		case c.isDebezium && connect.IsUnavailable(value):
			v = unchanged
		default:
			if v, err = c.decode(value, c.Type); err != nil {
				return nil, c.blame(err)
			}
		}
		b = row.Append(b, v)
	}
	return b, nil
}

// decode decodes a valid value other than null.
func (c *jsonColumn) decode(value []byte, t row.Type) (_ row.Value, err error) {
	if t.Kind == row.Array && value[0] == '[' {
		return c.decodeArray(value, t.Element())
	}
	if c.convert != nil {
		if value, err = c.convert(value); err != nil {
			return row.Value{}, err
		}
	}
	text := view(value)
	switch {
	case t.Kind.IsJSON():
	case value[0] == '"' && bytes.IndexByte(value, '\\') < 0:
		text = text[1 : len(text)-1]
	case value[0] == '"':
		if _, err := row.Parse(text, row.Type{Kind: row.JSONB}, nil); err != nil {
			return row.Value{}, errors.New("the string is not Unicode, or has the character 0")
		}
		text = row.JSON(text).Text()
	case t.Kind.IsInt():
		if n, ok := plaintext.ParseSmallInt(value); ok && t.Kind.Holds(n) {
			return row.Value{Kind: t.Kind, N: n}, nil
		}
		text = wholeNumber(text)
	}
	return c.parse(text, t)
}

// wholeNumber returns 1000 for 1000.0 and 1e3, and other text as it is.
func wholeNumber(text string) string {
	if v, err := row.Parse(text, row.Type{Kind: row.Numeric}, nil); err == nil && row.Compare(v, row.Round(v, 0)) == 0 {
		return row.Format(row.Round(v, 0), nil)
	}
	return text
}

func (c *jsonColumn) decodeArray(array []byte, element row.Type) (_ row.Value, err error) {
	var b []byte
	for rest := skipSpaces(array[1:]); rest[0] != ']' && err == nil; {
		v, n := row.Value{}, valueLen(rest)
		if !isNull(rest[:n]) {
			v, err = c.decode(rest[:n], element)
		}
		b = row.Append(b, v)
		rest, _ = cutByte(rest[n:], ',')
	}
	return row.Value{Kind: row.Array, S: view(b)}, err
}

// JSONInput returns the decoder of files with an object in each line.
func JSONInput(t *connector.Table) Lines[connector.Row] {
	j := NewJSON(t)
	return Lines[row.Row]{lines.Codec{
		Extension: ".jsonl", Start: j.Start, NewDecoder: func() lines.Decoder { return &jsonLines{json: j} },
	}}
}

// jsonLines decodes the lines of one file.
type jsonLines struct {
	lines.Headless
	json *JSON
	rows row.Builder
}

// objects explains the errors of lines that should be objects.
var objects = plaintext.NewJSON(reflect.TypeFor[struct{}]())

func (d *jsonLines) Decode(line []byte, record unsafe.Pointer) (bool, error) {
	if line = skipSpaces(line); len(line) == 0 {
		return false, nil
	}
	b, err := d.json.appendRow(d.rows.Begin(), line)
	if err != nil {
		return false, objects.ExplainLine(line, err)
	}
	*(*row.Row)(record) = d.rows.End(b)
	return true, nil
}

// JSONEncoder returns a function that appends a row as an object.
func JSONEncoder(t *connector.Table) func([]byte, connector.Row) []byte {
	keys := membersOf(namesOf(t)...).keys
	return func(b []byte, r row.Row) []byte {
		b = append(b, '{')
		for i, key := range keys {
			if i > 0 {
				b = append(b, ',')
			}
			var v row.Value
			v, r = r.Next()
			b = row.AppendJSON(append(b, key...), v, t.Zone)
		}
		return append(b, '}')
	}
}

// JSONOutput returns the encoder of files with an object in each line.
func JSONOutput(t *connector.Table) format.File[connector.Row] {
	encode := JSONEncoder(t)
	return format.File[row.Row](lines.Format(lines.Codec{
		Extension: ".jsonl", Columns: namesOf(t),
		Append: func(b []byte, record unsafe.Pointer) ([]byte, error) { return encode(b, *(*row.Row)(record)), nil },
	}))
}
