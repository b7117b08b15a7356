package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
)

// A Consumer is a durable pull consumer with explicit acknowledgements, as the queue of [queue.Read]. It is for streams
// that remove what has been consumed: work queues, and those with the retention "interest".
//
// The ID of a message is its header Nats-Msg-Id, or else its place in the stream. The values of a repeated header are
// joined by commas.
type Consumer struct {
	stream  Stream
	durable string
}

var _ queue.Queue = Consumer{}

// Consumer returns a consumer that exists on the server, for [queue.Read]. Its settings choose the subjects and the
// start. Its max_ack_pending limits the messages for each commit.
func (s Server) Consumer(stream, durable string) Consumer { return Consumer{s.Stream(stream), durable} }

// String names the consumer, its stream and its server.
func (c Consumer) String() string { return fmt.Sprintf("the consumer %s of %v", c.durable, c.stream) }

// Probe implements [queue.Queue].
func (c Consumer) Probe(ctx context.Context, site operator.Site) error {
	return c.stream.server.with(ctx, site, func(conn *conn) error {
		stream, consumer, err := c.lookUp(ctx, conn)
		if err != nil {
			return err
		}
		for _, warning := range c.warnings(&stream.Config, &consumer.CachedInfo().Config) {
			site.Trouble(warning.What, warning.Remedy)
		}
		return nil
	})
}

// lookUp returns the stream and the consumer, if that suits a source.
func (c Consumer) lookUp(ctx context.Context, conn *conn) (*jetstream.StreamInfo, jetstream.Consumer, error) {
	if err := cmp.Or(c.stream.validate(), checkName("consumer", c.durable)); err != nil {
		return nil, nil, operator.Permanent(err)
	}
	stream, err := c.stream.lookUp(ctx, conn)
	if err != nil {
		return nil, nil, err
	}
	consumer, err := ask(ctx, conn, func(ctx context.Context) (jetstream.Consumer, error) {
		return stream.Consumer(ctx, c.durable)
	})
	var fault string
	switch {
	case errors.Is(err, jetstream.ErrConsumerNotFound):
		fault = "does not exist"
	case errors.Is(err, jetstream.ErrNotPullConsumer):
		fault = "pushes its messages"
	case err != nil:
		return nil, nil, err
	default:
		fault = faultOf(&consumer.CachedInfo().Config)
	}
	if fault != "" {
		return nil, nil, operator.Permanent(fmt.Errorf("the consumer %s; create one with: nats consumer add %s %s "+
			"--pull --ack explicit --defaults", fault, c.stream.name, c.durable))
	}
	return stream.CachedInfo(), consumer, nil
}

func faultOf(c *jetstream.ConsumerConfig) string {
	switch {
	case c.DeliverSubject != "":
		return "pushes its messages"
	case c.AckPolicy != jetstream.AckExplicitPolicy:
		return "does not take an acknowledgement for each message"
	case c.HeadersOnly:
		return "delivers only headers"
	case len(c.PriorityGroups) > 0:
		return "has priority groups"
	}
	return ""
}

// warnings describes the settings by which a consumer loses messages.
func (c Consumer) warnings(stream *jetstream.StreamConfig, own *jetstream.ConsumerConfig) []operator.Trouble {
	all := storageWarnings(stream)
	warn := func(remedy, format string, args ...any) {
		all = append(all, operator.Trouble{What: fmt.Sprintf(format, args...), Remedy: remedy})
	}
	if own.MaxDeliver > 0 {
		warn("set its max_deliver to -1",
			"the consumer %s gives a message up after %d deliveries, and each restart may cost one",
			c.durable, own.MaxDeliver)
	}
	if own.InactiveThreshold > 0 {
		warn("use a durable consumer without inactive_threshold",
			"the server deletes the consumer %s if the flow is down for %v", c.durable, own.InactiveThreshold)
	}
	if own.MemoryStorage {
		warn("use a consumer without mem_storage", "the consumer %s loses its place when its servers stop", c.durable)
	}
	isLimited := stream.MaxMsgs > 0 || stream.MaxBytes > 0 || stream.MaxMsgsPerSubject > 0
	if stream.Retention != jetstream.LimitsPolicy && isLimited && stream.Discard == jetstream.DiscardOld {
		warn("set its discard policy to new", "the stream %s drops waiting messages when it is full", stream.Name)
	}
	return all
}

// Subscribe implements [queue.Queue].
func (c Consumer) Subscribe(ctx context.Context, s queue.Subscription) (_ queue.Consumer, err error) {
	conn, err := c.stream.server.connect(ctx, s.Site)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			conn.close()
		}
	}()
	stream, consumer, err := c.lookUp(ctx, conn)
	if err != nil {
		return nil, err
	}
	return &subscription{
		conn: conn, handle: consumer, fetcher: newFetcher(conn, consumer), terms: termsOf(consumer.CachedInfo()),
		closeTime: closeTime,
		idPrefix:  strconv.FormatInt(stream.Created.UnixNano(), 36) + "-",
	}, nil
}

