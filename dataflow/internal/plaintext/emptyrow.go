package plaintext

import (
	"bytes"
	"slices"
	"unicode"
	"unicode/utf8"
)

// IsEmptyRow reports whether a line has only separators, spaces and pairs of quotes around spaces. Spreadsheets often
// leave such rows at the end of a file.
func (d *CSVDecoder) IsEmptyRow(line []byte) bool {
	for _, c := range line {
		if c > '"' && c < utf8.RuneSelf && rune(c) != d.rows.comma {
			return false // at the first or second byte of nearly all lines
		}
	}
	return d.hasOnlyEmptyColumns(line)
}

func (d *CSVDecoder) hasOnlyEmptyColumns(line []byte) bool {
	if bytes.ContainsFunc(line, func(r rune) bool { return r != '"' && r != d.rows.comma && !unicode.IsSpace(r) }) {
		return false
	}
	// Between quotes, a separator or a doubled quote is a value.
	columns, err := d.rows.Split(line)
	hasValue := func(column []byte) bool { return len(bytes.TrimSpace(column)) > 0 }
	return len(line) == 0 || err == nil && !slices.ContainsFunc(columns, hasValue)
}
