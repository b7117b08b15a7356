package dataflow

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Source reads records of type T from outside the flow. See [operator.Source] for the
// contract of its methods. Test your own sources with dataflowtest.TestSource.
type Source[T any] interface {
	Splits(ctx context.Context) ([]operator.Split, error)
	Grows() bool
	Open(ctx context.Context, s operator.Split, offset []byte) (Reader[T], error)
	Replayable() bool
}

// A Reader reads one split of a [Source] and appends the records to an intake. See
// [operator.Reader] for the contract. A reader that knows where in its input it is can
// also have the method Origin() [operator.Origin], which dead letters use.
type Reader[T any] interface {
	Read(ctx context.Context, in *operator.Intake[T]) error
	Offset() []byte
	Close() error
}

// Reading is a source that is being added to a graph. A [ReadOption] adjusts it.
type Reading[T any] struct {
	// Source is the connector's own value. The options of that connector use it.
	Source any
	// Step is the step of the source. Its field Source is set.
	Step *plan.Step
	// Clock determines the event times of the records.
	Clock *operator.EventClock[T]
	// deadLetters receives the stream of dead letters. It is nil if the flow does not
	// read them.
	deadLetters *Stream[DeadLetter]
	late        *Stream[T] // likewise for the records that MaxBehind sets aside
}

// A ReadOption adjusts a source of records of type T. The type parameter keeps the
// options of one record type from being used for another. Options of a connector, such as
// file.Follow, return an error for the sources of other connectors.
type ReadOption[T any] func(*Reading[T]) error

// EventTime takes the event time of each record from the record. A record is on time if
// it is older than the latest record of its split by at most disorder.
//
// An older record is late if the watermark has already passed the end of its window.
// This depends on speed and parallelism, because the watermark advances with whole
// batches. One run may count such a record and another run may pass it to [Late]. For
// reproducible results, add [MaxBehind], or choose a disorder that no record exceeds.
//
// If a record has no event time, which means a zero time or a year outside 1678 to
// 2261, it is handled as [OnError] says.
func EventTime[T any](of func(T) time.Time, disorder time.Duration) ReadOption[T] {
	return func(r *Reading[T]) error {
		if of == nil {
			return errors.New("option EventTime: the function is nil")
		}
		s := r.Step.Source
		s.EventTime, s.Disorder = true, disorder
		r.Clock.Of = func(v *T) operator.Timestamp {
			if t := of(*v); !t.IsZero() {
				return operator.TimestampOf(t)
			}
			return operator.MinTimestamp
		}
		return nil
	}
}

// MaxAhead limits how far the event time of a record may be ahead of the processing time.
// A record that is further ahead is handled as [OnError] says. Without a limit, one
// record with a date in the next year makes all others late. The default is no limit.
func MaxAhead[T any](d time.Duration) ReadOption[T] {
	return func(r *Reading[T]) error {
		if d <= 0 {
			return fmt.Errorf("option MaxAhead: %v; want more than 0", d)
		}
		r.Clock.Ahead = d
		return nil
	}
}

// MaxBehind sets aside each record whose event time is more than d behind the latest earlier
// record of its split, and counts it in the step's counter "late". If late is not nil, adding
// the source sets *late to the stream of these records. There they have that latest event
// time, so that they are not late again.
//
// Which records these are depends on the split alone, not on speed, parallelism or failures.
// If d is at most the disorder of [EventTime], no other record is late for any step, so one
// input always gives the same results. For windows, d may be longer by their allowed lateness.
// The exceptions are splits that have been [Idle], those that [Advance] has advanced, and those
// that a growing source finds behind the watermark. One record far in the future sets aside all that follow it; see
// [MaxAhead].
func MaxBehind[T any](d time.Duration, late *Stream[T]) ReadOption[T] {
	return func(r *Reading[T]) error {
		if d < 0 {
			return fmt.Errorf("option MaxBehind: %v; want 0 or more", d)
		}
		r.Step.Source.MaxBehind, r.late = &d, late
		return nil
	}
}

// Idle excludes a split from the watermark when it has been silent for d. When all splits
// are silent, the watermark advances to the latest one of any split. Where their records meet
// those of other sources, it also follows these, so that steps on the way release their records.
// A record that comes behind the watermark after the silence is late.
//
// Only time in which the process ran and waited for the split counts as silence. After
// a pause, for example because the machine was asleep, counting starts again.
func Idle[T any](d time.Duration) ReadOption[T] {
	return func(r *Reading[T]) error {
		if d <= 0 {
			return fmt.Errorf("option Idle: %v; want more than 0", d)
		}
		r.Step.Source.Idle = d
		return nil
	}
}

