package lines

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// A fileDecoder is the [container.Decoder] of a Reader, and its Intake for one line. Its file has the context, so it
// passes none.
type fileDecoder struct {
	Reader
	format text.Format
	at     container.Position // behind the latest record

	record  unsafe.Pointer // of the current call of Next
	isFull  bool           // record or refused is set
	refused error
}

// A funcDecoder is the Decoder of a [Codec].
type funcDecoder struct {
	Headless
	decode func(data []byte, record unsafe.Pointer) (bool, error)
}

func (d *funcDecoder) Decode(line []byte, record unsafe.Pointer) (bool, error) {
	return d.decode(line, record)
}

// sniff returns how a file stores its text.
func sniff(f *io.SectionReader) (text.Format, error) {
	format, err := text.SniffFile(f)
	if other, ok := errors.AsType[*text.UnsupportedError](err); ok && !other.Compressed {
		return 0, fmt.Errorf("the file looks like %s and not like text; read it in another format", other.Content)
	}
	return format, err
}

func (c *Codec) openLines(f *io.SectionReader, at container.Position) (container.Decoder, error) {
	format, err := sniff(f)
	if err != nil {
		return nil, err
	}

	d := &fileDecoder{format: format, at: at}
	d.Reader = Reader{
		Scanner: text.Scanner{MaxLine: maxRecord, Pos: at.Byte, Line: at.Row}, End: math.MaxInt64,
		FromStart: func() (text.Input, error) { return openText(f, format, 0) },
		Decoder:   &funcDecoder{decode: c.Decode}, Add: Adder{Line: addOne}, MeasureRow: d.measureRow,
		Caller: plaintext.Format,
	}
	if c.NewCSV != nil {
		d.CSV, d.Scanner.Ends = c.NewCSV(), text.Undecided
	}
	if c.NewDecoder != nil {
		d.Decoder = c.NewDecoder()
	} else if c.Decode == nil {
		d.Decoder, d.Scanner.Quoted, d.Scanner.EndsInQuotes = d.CSV, true, d.CSV.EndsInQuotes
	}
	if err := d.Start(context.Background(), false, true); err != nil {
		return nil, err
	}
	if d.Scanner.Input, err = openText(f, format, at.Byte); err != nil {
		return nil, err
	}
	return d, nil
}

// OnEmptyRow sets the function that Next calls for a record from an empty row of CSV.
func (d *fileDecoder) OnEmptyRow(report func()) {
	if d.CSV == nil {
		return
	}
	d.CSV.OnEmptyRow = report
	if rows, ok := d.Decoder.(*funcDecoder); ok { // its function has CSV decoders that belong to no file
		decode := rows.decode
		rows.decode = func(line []byte, record unsafe.Pointer) (bool, error) {
			ok, err := decode(line, record)
			if ok && err == nil && d.CSV.IsEmptyRow(line) {
				report()
			}
			return ok, err
		}
	}
}

func (d *fileDecoder) Next(record unsafe.Pointer) error {
	d.record, d.isFull, d.refused = record, false, nil
	for !d.isFull {
		_, err := d.Read(context.Background(), d, math.MaxInt)
		if err == ErrDrained && d.Scanner.EOF {
			return d.AtEnd()
		} else if err == ErrDrained {
			err = d.fill()
		}
		if err != nil {
			return err
		}
	}
	var err error
	if d.refused != nil {
		if err = container.Blame(d.refused); !container.IsBadRecord(err) {
			return err
		}
	}
	d.at.Byte, d.at.Row = d.Scanner.Pos, d.Scanner.Line
	return err
}

func addOne(in Intake, decoder Decoder, line []byte) (_ bool, err error) {
	d := in.(*fileDecoder)
	d.isFull, err = decoder.Decode(line, d.record)
	return d.isFull, err
}

func (d *fileDecoder) Full() bool       { return d.isFull }
func (d *fileDecoder) Refuse(err error) { d.isFull, d.refused = true, err }

func (d *fileDecoder) fill() error {
	if err := d.Scanner.Fill(context.Background()); err != io.EOF {
		return err
	}
	return nil
}

func (d *fileDecoder) measureRow(_ context.Context, isOpen bool) (int, error) {
	return d.Scanner.MeasureRow(isOpen, d.CSV.ScanQuotes, d.fill)
}

// Reopening returns the bytes that must be decompressed again.
func (d *fileDecoder) Reopening() int64 {
	if d.format == text.PlainFormat {
		return 0
	}
	return d.at.Byte
}

func (d *fileDecoder) Position() container.Position { return d.at }
func (d *fileDecoder) Close() error                 { return d.Scanner.Input.Close() }
