package nats

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Message is a record that was read from a stream.
type Message[T any] struct {
	Subject string
	// Sequence is its place in the stream.
	Sequence uint64
	// Time is when the stream stored it.
	Time time.Time
	// Header is nil if it has none. Names are case-sensitive.
	Header map[string][]string
	Body   T
}

// ReadJSON is [Read] for messages whose body is a JSON value.
func ReadJSON[T any](
	g *dataflow.Graph, name string, from Stream, opts ...dataflow.ReadOption[Message[T]],
) dataflow.Stream[Message[T]] {
	return Read(g, name, from, format.JSON[T](), opts...)
}

// Read adds a source that reads the messages of a stream in order, each exactly once. A message that cannot be decoded
// goes to the policy of [dataflow.OnError]. The server's notices of removal, which have no body, are skipped and
// counted as "removals".
//
// The stream must have the retention "limits"; for others see [Server.Consumer]. If subjects are added between two
// runs, the flow warns that it lacks their earlier messages.
func Read[T any](
	g *dataflow.Graph, name string, from Stream, f format.Format[T], opts ...dataflow.ReadOption[Message[T]],
) dataflow.Stream[Message[T]] {
	return dataflow.Read(g, name, messageSource[T]{newSource(g, name, from, f), f}, opts...)
}

type messageSource[T any] struct {
	*source
	format format.Format[T]
}

func (s messageSource[T]) Open(
	ctx context.Context, split operator.Split, offset []byte,
) (dataflow.Reader[Message[T]], error) {
	r, err := s.open(ctx, split, offset)
	if err != nil {
		return nil, err
	}
	return messageReader[T]{r, s.format}, nil
}

type messageReader[T any] struct {
	*reader
	format format.Format[T]
}

func (r messageReader[T]) Read(ctx context.Context, in *operator.Intake[Message[T]]) error {
	return r.read(ctx, in, func(d *delivery) error {
		if isRemoval(d.Header, d.Data) {
			r.site.Count("removals", 1)
			return nil
		}
		m := &in.Slots(1)[0]
		*m = Message[T]{Subject: d.Subject, Sequence: d.sequence, Time: time.Unix(0, d.time).UTC(), Header: d.Header}
		if err := r.format.Decode(d.Data, &m.Body); err != nil {
			return err
		}
		in.TakeAt(operator.Timestamp(d.time))
		return nil
	})
}

// A Start is where a flow starts to read a stream, unless it resumes from a checkpoint.
type Start struct {
	isLatest bool
	since    time.Time
	sequence uint64
}

// Earliest starts at the first message that the stream has. It is the default.
func Earliest() Start { return Start{} }

// Latest starts behind the last message that the stream has at the flow's first start.
func Latest() Start { return Start{isLatest: true} }

// Since starts at the first message that was not stored before a time.
func Since(at time.Time) Start { return Start{since: at} }

// Sequence starts at a sequence of the stream. It must not have expired, unless the source has [SkipExpired].
func Sequence(first uint64) Start { return Start{sequence: first} }

// From sets where a flow starts to read a stream. Later its checkpoints have the position. R is the type of the
// source's records, such as Message[Order].
func From[R any](start Start) dataflow.ReadOption[R] {
	return func(r *dataflow.Reading[R]) error {
		return configure(r.Source, "From", func(s *source) error {
			s.start = start
			return s.refuseBucket()
		})
	}
}

// UntilEnd ends the source at the last message that the stream has at the flow's first start. With the same state, the
// flow does not read later ones. A table ends when it is loaded.
func UntilEnd[R any]() dataflow.ReadOption[R] {
	return func(r *dataflow.Reading[R]) error {
		return configure(r.Source, "UntilEnd", func(s *source) error {
			s.isBounded = true
			return nil
		})
	}
}

// SkipExpired goes on at the first message of a stream if its limits or a purge have removed unread ones. The counter
// "expired" has their number, including those of other subjects. By default the flow ends.
func SkipExpired[R any]() dataflow.ReadOption[R] {
	return func(r *dataflow.Reading[R]) error {
		return configure(r.Source, "SkipExpired", func(s *source) error {
			s.skipsExpired = true
			return s.refuseBucket()
		})
	}
}

// MessageTime uses the times at which the server has stored messages as event times. The argument disorder is as in
// [dataflow.EventTime]. It only has to cover steps of the servers' clocks.
func MessageTime[R any](disorder time.Duration) dataflow.ReadOption[R] {
	return func(r *dataflow.Reading[R]) error {
		r.Step.Source.EventTime, r.Step.Source.Disorder = true, disorder
		return configure(r.Source, "MessageTime", func(*source) error { return nil })
	}
}

// configure applies an option to the value of [dataflow.Reading.Source].
//
//go:noinline
func configure(reading any, option string, apply func(*source) error) error {
	s, ok := operator.As[interface{ untyped() *source }](reading)
	if !ok {
		return fmt.Errorf("option nats.%s is for the sources of package nats", option)
	}
	if err := apply(s.untyped()); err != nil {
		return fmt.Errorf("option nats.%s: %w", option, err)
	}
	return nil
}

func (s *source) refuseBucket() error {
	if s.stream.isBucket {
		return errors.New("a table has all keys of its bucket; remove the option")
	}
	return nil
}
