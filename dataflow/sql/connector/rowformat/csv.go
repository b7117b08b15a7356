package rowformat

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// csvOptions returns the options that sources and sinks have.
func csvOptions(o *connector.Options) plaintext.CSV {
	c := plaintext.CSV{NoHeader: !o.Bool("header", true)}
	if text, ok := o.Lookup("delimiter"); ok {
		text = strings.Replace(text, `\t`, "\t", 1)
		if c.Comma, _ = utf8.DecodeRuneInString(text); string(c.Comma) != text || plaintext.CheckComma(c.Comma) != nil {
			o.Fail("delimiter", "want one character other than a quote or a line end, such as ';' or '\\t'")
		}
	}
	if mark := o.OneOf("decimal", ".", ","); mark != "" {
		c.Decimal = mark[0]
	}
	if null, ok := o.Lookup("null"); ok {
		c.Nulls = []string{null}
		if err := plaintext.CheckNull(null, cmp.Or(c.Comma, ',')); err != nil {
			o.Fail("null", "%w", err)
		}
	}
	return c
}

// csvInputOptions returns the options of a source.
func csvInputOptions(o *connector.Options) plaintext.CSV {
	c := csvOptions(o)
	c.MultiLine, c.Comment = true, o.Text("comment")
	c.Quotes = map[string]plaintext.Quotes{
		"lazy": plaintext.LazyQuotes, "none": plaintext.NoQuotes,
	}[o.OneOf("quotes", "strict", "lazy", "none")]
	c.Repeats = map[string]plaintext.Repeats{
		"skip": plaintext.SkipRepeats, "keep": plaintext.KeepRepeats,
	}[o.OneOf("repeated_headers", "skip", "keep")]
	return c
}

// CSVInput returns the decoder of CSV files.
func CSVInput(t *connector.Table) Lines[connector.Row] {
	columns, c := textColumnsOf(t), csvInputOptions(t.Options)
	return Lines[row.Row]{lines.Codec{
		Extension: ".csv", NewCSV: func() *plaintext.CSVDecoder { return newCSVDecoder(columns, c) },
	}}
}

func newCSVDecoder(columns []column, options plaintext.CSV) *plaintext.CSVDecoder {
	values, all := make([]row.Value, len(columns)), make([]plaintext.DynamicColumn, len(columns))
	for i := range columns {
		c, to := &columns[i], &values[i]
		all[i] = plaintext.DynamicColumn{
			Name: c.Name, NotNull: c.NotNull,
			NewSetter: func(n plaintext.Notation) func(unsafe.Pointer, []byte) error { return c.csvSetter(to, n) },
			SetNull:   func() error { *to = row.Value{}; return c.checkNull() },
		}
		if isTextual(c.Type.Kind) {
			all[i].Kind = reflect.String
		} else if isNumeric(c.Type.Kind) {
			all[i].Kind = reflect.Float64
		}
	}
	var rows row.Builder
	return plaintext.NewDynamicDecoder(reflect.TypeFor[row.Row](), all, func(record unsafe.Pointer) {
		b := rows.Begin()
		for _, v := range values {
			b = row.Append(b, v)
		}
		*(*row.Row)(record) = rows.End(b)
	}, options)
}

func isNumeric(k row.Kind) bool { return k.IsInt() || k.IsFloat() || k == row.Numeric }

// csvSetter is not inlined, because the compiler would then inline no calls in the function that it returns.
//
//go:noinline
func (c *column) csvSetter(to *row.Value, n plaintext.Notation) func(unsafe.Pointer, []byte) error {
	switch k := c.Type.Kind; {
	case c.IsUnused:
		return func(unsafe.Pointer, []byte) error { return nil }
	case isNumeric(k):
		return func(_ unsafe.Pointer, text []byte) (err error) {
			if c.isInferred {
				if err := checkInferred(view(text), k); err != nil {
					return c.blame(err)
				}
			}
			if i, ok := plaintext.ParseSmallInt(text); ok && k.IsInt() && k.Holds(i) {
				to.Kind, to.N = k, i
			} else {
				*to, err = c.parseNumber(text, &n)
			}
			return err
		}
	case c.Type.Precision != 0:
	case k == row.Text:
		return func(_ unsafe.Pointer, text []byte) error {
			if !row.IsText(view(text)) {
				return c.set(to, text)
			}
			to.Kind, to.S = k, view(text)
			return nil
		}
	case k.IsTime() && !c.isInferred:
		return func(_ unsafe.Pointer, text []byte) error {
			v, ok := row.ParseISO(view(text), k, c.zone)
			if !ok {
				return c.set(to, text)
			}
			to.Kind, to.N = k, v.N
			return nil
		}
	}
	return func(_ unsafe.Pointer, text []byte) error { return c.set(to, text) }
}

