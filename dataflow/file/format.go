package file

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
)

// WriteFormat writes records to files in a format such as Parquet, called path-… and the format's extension. A record
// that the format cannot encode is refused; see [dataflow.OnRefused]. The package comment describes how files appear.
func WriteFormat[T any](s dataflow.Stream[T], name, path string, f format.File[T], opts ...WriteOption) {
	write(s, name, newFormatSink(name, s.Graph().Path(path), container.Handle(f)), opts)
}

// WriteFormatTo is [WriteFormat] with a directory for each partition, as in [WriteJSONTo]. Each subtask writes one file
// for each partition and checkpoint, and its memory does not depend on their number.
func WriteFormatTo[T any](
	s dataflow.Stream[T], name, dir string, f format.File[T], partition func(T) string, opts ...WriteOption,
) {
	var of func(v any) string
	if partition != nil {
		of = func(v any) string { return partition(*v.(*T)) }
	}
	sink := newFormatSink(name, filepath.Clean(s.Graph().Path(dir))+"/", container.Handle(f))
	sink.setPartition(name, dir, of)
	write(s, name, sink, opts)
}

func newFormatSink(name, path string, h container.Handle) *sink {
	s := newSink(name, path, h.Format().Extension, nil)
	s.format = h.Format()
	return s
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
