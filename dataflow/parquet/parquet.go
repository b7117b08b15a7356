package parquet

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"time"

	"github.com/klauspost/compress/s2"
	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Compression is how the pages of written files are compressed. All of these can be read, and so can Brotli and LZ4.
type Compression int

// The kinds of compression.
const (
	Snappy Compression = iota // the default
	Zstd
	Gzip
	Uncompressed
)

var codecs = []compress.Codec{
	Snappy: fastSnappy{&pq.Snappy}, Zstd: &pq.Zstd, Gzip: &pq.Gzip, Uncompressed: &pq.Uncompressed,
}

// fastSnappy searches as little as the original Snappy does. The library's codec takes half of all time for writing.
type fastSnappy struct{ compress.Codec }

func (fastSnappy) Encode(dst, src []byte) ([]byte, error) { return s2.EncodeSnappy(dst, src), nil }

// An Option is an option of [Format].
type Option func(*options)

type options struct {
	compression Compression
	zone        *time.Location // of local times, or nil
}

// Compress sets the compression of written files.
func Compress(c Compression) Option { return func(o *options) { o.compression = c } }

// Format returns the format of Parquet files whose rows are structs of type T.
func Format[T any](opts ...Option) format.File[T] {
	return format.File[T](container.HandleOf(newFormat(reflect.TypeFor[T](), opts)))
}

// The usual memory of a reader for a column, which is a buffer and a page, and that of a writer, which merges row
// groups.
const (
	columnReadBytes = readBufferBytes + 1<<20
	writeBytes      = 2*mergedGroup + 4*dictionaryBytes
)

func newFormat(record reflect.Type, opts []Option) *container.Format {
	f := &container.Format{Extension: extension, IsBinary: true, Sections: countRowGroups, Describe: describeColumns}
	f.Dynamic = func(written reflect.Type, read []string) *container.Format { return newDynamic(written, read, opts) }
	var o options
	var invalid error
	for _, set := range opts {
		if set == nil {
			invalid = errors.New("an option of the format is nil")
			continue
		}
		set(&o)
	}
	if o.compression < 0 || int(o.compression) >= len(codecs) {
		invalid = fmt.Errorf("option parquet.Compress: unknown compression %d", o.compression)
	}

	read, err := shapeOf(record, unmarshalerType)
	if f.CannotRead = errors.Join(invalid, err); f.CannotRead == nil {
		f.ReadBytes, f.ReadWarnings = int64(read.leaves())*columnReadBytes, read.warnings
		f.Open = func(in *io.SectionReader, at container.Position) (container.Decoder, error) {
			return read.open(in, at, o.zone)
		}
	}
	written, err := shapeOf(record, marshalerType)
	if f.CannotWrite = errors.Join(invalid, err); f.CannotWrite == nil {
		var e *encoder
		e, f.CannotWrite = newEncoder(written, codecs[o.compression])
		f.NewBuffer = func() container.Buffer { return e.newBuffer(e.fields) }
		f.Join, f.WriteBytes, f.WriteWarnings = e.join, writeBytes, written.warnings
		f.Cutter = cutter{codecs[o.compression]}
		for _, field := range written.fields {
			f.Columns = append(f.Columns, field.name)
		}
	}
	return f
}

// Write writes structs to files called path-….parquet, one for each subtask and checkpoint. It is [file.WriteFormat]
// with [Format], and the comment of package file describes how files appear.
func Write[T any](s dataflow.Stream[T], name, path string, opts ...file.WriteOption) {
	file.WriteFormat(s, name, path, Format[T](), opts...)
}

// Read reads the rows of Parquet files into structs. The path is a file, a pattern as for [path/filepath.Match], or a
// directory. Below a directory it leaves out names that begin with a dot or an underscore, such as _SUCCESS. All
// machines that run the flow must see the same files, which must not change.
//
// A row that does not fit T fails the flow, unless [dataflow.OnError] sets another policy.
func Read[T any](g *dataflow.Graph, name, path string, opts ...dataflow.ReadOption[T]) dataflow.Stream[T] {
	f := newFormat(reflect.TypeFor[T](), nil)
	return container.Read(g, name, container.DirectorySource(g, name, path, packageName, f), opts)
}

const packageName, extension = "parquet", ".parquet"

// RowGroups lets different subtasks read the row groups of a file at the same time. Its rows then lose their order. By
// default one subtask reads a whole file.
func RowGroups[T any]() dataflow.ReadOption[T] {
	return container.Option[T](packageName, "RowGroups", container.Cut)
}

// TimeZone sets the zone of local times, which are those of a TIMESTAMP that is not adjusted to UTC; the default is
// UTC. A time that the zone skips or repeats when its clocks change is not a record, see [dataflow.OnError]. The option
// also applies to objects.Read with [Format].
func TimeZone[T any](zone *time.Location) dataflow.ReadOption[T] {
	return func(r *dataflow.Reading[T]) error { return setZone(r.Source, reflect.TypeFor[T](), zone) }
}

func setZone(source any, record reflect.Type, zone *time.Location) error {
	s, ok := operator.As[*container.Source](source)
	if !ok || s.Format.Extension != extension || zone == nil {
		return errors.New("option parquet.TimeZone: want a source of Parquet, and a zone that is not nil")
	}
	if s.Format.CannotRead == nil {
		s.Format = newFormat(record, []Option{func(o *options) { o.zone = zone }})
	}
	return nil
}

// FromPartition calls set for each record with the value of a partition, which is in the path of its file as
// name=value, with Hive's escapes. Tag the field that it sets parquet:"-".
func FromPartition[T any](name string, set func(v *T, value string)) dataflow.ReadOption[T] {
	return container.FromPartition(packageName, name, set)
}

// SkipUnreadable goes on without the rest of a file that is damaged, has other columns, or was changed or removed. It
// logs the file and adds it to the step's counter "unreadable". By default the flow stops.
func SkipUnreadable[T any]() dataflow.ReadOption[T] {
	return container.Option[T](packageName, "SkipUnreadable", container.SkipUnreadable)
}

// AllFiles reads the files of a table whatever its log says. By default the source leaves out files that a streaming
// job of Spark has not committed to _spark_metadata. A table of Hudi gets a warning. One of Delta Lake is refused or,
// if the path is a pattern or a partition, gets a warning, too.
func AllFiles[T any]() dataflow.ReadOption[T] {
	return container.Option[T](packageName, "AllFiles", container.AllFiles)
}
