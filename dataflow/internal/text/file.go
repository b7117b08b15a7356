package text

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"os"
)

// A File reads the text of a file that may be compressed at offsets in the text. To go back in
// compressed text, it decompresses the file from its start again.
type File struct {
	*os.File
	Format  Format
	Context context.Context // ends decompression, which may take long

	decompressed Input // the text from pos on; nil before the first read and after rewind
	pos          int64
}

// ReadAt reads the text at an offset.
func (f *File) ReadAt(b []byte, at int64) (n int, err error) {
	if f.Format == PlainFormat {
		return f.File.ReadAt(b, at)
	}

	switch err = f.seek(at); {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return 0, cmp.Or(f.rewind(), io.EOF) // the text ends before the offset
	case err != nil:
		return 0, errors.Join(err, f.rewind())
	}
	for n < len(b) && err == nil {
		var got int
		got, err = f.decompressed.ReadContext(f.Context, b[n:])
		n += got
		f.pos += int64(got)
	}
	return n, err
}

// Offset returns the offset up to which the text is decompressed.
func (f *File) Offset() int64 { return f.pos }

// seek decompresses the text up to an offset.
func (f *File) seek(at int64) (err error) {
	if at < f.pos {
		err = f.rewind()
	}
	if f.decompressed == nil && err == nil {
		f.decompressed, err = Decompress(io.NewSectionReader(f.File, 0, math.MaxInt64), f.Format, nil)
	}
	if err == nil {
		err = Discard(f.Context, f.decompressed, at-f.pos)
	}
	f.pos = at
	return err
}

func (f *File) rewind() (err error) {
	if f.decompressed != nil {
		err = f.decompressed.Close()
	}
	f.decompressed, f.pos = nil, 0
	return err
}

// Close closes the file.
func (f *File) Close() error { return errors.Join(f.rewind(), f.File.Close()) }
