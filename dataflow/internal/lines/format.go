package lines

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Codec encodes and decodes single records. See [container.Format] for the first fields.
type Codec struct {
	Extension               string
	Start                   func(context.Context, operator.Site) error
	Checker                 operator.Checker
	CannotWrite, CannotRead error
	Columns                 []string

	Header      []byte // the first line of written files, without its end; nil for none
	Append      func(dst []byte, record unsafe.Pointer) ([]byte, error)
	ChecksLines bool // Append may return several lines
	// Decode returns false if the bytes have no record, as a blank line does.
	Decode func(data []byte, record unsafe.Pointer) (bool, error)
	// NewCSV is set for CSV. Without Decode, its result decodes the rows, which may then have several lines.
	NewCSV func() *plaintext.CSVDecoder
	// NewDecoder, if not nil, returns the decoder of one file, in place of Decode.
	NewDecoder func() Decoder
}

// A CodecUser is a source of package file, which can follow files of lines.
type CodecUser interface {
	// UseCodec replaces the decoders by those of NewCSV or NewDecoder, which must be for the same type of records.
	UseCodec(Codec)
}

// maxRecord is the size of the largest record, in bytes. Writers refuse what readers would.
const maxRecord = 16 << 20

var errTooLong = fmt.Errorf("the record has more than %d bytes", maxRecord)

// Format returns the format of files with one record in each line.
func Format(c Codec) container.Handle {
	f := c.format(c.appendLine)
	f.Open = c.openLines
	return container.HandleOf(f)
}

func (c *Codec) format(add func([]byte, unsafe.Pointer) ([]byte, error)) *container.Format {
	const gzipBytes = 96 << 10
	return &container.Format{
		Extension: c.Extension, Start: c.Start, Checker: c.Checker,
		CannotWrite: c.CannotWrite, CannotRead: c.CannotRead, Append: add, Header: c.Header,
		NewBuffer: func() container.Buffer { return &buffer{header: c.Header, add: add} },
		Join:      c.join, Cutter: cutter{c}, ReadBytes: text.ReadBytes + gzipBytes, Columns: c.Columns,
	}
}

func (c *Codec) appendLine(dst []byte, record unsafe.Pointer) ([]byte, error) {
	b, err := c.Append(dst, record)
	if err != nil {
		return nil, err
	}
	switch line := b[len(dst):]; {
	case len(line) > maxRecord:
		return nil, errTooLong
	case c.ChecksLines && (bytes.IndexByte(line, '\n') >= 0 || bytes.HasSuffix(line, []byte{'\r'})):
		return nil, errors.New("the record contains a line end; write it with format.JSONLines or format.Delimited")
	}
	return append(b, '\n'), nil
}

// A buffer has encoded records.
type buffer struct {
	header  []byte
	add     func([]byte, unsafe.Pointer) ([]byte, error)
	records []byte
}

func (b *buffer) Add(record unsafe.Pointer) error {
	records, err := b.add(b.records, record)
	if err == nil {
		b.records = records
	}
	return err
}

func (b *buffer) Size() int { return int(unsafe.Sizeof(*b)) + len(b.records) }

func (b *buffer) WritePiece(w io.Writer) (err error) {
	if b.header != nil {
		_, err = fmt.Fprintf(w, "%s\n", b.header)
	}
	if err == nil {
		_, err = w.Write(b.records)
	}
	b.records = b.records[:0]
	return err
}

// join keeps the header of the first piece, which may differ from c.Header.
func (c *Codec) join(w io.Writer, pieces []*io.SectionReader) error {
	r := bufio.NewReaderSize(nil, 32<<10)
	for i, piece := range pieces {
		r.Reset(io.NewSectionReader(piece, 0, piece.Size()))
		if err := c.copyPiece(w, r, i == 0); err != nil {
			return err
		}
	}
	return nil
}

// copyPiece writes the bytes that a piece adds to a file.
func (c *Codec) copyPiece(w io.Writer, piece *bufio.Reader, isFirst bool) error {
	if !isFirst && c.Header != nil {
		if _, err := piece.ReadBytes('\n'); err != nil {
			return fmt.Errorf("read the header of a piece: %w", err)
		}
	}
	_, err := piece.WriteTo(w)
	return err
}

// openText returns the decompressed content of a file from an offset in it.
func openText(f *io.SectionReader, format text.Format, at int64) (text.Input, error) {
	if format == text.PlainFormat {
		return text.Decompress(io.NewSectionReader(f, at, f.Size()-at), format, nil)
	}
	in, err := text.Decompress(io.NewSectionReader(f, 0, f.Size()), format, nil)
	if err != nil {
		return nil, err
	}
	if err := text.Discard(context.Background(), in, at); err != nil {
		return nil, errors.Join(err, in.Close())
	}
	return in, nil
}
