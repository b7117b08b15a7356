//go:build linux

package rabbitmq

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/flyball-stream/flyball/dataflow/brokers/internal/drivertest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/authority"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/port"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// A fixture is a step with a queue of its own.
type fixture struct {
	*drivertest.Step
	t       *testing.T
	server  Server
	from    Queue
	to      Exchange
	channel *amqp.Channel
}

func newFixture(t *testing.T, address string, arguments amqp.Table) *fixture {
	step, s := drivertest.New(t), Server{URL: "amqp://" + address}
	f := &fixture{step, t, s, s.Queue(step.Name), s.Exchange("", step.Name), nil}
	client, err := amqp.Dial(s.URL)
	drivertest.Must(t, err)
	t.Cleanup(func() { client.CloseDeadline(time.Now().Add(time.Second)) })
	f.channel, err = client.Channel()
	drivertest.Must(t, err)
	drivertest.Must(t, f.channel.Confirm(false))
	f.declare(arguments)
	return f
}

func shared(t *testing.T, arguments amqp.Table) *fixture {
	t.Parallel()
	f := newFixture(t, broker.Shared(t, broker.RabbitMQ), arguments)
	t.Cleanup(func() { f.channel.QueueDelete(f.Name, false, false, false) })
	return f
}

func (f *fixture) declare(arguments amqp.Table) {
	_, err := f.channel.QueueDeclare(f.Name, true, false, false, false, arguments)
	drivertest.Must(f.t, err)
}

func (f *fixture) publish(p amqp.Publishing) {
	confirm, err := f.channel.PublishWithDeferredConfirm("", f.Name, false, false, p)
	drivertest.Must(f.t, err)
	confirm.Wait()
}

func (f *fixture) awaitConsumers(want int) {
	f.t.Helper()
	drivertest.Must(f.t, wait.Until(nil, func() (bool, any) {
		state, err := f.channel.QueueDeclarePassive(f.Name, true, false, false, false, nil)
		drivertest.Must(f.t, err)
		return state.Consumers == want, state.Consumers
	}))
}

// crash ends a connection without a goodbye.
func crash(c *drivertest.Consumer) { c.Consumer.(*widener).socket.Close() }

var (
	quorum       = amqp.Table{"x-queue-type": "quorum"}
	singleQuorum = amqp.Table{"x-queue-type": "quorum", "x-single-active-consumer": true}
)

func forEachType(t *testing.T, test func(*testing.T, *fixture)) {
	t.Parallel()
	for name, arguments := range map[string]amqp.Table{
		"classic": nil, "quorum": quorum, "single active": {"x-single-active-consumer": true},
		"single active quorum": singleQuorum,
	} {
		t.Run(name, func(t *testing.T) { test(t, shared(t, arguments)) })
	}
}

func TestRoundTrip(t *testing.T) {
	forEachType(t, func(t *testing.T, f *fixture) {
		messages := drivertest.Messages(drivertest.Numbers(0, 1000)...)
		messages[0].Header = map[string]string{"a": "é", "content-type": "text/plain"}
		f.Publish(f.to, messages)
		drivertest.Must(t, f.Probe(f.from)) // it must not take a message
		c := f.Subscribe(f.from)
		drivertest.Must(t, f.Probe(f.from))
		d := c.Want(drivertest.Numbers(0, 1000)...)[0]
		if d.ID != "id-0" || d.Topic != f.Name || d.Redelivered || !d.Time.Equal(drivertest.Time) ||
			!maps.Equal(d.Header, messages[0].Header) {
			t.Errorf("got %+v", d)
		}
		c.Ack(600)
		c.Leave()

		f.Publish(f.to, drivertest.Messages(""))
		all := f.Subscribe(f.from).Want(append(drivertest.Numbers(600, 1000), "")...)
		if !all[0].Redelivered || all[400].Redelivered {
			t.Errorf("got %+v and %+v", all[0], all[400])
		}
		f.WantNoTrouble()
	})
}

func TestIntruderOnAQuorumQueue(t *testing.T) {
	f := shared(t, quorum)
	f.Publish(f.to, drivertest.Messages("a", "b"))
	c := f.Subscribe(f.from)
	c.Want("a", "b")
	c.Ack(1)
	_, err := f.channel.Consume(f.Name, "", false, false, false, false, nil)
	drivertest.Must(t, err)
	drivertest.Must(t, wait.Until(nil, func() (bool, any) {
		_, err := c.Backlog(t.Context())
		return strings.Contains(f.Troubles(), "another consumer"), err
	}))
}

