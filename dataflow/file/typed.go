package file

import (
	"context"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A flow compiles all methods of a generic type again for each type of record. So sources and sinks
// are not generic, and the types in this file give them the type of their records. Promoted methods
// are compiled as well, so they embed only the interfaces that users may assert.
//
// Decoders get the address of a record as an unsafe.Pointer. It always comes from a *T in [adderOf],
// and each source has an adder and decoders for the same T. Decoders set records through typed
// pointers only, as the garbage collector requires.

// An intake is an [operator.Intake] of any type of records.
type intake interface {
	Len() int
	lines.Intake

	// Only followed files need the rest.
	Wait(func() error) error
	Trim()
	Loading() bool
	CatchUp()
	Polling() bool
	ReachEnd(time.Time)
}

// adderOf returns the adder for intakes and decoders of T.
func adderOf[T any]() lines.Adder {
	add := func(to lines.Intake, d decoder, line []byte) (bool, error) {
		in := to.(*operator.Intake[T])
		record := &in.Slots(1)[0]
		var zero T
		*record = zero
		ok, err := d.Decode(line, unsafe.Pointer(record))
		if err != nil {
			return false, err
		}
		if ok {
			in.TakeAt(operator.MinTimestamp)
		}
		return in.Full(), nil
	}
	slots := func(to lines.Intake, n int) unsafe.Pointer {
		records := to.(*operator.Intake[T]).Slots(n)
		clear(records)
		return unsafe.Pointer(&records[0])
	}
	return lines.Adder{Line: add, Slots: slots, RecordBytes: int(unsafe.Sizeof(*new(T)))}
}

// A typedSource is the [dataflow.Source] of a source that was made for T.
type typedSource[T any] struct {
	sourceMethods
	source *source
}

type sourceMethods interface {
	Splits(ctx context.Context) ([]operator.Split, error)
	Grows() bool
	Replayable() bool

	operator.Describer
	operator.Located
	operator.ResourceReader
	operator.Unordered

	operator.Committer
	operator.Omitter
	operator.Restorer
	operator.Resumer
}

func newTypedSource[T any](s *source) *typedSource[T] { return &typedSource[T]{s, s} }

func (s *typedSource[T]) Unwrap() any { return s.source }

func (s *typedSource[T]) Open(
	ctx context.Context, piece operator.Split, offset []byte,
) (dataflow.Reader[T], error) {
	r, err := s.source.open(ctx, piece, offset)
	if err != nil {
		return nil, err
	}
	return &typedReader[T]{r}, nil
}

type typedReader[T any] struct{ reader *reader }

func (r *typedReader[T]) Unwrap() any             { return r.reader }
func (r *typedReader[T]) Offset() []byte          { return r.reader.Offset() }
func (r *typedReader[T]) Origin() operator.Origin { return r.reader.Origin() }
func (r *typedReader[T]) Close() error            { return r.reader.Close() }

func (r *typedReader[T]) Read(ctx context.Context, in *operator.Intake[T]) error {
	return r.reader.read(ctx, in)
}

// A typedSink is the [dataflow.Sink] of a sink that was made for T.
type typedSink[T any] struct {
	sinkMethods
	sink *sink
}

type sinkMethods interface {
	Delivery() operator.Delivery
	Recover(ctx context.Context, r operator.Recovery) error
	Commit(ctx context.Context, token []byte) error
	operator.TokenChecker

	operator.Claimer
	operator.Describer
	operator.Located
	operator.ResourceWriter
	operator.Sharded
}

func newTypedSink[T any](s *sink) *typedSink[T] { return &typedSink[T]{s, s} }

func (s *typedSink[T]) Unwrap() any { return s.sink }

func (s *typedSink[T]) Open(_ context.Context, p operator.Place) (dataflow.Writer[T], error) {
	out, err := s.sink.open(p)
	if err != nil {
		return nil, err
	}
	return &typedWriter[T]{out}, nil
}

type typedWriter[T any] struct{ output output }

func (w *typedWriter[T]) Unwrap() any  { return w.output }
func (w *typedWriter[T]) Close() error { return w.output.Close() }

func (w *typedWriter[T]) Prepare(checkpoint uint64) (operator.Prepared, error) {
	return w.output.Prepare(checkpoint)
}

func (w *typedWriter[T]) Write(_ context.Context, b *operator.Records[T]) error {
	return w.output.write((*typedBatch[T])(&b.Values), len(b.Values))
}

// A typedBatch is the [batch] of a slice.
type typedBatch[T any] []T

func (b *typedBatch[T]) at(i int) any { return &(*b)[i] }
