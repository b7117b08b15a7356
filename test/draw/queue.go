package draw

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
)

var queueOptions = [][]string{{"Queue"}, {"", "Window=16"}}

// lostAcknowledgements is how many acknowledged messages a broker delivers again to a new consumer.
const lostAcknowledgements = 3

// drawQueues turns some sources with one endless split into queues.
func (d *drawing) drawQueues() {
	for i, l := range d.Sources {
		isUnfit := l.Int("splits") > 1 || slices.ContainsFunc([]string{"files", "Retime", "MaxBehind"}, l.Has)
		if isUnfit || d.r.IntN(2) == 0 {
			continue
		}
		words := append(without(l.Words, "Acknowledge", "Urgent", "Committed", "slow"), d.choose(queueOptions)...)
		// A small window would not keep up. Micro-batches read one in each interval, and a slow bucket delays the
		// acknowledgements that free it.
		if d.Settings.Has("micro-batches") || d.Settings.Has("behind") && l.Int("records") >= 100 {
			words = without(words, "Window")
		}
		d.Sources[i].Words = words
	}
}

// numbered is the body of a message.
type numbered struct {
	Event
	Number int // of the records up to this one
}

type message = queue.Message[numbered]

// readQueue adds a source with the word Queue.
func (s source) readQueue(at *site, letters *dataflow.Stream[dataflow.DeadLetter]) dataflow.Stream[Event] {
	name, _ := at.names()
	window := cmp.Or(s.Int("Window"), 1000)
	opts := append(readOptions(s.Line, at, func(m message) time.Time { return timeOf(m.Body.Event) }, nil, letters),
		queue.Deduplicate[numbered](1000*time.Hour), queue.Window[numbered](window), queue.AllowGaps[numbered](),
		func(r *dataflow.Reading[message]) error {
			r.Step.Source.Source = countingSource{r.Step.Source.Source, s.ledger, window}
			return nil
		})
	messages := queue.ReadJSON(at.g, name, broker{s}, opts...)
	return dataflow.Map(messages, at.part("bodies"), func(m message) Event { return m.Body.Event })
}

// A broker delivers the records of a source in order, from those that the ledger has as acknowledged.
type broker struct{ source source }

func (b broker) String() string                             { return "the queue " + b.source.Name }
func (b broker) Probe(context.Context, operator.Site) error { return nil }

func (b broker) Subscribe(context.Context, queue.Subscription) (queue.Consumer, error) {
	c := &consumer{source: b.source, records: b.source.splits[0].records, repeatsUpTo: b.source.ledger.acknowledged(0)}
	c.next.Store(int64(max(0, c.repeatsUpTo-lostAcknowledgements)))
	return c, nil
}

type consumer struct {
	source      source
	records     []record
	repeatsUpTo int // the records before it have been returned once
	next        atomic.Int64
}

// Terms gives a source with a small window a broker that counts deliveries, so that it begins with one message.
func (c *consumer) Terms() queue.Terms {
	if c.source.Has("Window") {
		return queue.Terms{MaxDeliveries: 20, CanPause: true}
	}
	return queue.Terms{}
}

func (c *consumer) Extend(context.Context, []any) error { return nil }
func (c *consumer) Close() error                        { return nil }

func (c *consumer) Receive(ctx context.Context, limit int) (all []queue.Delivery, _ error) {
	r := reader{source: c.source, records: c.records, next: int(c.next.Load())}
	for !r.hasRecord() {
		if err := sleep(ctx, r.untilRecord()); err != nil {
			return nil, err
		}
	}
	if c.source.service.mustFail.Swap(false) {
		return nil, errInjected
	}
	for ; r.hasRecord() && len(all) < limit; r.next++ {
		body, err := json.Marshal(numbered{r.records[r.next].Event, r.next + 1})
		if err != nil {
			return nil, err
		}
		returns := int(bit(r.next < c.repeatsUpTo))
		all = append(all, queue.Delivery{ID: strconv.Itoa(r.next), Body: body, Returns: returns, Receipt: r.next + 1})
	}
	c.next.Store(int64(r.next))
	return all, nil
}

func (c *consumer) Acknowledge(_ context.Context, receipts []any) error {
	c.source.ledger.acknowledge(0, receipts[len(receipts)-1].(int))
	return nil
}

func (c *consumer) Backlog(context.Context) (n int64, _ error) {
	for _, r := range c.records[c.next.Load():] {
		n += bit(r.arrives <= sinceStart())
	}
	return n, nil
}

// A countingSource puts the number of records that a queue's source has read before its offsets, which count repeats.
// So the checks can tell what a checkpoint contains.
type countingSource struct {
	operator.Source
	ledger *ledger
	window int
}

// cutOffset returns the number of records at the start of an offset, and the rest.
func cutOffset(offset []byte) (records int, rest []byte) {
	number, rest, _ := bytes.Cut(offset, []byte(" "))
	records, _ = strconv.Atoi(string(number)) // 0 without an offset
	return records, rest
}

func (s countingSource) Unwrap() any { return s.Source }

func (s countingSource) Check(ctx context.Context, t operator.Trial) error {
	t.Positions = slices.Clone(t.Positions)
	for i, p := range t.Positions {
		_, t.Positions[i].Offset = cutOffset(p.Offset)
	}
	c, _ := operator.As[operator.Checker](s.Source)
	return c.Check(ctx, t)
}

func (s countingSource) Open(ctx context.Context, split operator.Split, offset []byte) (operator.Reader, error) {
	records, rest := cutOffset(offset)
	if err := s.ledger.resume(records, s.window); err != nil {
		return nil, err
	}
	r, err := s.Source.Open(ctx, split, rest)
	return &countingReader{r, records}, err
}

type countingReader struct {
	operator.Reader
	records int
}

func (r *countingReader) Unwrap() any { return r.Reader }

func (r *countingReader) Offset() []byte {
	return fmt.Appendf(nil, "%d %s", r.records, r.Reader.Offset())
}

func (r *countingReader) Read(ctx context.Context, f *operator.Fetch) error {
	if err := r.Reader.Read(ctx, f); err != nil {
		return err
	}
	for _, m := range f.Batch.(*operator.Records[message]).Values {
		r.records = max(r.records, m.Body.Number)
	}
	if f.Refused == nil {
		return nil
	}
	for _, letter := range f.Refused.Values {
		var body numbered
		if err := json.Unmarshal(letter.Raw, &body); err != nil {
			return err
		}
		r.records = max(r.records, body.Number)
	}
	return nil
}

func (r *countingReader) Acknowledge(ctx context.Context, offset []byte) error {
	_, rest := cutOffset(offset)
	a, _ := operator.As[operator.Acknowledger](r.Reader)
	return a.Acknowledge(ctx, rest)
}
