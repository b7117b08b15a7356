package plaintext

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"unicode"
	"unicode/utf8"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// Repeats says what becomes of a line that repeats the header, as in files that were concatenated.
type Repeats byte

// The policies for repeated headers.
const (
	RefuseRepeats Repeats = iota
	SkipRepeats
	KeepRepeats // they are records
)

var errRepeatedHeader = errors.New("the line repeats the header, as in concatenated files")

// ErrOtherHeader is the error for a second header that assigns columns to other fields than the first. The lines
// below it would be misread, so the flow fails, whatever its policy is.
var ErrOtherHeader = errors.New("the line is a second header with the columns in another order")

// acceptsHeader reports whether the header would be decoded as a record. If not, only lines with an error need to be
// compared with it.
func (d *CSVDecoder) acceptsHeader() bool {
	record := reflect.New(d.record).UnsafePointer()
	for i, c := range d.cells {
		// UnmarshalText gets only the text of records.
		if c.set != nil && c.column.kind != kindText && c.set(unsafe.Add(record, c.offset), d.names[i]) != nil {
			return false
		}
	}
	return true
}

// beginsWithName reports whether a line begins with one of the header's names. It is much faster than compareHeader.
func (d *CSVDecoder) beginsWithName(line []byte) bool {
	line = bytes.TrimPrefix(line, byteOrderMark)
	for len(line) > 0 && (line[0] == '"' || line[0] == ' ' || rune(line[0]) == d.rows.comma) {
		line = line[1:]
	}
	for _, name := range d.names {
		if len(name) == 0 || len(name) > len(line) {
			continue
		}
		const lowerCase = 0x20
		if name[0]|lowerCase != line[0]|lowerCase || !bytes.EqualFold(name, line[:len(name)]) {
			continue
		}
		next, _ := utf8.DecodeRune(line[len(name):])
		if next == d.rows.comma || !unicode.IsLetter(next) && !unicode.IsDigit(next) {
			return true
		}
	}
	return false
}

// compareHeader returns errRepeatedHeader or ErrOtherHeader if a line names all columns that have a field, and nil
// otherwise. If only one has a field, the line must name the others as well.
func (d *CSVDecoder) compareHeader(line []byte) error {
	b := d.bindHeaderWith(bytes.TrimPrefix(line, byteOrderMark), d.rows.comma)
	if b.err != nil {
		return nil
	}
	bound, err := 0, errRepeatedHeader
	for field, at := range d.columnOf {
		if at >= 0 && b.columnOf[field] < 0 {
			return nil
		}
		if at >= 0 {
			bound++
		}
		if at != b.columnOf[field] {
			err = ErrOtherHeader
		}
	}

	isMissing := func(name []byte) bool {
		return len(name) > 0 && !slices.ContainsFunc(b.names, func(n []byte) bool {
			return bytes.EqualFold(trimSpace(n), name)
		})
	}
	if bound == 1 && slices.ContainsFunc(d.names, isMissing) {
		return nil
	}
	return err
}

// checkRepeated reports whether a line is a header and not a record, and returns its error under the policy.
func (d *CSVDecoder) checkRepeated(line []byte) (isHeader bool, err error) {
	if d.names == nil || d.options.Repeats == KeepRepeats {
		return false, nil
	}
	advice := "cut the file in two before it"
	switch err = d.compareHeader(line); {
	case err == nil:
		return false, nil
	case err == errRepeatedHeader && d.options.Repeats == SkipRepeats:
		return true, nil
	case err == errRepeatedHeader:
		advice = fmt.Sprintf("skip such lines with "+remedy.Say("%s.SkipRepeatedHeaders"), d.options.Caller)
	}
	return true, fmt.Errorf("%w; %s or, if it is a record, read it with "+remedy.Say("%s.KeepRepeatedHeaders"),
		err, advice, d.options.Caller)
}

// addTitle records a line above the header, because concatenated files repeat it with the header.
func (d *CSVDecoder) addTitle(line []byte) {
	if d.options.Repeats != SkipRepeats {
		return
	}
	if d.titles == nil {
		d.titles = map[string]bool{}
	}
	d.titles[string(bytes.TrimPrefix(line, byteOrderMark))] = true
}

// repeatsTitle reports whether a line is skipped because it stands above the header as well.
func (d *CSVDecoder) repeatsTitle(line []byte) bool {
	return d.titles[string(bytes.TrimPrefix(line, byteOrderMark))]
}
