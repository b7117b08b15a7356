package lines

import (
	"bufio"
	"hash/crc32"
	"io"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// A cutter is the [container.Cutter] of a codec. Its prefixes count bytes, including the header.
type cutter struct{ codec *Codec }

func (c cutter) Extend(p container.Prefix, piece *io.SectionReader) (container.Prefix, error) {
	r := bufio.NewReader(io.NewSectionReader(piece, 0, piece.Size()))
	err := c.codec.copyPiece((*prefixWriter)(&p), r, p.Length == 0)
	return p, err
}

func (cutter) Cut(w io.Writer, file *io.SectionReader, compression text.Format, want container.Prefix) error {
	in, err := openText(file, compression, 0)
	if err != nil {
		return err
	}
	defer in.Close()

	var got container.Prefix
	head := io.LimitReader(inputReader{in}, want.Length)
	if _, err := io.Copy(io.MultiWriter(w, (*prefixWriter)(&got)), head); err != nil {
		return err
	}
	if got != want {
		return container.ErrPrefix
	}
	return nil
}

// A prefixWriter adds bytes to a prefix.
type prefixWriter container.Prefix

func (p *prefixWriter) Write(b []byte) (int, error) {
	p.Length += int64(len(b))
	p.Sum = uint64(crc32.Update(uint32(p.Sum), crc32.IEEETable, b))
	return len(b), nil
}
