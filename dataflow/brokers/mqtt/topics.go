package mqtt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
)

// Topics are the topics that match some filters. They implement [queue.Queue] and [queue.Releaser].
type Topics struct {
	server          Server
	filters, former []string
}

var _ interface {
	queue.Queue
	queue.Releaser
} = Topics{}

// Topics returns the topics that match filters, which must not overlap. From a source's first start, the broker keeps
// their messages in a session.
//
// The Header of a message has its user properties, and these if they are set: content-type, response-topic and
// correlation-data. A retained message comes when its filter is new, with the header retained. An empty message, which
// clears a retained one, is counted as "removals" unless the source's format can decode it.
func (s Server) Topics(filters ...string) Topics {
	return Topics{server: s, filters: slices.Clone(filters)}
}

// Unsubscribe returns t with filters to remove from the session. Those of earlier runs stay there otherwise, because
// MQTT cannot list them.
func (t Topics) Unsubscribe(former ...string) Topics {
	t.former = slices.Concat(t.former, former)
	return t
}

// String names the filters and their broker.
func (t Topics) String() string {
	return fmt.Sprintf("the topics %q at %v", t.filters, t.server.link())
}

func (t Topics) check() error {
	for _, filter := range t.former {
		if !isFilter(filter) || slices.Contains(t.filters, filter) {
			return fmt.Errorf("cannot unsubscribe from %q; want a filter that the source no longer reads", filter)
		}
	}
	if d := t.server.SessionExpiry; d != 0 && d < time.Second {
		return fmt.Errorf("the session expiry is %v; want at least 1s", d)
	}
	return checkFilters(t.filters)
}

