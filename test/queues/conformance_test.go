//go:build linux

package queues

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/port"
)

// conform runs a test for each connector, on the shared servers.
func conform(t *testing.T, test func(*testing.T, *oracle)) {
	t.Parallel()
	together(t, connectors, func(t *testing.T, c *connector) { test(t, newOracle(t, c, broker.Shared(t, c.kind))) })
}

// wantEvents checks that messages have exactly the events from one number up to another, in order.
func wantEvents(t *testing.T, got []received, from, to int64) {
	t.Helper()
	for i, m := range got {
		if want := from + int64(i); m.Body.N != want {
			t.Fatalf("message %d has the event %d, want %d", i, m.Body.N, want)
		}
	}
	if int64(len(got)) != to-from {
		t.Fatalf("got %d messages, want %d", len(got), to-from)
	}
}

// TestMessages reads many windows of messages.
func TestMessages(t *testing.T) {
	conform(t, func(t *testing.T, o *oracle) {
		var got tap[received]
		j := startJob(t, cluster.Config{State: t.TempDir()}, func(g *dataflow.Graph) {
			got.attach(o.read(g, reading{Window: 100}), "see")
		})
		sent := events(0, 1000, 0)
		for i := range sent {
			sent[i].Header = map[string]string{"Shop": "Zürich " + strconv.Itoa(i)}
		}
		o.send(sent[0])
		got.await(j, 1)
		o.send(sent[1:]...)
		all := got.await(j, len(sent))
		j.stop()

		wantEvents(t, all, 0, 1000)
		for i, m := range all {
			if m.ID != sent[i].ID || m.Topic != o.In || m.Header["Shop"] != sent[i].Header["Shop"] || m.Redelivered {
				t.Fatalf("got %+v, want the first delivery of %s from %s with %v", m, sent[i].ID, o.In, sent[i].Header)
			}
		}
	})
}

// TestAcknowledgements ends a flow before a checkpoint, by an unreadable message. The next run makes that one a dead
// letter, and gets the earlier ones again only if it reads by sequence. The third gets none of them.
func TestAcknowledgements(t *testing.T) {
	conform(t, func(t *testing.T, o *oracle) {
		config := cluster.Config{State: t.TempDir(), Interval: 24 * time.Hour}
		o.shortenLease()
		var first, second, third tap[received]
		j := startJob(t, config, func(g *dataflow.Graph) { first.attach(o.read(g, reading{}), "see") })
		o.begin(j, &first)
		o.fill(o.In, 1, 100, 0)
		first.await(j, 100)
		o.send(message{ID: "torn", Body: []byte(`{"N":`)})
		if err := j.Wait(); err == nil || !strings.Contains(err.Error(), `{\"N\":`) {
			t.Fatalf("got the error %v, want one that quotes the torn message", err)
		}
		o.awaitUnacknowledged(1)

		var letters tap[dataflow.DeadLetter]
		j = startJob(t, config, func(g *dataflow.Graph) {
			var unreadable dataflow.Stream[dataflow.DeadLetter]
			second.attach(o.read(g, reading{onError: dataflow.To(&unreadable)}), "see")
			letters.attach(unreadable, "letters")
		})
		o.fill(o.In, 100, 101, 0)
		if o.queue != nil {
			wantEvents(t, second.await(j, 1), 100, 101)
		} else {
			wantEvents(t, second.await(j, 101), 0, 101)
		}
		if got := letters.await(j, 1); string(got[0].Raw) != `{"N":` {
			t.Errorf("got the dead letters %+v, want the torn message", got)
		}
		j.stop()
		o.awaitUnacknowledged(0)

		j = startJob(t, config, func(g *dataflow.Graph) { third.attach(o.read(g, reading{}), "see") })
		o.fill(o.In, 101, 102, 0)
		wantEvents(t, third.await(j, 1), 101, 102)
		j.stop()
	})
}

// TestAcknowledgedWhileRunning needs no stop for its acknowledgements.
func TestAcknowledgedWhileRunning(t *testing.T) {
	conform(t, func(t *testing.T, o *oracle) {
		if o.queue == nil {
			return
		}
		var got tap[received]
		j := startJob(t, cluster.Config{State: t.TempDir(), Interval: 200 * time.Millisecond}, func(g *dataflow.Graph) {
			got.attach(o.read(g, reading{}), "see")
		})
		o.begin(j, &got)
		o.fill(o.In, 1, 10, 0)
		got.await(j, 10)
		until(t, j.ended, "the acknowledgements", func() (bool, any) {
			n := j.gauge("unacknowledged")
			return n == 0, n
		})
		j.stop()
		o.awaitUnacknowledged(0)
	})
}

