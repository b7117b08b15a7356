package http

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/services"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Webhook is a record of a request that a [Listener] has taken. The records of one request differ only in Body.
type Webhook[T any] struct {
	ID       string // empty if the request has none; see [Listener.IDHeader]
	Received time.Time
	Header   map[string]string // those of [Listener.Headers], under the names given there
	Body     T
}

// ReadJSON adds a source of webhooks whose body is one JSON value. With T as json.RawMessage it keeps their text.
//
// A request is answered with 202 when a durable checkpoint contains it, so it takes effect exactly once from then on.
// Senders must repeat a request that gets 429, 503 or no answer. The flow may have taken it nevertheless, so a request
// whose ID has been seen is dropped; the steps NAME-ids and NAME-once do that. Webhooks keep their order.
//
// Bodies may be compressed with gzip, deflate, zstd or snappy, as their header Content-Encoding says.
func ReadJSON[T any](
	g *dataflow.Graph, name string, l Listener, opts ...dataflow.ReadOption[Webhook[T]],
) dataflow.Stream[Webhook[T]] {
	return readJSON(g, name, l, oneValue, opts)
}

// ReadJSONValues is [ReadFunc] for bodies with any number of JSON values, as log shippers send them: in an array, in
// lines, or one after the other. Each element of an array is a record, and so is each other value.
func ReadJSONValues[T any](
	g *dataflow.Graph, name string, l Listener, opts ...dataflow.ReadOption[Webhook[T]],
) dataflow.Stream[Webhook[T]] {
	return readJSON(g, name, l, eachValue, opts)
}

// ReadForm is [ReadJSON] for forms of the type application/x-www-form-urlencoded.
//
// A form is decoded like a JSON object with a string for each field, or an array of strings for one that is repeated.
// So a number needs the tag json:",string". If the only field is payload, as from GitHub and from Slack's buttons, its
// value is the record in JSON. A body that is a JSON object passes, too.
func ReadForm[T any](
	g *dataflow.Graph, name string, l Listener, opts ...dataflow.ReadOption[Webhook[T]],
) dataflow.Stream[Webhook[T]] {
	return readJSON(g, name, l, formValue, opts)
}

func readJSON[T any](
	g *dataflow.Graph, name string, l Listener, split splitter, opts []dataflow.ReadOption[Webhook[T]],
) dataflow.Stream[Webhook[T]] {
	f := format.JSON[T]()
	return read(g, name, l, partsOf(f), func(q *Request) (all []T, err error) {
		err = split(q, func(value []byte) error {
			if len(all) == q.maxRecords {
				return manyRecords()
			}
			all = append(all, *new(T))
			return f.Decode(value, &all[len(all)-1])
		})
		return all, err
	}, opts)
}

// Read is [ReadFunc] for bodies that are files of a format, such as [format.CSVFile] or [format.Lines].
func Read[T any](
	g *dataflow.Graph, name string, l Listener, f format.File[T], opts ...dataflow.ReadOption[Webhook[T]],
) dataflow.Stream[Webhook[T]] {
	file := container.Handle(f).Format()
	if file.CannotRead != nil {
		g.Fail(name, file.CannotRead)
	}
	return read(g, name, l, formatParts{file.Start, file.Checker}, func(q *Request) (all []T, err error) {
		n, err := decodeFile(file, q, func() unsafe.Pointer {
			all = append(all, *new(T))
			return unsafe.Pointer(&all[len(all)-1])
		})
		return all[:n], err
	}, opts)
}

// ReadFunc is [ReadJSON] with a function that returns the records of a request, for example from protobuf. Several
// goroutines call it at the same time. Its error refuses the request with 400, or with 503 if it is marked by
// [operator.Unavailable].
//
// A request takes effect as a whole or not at all: a checkpoint has all its records or none, and a repeated ID drops
// them all. A request without records is accepted at once.
func ReadFunc[T any](
	g *dataflow.Graph, name string, l Listener, decode func(*Request) ([]T, error),
	opts ...dataflow.ReadOption[Webhook[T]],
) dataflow.Stream[Webhook[T]] {
	g.Need(name, "function", decode)
	return read(g, name, l, formatParts{}, decode, opts)
}