func TestMistakes(t *testing.T) {
	f := shared(t, amqp.Table{"x-queue-type": "stream"})
	err := f.Probe(f.from)
	drivertest.WantError(t, err, "it is a stream")
	if !operator.IsPermanent(err) {
		t.Error("the error is not permanent")
	}
	drivertest.WantError(t, f.Probe(f.server.Queue("missing")), "declare it")
	drivertest.WantError(t, f.Probe(f.server.Exchange("missing", "")), "declare it")
	drivertest.WantError(t, f.Probe(f.server.Queue("")), "1 to 255 bytes")
	drivertest.WantDenied(t, f.Probe(Server{URL: f.server.URL + "/missing"}.Queue("a")), "virtual host")
	password, rotate := drivertest.Secret(t, "wrong")
	f.server.Password = password
	drivertest.WantDenied(t, f.Probe(f.server.Exchange("", "")), "password")
	rotate("guest")
	drivertest.Must(t, f.Probe(f.server.Exchange("", "")))
}

func TestHeadersAsText(t *testing.T) {
	f := shared(t, nil)
	f.publish(amqp.Publishing{ReplyTo: "me", Timestamp: time.Unix(7, 0), Headers: amqp.Table{
		"nil": nil, "bool": true, "int8": int8(-1), "int64": int64(1 << 62), "float": float32(0.1),
		"bytes":   []byte("b"),
		"decimal": amqp.Decimal{Scale: 2, Value: -5}, "time": time.Unix(0, 0),
		"table": amqp.Table{"list": []any{int32(1), []byte("b"), amqp.Decimal{Scale: 1, Value: 15}}},
	}})
	want := map[string]string{
		"nil": "", "bool": "true", "int8": "-1", "int64": "4611686018427387904", "float": "0.1", "bytes": "b",
		"decimal": "-0.05", "time": "1970-01-01T00:00:00Z", "table": `{"list":[1,"b",1.5]}`, "reply-to": "me",
	}
	if d := f.Subscribe(f.from).Want("")[0]; !maps.Equal(d.Header, want) || d.Time.Unix() != 7 {
		t.Errorf("got %+v, want the headers %v", d, want)
	}
	f.WantCount("transient", 1)
}

func TestDeletedQueue(t *testing.T) {
	forEachType(t, func(t *testing.T, f *fixture) {
		c := f.Subscribe(f.from)
		_, err := f.channel.QueueDelete(f.Name, false, false, false)
		drivertest.Must(t, err)
		drivertest.WantError(t, c.Failure(), "cancelled")
		f.WantCount("cancellations", 1)
		_, err = f.TrySubscribe(f.from)
		drivertest.WantError(t, err, "declare it")
		f.declare(nil)
		f.Publish(f.to, drivertest.Messages("a"))
		f.Subscribe(f.from).Want("a")
	})
}

func TestRefusals(t *testing.T) {
	f := shared(t, nil)
	messages := drivertest.Messages(drivertest.Numbers(0, 9)...)
	messages[1].Topic, messages[2].Topic = "nowhere", strings.Repeat("x", 256)
	messages[4].Body = make([]byte, 17<<20)
	messages[5].Header = map[string]string{"CC": "x"}
	messages[6].Header = map[string]string{"a": strings.Repeat("x", 200_000)}
	messages[7].Topic = "nowhere"
	f.Publish(f.to, messages, 1, 2, 4, 5, 6, 7)
	f.Subscribe(f.from).Want("0", "3", "8")
	drivertest.WantError(t, messages[1].Refusal, "no queue is bound")
	drivertest.WantError(t, messages[4].Refusal, "max_message_size")
}

