package rowformat

import (
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A TextColumn is a column of text whose value travels beside a message, as its topic or its key does. The zero value
// is no column.
type TextColumn struct {
	index int
	isSet bool
}

// TextColumnOf returns the column that an option names, if the table has the option.
func TextColumnOf(t *connector.Table, option string) TextColumn {
	if t.Options.Text(option) == "" {
		return TextColumn{}
	}
	c, ok := TextKey(KeyedBy(t, option))
	if !ok {
		t.Options.Fail(option, "want one column of the type text")
	}
	return c
}

// TextKey returns the key of a table, and whether that is one column of text.
func TextKey(t *connector.Table) (TextColumn, bool) {
	if len(t.Key) != 1 || t.Columns[t.Key[0]].Type != (row.Type{Kind: row.Text}) {
		return TextColumn{}, false
	}
	return TextColumn{t.Key[0], true}, true
}

// Omit returns a copy of a table whose decoder does not look for the column.
func (c TextColumn) Omit(t *connector.Table) *connector.Table {
	rest := *t
	rest.Columns = slices.Clone(t.Columns)
	if c.isSet {
		rest.Columns[c.index].IsUnused, rest.Columns[c.index].NotNull = true, false
		rest.Key = slices.DeleteFunc(slices.Clone(t.Key), func(i int) bool { return i == c.index })
	}
	return &rest
}

// Get returns the value in a row. It is empty for NULL.
func (c TextColumn) Get(r connector.Row) string {
	if !c.isSet {
		return ""
	}
	return r.At(c.index).S
}

// Set returns a row with another value. Bytes that a text cannot have become U+FFFD.
func (c TextColumn) Set(r connector.Row, text string) connector.Row {
	if !c.isSet {
		return r
	}
	values := r.Values()
	values[c.index] = row.TextOf(strings.ReplaceAll(strings.ToValidUTF8(text, "\uFFFD"), "\x00", "\uFFFD"))
	return row.Of(values...)
}
