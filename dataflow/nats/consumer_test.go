//go:build linux

package nats

import (
	"context"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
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
		bodies := dataflow.Map(messages, "bodies", func(m queue.Message[int]) int { return m.Body })
		dataflow.Write(bodies, "out", b.out.Sink())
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
	want := queue.Terms{Window: 1000, WindowSetting: "max_ack_pending", CanPause: true, Lease: time.Hour}
	if got := c.Terms(); got != want {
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
		if string(d.Body) != strconv.Itoa(i+2) || d.Redelivered != (i < 9) || d.Redelivered != (d.Returns == 1) ||
			i < 9 && d.ID != first[i+1].ID {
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
	push := jetstream.ConsumerConfig{Durable: "push", DeliverSubject: "to." + f.name}
	_, err := f.stream.CreatePushConsumer(t.Context(), push)
	must(t, err)
	for name, want := range map[string]string{
		"all": "for each message", "headers": "only headers", "push": "pushes",
		"none": "does not exist", "a.b": "is no name",
	} {
		wantText(t, newBench(t).consume(f.server.Consumer(f.name, name)).end(), want)
	}
}

func subscribe(t *testing.T, from Consumer) queue.Consumer {
	t.Helper()
	c, err := from.Subscribe(t.Context(), queue.Subscription{})
	must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestCloseHandsBackWhatReceiveHasNotReturned(t *testing.T) {
	f := shared(t)
	from := f.workQueue(jetstream.ConsumerConfig{AckWait: time.Hour})
	first, err := from.Subscribe(t.Context(), queue.Subscription{})
	must(t, err)
	f.publish("a", 1, 1)
	for got := 0; got == 0; {
		deliveries, err := first.Receive(t.Context(), 100)
		must(t, err)
		got = len(deliveries)
	}
	f.publish("a", 2, 20)
	first.(*subscription).closeTime = patience
	must(t, first.Close())
	for i, d := range receive(t, subscribe(t, from), 20) {
		if string(d.Body) != strconv.Itoa(i+1) {
			t.Errorf("delivery %d is %+v", i, d)
		}
	}
}

func TestMaxWaiting(t *testing.T) {
	f := shared(t)
	from := f.workQueue(jetstream.ConsumerConfig{MaxWaiting: 1})
	other, err := f.stream.Consumer(t.Context(), "flow")
	must(t, err)
	ctx, stop := context.WithTimeout(t.Context(), patience)
	defer stop()
	_, err = other.Fetch(1, jetstream.FetchContext(ctx))
	must(t, err)
	until(t, func() (bool, any) { info, err := other.Info(ctx); return err == nil && info.NumWaiting == 1, err })
	b := newBench(t).consume(from)
	b.wantLog("max_waiting")
	stop()
	must(t, f.js.Conn().Flush())
	f.publish("a", 1, 3)
	b.wantAll(3)
}

func TestMessageThatLooksLikeStatus(t *testing.T) {
	f := shared(t)
	from := f.workQueue(jetstream.ConsumerConfig{AckWait: 2 * time.Second})
	ack, err := f.js.PublishMsg(t.Context(), &nats.Msg{Subject: f.name + ".a", Header: nats.Header{"Status": {"paid"}}})
	must(t, err)
	f.publish("a", 1, 3)
	b := newBench(t).consume(from)
	b.wantLog("the header Status")
	must(t, f.stream.DeleteMsg(t.Context(), ack.Sequence))
	b.wantAll(3)
}

func TestServerLimitsBatches(t *testing.T) {
	f, _ := own(t, "jetstream { limits { max_request_batch: 7 } }")
	f.plain().publish("a", 1, 50)
	newBench(t).read(f.in()).wantOutput(span(1, 50))
}
