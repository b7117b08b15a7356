package file

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// ReadFormat reads files in a format, such as those that [WriteFormat] has written. The path is a file, a pattern as
// for [path/filepath.Match], or a directory. Below a directory it leaves out names that begin with a dot or an
// underscore, such as _SUCCESS, but not the directories of [Partition]. Text may be compressed with gzip or zstd.
//
// It reads the files that are there when the flow first starts. They must not change, and all machines that run the
// flow must see them. Its options in this package are [FromPartition], [SkipUnreadable] and [AllFiles]; those for CSV
// belong to the format. A record that cannot be decoded fails the flow, unless [dataflow.OnError] sets another policy.
func ReadFormat[T any](
	g *dataflow.Graph, name, path string, f format.File[T], opts ...dataflow.ReadOption[T],
) dataflow.Stream[T] {
	src := container.DirectorySource(g, name, path, packageName, container.Handle(f).Format())
	return container.Read(g, name, src, opts)
}

const packageName = "file"

// FromPartition makes [ReadFormat] call set for each record with the value of a partition, which is in the path of its
// file as name=value. It undoes the escapes of [PartitionBy].
func FromPartition[T any](name string, set func(v *T, value string)) dataflow.ReadOption[T] {
	return formatOption("FromPartition", container.FromPartition(packageName, name, set))
}

// SkipUnreadable makes [ReadFormat] go on without the rest of a file that is damaged, has other columns, or was changed
// or removed. It logs the file and adds it to the step's counter "unreadable". By default the flow stops.
func SkipUnreadable[T any]() dataflow.ReadOption[T] {
	return formatOption("SkipUnreadable", container.Option[T](packageName, "SkipUnreadable", container.SkipUnreadable))
}

// AllFiles makes [ReadFormat] read the files of a table whatever its log says. By default it leaves out files that a
// streaming job of Spark has not committed to _spark_metadata, refuses a table of Delta Lake, and warns of one of Hudi.
func AllFiles[T any]() dataflow.ReadOption[T] {
	return formatOption("AllFiles", container.Option[T](packageName, "AllFiles", container.AllFiles))
}

// formatOption returns an option that is an error for the other sources of this package.
func formatOption[T any](name string, o dataflow.ReadOption[T]) dataflow.ReadOption[T] {
	return func(r *dataflow.Reading[T]) error {
		if _, ok := operator.As[*source](r.Source); ok {
			return fmt.Errorf("option file.%s applies only to file.ReadFormat", name)
		}
		return o(r)
	}
}

// WriteFormat writes records to files in a format such as Parquet, called path-… and the format's extension. A record
// that the format cannot encode is refused; see [dataflow.OnRefused]. The package comment describes how files appear.
func WriteFormat[T any](s dataflow.Stream[T], name, path string, f format.File[T], opts ...WriteOption) {
	sink, opts := newFormatSink(name, s.Graph().Path(path), container.Handle(f), reflect.TypeFor[T](), opts)
	write(s, name, sink, opts)
	sink.warnOfHiding(s.Graph())
	warn(s.Graph(), name, sink.format.WriteWarnings)
}

// Partition makes [WriteFormat] write a directory for each partition below its path, as [WriteJSONTo] does. Each
// subtask writes one file for each partition and checkpoint, and its memory does not depend on their number. For
// directories called name=value, use [PartitionBy].
//
// In Parquet and other binary formats, an underscore at the start of a directory becomes %5F, because their readers
// would leave it out.
func Partition[T any](partition func(T) string) WriteOption {
	o := partitionOption{record: reflect.TypeFor[T]()}
	if partition != nil {
		o.of = func(v any) string { return partition(*v.(*T)) }
	}
	return o
}

// PartitionBy makes [WriteFormat] write directories called name=value, as Hive does. Characters such as / and = are
// escaped, and an empty value is __HIVE_DEFAULT_PARTITION__. Each further option adds a level. In all else it is like
// [Partition].
//
// Readers take the name for a column, so a format that has one with that name gets a warning.
func PartitionBy[T any](name string, value func(T) string) WriteOption {
	o := Partition(value).(partitionOption)
	o.isLevel, o.name = true, name
	return o
}

