// Package text reads lines of text from files that may be compressed.
//
//   - [Sniff] recognizes the [Format] of a file by its first bytes.
//   - [Decompress] turns the bytes of a file into text.
//   - [File] reads the text of a compressed file at offsets.
//   - [Scanner] cuts text into lines.
package text

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
)

// ErrTooLong is wrapped by the error for a line above the limit.
var ErrTooLong = errors.New("line too long")

// ErrNUL is the error for a line with a NUL byte.
var ErrNUL = errors.New("the line has a NUL byte, so it is not text: a hole left by a crash, " +
	"UTF-16 or binary data")

// A Scanner cuts an Input into lines. [Scanner.Next] returns lines from a buffer, which
// [Scanner.Fill] fills.
type Scanner struct {
	Input    Input
	MaxLine  int  // bytes of the longest line
	Keep     int  // number of consumed bytes that stay in the buffer, see Consumed
	Quoted   bool // newlines between double quotes do not end a line
	AllowNUL bool
	// Ends may be Undecided at the start of a text, and Fill then decides. Elsewhere the caller does, with [ReadEnds].
	Ends Ends
	// EndsInQuotes reports whether a line without its end ends between quotes, given whether it begins there. If it is
	// nil, each quote opens or closes. It is used only with Quoted.
	EndsInQuotes func(line []byte, wasOpen bool) bool

	Pos  int64 // offset of the next line in the text
	Line int64 // number of lines before Pos, counted from where scanning began
	Last Mark  // start of the latest line
	EOF  bool  // the Input has ended

	buf        []byte
	start, end int  // the unread bytes are buf[start:end]
	scanned    int  // Next has searched buf[start:scanned] for the end of the line
	nulEnd     int  // end of the last NUL byte in buf
	inQuotes   bool // buf[start:scanned] ends between quotes
	full       bool // the latest read filled the buffer
	lastStart  int  // start of the latest line in buf, until the next Fill
}

// A Mark is a place in an input.
type Mark struct{ Pos, Line int64 }

// ByteOrderMark begins many inputs in UTF-8. It is not part of their first line.
var ByteOrderMark = []byte("\xef\xbb\xbf")

// Next returns the next line without its end, if the buffer has all of it. The bytes are valid
// until the next Fill.
//
// With ErrNUL it returns the line, and continues after it. After ErrTooLong the caller skips the
// line with SkipRest.
func (s *Scanner) Next() (line []byte, ok bool, err error) {
	for {
		var i int
		if s.Ends == Returns {
			s.skipFeed()
			i = Returns.Index(s.buf[s.scanned:s.end])
		} else {
			i = bytes.IndexByte(s.buf[s.scanned:s.end], '\n') // a call of Index is not inlined
		}
		if i < 0 {
			break
		}
		s.scanTo(s.scanned + i + 1)
		if !s.inQuotes {
			return s.consume()
		}
	}

	s.scanTo(s.end)
	switch {
	case s.EOF && s.Pos == 0 && bytes.Equal(s.buf[s.start:s.end], ByteOrderMark):
		s.SkipRest() // the text has no line
	case s.EOF && s.start < s.end:
		return s.consume()
	case s.end-s.start > s.MaxLine+len("\r\n"):
		return nil, false, s.tooLong()
	}
	return nil, false, nil
}

// skipFeed skips the rest of \r\n at the start of a line. The line before it has ended at \r, because the next byte
// of a growing text may take long.
func (s *Scanner) skipFeed() {
	if s.scanned == s.start && s.start < s.end && s.buf[s.start] == '\n' {
		s.start, s.scanned, s.Pos = s.start+1, s.start+1, s.Pos+1
	}
}

func (s *Scanner) scanTo(at int) {
	if s.Quoted {
		s.scanQuotes(at)
	}
	s.scanned = at
}

// scanQuotes updates inQuotes for buf[scanned:at], which has a line end at most at its end.
func (s *Scanner) scanQuotes(at int) {
	switch {
	case s.EndsInQuotes == nil:
		s.inQuotes = s.inQuotes != (bytes.Count(s.buf[s.scanned:at], []byte{'"'})%2 == 1)
	case at > s.scanned && (s.buf[at-1] == '\n' || s.buf[at-1] == '\r' && s.Ends == Returns):
		from := s.start + s.Ends.lastIndex(s.buf[s.start:s.scanned]) + 1
		s.inQuotes = s.EndsInQuotes(TrimEnd(s.buf[from:at]), s.inQuotes)
	}
}

