package lines

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Delimited returns the format of files in which each record follows its length. They are not compressed: any bytes
// may begin such a file, so a reader could not tell.
func Delimited(c Codec) container.Handle {
	f := c.format(c.appendFrame)
	f.Open, f.IsBinary = c.openFrames, true
	return container.HandleOf(f)
}

func (c *Codec) appendFrame(dst []byte, record unsafe.Pointer) ([]byte, error) {
	b, err := c.Append(dst, record)
	if err != nil {
		return nil, err
	}
	size := len(b) - len(dst)
	if size > maxRecord {
		return nil, errTooLong
	}
	var length [binary.MaxVarintLen64]byte
	return slices.Insert(b, len(dst), binary.AppendUvarint(length[:0], uint64(size))...), nil
}

// A frameDecoder reads records that follow their lengths.
type frameDecoder struct {
	codec *Codec
	in    *bufio.Reader
	data  []byte // of the latest record
	last  int64  // its offset
	at    container.Position
}

func (c *Codec) openFrames(f *io.SectionReader, at container.Position) (container.Decoder, error) {
	rest := io.NewSectionReader(f, at.Byte, f.Size()-at.Byte)
	return &frameDecoder{codec: c, in: bufio.NewReaderSize(rest, text.ReadBytes), at: at}, nil
}

func (d *frameDecoder) Next(record unsafe.Pointer) error {
	d.last = d.at.Byte
	head, err := d.in.Peek(binary.MaxVarintLen32)
	if len(head) == 0 || err != nil && err != io.EOF {
		return err
	}
	size, n := binary.Uvarint(head)
	if n <= 0 || size > maxRecord {
		return fmt.Errorf("%s: the bytes are not the length of a record", d.where())
	}
	d.data = slices.Grow(d.data[:0], int(size))[:size]
	_, _ = d.in.Discard(n) // they are in the buffer
	if _, err := io.ReadFull(d.in, d.data); err != nil {
		return fmt.Errorf("%s: the file ends within the record: %v", d.where(), err)
	}
	if _, err = d.codec.Decode(d.data, record); err != nil {
		err = container.Blame(operator.Errorf("%s: %.120q: %w", d.where(), operator.Private(d.data), err))
		if !container.IsBadRecord(err) {
			return err
		}
	}
	d.at.Byte, d.at.Row = d.at.Byte+int64(n)+int64(size), d.at.Row+1
	return err
}

func (d *frameDecoder) where() string { return fmt.Sprintf("record %d, byte %d", d.at.Row+1, d.last) }

func (d *frameDecoder) Position() container.Position { return d.at }
func (d *frameDecoder) Origin() operator.Origin      { return operator.Origin{Offset: d.last, Raw: d.data} }
func (d *frameDecoder) Reopening() int64             { return 0 }
func (d *frameDecoder) Close() error                 { return nil }
