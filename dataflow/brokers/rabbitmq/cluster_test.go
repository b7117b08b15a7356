//go:build linux

package rabbitmq

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/flyball-stream/flyball/dataflow/brokers/internal/drivertest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// onCluster returns a fixture whose quorum queue is led by a node. Its URL has the nodes in an order.
func onCluster(t *testing.T, nodes broker.Cluster, arguments amqp.Table, leader int, order ...int) *fixture {
	f := newFixture(t, nodes[leader].Address, arguments)
	var hosts []string
	for _, i := range order {
		hosts = append(hosts, nodes[i].Address)
	}
	f.server.URL = "amqp://" + strings.Join(hosts, ",")
	f.from, f.to = f.server.Queue(f.Name), f.server.Exchange("", f.Name)
	return f
}

// publishAll publishes as a sink does, through any number of connections.
func (f *fixture) publishAll(messages []queue.Outgoing) error {
	return wait.Until(nil, func() (bool, any) {
		ctx, cancel := context.WithTimeout(f.t.Context(), 2*time.Minute)
		defer cancel()
		p, err := f.to.Connect(ctx, f.Site())
		if err == nil {
			_ = p.Publish(ctx, messages) // the confirmations tell how far it got
			p.Close()
		}
		for len(messages) > 0 && messages[0].IsConfirmed {
			messages = messages[1:]
		}
		return len(messages) == 0, len(messages)
	})
}

func TestCluster(t *testing.T) {
	long.Only(t)
	nodes := broker.StartRabbitMQCluster(t, broker.RabbitMQ)

	t.Run("the consumer's node dies", func(t *testing.T) {
		var fixtures []*fixture
		var consumers []*drivertest.Consumer
		for _, arguments := range []amqp.Table{quorum, singleQuorum} {
			f := onCluster(t, nodes, arguments, 1, 0, 1, 2)
			f.IsNarrow = true
			f.Publish(f.to, drivertest.Messages(drivertest.Numbers(0, 6)...))
			c := f.Subscribe(f.from)
			c.Want("0") // each window holds messages
			widen(t, c, 3)
			c.Want("1", "2")
			widen(t, c, 10)
			c.Want("3", "4", "5")
			fixtures, consumers = append(fixtures, f), append(consumers, c)
		}
		nodes[0].Kill()
		for i, f := range fixtures {
			if err := consumers[i].Failure(); operator.IsPermanent(err) {
				t.Error(err)
			}
			consumers[i].Leave()
			f.IsNarrow = false
			c, err := f.TrySubscribe(f.from)
			drivertest.Must(t, err)
			f.Publish(f.to, drivertest.Messages("6"))
			c.Want(drivertest.Numbers(0, 7)...)
			c.Ack(7)
			time.Sleep(leaveTime) // before that, the source does not count consumers
			awaitBacklog(t, c, 0)
			f.WantNoTrouble()
		}
	})
	nodes.Start()

	t.Run("the leader dies under the sink", func(t *testing.T) {
		const n = 30_000
		f := onCluster(t, nodes, quorum, 1, 1, 2, 0)
		f.Window = 2 * n
		done := make(chan error, 1)
		go func() { done <- f.publishAll(drivertest.Messages(drivertest.Numbers(0, n)...)) }()
		drivertest.Must(t, wait.Until(nil, func() (bool, any) {
			state, err := f.channel.QueueDeclarePassive(f.Name, true, false, false, false, nil)
			return state.Messages > 2*maxUnconfirmed, err
		}))
		nodes[1].Kill()
		drivertest.Must(t, <-done)
		var got []string
		seen := map[string]bool{}
		for c := f.Subscribe(f.from); len(got) < n; {
			if body := string(c.Take(1)[0].Body); !seen[body] {
				got, seen[body] = append(got, body), true
			}
		}
		if !slices.Equal(got, drivertest.Numbers(0, n)) {
			t.Error("the messages are out of order")
		}
	})
	nodes.Start()

	t.Run("the consumer's node hangs", func(t *testing.T) {
		f := onCluster(t, nodes, quorum, 0, 2, 0, 1)
		f.Publish(f.to, drivertest.Messages("held"))
		c := f.Subscribe(f.from)
		c.Want("held")
		nodes[2].Freeze()
		c.Failure()
		c.Leave()
		c, err := f.TrySubscribe(f.from)
		drivertest.Must(t, err)
		end := time.Now().Add(c.Terms().Disorder)
		f.Publish(f.to, drivertest.Messages("newer"))
		c.Take(2)
		if late := time.Since(end); late > 0 {
			t.Errorf("the message has returned %v after the end of the disorder", late)
		}
	})
}