// awaitUnacknowledged accepts a higher count unless it wants 0, since NATS may count a message that was handed back as
// both delivered and waiting.
func (o *oracle) awaitUnacknowledged(want int) {
	o.t.Helper()
	if c, ok := o.client.(counter); ok {
		until(o.t, nil, strconv.Itoa(want)+" unacknowledged messages", func() (bool, any) {
			n, err := c.unacknowledged(o.t.Context(), o.In)
			o.must(err)
			return n == want || want > 0 && n > want, n
		})
	}
}

// TestAdvance has a backlog of old events in one window. The clock must close it, and not before the last of them.
func TestAdvance(t *testing.T) {
	conform(t, func(t *testing.T, o *oracle) {
		state := o.prime()
		o.fill(o.In, 1, 1001, 0)
		var got tap[dataflow.Pane[struct{}, int64]]
		j := startJob(t, cluster.Config{State: state}, func(g *dataflow.Graph) {
			hours := dataflow.WindowAll(o.read(g, reading{Window: 50, advances: true}), "all", window.Tumbling(time.Hour))
			got.attach(dataflow.Aggregate(hours, "count", agg.Count[received]()), "see")
		})
		if panes := got.await(j, 1); panes[0].Value != 1000 {
			t.Errorf("the window has %d events, want 1000", panes[0].Value)
		}
		j.stop()
	})
}

// TestLag publishes while a step is stuck.
func TestLag(t *testing.T) {
	conform(t, func(t *testing.T, o *oracle) {
		stuck, released := make(chan struct{}), make(chan struct{})
		release := sync.OnceFunc(func() { close(released) })
		defer release()
		j := startJob(t, cluster.Config{State: t.TempDir()}, func(g *dataflow.Graph) {
			dataflow.Filter(o.read(g, reading{Window: 1500}), "stick", func(m received) bool {
				if m.Body.N == 0 {
					close(stuck)
					<-released
				}
				return false
			})
		})
		awaitLag := func(least, most float64) {
			t.Helper()
			until(t, j.ended, fmt.Sprintf("a lag of %v to %v", least, most), func() (bool, any) {
				lag := j.gauge("lag")
				return least <= lag && lag <= most, lag
			})
		}
		o.fill(o.In, 0, 1, 0)
		<-stuck
		o.fill(o.In, 1, 3001, 0)
		const batch = 1024 // the source may have read that many ahead
		if o.hidesBacklog {
			awaitLag(1499-batch, 1499) // the rest of the window
		} else {
			awaitLag(3000-batch, 3000)
		}
		release()
		awaitLag(0, 0)
		j.stop()
	})
}

func TestSink(t *testing.T) {
	conform(t, func(t *testing.T, o *oracle) {
		const n = 2500
		j := startJob(t, cluster.Config{State: t.TempDir()}, func(g *dataflow.Graph) {
			numbers := gen.Sequence(g, "numbers", n, gen.Splits[int64](1))
			queue.WriteJSON(numbers, "out", o.target(o.place), queue.Headers(func(n int64) map[string]string {
				return map[string]string{"Number": strconv.FormatInt(n, 10)}
			}))
		})
		if err := j.Wait(); err != nil {
			t.Fatal(err)
		}
		all, ids := o.output(), map[string]bool{"": true}
		for i, m := range all {
			if want := strconv.Itoa(i); string(m.Body) != want || m.Header["Number"] != want || ids[m.ID] {
				t.Fatalf("got %q with the ID %q and %v, want %s with a new ID and a header", m.Body, m.ID, m.Header, want)
			}
			ids[m.ID] = true
		}
		if len(all) != n {
			t.Errorf("got %d messages, want %d", len(all), n)
		}
	})
}

func TestFirstStartWithoutServer(t *testing.T) {
	t.Parallel()
	together(t, connectors, func(t *testing.T, c *connector) {
		p := place{c.name, port.Reserve(t), "in", "out"}
		flows := map[string]func(*dataflow.Graph){
			"source": func(g *dataflow.Graph) { new(tap[received]).attach(p.read(g, reading{}), "see") },
			"sink":   func(g *dataflow.Graph) { queue.WriteJSON(gen.Sequence(g, "numbers", 1), "out", c.target(p)) },
		}
		for name, build := range flows {
			j, err := cluster.Start(t.Context(), define(build), nil, cluster.Config{State: t.TempDir()})
			if err == nil {
				err = j.Wait()
			}
			if err == nil || !strings.Contains(err.Error(), p.Address) {
				t.Errorf("%s: got the error %v, want one that names %s", name, err, p.Address)
			}
		}
	})
}
