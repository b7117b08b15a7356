package file

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"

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
	return func(cfg *config) decoder {
		d := &jsonDecoder{JSON: plaintext.NewJSON(record)}
		if cfg != nil {
			d.Watch = cfg.watch
		}
		return d
	}
}

// jsonInput returns the decoders of a type of record, and adds its warnings to the graph.
func jsonInput(g *dataflow.Graph, name string, record reflect.Type) func(*config) decoder {
	warnOfJSON(g, name, record)
	return newJSON(record)
}

func warnOfJSON(g *dataflow.Graph, name string, record reflect.Type) {
	warn(g, name, plaintext.JSONWarnings(record))
}

// warn adds the warnings of a step to a graph.
func warn(g *dataflow.Graph, name string, warnings []string) {
	for _, text := range warnings {
		if g != nil { // the step reports that
			g.Warn(name, text)
		}
	}
}

func (d *jsonDecoder) Decode(line []byte, record unsafe.Pointer) (bool, error) {
	return d.DecodeLine(line, record)
}
