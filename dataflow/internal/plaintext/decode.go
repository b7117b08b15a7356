// Package plaintext encodes and decodes records as CSV and JSON, for packages file and format.
//
//   - [CSVDecoder] and [CSVEncoder] convert rows, and [Rows] splits them. The [Column] values of a
//     struct type say which field belongs to which column.
//   - [JSON] and [JSONEncoder] convert values like encoding/json, but never replace text.
//   - [CSVDecoder.DecodeBlock] and [JSON.DecodeBlock] decode many lines in one call. On amd64 the first finds the
//     separators with AVX2, unless the build has the tag purego.
//
// A CSVDecoder belongs to one text, because it learns the header and the notation of numbers from
// it. A JSONEncoder belongs to one writer. Several goroutines may use all others at the same time.
//
// Nothing here is generic, so that flows do not compile it again for each type of record. A decoder
// gets the type when it is made, and then the address of each record, which must be of that type.
package plaintext

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A CSVDecoder decodes rows into structs.
type CSVDecoder struct {
	// OnEmptyRow, if not nil, is called by Decode for a record whose line is an empty row; see [CSVDecoder.IsEmptyRow].
	// DecodeBlock stops before such a line.
	OnEmptyRow func()
	// SkipsEmptyRows says that Decode skips the empty rows of a text with several columns, even if they fit the record.
	SkipsEmptyRows bool
	// IsLineByLine says that DecodeBlock takes no line, so the reader is at the line whose record is being assembled.
	IsLineByLine bool

	rows       Rows
	record     reflect.Type
	columns    []Column
	options    CSV
	commaIsSet bool            // an option has set the separator
	declared   rune            // separator from a line such as "sep=;", or 0
	sawTitle   bool            // there was a line above the header
	titles     map[string]bool // such lines, with SkipRepeats
	started    bool            // Header has read a line, or checkFirstLine has accepted one
	screens    bool            // lines must pass screen
	cells      []cell          // by column of the file; a column without a field has no set function
	paired     []cell          // for rows without a header that have the columns of pairedColumns; may be nil
	minColumns int             // columns after these have no name, so a record may lack them

	names            [][]byte // in the header, without spaces around them
	columnOf         []int    // see binding
	mayMistakeHeader bool     // a repeated header would be decoded without an error
	isLearning       bool     // LearnMarks has seen the header

	assemble func(record unsafe.Pointer) // nil unless the columns are dynamic
	stops    *stopMemory                 // of DecodeBlock; nil before its first call
}

// NewCSVDecoder returns a decoder for the lines of one text. The columns are those of the struct
// type record.
func NewCSVDecoder(record reflect.Type, columns []Column, c CSV) *CSVDecoder {
	d := &CSVDecoder{
		rows:   Rows{comma: cmp.Or(c.Comma, ','), multiLine: c.MultiLine, quotes: c.Quotes, caller: c.Caller},
		record: record, columns: columns, options: c, commaIsSet: c.Comma != 0, screens: true,
	}
	if c.NoHeader {
		d.cells, d.minColumns = d.cellsInOrder(columns, d.notation(false)), len(columns)
		d.paired = d.cellsInOrder(pairedColumns(columns), d.notation(false))
	}
	return d
}

// notation returns how the text writes values. See type notation for isUnknown.
func (d *CSVDecoder) notation(isUnknown bool) notation {
	o := &d.options
	return notation{decimal: o.Decimal, isUnknown: isUnknown, nulls: o.Nulls, zones: o.Zones, caller: o.Caller}
}

// cellsInOrder returns the cells of an input that has the given columns in order.
func (d *CSVDecoder) cellsInOrder(columns []Column, n notation) (cells []cell) {
	for i := range columns {
		cells = append(cells, newCell(d.record, &columns[i], n))
	}
	return cells
}

