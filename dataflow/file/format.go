package file

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// WriteFormat writes records to files in a format such as Parquet, called path-… and the format's extension. A record
// that the format cannot encode is refused; see [dataflow.OnRefused]. The package comment describes how files appear.
func WriteFormat[T any](s dataflow.Stream[T], name, path string, f format.File[T], opts ...WriteOption) {
	sink, opts := newFormatSink(name, s.Graph().Path(path), container.Handle(f), reflect.TypeFor[T](), opts)
	write(s, name, sink, opts)
}

// Partition makes [WriteFormat] write a directory for each partition below its path, as [WriteJSONTo] does. Each
// subtask writes one file for each partition and checkpoint, and its memory does not depend on their number.
func Partition[T any](partition func(T) string) WriteOption {
	o := partitionOption{record: reflect.TypeFor[T]()}
	if partition != nil {
		o.of = func(v any) string { return partition(*v.(*T)) }
	}
	return o
}

type partitionOption struct {
	record reflect.Type
	of     func(v any) string
}

// Adjust does nothing, because the option is for the sink and not for the step.
func (partitionOption) Adjust(*plan.Step) {}

// newFormatSink also returns the options that it has not applied.
func newFormatSink(
	name, path string, h container.Handle, record reflect.Type, opts []WriteOption,
) (s *sink, others []WriteOption) {
	s = newSink(name, path, h.Format().Extension, nil)
	for _, o := range opts {
		p, ok := o.(partitionOption)
		if !ok {
			others = append(others, o)
			continue
		}
		s = newSink(name, filepath.Clean(path)+"/", h.Format().Extension, nil)
		s.setPartition(name, path, p.of)
		if p.record != record {
			s.invalid = fmt.Errorf("option file.Partition: the function takes a %v, but the records are %v", p.record,
				record)
		}
	}
	s.format = h.Format()
	return s, others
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
