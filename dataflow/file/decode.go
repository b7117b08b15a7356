package file

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
)

type decoder = lines.Decoder

// A positionFunc is the function of the option [Position].
type positionFunc func(record unsafe.Pointer, file int, offset int64)

// A positioner tells each record of a decoder where the reader has found it.
type positioner struct {
	decoder
	reader *reader
	set    positionFunc
}

func (p *positioner) Decode(line []byte, record unsafe.Pointer) (bool, error) {
	ok, err := p.decoder.Decode(line, record)
	if ok && err == nil {
		p.set(record, p.reader.input.file, p.reader.Scanner.Last.Pos)
	}
	return ok, err
}

// A jsonDecoder decodes one JSON value per line.
type jsonDecoder struct {
	lines.Headless
	*plaintext.JSON
}

func newJSON(record reflect.Type) func(*config) decoder {
	return func(*config) decoder { return &jsonDecoder{JSON: plaintext.NewJSON(record)} }
}

func (d *jsonDecoder) Decode(line []byte, record unsafe.Pointer) (bool, error) {
	return d.DecodeLine(line, record)
}
