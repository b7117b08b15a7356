package lines

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A decoder reads lines. Its file has the context, so it passes none.
type decoder struct {
	scanner text.Scanner
	format  text.Format
	decode  func(line []byte, record unsafe.Pointer) (bool, error)
	line    []byte             // the latest one
	at      container.Position // behind it
}

func (c *Codec) openLines(f *io.SectionReader, at container.Position) (container.Decoder, error) {
	format, err := text.SniffFile(f)
	if other, ok := errors.AsType[*text.UnsupportedError](err); ok && !other.Compressed {
		return nil, fmt.Errorf("the file looks like %s and not like text; read it in another format", other.Content)
	} else if err != nil {
		return nil, err
	}

	d := &decoder{format: format, decode: c.Decode, at: at}
	d.scanner = text.Scanner{MaxLine: maxRecord, AllowNUL: true}
	if c.NewCSV != nil {
		csv := c.NewCSV()
		d.decode, d.scanner.Quoted, d.scanner.EndsInQuotes = csv.Decode, true, csv.EndsInQuotes
		if err := d.readHeader(f, csv); err != nil {
			return nil, err
		}
	}
	d.scanner.Pos, d.scanner.Line = d.at.Byte, d.at.Row
	if d.scanner.Input, err = openText(f, format, d.at.Byte); err != nil {
		return nil, err
	}
	return d, nil
}

// maxPreamble is the number of lines, such as a title, that may stand above a header.
const maxPreamble = 10

// remedies changes the advice in errors about headers, which is for the options of package file.
var remedies = strings.NewReplacer(
	"file.Delimiter", "format.Delimiter",
	"read with file.NoHeader", "read with format.Lines(format.CSV[T](), \".csv\")",
	"name its encoding with file.Encoding", "convert it",
)

// readHeader gives the header to a decoder of CSV, and moves behind it.
func (d *decoder) readHeader(f *io.SectionReader, csv *plaintext.CSVDecoder) (err error) {
	head := d.scanner
	if head.Input, err = openText(f, d.format, 0); err != nil {
		return err
	}
	defer head.Input.Close()

	var above []error // why lines are not the header
	for found := false; !found; {
		line, err := head.NextOrWait(context.Background())
		if err == nil {
			found, err = csv.Header(line)
		}
		switch isTitle := errors.Is(err, plaintext.ErrNotHeader); {
		case isTitle && len(above) < maxPreamble:
			above = append(above, err)
		case isTitle, err == io.EOF && len(above) > 0:
			return errors.New(remedies.Replace(above[0].Error()))
		case err == io.EOF:
			found = true // all lines are empty
		case err != nil:
			return fmt.Errorf("read the header: %s", remedies.Replace(err.Error()))
		}
	}
	if d.at.Byte < head.Pos {
		d.at.Byte, d.at.Row = head.Pos, head.Line
	}
	return nil
}

func (d *decoder) Next(record unsafe.Pointer) (err error) {
	for ok := false; !ok; {
		if d.line, err = d.scanner.NextOrWait(context.Background()); errors.Is(err, text.ErrTooLong) {
			return fmt.Errorf("%s: %w, or a quote is left open", d.where(), errTooLong)
		} else if err != nil {
			return err
		}
		if ok, err = d.decode(d.line, record); err != nil {
			if err = d.explain(err); !container.IsBadRecord(err) {
				return err
			}
			ok = true
		}
		d.at.Byte, d.at.Row = d.scanner.Pos, d.scanner.Line
	}
	return err
}

// explain decides whether the error of the latest line concerns others, too.
func (d *decoder) explain(err error) error {
	switch {
	case errors.Is(err, plaintext.ErrOtherHeader):
		return fmt.Errorf("%s is a second header with the columns in another order", d.where())
	case errors.Is(err, plaintext.ErrQuotes) && d.scanner.Line > d.scanner.Last.Line+1:
		return fmt.Errorf("%s: %w; the end of the record is unknown", d.where(), err)
	}
	return blame(d.where(), d.line, err)
}

func (d *decoder) where() string {
	return fmt.Sprintf("line %d, byte %d", d.scanner.Last.Line+1, d.scanner.Last.Pos)
}

func (d *decoder) Position() container.Position { return d.at }
func (d *decoder) Reopening() int64             { return reopening(d.format, d.at.Byte) }
func (d *decoder) Close() error                 { return d.scanner.Input.Close() }

func (d *decoder) Origin() operator.Origin {
	return operator.Origin{Line: d.scanner.Last.Line + 1, Offset: d.scanner.Last.Pos, Raw: d.line}
}
