package text

import (
	"context"
	"errors"
	"io"
	"math"
)

// An Input is text that is read in order.
type Input interface {
	// ReadContext reads like [io.Reader.Read], but returns as soon as some bytes are available, and
	// returns the error of ctx if ctx ends first.
	ReadContext(ctx context.Context, p []byte) (int, error)
	io.Closer
}

// ReadBytes is the size of a read: two full batches of text.
const ReadBytes = 128 << 10

// HeadBytes is the size of a read that wants only the first line of an input.
const HeadBytes = 4 << 10

// stored is an Input that never blocks.
type stored struct {
	r     io.Reader
	close []func() error
}

// Plain returns the text of f from its start. Closing the Input leaves f open.
func Plain(f io.ReaderAt) Input { return &stored{r: io.NewSectionReader(f, 0, math.MaxInt64)} }

func (s *stored) ReadContext(ctx context.Context, p []byte) (int, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	return s.r.Read(p)
}

func (s *stored) Close() (err error) {
	for _, c := range s.close {
		err = errors.Join(err, c())
	}
	return err
}

// Discard skips n bytes of an Input. It returns [io.ErrUnexpectedEOF] if the text is shorter.
func Discard(ctx context.Context, in Input, n int64) error {
	buf := make([]byte, min(n, ReadBytes))
	for n > 0 {
		got, err := in.ReadContext(ctx, buf[:min(n, int64(len(buf)))])
		n -= int64(got)
		if n > 0 && errors.Is(err, io.EOF) {
			return io.ErrUnexpectedEOF
		} else if n > 0 && err != nil {
			return err
		}
	}
	return nil
}

// ReadAt fills b from an offset in f, or with all bytes up to the end of f. Unlike
// [io.ReaderAt.ReadAt] it returns no error at the end.
func ReadAt(f io.ReaderAt, b []byte, at int64) (int, error) {
	n, err := f.ReadAt(b, at)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return n, err
}