// set parses a value that is not a number.
func (c *column) set(to *row.Value, text []byte) (err error) {
	if *to, err = c.parse(view(text), c.Type); err == nil {
		return nil
	} else if !utf8.Valid(text) {
		return fmt.Errorf("%w; name the encoding of the file, as in encoding = 'windows-1252'", c.blame(err))
	}
	return c.blame(err)
}

// parseNumber parses a number as spreadsheets write them.
func (c *column) parseNumber(text []byte, n *plaintext.Notation) (row.Value, error) {
	mayGroup := n.PointMayGroup() && bytes.IndexByte(text, '.') >= 0
	if v, err := row.Parse(view(text), c.Type, nil); err == nil && !mayGroup {
		return v, nil
	}
	plain, err := n.Number(text)
	if err != nil {
		return row.Value{}, fmt.Errorf("column %q: %w", c.Name, err)
	}
	if whole, err := n.Integer(text); err == nil && c.Type.Kind.IsInt() {
		plain = whole
	}
	v, err := row.Parse(plain, c.Type, nil)
	if err == nil {
		return v, nil
	} else if !bytes.ContainsAny(text, "0123456789") {
		return v, fmt.Errorf("%w; if it stands for NULL, name it in the option null", c.blame(err))
	}
	return v, c.blame(err)
}

// A csvEncoder writes rows that PostgreSQL's COPY reads.
type csvEncoder struct {
	*connector.Table
	options     plaintext.CSV
	comma, null string
	isSpecial   [256]bool // a column with the byte gets quotes
}

// CSVOutput returns the encoder of CSV files.
func CSVOutput(t *connector.Table) format.File[connector.Row] {
	e := &csvEncoder{Table: t, options: csvOptions(t.Options), null: t.Options.Text("null")}
	e.comma, e.options.EscapeFormulas = string(cmp.Or(e.options.Comma, ',')), t.Options.Bool("escape_formulas", false)
	for _, c := range []byte{e.comma[0], '"', '\r', '\n'} {
		e.isSpecial[c] = true
	}
	c := lines.Codec{Extension: ".csv", Columns: namesOf(t), Append: e.append}
	var names row.Row
	for _, name := range c.Columns {
		names += row.Of(row.TextOf(name))
	}
	if !e.options.NoHeader {
		c.Header, _ = e.append(nil, unsafe.Pointer(&names)) // any text can be written
	}
	if bytes.ContainsRune(c.Header, '\n') {
		c.CannotWrite = errors.New("the name of a column has a line end; rename it, or set header = false")
	}
	return format.File[row.Row](lines.Format(c))
}

func (e *csvEncoder) append(b []byte, record unsafe.Pointer) ([]byte, error) {
	r := *(*row.Row)(record)
	for i := range e.Columns {
		if i > 0 {
			b = append(b, e.comma...)
		}
		var v row.Value
		if v, r = r.Next(); v.IsNull() {
			b = append(b, e.null...)
			continue
		}
		at := len(b)
		b = e.appendValue(b, v)
		if !isTextual(v.Kind) && string(b[at:]) == e.null {
			return b, fmt.Errorf("column %q would be read as NULL; change the option null", e.Columns[i].Name)
		}
		if e.needsQuotes(b[at:]) {
			b = plaintext.QuoteColumn(b, at)
		}
	}
	return b, nil
}

func (e *csvEncoder) appendValue(b []byte, v row.Value) []byte {
	switch {
	case v.Kind == row.Bool:
		return strconv.AppendBool(b, v.IsTrue())
	case isTextual(v.Kind) && e.options.EscapeFormulas:
		return plaintext.EscapeFormula(append(b, v.S...), len(b))
	case e.options.Decimal == ',' && isNumeric(v.Kind):
		return append(b, strings.Replace(row.Format(v, nil), ".", ",", 1)...)
	}
	return row.AppendText(b, v, e.Zone)
}

func (e *csvEncoder) needsQuotes(text []byte) bool {
	for _, c := range text {
		if e.isSpecial[c] {
			return true
		}
	}
	return len(text) == 0 || text[0] == ' ' || string(text) == e.null || string(text) == `\.` // which ends a COPY
}

// isTextual reports whether the values of a kind may be any text, such as an empty one or a formula.
func isTextual(k row.Kind) bool {
	return k.IsString() || k == row.Enum || k == row.Ltree || k == row.Opaque
}