func TestFullQueue(t *testing.T) {
	f := shared(t, amqp.Table{"x-max-length": 5, "x-overflow": "reject-publish"})
	want := drivertest.Numbers(10, 30)
	p, done := f.Connect(f.to), make(chan error)
	go func() { done <- p.Publish(t.Context(), drivertest.Messages(want...)) }()
	f.AwaitTrouble("rejects messages")
	var got []string
	for _, d := range f.Subscribe(f.from).Take(len(want)) {
		got = append(got, string(d.Body))
	}
	drivertest.Must(t, <-done)
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestDefaultDeliveryLimitLosesMessages(t *testing.T) {
	f, dead := shared(t, nil), drivertest.New(t)
	_, err := f.channel.QueueDeclare(dead.Name, true, false, false, false, nil)
	drivertest.Must(t, err)
	defer f.channel.QueueDelete(dead.Name, false, false, false)
	_, err = f.channel.QueueDelete(f.Name, false, false, false)
	drivertest.Must(t, err)
	f.declare(amqp.Table{"x-queue-type": "quorum", "x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead.Name})

	f.IsNarrow = true
	f.Publish(f.to, drivertest.Messages("bad", "good"))
	for i := range defaultDeliveryLimit + 1 {
		c := f.Subscribe(f.from)
		if d := c.Want("bad")[0]; d.Returns != i {
			t.Errorf("delivery %d has %d returns", i, d.Returns)
		}
		c.Leave()
	}
	f.AwaitTrouble("dead-letter exchange")
	if d := f.Subscribe(f.from).Want("good")[0]; d.Redelivered {
		t.Errorf("got %+v, want a first delivery", d)
	}
	dead.Subscribe(f.server.Queue(dead.Name)).Want("bad")
}

func TestRepeatsComeBeforeTheBacklog(t *testing.T) {
	f := shared(t, quorum)
	f.Window = 100
	f.Publish(f.to, drivertest.Messages(drivertest.Numbers(0, 1000)...))
	for i := range 6 {
		c := f.Subscribe(f.from)
		c.Want(drivertest.Numbers(30*i, 30*i+100)...)
		c.Ack(30)
		if i%2 == 0 {
			crash(c)
		}
		c.Leave()
		f.awaitConsumers(0)
	}
}

func TestRestartLosesTransientMessages(t *testing.T) {
	long.Only(t)
	server := broker.StartWithDefaults(t, broker.RabbitMQ)
	f := newFixture(t, server.Address, nil)
	f.publish(amqp.Publishing{Body: []byte("transient")})
	f.Publish(f.to, drivertest.Messages("persistent"))
	c := f.Subscribe(f.from)
	c.Want("transient", "persistent")
	f.AwaitTrouble("delivery mode 2")
	server.Stop()
	if err := c.Failure(); operator.IsPermanent(err) {
		t.Error(err)
	}
	server.Start()
	c = f.Subscribe(f.from)
	c.Want("persistent")

	calls := c.Calls(f.from, f.to)
	server.Freeze()
	drivertest.WantInterrupted(t, calls...)
}

func TestBlockedPublisher(t *testing.T) {
	long.Only(t)
	server := broker.Start(t, broker.RabbitMQ, "vm_memory_high_watermark.absolute = 1MB")
	f := newFixture(t, server.Address, nil)
	p, done := f.Connect(f.to), make(chan error)
	go func() {
		var err error
		for err == nil {
			err = p.Publish(t.Context(), drivertest.Messages("a"))
		}
		done <- err
	}()
	f.AwaitTrouble("blocks publishers (low on memory)")
	p.Close()
	<-done
}

func TestConsumerTimeout(t *testing.T) {
	long.Only(t)
	server := broker.Start(t, broker.RabbitMQ, "consumer_timeout = 1000") // it checks once a minute
	f := newFixture(t, server.Address, nil)
	f.Publish(f.to, drivertest.Messages("a"))
	drivertest.WantError(t, f.Subscribe(f.from).Failure(), "consumer_timeout")
	f.Subscribe(f.from).Want("a")
}

func TestTLSAndPermissions(t *testing.T) {
	long.Only(t)
	ca, other, number := authority.New(t), authority.New(t), port.Number(t)
	cert, key := ca.Issue(t, "localhost")
	definitions, _ := drivertest.Secret(t, `{
		"vhosts": [{"name": "a/b"}], "users": [{"name": "flow", "password": "hush", "tags": []}],
		"permissions": [{"user": "flow", "vhost": "a/b", "configure": "", "read": "^open$", "write": "^amq.default$"}],
		"queues": [
			{"name": "open", "vhost": "a/b", "durable": true, "auto_delete": false, "arguments": {}},
			{"name": "closed", "vhost": "a/b", "durable": true, "auto_delete": false, "arguments": {}}]}`)
	broker.Start(t, broker.RabbitMQ, fmt.Sprint("listeners.ssl.default = 127.0.0.1:", number),
		"ssl_options.certfile = "+cert, "ssl_options.keyfile = "+key, "ssl_options.cacertfile = "+ca.Path,
		"ssl_options.verify = verify_peer", "ssl_options.fail_if_no_peer_cert = true",
		"load_definitions = "+string(definitions[1:]))

	step := drivertest.New(t)
	password, _ := drivertest.Secret(t, "hush")
	s := Server{URL: fmt.Sprintf("amqps://flow@localhost:%d/a%%2Fb", number), Password: password, CA: ca.Path}
	s.Cert, s.Key = ca.Issue(t, "flow")
	c := step.Subscribe(s.Queue("open"))
	step.Publish(s.Exchange("", "open"), drivertest.Messages("a"))
	c.Want("a")
	c.Ack(1)
	drivertest.WantDenied(t, step.Probe(s.Queue("closed")), "permissions")
	err := step.Connect(s.Exchange("amq.topic", "a")).Publish(t.Context(), drivertest.Messages("a"))
	drivertest.WantDenied(t, err, "permissions")
	s.Cert, s.Key = other.Issue(t, "flow")
	drivertest.WantDenied(t, step.Probe(s.Queue("open")), "cert and key")
	s.CA = other.Path
	drivertest.WantDenied(t, step.Probe(s.Queue("open")), "parameter ca")
}
