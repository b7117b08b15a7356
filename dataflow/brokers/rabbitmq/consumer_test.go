//go:build linux

package rabbitmq

import (
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/flyball-stream/flyball/dataflow/brokers/internal/drivertest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

func widen(t *testing.T, c *drivertest.Consumer, window int) {
	t.Helper()
	drivertest.Must(t, c.Consumer.(queue.Widener).Widen(t.Context(), window))
}

func awaitBacklog(t *testing.T, c *drivertest.Consumer, want int64) {
	t.Helper()
	drivertest.Must(t, wait.Until(nil, func() (bool, any) {
		n, err := c.Backlog(t.Context())
		drivertest.Must(t, err)
		return n == want, n
	}))
}

func wantReturns(t *testing.T, deliveries []queue.Delivery, want int) {
	t.Helper()
	for _, d := range deliveries {
		if d.Returns != want || d.Redelivered != (want > 0) {
			t.Fatalf("got %+v, want %d returns", d, want)
		}
	}
}

func TestOnlyQuorumQueuesCountDeliveries(t *testing.T) {
	forEachType(t, func(t *testing.T, f *fixture) {
		c := f.Subscribe(f.from)
		_, isWidener := c.Consumer.(queue.Widener)
		if want := strings.HasSuffix(t.Name(), "quorum"); isWidener != want || (c.Terms().MaxDeliveries > 0) != want {
			t.Errorf("got a %T with %+v", c.Consumer, c.Terms())
		}
	})
}

func TestWideningReturnsNoMessage(t *testing.T) {
	t.Parallel()
	for name, arguments := range map[string]amqp.Table{"quorum": quorum, "single active": singleQuorum} {
		t.Run(name, func(t *testing.T) {
			f := shared(t, arguments)
			f.IsNarrow = true
			f.Publish(f.to, drivertest.Messages(drivertest.Numbers(0, 3000)...))
			drivertest.Must(t, f.Probe(f.from))
			c := f.Subscribe(f.from)
			wantReturns(t, c.Want("0"), 0)
			awaitBacklog(t, c, 2999)
			drivertest.Must(t, f.Probe(f.from))
			widen(t, c, 10)
			wantReturns(t, c.Want(drivertest.Numbers(1, 10)...), 0)
			awaitBacklog(t, c, 3000-1-10) // the first subscription adds to the window
			wantReturns(t, c.Want("10"), 0)
			widen(t, c, 2500)
			wantReturns(t, c.Want(drivertest.Numbers(11, 2500)...), 0)
			c.Ack(5) // of both earlier subscriptions
			taken := 5 + 2500
			if name == "single active" {
				taken = 1 + 10 + 2500
			}
			awaitBacklog(t, c, int64(3000-taken))
			c.Leave()

			f.awaitConsumers(0)
			f.IsNarrow = false
			c = f.Subscribe(f.from)
			wantReturns(t, c.Want(drivertest.Numbers(5, taken)...), 1)
			wantReturns(t, c.Want(drivertest.Numbers(taken, 3000)...), 0)
			f.WantNoTrouble()
		})
	}
}

func TestWideningKeepsTheActiveConsumer(t *testing.T) {
	f, other := shared(t, singleQuorum), drivertest.New(t)
	c := f.Subscribe(f.from)
	waiting := other.Subscribe(f.from)
	f.Publish(f.to, drivertest.Messages(drivertest.Numbers(0, 100)...))
	wantReturns(t, c.Want(drivertest.Numbers(0, 100)...), 0)
	c.Ack(50)
	c.Leave()
	wantReturns(t, waiting.Want(drivertest.Numbers(50, 100)...), 1)
}

// The server cuts its error off before the type of a queue with a long name.
func TestUnrecognizedAutoDeleteQueue(t *testing.T) {
	f := shared(t, nil)
	name := f.Name + strings.Repeat("x", 220)
	_, err := f.channel.QueueDeclare(name, true, true, false, false, nil)
	drivertest.Must(t, err)
	f.Publish(f.server.Exchange("", name), drivertest.Messages(drivertest.Numbers(0, 100)...))
	c := f.Subscribe(f.server.Queue(name))
	if _, ok := c.Consumer.(queue.Widener); !ok {
		t.Error("the type was recognized")
	}
	wantReturns(t, c.Want(drivertest.Numbers(0, 100)...), 0)
	c.Ack(100)
}

func TestSecondConsumer(t *testing.T) {
	forEachType(t, func(t *testing.T, f *fixture) {
		c, other := f.Subscribe(f.from), drivertest.New(t)
		f.Publish(f.to, drivertest.Messages("a"))
		c.Want("a")
		next, err := other.TrySubscribe(f.from)
		if strings.HasSuffix(t.Name(), "classic") {
			drivertest.WantError(t, err, "exclusive consumer")
			if operator.IsPermanent(err) {
				t.Error("the error is permanent")
			}
			c.Leave()
			other.Subscribe(f.from).Want("a")
			return
		}
		drivertest.Must(t, err)
		if c.Terms().Disorder != 0 || next.Terms().Disorder == 0 {
			t.Errorf("got %+v and %+v, want a disorder only for the second", c.Terms(), next.Terms())
		}
		c.Leave()
		next.Want("a")
	})
}

func TestCensus(t *testing.T) {
	var c census
	for i, step := range []struct{ lost, consumers, want int }{
		{0, 1, 0},
		{1, 0, 0}, {0, 2, 0}, // a ghost, after an election
		{0, 3, 1},
		{1, 4, 1}, {0, 2, 1}, // both ghosts leave
		{1, 2, 1}, // a lost connection without a ghost hides no stranger
		{0, 1, 0}, {0, 2, 1},
	} {
		for range step.lost {
			c.addGhost()
		}
		if got := c.update(step.consumers); got != step.want {
			t.Errorf("step %d: got %d strangers, want %d", i, got, step.want)
		}
	}
}
