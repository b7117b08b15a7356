package rabbitmq

import (
	"context"
	"errors"
	"fmt"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/flyball-stream/flyball/dataflow/internal/trouble"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
)

// A Queue is a classic or quorum queue. It implements [queue.Queue].
type Queue struct {
	server Server
	name   string
}

var _ queue.Queue = Queue{}

// Queue returns a queue that exists. A source waits until it has no other consumer.
//
// A message has its message-id as ID and its routing key as Topic. Header has its headers as text, with tables and
// arrays in JSON, and these properties if they are set: content-type, content-encoding, correlation-id, reply-to, type,
// user-id and app-id.
func (s Server) Queue(name string) Queue { return Queue{s, name} }

// String names the queue and its server.
func (q Queue) String() string { return fmt.Sprintf("the queue %q at %v", q.name, q.server.link()) }

// Probe checks that the queue exists, may be read, and is no stream.
func (q Queue) Probe(ctx context.Context, _ operator.Site) error {
	if q.name == "" || len(q.name) > maxName {
		return operator.Permanent(fmt.Errorf("want a queue's name of 1 to %d bytes", maxName))
	}
	return q.server.probe(ctx, q.refuseStream)
}

// refuseStream asks for an offset, since AMQP does not tell the type of a queue. All but streams refuse that, before
// they deliver anything.
func (q Queue) refuseStream(c *connection) error {
	if err := c.channel.Qos(1, 0, false); err != nil {
		return err
	}
	_, err := c.channel.Consume(q.name, "", false, false, false, false, amqp.Table{"x-stream-offset": "next"})
	switch {
	case err == nil:
		return operator.Permanent(errors.New("it is a stream, which does not deliver again what was not " +
			"acknowledged; bind a quorum queue to the same exchange, and read that"))
	case hasCode(err, amqp.PreconditionFailed):
		return c.openChannel()
	}
	return err
}

// Subscribe connects the queue's only consumer.
func (q Queue) Subscribe(ctx context.Context, s queue.Subscription) (queue.Consumer, error) {
	var from <-chan amqp.Delivery
	conn, err := q.server.connect(ctx, func(c *connection) (err error) {
		if err := q.refuseStream(c); err != nil {
			return err
		}
		from, err = q.consume(c, s, true)
		if hasCode(err, amqp.AccessRefused) { // a queue with x-single-active-consumer has no exclusive ones
			if err = c.openChannel(); err == nil {
				from, err = q.consume(c, s, false)
			}
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	c := &consumer{
		connection: conn, queue: q, site: s.Site,
		arrived: make(chan amqp.Delivery, 128), left: make(chan struct{}),
	}
	go c.forward(from)
	return c, nil
}

// consume counts the consumers first, because quorum queues ignore the demand to be exclusive.
func (q Queue) consume(c *connection, s queue.Subscription, isExclusive bool) (<-chan amqp.Delivery, error) {
	state, err := q.inspect(c)
	if err != nil {
		return nil, err
	}
	if state.Consumers > 0 {
		return nil, errors.New("it has another consumer; unless that is an earlier run of this flow, which the " +
			"server drops within a minute, stop it or bind a queue for each reader")
	}
	if err := c.channel.Qos(s.Window, 0, false); err != nil {
		return nil, err
	}
	return c.channel.Consume(q.name, s.Name, false, isExclusive, false, false, nil)
}

func (q Queue) inspect(c *connection) (amqp.Queue, error) {
	return c.channel.QueueDeclarePassive(q.name, false, false, false, false, nil)
}

type consumer struct {
	*connection
	queue    Queue
	site     operator.Site
	troubles trouble.Set
	arrived  chan amqp.Delivery
	left     chan struct{} // closed by Close
}

// forward collects deliveries for Receive. The client's channel has no buffer, so it would yield no batches.
func (c *consumer) forward(from <-chan amqp.Delivery) {
	defer close(c.arrived)
	for d := range from {
		select {
		case c.arrived <- d:
		case <-c.left:
		}
	}
}

func (c *consumer) Terms() queue.Terms                  { return queue.Terms{} }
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
		returns, _ := d.Headers["x-delivery-count"].(int64)
		mostReturns = max(mostReturns, returns)
	}
	c.warn(transient, mostReturns)
	return deliveries, nil
}

// manyReturns is half of the default delivery limit.
const manyReturns = 10

func (c *consumer) warn(transient, mostReturns int64) {
	if transient > 0 {
		c.site.Count("transient", transient)
		c.troubles.Renew(c.site, "transient",
			fmt.Sprintf("%v has transient messages, which a classic queue loses when the server restarts", c.queue),
			"publish them with delivery mode 2, persistent")
	}
	if mostReturns >= manyReturns {
		c.troubles.Renew(c.site, "returns",
			fmt.Sprintf("%v has delivered messages more than %d times, and by default drops them after 20 repeats",
				c.queue, manyReturns),
			"declare the queue with x-delivery-limit -1, or give it a policy with delivery-limit -1")
	}
}

// explainEnd returns why no more deliveries come.
func (c *consumer) explainEnd() error {
	if !c.channel.IsClosed() {
		c.site.LeaveOut("cancellations", 1, "the server has cancelled the consumer; if the queue was deleted, "+
			"its messages are lost")
		return errors.New("the server has cancelled the consumer, as it does when a queue is deleted")
	}
	return c.explain(c.cause(amqp.ErrClosed))
}

// cause adds the remedy for the only precondition that a consumer can fail.
func (c *consumer) cause(err error) error {
	if err = c.connection.cause(err); hasCode(err, amqp.PreconditionFailed) {
		return fmt.Errorf("%w; make the server's consumer_timeout longer than any stall of the flow", err)
	}
	return err
}

// Acknowledge makes a round trip, because an acknowledgement has no answer.
func (c *consumer) Acknowledge(ctx context.Context, receipts []any) error {
	return c.do(ctx, func() error {
		err := c.channel.Ack(receipts[len(receipts)-1].(uint64), true)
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
	if state.Consumers > 1 {
		c.troubles.Begin(c.site, "shared",
			fmt.Sprintf("%v has another consumer, whose messages the flow does not get", c.queue),
			"stop it, or bind a queue for each reader")
	} else {
		c.troubles.End("shared")
	}
	return int64(state.Messages), err
}

func (c *consumer) Close() error {
	close(c.left)
	c.troubles.EndAll()
	return c.connection.Close()
}
