//go:build linux

package mqtt

import (
	"fmt"
	"io"
	"maps"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"github.com/flyball-stream/flyball/dataflow/brokers/internal/drivertest"
	"github.com/flyball-stream/flyball/dataflow/brokers/internal/link"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/authority"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/port"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// A fixture is a step with a unique topic.
type fixture struct {
	*drivertest.Step
	t      *testing.T
	server Server
	from   Topics
	to     Topic
}

func newFixture(t *testing.T, address string) *fixture {
	step, s := drivertest.New(t), Server{URL: "mqtt://" + address}
	return &fixture{step, t, s, s.Topics(step.Name), s.Topic(step.Name)}
}

func shared(t *testing.T) *fixture {
	t.Parallel()
	return newFixture(t, broker.Shared(t, broker.Mosquitto))
}

func private(t *testing.T, settings ...string) (*fixture, *broker.Server) {
	t.Parallel()
	server := broker.Start(t, broker.Mosquitto, settings...)
	return newFixture(t, server.Address), server
}

// run runs a client of Mosquitto on the fixture's topic.
func (f *fixture) run(program, input string, args ...string) string {
	f.t.Helper()
	args = append([]string{"-V", "5", "-L", f.server.URL + "/" + f.Name}, args...)
	cmd := exec.CommandContext(f.t.Context(), broker.Program(f.t, broker.Mosquitto, program), args...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), f.t.Output()
	out, err := cmd.Output()
	drivertest.Must(f.t, err)
	return string(out)
}

func (f *fixture) publish(topic string, bodies ...string) {
	f.t.Helper()
	f.Publish(f.server.Topic(topic), drivertest.Messages(bodies...))
}

func TestRoundTrip(t *testing.T) {
	f := shared(t)
	c := f.Subscribe(f.from)
	messages := drivertest.Messages(drivertest.Numbers(0, 3000)...)
	messages[0].Header = map[string]string{"a": "é", "content-type": "text/plain"}
	f.Publish(f.to, messages)
	drivertest.Must(t, f.Probe(f.from)) // it must not take the session
	d := c.Want(drivertest.Numbers(0, 3000)...)[0]
	if d.ID != "id-0" || d.Topic != f.Name || !d.Time.Equal(drivertest.Time) ||
		!maps.Equal(d.Header, messages[0].Header) {
		t.Errorf("got %+v", d)
	}
	c.Ack(2000)
	c.Consumer.(*consumer).socket.Close() // as in a crash

	c = f.Subscribe(f.from)
	f.publish(f.Name, "")
	if all := c.Want(append(drivertest.Numbers(2000, 3000), "")...); !all[0].Redelivered || all[1000].Redelivered {
		t.Errorf("got %+v and %+v", all[0], all[1000])
	}
	f.WantNoTrouble()
}

// The broker answers acknowledgements with more messages than the connection buffers.
func TestAcknowledgeBehindABacklog(t *testing.T) {
	defer func(d time.Duration) { link.Patience = d }(link.Patience)
	link.Patience = time.Minute // for a busy machine
	f := newFixture(t, broker.Shared(t, broker.Mosquitto))
	f.Window = 1000
	f.Subscribe(f.from).Leave()
	f.publish(f.Name, drivertest.Numbers(0, 4000)...)
	for i := 0; i < 4000; i += 1000 {
		c := f.Subscribe(f.from)
		c.Want(drivertest.Numbers(i, i+1000)...)
		c.Ack(1000)
		c.Leave()
	}
}

func TestSmallerWindow(t *testing.T) {
	f := shared(t)
	c := f.Subscribe(f.from)
	f.publish(f.Name, drivertest.Numbers(0, 500)...)
	c.Take(500)
	c.Leave()
	f.Window = 10
	c = f.Subscribe(f.from)
	for i := 0; i < 500; i += 10 {
		c.Want(drivertest.Numbers(i, i+10)...)
		c.Ack(10)
	}
}

func TestWithMosquittoClients(t *testing.T) {
	f := shared(t)
	f.run("mosquitto_pub", "", "-q", "1", "-r", "-m", "kept", "-D", "publish", "user-property", "message-id", "7")
	c := f.Subscribe(f.from)
	if d := c.Want("kept")[0]; d.ID != "7" || !d.Time.IsZero() || d.Header["retained"] != "true" {
		t.Errorf("got %+v", d)
	}
	c.Ack(1)
	c.Leave()
	c = f.Subscribe(f.from)
	f.run("mosquitto_pub", "", "-q", "2", "-m", "new")
	c.Want("new")
	f.run("mosquitto_pub", "", "-q", "1", "-r", "-n")

	session := []string{"-q", "1", "-c", "-i", f.Name + "-sub", "-x", "600"}
	f.run("mosquitto_sub", "", append(session, "-E")...)
	f.publish(f.Name, "hello")
	got := f.run("mosquitto_sub", "", append(session, "-C", "1", "-F", "%q %P %p")...)
	if want := "1 message-id:id-0 message-time:2023-11-14T22:13:20.123Z hello\n"; got != want {
		t.Errorf("mosquitto_sub prints %q, want %q", got, want)
	}
}

func TestQoS0(t *testing.T) {
	f := shared(t)
	c := f.Subscribe(f.from)
	f.run("mosquitto_pub", "", "-q", "0", "-m", "a")
	c.Want("a")
	f.publish(f.Name, "b", "c")
	c.Want("b", "c")
	c.Ack(2)
	c.Leave()
	f.Subscribe(f.from).Want("c")
	f.WantCount("qos0", 1)
	f.AwaitTrouble("publish them with QoS 1")
}

func TestChangedFilters(t *testing.T) {
	f := shared(t)
	f.Window = 3
	a, b := f.Name+"/a", f.Name+"/b"
	f.Subscribe(f.server.Topics(a)).Leave()
	c := f.Subscribe(f.server.Topics(b))
	f.publish(a, "1", "2", "3", "4")
	f.publish(b, "5")
	f.publish(a, "6")
	f.publish(b, "7")
	c.Want("5", "7")
	f.WantCount("other_topics", 5)
	c.Ack(1)
	c.Leave()

	c = f.Subscribe(f.server.Topics(b).Unsubscribe(a))
	f.publish(a, "8")
	f.publish(b, "9")
	c.Want("7", "9")
	c.Ack(2)
	f.WantCount("other_topics", 5)
	c.Leave()

	wider := f.server.Topics(f.Name + "/#")
	c = f.Subscribe(wider)
	f.publish(b, "10")
	c.Want("10", "10")
	f.AwaitTrouble("may come twice")
	c.Ack(2)
	c.Leave()
	c = f.Subscribe(wider.Unsubscribe(b))
	f.publish(b, "11", "12")
	c.Want("11", "12")
}

func TestSharedSubscription(t *testing.T) {
	f := shared(t)
	from := f.server.Topics("$share/group/" + f.Name)
	drivertest.Must(t, f.Probe(from))
	c := f.Subscribe(from)
	f.publish(f.Name, "a")
	c.Want("a")
}

func TestSessionsEnd(t *testing.T) {
	f := shared(t)
	f.server.ClientID = f.Name + "-own"
	from := f.server.Topics(f.Name)
	first := f.Subscribe(from)
	second := drivertest.New(t).Subscribe(from) // as the same step
	drivertest.WantError(t, first.Failure(), "its own client ID")
	second.Leave()

	drivertest.Must(t, from.Release(t.Context(), "other"))
	f.publish(f.Name, "a")
	f.WantCount("unrouted", 1)
	c := f.Subscribe(from)
	f.WantCount("lost_sessions", 1)
	f.publish(f.Name, "b")
	c.Want("b")
}

func TestRefusals(t *testing.T) {
	f, _ := private(t, "max_packet_size 5000", "message_size_limit 3000")
	c := f.Subscribe(f.from)
	messages := drivertest.Messages(drivertest.Numbers(0, 12)...)
	for i, topic := range []string{"a/#", "a\n", "\xff", "$SYS/a", "a\uffff", strings.Repeat("a/", 201)} {
		messages[1+i].Topic = topic
	}
	messages[7].Header, messages[8].Header = map[string]string{"a": "\x00"}, map[string]string{"message-id": "x"}
	messages[9].Body, messages[10].Body = make([]byte, 4000), make([]byte, 6000)
	f.Publish(f.to, messages, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10)
	c.Want("0", "11")

	// No size near the limit ends the connection.
	messages = nil
	for size := 4850; size < 5000; size++ {
		messages = append(messages, drivertest.Messages(strings.Repeat("x", size))...)
	}
	messages = append(messages, drivertest.Messages("deep")...)
	messages[150].Topic = strings.Repeat("a/", maxLevels) + "a"
	drivertest.Must(t, f.Connect(f.to).Publish(t.Context(), messages))
}

func TestRefusalWithoutALimitOfQueues(t *testing.T) {
	f, _ := private(t, "max_queued_messages 0", "message_size_limit 3000")
	messages := drivertest.Messages(drivertest.Numbers(10, 30)...)
	messages[5].Body = make([]byte, 4000)
	err := f.Connect(f.to).Publish(t.Context(), messages) // Mosquitto 2.0 disconnects
	if !messages[4].IsConfirmed || messages[5].Refusal == nil {
		t.Errorf("got %v; want a confirmation and a refusal before it", err)
	}
}

func TestDefaultsLoseMessages(t *testing.T) {
	t.Parallel()
	server := broker.StartWithDefaults(t, broker.Mosquitto, "sys_interval 1")
	f := newFixture(t, server.Address)
	f.Subscribe(f.from).Leave()
	f.publish(f.Name, drivertest.Numbers(0, 3000)...)
	c := f.Subscribe(f.from)
	c.Want(drivertest.Numbers(0, 1000)...)
	c.Ack(1000)
	f.publish(f.Name, "later")
	c.Want("later")
	f.AwaitTrouble("raise its max_queued_messages")

	server.Stop()
	server.Start()
	c = f.Subscribe(f.from)
	f.WantCount("lost_sessions", 1)
	f.publish(f.Name, "after the restart")
	c.Want("after the restart")
}

func TestSettingsKeepMessagesUnlessTheBrokerCrashes(t *testing.T) {
	f, server := private(t)
	f.Subscribe(f.from).Leave()
	f.publish(f.Name, drivertest.Numbers(0, 3000)...)
	server.Stop()
	server.Start()
	f.publish(f.Name, "confirmed, but not saved")
	server.Kill()
	server.Start()
	f.publish(f.Name, "later")
	f.Subscribe(f.from).Want(append(drivertest.Numbers(0, 3000), "later")...)
	f.WantNoTrouble()
}

func TestBrokerWithOnlyQoS0(t *testing.T) {
	f, _ := private(t, "max_qos 0")
	drivertest.WantError(t, f.Probe(f.from), "only QoS 0")
	drivertest.WantError(t, f.Probe(f.to), "only QoS 0")
}

// imitate starts a broker that sends an answer to each of the first packets.
func imitate(t *testing.T, answers ...string) *fixture {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	drivertest.Must(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		for _, answer := range answers {
			packets.ReadPacket(conn)
			io.WriteString(conn, answer)
		}
		packets.ReadPacket(conn)
	}()
	return newFixture(t, listener.Addr().String())
}

func TestOtherBrokers(t *testing.T) {
	const accepted = "\x20\x03\x00\x00\x00"
	for want, answers := range map[string][]string{
		"lacks MQTT 5":   {"\x20\x02\x00\x01"},
		"not in MQTT":    {"HTTP/1.1 400"},
		"only QoS 0":     {accepted, "\x90\x04\x00\x01\x00\x00"},
		"not authorized": {accepted, "\x90\x04\x00\x01\x00\x87"},
	} {
		f := imitate(t, answers...)
		drivertest.WantError(t, f.Probe(f.from), want)
	}
}

func TestLogin(t *testing.T) {
	passwords := filepath.Join(t.TempDir(), "passwords")
	setPassword := func(password string) {
		program := broker.Program(t, broker.Mosquitto, "mosquitto_passwd")
		drivertest.Must(t, exec.Command(program, "-c", "-b", passwords, "flow", password).Run())
	}
	setPassword("first")
	acl, _ := drivertest.Secret(t, "user flow\ntopic readwrite open\n")
	f, server := private(t, "password_file "+passwords, "acl_file "+string(acl[1:]))
	password, rotate := drivertest.Secret(t, "second")
	f.server.User, f.server.Password = "flow", password
	from := f.server.Topics("open")
	drivertest.WantDenied(t, f.Probe(from), "password")
	rotate("first")
	f.Subscribe(from).Leave()
	err := f.Connect(f.server.Topic("closed")).Publish(t.Context(), drivertest.Messages("a"))
	drivertest.WantDenied(t, err, `may not publish to "closed"`)

	server.Stop()
	setPassword("second")
	server.Start()
	_, err = f.TrySubscribe(from)
	drivertest.WantDenied(t, err, "password")
	rotate("second")
	f.publish("open", "a")
	f.Subscribe(from).Want("a")
}

func TestTLS(t *testing.T) {
	ca, other, number := authority.New(t), authority.New(t), port.Number(t)
	cert, key := ca.Issue(t, "localhost")
	f, _ := private(t, fmt.Sprintf("listener %d 127.0.0.1", number),
		"certfile "+cert, "keyfile "+key, "cafile "+ca.Path, "require_certificate true")
	drivertest.Must(t, f.Probe(f.to)) // it has opened all ports
	s := Server{URL: fmt.Sprint("mqtt://localhost:", number)}
	drivertest.WantError(t, f.Probe(s.Topic("a")), "TLS")
	s.CA = other.Path
	drivertest.WantDenied(t, f.Probe(s.Topic("a")), "parameter ca")
	s.CA = ca.Path
	s.Cert, s.Key = other.Issue(t, "flow")
	drivertest.WantDenied(t, f.Probe(s.Topic("a")), "cert and key")
	s.Cert, s.Key = ca.Issue(t, "flow")
	c := f.Subscribe(s.Topics("a"))
	f.Publish(s.Topic("a"), drivertest.Messages("a"))
	c.Want("a")
}

func TestCallsEndWithTheirContexts(t *testing.T) {
	f, server := private(t)
	c := f.Subscribe(f.from)
	f.publish(f.Name, "a")
	c.Want("a")
	calls := c.Calls(f.from, f.to)
	server.Freeze()
	drivertest.WantInterrupted(t, calls...)
}

func TestIdlePublisherStaysConnected(t *testing.T) {
	long.Only(t)
	f, _ := private(t, "max_keepalive 10")
	p := f.Connect(f.to).(*publisher)
	drivertest.Must(t, wait.Until(p.ended, func() (bool, any) { return p.pongs.Load() >= 4, p.pongs.Load() }))
	drivertest.Must(t, p.Publish(t.Context(), drivertest.Messages("a")))
}

func TestMistakes(t *testing.T) {
	f := shared(t)
	f.server.SessionExpiry = time.Millisecond
	for _, err := range []error{
		f.Probe(f.server.Topics("a")), f.Probe(f.from.Unsubscribe(f.Name)), f.Probe(f.server.Topic("a/+")),
	} {
		if !operator.IsPermanent(err) {
			t.Errorf("got %v, want a permanent error", err)
		}
	}
}
