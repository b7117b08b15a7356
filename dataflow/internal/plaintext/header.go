package plaintext

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// separators are the characters that Header tries as separators of columns.
var separators = []rune{',', ';', '\t', '|'}

// maxListed limits the length of a list of columns in an error, in bytes.
const maxListed = 120

// ErrNotHeader is wrapped by the error for a line that is not a header but may stand above it, as a
// title does.
var ErrNotHeader = errors.New("no header")

// A notHeaderError explains why a line is not a header.
type notHeaderError struct{ error }

func (notHeaderError) Is(err error) bool { return err == ErrNotHeader }
func (e notHeaderError) Unwrap() error   { return e.error }

// Header reads the header of a file and assigns its columns to fields. It returns false for lines
// above the header.
func (d *CSVDecoder) Header(line []byte) (bool, error) {
	d.started = true
	if hasLoneReturn(line) {
		return false, ErrLoneReturn
	}
	if comma, ok := DeclaredComma(line); ok {
		d.declared = comma
		return false, nil
	}

	if isBlank(line, separators...) || d.isComment(line) {
		return false, nil
	}
	if namesPair(line, d.columns) {
		d.columns = pairedColumns(d.columns)
	}

	b, err := d.bindHeader(line)
	if err == nil {
		err = d.checkBinding(b)
	}

	// A line that names several fields is the header, even if it does not fit. Below a title, a line
	// that names only one field may still be part of the title.
	several := b.found >= min(2, len(d.columns))
	switch {
	case err == nil && (several || !d.sawTitle):
		d.sawTitle = false
		d.useHeader(b)
		return true, nil
	case err != nil && several:
		return false, err
	case err == nil:
		field := slices.IndexFunc(b.columnOf, func(at int) bool { return at >= 0 }) // checkBinding wants one
		err = fmt.Errorf("only column %q below a title", d.columns[field].name)
	}

	d.sawTitle = true
	d.addTitle(line)
	return false, notHeaderError{err}
}

// A binding assigns the columns of a header to fields, under the assumption that comma separates
// the columns.
type binding struct {
	comma      rune
	trimSpaces bool // see Rows
	names      [][]byte
	columnOf   []int // by field: index of its column, or -1
	found      int   // number of fields with a column
	err        error // why comma cannot be the separator
}

// bindHeader returns the binding with the separator under which a header names the most fields. If
// two separators fit equally well, it returns an error.
func (d *CSVDecoder) bindHeader(line []byte) (best binding, err error) {
	try := separators
	if d.commaIsSet {
		try = []rune{d.rows.comma}
	} else if d.declared != 0 {
		try = []rune{d.declared}
	}

	best.found = -1
	tie := false // another separator names as many fields as the best one
	for i, comma := range try {
		if i > 0 && !bytes.ContainsRune(line, comma) {
			continue
		}
		b := d.bindHeaderWith(line, comma)
		tie = tie && b.found <= best.found || b.found > 0 && b.found == best.found
		if b.found > best.found {
			best = b
		}
	}

	if tie {
		return best, fmt.Errorf("the columns of the header may be separated by any of %q; say which with "+
			remedy.Say("%s.Delimiter"), separators, d.options.Caller)
	}
	return best, best.err
}

func (d *CSVDecoder) bindHeaderWith(line []byte, comma rune) binding {
	b := binding{comma: comma}
	if b.names, b.trimSpaces, b.err = d.splitHeader(line, comma); b.err != nil {
		return b
	}

	for i := range d.columns {
		at, err := indexOf(b.names, d.columns[i].name)
		if err != nil && b.err == nil {
			b.err = operator.Errorf("%w; the columns are %s", err, operator.Private(quoteNames(b.names)))
		}
		b.columnOf = append(b.columnOf, at)
		if at >= 0 {
			b.found++
		}
	}

	return b
}

// splitHeader returns the names in a header, and whether there are spaces around their quotes.
func (d *CSVDecoder) splitHeader(line []byte, comma rune) (names [][]byte, trimSpaces bool, err error) {
	r := d.rows.with(comma)
	if r.quotes == LazyQuotes {
		r.quotes = StrictQuotes // lazy quotes would make such spaces a part of the names
	}
	if names, err = r.Split(line); err == nil {
		return names, false, nil
	}
	r.trimSpaces = true
	if names, err := r.Split(line); err == nil {
		return names, true, nil
	}
	if names, err = d.rows.with(comma).Split(line); err != nil {
		return nil, false, fmt.Errorf("header: %w", err)
	}
	return names, false, nil
}

// indexOf returns the index of the column with a name, or of a column whose name differs only in
// case or in the space around it. It returns -1 if there is none.
func indexOf(names [][]byte, name string) (int, error) {
	for _, same := range []func(n []byte) bool{
		func(n []byte) bool { return string(n) == name },
		func(n []byte) bool { return strings.EqualFold(string(trimSpace(n)), strings.TrimSpace(name)) },
	} {
		found := -1
		for i, n := range names {
			if !same(n) {
				continue
			}
			if found >= 0 {
				return found, fmt.Errorf("the header has column %q twice", name)
			}
			found = i
		}

		if found >= 0 {
			return found, nil
		}
	}
	return -1, nil
}