func read[T any](
	g *dataflow.Graph, name string, l Listener, parts formatParts, decode func(*Request) ([]T, error),
	opts []dataflow.ReadOption[Webhook[T]],
) dataflow.Stream[Webhook[T]] {
	s := &source{Listener: l.withDefaults(), format: parts, record: reflect.TypeFor[T]()}
	s.decode = func(q *Request) (any, int, error) {
		records, err := decode(q)
		return records, len(records), err
	}
	var step *plan.Step
	all := dataflow.Read(g, name, typedSource[T]{s}, services.KeepStep(opts, &step)...)
	if err := s.Listener.check(&s.sender); err != nil {
		g.Fail(name, err)
	}
	if s.Remember < 0 {
		return all
	}

	// All webhooks have one key, because keys by ID would mix up their order.
	keyed := dataflow.KeyBy(all, name+"-ids", func(Webhook[T]) int { return 0 })
	return dataflow.Process(keyed, name+"-once", func() *deduper[T] {
		return &deduper[T]{ids: dataflow.NewMapState[string, bool]("ids", dataflow.ProcessingTTL(s.Remember))}
	}, services.FollowAliases(step, "-once"))
}

// ArrivalTime makes [Webhook.Received] the event time. It advances each second even without requests, so windows close.
func ArrivalTime[T any]() dataflow.ReadOption[Webhook[T]] {
	return func(r *dataflow.Reading[Webhook[T]]) error {
		s, ok := r.Source.(typedSource[T])
		if !ok {
			return errOtherSource("ArrivalTime")
		}
		s.advances = true
		return dataflow.EventTime(func(w Webhook[T]) time.Time { return w.Received }, 0)(r)
	}
}

// From makes a source follow the protocol of a sender.
func From[T any](sender Sender) dataflow.ReadOption[Webhook[T]] {
	return func(r *dataflow.Reading[Webhook[T]]) error {
		s, ok := r.Source.(typedSource[T])
		if !ok {
			return errOtherSource("From")
		}
		s.sender = sender
		return nil
	}
}

//go:noinline
func errOtherSource(option string) error {
	return fmt.Errorf("option %s is for the sources of package http", option)
}

// A deduper drops the requests whose ID it has seen.
//
// The records of a request follow each other, and no other request has their time of arrival. The decision for the
// latest request need not be state, because a reader does not resume within a request under the same ID.
type deduper[T any] struct {
	ids      dataflow.MapState[string, bool]
	received time.Time // of the latest request with an ID
	isKnown  bool      // its ID had been seen
}

// Process emits w unless an earlier request had its ID.
func (d *deduper[T]) Process(c *dataflow.Context[int, Webhook[T]], w Webhook[T]) (err error) {
	if w.ID != "" && !w.Received.Equal(d.received) {
		d.received = w.Received
		if _, d.isKnown, err = d.ids.Get(c, w.ID); d.isKnown {
			c.Count("duplicates", 1)
		} else if err == nil {
			err = d.ids.Put(c, w.ID, true)
		}
	}
	if err == nil && (w.ID == "" || !d.isKnown) {
		c.Emit(w)
	}
	return err
}

type typedSource[T any] struct{ *source }

func (s typedSource[T]) Open(ctx context.Context, _ operator.Split, at []byte) (dataflow.Reader[Webhook[T]], error) {
	r, err := s.open(ctx, at)
	return typedReader[T]{r}, err
}

type typedReader[T any] struct{ *reader }

func (r typedReader[T]) Read(ctx context.Context, in *operator.Intake[Webhook[T]]) error {
	return r.read(ctx, in.Full, func(q *request) {
		w := Webhook[T]{q.id + q.idSuffix, q.received, maps.Clone(q.header), q.records.([]T)[q.next]}
		in.Append(w, operator.MinTimestamp)
		in.Arrived(q.received)
	})
}
