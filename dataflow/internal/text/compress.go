package text

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// ErrCutOff is the error for compressed text whose end is missing.
var ErrCutOff = errors.New("the compressed file is cut off; put the whole file in its place")

// maxWindow limits the memory that the header of a zstd stream can ask for. It suffices for files
// that zstd --long makes.
const maxWindow = 128 << 20

// Decompress returns the text in r, whose bytes have the given format. Closing the text closes c,
// which may be nil. If Decompress fails, c stays open.
func Decompress(r io.Reader, format Format, c io.Closer) (Input, error) {
	s := &stored{r: r}
	if c != nil {
		s.close = []func() error{c.Close}
	}

	switch format {
	case GzipFormat:
		m := &gzipMembers{r: bufio.NewReader(r)}
		if err := m.next(); errors.Is(err, io.EOF) {
			s.r = bytes.NewReader(nil) // an empty file has not even a header
			return s, nil
		} else if err != nil {
			return nil, asCutOff(err)
		}
		s.r = complete{m}
	case UTF16Format:
		s.r = &utf16Text{r: bufio.NewReader(r)}
	case ZstdFormat:
		z, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1),
			zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxWindow))
		if err != nil {
			return nil, err
		}
		s.r = complete{z}
		s.close = append(s.close, func() error { z.Close(); return nil })
	}
	return s, nil
}

// complete reads compressed text and returns ErrCutOff if its end is missing.
type complete struct{ io.Reader }

func (c complete) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	if errors.Is(err, zstd.ErrMagicMismatch) {
		err = ErrTrailing // the file began with a valid frame, or its format would be another one
	}
	return n, asCutOff(err)
}

func asCutOff(err error) error {
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return ErrCutOff
	}
	return err
}

// Compress calls write with a writer that compresses to w, if the format is one of compression.
func Compress(w io.Writer, format Format, write func(io.Writer) error) (err error) {
	var z io.WriteCloser
	switch format {
	case GzipFormat:
		z = gzip.NewWriter(w)
	case ZstdFormat:
		if z, err = zstd.NewWriter(w, zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true)); err != nil {
			return err
		}
	default:
		return write(w)
	}
	return errors.Join(write(z), z.Close())
}
