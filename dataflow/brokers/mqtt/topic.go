package mqtt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
)

// A Topic is a topic to publish to. It implements [queue.Target].
type Topic struct {
	server   Server
	name     string
	retained bool
}

var _ queue.Target = Topic{}

// Topic returns a topic. Its name may be empty if [queue.Route] gives each message one.
//
// Headers become user properties, except for content-type. A message is refused if it is too large, or if MQTT does not
// allow its topic or a header. One that no client has subscribed to is counted as "unrouted", if the broker tells.
func (s Server) Topic(name string) Topic { return Topic{server: s, name: name} }

// Retain returns t with messages that the broker keeps for later subscribers: the latest one of each topic. A message
// with an empty body removes that.
func (t Topic) Retain() Topic {
	t.retained = true
	return t
}

// String names the topic and its broker.
func (t Topic) String() string { return fmt.Sprintf("the topic %q at %v", t.name, t.server.link()) }

// Probe checks the name and the login.
func (t Topic) Probe(ctx context.Context, _ operator.Site) error {
	if err := checkTopic(t.name); err != nil && t.name != "" {
		return operator.Permanent(err)
	}
	c, err := t.connect(ctx)
	if err == nil {
		c.Close()
	}
	return err
}

// connect returns a connection to a broker that can take the messages.
func (t Topic) connect(ctx context.Context) (*connection, error) {
	c, err := t.server.visitBeside(ctx)
	if err == nil && t.retained && lacks(c.granted.Properties.RetainAvailable) {
		c.Close()
		return nil, operator.Permanent(errors.New("the broker retains no messages; allow that (in Mosquitto: " +
			"retain_available true), or publish them without retaining"))
	}
	return c, err
}

// Connect connects a publisher.
func (t Topic) Connect(ctx context.Context, site operator.Site) (queue.Publisher, error) {
	c, err := t.connect(ctx)
	if err != nil {
		return nil, err
	}
	p := &publisher{connection: c, topic: t.name, retains: t.retained, site: site, window: 1000, maxSize: 1 << 28, fits: -1}
	if n := c.granted.Properties.ReceiveMaximum; n != nil {
		p.window = max(1, min(p.window, int(*n)))
	}
	if n := c.granted.Properties.MaximumPacketSize; n != nil {
		p.maxSize = min(p.maxSize, int64(*n))
	}
	return p, nil
}

type publisher struct {
	*connection
	topic   string
	retains bool
	site    operator.Site
	window  int   // the most unconfirmed messages
	maxSize int64 // of a packet
	fits    int   // the size of the largest body that the broker has taken, or -1
	lastID  uint16
}

// Publish sends a message alone if it is the largest so far. Mosquitto may disconnect after a refusal, and then loses
// its answers if further messages are on their way.
func (p *publisher) Publish(ctx context.Context, messages []queue.Outgoing) error {
	for len(messages) > 0 {
		n := len(messages)
		if i := slices.IndexFunc(messages, func(m queue.Outgoing) bool { return len(m.Body) > p.fits }); i >= 0 {
			n = max(1, i)
		}
		if err := p.pipeline(ctx, messages[:n]); err != nil {
			return err
		}
		messages = messages[n:]
	}
	return nil
}

// pipeline keeps the broker's window full until all messages have an answer.
func (p *publisher) pipeline(ctx context.Context, messages []queue.Outgoing) error {
	unconfirmed := map[uint16]*queue.Outgoing{}
	for len(messages) > 0 || len(unconfirmed) > 0 {
		var batch []packets.Packet
		for ; len(messages) > 0 && len(unconfirmed) < p.window; messages = messages[1:] {
			m := &messages[0]
			packet, err := p.packetOf(m)
			if err != nil {
				m.Refusal = err
				continue
			}
			for packet.PacketID == 0 || unconfirmed[packet.PacketID] != nil {
				p.lastID++
				packet.PacketID = p.lastID
			}
			batch, unconfirmed[packet.PacketID] = append(batch, packet), m
		}
		if _, err := p.send(ctx, batch...); err != nil {
			return err
		}
		for n := min(len(unconfirmed), max(1, len(p.arrived))); n > 0; n-- {
			if err := p.confirm(ctx, unconfirmed); err != nil {
				return err
			}
		}
	}
	return nil
}

// confirm waits for the answer to one message.
func (p *publisher) confirm(ctx context.Context, unconfirmed map[uint16]*queue.Outgoing) error {
	packet, err := p.next(ctx)
	if err != nil {
		return err
	}
	if _, ok := packet.(*packets.Publish); ok && p.granted.SessionPresent {
		return operator.Permanent(fmt.Errorf("%w, so this connection has the session of a subscriber; give each "+
			"source and each sink a user of its own", errDisplaced))
	}
	a, ok := packet.(*packets.Puback)
	if !ok || unconfirmed[a.PacketID] == nil {
		return fmt.Errorf("the broker has sent a %T that answers no message", packet)
	}
	m := unconfirmed[a.PacketID]
	delete(unconfirmed, a.PacketID)
	if a.ReasonCode < packets.PubackUnspecifiedError {
		m.IsConfirmed, p.fits = true, max(p.fits, len(m.Body))
	}
	switch a.ReasonCode {
	case packets.PubackSuccess:
	case packets.PubackNoMatchingSubscribers:
		p.site.Count("unrouted", 1)
	case packets.DisconnectPacketTooLarge: // Mosquitto's answer for its message_size_limit
		m.Refusal = fmt.Errorf("its %d bytes are too many for the broker; raise message_size_limit", len(m.Body))
	case packets.PubackTopicNameInvalid, packets.PubackPayloadFormatInvalid:
		m.Refusal = fmt.Errorf("the broker refuses it: %s", reason(a.Reason()))
	case packets.PubackNotAuthorized:
		return operator.Denied(fmt.Errorf("the user may not publish to %q; allow it", cmp.Or(m.Topic, p.topic)))
	default:
		return fmt.Errorf("the broker answers a message with the code %#x: %s", a.ReasonCode, reason(a.Reason()))
	}
	return nil
}

// packetOf returns an error for a message that the broker would answer by disconnecting.
func (p *publisher) packetOf(m *queue.Outgoing) (*packets.Publish, error) {
	topic := cmp.Or(m.Topic, p.topic)
	if err := checkTopic(topic); err != nil {
		return nil, err
	}
	properties := &packets.Properties{User: []packets.User{
		{Key: idProperty, Value: m.ID}, {Key: timeProperty, Value: m.Time.UTC().Format(time.RFC3339Nano)},
	}}
	for name, value := range m.Header {
		switch {
		case name == idProperty || name == timeProperty || !isText(name) || !isText(value):
			return nil, fmt.Errorf("the header %.40q is reserved, or is not text of at most 65,535 bytes without "+
				"control characters", name)
		case name == "content-type":
			properties.ContentType = value
		default:
			properties.User = append(properties.User, packets.User{Key: name, Value: value})
		}
	}
	packet := &packets.Publish{Topic: topic, QoS: 1, Retain: p.retains, Payload: m.Body, Properties: properties}
	if size, err := packet.WriteTo(io.Discard); err != nil || size > p.maxSize {
		return nil, fmt.Errorf("with its body of %d bytes it exceeds the broker's packet size of %d; write smaller "+
			"records, or raise the limit (in Mosquitto: max_packet_size)", len(m.Body), p.maxSize)
	}
	return packet, nil
}
