package lines

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// A jsonScanner finds the ends of JSON values in a text, by their brackets and quotes. Unlike the decoder of
// encoding/json it can go on after a damaged value, and pass a long one without keeping it. Its methods take and return
// offsets in the text.
type jsonScanner struct {
	in   text.Input
	err  error // that has ended the input; io.EOF at its end
	buf  []byte
	base int64 // offset of buf[0]

	start int64  // of the current value. Earlier bytes are not kept
	head  []byte // its first bytes, once the others are not kept either; otherwise nil
}

// end stands for a byte behind the end of the text.
const end = -1

// byteAt returns the byte at an offset, or end.
func (s *jsonScanner) byteAt(i int64) int {
	if i -= s.base; i < int64(len(s.buf)) {
		return int(s.buf[i])
	}
	return s.fill(i + s.base)
}

func (s *jsonScanner) fill(i int64) int {
	for i >= s.base+int64(len(s.buf)) {
		if s.err != nil {
			return end
		}
		s.buf, s.base = slices.Delete(s.buf, 0, int(s.start-s.base)), s.start
		s.buf = slices.Grow(s.buf, min(max(text.HeadBytes, int(i)), text.ReadBytes)) // little for a short text
		var n int
		n, s.err = s.in.ReadContext(context.Background(), s.buf[len(s.buf):cap(s.buf)])
		s.buf = s.buf[:len(s.buf)+n]
	}
	return int(s.buf[i-s.base])
}

// failure returns the error of the input, if it has not merely ended.
func (s *jsonScanner) failure() error {
	if s.err != io.EOF {
		return s.err
	}
	return nil
}

// begin begins a value.
func (s *jsonScanner) begin(i int64) { s.start, s.head = i, nil }

// pass lets go of the bytes before an offset if the current value has become too long.
func (s *jsonScanner) pass(i int64) {
	if i-s.start <= maxRecord {
		return
	}
	if s.head == nil {
		s.head = bytes.Clone(s.buf[s.start-s.base:][:MaxRaw])
	}
	s.start = i
}

// value returns the current value up to an offset, or only its beginning if it is too long.
func (s *jsonScanner) value(to int64) (b []byte, isWhole bool) {
	s.pass(to)
	if s.head != nil {
		return s.head, false
	}
	return s.buf[s.start-s.base : to-s.base], true
}

func isSpace(c int) bool { return c == ' ' || c == '\n' || c == '\r' || c == '\t' }

func isOneOf(c int, set string) bool { return c != end && strings.IndexByte(set, byte(c)) >= 0 }

// skipSpace returns the offset of the next byte that is not white space.
func (s *jsonScanner) skipSpace(i int64) int64 {
	for ; isSpace(s.byteAt(i)); i++ {
		s.pass(i)
	}
	return i
}

// peekSpace is skipSpace for a look ahead, which lets go of nothing.
func (s *jsonScanner) peekSpace(i int64) int64 {
	for limit := i + MaxRaw; i < limit && isSpace(s.byteAt(i)); {
		i++
	}
	return i
}

// isOutermost reports whether the brace at an offset begins an object that is not within a value, given the latest byte
// before it that is not white space.
//
// It is false for each brace within a valid value: an inner object follows one of :,[ and, if the brace is in a string,
// a quote behind it ends the string, which white space or one of :,]} follows.
func (s *jsonScanner) isOutermost(i int64, before int) bool {
	if isOneOf(before, ":,[") {
		return false
	}
	i = s.peekSpace(i + 1)
	return s.byteAt(i) == '"' && !isSpace(s.byteAt(i+1)) && !isOneOf(s.byteAt(i+1), ":,]}")
}

// scan returns the end of the value at an offset, and whether its brackets and quotes are closed there. Otherwise the
// text ends there, or the next object begins. A scan that peeks lets go of nothing, and gives up on a long value.
func (s *jsonScanner) scan(from int64, peeks bool) (to int64, isClosed bool) {
	if !isOneOf(s.byteAt(from), `{["`) {
		for to = from; s.byteAt(to) != end && !isSpace(s.byteAt(to)) && !isOneOf(s.byteAt(to), `{}[]",`); to++ {
			s.pass(to)
		}
		return to, to > from
	}
	depth, inString, isEscaped, before := 0, false, false, int(':')
	for i := from; ; i++ {
		c := s.byteAt(i)
		switch {
		case c == end, c == '{' && s.isOutermost(i, before), peeks && i-from > maxRecord:
			return i, false
		case isEscaped:
			isEscaped = false
		case c == '"':
			inString = !inString
		case inString:
			isEscaped = c == '\\'
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		}
		if depth == 0 && !inString {
			return i + 1, true
		}
		if !isSpace(c) {
			before = c
		}
		if !peeks && i-s.start > maxRecord {
			s.pass(i)
		}
	}
}

// skipDamage returns the offset of the next object behind a damaged value, or that of the end. The value was scanned up
// to an offset.
func (s *jsonScanner) skipDamage(i int64) int64 {
	for before := end; s.byteAt(i) != end; i++ {
		c := s.byteAt(i)
		if c == '{' && s.isOutermost(i, before) {
			// An object that more of a value follows is a part of the damage, such as JSON in a string without escapes.
			to, isClosed := s.scan(i, true)
			if !isClosed || !isOneOf(s.byteAt(s.peekSpace(to)), `",]}`) {
				break
			}
			i, c = to-1, '}'
		}
		if !isSpace(c) {
			before = c
		}
		s.pass(i)
	}
	return i
}
