package plaintext

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// Rows splits CSV records into columns. Nearly all records have no quotes, and are split at the
// delimiters without copying.
type Rows struct {
	comma      rune
	multiLine  bool
	quotes     Quotes
	caller     Package
	trimSpaces bool              // spaces around a column are not part of it
	commaBuf   [utf8.UTFMax]byte // memory for the comma in UTF-8
	text       []byte            // memory for columns without their quotes
	fields     [][]byte
	quoted     []bool // by column; empty if the line has no quotes
	ends       []int  // see cut
}

// ErrEmpty is the error for an empty line, which is not a record.
var ErrEmpty = errors.New("empty line")

// NewRows returns Rows that split at a separator. With multiLine, quoted columns may have line ends.
func NewRows(comma rune, multiLine bool) *Rows { return &Rows{comma: comma, multiLine: multiLine} }

// with returns Rows with the same options and another separator.
func (r *Rows) with(comma rune) *Rows {
	return &Rows{comma: comma, multiLine: r.multiLine, quotes: r.quotes, caller: r.caller}
}

// isQuoted reports whether a column of the latest call of Split had quotes.
func (r *Rows) isQuoted(i int) bool { return i < len(r.quoted) && r.quoted[i] }

// Split returns the columns of a record. They are valid until the next call.
func (r *Rows) Split(line []byte) ([][]byte, error) {
	if len(line) == 0 {
		return nil, ErrEmpty
	}
	r.quoted = r.quoted[:0]
	ends, ok := r.cut(line)
	if !ok {
		return r.splitQuoted(line)
	}

	r.fields = r.fields[:0]
	from := 0
	for _, end := range ends {
		r.fields = append(r.fields, line[from:end])
		from = end + 1
	}
	if r.trimSpaces {
		for i, f := range r.fields {
			r.fields[i] = bytes.Trim(f, " ")
		}
	}
	return r.fields, nil
}

// cut returns the end of each column of a line without quotes, in bytes from the start of the line. It returns false if
// the line has quotes or the separator has several bytes. The result is valid until the next call.
func (r *Rows) cut(line []byte) (ends []int, ok bool) {
	if r.comma >= utf8.RuneSelf {
		return nil, false
	}
	quotes, commas := bytesOf('"'), bytesOf(byte(r.comma))
	ends = r.ends[:0]
	for at := 0; at < len(line); at += 8 {
		word := wordAt(line, at)
		if equalBytes(word, quotes) != 0 && r.quotes != NoQuotes {
			return nil, false
		}
		for found := equalBytes(word, commas); found != 0; found &= found - 1 {
			ends = append(ends, at+bits.TrailingZeros64(found)/8)
		}
	}

	r.ends = append(ends, len(line))
	return r.ends, true
}

// wordAt returns the next eight bytes of an input at an offset. The first byte is the lowest. After the end of the
// input come zeros.
func wordAt(text []byte, at int) uint64 {
	if at+8 <= len(text) {
		return binary.LittleEndian.Uint64(text[at:])
	}
	if len(text) >= 8 {
		return binary.LittleEndian.Uint64(text[len(text)-8:]) >> (8 * (at + 8 - len(text)))
	}
	// The parts may overlap.
	text = text[at:]
	if n := len(text); n >= 4 {
		return uint64(binary.LittleEndian.Uint32(text)) | uint64(binary.LittleEndian.Uint32(text[n-4:]))<<(8*(n-4))
	} else if n > 0 {
		return uint64(text[0]) | uint64(text[n/2])<<(8*(n/2)) | uint64(text[n-1])<<(8*(n-1))
	}
	return 0
}

// bytesOf returns a word whose eight bytes are all c.
func bytesOf(c byte) uint64 { return uint64(c) * 0x0101010101010101 }

// equalBytes returns a word whose highest bits of bytes are set where a and b have the same byte. The first byte of a
// text is the lowest.
func equalBytes(a, b uint64) uint64 {
	const low = 0x7f7f7f7f7f7f7f7f // all but the highest bits
	differ := a ^ b
	return ^(differ&low + low | differ | low)
}

