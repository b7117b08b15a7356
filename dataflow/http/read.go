package http

import (
	"context"
	"errors"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Webhook is a request that a [Listener] has taken.
type Webhook[T any] struct {
	ID       string // empty if the request has none; see [Listener.IDHeader]
	Received time.Time
	Header   map[string]string // those of [Listener.Headers], under the names given there
	Body     T
}

// ReadJSON adds a source of webhooks whose bodies are JSON. With T as json.RawMessage it keeps their text.
//
// A request is answered with 202 when a durable checkpoint contains it, so it takes effect exactly once from then on.
// Senders must repeat a request that gets 429, 503 or no answer. The flow may have taken it nevertheless, so a request
// whose ID has been seen is dropped; the steps NAME-ids and NAME-once do that. Webhooks keep their order.
func ReadJSON[T any](
	g *dataflow.Graph, name string, l Listener, opts ...dataflow.ReadOption[Webhook[T]],
) dataflow.Stream[Webhook[T]] {
	l, err := l.withDefaults()
	if err != nil {
		g.Fail(name, err)
	}
	f := format.JSON[T]()
	s := &source{Listener: l, decode: func(body []byte) (any, error) {
		v := new(T)
		return v, f.Decode(body, v)
	}}
	all := dataflow.Read(g, name, typedSource[T]{s}, opts...)
	if l.Remember < 0 {
		return all
	}

	// All webhooks have one key, because keys by ID would mix up their order.
	keyed := dataflow.KeyBy(all, name+"-ids", func(Webhook[T]) int { return 0 })
	return dataflow.Process(keyed, name+"-once", func() *deduper[T] {
		return &deduper[T]{dataflow.NewMapState[string, bool]("ids", dataflow.ProcessingTTL(l.Remember))}
	})
}

// ArrivalTime makes [Webhook.Received] the event time. It advances each second even without requests, so windows close.
func ArrivalTime[T any]() dataflow.ReadOption[Webhook[T]] {
	return func(r *dataflow.Reading[Webhook[T]]) error {
		s, ok := r.Source.(typedSource[T])
		if !ok {
			return errors.New("option ArrivalTime is for http.ReadJSON")
		}
		s.advances = true
		return dataflow.EventTime(func(w Webhook[T]) time.Time { return w.Received }, 0)(r)
	}
}

type deduper[T any] struct {
	ids dataflow.MapState[string, bool]
}

// Process emits w unless its ID has been seen.
func (d *deduper[T]) Process(c *dataflow.Context[int, Webhook[T]], w Webhook[T]) error {
	if w.ID == "" {
		c.Emit(w)
		return nil
	}
	_, isKnown, err := d.ids.Get(c, w.ID)
	if err != nil {
		return err
	}
	if isKnown {
		c.Count("duplicates", 1)
		return nil
	}
	c.Emit(w)
	return d.ids.Put(c, w.ID, true)
}

type typedSource[T any] struct{ *source }

func (s typedSource[T]) Open(ctx context.Context, _ operator.Split, _ []byte) (dataflow.Reader[Webhook[T]], error) {
	r, err := s.open(ctx)
	return typedReader[T]{r}, err
}

type typedReader[T any] struct{ *reader }

func (r typedReader[T]) Read(ctx context.Context, in *operator.Intake[Webhook[T]]) error {
	return r.read(ctx, in.Full, func(q *request) {
		in.Append(Webhook[T]{q.id, q.received, q.header, *q.body.(*T)}, operator.MinTimestamp)
		in.Arrived(q.received)
	})
}
