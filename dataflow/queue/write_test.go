package queue_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
)

func publishing(to queue.Target, n int, opts ...queue.WriteOption) *dataflow.Flow {
	return define(dataflow.AtLeastOnce, func(g *dataflow.Graph) {
		all := dataflowtest.FromSlice(g, "in", numbers(0, n), dataflow.ReadParallelism[int](1))
		queue.WriteJSON(all, "out", to, opts...)
	})
}

// wantPublished checks that the first message of each ID has the next number, and that each repeat equals it.
func wantPublished(t *testing.T, messages []queue.Outgoing, n int) (repeats int) {
	t.Helper()
	bodies := map[string]string{}
	for _, m := range messages {
		want, isRepeat := bodies[m.ID]
		if !isRepeat {
			want = fmt.Sprint(len(bodies))
			bodies[m.ID] = want
		}
		if string(m.Body) != want {
			t.Fatalf("the message %s has %s, want %s", m.ID, m.Body, want)
		}
	}
	if len(bodies) != n {
		t.Fatalf("got %d messages, want %d", len(bodies), n)
	}
	return len(messages) - n
}

func TestRoutesAndHeaders(t *testing.T) {
	onBench(t, &broker{}, func(b *bench) {
		b.start(publishing(b.in, 3,
			queue.Route(func(n int) string { return strings.Repeat("ü", n) }),
			queue.Headers(func(n int) map[string]string { return map[string]string{"n": fmt.Sprint(n), "": ""} })))
		if err := b.wait(); err != nil {
			b.t.Fatal(err)
		}
		wantPublished(b.t, b.in.sent(), 3)
		for n, m := range b.in.sent() {
			if m.Topic != strings.Repeat("ü", n) || len(m.Header) != 2 || m.Header["n"] != fmt.Sprint(n) ||
				time.Since(m.Time) > time.Minute {
				b.t.Errorf("message %d is %+v", n, m)
			}
		}
	})
}

func TestSinkOutage(t *testing.T) {
	for _, c := range []struct {
		isKilled bool
		down     time.Duration
	}{{false, 20 * time.Second}, {false, 2 * time.Minute}, {true, 20 * time.Second}, {true, 2 * time.Minute}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			onBench(t, &broker{failAfter: 2500}, func(b *bench) {
				f := publishing(deduplicatingBroker{b.in}, 5000)
				b.start(f)
				time.Sleep(c.down)
				wantText(b.t, b.job.Stats().Waits, "the test queue", errAway.Error())
				if c.isKilled {
					b.kill()
				}
				b.in.refuse(nil)
				if c.isKilled {
					b.start(f)
				}
				if err := b.wait(); err != nil {
					b.t.Fatal(err)
				}

				if repeats := wantPublished(b.t, b.in.sent(), 5000); repeats == 0 || repeats > 1000 {
					b.t.Errorf("%d messages were repeated, want those of one call", repeats)
				}
				hasWarned := strings.Contains(b.log.String(), "duplicate window of 1m")
				if hasWarned != (c.down > time.Minute) {
					b.t.Errorf("the flow has warned of the duplicate window: %t", hasWarned)
				}
			})
		})
	}
}

func TestConfirmedMessagesAreNotRepeated(t *testing.T) {
	onBench(t, &broker{failAfter: 50, confirms: true}, func(b *bench) {
		b.start(publishing(b.in, 100))
		time.Sleep(20 * time.Second)
		wantPublished(b.t, b.in.sent(), 50)
		b.in.refuse(nil)
		if err := b.wait(); err != nil {
			b.t.Fatal(err)
		}
		if repeats := wantPublished(b.t, b.in.sent(), 100); repeats > 0 {
			b.t.Errorf("%d messages were repeated", repeats)
		}
	})
}

func TestRefusedMessages(t *testing.T) {
	onBench(t, &broker{}, func(b *bench) {
		flow := func(opts ...queue.WriteOption) *dataflow.Flow {
			return define(dataflow.AtLeastOnce, func(g *dataflow.Graph) {
				texts := []string{"0", strings.Repeat("x", maxBody+1), "1"}
				all := dataflowtest.FromSlice(g, "in", texts, dataflow.ReadParallelism[string](1))
				queue.Write(all, "out", b.in, format.Text(), opts...)
			})
		}
		b.start(flow())
		wantText(b.t, b.wait(), "too large", "dataflow.OnRefused")
		b.start(flow(dataflow.OnRefused(dataflow.Drop)))
		if err := b.wait(); err != nil {
			b.t.Fatal(err)
		}
		wantPublished(b.t, b.in.sent(), 2)
	})
}

func TestSinkGoingBack(t *testing.T) {
	onBench(t, &broker{}, func(b *bench) {
		flow := func(opts ...queue.WriteOption) *dataflow.Flow {
			return define(dataflow.AtLeastOnce, func(g *dataflow.Graph) {
				queue.WriteJSON(queue.ReadJSON(g, "in", b.in, queue.AllowGaps[int]()), "out", b.in, opts...)
			})
		}
		b.config.CommitGap = 50 * time.Millisecond
		b.start(flow())
		time.Sleep(time.Second)
		savepoint, err := b.job.Savepoint(b.t.Context(), "")
		if err != nil {
			b.t.Fatal(err)
		}
		b.in.addNumbers(0, 10)
		time.Sleep(200 * time.Millisecond)
		b.wantUnacknowledged(0)
		if n := len(b.in.sent()); n != 10 {
			b.t.Errorf("%d messages were published before the next checkpoint, want 10", n)
		}
		b.stopCleanly()

		b.config.From = savepoint
		b.start(flow())
		wantText(b.t, b.wait(), "under new IDs", "-allow-repeats (")
		b.start(flow(queue.AllowRepeats()))
		time.Sleep(time.Second)
		b.stopCleanly()
		if !strings.Contains(b.log.String(), "will not come again") {
			b.t.Error("the source has not warned of its gap")
		}

		plain := define(dataflow.AtLeastOnce, func(g *dataflow.Graph) {
			queue.WriteJSON(queue.ReadJSON[int](g, "in", b.in), "out", b.in)
		})
		b.start(plain)
		remedy := fmt.Sprintf("start with -from %d -allow-repeats -allow-gaps (", savepoint)
		if err := b.wait(); strings.Count(fmt.Sprint(err), remedy) != 2 {
			b.t.Errorf("got %v, want %q from both steps", err, remedy)
		}
		b.config.Consent = operator.Consent{Repeats: true, Gaps: true}
		b.start(plain)
		time.Sleep(time.Second)
		b.stopCleanly()
	})
}