type partitionOption struct {
	isLevel bool // the option is PartitionBy
	name    string
	record  reflect.Type
	of      func(v any) string
}

// Adjust does nothing, because the option is for the sink and not for the step.
func (partitionOption) Adjust(*plan.Step) {}

func (p partitionOption) String() string {
	if p.isLevel {
		return "file.PartitionBy"
	}
	return "file.Partition"
}

// newFormatSink also returns the options that it has not applied.
func newFormatSink(
	name, path string, h container.Handle, record reflect.Type, opts []WriteOption,
) (s *sink, others []WriteOption) {
	s = newSink(name, path, h.Format().Extension, nil)
	var partitions []partitionOption
	for _, o := range opts {
		if p, ok := o.(partitionOption); ok {
			partitions = append(partitions, p)
		} else {
			others = append(others, o)
		}
	}
	if len(partitions) > 0 {
		s = newSink(name, filepath.Clean(path)+"/", h.Format().Extension, nil)
		s.setPartition(name, path, partitions[len(partitions)-1].of)
		s.invalid = errors.Join(s.invalid, s.setLevels(partitions, record))
	}
	s.format, s.columns = h.Format(), h.Format().Columns
	if s.format.Append != nil {
		s.newEncoder = func(*sinkConfig) encoder { return formatEncoder{s.format} }
	}
	return s, others
}

// setLevels checks the options for partitions, and applies the levels of [PartitionBy].
func (s *sink) setLevels(options []partitionOption, record reflect.Type) error {
	for _, p := range options {
		switch {
		case p.record != record:
			return fmt.Errorf("option %v: the function takes a %v, but the records are %v", p, p.record, record)
		case p.isLevel != options[0].isLevel:
			return errors.New("the options file.Partition and file.PartitionBy exclude each other")
		case !p.isLevel:
		case p.of == nil || !container.IsPartitionName(p.name) || slices.Contains(s.levels, p.name):
			return fmt.Errorf("option %v: %q: want a new name of letters, digits and _, and a function", p, p.name)
		default:
			s.levels = append(s.levels, p.name)
		}
	}
	if len(s.levels) > 0 {
		s.partition = func(v any) (dir string) {
			for _, p := range options {
				dir += container.HiveDir(p.name, p.of(v)) + "/"
			}
			return dir
		}
	}
	return nil
}

// logHiding is warnOfHiding for a directory whose names only the flow's function knows. It reports whether it has
// warned.
func (s *sink) logHiding(dir string) bool {
	for e := range strings.SplitSeq(dir, "/") {
		level, _, ok := strings.Cut(e, "=")
		text := container.Hiding(s.columns, level, "give the directories another name")
		if ok && text != "" && len(s.levels) == 0 && s.site.Log != nil {
			s.site.Log.Warn(text)
			return true
		}
	}
	return false
}

// warnOfHiding warns of the levels of [PartitionBy] that are called like a column.
func (s *sink) warnOfHiding(g *dataflow.Graph) {
	for _, level := range s.levels {
		if text := container.Hiding(s.columns, level, "give file.PartitionBy another name"); text != "" {
			g.Warn(s.step, text)
		}
	}
}

// checkFormat returns an error if the sink's format contradicts its records or options.
func (s *sink) checkFormat() error {
	switch {
	case s.format == nil:
		return nil
	case s.stdout != nil:
		return errors.New("file.WriteFormat writes whole files, and not to standard output; give a directory")
	case s.cfg.csvOption != "":
		return fmt.Errorf("option file.%s applies only to file.WriteCSV; give the format its options", s.cfg.csvOption)
	case s.cfg.compression > Plain && s.format.IsBinary:
		return fmt.Errorf("files of the format %s cannot be compressed as a whole; leave out file.Compress", s.ext)
	}
	return s.format.CannotWrite
}