// CacheBytes returns the memory of the decoder's caches and buffers, without the strings in them.
func (d *CSVDecoder) CacheBytes() int64 {
	n := int64(unsafe.Sizeof(stopMemory{}))
	for i := range d.columns {
		if d.columns[i].kind == reflect.String && d.assemble == nil {
			n += int64(unsafe.Sizeof(stringCache{}))
		}
	}
	return n
}

// WantsHeader reports whether the first line goes to Header.
func (d *CSVDecoder) WantsHeader() bool { return !d.options.NoHeader }

// Decode sets a record, which is zero, to the columns of a line. It returns false if the line is
// blank or skipped. After an error, the record may have some of the columns. It does not keep the line.
func (d *CSVDecoder) Decode(line []byte, record unsafe.Pointer) (bool, error) {
	ok, err := d.setColumns(line, record)
	if ok && d.assemble != nil {
		d.assemble(record)
	}
	if ok && d.OnEmptyRow != nil && d.IsEmptyRow(line) {
		d.OnEmptyRow()
	}
	return ok, err
}

func (d *CSVDecoder) setColumns(line []byte, record unsafe.Pointer) (bool, error) {
	if d.screens {
		if ok, err := d.screen(line); !ok {
			return false, err
		}
	}
	if d.SkipsEmptyRows && len(d.cells) > 1 && d.IsEmptyRow(line) {
		return false, nil
	}
	if len(line) == 0 {
		return d.decodeEmpty(record)
	}
	if (line[0] <= ' ' || rune(line[0]) == d.rows.comma) && d.isBlankRow(line) {
		return false, nil
	}

	ends, ok := d.rows.cut(line)
	if !ok || len(ends) != len(d.cells) || d.rows.trimSpaces {
		if err := d.setFields(record, line); err != nil {
			return false, d.explain(line, record, err)
		}
		return true, nil
	}

	from := 0
	for i, end := range ends {
		if c := &d.cells[i]; c.set != nil {
			if err := c.setText(record, line[from:end], false); err != nil {
				return false, d.explain(line, record, err)
			}
		}
		from = end + 1
	}
	return true, nil
}

// screen reports whether a line may be a record, and is not a comment or a header.
func (d *CSVDecoder) screen(line []byte) (bool, error) {
	if d.isComment(line) || d.repeatsTitle(line) {
		return false, nil
	}
	if !d.started {
		if err := d.checkFirstLine(line); err != nil {
			return false, err
		}
		d.screens = !d.started || d.options.Comment != ""
	}
	if d.mayMistakeHeader && d.beginsWithName(line) {
		isHeader, err := d.checkRepeated(line)
		return !isHeader, err
	}
	return true, nil
}

func (d *CSVDecoder) isComment(line []byte) bool {
	prefix := d.options.Comment
	return prefix != "" && len(line) >= len(prefix) && string(line[:len(prefix)]) == prefix
}

// explain returns the error of a line that could not be decoded, or nil if the line is skipped. The record is zero
// again then, because callers use it for the next line.
func (d *CSVDecoder) explain(line []byte, record unsafe.Pointer, err error) error {
	if isHeader, err := d.checkRepeated(line); isHeader {
		reflect.NewAt(d.record, record).Elem().SetZero()
		return err
	}
	if line[0] == '#' && d.options.Comment == "" && d.options.Caller == File {
		return fmt.Errorf("%w; if the line is a comment, skip it with %s", err, remedy.Say(`file.Comment("#")`))
	}
	return err
}

// decodeEmpty decodes an empty line. It is a record only as the missing value of a single column.
func (d *CSVDecoder) decodeEmpty(record unsafe.Pointer) (bool, error) {
	if len(d.cells) != 1 || d.cells[0].column.null == notNull {
		return false, nil
	}
	err := d.cells[0].setText(record, nil, false)
	return err == nil, err
}

// setFields sets the fields of a record to the columns of any line.
func (d *CSVDecoder) setFields(record unsafe.Pointer, line []byte) error {
	fields, err := d.rows.Split(line)
	if err == nil && len(fields) == len(d.paired) {
		if d.setCells(record, d.paired, fields) == nil {
			return nil
		}
		reflect.NewAt(d.record, record).Elem().SetZero()
	}
	if err == nil && len(fields) != len(d.cells) {
		fields, err = d.fitColumns(line, fields)
	}
	if err != nil {
		return err
	}
	return d.setCells(record, d.cells, fields)
}

