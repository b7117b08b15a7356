//go:build linux

package mqtt

import (
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/brokers/internal/drivertest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// as returns the fixture's server with a user.
func (f *fixture) as(user string) Server {
	s := f.server
	s.User = user
	return s
}

// subscribeAs subscribes for a step with a name.
func (f *fixture) subscribeAs(step string, from Topics) error {
	site := f.Site()
	site.Step = step
	c, err := from.Subscribe(f.t.Context(), queue.Subscription{Name: step, Window: 10, Site: site})
	if err == nil {
		c.Close()
	}
	return err
}

func wantRefusal(t *testing.T, err error, text string) {
	t.Helper()
	drivertest.WantError(t, err, text)
	if !operator.IsPermanent(err) {
		t.Errorf("the error %v is not permanent", err)
	}
}

func TestLoginWithOneSession(t *testing.T) {
	f, _ := private(t, "use_username_as_clientid true")
	from, own := f.as("flow").Topics(f.Name), f.as("flow").Topic("results")
	publish := func(bodies ...string) { f.Publish(f.as("device").Topic(f.Name), drivertest.Messages(bodies...)) }

	for range 2 { // the first time, there is no session yet
		drivertest.Must(t, f.Probe(from))
		c := f.Subscribe(from)
		drivertest.Must(t, f.Probe(from))
		wantRefusal(t, f.Probe(own), "a user of its own")
		wantRefusal(t, f.subscribeAs("other", f.as("flow").Topics("other")), "a user of its own")
		drivertest.Must(t, f.Probe(f.as("sink").Topic("results")))
		drivertest.Must(t, f.subscribeAs("other", f.as("other").Topics("other")))
		publish("a")
		c.Want("a")
		c.Ack(1)
		c.Leave()
	}

	// While the source is away, nothing takes its messages.
	publish("b", "c")
	drivertest.Must(t, f.Probe(from))
	drivertest.Must(t, f.Probe(own))
	p, err := own.Connect(t.Context(), f.Site())
	drivertest.Must(t, err)
	wantRefusal(t, p.Publish(t.Context(), drivertest.Messages("x")), "a user of its own")
	p.Close()
	c := f.Subscribe(from)
	c.Want("b", "c")
	f.WantCount("lost_sessions", 0)
	c.Leave()

	drivertest.Must(t, from.Release(t.Context(), f.Name))
	f.Subscribe(from)
	f.WantCount("lost_sessions", 1)
}

func TestTwoSourcesWithOneClientID(t *testing.T) {
	f := shared(t)
	f.server.ClientID = f.Name
	c := f.Subscribe(f.server.Topics(f.Name))
	wantRefusal(t, f.subscribeAs("other", f.server.Topics("other")), "its own client ID")
	f.server.ClientID += "-other"
	drivertest.Must(t, f.subscribeAs("other", f.server.Topics("other")))
	f.publish(f.Name, "a")
	c.Want("a")
}

func TestSourceNeedsOnlyOneConnection(t *testing.T) {
	f, server := private(t, "max_connections 1")
	f.Subscribe(f.from).Leave()
	server.Stop()
	server.Configure()
	server.Start()
	f.publish(f.Name, "a")
	f.Subscribe(f.from).Want("a")
}

func TestRetain(t *testing.T) {
	f := shared(t)
	c := f.Subscribe(f.from)
	f.Publish(f.to.Retain(), drivertest.Messages("off", "on"))
	if got := f.run("mosquitto_sub", "", "-C", "1", "-F", "%r %p"); got != "1 on\n" {
		t.Errorf("a later subscriber gets %q, want the retained message", got)
	}
	f.run("mosquitto_pub", "", "-q", "0", "-r", "-n")
	if all := c.Want("off", "on", ""); all[1].MayBeRemoval || all[1].IsUnrepeatable ||
		!all[2].MayBeRemoval || !all[2].IsUnrepeatable {
		t.Errorf("got %+v", all)
	}
}

func TestAnnouncedLimits(t *testing.T) {
	f, _ := private(t, "retain_available false")
	wantRefusal(t, f.Probe(f.to.Retain()), "retains no messages")
	drivertest.Must(t, f.Probe(f.to))

	const noWildcards, noSharing = "\x20\x05\x00\x00\x02\x28\x00", "\x20\x05\x00\x00\x02\x2a\x00"
	f = imitate(t, noWildcards)
	wantRefusal(t, f.Probe(f.server.Topics("a/+")), "no wildcards")
	f = imitate(t, noSharing)
	wantRefusal(t, f.Probe(f.server.Topics("$share/g/a")), `use "a"`)
}

func TestRabbitMQPlugin(t *testing.T) {
	long.Only(t)
	t.Parallel()
	f := newFixture(t, broker.Start(t, broker.RabbitMQMQTT).Address)
	wantRefusal(t, f.Probe(f.server.Topics("$share/g/"+f.Name)), "no shared subscriptions")
	drivertest.Must(t, f.Probe(f.from))
	f.Subscribe(f.from).Leave()
	f.publish(f.Name, drivertest.Numbers(0, 30)...)
	drivertest.Must(t, f.Probe(f.from))
	c := f.Subscribe(f.from)
	for i := 0; i < 30; i += 10 {
		c.Want(drivertest.Numbers(i, i+10)...)
		c.Ack(10)
	}
	f.WantCount("lost_sessions", 0)
	c.Leave()
	f.wantWarningOfReturns()
}

func TestRepeatedReturnsGetWarning(t *testing.T) { shared(t).wantWarningOfReturns() }

// wantWarningOfReturns leaves twice with the same unacknowledged messages.
func (f *fixture) wantWarningOfReturns() {
	const warning = "returns repeated messages"
	c := f.Subscribe(f.from)
	f.publish(f.Name, "a", "b")
	c.Want("a", "b")
	c.Leave()
	if strings.Contains(f.Troubles(), warning) {
		f.t.Error("the first return has a warning")
	}
	c = f.Subscribe(f.from)
	c.Want("a", "b")
	c.Leave()
	if !strings.Contains(f.Troubles(), warning) {
		f.t.Errorf("got the troubles %q, want a warning of the second return", f.Troubles())
	}
}
