package nats

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

const (
	// fetchTime is how long a fetch stays open. It is short because a subscription that closes waits for its end.
	fetchTime = time.Second / 2
	// fetchGrace is how much longer the client waits for the server to end a fetch. It then gives up without an error.
	fetchGrace = time.Second
)

var errLostFetch = errors.New("the consumer does not answer a request for messages; check that it has a leader")

// A fetcher reads a durable consumer with the client's Fetch, one request at a time.
//
// A request has no limit in bytes. Some servers report the end of such a request ahead of its messages, which the
// client then drops. So the fetcher keeps to a consumer's max_bytes by asking for fewer messages.
type fetcher struct {
	conn     *conn
	consumer jetstream.Consumer
	maxBatch int
	maxBytes int // or 0
	expires  time.Duration

	open    jetstream.MessageBatch // or nil
	began   time.Time
	missing int // messages that the open request may still bring
	largest int // bytes of a message of the latest request that has brought any
	isEmpty bool
}

func newFetcher(c *conn, consumer jetstream.Consumer) *fetcher {
	config := &consumer.CachedInfo().Config
	return &fetcher{
		conn: c, consumer: consumer, maxBatch: cmp.Or(config.MaxRequestBatch, maxPull),
		maxBytes: config.MaxRequestMaxBytes, largest: config.MaxRequestMaxBytes,
		expires: min(fetchTime, cmp.Or(config.MaxRequestExpires, fetchTime)),
	}
}

// request asks for up to limit messages.
func (f *fetcher) request(limit int) error {
	limit = min(limit, f.maxBatch)
	if f.maxBytes > 0 {
		limit = min(limit, max(1, f.maxBytes/f.largest))
	}
	began := time.Now()
	open, err := f.consumer.Fetch(limit, jetstream.FetchMaxWait(f.expires))
	if err != nil {
		return cmp.Or(context.Cause(f.conn.alive), explain(err))
	}
	f.open, f.began, f.missing, f.isEmpty = open, began, limit, true
	return nil
}

// receive waits for a message or the end of a request, and returns the messages at hand, up to limit.
func (f *fetcher) receive(ctx context.Context, limit int) ([]jetstream.Msg, error) {
	if f.open == nil {
		if err := f.request(limit); err != nil {
			return nil, err
		}
	}
	arrivals, giveUp := f.open.Messages(), f.began.Add(f.expires+fetchGrace)
	isWatched := time.Now().Before(giveUp) // otherwise nobody has seen when the request ended
	select {
	case m, ok := <-arrivals:
		if ok {
			return f.takeFrom(m, arrivals, limit), nil
		}
	case <-f.conn.alive.Done():
		return nil, context.Cause(f.conn.alive)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	err := f.open.Error()
	f.open = nil
	if err == nil && isWatched && !time.Now().Before(giveUp) {
		return nil, errLostFetch
	}
	return nil, err
}

// takeFrom returns first and the messages that have arrived behind it, up to limit.
func (f *fetcher) takeFrom(first jetstream.Msg, arrivals <-chan jetstream.Msg, limit int) []jetstream.Msg {
	messages := make([]jetstream.Msg, min(limit, 1+len(arrivals)))
	messages[0] = first
	for i := 1; i < len(messages); i++ {
		messages[i] = <-arrivals
	}
	if f.isEmpty {
		f.largest, f.isEmpty = 0, false
	}
	if f.maxBytes > 0 {
		for _, m := range messages {
			f.largest = max(f.largest, sizeOf(m))
		}
	}
	f.missing -= len(messages)
	if f.missing == 0 {
		f.open = nil
	}
	return messages
}

// sizeOf returns about the bytes that a message counts towards max_bytes.
func sizeOf(m jetstream.Msg) int {
	size := len(m.Subject()) + len(m.Reply()) + len(m.Data())
	for name, values := range m.Headers() {
		for _, value := range values {
			size += len(name) + len(value) + len(": \r\n")
		}
	}
	return size
}

// finish waits for the end of the open request, and returns the receipts of its remaining messages. To cancel the
// request would drop those that are on their way.
func (f *fetcher) finish() (receipts []any) {
	if f.open == nil {
		return nil
	}
	for arrivals := f.open.Messages(); ; {
		select {
		case m, ok := <-arrivals:
			if !ok {
				return receipts
			}
			receipts = append(receipts, m.Reply())
		case <-f.conn.alive.Done():
			return receipts
		}
	}
}