func termsOf(info *jetstream.ConsumerInfo) queue.Terms {
	waits := append([]time.Duration{info.Config.AckWait}, info.Config.BackOff...)
	terms := queue.Terms{
		Window: max(0, info.Config.MaxAckPending), WindowSetting: "max_ack_pending",
		MaxDeliveries: max(0, info.Config.MaxDeliver), CanPause: true, Lease: slices.Min(waits),
	}
	if info.NumAckPending > 0 {
		terms.Disorder = slices.Max(waits) + time.Second // the server's timer is not exact
	}
	return terms
}

// A subscription pulls from a durable consumer. A receipt is the reply subject of its message.
type subscription struct {
	conn      *conn
	handle    jetstream.Consumer
	fetcher   *fetcher
	terms     queue.Terms
	idPrefix  string
	closeTime time.Duration // for handing messages back

	mu   sync.Mutex
	held []string // the receipts that have not been acknowledged
}

func (s *subscription) Terms() queue.Terms { return s.terms }

func (s *subscription) Receive(ctx context.Context, limit int) ([]queue.Delivery, error) {
	messages, err := s.fetcher.receive(ctx, limit)
	if err != nil {
		return nil, s.diagnose(ctx, err)
	}
	received := make([]queue.Delivery, len(messages))
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, m := range messages {
		if received[i], err = s.convert(m); err != nil {
			return nil, err
		}
		s.held = append(s.held, m.Reply())
	}
	return received, nil
}

// diagnose adds a remedy to the error of a fetch. The client has no error value for a consumer that is too busy, nor
// for a message that it mistakes for a status of the server.
func (s *subscription) diagnose(ctx context.Context, err error) error {
	if errors.Is(err, nats.ErrNoResponders) {
		return errLostFetch
	}
	ctx, cancel := context.WithTimeout(ctx, closeTime)
	defer cancel()
	info, infoErr := ask(ctx, s.conn, s.handle.Info)
	if infoErr == nil && info.NumWaiting >= info.Config.MaxWaiting {
		return fmt.Errorf("%w; other clients have all %d requests that the consumer's max_waiting allows, so stop "+
			"them, or create the consumer with a higher limit", err, info.Config.MaxWaiting)
	}
	if _, isKnown := errors.AsType[jetstream.JetStreamError](err); infoErr == nil && !isKnown && err != errLostFetch {
		return fmt.Errorf("a request for messages has ended (%w); the client cannot read an empty message with the "+
			"header Status, so if the stream has one, delete it, and let its publisher rename that header", err)
	}
	return err
}

func (s *subscription) convert(m jetstream.Msg) (queue.Delivery, error) {
	d, err := parseReply(m.Reply())
	if err != nil {
		return queue.Delivery{}, err
	}
	header := m.Headers()
	to := queue.Delivery{
		ID: header.Get(jetstream.MsgIDHeader), Topic: m.Subject(), Time: time.Unix(0, d.time).UTC(),
		Redelivered: d.returns > 0, Returns: d.returns, Body: m.Data(), IsRemoval: isRemoval(header, m.Data()),
		Receipt: m.Reply(),
	}
	if to.ID == "" {
		to.ID = s.idPrefix + strconv.FormatUint(d.sequence, 10)
	}
	if len(header) > 0 {
		to.Header = make(map[string]string, len(header))
		for name, values := range header {
			to.Header[name] = strings.Join(values, ",")
		}
	}
	return to, nil
}

func (s *subscription) Acknowledge(ctx context.Context, receipts []any) error {
	if err := s.answer(ctx, receipts, "+ACK"); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = slices.Delete(s.held, 0, len(receipts))
	return nil
}

func (s *subscription) Extend(ctx context.Context, receipts []any) error {
	return s.answer(ctx, receipts, "+WPI")
}

// answer sends the same answer to all receipts. The consumer takes them in order, so it only has to confirm the last.
func (s *subscription) answer(ctx context.Context, receipts []any, answer string) error {
	if len(receipts) == 0 {
		return nil
	}
	defer context.AfterFunc(ctx, s.conn.abort)()
	body, last := []byte(answer), len(receipts)-1
	_, err := ask(ctx, s.conn, func(ctx context.Context) (*nats.Msg, error) {
		for _, receipt := range receipts[:last] {
			if err := s.conn.nc.Publish(receipt.(string), body); err != nil {
				return nil, err
			}
		}
		return s.conn.nc.RequestWithContext(ctx, receipts[last].(string), body)
	})
	return err
}

func (s *subscription) Backlog(ctx context.Context) (int64, error) {
	info, err := ask(ctx, s.conn, s.handle.Info)
	if err != nil {
		return 0, err
	}
	return int64(info.NumPending), nil
}

// Close hands the unacknowledged messages back. The server repeats them in this order, ahead of new ones, and the next
// subscription need not wait for their leases.
func (s *subscription) Close() error {
	defer s.conn.close()
	unread := s.fetcher.finish() // an open request would get the messages again
	var receipts []any
	for _, receipt := range s.held {
		receipts = append(receipts, receipt)
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.closeTime)
	defer cancel()
	return s.answer(ctx, append(receipts, unread...), "-NAK")
}
