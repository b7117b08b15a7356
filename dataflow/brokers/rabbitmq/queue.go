package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
)

// A Queue is a classic or quorum queue. It implements [queue.Queue].
type Queue struct {
	server Server
	name   string
}

var _ queue.Queue = Queue{}

// Queue returns a queue that exists. A source should be its only consumer.
//
// It locks a classic queue that has neither other consumers nor x-single-active-consumer. On a queue without a lock or
// that argument, messages that a hanging process or node holds can return behind newer ones. The server takes about a
// minute to give up such a node. The source tests the type of a queue with x-stream-offset, which the server logs.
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
	return q.server.probe(ctx, func(c *connection) error {
		_, err := q.checkType(c)
		return err
	})
}

// A queueType is classic, quorum or unknown. The last is read in a way that suits both others.
type queueType int

const (
	unknownType queueType = iota
	classicType
	quorumType
)

// checkType refuses a stream. It asks for an offset, since AMQP does not tell the type of a queue. All but streams
// refuse that before they add a consumer, and name their type unless the text gets too long.
func (q Queue) checkType(c *connection) (queueType, error) {
	if err := c.channel.Qos(1, 0, false); err != nil {
		return unknownType, err
	}
	_, err := c.channel.Consume(q.name, "", false, false, false, false, amqp.Table{"x-stream-offset": "next"})
	e, ok := errors.AsType[*amqp.Error](err)
	switch {
	case err == nil:
		return unknownType, operator.Permanent(errors.New("it is a stream, which does not deliver again what was not " +
			"acknowledged; bind a quorum queue to the same exchange, and read that"))
	case !ok || e.Code != amqp.PreconditionFailed:
		return unknownType, err
	case strings.HasSuffix(e.Reason, " rabbit_classic_queue"):
		return classicType, c.openChannel()
	case strings.HasSuffix(e.Reason, " rabbit_quorum_queue"):
		return quorumType, c.openChannel()
	}
	return unknownType, c.openChannel()
}

const (
	// defaultDeliveryLimit applies to a quorum queue without its own limit, which AMQP does not tell.
	defaultDeliveryLimit = 20
	// assumedDeliveries suits all limits from 3 on. A higher number would keep the order through more restarts, but
	// lose messages of queues with a low limit.
	assumedDeliveries = 4
	// takeBackTime is how long the server may take to give up a consumer. That on a node which hangs takes longest: up
	// to 75 seconds with the default net_ticktime.
	takeBackTime = 90 * time.Second
	// leaveTime is how long the server may still count a consumer that has disconnected.
	leaveTime = time.Second
)

// Subscribe connects a consumer, whether or not the queue counts others: it counts a dead node's consumer until the
// node returns.
func (q Queue) Subscribe(ctx context.Context, s queue.Subscription) (queue.Consumer, error) {
	c := &consumer{
		queue: q, name: s.Name, site: s.Site, census: censusOf(q, s.Name),
		arrived: make(chan amqp.Delivery, 128), left: make(chan struct{}),
	}
	_, err := q.server.connect(ctx, func(conn *connection) error {
		c.connection = conn
		return c.start(s.Window)
	})
	if err != nil {
		return nil, err
	}
	go c.forward()
	if c.terms.MaxDeliveries > 0 {
		return &widener{consumer: c}, nil
	}
	return c, nil
}

func (c *consumer) start(window int) (err error) {
	if c.queueType, err = c.queue.checkType(c.connection); err != nil {
		return err
	}
	state, err := c.queue.inspect(c.connection)
	for end := time.Now().Add(leaveTime); err == nil && state.Consumers > 0 && time.Now().Before(end); {
		time.Sleep(leaveTime / 20)
		state, err = c.queue.inspect(c.connection)
	}
	if err != nil {
		return err
	}
	if state.Consumers > 0 {
		c.terms.Disorder = takeBackTime
	}
	if c.queueType == classicType {
		return c.consumeClassic(window)
	}
	c.terms.MaxDeliveries = assumedDeliveries
	return c.consume(1, 0, false)
}

// consumeClassic keeps other consumers out if it can. It cannot if there are some, or with x-single-active-consumer.
func (c *consumer) consumeClassic(window int) error {
	err := c.consume(window, 0, true)
	if hasCode(err, amqp.AccessRefused) {
		if err = c.openChannel(); err == nil {
			err = c.consume(window, 0, false)
		}
	}
	if hasCode(err, amqp.AccessRefused) { // checkType has shown that the user may read
		return errors.New("it has an exclusive consumer; unless that is an earlier run of this flow, which the " +
			"server drops in about a minute, stop it or bind a queue for each reader")
	}
	return err
}

func (q Queue) inspect(c *connection) (amqp.Queue, error) {
	return c.channel.QueueDeclarePassive(q.name, false, false, false, false, nil)
}
