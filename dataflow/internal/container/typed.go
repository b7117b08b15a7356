package container

import (
	"context"
	"errors"
	"fmt"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Read adds a source whose format was made for T.
func Read[T any](g *dataflow.Graph, name string, s *Source, opts []dataflow.ReadOption[T]) dataflow.Stream[T] {
	stream := dataflow.Read(g, name, &typedSource[T]{s}, opts...)
	if s.Format.CannotRead != nil {
		g.Fail(name, s.Format.CannotRead)
	}
	for _, text := range s.Format.ReadWarnings {
		g.Warn(name, text)
	}
	return stream
}

// Option returns an option for the sources of a package.
func Option[T any](pkg, name string, set func(*Source) error) dataflow.ReadOption[T] {
	return func(r *dataflow.Reading[T]) error { return configure(r.Source, pkg, name, set) }
}

func configure(connector any, pkg, name string, set func(*Source) error) error {
	s, ok := operator.As[*Source](connector)
	if !ok || s.Package != pkg {
		return fmt.Errorf("option %s.%s: the source is not one of package %s", pkg, name, pkg)
	}
	if err := set(s); err != nil {
		return fmt.Errorf("option %s.%s: %w", pkg, name, err)
	}
	return nil
}

// Cut is the option that makes each section a split.
func Cut(s *Source) error {
	if s.Format.Sections == nil {
		return fmt.Errorf("files of the format %s have no row groups", s.Format.Extension)
	}
	s.Cuts = true
	return nil
}

// SkipUnreadable is the option that leaves out files which cannot be read.
func SkipUnreadable(s *Source) error {
	s.SkipsUnreadable = true
	return nil
}

// AllFiles is the option that ignores the logs of tables.
func AllFiles(s *Source) error {
	s.IgnoresLogs = true
	return nil
}

// FromPartition returns the option that adds a [Partition].
func FromPartition[T any](pkg, name string, set func(*T, string)) dataflow.ReadOption[T] {
	return Option[T](pkg, "FromPartition", func(s *Source) error {
		if name == "" || set == nil {
			return errors.New("the name is empty, or the function is nil")
		}
		s.Partitions = append(s.Partitions, Partition{name, func(p unsafe.Pointer, v string) { set((*T)(p), v) }})
		return nil
	})
}

// A typedSource is the [dataflow.Source] of a source whose format was made for T.
type typedSource[T any] struct{ source *Source }

func (s *typedSource[T]) Unwrap() any      { return s.source }
func (s *typedSource[T]) Grows() bool      { return s.source.Grows() }
func (s *typedSource[T]) Replayable() bool { return s.source.Replayable() }

func (s *typedSource[T]) Splits(ctx context.Context) ([]operator.Split, error) {
	return s.source.Splits(ctx)
}

func (s *typedSource[T]) Open(_ context.Context, split operator.Split, offset []byte) (dataflow.Reader[T], error) {
	r, err := s.source.open(split, offset)
	if err != nil {
		return nil, err
	}
	return &typedReader[T]{r}, nil
}

type typedReader[T any] struct{ reader *reader }

func (r *typedReader[T]) Unwrap() any    { return r.reader }
func (r *typedReader[T]) Offset() []byte { return r.reader.Offset() }
func (r *typedReader[T]) Close() error   { return r.reader.Close() }

func (r *typedReader[T]) Read(ctx context.Context, in *operator.Intake[T]) error {
	return r.reader.read(ctx, in, func() unsafe.Pointer {
		record := &in.Slots(1)[0]
		var zero T
		*record = zero
		return unsafe.Pointer(record)
	})
}