// consume returns buf[start:scanned] as a line.
func (s *Scanner) consume() ([]byte, bool, error) {
	raw := s.buf[s.start:s.scanned]
	line := TrimEnd(raw)
	if s.Pos == 0 {
		line = bytes.TrimPrefix(line, ByteOrderMark)
	}
	if len(line) > s.MaxLine {
		return nil, false, s.tooLong()
	}

	s.Last = Mark{s.Pos, s.Line}
	s.Line++
	if s.Quoted {
		s.Line += s.Ends.Count(line)
	}
	s.Pos += int64(len(raw))
	s.lastStart, s.start, s.inQuotes = s.start, s.scanned, false

	if s.lastStart < s.nulEnd && !s.AllowNUL && bytes.IndexByte(line, 0) >= 0 {
		if s.Last.Pos == 0 && isTar(line) {
			return nil, false, errTar
		}
		return line, false, ErrNUL
	}
	return line, true, nil
}

// TrimEnd returns a line without its end.
func TrimEnd(line []byte) []byte { return trimByte(trimByte(line, '\n'), '\r') }

// trimByte is [bytes.TrimSuffix] for one byte.
func trimByte(b []byte, end byte) []byte {
	if n := len(b) - 1; n >= 0 && b[n] == end {
		return b[:n]
	}
	return b
}

// Rewind makes the latest line unread. The caller must not have called Fill since it was returned.
func (s *Scanner) Rewind() {
	s.start, s.scanned, s.inQuotes = s.lastStart, s.lastStart, false
	s.Pos, s.Line = s.Last.Pos, s.Last.Line
}

// Take returns the first n unread bytes as one line, whatever line ends and quotes they have. They
// must end with a line end or with the text.
func (s *Scanner) Take(n int) []byte {
	line := TrimEnd(s.buf[s.start : s.start+n])
	s.Last = Mark{s.Pos, s.Line}
	s.Line += 1 + s.Ends.Count(line)
	s.Pos += int64(n)
	s.lastStart, s.start = s.start, s.start+n
	s.scanned, s.inQuotes = s.start, false
	return line
}

// WholeLines returns the unread lines within size bytes, each with its line feed, without regard to quotes. It returns
// none where Next must do more than to remove the line end. The bytes are valid until the next Fill.
func (s *Scanner) WholeLines(size int) []byte {
	if s.Ends != Feeds || s.Pos == 0 || s.scanned > s.start || s.start < s.nulEnd && !s.AllowNUL {
		return nil
	}
	b := s.Unread()
	b = b[:max(0, min(len(b), size, s.MaxLine))]
	return b[:bytes.LastIndexByte(b, '\n')+1]
}

// SkipTo consumes one or more lines of WholeLines, which end at m, and returns the last one.
func (s *Scanner) SkipTo(m Mark) []byte {
	size := int(m.Pos - s.Pos)
	before := bytes.LastIndexByte(s.Unread()[:size-1], '\n') + 1
	s.start, s.Pos, s.Line = s.start+before, s.Pos+int64(before), m.Line-1
	return s.Take(size - before)
}

// MeasureRow buffers the rest of a row of CSV by calling fill, and returns its length. It returns 0 if a quoted column
// is not closed properly within the limit for a line.
func (s *Scanner) MeasureRow(
	isOpen bool, scanQuotes func(line []byte, wasOpen bool) (isOpen, isBroken bool), fill func() error,
) (int, error) {
	for n := 0; ; {
		rest := s.Unread()[n:]
		end := s.Ends.Index(rest) + 1
		isWhole := end > 0 || s.EOF
		if end == 0 {
			end = len(rest)
		}
		if n+end > s.MaxLine+len("\r\n") || isWhole && end == 0 {
			return 0, nil
		}
		if !isWhole {
			if err := fill(); err != nil {
				return 0, err
			}
			continue
		}

		n += end
		var isBroken bool
		if isOpen, isBroken = scanQuotes(TrimEnd(rest[:end]), isOpen); isBroken {
			return 0, nil
		} else if !isOpen {
			return n, nil
		}
	}
}

// TakeRow is Take for the result of MeasureRow. If that is 0, it takes one line.
func (s *Scanner) TakeRow(n int) []byte {
	return s.Take(cmp.Or(n, s.Ends.Index(s.Unread())+1, len(s.Unread())))
}

// SkipRest skips the buffered part of a line with its end, and ignores quotes. It reports whether
// the line ended there. If not, the caller fills the buffer and skips again.
func (s *Scanner) SkipRest() bool {
	n := s.Ends.Index(s.Unread()) + 1
	ended := n > 0
	if !ended {
		n = s.end - s.start
	}

	s.Pos += int64(n)
	s.start += n
	s.scanned, s.inQuotes = s.start, false
	if ended {
		s.Line++
	}
	return ended || s.EOF
}

