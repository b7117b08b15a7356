package file

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A WriteOption is an option of a sink of this package, such as [Compress], or of any step, such as
// [dataflow.Parallelism].
type WriteOption interface{ Adjust(*plan.Step) }

type sinkOption func(*sinkConfig)

// Adjust does nothing, because the option is for the sink and not for the step.
func (sinkOption) Adjust(*plan.Step) {}

type sinkConfig struct {
	compression Compression
	openFiles   int
	local       bool
	rolling     *rolling // nil if each checkpoint finishes its files
	csv         plaintext.CSV
	csvOption   string // name of an option that is an error for other formats; empty if none is set
}

// Compress compresses the files. Their names then end in .gz or .zst as well.
func Compress(c Compression) WriteOption {
	return sinkOption(func(cfg *sinkConfig) { cfg.compression = c })
}

// OpenFiles sets how many files a subtask of a sink with partitions keeps open; the default is 16.
// Each has a buffer of 64 KiB, and the memory of a compressor if files are compressed. If there are more
// partitions, the file that was not written to for longest is closed, and opened again for its next
// record. If records arrive in the order of their partitions, few open files are enough. Under a
// memory goal the sink may keep fewer open.
func OpenFiles(n int) WriteOption {
	return sinkOption(func(cfg *sinkConfig) { cfg.openFiles = n })
}

// Local makes each machine write its own files at the path. By default all machines that a flow
// runs on must see the same directory. See the package comment.
func Local() WriteOption { return sinkOption(func(cfg *sinkConfig) { cfg.local = true }) }

// EscapeFormulas is for CSV files that people open in spreadsheets. These run a column as a formula if it begins with
// =, +, - or @, even in quotes, so a string from untrusted input could compute or fetch something. The option writes an
// apostrophe before such strings, which keeps them text. Programs that read the files see the apostrophe, so it is not
// the default. Numbers are not changed.
func EscapeFormulas() WriteOption {
	return sinkOption(func(cfg *sinkConfig) { cfg.csv.EscapeFormulas, cfg.csvOption = true, "EscapeFormulas" })
}

// NullAs sets the string that [WriteCSV] writes for a missing value, such as `\N`; the default is an empty column. A
// string that is equal to it gets quotes. See [Null] for reading.
func NullAs(text string) WriteOption {
	return sinkOption(func(cfg *sinkConfig) { cfg.csv.Nulls, cfg.csvOption = []string{text}, "NullAs" })
}

// InZone makes [WriteCSV] write times as the clocks of a zone show them. By default a time keeps its own zone if its
// layout has one, and is written in UTC otherwise. A layout without a time of day always writes the value's own date.
// See [TimeZone] for reading.
func InZone(zone *time.Location) WriteOption {
	return sinkOption(func(cfg *sinkConfig) { cfg.csv.Zones, cfg.csvOption = []*time.Location{zone}, "InZone" })
}

// WriteLines writes one text per line to files called path-….txt, or to standard output if path is
// "-". A string that contains a line end is refused, see [dataflow.OnRefused]. The package comment
// describes how files appear.
func WriteLines(s dataflow.Stream[string], name, path string, opts ...WriteOption) {
	write(s, name, newSink(name, s.Graph().Path(path), ".txt", newLineEncoder), opts)
}

// WriteJSON writes one JSON value per line to files called path-….jsonl, or to standard output if
// path is "-". It encodes like encoding/json, but does not escape HTML. A record that JSON cannot
// contain, such as one with NaN or with a string that is not UTF-8, is refused; see
// [dataflow.OnRefused]. The package comment describes how files appear.
func WriteJSON[T any](s dataflow.Stream[T], name, path string, opts ...WriteOption) {
	warnOfJSON(s.Graph(), name, reflect.TypeFor[T]())
	write(s, name, newJSONSink(name, s.Graph().Path(path), reflect.TypeFor[T]()), opts)
}

func newJSONSink(name, path string, record reflect.Type) *sink {
	s := newSink(name, path, ".jsonl", newJSONEncoder(record))
	s.invalid = errors.Join(s.invalid, plaintext.CheckJSON(record))
	return s
}

// WriteJSONTo is [WriteJSON] with a directory for each partition. The function partition returns
// the directory of a record below dir, such as dt=2015-07-15/hm=00-00. The files there are called
// name-….jsonl, after the step.
//
// The directory may have several elements, and may be empty for dir itself. It is always below dir
// and visible, because other names are escaped as in URLs. Within one checkpoint each subtask may
// write to 4096 different directories. See [OpenFiles].
func WriteJSONTo[T any](
	s dataflow.Stream[T], name, dir string, partition func(T) string, opts ...WriteOption,
) {
	var of func(v any) string
	if partition != nil {
		of = func(v any) string { return partition(*v.(*T)) }
	}
	write(s, name, newPartitionedSink(s.Graph(), name, dir, reflect.TypeFor[T](), of), opts)
}

