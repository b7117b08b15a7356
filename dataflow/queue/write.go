package queue

import (
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/internal/render"
	"github.com/flyball-stream/flyball/dataflow/internal/services"
	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// WriteJSON is [Write] with a JSON value as the body of each message.
func WriteJSON[T any](s dataflow.Stream[T], name string, to Target, opts ...WriteOption) {
	Write(s, name, to, format.JSON[T](), opts...)
}

// Write publishes each record as a message when its commit is durable. The records of a subtask keep their order, and
// the sink has the parallelism of the step that makes s. While the broker is away, the flow waits.
//
// After a failure some messages are published again, under the same IDs. So the flow cannot be [dataflow.ExactlyOnce],
// unless the target is a [Deduplicator] or the sink has the option [ConsumersDeduplicate]. A record that cannot be
// encoded, or that the broker refuses, goes to the policy of [dataflow.OnRefused].
func Write[T any](s dataflow.Stream[T], name string, to Target, f format.Format[T], opts ...WriteOption) {
	g := s.Graph()
	d, others := newDestination(g, name, to, f, process.BuilderOf(g).Parallelism(s), opts)
	d.hasSecret = render.HasSecret(reflect.TypeFor[T]())
	route, isRoute := d.route.(func(T) string)
	headers, isHeaders := d.headers.(func(T) map[string]string)
	if d.route != nil && (!isRoute || route == nil) {
		g.Fail(name, errFunction("Route", reflect.TypeOf(route)))
	}
	if d.headers != nil && (!isHeaders || headers == nil) {
		g.Fail(name, errFunction("Headers", reflect.TypeOf(headers)))
	}
	encode := func(dst []byte, v *T) ([]byte, error) {
		m := Outgoing{Time: time.Now()}
		if route != nil {
			m.Topic = route(*v)
		}
		if headers != nil {
			m.Header = headers(*v)
		}
		return f.Append(appendEnvelope(dst, &m), v)
	}
	dataflow.Write(s, name, outbox.Sink(d, encode), others...)
}

//go:noinline
func errFunction(option string, want reflect.Type) error {
	return fmt.Errorf("option %s: want a %v that is not nil", option, want)
}

// A WriteOption is an option of [Write], such as [Route], or of any step, such as [dataflow.OnRefused].
type WriteOption interface{ Adjust(*plan.Step) }

type writeOption func(*destination)

// Adjust does nothing, because the option is for the sink and not for the step.
func (writeOption) Adjust(*plan.Step) {}

// Route chooses the subject, topic, routing key or stream of each record. For an empty result the target's own applies.
func Route[T any](topic func(T) string) WriteOption {
	return writeOption(func(d *destination) { d.route = topic })
}

// Headers gives each message the headers that a function returns for its record.
func Headers[T any](of func(T) map[string]string) WriteOption {
	return writeOption(func(d *destination) { d.headers = of })
}

// ConsumersDeduplicate declares that all consumers drop a message whose ID they have seen, as a source with
// [Deduplicate] does. The flow may then be [dataflow.ExactlyOnce].
func ConsumersDeduplicate() WriteOption {
	return writeOption(func(d *destination) { d.consumersDedupe = true })
}

// AllowRepeats lets the flow resume from an older checkpoint than its latest. The records since then are published
// again under new IDs.
func AllowRepeats() WriteOption {
	return writeOption(func(d *destination) { d.allowsRepeats = true })
}

// newDestination applies the options for the sink, and returns those for the step.
//
//go:noinline
func newDestination(
	g *dataflow.Graph, name string, to Target, f any, parallelism int, opts []WriteOption,
) (d *destination, others []dataflow.Option) {
	d = &destination{target: to, format: f}
	g.Need(name, "target", to)
	services.NeedFormat(g, name, f, format.Checker.CheckAppend)
	for _, o := range opts {
		if own, ok := o.(writeOption); ok {
			own(d)
		} else if g.Need(name, "option", o) {
			others = append(others, o.Adjust)
		}
	}
	return d, append(others, func(s *plan.Step) {
		if s.Parallelism != 0 && s.Parallelism != parallelism {
			g.Fail(name, errors.New("option Parallelism would mix up the records of a key; remove it"))
		}
		s.Parallelism = parallelism
	})
}