// Probe subscribes in a session of its own. It leaves out shared subscriptions, whose messages it would take.
func (t Topics) Probe(ctx context.Context, _ operator.Site) error {
	if err := t.check(); err != nil {
		return operator.Permanent(err)
	}
	c, err := t.server.visitBeside(ctx)
	if errors.Is(err, errDisplaced) { // the source may be this one, and Subscribe refuses any other
		return nil
	}
	if err != nil {
		return err
	}
	defer c.Close()
	if err := t.checkFeatures(c.granted); err != nil || c.granted.SessionPresent { // that session is a source's
		return err
	}
	for i, filter := range t.filters {
		if isShared(filter) {
			continue
		}
		// RabbitMQ refuses a message of any publisher if it is routed to a session that is ending.
		_, err := c.send(ctx, subscription(i, filter, neverRetained), unsubscription(filter))
		for isAnswered := false; err == nil && !isAnswered; {
			var p packets.Packet
			if p, err = c.next(ctx); err == nil {
				_, isAnswered = p.(*packets.Unsuback)
				err = t.checkAnswer(p)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// The values of the option Retain Handling.
const retainedIfNew, neverRetained = 1, 2

// subscription returns the request for the filter with an index.
func subscription(index int, filter string, retainHandling byte) *packets.Subscribe {
	return &packets.Subscribe{
		PacketID: uint16(index + 1), Properties: &packets.Properties{},
		Subscriptions: []packets.SubOptions{{Topic: filter, QoS: 1, RetainHandling: retainHandling}},
	}
}

func unsubscription(filters ...string) *packets.Unsubscribe {
	return &packets.Unsubscribe{PacketID: math.MaxUint16, Topics: filters, Properties: &packets.Properties{}}
}

// checkAnswer returns an error if p refuses a subscription.
func (t Topics) checkAnswer(p packets.Packet) error {
	a, ok := p.(*packets.Suback)
	if !ok {
		return nil
	}
	if len(a.Reasons) != 1 || a.PacketID < 1 || int(a.PacketID) > len(t.filters) {
		return fmt.Errorf("the broker answers subscription %d, which was not requested", a.PacketID)
	}
	err := fmt.Errorf("the broker refuses the filter %q: %s", t.filters[a.PacketID-1], reason(a.Reason(0)))
	switch a.Reasons[0] {
	case packets.SubackGrantedQoS1:
		return nil
	case packets.SubackGrantedQoS0:
		return errNoQoS()
	case packets.SubackNotauthorized:
		return operator.Denied(fmt.Errorf("%w; let the user subscribe to it", err))
	}
	return err
}

// checkFeatures returns an error if a filter needs a feature that the broker says it lacks.
func (t Topics) checkFeatures(granted *packets.Connack) error {
	for _, filter := range t.filters {
		switch {
		case isShared(filter) && lacks(granted.Properties.SharedSubAvailable):
			return operator.Permanent(fmt.Errorf("the broker has no shared subscriptions, so the filter %q would "+
				"match nothing; use %q", filter, unshared(filter)))
		case strings.ContainsAny(filter, "+#") && lacks(granted.Properties.WildcardSubAvailable):
			return operator.Permanent(fmt.Errorf("the broker allows no wildcards, which the filter %q has; "+
				"list its topics", filter))
		}
	}
	return nil
}

// resume connects to the session of a source. It also reports whether the broker had that session.
func (t Topics) resume(ctx context.Context, s queue.Subscription) (_ *consumer, isPresent bool, err error) {
	l, err := t.server.enter(ctx)
	if err != nil {
		return nil, false, err
	}
	defer l.leave()
	self := &tenant{state: s.Site.State, step: s.Site.Step, clientID: t.clientID(s.Name)}
	if other := l.displaced(self.clientID); other != nil && (other.state != self.state || other.step != self.step) {
		return nil, false, other.refusal()
	}

	sc, hasFound, err := t.server.sendScout(ctx)
	if err != nil {
		return nil, false, err
	}
	request := &packets.Connect{ClientID: self.clientID, Properties: &packets.Properties{
		SessionExpiryInterval: new(t.server.expiry()), ReceiveMaximum: new(uint16(s.Window)),
	}}
	conn, err := t.server.connect(ctx, request)
	if err != nil && sc.conn != nil { // the user may have only one connection
		sc.leave()
		conn, err = t.server.connect(ctx, request)
	}
	if err != nil {
		return nil, false, err
	}
	isScouts := sc.isDisplaced(ctx, conn)
	self.isAlone = hasFound || isScouts
	return newConsumer(conn, sc, t, s.Site, l.add(self)), conn.granted.SessionPresent && !isScouts, nil
}

// Subscribe resumes the session, and so disconnects an earlier consumer.
func (t Topics) Subscribe(ctx context.Context, s queue.Subscription) (queue.Consumer, error) {
	c, isPresent, err := t.resume(ctx, s)
	if err != nil {
		return nil, err
	}
	conn := c.connection
	if err := t.checkFeatures(conn.granted); err != nil {
		c.Close()
		return nil, err
	}
	if s.IsResumed && !isPresent {
		s.Site.LeaveOut("lost_sessions", 1, "the broker has lost the session and its messages; let it keep sessions "+
			"on disk (in Mosquitto: persistence true), and make the session expiry longer than any stop")
	}
	if own := conn.granted.Properties.SessionExpiryInterval; own != nil && *own < t.server.expiry() {
		c.troubles.Begin(s.Site, "expiry",
			fmt.Sprintf("the broker keeps messages of %v for only %v after a stop", t, time.Duration(*own)*time.Second),
			"raise its limit for sessions, or set the session expiry (session_expiry in SQL) to that time")
	}
	// The answers come behind the messages that the session has, so Receive checks them.
	if _, err = conn.send(ctx, t.requests(conn.granted)...); err == nil {
		err = conn.roundTrip(ctx)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (t Topics) requests(granted *packets.Connack) (all []packets.Packet) {
	for i, filter := range t.filters {
		request := subscription(i, filter, retainedIfNew)
		if !lacks(granted.Properties.SubIDAvailable) {
			request.Properties.SubscriptionIdentifier = new(identifierOf(filter))
		}
		all = append(all, request)
	}
	if len(t.former) > 0 {
		all = append(all, unsubscription(t.former...))
	}
	return all
}

// identifierOf returns the number with which the broker marks the messages of a filter.
func identifierOf(filter string) int { return int(crc32.ChecksumIEEE([]byte(filter))>>5) + 1 }

func (t Topics) clientID(name string) string { return cmp.Or(t.server.ClientID, name) }

// Release ends the session.
func (t Topics) Release(ctx context.Context, name string) error {
	c, err := t.server.connect(ctx, &packets.Connect{
		ClientID: t.clientID(name), CleanStart: true, Properties: &packets.Properties{},
	})
	if err == nil {
		c.Close()
	}
	return err
}

// Reserved names the session.
func (t Topics) Reserved(name string) string {
	return fmt.Sprintf("the session of the client %q at %v, which ends when it expires, or when a client connects "+
		"under that ID with a clean start", t.clientID(name), t.server.link())
}
