package rabbitmq

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// An Exchange is an exchange with a routing key. It implements [queue.Target].
type Exchange struct {
	server    Server
	name, key string
}

var _ queue.Target = Exchange{}

// Exchange returns an exchange that exists. The one with the empty name routes to the queue that the key names.
// [queue.Route] replaces the key.
//
// Messages are persistent, and the header content-type becomes the property. A message is refused if it is too large or
// reaches no queue.
func (s Server) Exchange(name, routingKey string) Exchange { return Exchange{s, name, routingKey} }

// String names the exchange and its server.
func (e Exchange) String() string {
	if e.name == "" {
		return fmt.Sprintf("the default exchange at %v", e.server.link())
	}
	return fmt.Sprintf("the exchange %q at %v", e.name, e.server.link())
}

// Probe checks that the exchange exists.
func (e Exchange) Probe(ctx context.Context, _ operator.Site) error {
	if len(e.name) > maxName || len(e.key) > maxName {
		return operator.Permanent(fmt.Errorf("want a name and a routing key of at most %d bytes", maxName))
	}
	return e.server.probe(ctx, func(c *connection) error {
		if e.name == "" {
			return nil
		}
		return c.channel.ExchangeDeclarePassive(e.name, "", false, false, false, false, nil)
	})
}

// Connect connects a publisher.
func (e Exchange) Connect(ctx context.Context, site operator.Site) (queue.Publisher, error) {
	p := &publisher{exchange: e, site: site}
	_, err := e.server.connect(ctx, func(c *connection) error {
		p.connection = c
		go p.showBlocks(c.client.NotifyBlocked(make(chan amqp.Blocking, 1)))
		return p.askForConfirms()
	})
	if err != nil {
		return nil, err
	}
	return p, nil
}

// maxUnconfirmed is the most messages that are on their way. The channel of returns has room for all of them.
const maxUnconfirmed = 1000

type publisher struct {
	*connection
	exchange Exchange
	site     operator.Site
	returns  chan amqp.Return
	fits     int // the size of the largest body that the server has taken
}

func (p *publisher) askForConfirms() error {
	p.returns = p.channel.NotifyReturn(make(chan amqp.Return, maxUnconfirmed))
	return p.channel.Confirm(false)
}

func (p *publisher) showBlocks(blocks <-chan amqp.Blocking) {
	end := func() {}
	for b := range blocks {
		end()
		end = func() {}
		if b.Active {
			end = p.site.WaitFor(fmt.Sprintf("%v, which blocks publishers (%s)", p.exchange, b.Reason),
				"give RabbitMQ more memory or disk, or empty its queues")
		}
	}
	end()
}

// Publish sends a message alone if it is the largest so far. The server does not tell its limit, and answers a message
// above it by closing the channel, which would leave the fate of the others unknown.
func (p *publisher) Publish(ctx context.Context, messages []queue.Outgoing) error {
	return p.do(ctx, func() error {
		for len(messages) > 0 {
			n := min(len(messages), maxUnconfirmed)
			isLargest := func(m queue.Outgoing) bool { return len(m.Body) > p.fits }
			if i := slices.IndexFunc(messages[:n], isLargest); i >= 0 {
				n = max(1, i)
			}
			if err := p.publish(ctx, messages[:n]); err != nil {
				return err
			}
			messages = messages[n:]
		}
		return nil
	})
}

func (p *publisher) publish(ctx context.Context, messages []queue.Outgoing) error {
	rejected, err := p.send(messages)
	if len(messages) == 1 && hasCode(err, amqp.PreconditionFailed) {
		messages[0].Refusal = fmt.Errorf("%w; write smaller records, or raise RabbitMQ's max_message_size", err)
		if err := p.openChannel(); err != nil {
			return err
		}
		return p.askForConfirms()
	}
	if err != nil || len(rejected) == 0 {
		return err
	}

	// To send all again would fill a short queue with the same messages each time.
	defer p.site.WaitFor(fmt.Sprintf("%v, where a queue rejects messages", p.exchange),
		"read the queue if it is full, or raise its max-length")()
	var pauses remote.Backoff
	for len(rejected) > 0 {
		i := rejected[0]
		again, err := p.send(messages[i : i+1])
		if len(again) > 0 {
			err = pauses.Pause(ctx)
		} else {
			rejected = rejected[1:]
			pauses.Reset()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// send publishes messages and waits for all answers. It returns the indexes of those that a queue has rejected.
func (p *publisher) send(messages []queue.Outgoing) (rejected []int, err error) {
	confirms := make([]*amqp.DeferredConfirmation, len(messages))
	for i := 0; i < len(messages) && err == nil; i++ {
		m := &messages[i]
		if m.Refusal = p.check(m); m.Refusal != nil {
			continue
		}
		key := cmp.Or(m.Topic, p.exchange.key)
		confirms[i], err = p.channel.PublishWithDeferredConfirm(p.exchange.name, key, true, false, publishingOf(m))
	}
	for i, confirm := range confirms {
		switch {
		case confirm == nil:
		case confirm.Wait():
			messages[i].IsConfirmed, p.fits = true, max(p.fits, len(messages[i].Body))
		case p.channel.IsClosed():
			err = amqp.ErrClosed
		default:
			rejected = append(rejected, i)
		}
	}
	for len(p.returns) > 0 { // a return comes before its confirmation
		r := <-p.returns
		if i := slices.IndexFunc(messages, func(m queue.Outgoing) bool { return m.ID == r.MessageId }); i >= 0 {
			messages[i].IsConfirmed = false
			messages[i].Refusal = errUnrouted(r)
		}
	}
	if err != nil {
		return nil, p.cause(err)
	}
	return rejected, nil
}

func errUnrouted(r amqp.Return) error {
	remedy := "bind one, or give the exchange an alternate-exchange"
	if r.Exchange == "" {
		remedy = "declare a queue with that name"
	}
	return fmt.Errorf("no queue is bound for the routing key %q; %s", r.RoutingKey, remedy)
}

// check refuses a message for which the server would close the channel or the connection.
func (p *publisher) check(m *queue.Outgoing) error {
	if len(m.Topic) > maxName || len(m.Header["content-type"]) > maxName {
		return fmt.Errorf("its routing key or its content-type has more than %d bytes", maxName)
	}
	size := 128 + len(m.ID) // at least that of the other properties
	for name, value := range m.Header {
		if len(name) > maxName || name == "CC" || name == "BCC" || name == timeHeader {
			return fmt.Errorf("the name of the header %.40q is reserved, or has more than %d bytes", name, maxName)
		}
		size += 6 + len(name) + len(value)
	}
	if limit := p.client.Config.FrameSize; limit > 0 && size > limit {
		return fmt.Errorf("its headers do not fit RabbitMQ's frame_max of %d bytes", limit)
	}
	return nil
}

func publishingOf(m *queue.Outgoing) amqp.Publishing {
	out := amqp.Publishing{
		DeliveryMode: amqp.Persistent, MessageId: m.ID, Timestamp: m.Time, Body: m.Body,
		Headers: amqp.Table{timeHeader: m.Time.UnixMilli()},
	}
	for name, value := range m.Header {
		if name == "content-type" {
			out.ContentType = value
		} else {
			out.Headers[name] = value
		}
	}
	return out
}
