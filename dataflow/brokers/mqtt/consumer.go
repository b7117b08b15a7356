package mqtt

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/eclipse/paho.golang/packets"

	"github.com/flyball-stream/flyball/dataflow/internal/trouble"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

type consumer struct {
	*connection
	topics      Topics
	identifiers []int // of the filters
	site        operator.Site
	troubles    trouble.Set

	stopWatching context.CancelFunc
	watcher      sync.WaitGroup
	vacate       func() // removes the source from its login

	// MQTT demands acknowledgements in the order of arrival, also for messages that the flow does not get.
	owing sync.Mutex
	owed  []debt
	// hasSettled says that the connection has acknowledged a message of the flow.
	hasSettled bool
}

// A debt is a message that has not been acknowledged.
type debt struct {
	packetID  uint16
	isLeftOut bool
	isRepeat  bool
}

func newConsumer(conn *connection, sc *scout, t Topics, site operator.Site, vacate func()) *consumer {
	ctx, cancel := context.WithCancel(context.Background())
	c := &consumer{connection: conn, topics: t, site: site, stopWatching: cancel, vacate: vacate}
	for _, filter := range t.filters {
		c.identifiers = append(c.identifiers, identifierOf(filter))
	}
	c.watcher.Go(func() { sc.watchDrops(ctx, c) })
	return c
}

// Terms has no MaxDeliveries, although a quorum session of RabbitMQ has such a limit.
//
// TODO: restarts use up the deliveries of the whole window there. MQTT tells neither the limit nor a count, and only a
// new connection can widen a window, which loses messages with QoS 0.
func (c *consumer) Terms() queue.Terms {
	return queue.Terms{
		CanPause:      true,
		WindowSetting: "max_inflight_messages (Mosquitto), mqtt.prefetch (RabbitMQ) or mqtt.max_inflight (EMQX)",
	}
}

func (c *consumer) Extend(context.Context, []any) error { return nil }

func (c *consumer) Receive(ctx context.Context, limit int) ([]queue.Delivery, error) {
	p, err := c.next(ctx)
	if err != nil {
		return nil, err
	}
	n := min(limit, 1+len(c.arrived))
	deliveries, debts := make([]queue.Delivery, 0, n), make([]debt, 0, n)
	var unsafe, leftOut int64
	for i := range n {
		if i > 0 {
			p = <-c.arrived
		}
		m, ok := p.(*packets.Publish)
		if !ok {
			if err := c.topics.checkAnswer(p); err != nil {
				return nil, err
			}
			continue
		}
		isWanted := c.wants(m)
		if isWanted {
			deliveries = append(deliveries, deliveryOf(m))
		} else {
			leftOut++
		}
		if m.QoS > 0 {
			debts = append(debts, debt{m.PacketID, !isWanted, m.Duplicate})
		} else if isWanted {
			unsafe++
		}
	}
	c.report(unsafe, leftOut)
	return deliveries, c.settle(ctx, debts, 0)
}

// wants reports whether a message matches a filter. The session may also have filters of earlier runs.
func (c *consumer) wants(m *packets.Publish) bool {
	id := m.Properties.SubscriptionIdentifier
	if id != nil && slices.Contains(c.identifiers, *id) {
		return true
	}
	matches := slices.ContainsFunc(c.topics.filters, func(f string) bool { return overlap(unshared(f), m.Topic) })
	if matches && id != nil && len(c.topics.former) == 0 {
		c.troubles.Renew(c.site, "overlap",
			fmt.Sprintf("a filter of an earlier run overlaps %v, so messages may come twice", c.topics), unsubscribe())
	}
	return matches
}

func unsubscribe() string {
	return "remove the earlier filter from the session " + remedy.Say("with Topics.Unsubscribe")
}

func (c *consumer) report(unsafe, leftOut int64) {
	if unsafe > 0 {
		c.site.Count("qos0", unsafe)
		c.troubles.Renew(c.site, "qos0",
			fmt.Sprintf("%v have messages with QoS 0, which are lost when the flow stops or fails", c.topics),
			"publish them with QoS 1")
	}
	if leftOut > 0 {
		c.site.LeaveOut("other_topics", leftOut, "messages match only a filter of an earlier run; "+unsubscribe())
	}
}

// deliveryOf returns a delivery whose receipt says whether it needs an acknowledgement.
func deliveryOf(m *packets.Publish) queue.Delivery {
	d := queue.Delivery{
		Topic: m.Topic, Redelivered: m.Duplicate, Body: m.Payload, Receipt: m.QoS > 0, IsUnrepeatable: m.QoS == 0,
		MayBeRemoval: len(m.Payload) == 0, // of a retained message, which the broker passes on without its flag
	}
	set := func(name, value string) {
		if d.Header == nil {
			d.Header = map[string]string{}
		}
		d.Header[name] = value
	}
	for _, u := range m.Properties.User {
		switch u.Key {
		case idProperty:
			d.ID = u.Value
		case timeProperty:
			if d.Time.UnmarshalText([]byte(u.Value)) != nil {
				set(u.Key, u.Value)
			}
		default:
			set(u.Key, u.Value)
		}
	}
	for _, u := range [...]packets.User{
		{Key: "content-type", Value: m.Properties.ContentType},
		{Key: "response-topic", Value: m.Properties.ResponseTopic},
		{Key: "correlation-data", Value: string(m.Properties.CorrelationData)},
	} {
		if u.Value != "" {
			set(u.Key, u.Value)
		}
	}
	if m.Retain {
		set("retained", "true")
	}
	return d
}

// settle adds debts. It then acknowledges the oldest n messages that the flow has got, and those left out among them.
func (c *consumer) settle(ctx context.Context, debts []debt, n int) error {
	c.owing.Lock()
	defer c.owing.Unlock()
	c.owed, c.hasSettled = append(c.owed, debts...), c.hasSettled || n > 0
	var acks []packets.Packet
	for ; len(c.owed) > 0 && (n > 0 || c.owed[0].isLeftOut); c.owed = c.owed[1:] {
		if !c.owed[0].isLeftOut {
			n--
		}
		acks = append(acks, &packets.Puback{PacketID: c.owed[0].packetID})
	}
	if len(acks) == 0 {
		return nil
	}
	_, err := c.send(ctx, acks...)
	return err
}

func (c *consumer) Acknowledge(ctx context.Context, receipts []any) error {
	n := 0
	for _, isOwed := range receipts {
		if isOwed.(bool) {
			n++
		}
	}
	if err := c.settle(ctx, nil, n); err != nil {
		return err
	}
	return c.roundTrip(ctx)
}

func (c *consumer) Backlog(ctx context.Context) (int64, error) {
	return queue.UnknownBacklog, c.roundTrip(ctx)
}

// warnOfReturns reports a connection that only returns repeated messages, as in a loop of restarts.
func (c *consumer) warnOfReturns() {
	c.owing.Lock()
	defer c.owing.Unlock()
	if !c.hasSettled && len(c.owed) > 1 && c.owed[0].isRepeat {
		c.troubles.Begin(c.site, "returns",
			fmt.Sprintf("the source returns repeated messages of %v again, and a quorum session of RabbitMQ drops "+
				"them all after 20 repeats", c.topics),
			"fix the flow before it starts again; on RabbitMQ, give the queues mqtt-subscription-* a policy with "+
				"delivery-limit -1")
	}
}

func (c *consumer) Close() error {
	defer c.vacate()
	c.warnOfReturns()
	c.stopWatching()
	c.watcher.Wait()
	c.troubles.EndAll()
	return c.connection.Close()
}
