//go:build linux

package nats

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/queue"
)

func (f *fixture) workQueue(config jetstream.ConsumerConfig) Consumer {
	f.t.Helper()
	f.create(jetstream.StreamConfig{Retention: jetstream.WorkQueuePolicy})
	config.Durable = "flow"
	_, err := f.stream.CreateConsumer(f.t.Context(), config)
	must(f.t, err)
	return f.server.Consumer(f.name, "flow")
}

func (b *bench) consume(from Consumer) *bench {
	return b.start(func(g *dataflow.Graph) {
		messages := queue.ReadJSON(g, "in", from, queue.Deduplicate[int](time.Hour))
		dataflow.Write(dataflow.Map(messages, "bodies", func(m queue.Message[int]) int { return m.Body }), "out", b.out.Sink())
	})
}

func TestWorkQueue(t *testing.T) {
	f := shared(t)
	from := f.workQueue(jetstream.ConsumerConfig{
		MaxAckPending: 300, MaxRequestBatch: 50, MaxRequestExpires: time.Second / 2, MaxRequestMaxBytes: 2000,
		MaxDeliver: 5, AckWait: time.Minute, BackOff: []time.Duration{time.Minute, 2 * time.Minute},
	})
	f.publish("a", 1, 1000)
	b := newBench(t).consume(from)
	b.until(func() (bool, any) { n := f.state().Msgs; return n == 0, n })
	b.wantLog("gives a message up after 5 deliveries")
	b.stopCleanly()
	if got := slices.Sorted(slices.Values(b.out.Values())); !slices.Equal(got, span(1, 1000)) {
		t.Errorf("got %d results", len(got))
	}
}

func receive(t *testing.T, c queue.Consumer, n int) (all []queue.Delivery) {
	t.Helper()
	until(t, func() (bool, any) {
		got, err := c.Receive(t.Context(), n-len(all))
		must(t, err)
		all = append(all, got...)
		return len(all) == n, len(all)
	})
	return all
}

func TestCloseHandsMessagesBack(t *testing.T) {
	f := shared(t)
	from := f.workQueue(jetstream.ConsumerConfig{AckWait: time.Hour})
	_, err := f.js.Publish(t.Context(), f.name+".a", []byte("1"), jetstream.WithMsgID("own"))
	must(t, err)
	f.publish("a", 2, 20)

	c, err := from.Subscribe(t.Context(), queue.Subscription{})
	must(t, err)
	if got, want := c.Terms(), (queue.Terms{Window: 1000, Lease: time.Hour}); got != want {
		t.Errorf("got the terms %v, want %v", got, want)
	}
	first := receive(t, c, 10)
	must(t, c.Extend(t.Context(), []any{first[0].Receipt, first[1].Receipt}))
	must(t, c.Acknowledge(t.Context(), []any{first[0].Receipt}))
	if backlog, err := c.Backlog(t.Context()); backlog != 10 || first[0].ID != "own" {
		t.Errorf("the backlog is %d, %v, and the first ID %q", backlog, err, first[0].ID)
	}
	c.(*subscription).closeTime = patience
	must(t, c.Close())

	c, err = from.Subscribe(t.Context(), queue.Subscription{})
	must(t, err)
	defer c.Close()
	if got := c.Terms().Disorder; got < time.Hour {
		t.Errorf("the disorder is %v with pending messages", got)
	}
	for i, d := range receive(t, c, 19) {
		if string(d.Body) != strconv.Itoa(i+2) || d.Redelivered != (i < 9) || i < 9 && d.ID != first[i+1].ID {
			t.Errorf("delivery %d is %+v", i, d)
		}
	}
}

func TestUnsuitableConsumers(t *testing.T) {
	f := shared(t).plain()
	for name, config := range map[string]jetstream.ConsumerConfig{
		"all": {AckPolicy: jetstream.AckAllPolicy}, "headers": {HeadersOnly: true},
	} {
		config.Durable = name
		_, err := f.stream.CreateConsumer(t.Context(), config)
		must(t, err)
	}
	_, err := f.stream.CreatePushConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "push", DeliverSubject: "to." + f.name})
	must(t, err)
	for name, want := range map[string]string{
		"all": "for each message", "headers": "only headers", "push": "pushes", "none": "does not exist", "a.b": "is no name",
	} {
		wantText(t, newBench(t).consume(f.server.Consumer(f.name, name)).end(), want)
	}
}