func newPartitionedSink(
	g *dataflow.Graph, name, dir string, record reflect.Type, partition func(v any) string,
) *sink {
	s := newSink(name, filepath.Clean(g.Path(dir))+"/", ".jsonl", newJSONEncoder(record))
	s.invalid, s.columns = plaintext.CheckJSON(record), plaintext.MemberNames(record)
	s.setPartition(name, dir, partition)
	warnOfJSON(g, name, record)
	return s
}

// setPartition makes the sink write to directories below dir.
func (s *sink) setPartition(name, dir string, partition func(v any) string) {
	s.partition = partition
	switch {
	case dir == "" || dir == standard:
		s.invalid = fmt.Errorf("%q is not a directory to write partitions to", dir)
	case strings.Contains(name, "/") || strings.HasPrefix(name, "."):
		s.invalid = errors.New("file names begin with the step's name, which must not contain a " +
			"slash or begin with a dot")
	case partition == nil:
		s.invalid = errors.New("the function that names partitions is nil")
	}
}

// WriteCSV writes structs as CSV records to files called path-….csv, or to standard output if path
// is "-". Each file begins with the names of the columns. The columns are those that [ReadCSV]
// reads; other types of fields implement [encoding.TextMarshaler]. Times are written as RFC 3339,
// or as the layout tag of their field says; see [InZone]. A missing value is an empty column; see
// [NullAs]. A record that cannot be encoded, such as one with NaN, is refused; see
// [dataflow.OnRefused]. For files that are opened in spreadsheets, use [EscapeFormulas]. The package
// comment describes how files appear.
func WriteCSV[T any](s dataflow.Stream[T], name, path string, opts ...WriteOption) {
	warn(s.Graph(), name, plaintext.CSVWarnings(reflect.TypeFor[T]()))
	write(s, name, newCSVSink(name, s.Graph().Path(path), reflect.TypeFor[T]()), opts)
}

func newCSVSink(name, path string, record reflect.Type) *sink {
	columns, err := plaintext.ColumnsToWrite(record)
	s := newSink(name, path, ".csv", newCSVEncoder(columns))
	s.invalid = errors.Join(s.invalid, err)
	return s
}

// write adds a sink whose encoders were made for T.
func write[T any](s dataflow.Stream[T], name string, sink *sink, opts []WriteOption) {
	dataflow.Write(s, name, newTypedSink[T](sink), sink.configure(opts)...)
	if sink.invalid != nil {
		s.Graph().Fail(name, sink.invalid)
	}
}

// configure applies and checks the options of the sink, and returns those of its step.
func (s *sink) configure(opts []WriteOption) []dataflow.Option {
	var others []dataflow.Option
	for _, o := range opts {
		switch o := o.(type) {
		case nil:
			s.invalid = errors.Join(s.invalid, errors.New("an option is nil"))
		case dataflow.Option:
			others = append(others, o)
		case sinkOption:
			o(&s.cfg)
		case partitionOption:
			s.invalid = errors.Join(s.invalid, fmt.Errorf("option %v applies only to file.WriteFormat", o))
		default:
			s.invalid = errors.Join(s.invalid, fmt.Errorf("option %T is not for files", o))
		}
	}

	s.invalid = errors.Join(s.invalid, s.checkCSVOptions(), s.checkFormat(), s.checkRolling())
	if s.cfg.compression < ByContent || s.cfg.compression > Zstd {
		s.invalid = errors.Join(s.invalid,
			fmt.Errorf("unknown compression %d", s.cfg.compression))
	}
	if n := s.cfg.openFiles; s.stdout == nil && (n < 1 || n > maxParts) {
		s.invalid = errors.Join(s.invalid, fmt.Errorf("option file.OpenFiles: %d is not "+
			"between 1 and %d", n, maxParts))
	}

	if s.stdout == nil && s.invalid == nil {
		s.invalid = errors.Join(s.checkPendingLength(operator.Place{}),
			s.checkLength(filepath.Base(s.temporaryOwnerPath(owner{State: sampleStateID}))))
	}
	var step plan.Step
	for _, o := range others {
		o.Adjust(&step)
	}

	s.setAliases(step.Aliases)
	return others
}

func (s *sink) checkCSVOptions() error {
	if s.cfg.csvOption != "" && s.ext != ".csv" {
		return fmt.Errorf("option file.%s applies only to file.WriteCSV", s.cfg.csvOption)
	}
	if err := plaintext.CheckZones(s.cfg.csv.Zones); err != nil {
		return fmt.Errorf("option file.InZone: %w", err)
	}
	for _, null := range s.cfg.csv.Nulls {
		if err := plaintext.CheckNull(null, ','); err != nil {
			return fmt.Errorf("option file.NullAs: %w", err)
		}
	}
	return nil
}
