package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/flyball-stream/flyball/dataflow/internal/trouble"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A consumer reads a queue on one channel. Each window has its own subscription there.
//
// Invariant: Receive returns deliveries in the order of their tags and without a gap, because an acknowledgement covers
// all lower tags.
type consumer struct {
	*connection
	queue     Queue
	queueType queueType
	name      string
	site      operator.Site
	terms     queue.Terms
	census    *census
	troubles  trouble.Set
	arrived   chan amqp.Delivery
	hasGap    bool          // set before arrived is closed
	left      chan struct{} // closed by Close

	acked     uint64    // the highest tag that has been acknowledged
	settledAt time.Time // of the latest acknowledgement for a replaced subscription

	mu            sync.Mutex
	latest        *subscription
	subscriptions []*subscription // that forward has yet to read
	replacedUpTo  uint64          // the highest tag that a replaced subscription may have
}

// A subscription is a consumer in the words of AMQP.
type subscription struct {
	deliveries <-chan amqp.Delivery
	spent      chan struct{} // may be closed if it gets no more deliveries, although it is not cancelled
}

// consume adds a subscription. Its number is also its priority. It needs the lock once forward runs.
func (c *consumer) consume(window int, number int32, isExclusive bool) error {
	if err := c.channel.Qos(window, 0, false); err != nil {
		return err
	}
	var arguments amqp.Table
	if number > 0 {
		arguments = amqp.Table{"x-priority": number}
	}
	from, err := c.channel.Consume(c.queue.name, c.tagOf(number), false, isExclusive, false, false, arguments)
	if err == nil {
		c.latest = &subscription{from, make(chan struct{})}
		c.subscriptions, c.replacedUpTo = append(c.subscriptions, c.latest), math.MaxUint64
	}
	return err
}

func (c *consumer) tagOf(number int32) string { return fmt.Sprintf("%s-%d", c.name, number) }

// receive returns false when the subscription has ended.
func (s *subscription) receive() (d amqp.Delivery, ok bool) {
	select {
	case d, ok = <-s.deliveries:
	case <-s.spent:
	}
	return d, ok
}

// nextSubscription takes the last tag of the one before. It returns nil if there is no other.
func (c *consumer) nextSubscription(tag uint64) (s *subscription) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.subscriptions) > 0 {
		s, c.subscriptions = c.subscriptions[0], c.subscriptions[1:]
	}
	if len(c.subscriptions) == 0 {
		c.replacedUpTo = tag
	}
	return s
}

// holdsReplaced reports whether a replaced subscription may have unacknowledged messages. The server may count it as
// a consumer until then.
func (c *consumer) holdsReplaced() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.acked < c.replacedUpTo
}

// forward collects deliveries for Receive. The client's channel has no buffer, so it would yield no batches.
func (c *consumer) forward() {
	defer close(c.arrived)
	var tag uint64
	for s := c.nextSubscription(tag); s != nil; s = c.nextSubscription(tag) {
		for d, ok := s.receive(); ok; d, ok = s.receive() {
			if tag++; d.DeliveryTag != tag {
				c.hasGap = true
				return
			}
			select {
			case c.arrived <- d:
			case <-c.left:
				return
			}
		}
	}
}

func (c *consumer) Terms() queue.Terms                  { return c.terms }
func (c *consumer) Extend(context.Context, []any) error { return nil }

