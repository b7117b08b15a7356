//go:build linux

package queues

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/brokers/mqtt"
	"github.com/flyball-stream/flyball/dataflow/brokers/rabbitmq"
	"github.com/flyball-stream/flyball/dataflow/brokers/redis"
	"github.com/flyball-stream/flyball/dataflow/nats"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// A connector is a row of the suite.
type connector struct {
	name   string
	kind   broker.Kind
	dial   dialer
	queue  func(place) queue.Queue // nil for the source that reads by sequence
	target func(place) queue.Target

	lease        time.Duration // after which the broker gives up a silent consumer
	reorders     bool          // repeats may come behind newer messages
	hidesBacklog bool          // the broker does not count waiting messages
	startsSlowly bool          // the server takes many seconds
	needsStop    bool          // the server loses messages if it is killed

	startNodes func(testing.TB) nodes // nil for a single server
	isQuorum   bool                   // the input is one of RabbitMQ's quorum queues
}

// A dialer connects a bare client.
type dialer func(ctx context.Context, address string) (client, error)

var connectors = []*connector{
	{
		name: "nats-stream", kind: broker.NATS, dial: dialNATS, lease: 15 * time.Second,
		target: func(p place) queue.Target { return p.nats().Subject(p.Out) },
	},
	{
		name: "nats-consumer", kind: broker.NATS, dial: dialNATSQueue, lease: 3 * time.Second, reorders: true,
		queue:  func(p place) queue.Queue { return p.nats().Consumer(p.In, durable) },
		target: func(p place) queue.Target { return p.nats().Subject(p.Out) },
	},
	{
		name: "rabbitmq", kind: broker.RabbitMQ, dial: dialRabbitMQ, lease: 30 * time.Second, startsSlowly: true,
		queue:  func(p place) queue.Queue { return p.rabbitMQ().Queue(p.In) },
		target: func(p place) queue.Target { return p.rabbitMQ().Exchange("", p.Out) },
	},
	{
		name: "mqtt", kind: broker.Mosquitto, dial: dialMQTT, lease: 45 * time.Second,
		hidesBacklog: true, needsStop: true,
		queue:  func(p place) queue.Queue { return p.mqtt().Topics(p.In) },
		target: func(p place) queue.Target { return p.mqtt().Topic(p.Out) },
	},
	{
		name: "redis", kind: broker.Redis, dial: dialRedis, lease: 30 * time.Second,
		queue:  func(p place) queue.Queue { return p.redis().Stream(p.In) },
		target: func(p place) queue.Target { return p.redis().Stream(p.Out) },
	},
}

func (p place) nats() nats.Server         { return nats.Server{URL: strings.Split(p.Address, ",")} }
func (p place) mqtt() mqtt.Server         { return mqtt.Server{URL: "mqtt://" + p.Address} }
func (p place) redis() redis.Server       { return redis.Server{URL: "redis://" + p.Address} }
func (p place) rabbitMQ() rabbitmq.Server { return rabbitmq.Server{URL: "amqp://" + p.Address} }

func (p place) sentinels() redis.Server {
	return redis.Server{URL: "redis+sentinel://" + p.Address + "/" + broker.MasterName}
}

func (p place) row() *connector {
	all := slices.Concat(connectors, clusters)
	return all[slices.IndexFunc(all, func(c *connector) bool { return c.name == p.Connector })]
}

// A received is a message as a flow has read it.
type received = queue.Message[event]

// A reading has the options of a source. The event time of a message is its number in milliseconds, without disorder.
type reading struct {
	Window       int // 0 for the default
	Deduplicates bool
	Drops        bool // bad messages, whatever onError says

	advances bool
	onError  dataflow.Policy
}

// read adds the source "in".
func (p place) read(g *dataflow.Graph, r reading) dataflow.Stream[received] {
	from := p.row().queue
	if from == nil {
		opts := commonOptions(r, func(m nats.Message[event]) time.Time { return time.UnixMilli(m.Body.N) })
		all := nats.ReadJSON(g, "in", p.nats().Stream(p.In), opts...)
		return dataflow.Map(all, "convert", func(m nats.Message[event]) received {
			header := firstValues(m.Header)
			return received{ID: header["Nats-Msg-Id"], Topic: m.Subject, Header: header, Body: m.Body}
		})
	}
	opts := commonOptions(r, func(m received) time.Time { return time.UnixMilli(m.Body.N) })
	if r.Window > 0 {
		opts = append(opts, queue.Window[event](r.Window))
	}
	if r.Deduplicates {
		opts = append(opts, queue.Deduplicate[event](time.Hour))
	}
	return queue.ReadJSON(g, "in", from(p), opts...)
}

func commonOptions[M any](r reading, timeOf func(M) time.Time) []dataflow.ReadOption[M] {
	if r.Drops {
		r.onError = dataflow.Drop
	}
	opts := []dataflow.ReadOption[M]{dataflow.EventTime(timeOf, 0), dataflow.OnError[M](r.onError)}
	if r.advances {
		opts = append(opts, dataflow.Advance[M](0))
	}
	return opts
}

// together runs subtests at the same time. They mostly wait, so the limit of t.Parallel would only slow them down.
func together[C any](t *testing.T, cases []C, test func(*testing.T, C)) {
	var group sync.WaitGroup
	for _, c := range cases {
		group.Go(func() { t.Run(fmt.Sprint(c), func(t *testing.T) { test(t, c) }) })
	}
	group.Wait()
}

func (c *connector) String() string { return c.name }

// until is [wait.Until] with a name for what the test waits for.
func until(t testing.TB, ended <-chan struct{}, goal string, check func() (done bool, state any)) {
	t.Helper()
	if err := wait.Until(ended, check); err != nil {
		t.Fatalf("wait for %s: %v", goal, err)
	}
}
