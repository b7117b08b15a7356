package file

import (
	"context"
	"fmt"
	"io"
	"math"
	"os"

	"github.com/flyball-stream/flyball/dataflow/file/internal/follow"
	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// An input is an open piece.
type input struct {
	path string
	file int // number of the file in the order of names, from 0
	text text.Input
	at   split.Position // where text begins
	from int64          // where the piece begins; lines are counted from there
	to   int64          // lines that begin here or later belong to another piece

	tail         *follow.Tail // text, if the file is followed
	isCompressed bool         // to resume, the text is decompressed from its start
	hasGrown     bool         // the file is longer than when it was listed

	bytes io.ReaderAt // the file, unless it is followed or standard input

	// fromStart returns the text of the whole file. The text field stays open beside it.
	fromStart func() (text.Input, error)
}

// A listedFile is a file that had a size when it was listed. An end before that is an error, and not the end of the
// text.
type listedFile struct {
	file *os.File
	size int64
}

func (f listedFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.file.ReadAt(b, at)
	if err == io.EOF && at+int64(n) < f.size {
		err = fmt.Errorf("the file has shrunk from %d bytes while it was read; restore it, or start over with "+
			"another state directory", f.size)
	}
	return n, err
}

// openPiece opens a piece of f at a position, or at its start unless resumed.
func openPiece(
	ctx context.Context, f *os.File, p split.Piece, at split.Position, resumed bool,
) (in *input, err error) {
	if err := p.Identity.Verify(f, p.Path); err != nil {
		return nil, err
	}
	in = &input{
		path: p.Path, file: p.Number - 1, at: at, from: p.From, to: p.To,
		isCompressed: p.Format != text.PlainFormat, bytes: listedFile{f, p.Identity.Size},
	}
	in.at.Identity = p.Identity
	if info, err := f.Stat(); err == nil {
		in.hasGrown = info.Size() > p.Identity.Size
	}
	in.fromStart = func() (text.Input, error) {
		return text.Decompress(io.NewSectionReader(in.bytes, 0, p.Identity.Size), p.Format, nil)
	}
	if p.To >= p.Identity.Size {
		in.to = math.MaxInt64
	}
	if !resumed {
		// The line with the byte before the piece belongs to the previous piece. The reader skips
		// the rest of it.
		in.at.Pos = max(p.From-1, 0)
	}

	start, skip := in.at.Pos, int64(0)
	if in.isCompressed {
		start, skip = 0, in.at.Pos
	}
	in.text, err = text.Decompress(io.NewSectionReader(in.bytes, start, max(p.Identity.Size-start, 0)), p.Format, f)
	if err == nil {
		err = text.Discard(ctx, in.text, skip)
	}
	if err != nil {
		err = fmt.Errorf("read %q: %w", p.Path, err)
	}
	return in, err
}

// openFollowed opens a piece of a followed file at a position, or at its start unless resumed.
func (s *source) openFollowed(
	ctx context.Context, id string, p split.Piece, at split.Position, resumed bool,
) (*input, error) {
	if !resumed {
		at.Pos = p.From
	}
	tail, err := s.followed().Open(ctx, id, p, at)
	if err != nil {
		return nil, err
	}
	return &input{
		path: p.Path, text: tail, at: at, from: p.From, to: math.MaxInt64, tail: tail, fromStart: tail.FromStart,
	}, nil
}
