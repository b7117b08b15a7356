package plaintext

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"unsafe"
)

// A LogDecoder decodes the lines of an access log into structs. It ignores columns behind the last one with a field,
// because servers append new ones.
type LogDecoder struct {
	csv    *CSVDecoder // has the cells
	fields [][]byte
	// dateAt is the index of the column date if time follows it, or -1. The two then also form the first cell.
	dateAt int
}

// NewLogDecoder returns a decoder for the lines of one log. Unless c has NoHeader, a directive names the columns, as in
// the extended format of the W3C.
func NewLogDecoder(record reflect.Type, columns []Column, c CSV) *LogDecoder {
	return &LogDecoder{csv: NewCSVDecoder(record, columns, c), dateAt: -1}
}

// WantsHeader reports whether the first lines go to Header.
func (d *LogDecoder) WantsHeader() bool { return d.csv.WantsHeader() }

var fieldsDirective = []byte("#Fields:")

// Header reads the directive #Fields. It returns false for other directives and for blank lines.
func (d *LogDecoder) Header(line []byte) (bool, error) {
	if !bytes.HasPrefix(line, fieldsDirective) {
		if isBlank(line) || line[0] == '#' {
			return false, nil
		}
		return false, errors.New("no line with #Fields: names the columns; to take them in the order of the fields, " +
			"read with format.AccessLog")
	}
	b, dateAt := d.bind(line)
	if b.err != nil {
		return false, b.err
	}
	for i, at := range b.columnOf {
		if c := &d.csv.columns[i]; at < 0 && !c.optional {
			return false, fmt.Errorf("#Fields has no column %s; rename the field with a csv tag, or mark it optional",
				c.name)
		}
	}
	if b.found == 0 {
		return false, errors.New("#Fields has the column of no field; name the columns in csv tags")
	}
	d.csv.useHeader(b)
	d.dateAt = dateAt
	return true, nil
}

// bind assigns the columns of the directive #Fields to fields.
func (d *LogDecoder) bind(line []byte) (b binding, dateAt int) {
	names := bytes.Fields(line[len(fieldsDirective):])
	dateAt = slices.IndexFunc(names, func(n []byte) bool { return string(n) == "date" })
	if dateAt >= 0 && dateAt+1 < len(names) && string(names[dateAt+1]) == "time" {
		names = slices.Insert(names, 0, []byte("date time"))
	} else {
		dateAt = -1
	}
	return d.csv.bindHeaderWith(bytes.Join(names, []byte{'\t'}), '\t'), dateAt
}

// Decode sets a record, which is zero, to the columns of a line. It returns false for a blank line and a directive.
func (d *LogDecoder) Decode(line []byte, record unsafe.Pointer) (bool, error) {
	hasHeader := d.WantsHeader()
	if hasHeader && bytes.HasPrefix(line, fieldsDirective) {
		if b, dateAt := d.bind(line); !slices.Equal(b.columnOf, d.csv.columnOf) || dateAt != d.dateAt {
			return false, fmt.Errorf("%w; cut the file in two before it", ErrOtherHeader)
		}
	}
	if isBlank(line) || hasHeader && line[0] == '#' {
		return false, nil
	}
	if hasLoneReturn(line) { // the lines behind it would pass for further columns
		return false, FormError{ErrLoneReturn}
	}
	if err := d.split(line, hasHeader && bytes.IndexByte(line, '\t') >= 0); err != nil {
		return false, err
	}
	has := len(d.fields)
	if d.dateAt >= 0 {
		both := bytes.Join(d.fields[min(d.dateAt, has):min(d.dateAt+2, has)], []byte{' '})
		d.fields = slices.Insert(d.fields, 0, both)
	}
	for i := range d.csv.cells {
		switch c := &d.csv.cells[i]; {
		case c.set == nil:
		case i < len(d.fields):
			if err := c.setText(record, d.fields[i], false); err != nil { // S3 also writes a missing value in quotes
				return false, err
			}
		case !c.column.optional:
			return false, fmt.Errorf("the line ends after %d columns, before %q; if older lines lack that column, tag "+
				"its field optional", has, c.column.name)
		}
	}
	return true, nil
}

// split sets the fields to the columns of a line, as far as there are cells.
func (d *LogDecoder) split(line []byte, hasTabs bool) error {
	for d.fields = d.fields[:0]; len(line) > 0 && len(d.fields) < len(d.csv.cells); {
		var field []byte
		switch {
		case hasTabs:
			field, line, _ = bytes.Cut(line, []byte{'\t'})
		case line[0] == '"':
			n := closingLogQuote(line)
			if n < 0 {
				return fmt.Errorf("column %d: the closing quote is missing", len(d.fields)+1)
			}
			field, line = line[1:n], line[min(n+2, len(line)):]
		case line[0] == '[' && endsColumn(line, bytes.IndexByte(line, ']')): // not so in [::1]:80
			n := bytes.IndexByte(line, ']')
			field, line = line[1:n], line[min(n+2, len(line)):]
		default:
			field, line, _ = bytes.Cut(line, []byte{' '})
		}
		d.fields = append(d.fields, field)
	}
	return nil
}

// endsColumn reports whether a space or the end follows the byte at an index, which may be -1.
func endsColumn(line []byte, i int) bool { return i >= 0 && (i+1 == len(line) || line[i+1] == ' ') }

// closingLogQuote returns the index of the quote that closes the first column of a line, or -1. Some servers put a
// backslash before quotes within a column, and others nothing. So a quote closes it only if the next one can open
// another.
func closingLogQuote(line []byte) int {
	next := func(i int) int {
		if n := bytes.IndexByte(line[i+1:], '"'); n >= 0 {
			return i + 1 + n
		}
		return -1
	}
	for i := next(0); i >= 0; i = next(i) {
		if !endsColumn(line, i) {
			continue
		}
		isEscaped := (i-len(bytes.TrimRight(line[:i], `\`)))%2 == 1
		if j := next(i); j < 0 || line[j-1] == ' ' && !(isEscaped && endsColumn(line, j)) {
			return i
		}
	}
	return -1
}
