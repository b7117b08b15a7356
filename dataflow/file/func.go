package file

import (
	"bytes"
	"errors"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/lines"
)

// ReadFunc reads files with one record per line in a format of the caller. For every split that it
// opens, it calls decoder once, at the first line. The function that decoder returns sets *v, which
// is zero, to the record in a line without its end. One goroutine calls the function, which must not
// keep the line. Blank lines are skipped. Paths are those of [ReadLines].
//
// If the function returns an error, the flow fails, and its error names the place of the line.
func ReadFunc[T any](
	g *dataflow.Graph, name, path string, decoder func() func(line []byte, v *T) error,
	opts ...dataflow.ReadOption[T],
) dataflow.Stream[T] {
	if decoder == nil {
		g.Fail(name, errors.New("the decoder is nil"))
	}
	return read(g, name, path, newFunc(decoder), opts)
}

// A funcDecoder decodes one record per line with a function of the caller.
type funcDecoder struct {
	lines.Headless
	decode func(line []byte, record unsafe.Pointer) error
}

func newFunc[T any](prepare func() func([]byte, *T) error) func(*config) decoder {
	return func(*config) decoder {
		var f func([]byte, *T) error // made at the first line, because the source also makes decoders to inspect them
		return &funcDecoder{decode: func(line []byte, record unsafe.Pointer) error {
			if f == nil {
				f = prepare()
			}
			return f(line, (*T)(record))
		}}
	}
}

func (d *funcDecoder) Decode(line []byte, record unsafe.Pointer) (bool, error) {
	if len(bytes.TrimSpace(line)) == 0 {
		return false, nil
	}
	err := d.decode(line, record)
	return err == nil, err
}
