package rowformat

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Metadata has the parts of a message other than its payload.
type Metadata struct {
	Topic  string
	ID     string // empty if the message has none
	Time   time.Time
	Header map[string]string
	Key    []byte // nil if the message has none
}

// A Part is a field of [Metadata]. Its value is the option that names its column.
type Part string

// These are the parts of a message.
const (
	TopicPart   Part = "topic_column"
	TimePart    Part = "time_column"
	HeadersPart Part = "headers_column"
	IDPart      Part = "message_id_column"
	KeyPart     Part = "key_column"
)

// A Layout says which columns of a table are parts of a message. The other columns are in its payload.
type Layout struct {
	table *connector.Table
	parts []partColumn
}

type partColumn struct {
	column
	part  Part
	index int
}

// LayoutOf reads the options for the parts that a connector has.
func LayoutOf(t *connector.Table, parts ...Part) Layout {
	l := Layout{table: t}
	for _, part := range parts {
		option := string(part)
		if t.Options.Text(option) == "" {
			continue
		}
		named := KeyedBy(t, option).Key
		if len(named) != 1 || !part.fits(t.Columns[named[0]].Type) {
			t.Options.Fail(option, "want one column%s", wantedTypes[part])
		} else if other := l.partAt(named[0]); other != "" {
			t.Options.Fail(option, "the option %s names the column %q, too; give each its own column", other,
				t.Columns[named[0]].Name)
		} else {
			l.parts = append(l.parts, partColumn{columnsOf(t)[named[0]], part, named[0]})
		}
	}
	return l
}

// BucketLayout returns the layout of a table whose key is the topic, and whether that key is one column of text.
func BucketLayout(t *connector.Table) (Layout, bool) {
	if len(t.Key) != 1 || !TopicPart.fits(t.Columns[t.Key[0]].Type) {
		return Layout{table: t}, false
	}
	return Layout{t, []partColumn{{columnsOf(t)[t.Key[0]], TopicPart, t.Key[0]}}}, true
}

var wantedTypes = map[Part]string{
	TopicPart: " of the type text", IDPart: " of the type text", TimePart: " of the type timestamptz or timestamp",
	HeadersPart: " of the type jsonb, json or text",
}

func (p Part) fits(t row.Type) bool {
	isText := t == row.Type{Kind: row.Text}
	switch p {
	case TimePart:
		return t.Kind == row.Timestamptz || t.Kind == row.Timestamp
	case HeadersPart:
		return isText || t.Kind.IsJSON()
	case KeyPart:
		return true
	}
	return isText
}

// partAt returns the part in a column, or "" if the column is in the payload.
func (l Layout) partAt(index int) Part {
	for _, c := range l.parts {
		if c.index == index {
			return c.part
		}
	}
	return ""
}

// Has reports whether a part has a column.
func (l Layout) Has(p Part) bool {
	return slices.ContainsFunc(l.parts, func(c partColumn) bool { return c.part == p })
}

// CanFail reports whether [Layout.Fill] may return an error.
func (l Layout) CanFail() bool {
	return slices.ContainsFunc(l.parts, func(c partColumn) bool {
		return c.part == TimePart || c.part == KeyPart || c.part == IDPart && c.NotNull
	})
}

// Payload returns a copy of the table for the decoder of payloads, which does not look for the parts. They are not in
// its key either. The decoder parses the needed columns even if no query reads them.
func (l Layout) Payload(needed ...int) *connector.Table {
	rest := *l.table
	rest.Columns = slices.Clone(rest.Columns)
	for _, i := range needed {
		rest.Columns[i].IsUnused = false
	}
	for _, c := range l.parts {
		rest.Columns[c.index].IsUnused, rest.Columns[c.index].NotNull = true, false
	}
	rest.Key = slices.DeleteFunc(slices.Clone(rest.Key), func(i int) bool { return l.partAt(i) != "" })
	return &rest
}

// Fields returns the names of the columns in the payload, whether or not a query reads them.
func (l Layout) Fields() (names []string) {
	for i, c := range l.table.Columns {
		if l.partAt(i) == "" {
			names = append(names, c.Name)
		}
	}
	return names
}

// Topic returns the topic in a row. It is empty for NULL, and if the topic has no column.
func (l Layout) Topic(r connector.Row) string {
	for _, c := range l.parts {
		if c.part == TopicPart {
			return r.At(c.index).S
		}
	}
	return ""
}

// Fill returns the row of a message, given that of its payload. A part that does not fit its column is NULL, and causes
// an error.
func (l Layout) Fill(payload connector.Row, m Metadata) (_ connector.Row, err error) {
	if len(l.parts) == 0 {
		return payload, nil
	}
	values := payload.Values()
	for i := range l.parts {
		c := &l.parts[i]
		v, cause := c.valueOf(m)
		if cause != nil {
			v, err = row.Value{}, c.blame(cause)
		} else if v.IsNull() && c.NotNull {
			err = c.checkNull()
		}
		values[c.index] = v
	}
	return row.Of(values...), err
}

// KeyOf returns the key of the row that a message deletes. It takes the key of the table of [Layout.Payload].
func (l Layout) KeyOf(inPayload connector.Row, m Metadata) (connector.Row, error) {
	var values []row.Value
	for _, index := range l.table.Key {
		var v row.Value
		var err error
		if i := slices.IndexFunc(l.parts, func(c partColumn) bool { return c.index == index }); i < 0 {
			v, inPayload = inPayload.Next()
		} else if v, err = l.parts[i].valueOf(m); err != nil {
			return "", l.parts[i].blame(err)
		}
		values = append(values, row.Canonical(v))
	}
	return row.Of(values...), nil
}

func (c *partColumn) valueOf(m Metadata) (row.Value, error) {
	switch {
	case c.part == TopicPart:
		return validText(m.Topic), nil
	case c.part == TimePart:
		return c.timeOf(m.Time)
	case c.part == HeadersPart:
		return row.Parse(headerObject(m.Header), c.Type, nil)
	case c.part == IDPart && m.ID != "":
		return validText(m.ID), nil
	case c.part == KeyPart && m.Key != nil:
		return c.parseRaw(m.Key)
	}
	return row.Value{}, nil
}

// timeOf converts a time as a cast does, so a timestamp is in the script's zone.
func (c *partColumn) timeOf(at time.Time) (row.Value, error) {
	if c.Type.Kind == row.Timestamp {
		_, offset := at.In(c.zone).Zone()
		at = at.Add(time.Duration(offset) * time.Second)
	}
	micros := at.UnixMicro()
	if time.UnixMicro(micros).Unix() != at.Unix() || !c.Type.Kind.HoldsTime(micros) {
		return row.Value{}, errors.New("the time of the message is out of range; check the unit that its publisher uses")
	}
	return row.Fit(row.Value{Kind: c.Type.Kind, N: micros}, c.Type)
}

// headerObject returns headers as a JSON object, in the order of their names.
func headerObject(header map[string]string) string {
	b := []byte{'{'}
	for i, name := range slices.Sorted(maps.Keys(header)) {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(row.AppendJSON(b, validText(name), nil), ':')
		b = row.AppendJSON(b, validText(header[name]), nil)
	}
	return view(append(b, '}'))
}

// validText replaces the bytes that a text cannot have with U+FFFD.
func validText(text string) row.Value {
	return row.TextOf(strings.ReplaceAll(strings.ToValidUTF8(text, "\uFFFD"), "\x00", "\uFFFD"))
}
