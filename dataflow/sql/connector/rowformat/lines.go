package rowformat

import (
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Lines decodes the lines of files to records of type T.
type Lines[T any] struct{ codec lines.Codec }

// File returns the format of whole files.
func (l Lines[T]) File() format.File[T] { return format.File[T](lines.Format(l.codec)) }

// Read adds a source that takes the options of [file.ReadFunc].
func (l Lines[T]) Read(g *dataflow.Graph, name, path string, opts ...dataflow.ReadOption[T]) dataflow.Stream[T] {
	replaced := func() func([]byte, *T) error { return nil }
	return file.ReadFunc(g, name, path, replaced, append(opts, func(r *dataflow.Reading[T]) error {
		source, _ := operator.As[lines.CodecUser](r.Source)
		source.UseCodec(l.codec)
		return nil
	})...)
}