// splitQuoted splits like encoding/csv, but does not change line ends within quotes.
func (r *Rows) splitQuoted(line []byte) ([][]byte, error) {
	comma := utf8.AppendRune(r.commaBuf[:0], r.comma)
	r.fields = r.fields[:0]
	r.text = slices.Grow(r.text[:0], len(line)) // all columns together are no longer than the line
	for rest := line; ; {
		var field []byte
		var err error
		rest = r.trimLeft(rest)
		isQuoted := len(rest) > 0 && rest[0] == '"' && r.quotes != NoQuotes
		if isQuoted {
			field, rest, err = r.cutQuoted(rest[1:], comma)
		} else {
			field, rest, err = r.cutPlain(rest, comma)
		}
		if err != nil {
			return nil, fmt.Errorf("column %d: %w", len(r.fields)+1, err)
		}

		r.fields, r.quoted = append(r.fields, field), append(r.quoted, isQuoted)
		if len(rest) == 0 {
			return r.fields, nil
		}
		rest = rest[len(comma):]
	}
}

// trimLeft removes the spaces at the start of an input, if they are not part of columns.
func (r *Rows) trimLeft(text []byte) []byte {
	if r.trimSpaces {
		return bytes.TrimLeft(text, " ")
	}
	return text
}

// cutPlain returns a column that does not begin with a quote, and the text from its separator on.
func (r *Rows) cutPlain(text, comma []byte) (field, rest []byte, err error) {
	n := bytes.Index(text, comma)
	if n < 0 {
		n = len(text)
	}
	field, rest = text[:n], text[n:]
	if r.quotes == StrictQuotes && bytes.IndexByte(field, '"') >= 0 {
		return nil, nil, quoteError("a column that is not quoted contains a quote; " + r.remedy())
	}
	if r.trimSpaces {
		field = bytes.TrimRight(field, " ")
	}
	return field, rest, nil
}

// cutQuoted is cutPlain for the text after an opening quote. It returns doubled quotes as one.
func (r *Rows) cutQuoted(text, comma []byte) (field, rest []byte, err error) {
	at := len(r.text)
	for rest = text; ; rest = rest[1:] {
		n := bytes.IndexByte(rest, '"')
		if n < 0 {
			return nil, nil, r.unclosedError()
		}
		r.text = append(r.text, rest[:n]...)
		if rest = rest[n+1:]; len(rest) == 0 || rest[0] != '"' {
			break
		}
		r.text = append(r.text, '"')
	}

	if rest = r.trimLeft(rest); len(rest) == 0 || bytes.HasPrefix(rest, comma) {
		return r.text[at:], rest, nil
	}
	if r.quotes == StrictQuotes {
		return nil, nil, quoteError("the closing quote is missing or misplaced; " + r.remedy())
	}
	return r.cutUndoubled(text, comma)
}

// cutUndoubled is cutQuoted for a column whose writer did not double quotes. It ends at the first quote before a
// separator.
func (r *Rows) cutUndoubled(text, comma []byte) (field, rest []byte, err error) {
	for end, c := range text {
		if c != '"' {
			continue
		}
		if rest = r.trimLeft(text[end+1:]); len(rest) == 0 || bytes.HasPrefix(rest, comma) {
			return text[:end], rest, nil
		}
	}
	return nil, nil, quoteError(fmt.Sprintf("text follows the closing quote; if quotes mean nothing in the input, "+
		"read with "+remedy.Say("%s.NoQuotes"), r.caller))
}

func (r *Rows) remedy() string {
	return fmt.Sprintf("allow quotes within columns with "+
		remedy.Say("%s.LazyQuotes or, if they mean nothing in the input, with %[1]s.NoQuotes"), r.caller)
}

func (r *Rows) unclosedError() error {
	text := "the closing quote is missing; "
	if !r.multiLine {
		text += "if columns may hold line ends, read with file.MultiLine; "
	}
	return quoteError(fmt.Sprintf("%sif quotes mean nothing in the input, read with "+remedy.Say("%s.NoQuotes"),
		text, r.caller))
}

// ErrLoneReturn is the error for a carriage return without a line feed, in a text whose lines do not end so.
var ErrLoneReturn = errors.New("a carriage return is not followed by a line feed; if lines of the " +
	"file end in carriage returns, convert it with tr '\\r' '\\n'")

// hasLoneReturn reports whether a line has a carriage return outside quotes.
func hasLoneReturn(text []byte) bool {
	for {
		at := bytes.IndexByte(text, '\r')
		if at < 0 {
			return false
		}
		quote := bytes.IndexByte(text, '"')
		if quote < 0 || at < quote {
			return true
		}

		text = text[quote+1:]
		text = text[bytes.IndexByte(text, '"')+1:] // an open quote is an error of Split
	}
}