func (s *Scanner) tooLong() error {
	s.Last = Mark{s.Pos, s.Line}
	if s.inQuotes {
		return fmt.Errorf("%w: more than %d bytes; a double quote may be left open", ErrTooLong, s.MaxLine)
	}
	return fmt.Errorf("%w: more than %d bytes", ErrTooLong, s.MaxLine)
}

// Fill reads the available bytes of the Input, and blocks until there are some. At the end of the
// Input it returns io.EOF once. Next then returns a last line that has no end.
func (s *Scanner) Fill(ctx context.Context) error {
	s.compact()
	if s.end == len(s.buf) || s.full && len(s.buf) < ReadBytes {
		size := s.end + HeadBytes // a small buffer is enough for a short text
		if s.full {
			size = max(ReadBytes, 2*len(s.buf))
		}
		grown := make([]byte, size)
		copy(grown, s.buf[:s.end])
		s.buf = grown
	}

	n, err := s.Input.ReadContext(ctx, s.buf[s.end:])
	if more := s.buf[s.end : s.end+n]; bytes.IndexByte(more, 0) >= 0 {
		s.nulEnd = s.end + bytes.LastIndexByte(more, 0) + 1
	}
	s.end += n
	s.full = s.end == len(s.buf)
	if s.Ends == Undecided && s.Pos == 0 {
		if s.Ends = endsOf(s.Unread(), s.MaxLine); s.Ends == Returns {
			s.scanned, s.inQuotes = s.start, false
		}
	}
	if err == io.EOF {
		s.EOF = true
	}
	return err
}

// compact moves the unread bytes, and the consumed bytes to keep, to the beginning of the buffer.
func (s *Scanner) compact() {
	if past := s.start - s.Keep; past > 0 {
		copy(s.buf, s.buf[past:s.end])
		s.end -= past
		s.scanned -= past
		s.nulEnd = max(0, s.nulEnd-past)
		s.start -= past
	}
}

// Unread returns the unread bytes in the buffer, valid until the next Fill.
func (s *Scanner) Unread() []byte { return s.buf[s.start:s.end] }

// Consumed returns the consumed bytes that are still in the buffer, valid until the next Fill. They
// are the last ones before Pos: at least Keep bytes, if that many were consumed.
func (s *Scanner) Consumed() []byte { return s.buf[:s.start] }

// Shrink frees the memory for further text until the next Fill.
func (s *Scanner) Shrink() {
	s.compact()
	s.buf, s.full = bytes.Clone(s.buf[:s.end]), false
}

// NextOrWait returns the next line, and fills the buffer as needed. It returns io.EOF after the
// last line.
func (s *Scanner) NextOrWait(ctx context.Context) ([]byte, error) {
	for {
		line, ok, err := s.Next()
		if ok || err != nil {
			return line, err
		}
		if s.EOF {
			return nil, io.EOF
		}
		if err := s.Fill(ctx); err != nil && err != io.EOF {
			return nil, err
		}
	}
}

// NextEnded is NextOrWait for an input that still grows: a last line without an end is not a line
// yet.
func (s *Scanner) NextEnded(ctx context.Context) ([]byte, error) {
	for ended := false; ; {
		line, ok, err := s.Next()
		if ok || err != nil {
			return line, err
		}
		if ended {
			return nil, io.EOF
		}

		err = s.Fill(ctx)
		if ended = err == io.EOF; ended {
			s.EOF = false // so that Next does not return the unfinished line
		} else if err != nil {
			return nil, err
		}
	}
}

// Drop skips all unread bytes, which have no line end, and returns them.
func (s *Scanner) Drop() []byte {
	rest := s.buf[s.start:s.end]
	s.Last = Mark{s.Pos, s.Line}
	s.Pos += int64(len(rest))
	s.start, s.scanned, s.inQuotes = s.end, s.end, false
	return rest
}

// Restart prepares the Scanner for a new text in the same Input.
func (s *Scanner) Restart() {
	s.start, s.end, s.scanned, s.nulEnd, s.inQuotes, s.EOF = 0, 0, 0, 0, false, false
	s.Pos, s.Line = 0, 0
}

// SkipLine skips the rest of a line that began before the Input.
func (s *Scanner) SkipLine(ctx context.Context) error {
	for !s.SkipRest() {
		if err := s.Fill(ctx); err != nil && err != io.EOF {
			return err
		}
	}
	return nil
}
