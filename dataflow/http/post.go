package http

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"
	"reflect"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/internal/render"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// PostJSON posts each record as JSON when its checkpoint is durable. Records with the same key are sent in order, each
// after the answer to the one before. After a failure a request may be repeated, with the same Idempotency-Key.
//
// While the receiver is slow or away, up to 16 MiB of requests wait in the backlog of package outbox, and the flow goes
// on. Beyond that, and on a cluster, the flow waits. A record that is answered with 400, 413 or 422 goes to the policy
// of [dataflow.OnRefused], or to [DeadLetters]. The sink has the parallelism of the step that makes s, which keeps the
// order.
func PostJSON[T any](s dataflow.Stream[T], name string, to Endpoint, key func(T) string, opts ...PostOption) {
	if !s.Graph().Need(name, "function", key) {
		return
	}
	f := format.JSON[T]()
	p, others := newPoster(s.Graph(), name, to, process.BuilderOf(s.Graph()).Parallelism(s), opts)
	if err := f.(format.Checker).CheckAppend(); err != nil {
		s.Graph().Fail(name, err)
	}
	route, ok := p.route.(func(T) Target)
	if p.layout.IsRouted && !ok {
		s.Graph().Fail(name, errRoute(reflect.TypeFor[T]()))
	}
	encode := func(dst []byte, v *T) (_ []byte, err error) {
		dst = appendKey(dst, key(*v))
		if route != nil {
			if dst, err = p.appendTarget(dst, route(*v)); err != nil {
				return dst, err
			}
		}
		return f.Append(dst, v)
	}
	p.recordOf = recordOf(reflect.TypeFor[T]())
	if p.isAtOnce {
		dataflow.Write(s, name, directSink[T]{direct{p}, encode}, others...)
		return
	}
	dataflow.Write(s, name, outbox.QueuedSink(committed{p}, encode), others...)
}

//go:noinline
func errRoute(record reflect.Type) error {
	return fmt.Errorf("option Route: want a func(%v) http.Target that is not nil", record)
}

// recordOf returns the function that describes a refused record by its body.
func recordOf(record reflect.Type) func(body []byte) any {
	if !render.HasSecret(record) {
		return func(body []byte) any { return string(body) }
	}
	return func(body []byte) any {
		v := reflect.New(record)
		_ = json.Unmarshal(body, v.Interface()) // a part of the record is better than a text with its secrets
		return v.Elem().Interface()
	}
}

// keyBytes is the length of the hash of the key, which precedes the body in an encoded record.
const keyBytes = 4

//go:noinline
func appendKey(dst []byte, key string) []byte {
	return binary.LittleEndian.AppendUint32(dst, crc32.ChecksumIEEE([]byte(key)))
}

// A PostOption is an option of [PostJSON], such as [Batch], or of any step, such as [dataflow.OnRefused].
type PostOption interface{ Adjust(*plan.Step) }

type postOption func(*poster)

// Adjust does nothing, because the option is for the sink and not for the step.
func (postOption) Adjust(*plan.Step) {}

// Batch makes each request a JSON array of up to n records. If the receiver refuses it, its halves are sent.
func Batch(n int) PostOption {
	return postOption(func(p *poster) { p.layout.Batch, p.layout.IsArray, p.layout.IsLines = n, true, false })
}

// BatchLines is [Batch] with a line for each record instead of an array, under the type application/x-ndjson.
func BatchLines(n int) PostOption {
	return postOption(func(p *poster) { p.layout.Batch, p.layout.IsArray, p.layout.IsLines = n, false, true })
}

// RateLimit spaces the requests of the step evenly, so that at most n begin in a period. Repetitions count, too. While
// records come faster, they fill the outbox, and then the flow slows down. It cannot be combined with [AtOnce].
func RateLimit(n int, period time.Duration) PostOption {
	return postOption(func(p *poster) {
		if n < 1 || period <= 0 {
			p.mistake = fmt.Errorf("option RateLimit: %d in %v; want more than 0 of both", n, period)
			return
		}
		p.interval = (period-1)/time.Duration(n) + 1
	})
}

// A Verdict is the meaning of an answer for the records of its request.
type Verdict int

// The verdicts of [Judge].
const (
	ByStatus  Verdict = iota // the status decides
	Delivered                // as with 200
	Refused                  // as with 400
	Repeat                   // as with 503
)

// Judge lets a function interpret each answer, for receivers that report a failure in the body of a 200, or a
// repetition in the body of a 400. It gets the first MiB of the body. Several goroutines call it at the same time.
// It cannot refuse a record for a 401, which any record gets while a token is rotated; only [RefuseOn] can.
func Judge(judge func(Answer) Verdict) PostOption {
	return postOption(func(p *poster) {
		p.judge = judge
		if judge == nil {
			p.mistake = errors.New("option Judge: the function is nil")
		}
	})
}

// Concurrency sets the most requests that are under way at a time, with [AtOnce] for each subtask. The default is 8.
func Concurrency(n int) PostOption { return postOption(func(p *poster) { p.layout.Lanes = n }) }

// Header adds a header to each request. For secrets see [Endpoint].
func Header(name, value string) PostOption {
	return postOption(func(p *poster) { p.header.Add(name, value) })
}