// Advance lets the clock advance event time on a quiet input. A split that is at its end counts
// as if it had a record with the time of the clock minus d. Windows then close, and timers and
// patterns fire, without a further record.
//
// So d must exceed the longest time from an event to its arrival in the source, with the
// difference between the clocks. Records that take longer than d and the disorder of [EventTime]
// together may be late. A backlog, or a service that does not answer, advances nothing.
//
// Event time advances about once a second, and waits for new splits to be found. The source must be an
// [operator.Poller], as topics, followed files and followed objects are, or one that ends.
func Advance[T any](d time.Duration) ReadOption[T] {
	return func(r *Reading[T]) error {
		if d < 0 {
			return fmt.Errorf("option Advance: %v; want 0 or more", d)
		}
		r.Step.Source.Advance = &d
		return nil
	}
}

// DefaultDrift is the default of [MaxDrift].
const DefaultDrift = time.Hour

// MaxDrift limits how far in event time a source with [EventTime] may read ahead of the
// slowest split, among its own splits and those of the flow's other sources. A split that
// is further ahead pauses. The default is [DefaultDrift].
//
// Windows keep the records that were read ahead in memory until the slowest split has
// caught up. So MaxDrift also limits the size of state: the open windows cover this time
// plus the disorder, for any number and size of files and any number of subtasks.
//
// A larger limit allows more splits to be read concurrently. For example, consecutive
// files of a day each are read one after the other unless the limit is a day or more. The
// limit affects memory and speed but not results. A split that has had no input for a
// second does not hold back the others.
//
// A negative value means no limit: the source reads as fast as it can, and neither it nor
// the other sources wait for each other. Use it for sources whose event times are
// unrelated.
func MaxDrift[T any](d time.Duration) ReadOption[T] {
	return func(r *Reading[T]) error { r.Step.Source.Drift = d; return nil }
}

// Preload marks a source of reference data, which all steps must have before they see
// records of other sources. These wait until the source has been read up to the end that it
// had at the start, and a checkpoint behind that is durable. So no record meets a table that
// is half loaded, and none is buffered. A flow that resumes from that checkpoint or a later
// one does not wait again; one that fails earlier goes on loading.
//
// A source that grows is then read on, together with the others. It must be an
// [operator.Catcher], as topics and followed files are. [MaxDrift] does not apply. Its
// watermark stays behind its latest records, so a step with [InOrder], [Expire] or windows
// still holds these. [AsOf] waits for them; a step that does not gets a warning.
//
// The source needs no event time. Without one, it holds no watermark back, and may be an
// input of [Connect] and of the joins with tables, whose other input determines event time.
// To give a processor its first state, connect it to a preloaded source.
func Preload[T any]() ReadOption[T] {
	return func(r *Reading[T]) error { r.Step.Source.Preload = true; return nil }
}

// ReadParallelism sets the number of subtasks of a source.
func ReadParallelism[T any](n int) ReadOption[T] {
	return func(r *Reading[T]) error { r.Step.Parallelism = n; return nil }
}

// ReadAlias is [Alias] for a source.
func ReadAlias[T any](old string) ReadOption[T] {
	return func(r *Reading[T]) error { Alias(old)(r.Step); return nil }
}

// Read adds a source to the graph. Connectors wrap it in verbs of their own.
func Read[T any](g *Graph, name string, src Source[T], opts ...ReadOption[T]) Stream[T] {
	pool, clock := operator.NewPool[T](), &operator.EventClock[T]{}
	s := &plan.Step{
		Name: name, Verb: plan.Read, Kind: "source", Outputs: []operator.Shape{pool},
		Source: &plan.SourceSpec{Drift: DefaultDrift},
	}
	if g.Need(name, "source", src) {
		s.Source.Source = eraseSource(src, clock)
	}

	r := &Reading[T]{Source: src, Step: s, Clock: clock}
	applyReadOptions(g, r, opts)
	g.warnOfReading(s, clock.Ahead)
	clock.Required = s.Source.EventTime
	if s.Source.Preload { // it must not wait for the sources that wait for it
		s.Source.Drift = -1
	}

	from := g.add(s, nil, nil)
	if r.deadLetters != nil || r.late != nil {
		s.Outputs, s.Spare = append(s.Outputs, operator.DeadLetters()), 1
	}
	if r.late != nil {
		s.Outputs, s.Spare = append(s.Outputs, pool), 2
		*r.late = Stream[T]{port{g: g, step: from, port: plan.LatePort}, pool}
	}
	if r.deadLetters != nil {
		*r.deadLetters = Stream[DeadLetter]{port{g: g, step: from, port: 1}, operator.DeadLetters()}
	}
	return Stream[T]{port{g: g, step: from}, pool}
}

