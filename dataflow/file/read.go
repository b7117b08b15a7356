package file

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// ReadLines reads the lines of files, without their ends. The path is a file; a pattern as for
// [path/filepath.Match], whose wildcards do not match a dot at the start of a name; a directory,
// below which all files are read that are not hidden; or "-" for standard input.
func ReadLines(
	g *dataflow.Graph, name, path string, opts ...dataflow.ReadOption[string],
) dataflow.Stream[string] {
	return read(g, name, path, newLines, opts)
}

// ReadCSV reads the records of CSV files (RFC 4180) into structs. A record is one line; see
// [MultiLine]. The first line of each file names its columns, but up to ten lines such as a title
// may stand above it. A field takes the column that its csv tag names, or the column with its own
// name, in any case:
//
//	type Flight struct {
//		Date  time.Time `layout:"2006-01-02T15:04"`
//		Delay int       `csv:"arrival_delay,optional"`
//	}
//
// Fields may be strings, numbers, bools, times, types that implement [encoding.TextUnmarshaler],
// and structs of these, whose columns are called outer.inner. An exported field that would get no
// column is refused when the flow is built, unless it is tagged csv:"-". A name with a comma may
// stand in single quotes, as in csv:"'a,b',optional". Columns without a field are skipped. Unless a
// field is tagged optional, a missing column is an error. If a struct is tagged optional, all its
// columns are. A header must name at least one field, and none twice. Paths are those of
// [ReadLines].
//
// A field whose value may be missing is a pointer, or a type such as sql.NullFloat64 or sql.Null[T].
// An empty column makes it nil or not valid; see [Null]. In other numbers, bools and times an empty
// column is an error, or zero if the field is tagged optional.
//
// ReadCSV accepts files as spreadsheets save them. The header shows the separator of columns, see
// [Delimiter]. Numbers may have groups of digits, see [Decimal]. An integer may have an exponent, as
// in 3.3E+01; from twelve digits on, none may be left out. Rows without content are skipped, unless
// all fields are strings or may be missing; then the log warns of the first one. For other dialects,
// see [LazyQuotes], [NoQuotes], [Comment] and [SkipRepeatedHeaders].
//
// Times without a layout tag are in RFC 3339 or in another layout that has one meaning, such as
// 2006-01-02 15:04 and 02.01.2006. The tag is a layout of package time, or one of unix, unixmilli,
// unixmicro and unixnano for a number since 1970. A T and a space between date and time stand for
// each other. A time without a zone is in UTC; see [TimeZone].
//
// A line that is not a record fails the flow, unless [dataflow.OnError] sets another policy.
func ReadCSV[T any](
	g *dataflow.Graph, name, path string, opts ...dataflow.ReadOption[T],
) dataflow.Stream[T] {
	return read(g, name, path, csvInput(g, name, reflect.TypeFor[T]()), opts)
}

// ReadJSON reads files with one JSON value per line, as encoding/json decodes it. Blank lines are
// skipped. A null is not a record unless T can represent it, as pointers can. Paths are those of
// [ReadLines]. The log warns of fields that none of the first thousand records sets.
//
// A line that is not a record fails the flow, unless [dataflow.OnError] sets another policy.
func ReadJSON[T any](
	g *dataflow.Graph, name, path string, opts ...dataflow.ReadOption[T],
) dataflow.Stream[T] {
	return read(g, name, path, jsonInput(g, name, reflect.TypeFor[T]()), opts)
}

// TryReadCSV is [ReadCSV] with a second stream of the lines that are not records. It is short for
// the option [dataflow.OnError] with [dataflow.To]. A bad header always fails the flow.
func TryReadCSV[T any](
	g *dataflow.Graph, name, path string, opts ...dataflow.ReadOption[T],
) (good dataflow.Stream[T], bad dataflow.Stream[dataflow.DeadLetter]) {
	opts = append(opts, dataflow.OnError[T](dataflow.To(&bad)))
	good = ReadCSV(g, name, path, opts...)
	return good, bad
}

// TryReadJSON is [ReadJSON] with a second stream of the lines that are not records. It is short for
// the option [dataflow.OnError] with [dataflow.To].
func TryReadJSON[T any](
	g *dataflow.Graph, name, path string, opts ...dataflow.ReadOption[T],
) (good dataflow.Stream[T], bad dataflow.Stream[dataflow.DeadLetter]) {
	opts = append(opts, dataflow.OnError[T](dataflow.To(&bad)))
	good = ReadJSON(g, name, path, opts...)
	return good, bad
}

// read adds a source whose decoders were made for T.
func read[T any](
	g *dataflow.Graph, name, path string, decode func(*config) decoder,
	opts []dataflow.ReadOption[T],
) dataflow.Stream[T] {
	src := newSource(g.Path(path), decode, adderOf[T]())
	stream := dataflow.Read(g, name, newTypedSource[T](src), opts...)
	src.reportInvalid(g, name)
	src.watchFields(reflect.TypeFor[T]())
	return stream
}

// watchFields makes a source of JSON warn of fields that its input never sets. Other decoders ignore the watch.
func (s *source) watchFields(record reflect.Type) {
	s.cfg.watch = plaintext.NewWatch(record)
	s.cfg.watch.IsOnlySetter = s.cfg.setPosition == nil
}

// reportInvalid adds an error to the graph if options contradict each other.
func (s *source) reportInvalid(g *dataflow.Graph, name string) {
	if err := s.validate(); err != nil {
		g.Fail(name, err)
	}
}

func (s *source) validate() error {
	switch {
	case s.path == "":
		return errors.New("the path to read is empty")
	case s.cfg.follow && s.path == standard:
		return errors.New("standard input is always read as it grows; leave out " + remedy.Say("file.Follow"))
	case s.cfg.follow && s.cfg.setPosition != nil:
		return errors.New("option file.Position: followed files have no numbers, " +
			"because new files may appear between them")
	case s.cfg.follow && s.cfg.compression > Plain:
		return errors.New("compressed files cannot be followed")
	case s.cfg.csvOption != "" && csvOf(s.newDecoder(&s.cfg)) == nil:
		return fmt.Errorf("option file.%s applies only to CSV", s.cfg.csvOption)
	}
	return nil
}

// csvInput returns the decoders of a type of record. If the type has no columns, it adds an error to
// the graph.
func csvInput(g *dataflow.Graph, name string, record reflect.Type) func(*config) decoder {
	columns, err := plaintext.ColumnsToRead(record)
	if err != nil {
		g.Fail(name, err)
	}
	warn(g, name, plaintext.CSVWarnings(record))
	return newCSV(record, columns)
}

// chunkBytes is the size of the memory that several lines share. It is so large that allocations
// cost little per line, and so small that a line which is kept for long does not keep much other
// text in memory.
const chunkBytes = 8 << 10

// A lineDecoder copies lines into shared chunks.
type lineDecoder struct {
	lines.Headless
	chunk strings.Builder
}

func newLines(*config) decoder { return &lineDecoder{} }

func (d *lineDecoder) Decode(line []byte, record unsafe.Pointer) (bool, error) {
	v := (*string)(record)
	if len(line) > chunkBytes/8 {
		*v = string(line)
		return true, nil
	}
	at := d.chunk.Len()
	if at+len(line) > d.chunk.Cap() {
		// Chunks are small at first, because there may be thousands of files with one line.
		next := min(2*d.chunk.Cap(), chunkBytes)
		d.chunk = strings.Builder{}
		d.chunk.Grow(max(next, len(line)))
		at = 0
	}

	d.chunk.Write(line)
	*v = d.chunk.String()[at:]
	return true, nil
}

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