// RefuseOn makes answers with these statuses refuse the record, as 400 does. Otherwise they are repeated without end.
// It is for receivers that answer a record about something that is gone with 404, for example.
func RefuseOn(statuses ...int) PostOption {
	return postOption(func(p *poster) { p.refusing = append(p.refusing, statuses...) })
}

// AcceptOn makes answers with these statuses count as 200 does. It is for receivers that answer a repetition with 409.
func AcceptOn(statuses ...int) PostOption {
	return postOption(func(p *poster) { p.accepting = append(p.accepting, statuses...) })
}

// AtOnce sends records without waiting for their checkpoint. After a failure some are sent again under new idempotency
// keys, so the flow cannot be [dataflow.ExactlyOnce].
func AtOnce() PostOption { return postOption(func(p *poster) { p.isAtOnce = true }) }

// AllowRepeats lets the flow resume from an older checkpoint than its latest. The records since then are sent again
// under new idempotency keys.
func AllowRepeats() PostOption { return postOption(func(p *poster) { p.allowsRepeats = true }) }

const maxLanes = 1024

// newPoster applies the options for the sink, and returns those for the step.
//
//go:noinline
func newPoster(
	g *dataflow.Graph, name string, to Endpoint, parallelism int, opts []PostOption,
) (p *poster, others []dataflow.Option) {
	p = &poster{options: options{to: to, header: http.Header{}}, layout: layout{Lanes: 8, Batch: 1}, pathOf: g.Path}
	p.refusing = []int{http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity}
	for _, o := range opts {
		if own, ok := o.(postOption); ok {
			own(p)
		} else if g.Need(name, "option", o) {
			others = append(others, o.Adjust)
		}
	}
	p.encodedLayout = p.layout.encode()
	if err := errors.Join(to.check(), to.checkOAuth(), p.mistake, p.checkOptions()); err != nil {
		g.Fail(name, err)
	}
	if p.layout.Batch > 1 && slices.Contains(p.refusing, http.StatusConflict) {
		g.Warn(name, "a batch that gets 409 is sent again in halves, under new idempotency keys; if the receiver "+
			"answers repetitions with 409, it gets their records twice, so use the option "+
			remedy.Say("AcceptOn instead of RefuseOn"))
	}
	return p, append(others, func(s *plan.Step) {
		if s.Parallelism != 0 && s.Parallelism != parallelism {
			g.Fail(name, errors.New("option Parallelism would mix up the records of a key; see Concurrency"))
		}
		s.Parallelism = parallelism
	})
}

func (p *poster) checkOptions() error {
	if n := p.layout.Lanes; n < 1 || n > maxLanes {
		return fmt.Errorf(remedy.Say("option Concurrency")+": %d; want 1 to %d", n, maxLanes)
	}
	if p.layout.Batch < 1 {
		return fmt.Errorf("option Batch: %d; want 1 or more", p.layout.Batch)
	}
	if p.isAtOnce && p.interval > 0 {
		return errors.New(remedy.Say("option RateLimit cannot hold for the whole step with AtOnce") +
			", which sends from each host; " + remedy.Say("remove AtOnce"))
	}
	if slices.Min(p.refusing) < 300 || slices.Max(p.refusing) > 599 {
		return errors.New("option RefuseOn: want statuses from 300 to 599")
	}
	for _, status := range p.accepting {
		if status < 300 || status > 599 || slices.Contains(p.refusing, status) {
			return fmt.Errorf(
				remedy.Say("option AcceptOn")+": %d; want a status from 300 to 599 that refuses no record", status)
		}
	}
	for name, values := range p.header {
		for _, value := range values {
			if !isHeaderName(name) || !isHeaderValue(value) {
				return fmt.Errorf(remedy.Say("option Header")+": %q has a character that HTTP does not allow", name)
			}
		}
	}
	return nil
}

// A directSink is the sink of [AtOnce]. It is its own writer, because Write returns only when all records are sent.
type directSink[T any] struct {
	direct
	encode func(dst []byte, v *T) ([]byte, error)
}

func (s directSink[T]) Open(context.Context, operator.Place) (dataflow.Writer[T], error) {
	return s, nil
}

func (s directSink[T]) Write(ctx context.Context, b *operator.Records[T]) error {
	records := make([][]byte, 0, len(b.Values))
	for i := range b.Values {
		if record, err := s.encode(nil, &b.Values[i]); err == nil {
			records = append(records, record)
		} else if err := s.poster.client.site.Refuse(b.Values[i], err); err != nil {
			return err
		}
	}
	return s.send(ctx, records)
}

// direct has the methods of a directSink that do not show the type of its records.
type direct struct{ poster *poster }

func (d direct) Unwrap() any                                    { return d.poster }
func (direct) Delivery() operator.Delivery                      { return operator.AtLeastOnce }
func (direct) Recover(context.Context, operator.Recovery) error { return nil }
func (direct) Commit(context.Context, []byte) error             { return nil }
func (direct) Prepare(uint64) (operator.Prepared, error)        { return nil, nil }
func (direct) Close() error                                     { return nil }

//go:noinline
func (d direct) send(ctx context.Context, records [][]byte) error {
	delivery := d.poster.client.newDelivery(ctx, d.poster.layout, outbox.Batch{})
	delivery.add(rand.Text(), slices.All(records))
	return delivery.wait()
}
