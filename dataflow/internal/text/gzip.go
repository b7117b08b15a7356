package text

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"github.com/klauspost/compress/gzip"
)

// ErrTrailing is the error for compressed text that other bytes follow. A program may have appended
// text without compressing it.
var ErrTrailing = errors.New("the compressed text is whole, but bytes that are not compressed follow it; " +
	"compress them as well, or cut them off by decompressing the file and compressing it again")

// gzipMembers reads the text of a gzip stream, which has any number of members. Zero bytes after a
// member are padding, as they are for gzip(1).
type gzipMembers struct {
	r *bufio.Reader
	z *gzip.Reader // nil before the first member
}

func (m *gzipMembers) Read(p []byte) (int, error) {
	for {
		n, err := m.z.Read(p)
		if !errors.Is(err, io.EOF) {
			return n, err
		}
		if n > 0 {
			return n, nil // the next read returns the end of the member again
		}
		if err := m.next(); err != nil {
			return 0, err
		}
	}
}

// next moves to the next member. It returns io.EOF after the last one.
func (m *gzipMembers) next() (err error) {
	if m.z == nil {
		if m.z, err = gzip.NewReader(m.r); err == nil {
			m.z.Multistream(false)
		}
		return err
	}
	if err := m.skipPadding(); err != nil {
		return err
	}

	head, err := m.r.Peek(len(gzipMagic))
	if !bytes.HasPrefix(gzipMagic, head) {
		return ErrTrailing
	}
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	} else if err != nil {
		return err
	}
	if err := m.z.Reset(m.r); err != nil {
		return err
	}
	m.z.Multistream(false)
	return nil
}

// skipPadding skips zero bytes. It returns io.EOF if nothing follows them.
func (m *gzipMembers) skipPadding() error {
	for {
		c, err := m.r.ReadByte()
		if err != nil {
			return err
		}
		if c != 0 {
			return m.r.UnreadByte()
		}
	}
}
