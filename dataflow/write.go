package dataflow

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Sink writes records of type T outside the flow. See [operator.Sink] for the contract
// of its methods. Test your own sinks with dataflowtest.TestSink.
type Sink[T any] interface {
	Delivery() operator.Delivery
	Recover(ctx context.Context, r operator.Recovery) error
	Open(ctx context.Context, p operator.Place) (Writer[T], error)
	Commit(ctx context.Context, token []byte) error
}

// A Writer writes the records of one subtask to a [Sink]. The contract of
// [operator.Writer] applies, with one difference: Write may use the batch only until it
// returns and does not release it.
type Writer[T any] interface {
	Write(ctx context.Context, b *operator.Records[T]) error
	Prepare(checkpoint uint64) (operator.Prepared, error)
	Close() error
}

// Write adds a sink to the graph. Connectors wrap it in verbs of their own.
func Write[T any](s Stream[T], name string, sink Sink[T], opts ...Option) {
	to := &plan.Step{Name: name, Verb: plan.Write, Kind: "sink"}
	if s.g.Need(name, "sink", sink) {
		to.Sink = eraseSink(sink)
	}
	s.g.add(to, []port{s.port}, opts)
}

// An Emitter is a [Writer] that also emits records of type U to the flow.
type Emitter[T, U any] interface {
	Writer[T]
	// WriteEmit writes the records of b, as Write does, and passes results to emit, with an
	// event time each. It must return an error of emit unchanged.
	WriteEmit(ctx context.Context, b *operator.Records[T], emit func(U, operator.Timestamp) error) error
}

// Through adds a sink whose writers emit records, such as the locations of the records that they
// have stored. Each writer that the sink opens must be an [Emitter]. The stream need not be
// used.
//
// The engine restores, prepares and commits the sink like any other. When a checkpoint is
// committed, the following steps have processed all that its writers emitted before.
func Through[T, U any](s Stream[T], name string, sink Sink[T], opts ...Option) Stream[U] {
	pool := operator.NewPool[U]()
	to := &plan.Step{Name: name, Verb: plan.Write, Kind: "sink", Outputs: []operator.Shape{pool}, Spare: 1}
	if s.g.Need(name, "sink", sink) {
		to.Sink = &untypedSink{sink, func(ctx context.Context, p operator.Place) (operator.Writer, error) {
			return openEmitter(ctx, sink, p, pool)
		}}
	}
	at := s.g.add(to, []port{s.port}, opts)
	return Stream[U]{port{g: s.g, step: at}, pool}
}

// openEmitter opens a writer of a sink, which must be an [Emitter].
func openEmitter[T, U any](
	ctx context.Context, sink Sink[T], p operator.Place, out *operator.Pool[U],
) (operator.Writer, error) {
	w, err := sink.Open(ctx, p)
	if err != nil {
		return nil, err
	}
	e, ok := w.(Emitter[T, U])
	if !ok {
		err := fmt.Errorf("%T is not a %v", w, reflect.TypeFor[Emitter[T, U]]())
		return nil, errors.Join(operator.Permanent(err), w.Close())
	}
	return &emittingWriter[T, U]{eraseWriter(w), e, operator.NewOutlet(out, 0)}, nil
}

type emittingWriter[T, U any] struct {
	*untypedWriter
	emitter Emitter[T, U]
	outlet  operator.Outlet[U]
}

// WriteEmit implements [operator.Emitter].
func (w *emittingWriter[T, U]) WriteEmit(ctx context.Context, b operator.Batch, out operator.Outbox) error {
	err := w.emitter.WriteEmit(ctx, b.(*operator.Records[T]), func(v U, at operator.Timestamp) error {
		return w.outlet.Put(v, at, out)
	})
	b.Release()
	if err != nil {
		return err
	}
	return w.outlet.Flush(out)
}

type untypedSink struct {
	sinkMethods
	open func(ctx context.Context, p operator.Place) (operator.Writer, error)
}

type sinkMethods interface {
	Delivery() operator.Delivery
	Recover(ctx context.Context, r operator.Recovery) error
	Commit(ctx context.Context, token []byte) error
}

func eraseSink[T any](sink Sink[T]) operator.Sink {
	return &untypedSink{sink, func(ctx context.Context, p operator.Place) (operator.Writer, error) {
		w, err := sink.Open(ctx, p)
		if err != nil {
			return nil, err
		}
		return eraseWriter(w), nil
	}}
}

// Unwrap returns the connector's own value.
func (s *untypedSink) Unwrap() any { return s.sinkMethods }

func (s *untypedSink) Open(ctx context.Context, p operator.Place) (operator.Writer, error) {
	return s.open(ctx, p)
}

type untypedWriter struct {
	writerMethods
	write func(ctx context.Context, b operator.Batch) error
}

type writerMethods interface {
	Prepare(checkpoint uint64) (operator.Prepared, error)
	Close() error
}

//go:noinline
func eraseWriter[T any](w Writer[T]) *untypedWriter {
	return &untypedWriter{w, func(ctx context.Context, b operator.Batch) error {
		return w.Write(ctx, b.(*operator.Records[T]))
	}}
}

// Unwrap returns the connector's own value.
func (w *untypedWriter) Unwrap() any { return w.writerMethods }

func (w *untypedWriter) Write(ctx context.Context, b operator.Batch) error {
	err := w.write(ctx, b)
	b.Release()
	return err
}
