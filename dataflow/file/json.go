package file

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
)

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
