package text

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// errHalfCharacter is the error for UTF-16 that ends within a character.
var errHalfCharacter = errors.New("the UTF-16 text ends within a character, so the file is cut off; put the whole " +
	"file in its place")

// utf16Text converts UTF-16 with a byte order mark to UTF-8. Spreadsheets save "Unicode text" in
// UTF-16.
type utf16Text struct {
	r      *bufio.Reader
	order  binary.ByteOrder // nil before the byte order mark was read
	unread []byte           // converted text for the next reads, in buf
	buf    [4 << 10]byte
}

func (t *utf16Text) Read(p []byte) (int, error) {
	if t.order == nil {
		var mark [2]byte
		if _, err := io.ReadFull(t.r, mark[:]); err != nil {
			return 0, err
		}
		t.order = binary.LittleEndian
		if mark[0] == 0xfe {
			t.order = binary.BigEndian
		}
	}

	if len(t.unread) == 0 {
		if err := t.convert(); err != nil {
			return 0, err
		}
	}
	n := copy(p, t.unread)
	t.unread = t.unread[n:]
	return n, nil
}

// convert converts the buffered characters, and at least one.
func (t *utf16Text) convert() error {
	t.unread = t.buf[:0]
	for len(t.unread) == 0 || t.r.Buffered() >= 4 && len(t.unread)+utf8.UTFMax <= len(t.buf) {
		unit, err := t.peekUnit(0)
		if err != nil {
			return err
		}

		r := rune(unit)
		if utf16.IsSurrogate(r) {
			if next, err := t.peekUnit(2); err == nil && utf16.DecodeRune(r, rune(next)) != utf8.RuneError {
				r = utf16.DecodeRune(r, rune(next))
				t.r.Discard(2)
			}
		}
		t.r.Discard(2)
		t.unread = appendRune(t.unread, r)
	}
	return nil
}

// peekUnit returns the code unit of two bytes at an offset from the next byte, without consuming
// it.
func (t *utf16Text) peekUnit(at int) (uint16, error) {
	head, err := t.r.Peek(at + 2)
	if len(head) == at+2 {
		return t.order.Uint16(head[at:]), nil
	}
	if errors.Is(err, io.EOF) && len(head) > at {
		err = errHalfCharacter
	}
	return 0, err
}

// appendRune appends like [utf8.AppendRune], but keeps half a surrogate pair as three bytes that
// are not UTF-8. So different strings stay different.
func appendRune(b []byte, r rune) []byte {
	if !utf16.IsSurrogate(r) {
		return utf8.AppendRune(b, r)
	}
	return append(b, 0xe0|byte(r>>12), 0x80|byte(r>>6)&0x3f, 0x80|byte(r)&0x3f)
}
