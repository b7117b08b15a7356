package plaintext

import (
	"bytes"
	"cmp"
	"encoding"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A CSVEncoder encodes structs as rows.
type CSVEncoder struct {
	columns     []Column
	options     CSV
	notation    notation
	comma       string
	quotedChars string         // a column with one of them needs quotes
	null        string         // the text of a missing value
	zone        *time.Location // of all times; may be nil
}

// NewCSVEncoder returns an encoder of columns.
func NewCSVEncoder(columns []Column, c CSV) *CSVEncoder {
	e := &CSVEncoder{columns: columns, options: c, notation: notation{nulls: c.Nulls}}
	e.comma = string(cmp.Or(c.Comma, ','))
	e.quotedChars = e.comma + "\r\n"
	if c.Quotes != NoQuotes {
		e.quotedChars += `"`
	}
	if len(c.Nulls) > 0 {
		e.null = c.Nulls[0]
	}
	if len(c.Zones) > 0 {
		e.zone = c.Zones[0]
	}
	return e
}

// Append appends the row of the record that v points to, without a line end. If it returns an
// error, it has appended nothing.
func (e *CSVEncoder) Append(b []byte, v any) (_ []byte, err error) {
	record, start := reflect.ValueOf(v).Elem(), len(b)
	for i := range e.columns {
		if i > 0 {
			b = append(b, e.comma...)
		}
		c := &e.columns[i]
		value, ok := c.valueIn(record)
		if !ok {
			b = e.appendNull(b, c)
		} else if b, err = e.appendColumn(b, c, value); err != nil {
			return b[:start], fmt.Errorf("field %s: %w", c.path, err)
		}
	}
	return b, nil
}

// appendNull appends a missing value. Many readers skip empty lines, so a single column gets quotes
// unless they would make it a string.
func (e *CSVEncoder) appendNull(b []byte, c *Column) []byte {
	if e.null == "" && len(e.columns) == 1 && c.kind != reflect.String && e.options.Quotes != NoQuotes {
		return append(b, `""`...)
	}
	return append(b, e.null...)
}

// appendColumn appends a value, with quotes if it needs them.
func (e *CSVEncoder) appendColumn(b []byte, c *Column, v reflect.Value) (_ []byte, err error) {
	at := len(b)
	if b, err = e.appendValue(b, c, v); err != nil {
		return b, err
	}
	if e.options.Decimal == ',' && c.isNumber() {
		if point := bytes.IndexByte(b[at:], '.'); point >= 0 {
			b[at+point] = ','
		}
	}
	if e.options.EscapeFormulas && c.isText() && (c.kind == reflect.String || !isPlainNumber(b[at:])) {
		b = EscapeFormula(b, at)
	}

	// Readers with other types of fields may take a string for a missing value as well.
	looksNull := e.notation.isNull(b[at:]) || len(b) == at && c.null != notNull && len(e.options.Nulls) == 0
	if looksNull && c.kind != reflect.String && len(b) > at {
		return b, operator.Errorf("%q would be read as a missing value; choose another string for those",
			operator.Private(b[at:]))
	}
	if !looksNull && !e.needsQuotes(b[at:]) {
		return b, nil
	}
	if e.options.Quotes == NoQuotes {
		return b, operator.Errorf("%q cannot be written without quotes; leave out %s.NoQuotes",
			operator.Private(b[at:]), e.options.Caller)
	}
	return QuoteColumn(b, at), nil
}

// AppendHeader appends the names of the columns without a line end.
func (e *CSVEncoder) AppendHeader(b []byte) []byte {
	for i := range e.columns {
		if i > 0 {
			b = append(b, e.comma...)
		}
		at := len(b)
		b = append(b, e.columns[i].name...)
		if e.options.EscapeFormulas {
			b = EscapeFormula(b, at)
		}
		if e.needsQuotes(b[at:]) {
			b = QuoteColumn(b, at)
		}
	}
	return b
}

// formulaStarts are the characters with which spreadsheets begin a formula, and their full-width forms.
const formulaStarts = "=+-@\uff1d\uff0b\uff0d\uff20"

// EscapeFormula puts an apostrophe before the column from an offset to the end of b, if a spreadsheet could take it
// for a formula. Some skip white space before they decide.
func EscapeFormula(b []byte, at int) []byte {
	first, _ := utf8.DecodeRune(trimSpace(b[at:]))
	if !strings.ContainsRune(formulaStarts, first) {
		return b
	}
	return slices.Insert(b, at, '\'')
}

// needsQuotes reports whether a column needs quotes. A single empty column does, because an empty
// line is not a record, and so does a column that begins with a space, because readers may trim it.
func (e *CSVEncoder) needsQuotes(text []byte) bool {
	if len(text) == 0 {
		return len(e.columns) == 1
	}
	return bytes.ContainsAny(text, e.quotedChars) || text[0] == ' ' && e.options.Quotes != NoQuotes
}

// QuoteColumn adds quotes to the column from an offset to the end of b.
func QuoteColumn(b []byte, at int) []byte {
	text := bytes.Clone(b[at:])
	b = append(b[:at], '"')
	for _, c := range text {
		if c == '"' {
			b = append(b, '"')
		}
		b = append(b, c)
	}
	return append(b, '"')
}

// writtenLayout is the layout of times without a tag.
var writtenLayout = newLayout(time.RFC3339Nano)

// appendValue appends the text of a value.
func (e *CSVEncoder) appendValue(b []byte, c *Column, v reflect.Value) ([]byte, error) {
	switch c.kind {
	case kindTime:
		l := &c.layout
		if l.text == "" {
			l = &writtenLayout
		}
		return l.append(b, *v.Addr().Interface().(*time.Time), e.zone)
	case kindText:
		text, err := v.Addr().Interface().(encoding.TextMarshaler).MarshalText()
		return append(b, text...), err
	case reflect.String:
		return append(b, v.String()...), nil
	case reflect.Bool:
		return strconv.AppendBool(b, v.Bool()), nil
	case reflect.Float32, reflect.Float64:
		if f := v.Float(); math.IsNaN(f) || math.IsInf(f, 0) {
			return b, fmt.Errorf("%v cannot be written as a number; write a missing value as a nil pointer", f)
		}
		return appendFloat(b, v.Float(), v.Type().Bits()), nil
	}

	if v.CanInt() {
		return strconv.AppendInt(b, v.Int(), 10), nil
	}
	return strconv.AppendUint(b, v.Uint(), 10), nil
}

// appendFloat appends a number like encoding/json: with an exponent below 1e-6 and from 1e21.
func appendFloat(b []byte, v float64, bits int) []byte {
	format, size := byte('f'), math.Abs(v)
	low, high := size < 1e-6, size >= 1e21
	if bits == 32 {
		low, high = float32(size) < 1e-6, float32(size) >= 1e21
	}

	if size != 0 && (low || high) {
		format = 'e'
	}
	b = strconv.AppendFloat(b, v, format, -1, bits)
	if n := len(b); format == 'e' && n >= 4 && b[n-4] == 'e' && b[n-2] == '0' &&
		(b[n-3] == '-' || b[n-3] == '+') {
		b[n-2] = b[n-1] // 1e-09 is 1e-9
		b = b[:n-1]
	}

	return b
}
