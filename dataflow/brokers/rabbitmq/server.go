// Package rabbitmq lets package queue read the queues of RabbitMQ and publish to its exchanges, by AMQP 0-9-1.
//
//	orders := queue.ReadJSON[Order](g, "orders", p.Rabbit.Queue("orders"))
//	queue.WriteJSON(alerts, "alerts", p.Rabbit.Exchange("events", "alert"))
//
// It declares nothing. The file docs/connectors/rabbitmq.md lists the settings with which the server loses messages.
package rabbitmq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/flyball-stream/flyball/dataflow/brokers/internal/link"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Server says how to reach RabbitMQ. As a field of a flow's parameters it becomes flags.
type Server struct {
	// URL has the virtual host as its path. The scheme amqps demands TLS. The nodes of a cluster are separated by
	// commas, as in amqp://a,b:5673/shop.
	URL string `help:"amqp://HOST:PORT/VHOST, or amqps:// for TLS, or env:NAME or @FILE" default:"amqp://localhost"`

	// Without User and Password, the client logs in by its certificate if it has one, and otherwise as guest.
	User     string     `help:"user; guest by default"`
	Password secret.Ref `help:"password, as env:NAME or @FILE"`

	// CA, Cert and Key are PEM files, and each of them implies TLS.
	CA   string `help:"file with the authorities that sign the server's certificate; the system's by default"`
	Cert string `help:"file with the client's certificate"`
	Key  string `help:"file with the key of the client's certificate"`
}

func (s Server) link() link.Server {
	return link.Server{
		Scheme: link.Scheme{Name: "amqp", Port: "5672", TLSPort: "5671"},
		URL:    s.URL, User: s.User, Password: s.Password, CA: s.CA, Cert: s.Cert, Key: s.Key,
	}
}

// heartbeat lets the server end the consumer of a process that hangs, after two or three such times.
const heartbeat = 10 * time.Second

// maxName is the most bytes in a name or a routing key.
const maxName = 255

// timeHeader has the time of a message in milliseconds, as RabbitMQ itself can set it. The property has only seconds.
const timeHeader = "timestamp_in_ms"

// A connection has one channel at a time. The server closes a channel with each error.
type connection struct {
	socket  *link.Conn
	client  *amqp.Connection
	channel *amqp.Channel
	closed  chan *amqp.Error // gets why the channel was closed
}

// connect logs in to a node, opens a channel, and calls prepare.
func (s Server) connect(ctx context.Context, prepare func(*connection) error) (*connection, error) {
	var c *connection
	_, err := s.link().Connect(ctx, func(socket *link.Conn) (err error) {
		c = &connection{socket: socket}
		c.client, err = amqp.Open(socket, amqp.Config{
			SASL: []amqp.Authentication{s.loginOf(socket)}, Vhost: cmp.Or(socket.Path, "/"), Heartbeat: heartbeat,
			Locale: "en_US", Properties: amqp.Table{"product": "Flyball"},
		})
		if err == nil {
			err = c.openChannel()
		}
		return c.explain(err)
	})
	if err != nil {
		return nil, err
	}
	if err := c.do(ctx, func() error { return prepare(c) }); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (s Server) loginOf(socket *link.Conn) amqp.Authentication {
	switch {
	case socket.User != "" || socket.Password != "":
		return &amqp.PlainAuth{Username: cmp.Or(socket.User, "guest"), Password: socket.Password}
	case s.Cert != "":
		return &amqp.ExternalAuth{}
	}
	return &amqp.PlainAuth{Username: "guest", Password: "guest"}
}

// probe calls check on a connection of its own.
func (s Server) probe(ctx context.Context, check func(*connection) error) error {
	c, err := s.connect(ctx, check)
	if err == nil {
		c.Close()
	}
	return err
}

func (c *connection) openChannel() (err error) {
	if c.channel, err = c.client.Channel(); err == nil {
		c.closed = c.channel.NotifyClose(make(chan *amqp.Error, 1))
	}
	return err
}

// do calls f until ctx ends, and explains its error.
func (c *connection) do(ctx context.Context, f func() error) error {
	return c.socket.Do(ctx, func() error { return c.explain(f()) })
}

func (c *connection) explain(err error) error {
	e, ok := errors.AsType[*amqp.Error](err)
	switch {
	case !ok:
		return err
	case e.Code == amqp.AccessRefused, e.Code == amqp.NotAllowed:
		return operator.Denied(fmt.Errorf("%s; check the user, the password, the virtual host and the permissions",
			e.Reason))
	case e.Code == amqp.NotFound:
		return fmt.Errorf("%s; declare it, or correct its name or the virtual host in the URL", e.Reason)
	case !e.Server:
		return cmp.Or(c.socket.Failure(), err)
	}
	return err
}

// cause returns why the channel was closed if it was, and otherwise err. The client's calls only say that it is closed.
func (c *connection) cause(err error) error {
	if c.channel.IsClosed() {
		if e := <-c.closed; e != nil {
			return e
		}
	}
	return err
}

func hasCode(err error, code int) bool {
	e, ok := errors.AsType[*amqp.Error](err)
	return ok && e.Code == code
}

func (c *connection) Close() error { return c.socket.Leave(c.client.Close) }
