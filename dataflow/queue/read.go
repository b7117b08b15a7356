package queue

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/services"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A Message is a record that was read from a queue.
type Message[T any] struct {
	// ID is the same in each delivery of the message. It is empty if neither the publisher nor the broker has set one.
	ID string
	// Topic is the subject, topic, routing key or stream to which the message was published.
	Topic string
	// Time is when it was published. If the broker does not tell, it is when this delivery has arrived.
	Time   time.Time
	Header map[string]string
	// Redelivered says that the broker has tried to deliver it before. That delivery may have been committed.
	Redelivered bool
	Body        T
}

// ReadJSON is [Read] for messages whose body is a JSON value.
func ReadJSON[T any](
	g *dataflow.Graph, name string, from Queue, opts ...dataflow.ReadOption[Message[T]],
) dataflow.Stream[Message[T]] {
	return Read(g, name, from, format.JSON[T](), opts...)
}

// Read adds a source that receives the messages of a queue, and acknowledges them after their commit. A message that
// cannot be decoded goes to the policy of [dataflow.OnError], and is acknowledged unless that ends the flow. The
// flow then commits and acknowledges the messages before it first.
//
// A failure repeats some messages. So the flow cannot be [dataflow.ExactlyOnce] without the option [Deduplicate].
func Read[T any](
	g *dataflow.Graph, name string, from Queue, f format.Format[T], opts ...dataflow.ReadOption[Message[T]],
) dataflow.Stream[Message[T]] {
	s := &typedSource[T]{source: newSource(g, name, from, f), format: f}
	var step *plan.Step
	all := dataflow.Read(g, name, s, services.KeepStep(opts, &step)...)
	if step != nil {
		s.onError = step.Source.OnError
	}
	if s.dedupeWithin == 0 {
		return all
	}
	return dropRepeats(all, step, s.dedupeWithin)
}

// Deduplicate drops a message if one with the same topic and ID has come within a time, and counts it as "duplicates".
// A message without an ID is a bad record; see [DeduplicateBy].
//
// The time is that of the clock, so it must be longer than any outage of the flow or the broker. The IDs of that time
// are the state of the step NAME-once.
func Deduplicate[T any](within time.Duration) dataflow.ReadOption[Message[T]] {
	return func(r *dataflow.Reading[Message[T]]) error {
		return configure(r.Source, "Deduplicate", func(s *source) error {
			if within <= 0 {
				return fmt.Errorf(remedy.Say("option Deduplicate")+": %v; want more than 0", within)
			}
			s.dedupeWithin = within
			return nil
		})
	}
}

// DeduplicateBy is [Deduplicate] with a function that sets the ID of each message, for example from its body.
func DeduplicateBy[T any](id func(Message[T]) string, within time.Duration) dataflow.ReadOption[Message[T]] {
	return func(r *dataflow.Reading[Message[T]]) error {
		if id == nil {
			return errors.New("option DeduplicateBy: the function is nil")
		}
		if s, ok := r.Source.(*typedSource[T]); ok {
			s.idOf = id
		}
		return Deduplicate[T](within)(r)
	}
}

// Window sets the most messages that may be unacknowledged, from 1 to 65,535. The default is 10,000. A source reads at
// most one window for each commit, and a failure repeats at most one.
func Window[T any](messages int) dataflow.ReadOption[Message[T]] {
	return func(r *dataflow.Reading[Message[T]]) error {
		return configure(r.Source, "Window", func(s *source) error {
			if messages < 1 || messages > maxWindow {
				return fmt.Errorf(remedy.Say("option Window")+": %d; want 1 to %d", messages, maxWindow)
			}
			s.window = messages
			return nil
		})
	}
}

// AllowGaps lets the flow resume from an older checkpoint than its latest. The messages that it has acknowledged since
// then are missing.
func AllowGaps[T any]() dataflow.ReadOption[Message[T]] {
	return func(r *dataflow.Reading[Message[T]]) error {
		return configure(r.Source, "AllowGaps", func(s *source) error {
			s.allowsGaps = true
			return nil
		})
	}
}

// configure applies an option to the value of [dataflow.Reading.Source].
//
//go:noinline
func configure(reading any, option string, apply func(*source) error) error {
	s, ok := operator.As[interface{ untyped() *source }](reading)
	if !ok {
		return fmt.Errorf("option %s is for the sources of package queue", option)
	}
	return apply(s.untyped())
}

type typedSource[T any] struct {
	*source
	format format.Format[T]
	idOf   func(Message[T]) string // nil if the driver's ID applies
}

func (s *typedSource[T]) Open(
	ctx context.Context, split operator.Split, offset []byte,
) (dataflow.Reader[Message[T]], error) {
	r, err := s.open(ctx, string(split.Payload), offset)
	if err != nil {
		return nil, err
	}
	return typedReader[T]{r, s}, nil
}

type typedReader[T any] struct {
	*reader
	from *typedSource[T]
}

func (r typedReader[T]) Read(ctx context.Context, in *operator.Intake[Message[T]]) error {
	return r.read(ctx, in, func(d *Delivery) (isTaken bool, err error) {
		before := len(in.Values())
		m := &in.Slots(1)[0]
		*m = Message[T]{ID: d.ID, Topic: d.Topic, Time: d.Time, Header: d.Header, Redelivered: d.Redelivered}
		if err := r.from.format.Decode(d.Body, &m.Body); err != nil {
			return false, err
		}
		if r.from.idOf != nil {
			m.ID = r.from.idOf(*m)
		}
		if m.ID == "" && r.from.dedupeWithin > 0 {
			return false, errNoID(r.from.idOf != nil)
		}
		in.Take(1)
		return len(in.Values()) > before, nil
	})
}

//go:noinline
func errNoID(hasFunction bool) error {
	if hasFunction {
		return errors.New("the message has no ID by which to drop its repeats, because " +
			remedy.Say("the function of queue.DeduplicateBy has returned none"))
	}
	return errors.New("the message has no ID by which to drop its repeats; let the publisher set one, or " +
		remedy.Say("take it from the body with queue.DeduplicateBy"))
}