func applyReadOptions[T any](g *Graph, r *Reading[T], opts []ReadOption[T]) {
	for _, o := range opts {
		if !g.Need(r.Step.Name, "option", o) {
			continue
		}
		if err := o(r); err != nil {
			g.Fail(r.Step.Name, err)
		}
	}
}

// A DeadLetter is a piece of input that cannot be read as a record, with its position and
// the error. See [OnError].
type DeadLetter = operator.DeadLetter

// A Policy determines how the flow handles refused records and input.
type Policy struct {
	policy      plan.OnError
	deadLetters *Stream[DeadLetter]
}

// The policies that need no stream.
var (
	// Fail ends the flow at the first refused piece. It is the default.
	Fail = Policy{policy: plan.Fail}
	// Drop skips refused pieces and counts them in the step's counter "dropped".
	Drop = Policy{policy: plan.Drop}
)

// To sends refused input to a stream and counts it in the step's counter "refused".
// Adding the source sets *letters, which can be used from then on. Checkpoints treat the
// stream like all others. If no step consumes it, the policy is [Fail].
func To(letters *Stream[DeadLetter]) Policy { return Policy{plan.Keep, letters} }

// OnRefused sets the policy for records that the service behind a sink refuses, for
// example because they are too large, and for those that it cannot encode.
// [Fail] is the default. [Drop] counts the records in the step's counter
// "dropped".
func OnRefused(p Policy) Option {
	return func(s *plan.Step) { s.OnRefused = p.policy }
}

// OnError sets the policy for input of a source that cannot be parsed, has no event time,
// or has an event time further ahead than [MaxAhead] allows.
func OnError[T any](p Policy) ReadOption[T] {
	return func(r *Reading[T]) error {
		if p.policy == plan.Keep && p.deadLetters == nil {
			return errors.New("option OnError: the stream given to To is nil")
		}
		r.Step.Source.OnError, r.deadLetters = p.policy, p.deadLetters
		return nil
	}
}

// untypedSource adapts a [Source] to the engine, which does not know the type of the
// records. untypedReader, untypedSink and untypedWriter do the same for the other
// interfaces. Each embeds the connector's value by the methods that do not show the type.
type untypedSource struct {
	sourceMethods
	open func(ctx context.Context, split operator.Split, offset []byte) (operator.Reader, error)
}

type sourceMethods interface {
	Splits(ctx context.Context) ([]operator.Split, error)
	Grows() bool
	Replayable() bool
}

func eraseSource[T any](src Source[T], clock *operator.EventClock[T]) operator.Source {
	return &untypedSource{src, func(ctx context.Context, split operator.Split, offset []byte) (operator.Reader, error) {
		r, err := src.Open(ctx, split, offset)
		if err != nil {
			return nil, err
		}
		in := operator.NewIntake(*clock, originOf(r))
		return &untypedReader{r, func(ctx context.Context, f *operator.Fetch) error {
			in.Begin(f)
			return r.Read(ctx, in)
		}}, nil
	}}
}

// originOf returns the method Origin of a reader, or nil.
//
//go:noinline
func originOf(reader any) func() operator.Origin {
	if o, ok := operator.As[interface{ Origin() operator.Origin }](reader); ok {
		return o.Origin
	}
	return nil
}

// Unwrap returns the connector's own value.
func (s *untypedSource) Unwrap() any { return s.sourceMethods }

func (s *untypedSource) Open(ctx context.Context, split operator.Split, offset []byte) (operator.Reader, error) {
	return s.open(ctx, split, offset)
}

type untypedReader struct {
	readerMethods
	read func(ctx context.Context, f *operator.Fetch) error
}

type readerMethods interface {
	Offset() []byte
	Close() error
}

// Unwrap returns the connector's own value.
func (r *untypedReader) Unwrap() any { return r.readerMethods }

func (r *untypedReader) Read(ctx context.Context, f *operator.Fetch) error { return r.read(ctx, f) }