func (c *consumer) Receive(ctx context.Context, limit int) ([]queue.Delivery, error) {
	var d amqp.Delivery
	var ok bool
	select {
	case d, ok = <-c.arrived:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if !ok {
		return nil, c.explainEnd()
	}
	deliveries := make([]queue.Delivery, min(limit, 1+len(c.arrived)))
	var transient, mostReturns int64
	for i := range deliveries {
		if i > 0 {
			d = <-c.arrived
		}
		deliveries[i] = deliveryOf(&d)
		if d.DeliveryMode != amqp.Persistent {
			transient++
		}
		// In a first delivery, the header is from another queue.
		if returns, _ := d.Headers["x-delivery-count"].(int64); d.Redelivered && c.terms.MaxDeliveries > 0 {
			deliveries[i].Returns, mostReturns = int(returns), max(mostReturns, returns)
		}
	}
	c.warn(transient, mostReturns)
	return deliveries, nil
}

// manyReturns is the number of returns from which the source warns.
const manyReturns = defaultDeliveryLimit / 2

func (c *consumer) warn(transient, mostReturns int64) {
	if transient > 0 {
		c.site.Count("transient", transient)
		c.troubles.Renew(c.site, "transient",
			fmt.Sprintf("%v has transient messages, which a classic queue loses when RabbitMQ restarts", c.queue),
			"publish them with delivery mode 2, persistent")
	}
	if mostReturns >= manyReturns {
		c.troubles.Renew(c.site, "returns",
			fmt.Sprintf("%v has delivered a message more than %d times, and by default drops it after %d repeats",
				c.queue, manyReturns, defaultDeliveryLimit),
			"give the queue a dead-letter exchange, which keeps such messages. "+remedy.Say(remedy.DropBad))
	}
}

// explainEnd returns why no more deliveries come.
func (c *consumer) explainEnd() error {
	if c.channel.IsClosed() {
		return c.explain(c.cause(amqp.ErrClosed))
	}
	if c.hasGap {
		return errors.New("messages have overtaken each other while the window was raised")
	}
	c.site.LeaveOut("cancellations", 1, "RabbitMQ has cancelled the consumer; if the queue was deleted, "+
		"its messages are lost")
	return errors.New("RabbitMQ has cancelled the consumer, as it does when a queue is deleted")
}

// cause adds the remedy for the only precondition that a consumer can fail.
func (c *consumer) cause(err error) error {
	if err = c.connection.cause(err); hasCode(err, amqp.PreconditionFailed) {
		return fmt.Errorf("%w; make RabbitMQ's consumer_timeout longer than any stall of the flow", err)
	}
	return err
}

// Acknowledge makes a round trip, because an acknowledgement has no answer.
func (c *consumer) Acknowledge(ctx context.Context, receipts []any) error {
	if c.holdsReplaced() {
		defer func() { c.settledAt = time.Now() }()
	}
	c.acked = receipts[len(receipts)-1].(uint64)
	return c.do(ctx, func() error {
		err := c.channel.Ack(c.acked, true)
		if err == nil {
			_, err = c.queue.inspect(c.connection)
		}
		return c.cause(err)
	})
}

func (c *consumer) Backlog(ctx context.Context) (int64, error) {
	var state amqp.Queue
	err := c.do(ctx, func() (err error) {
		state, err = c.queue.inspect(c.connection)
		return c.cause(err)
	})
	if err == nil && !c.holdsReplaced() && time.Since(c.settledAt) > leaveTime {
		c.warnOfStrangers(state.Consumers)
	}
	return int64(state.Messages), err
}

func (c *consumer) warnOfStrangers(consumers int) {
	if c.census.update(consumers) > 0 {
		c.troubles.Begin(c.site, "shared",
			fmt.Sprintf("%v has another consumer, whose messages the flow does not get", c.queue),
			"stop it, or bind a queue for each reader; a node that is down may also have left it behind, "+
				"which does no harm")
	} else {
		c.troubles.End("shared")
	}
}

func (c *consumer) Close() error {
	close(c.left)
	c.troubles.EndAll()
	err := c.connection.Close()
	if err != nil {
		c.census.addGhost()
		if c.holdsReplaced() {
			c.census.addGhost()
		}
	}
	return err
}

// A census tells the ghosts of a source from the other consumers of its queue. AMQP has only their sum. A ghost is a
// consumer whose connection was lost, and which the server may still count.
type census struct {
	mu                sync.Mutex
	ghosts, strangers int
}

// censuses has a *census for each source, since that outlives its consumers. A new process takes ghosts for strangers.
var censuses sync.Map

func censusOf(q Queue, name string) *census {
	c, _ := censuses.LoadOrStore([2]string{q.name, name}, new(census))
	return c.(*census)
}

func (c *census) addGhost() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ghosts++
}

// update takes the number of all consumers, and returns the number of strangers. One that has left counts as a ghost.
func (c *census) update(consumers int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if others := consumers - 1; others >= 0 { // a queue without a leader counts none
		c.ghosts = max(0, min(c.ghosts, others-c.strangers))
		c.strangers = others - c.ghosts
	}
	return c.strangers
}
