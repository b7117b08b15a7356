//go:build linux

package queues

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"
)

// An mqttClient has a topic for each name, and a session of that name for those that it consumes.
type mqttClient struct {
	address   string
	publisher *paho.Client
}

const mqttID = "message-id" // the user property with the ID

func dialMQTT(ctx context.Context, address string) (client, error) {
	c := &mqttClient{address: address}
	var err error
	c.publisher, err = c.connect(ctx, &paho.Connect{CleanStart: true}, nil)
	return c, err
}

func (c *mqttClient) connect(
	ctx context.Context, request *paho.Connect, receive func(*paho.Publish),
) (*paho.Client, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", c.address)
	if err != nil {
		return nil, err
	}
	config := paho.ClientConfig{Conn: packets.NewThreadSafeConn(conn), PacketTimeout: 3 * time.Minute}
	p := paho.NewClient(config)
	if receive != nil {
		p.AddOnPublishReceived(func(r paho.PublishReceived) (bool, error) {
			receive(r.Packet)
			return true, nil
		})
	}
	_, err = p.Connect(ctx, request)
	return p, err
}

func session(name string) *paho.Connect {
	return &paho.Connect{ClientID: name, Properties: &paho.ConnectProperties{
		SessionExpiryInterval: new(uint32(7200)), ReceiveMaximum: new(uint16(10_000)), RequestProblemInfo: true,
	}}
}

func (c *mqttClient) declare(ctx context.Context, name string, isForFlow bool) error {
	if isForFlow {
		return nil
	}
	p, err := c.connect(ctx, session(name), nil)
	if err != nil {
		return err
	}
	_, err = p.Subscribe(ctx, &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: name, QoS: 1}}})
	return errors.Join(err, p.Disconnect(&paho.Disconnect{}))
}

// publish retains the event 0, which a flow thus gets once, whether it subscribes before or after. It waits only for
// the last message, because a broker confirms in order.
func (c *mqttClient) publish(ctx context.Context, name string, messages []message) error {
	for i, m := range messages {
		p := &paho.Publish{
			Topic: name, QoS: 1, Retain: m.ID == idOf(0), Payload: m.Body, Properties: &paho.PublishProperties{},
		}
		p.Properties.User.Add(mqttID, m.ID)
		for k, v := range m.Header {
			p.Properties.User.Add(k, v)
		}
		var options paho.PublishOptions
		if i < len(messages)-1 {
			options.Method = paho.PublishMethod_AsyncSend
		}
		if _, err := c.publisher.PublishWithOptions(ctx, p, options); err != nil {
			return err
		}
	}
	return nil
}

func (c *mqttClient) consume(ctx context.Context, name string, each func(message) bool) error {
	done, more := make(chan struct{}), true
	p, err := c.connect(ctx, session(name), func(m *paho.Publish) {
		if !more {
			return
		}
		header := map[string]string{}
		for _, property := range m.Properties.User {
			header[property.Key] = property.Value
		}
		if more = each(message{ID: header[mqttID], Header: header, Body: m.Payload}); !more {
			close(done)
		}
	})
	if err != nil {
		return err
	}
	select {
	case <-done:
		return p.Disconnect(&paho.Disconnect{})
	case <-p.Done():
		return net.ErrClosed
	}
}

func (c *mqttClient) remove(ctx context.Context, name string) error {
	p, err := c.connect(ctx, &paho.Connect{ClientID: name, CleanStart: true}, nil)
	if err != nil {
		return err
	}
	return p.Disconnect(&paho.Disconnect{})
}

func (c *mqttClient) close() { _ = c.publisher.Disconnect(&paho.Disconnect{}) } // the server may be gone
