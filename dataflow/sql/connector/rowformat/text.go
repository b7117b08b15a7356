package rowformat

import (
	"encoding/csv"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// AppendLine appends a row for people, as name=value for each column. A weight comes first, as + or -.
func AppendLine(b []byte, t *connector.Table, r connector.Row) []byte {
	var words []string
	values := r.Values()
	if last := len(values) - 1; t.Changes == "weights" {
		sign := fmt.Sprintf("%+d", values[last].N)
		if sign[1:] == "1" {
			sign = sign[:1]
		}
		words, values = append(words, sign), values[:last]
	}
	for i, v := range values {
		text := Word(row.Format(v, t.Zone))
		if v.Kind == row.Null || v.Kind == row.Bool {
			text = v.Literal()
		}
		words = append(words, Word(t.Columns[i].Name)+"="+text)
	}
	return append(b, strings.Join(words, " ")...)
}

// Word returns a text with quotes if it could be taken for something else, and with escapes if it has characters that
// a terminal would not show.
func Word(s string) string {
	switch {
	case strings.ContainsFunc(s, func(r rune) bool { return !strconv.IsPrint(r) }):
		return strconv.Quote(s)
	case s == "" || s == "NULL" || strings.ContainsAny(s, ` ='"`):
		return row.TextOf(s).Literal()
	}
	return s
}

// ParseKey parses the key of a table as people type it: a value, or several as in a line of CSV. \N is NULL.
func ParseKey(t *connector.Table, text string) (key connector.Row, err error) {
	return parseKey(t, text, func(line string) ([]string, bool) {
		texts, err := csv.NewReader(strings.NewReader(line)).Read()
		return texts, err == nil
	})
}

// ParseExactKey is like [ParseKey], but line ends are part of the values.
func ParseExactKey(t *connector.Table, text string) (key connector.Row, err error) {
	return parseKey(t, text, splitExact)
}

// firstField matches the first field of CSV, with or without quotes, and the comma after it.
var firstField = regexp.MustCompile(`^(?:"((?:[^"]|"")*)"|([^",]*)),`)

// splitExact returns the fields of a CSV record. Package csv would stop at a line end, and drop carriage returns.
func splitExact(record string) (fields []string, ok bool) {
	for rest := record + ","; rest != ""; {
		m := firstField.FindStringSubmatch(rest)
		if m == nil {
			return nil, false
		}
		fields = append(fields, strings.ReplaceAll(m[1], `""`, `"`)+m[2])
		rest = rest[len(m[0]):]
	}
	return fields, true
}

func parseKey(t *connector.Table, text string, split func(string) ([]string, bool)) (key connector.Row, err error) {
	texts := []string{text}
	if len(t.Key) > 1 {
		var ok bool
		if texts, ok = split(text); !ok || len(texts) != len(t.Key) {
			return "", fmt.Errorf("the key has the columns %q; write their values with commas between them",
				namesOf(KeyTable(t)))
		}
	}
	for i, c := range columnsOf(KeyTable(t)) {
		var v row.Value
		if texts[i] != `\N` {
			// Rounding would find another key.
			if v, err = row.ParseTrusted(texts[i], c.Type.Bare(), t.Zone); err != nil {
				return "", c.blame(err)
			}
		}
		key += row.Of(row.Canonical(v))
	}
	return key, nil
}

// FormatKey is the reverse of [ParseKey].
func FormatKey(t *connector.Table, key connector.Row) (b []byte) {
	for _, v := range key.Values() {
		at, text := len(b), row.Format(v, t.Zone)
		if v.IsNull() {
			text = `\N`
		}
		b = append(b, text...)
		if len(t.Key) > 1 && strings.ContainsAny(text, ",\"\r\n") {
			b = plaintext.QuoteColumn(b, at)
		}
		b = append(b, ',')
	}
	return b[:len(b)-1]
}

// ParseTime parses a finite timestamptz.
func ParseTime(text string, zone *time.Location) (time.Time, bool) {
	v, err := (&column{zone: zone}).parse(text, row.Type{Kind: row.Timestamptz})
	return v.Time(zone), err == nil && v.Infinity() == 0
}

// Cells describes a table for a service that has the texts of PostgreSQL.
func Cells(t *connector.Table) dynamic.Table {
	key := KeyTable(t)
	d := dynamic.Table{
		Key: t.Key, Unchanged: string(row.Of(unchanged)), Complete: complete[string], AdjustRows: adjustRows(t),
		KeyOf: func(cells []string) string { return string(key.KeyOf(row.Row(strings.Join(cells, "")))) },
		Split: func(r string) []string {
			cells := make([]string, len(t.Columns))
			for i := range cells {
				_, rest := row.Row(r).Next()
				cells[i], r = r[:len(r)-len(rest)], string(rest)
			}
			return cells
		},
		IsBag: t.IsBag, IsKeyDerived: t.IsKeyDerived, Identity: t.Identity,
		Copies: func(r string) int64 {
			if r == "" {
				return 0
			}
			return row.Row(r).At(len(t.Columns)).N
		},
	}
	for i, c := range columnsOf(t) {
		d.Columns = append(d.Columns, dynamic.Column{
			Name: c.Name, Type: c.Type.String(), TypeSQL: c.Type.SQL(), NotNull: t.Columns[i].NotNull,
			Parse: c.parseCell, Append: c.appendCell,
			Uses: func() []dynamic.Use { return t.Uses(t.Name, c.Name) }, Zone: t.Zone,
			Declared: declarationOf(c.Type.Scalar()),
		})
	}
	return d
}

func declarationOf(t row.Type) *dynamic.Declared {
	if t.Kind != row.Enum && t.Kind != row.Opaque {
		return nil
	}
	return &dynamic.Declared{Name: t.Def.Name, IsEnum: t.Kind == row.Enum, Labels: t.Def.Labels}
}

func (c *column) parseCell(text []byte) (string, error) {
	if text == nil {
		return string(row.Nulls(1)), c.checkNull()
	}
	v, err := row.ParseTrusted(view(text), c.Type, c.zone)
	if err != nil {
		return "", c.blame(err)
	}
	return string(row.Of(v)), nil
}

func (c *column) appendCell(b []byte, cell string) ([]byte, bool) {
	v := row.Row(cell).At(0)
	if v.IsNull() {
		return b, false
	}
	return row.AppendText(b, v, c.zone), true
}
