// Package mqtt lets package queue read and publish the messages of an MQTT 5 broker, with QoS 1.
//
//	readings := queue.ReadJSON[Reading](g, "readings", p.MQTT.Topics("sensors/+/temperature"))
//	queue.WriteJSON(alerts, "alerts", p.MQTT.Topic("alerts"))
//
// The ID and the time of a message are its user properties message-id and message-time, the latter in RFC 3339.
//
// By default Mosquitto drops messages while a flow is stopped or slow; see docs/connectors/mqtt.md.
package mqtt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"github.com/flyball-stream/flyball/dataflow/brokers/internal/link"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Server says how to reach a broker. As a field of a flow's parameters it becomes flags.
type Server struct {
	// URL may have the nodes of a cluster, separated by commas, as in mqtt://a,b:1884.
	URL      string     `help:"mqtt://HOST:PORT, or mqtts:// for TLS, or env:NAME or @FILE" default:"mqtt://localhost"`
	User     string     `help:"user"`
	Password secret.Ref `help:"password, as env:NAME or @FILE"`

	// CA, Cert and Key are PEM files, and each of them implies TLS.
	CA   string `help:"file with the authorities that sign the broker's certificate; the system's by default"`
	Cert string `help:"file with the client's certificate"`
	Key  string `help:"file with the key of the client's certificate"`

	// ClientID names the session of a source, so only one source may use it. Other connections add a random suffix.
	ClientID string `help:"client ID of the source; by default one that belongs to the flow's state"`
	// SessionExpiry is how long the broker keeps messages for a source that is away. Zero means a week.
	SessionExpiry time.Duration `help:"how long the broker keeps messages while the flow is stopped" default:"168h"`
}

// The user properties with the ID and the time of a message.
const idProperty, timeProperty = "message-id", "message-time"

func (s Server) link() link.Server {
	return link.Server{
		Scheme: link.Scheme{Name: "mqtt", Port: "1883", TLSPort: "8883"},
		URL:    s.URL, User: s.User, Password: s.Password, CA: s.CA, Cert: s.Cert, Key: s.Key,
	}
}

// expiry returns the lifetime of a source's session in seconds.
func (s Server) expiry() uint32 {
	return uint32(min(cmp.Or(s.SessionExpiry, 7*24*time.Hour)/time.Second, math.MaxUint32))
}

// connect completes a request with the login, and sends it.
func (s Server) connect(ctx context.Context, request *packets.Connect) (*connection, error) {
	request.ProtocolName, request.ProtocolVersion, request.KeepAlive = "MQTT", 5, keepAlive
	var c *connection
	_, err := s.link().Connect(ctx, func(socket *link.Conn) error {
		request.Username, request.UsernameFlag = socket.User, socket.User != ""
		request.Password, request.PasswordFlag = []byte(socket.Password), socket.Password != ""
		c = newConnection(socket)
		return c.greet(request)
	})
	if err != nil {
		return nil, err
	}
	go c.read()
	go c.keepAlive()
	return c, nil
}

func (c *connection) greet(request *packets.Connect) error {
	_, err := request.WriteTo(c.out)
	if err := cmp.Or(err, c.out.Flush()); err != nil {
		return err
	}
	head, err := c.in.Peek(4)
	if err != nil {
		return fmt.Errorf("begin MQTT 5, which the port may not have, or only with TLS: %w", err)
	}
	if head[0] != packets.CONNACK<<4 {
		return errors.New("the answer is not in MQTT; correct the port, or use mqtts:// for TLS")
	}
	if head[1] == 2 && head[3] < 0x80 { // an answer in version 3 has no properties
		return errOldBroker()
	}
	answer, err := packets.ReadPacket(c.in)
	if err != nil {
		return err
	}
	c.granted = answer.Content.(*packets.Connack)
	return checkGrant(c.granted)
}

func checkGrant(a *packets.Connack) error {
	switch a.ReasonCode {
	case packets.ConnackSuccess:
	case packets.ConnackUnsupportedProtocolVersion:
		return errOldBroker()
	case packets.ConnackBadUsernameOrPassword, packets.ConnackNotAuthorized, packets.ConnackInvalidClientID:
		return operator.Denied(fmt.Errorf("%s; check the user, the password and the client ID", reason(a.Reason())))
	default:
		return fmt.Errorf("the broker refuses the connection: %s", reason(a.Reason()))
	}
	if lacks(a.Properties.MaximumQOS) {
		return errNoQoS()
	}
	return nil
}

// lacks reports whether a broker has announced that it does not have a feature.
func lacks(available *byte) bool { return available != nil && *available == 0 }

func errOldBroker() error {
	return operator.Permanent(errors.New("the broker lacks MQTT 5, and older versions cannot set a window; " +
		"upgrade it, or bridge its topics to a newer one"))
}

func errNoQoS() error {
	return operator.Permanent(errors.New("the broker grants only QoS 0, which loses messages; " +
		"allow QoS 1, in Mosquitto with max_qos"))
}