// trimSpace removes white space and invisible characters from both ends of a string.
func trimSpace(b []byte) []byte {
	return bytes.TrimFunc(b, func(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' || r == '\u200b' })
}

// checkBinding returns an error if the columns of a header do not fit the fields.
func (d *CSVDecoder) checkBinding(b binding) error {
	if err := d.checkStructs(b); err != nil {
		return err
	}
	if b.found == 0 && d.assemble == nil {
		return d.unboundError(b)
	}
	taken := map[int]*Column{}
	var missing []string
	for i, at := range b.columnOf {
		c := &d.columns[i]
		switch {
		case at >= 0 && taken[at] != nil:
			return fmt.Errorf("column %q of the header matches two fields, %s and %s; give "+
				"them different csv tags", c.name, taken[at].path, c.path)
		case at >= 0:
			taken[at] = c
		case !c.optional:
			missing = append(missing, c.name)
		}
	}

	if len(missing) > 0 && d.assemble != nil {
		return operator.Errorf("the header has no column %s; its columns are %s; give the table these names, or check "+
			"its options header, delimiter and encoding", strings.Join(missing, ", "),
			operator.Private(quoteNames(b.names)))
	}
	if len(missing) > 0 {
		return operator.Errorf("the header has no column %s; its columns are %s; rename the fields with csv tags, "+
			"mark them optional, or %s", strings.Join(missing, ", "), operator.Private(quoteNames(b.names)),
			d.options.Caller.Advice().NoHeader)
	}
	return nil
}

// checkStructs returns an error if a header has one column for a struct that has a column for each of its fields. If
// these are optional, the values would be lost in silence.
func (d *CSVDecoder) checkStructs(b binding) error {
	isBound := map[string]bool{}
	for i, at := range b.columnOf {
		for _, name := range d.columns[i].structs {
			isBound[name] = isBound[name] || at >= 0
		}
	}
	for _, c := range d.columns {
		for _, name := range c.structs {
			if at, _ := indexOf(b.names, name); at >= 0 && !isBound[name] && !slices.Contains(b.columnOf, at) {
				return fmt.Errorf("the header has the column %q, but its field is a struct with columns such as %q; "+
					"use a pointer, a sql.Null type or a type with UnmarshalText, or tag the field csv:\"-\"",
					name, c.name)
			}
		}
	}
	return nil
}

// unboundError returns the error for a header that names no field.
func (d *CSVDecoder) unboundError(b binding) error {
	caller := d.options.Caller
	remedy := fmt.Sprintf("name the columns in csv tags of the fields, name the separator with %s.Delimiter, or %s "+
		"if the first line is a record", caller, caller.Advice().NoHeader)
	if !utf8.Valid(bytes.Join(b.names, nil)) {
		remedy = "it is not in UTF-8: " + caller.Advice().Encoding
	}

	return operator.Errorf("the header has no column %s; its columns are %s; %s",
		strings.Join(ColumnNames(d.columns), ", "), operator.Private(quoteNames(b.names)), remedy)
}

// quoteNames returns a list of columns for an error, of about one line.
func quoteNames(names [][]byte) string {
	var b strings.Builder
	for i, n := range names {
		if b.Len() > maxListed {
			fmt.Fprintf(&b, " and %d more", len(names)-i)
			break
		}
		if i > 0 {
			b.WriteString(", ")
		}
		fmt.Fprintf(&b, "%q", n[:min(len(n), maxListed)])
	}

	return b.String()
}

// useHeader prepares the decoder for the records below a header.
func (d *CSVDecoder) useHeader(b binding) {
	d.rows.comma, d.rows.trimSpaces = b.comma, b.trimSpaces || d.hasPaddedNames(b.names)
	n := d.notation(d.options.Decimal == 0 && !d.commaIsSet && b.comma != ',')
	d.cells, d.minColumns = make([]cell, len(b.names)), 0
	d.names, d.columnOf, d.isLearning = nil, b.columnOf, false
	for i, name := range b.names {
		d.names = append(d.names, bytes.Clone(trimSpace(name)))
		if len(d.names[i]) > 0 {
			d.minColumns = i + 1
		}
	}

	for i, at := range b.columnOf {
		if at >= 0 {
			d.cells[at] = newCell(d.record, &d.columns[i], n)
		}
	}
	d.mayMistakeHeader = d.acceptsHeader()
	d.screens = d.mayMistakeHeader || d.options.Comment != "" || d.titles != nil
}

// hasPaddedNames reports whether a header has a space at each separator. Spaces at separators are
// then not part of the columns, unless the csv tag of a field has such a space.
func (d *CSVDecoder) hasPaddedNames(names [][]byte) bool {
	if slices.ContainsFunc(d.columns, func(c Column) bool { return c.name != strings.TrimSpace(c.name) }) {
		return false
	}

	for i := 1; i < len(names); i++ {
		if !bytes.HasPrefix(names[i], []byte{' '}) && !bytes.HasSuffix(names[i-1], []byte{' '}) {
			return false
		}
	}
	return len(names) > 1
}

// DeclaredComma returns the separator in a line such as "sep=;", which tells spreadsheets how to
// read the file.
func DeclaredComma(line []byte) (rune, bool) {
	line = bytes.Trim(line, `"`)
	if len(line) < len("sep=;") || !bytes.EqualFold(line[:4], []byte("sep=")) {
		return 0, false
	}
	comma, size := utf8.DecodeRune(line[4:])
	return comma, size == len(line)-4 && CheckComma(comma) == nil
}

// CheckComma returns an error if a character cannot separate columns.
func CheckComma(comma rune) error {
	if comma == '"' || comma == '\r' || comma == '\n' || comma <= 0 || comma == '\ufffd' {
		return errors.New("the delimiter cannot be a quote, a line end or an invalid character")
	}
	return nil
}

// isBlank reports whether a line has only spaces and separators.
func isBlank(line []byte, separators ...rune) bool {
	return len(bytes.TrimFunc(line, func(r rune) bool {
		return unicode.IsSpace(r) || slices.Contains(separators, r)
	})) == 0
}
