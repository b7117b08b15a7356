package plaintext

import (
	"bytes"
	"errors"
	"strconv"
)

// ErrUnknownMark is wrapped by the error for a number such as 1.234 in an input with an unknown decimal mark. Other
// numbers of its column may show the mark; see [CSVDecoder.LearnMarks].
var ErrUnknownMark = errors.New("unknown decimal mark")

// An unknownMarkError is an error that wraps ErrUnknownMark without its text.
type unknownMarkError struct{ error }

func (unknownMarkError) Unwrap() error { return ErrUnknownMark }

// A shownMark is the decimal mark that the numbers of a column have shown.
type shownMark struct {
	mark    byte // 0 if they have shown none, or both
	isMixed bool
}

// MarkBytes is the length of the beginning of a file whose numbers show the decimal marks of its columns.
const MarkBytes = 1 << 20

// LearnMarks notes the decimal marks of a line. The caller passes the lines of the text in order, from its first.
// Decode then reads ambiguous numbers with the mark of their column, unless the column has shown both marks. With
// firstOnly, the first mark of a column is final.
//
// Decode itself learns nothing, because its results must not depend on where reading has resumed.
func (d *CSVDecoder) LearnMarks(line []byte, firstOnly bool) {
	if !d.isLearning {
		d.isLearning = d.compareHeader(line) == errRepeatedHeader // lines above it are a title
		return
	}
	fields, err := d.rows.Split(line)
	if err != nil || d.isComment(line) || len(fields) < d.minColumns || len(fields) > len(d.cells) {
		return
	}

	for i, text := range fields {
		c := &d.cells[i]
		if c.set == nil || c.notation.shown == nil {
			continue
		}
		s := c.notation.shown
		if s.isMixed || firstOnly && s.mark != 0 || c.notation.isNull(trimSpace(text)) {
			continue
		}
		switch mark := markOf(text); {
		case s.mark == 0:
			s.mark = mark
		case mark != 0 && mark != s.mark:
			*s = shownMark{isMixed: true}
		}
	}
}

// markOf returns the decimal mark that a number shows, or 0.
func markOf(number []byte) byte {
	at := bytes.LastIndexAny(number, ".,")
	if at < 0 {
		return 0
	}
	text, err := notation{isUnknown: true}.normalize(number)
	if err != nil {
		return 0
	}
	if _, err := strconv.ParseFloat(text, 64); err != nil {
		return 0
	}

	switch mark := number[at]; {
	case bytes.IndexByte(number, mark) == at:
		return mark
	case mark == '.': // it groups digits
		return ','
	}
	return '.'
}