// setCells sets the fields of a record to the latest result of Split.
func (d *CSVDecoder) setCells(record unsafe.Pointer, cells []cell, fields [][]byte) error {
	for i, text := range fields {
		if c := &cells[i]; c.set != nil {
			if err := c.setText(record, text, d.rows.isQuoted(i)); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkFirstLine returns an error if an input without a header has lone carriage returns or an
// unclear separator. If the line is empty or refused, the next line is checked as well.
func (d *CSVDecoder) checkFirstLine(line []byte) error {
	if hasLoneReturn(line) {
		return FormError{ErrLoneReturn}
	}
	d.started = len(line) > 0
	if d.commaIsSet {
		return nil
	}

	if comma := d.otherSeparator(line); comma != 0 {
		d.started = false
		return fmt.Errorf("the columns may be separated by %q or %q; say which with "+remedy.Say("%s.Delimiter"),
			d.rows.comma,
			comma, d.options.Caller)
	}
	return nil
}

// otherSeparator returns another separator than the comma if the line is a record with it and has a
// number with a decimal comma. Otherwise it returns 0.
func (d *CSVDecoder) otherSeparator(line []byte) rune {
	for _, comma := range separators[1:] {
		if !bytes.ContainsRune(line, comma) {
			continue
		}
		fields, err := d.rows.with(comma).Split(line)
		if err != nil || len(fields) != len(d.columns) {
			continue
		}

		record := reflect.New(d.record).UnsafePointer()
		n, hasDecimalComma := d.notation(true), false
		n.decimal = 0
		for i, c := range d.cellsInOrder(d.columns, n) {
			err = errors.Join(err, c.setText(record, fields[i], false))
			hasDecimalComma = hasDecimalComma || c.column.isNumber() && bytes.IndexByte(fields[i], ',') >= 0
		}

		if err == nil && hasDecimalComma {
			return comma
		}
	}
	return 0
}

// isBlankRow reports whether a line is a row without content, which spreadsheets often leave at the
// end. If all fields are strings or may be null, a row with a separator or of a single column is a
// record.
func (d *CSVDecoder) isBlankRow(line []byte) bool {
	allTexts := !slices.ContainsFunc(d.columns, func(c Column) bool { return !c.mayBeEmpty() })
	if allTexts && (bytes.ContainsRune(line, d.rows.comma) || len(d.cells) == 1) {
		return false
	}
	return isBlank(line, d.rows.comma)
}

// fitColumns returns the columns of a record that has more or fewer than the header. It returns an
// error unless only empty columns at the end differ.
func (d *CSVDecoder) fitColumns(line []byte, fields [][]byte) ([][]byte, error) {
	n := len(d.cells)
	if len(fields) < n && len(fields) >= d.minColumns {
		return fields, nil
	}
	if len(fields) > n && len(bytes.TrimSpace(bytes.Join(fields[n:], nil))) == 0 {
		return fields[:n], nil
	}

	err := fmt.Errorf("%d columns, want %d", len(fields), n)
	if hasLoneReturn(line) {
		return nil, fmt.Errorf("%w; %w", err, ErrLoneReturn)
	}
	for _, comma := range separators {
		if there, e := d.rows.with(comma).Split(line); e == nil && len(there) == n && comma != d.rows.comma && n > 1 {
			return nil, fmt.Errorf("%w; there are as many with "+remedy.Say("%s.Delimiter(%q)"),
				err, d.options.Caller, comma)
		}
	}

	return nil, err
}

// A FormError is the error for a line of another form than its file is read in. If the first line
// has this error, no line is a record. Then the flow fails, whatever its policy is.
type FormError struct{ Err error }

// Error returns the text of Err.
func (e FormError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e FormError) Unwrap() error { return e.Err }
