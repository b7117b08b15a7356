package queue_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/dataflow/window"
)

var once = queue.Deduplicate[int](time.Hour)

func TestMistakes(t *testing.T) {
	read := func(from queue.Queue, opts ...dataflow.ReadOption[number]) func(*dataflow.Graph) {
		return func(g *dataflow.Graph) { dataflowtest.Collect(queue.ReadJSON(g, "in", from, opts...), "out") }
	}
	write := func(to queue.Target, opts ...queue.WriteOption) func(*dataflow.Graph) {
		return func(g *dataflow.Graph) {
			queue.WriteJSON(dataflowtest.FromSlice(g, "in", []int{1}), "out", to, opts...)
		}
	}
	b := &broker{}
	for i, c := range []struct {
		build func(*dataflow.Graph)
		want  string // empty if the flow is right
	}{
		{read(b), "cannot be exactly-once; use the option queue.Deduplicate, or define the flow as at-least-once"},
		{read(b, once), ""},
		{read(nil, once), "the queue is nil"},
		{read(b, queue.Deduplicate[int](0)), "want more than 0"},
		{read(b, queue.DeduplicateBy[int](nil, time.Hour)), "the function is nil"},
		{read(b, once, queue.Window[int](1<<16)), "want 1 to 65535"},
		{read(b, once, eventTime, dataflow.MaxBehind[number](0, nil)), "would be set aside as late"},
		{read(b, once, dataflow.Preload[number]()), "option Preload"},
		{func(g *dataflow.Graph) { dataflowtest.FromSlice(g, "in", nil, once) }, "is for the sources of package queue"},
		{write(b), "cannot be exactly-once; if consumers drop repeats"},
		{write(b, queue.ConsumersDeduplicate()), ""},
		{write(deduplicatingBroker{b}), ""},
		{write(nil), "the target is nil"},
		{write(b, queue.Route(func(string) string { return "" })), "want a func(int) string"},
		{write(b, queue.Headers[int](nil)), "option Headers"},
		{write(b, dataflow.Parallelism(3)), "would mix up"},
	} {
		f := define(dataflow.ExactlyOnce, c.build)
		g, err := f.Build(f.Params())
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("case %d: got the error %v, want %q", i, err, c.want)
		} else if err == nil && len(g.Warnings) > 0 {
			t.Errorf("case %d: got the warnings %v", i, g.Warnings)
		}
	}
}

func TestAcknowledgesAfterCommit(t *testing.T) {
	onBench(t, &broker{}, func(b *bench) {
		b.in.addNumbers(0, 100)
		b.start(b.copying(dataflow.AtLeastOnce))
		time.Sleep(8 * time.Second)
		b.wantUnacknowledged(100)
		if got := b.gauge("unacknowledged"); got != 100 {
			b.t.Errorf("the gauge has %v unacknowledged messages, want 100", got)
		}
		b.kill()
		b.wantUnacknowledged(100)

		b.start(b.copying(dataflow.AtLeastOnce))
		time.Sleep(11 * time.Second)
		b.wantOutput(numbers(0, 100))
		b.wantUnacknowledged(0)

		b.in.addNumbers(100, 150)
		time.Sleep(time.Second)
		b.stopCleanly()
		b.wantOutput(numbers(0, 150))
		b.wantUnacknowledged(0)
	})
}

func TestWarnsWithoutState(t *testing.T) {
	onBench(t, &broker{}, func(b *bench) {
		for _, dir := range []string{b.config.Dir, ""} {
			b.config.Dir = dir
			b.start(b.copying(dataflow.AtLeastOnce))
			time.Sleep(time.Second)
			b.stopCleanly()
			if hasWarned := strings.Contains(b.log.String(), "run it with -state"); hasWarned != (dir == "") {
				b.t.Errorf("with the state directory %q, the flow has warned: %t", dir, hasWarned)
			}
		}
	})
}

func TestLostAcknowledgements(t *testing.T) {
	byBody := queue.DeduplicateBy(func(m number) string { return fmt.Sprint(m.Body) }, time.Hour)
	for name, c := range map[string]struct {
		opts  []dataflow.ReadOption[number]
		down  time.Duration
		times int
	}{
		"at least once": {nil, 0, 2},
		"by ID":         {[]dataflow.ReadOption[number]{once}, 50 * time.Minute, 1},
		"by body":       {[]dataflow.ReadOption[number]{byBody}, 0, 1},
		"a year later":  {[]dataflow.ReadOption[number]{once}, 365 * 24 * time.Hour, 2},
	} {
		t.Run(name, func(t *testing.T) {
			onBench(t, &broker{dropsAcks: true}, func(b *bench) {
				b.in.addNumbers(0, 50)
				b.start(b.copying(dataflow.AtLeastOnce, c.opts...))
				time.Sleep(11 * time.Second)
				b.kill()
				time.Sleep(c.down)
				b.in.with(func() { b.in.dropsAcks = false })

				b.config.Parallelism = 1
				b.start(b.copying(dataflow.AtLeastOnce, c.opts...))
				time.Sleep(11 * time.Second)
				b.wantOutput(slices.Repeat(numbers(0, 50), c.times))
				b.wantUnacknowledged(0)
				if hasWarned := strings.Contains(b.log.String(), "may count twice"); hasWarned != (c.down > time.Hour) {
					b.t.Errorf("the flow has warned of expired IDs: %t", hasWarned)
				}
			})
		})
	}
}

func TestBadMessages(t *testing.T) {
	onBench(t, &broker{dropsAcks: true}, func(b *bench) {
		b.in.add("a", 1)
		b.in.add("b", "{")
		b.in.add("", 2)
		b.in.add("c", 3)
		b.start(b.copying(dataflow.ExactlyOnce, once))
		wantText(b.t, b.wait(), `the message "b"`)
		b.wantUnacknowledged(4)

		letters := dataflowtest.NewCollected[dataflow.DeadLetter]()
		f := define(dataflow.ExactlyOnce, func(g *dataflow.Graph) {
			var bad dataflow.Stream[dataflow.DeadLetter]
			b.collect(queue.ReadJSON(g, "in", b.in, once, dataflow.OnError[number](dataflow.To(&bad))))
			dataflow.Write(bad, "letters", letters.Sink())
		})
		b.start(f)
		time.Sleep(11 * time.Second)
		b.kill()
		b.in.with(func() { b.in.dropsAcks = false })
		b.in.add("b", 4) // the publisher has corrected it
		b.start(f)
		time.Sleep(11 * time.Second)

		b.wantOutput([]int{1, 3, 4})
		b.wantUnacknowledged(0)
		got := letters.Values()
		if len(got) != 2 || string(got[0].Raw) != "{" || got[0].Place != "in" {
			b.t.Fatalf("got the dead letters %+v, want two", got)
		}
		wantText(b.t, got[1].Error, "has no ID", "DeduplicateBy")
	})
}

func TestLeasesUnderBackpressure(t *testing.T) {
	onBench(t, &broker{lease: 3 * time.Second}, func(b *bench) {
		b.in.addNumbers(0, 3000)
		b.start(define(dataflow.AtLeastOnce, func(g *dataflow.Graph) {
			b.collect(dataflow.Map(queue.ReadJSON[int](g, "in", b.in), "slow", func(m number) number {
				if m.Body == 10 {
					time.Sleep(20 * time.Second)
				}
				return m
			}))
		}))
		time.Sleep(15 * time.Second)
		if lag, age := b.gauge("lag"), b.gauge("lag_seconds"); lag < 1000 || age < 14 {
			b.t.Errorf("the lag is %v messages and %v s, want most messages and their age", lag, age)
		}
		time.Sleep(20 * time.Second)
		b.wantOutput(numbers(0, 3000))
		b.wantUnacknowledged(0)
	})
}

// eventTime gives the number n the time of n seconds.
var eventTime = dataflow.EventTime(func(m number) time.Time { return time.Unix(int64(m.Body), 0) }, 0)

// counting returns a flow that counts the messages in windows of ten seconds.
func (b *bench) counting(opts ...dataflow.ReadOption[number]) *dataflow.Flow {
	return define(dataflow.ExactlyOnce, func(g *dataflow.Graph) {
		b.countInWindows(queue.ReadJSON(g, "in", b.in, append(opts, once)...))
	})
}

func (b *bench) countInWindows(messages dataflow.Stream[number]) {
	keyed := dataflow.KeyBy(messages, "all", func(number) int { return 0 })
	counts := dataflow.Aggregate(dataflow.Window(keyed, window.Tumbling(10*time.Second)), "count", agg.Count[number]())
	sizes := dataflow.Map(counts, "sizes", func(r dataflow.Pane[int, int64]) int { return int(r.Value) })
	dataflow.Write(sizes, "out", b.out.Sink())
}

// TestRedeliveryIsNotLate has the messages of a killed flow return behind newer ones.
func TestRedeliveryIsNotLate(t *testing.T) {
	for _, hidesOrder := range []bool{false, true} {
		t.Run(fmt.Sprint("hidden=", hidesOrder), func(t *testing.T) {
			onBench(t, &broker{lease: 30 * time.Second, hidesOrder: hidesOrder}, func(b *bench) {
				b.in.addNumbers(0, 15)
				b.start(b.counting(eventTime))
				time.Sleep(time.Second)
				b.kill()
				b.in.addNumbers(15, 31)
				b.start(b.counting(eventTime, dataflow.Idle[number](time.Second)))
				time.Sleep(time.Minute)

				b.wantUnacknowledged(0)
				if !hidesOrder {
					b.wantOutput([]int{10, 10, 10})
					return
				}
				if late, named := b.count("late"), b.count("redelivered_late"); late != 15 || named != 15 {
					b.t.Errorf("%d records are late, and %d of them for a redelivery; want 15", late, named)
				}
				wantText(b.t, b.log.String(), "delivered again behind the watermark")
			})
		})
	}
}

func TestAdvance(t *testing.T) {
	for _, hidesLength := range []bool{false, true} {
		t.Run(fmt.Sprint("hidden=", hidesLength), func(t *testing.T) {
			onBench(t, &broker{hidesLength: hidesLength}, func(b *bench) {
				now := int(time.Now().Unix())
				b.in.addNumbers(now, now+2)
				b.start(b.counting(eventTime, dataflow.Advance[number](5*time.Second)))
				time.Sleep(3 * time.Second)

				b.in.refuse(errAway) // the clock must not close the window of a message that waits in the broker
				b.in.addNumbers(now+2, now+3)
				time.Sleep(time.Minute)
				b.wantOutput(nil)
				b.in.refuse(nil)
				time.Sleep(35 * time.Second)
				b.wantOutput([]int{3})
			})
		})
	}
}

func TestSourceOutages(t *testing.T) {
	onBench(t, &broker{}, func(b *bench) {
		f := b.copying(dataflow.ExactlyOnce, once)
		for _, err := range []error{errAway, operator.Denied(errors.New("wrong password"))} {
			b.in.refuse(err)
			b.start(f)
			wantText(b.t, b.wait(), "the test queue", err.Error())
		}

		b.in.refuse(nil)
		b.start(f)
		for i, err := range []error{errAway, operator.Denied(errors.New("wrong password"))} {
			b.in.addNumbers(10*i, 10*i+10)
			time.Sleep(time.Second)
			b.in.refuse(err)
			time.Sleep(time.Minute)
			wantText(b.t, b.job.Stats().Waits, "the test queue", err.Error())
			b.in.refuse(nil)
			time.Sleep(15 * time.Second)
			b.wantOutput(numbers(0, 10*i+10))
			b.wantUnacknowledged(0)
		}
		if waits, n := b.job.Stats().Waits, b.count("reconnects"); len(waits) > 0 || n != 2 {
			b.t.Errorf("got the waits %v and %d reconnects, want none and 2", waits, n)
		}

		b.in.refuse(operator.Permanent(errors.New("the queue was deleted")))
		wantText(b.t, b.wait(), "the queue was deleted")
	})
}

// slowCheckpoints makes each checkpoint take three seconds from its barrier to its end.
func (b *bench) slowCheckpoints() {
	b.config.Faults = func(point string) {
		if point == env.BeforePublish {
			time.Sleep(3 * time.Second)
		}
	}
}

func TestMessagesBehindBarrierAreNotAcknowledged(t *testing.T) {
	onBench(t, &broker{}, func(b *bench) {
		b.slowCheckpoints()
		b.in.addNumbers(0, 10)
		b.start(b.copying(dataflow.AtLeastOnce))
		time.Sleep(11 * time.Second)
		b.in.addNumbers(10, 15)
		time.Sleep(4 * time.Second)
		b.wantOutput(numbers(0, 10))
		b.wantUnacknowledged(5)
	})
}

// TestMoveKeepsOrder replaces the task of the source while its messages wait for their acknowledgement.
func TestMoveKeepsOrder(t *testing.T) {
	onBench(t, &broker{closeTime: time.Second}, func(b *bench) {
		b.slowCheckpoints()
		b.config.Parallelism = 1
		b.start(b.copying(dataflow.AtLeastOnce, queue.Window[int](1000)))
		b.in.addNumbers(0, 100)
		time.Sleep(time.Second)
		go func() {
			for i := 100; i < 200; i++ {
				time.Sleep(100 * time.Millisecond)
				b.in.addNumbers(i, i+1)
			}
		}()
		err := b.job.Move(b.t.Context(), actors.Change{Owners: func(p *plan.Plan, a *plan.Assignment) error {
			a.Replace(p, a.Vertices[0].Tasks[0].ID, 0)
			return nil
		}})
		if err != nil {
			b.t.Fatal(err)
		}
		time.Sleep(time.Minute)
		b.wantOutput(numbers(0, 200))
		b.in.with(func() {
			if n := len(b.in.subscriptions); n != 2 || b.in.mostOpen != 1 {
				b.t.Errorf("got %d consumers, and %d at a time; want 2 in turn", n, b.in.mostOpen)
			}
		})
	})
}

// TestFullWindowIsNotIdle has a second source that is far ahead in event time.
func TestFullWindowIsNotIdle(t *testing.T) {
	onBench(t, &broker{}, func(b *bench) {
		b.slowCheckpoints()
		ahead := &broker{}
		ahead.add("", 100)
		b.in.addNumbers(0, 30)
		b.start(define(dataflow.AtLeastOnce, func(g *dataflow.Graph) {
			slow := queue.ReadJSON(g, "in", b.in, eventTime, queue.Window[int](4), dataflow.Idle[number](time.Second))
			b.countInWindows(dataflow.Union(slow, "both", queue.ReadJSON(g, "ahead", ahead, eventTime)))
		}))
		time.Sleep(2 * time.Minute)
		b.wantOutput([]int{10, 10, 10})
	})
}

// TestPace would need eight minutes with one window for each periodic checkpoint.
func TestPace(t *testing.T) {
	for name, c := range map[string]struct{ window, limit int }{"window": {20, 0}, "hidden limit": {1000, 20}} {
		t.Run(name, func(t *testing.T) {
			onBench(t, &broker{limit: c.limit}, func(b *bench) {
				b.in.addNumbers(0, 1000)
				b.start(b.copying(dataflow.AtLeastOnce, queue.Window[int](c.window)))
				time.Sleep(41 * time.Second)
				b.wantOutput(numbers(0, 1000))
			})
		})
	}
}

func TestLargeMessages(t *testing.T) {
	onBench(t, &broker{}, func(b *bench) {
		const n, size = 200, 256 << 10
		for i := range n {
			b.in.add("", fmt.Sprintf("%-*d", size, i))
		}
		b.start(define(dataflow.AtLeastOnce, func(g *dataflow.Graph) {
			texts := queue.Read(g, "in", b.in, format.Text())
			b.collect(dataflow.Map(texts, "slow", func(m queue.Message[string]) (parsed number) {
				time.Sleep(50 * time.Millisecond)
				_, _ = fmt.Sscan(m.Body[:10], &parsed.Body)
				return parsed
			}))
		}))
		time.Sleep(time.Minute)
		b.wantOutput(numbers(0, n))
		window := func() (n int) {
			b.in.with(func() { n = b.in.subscriptions[len(b.in.subscriptions)-1].Window })
			return n
		}
		if w := window(); w*size > 16<<20 {
			b.t.Errorf("the window is %d messages, which exceeds the buffer", w)
		}

		time.Sleep(time.Minute)
		b.in.addNumbers(n, n+1000)
		b.in.with(func() {
			for _, m := range b.in.messages {
				m.Body = fmt.Appendf(nil, "%-10s", m.Body)
			}
		})
		time.Sleep(2 * time.Minute)
		b.wantOutput(numbers(0, n+1000))
		if w := window(); w < 128 {
			b.t.Errorf("the window has stayed at %d for small messages", w)
		}
	})
}

func TestWindowShrinksDespiteFailure(t *testing.T) {
	onBench(t, &broker{}, func(b *bench) {
		for range 100 {
			b.in.add("", strings.Repeat("x", 256<<10))
		}
		b.start(define(dataflow.AtLeastOnce, func(g *dataflow.Graph) {
			dataflow.Filter(queue.Read(g, "in", b.in, format.Text()), "slow", func(queue.Message[string]) bool {
				time.Sleep(time.Second)
				return false
			})
		}))
		for _, err := range []error{errAway, nil} {
			time.Sleep(2 * time.Second)
			b.in.refuse(err)
		}
		time.Sleep(5 * time.Second)
		b.in.with(func() {
			if all := b.in.subscriptions; len(all) != 2 || all[1].Window > 64 {
				b.t.Errorf("got %d subscriptions, the last with the window %d; want a second one that fits the buffer",
					len(all), all[len(all)-1].Window)
			}
		})
	})
}

func TestGoingBack(t *testing.T) {
	onBench(t, &broker{}, func(b *bench) {
		b.start(b.copying(dataflow.AtLeastOnce))
		time.Sleep(time.Second)
		savepoint, err := b.job.Savepoint(b.t.Context(), "")
		if err != nil {
			b.t.Fatal(err)
		}
		b.in.addNumbers(0, 10)
		time.Sleep(time.Second)
		b.stopCleanly()

		b.config.From = savepoint
		b.start(b.copying(dataflow.AtLeastOnce))
		wantText(b.t, b.wait(), "will not come again", "-allow-gaps", "without -from")
		b.in.addNumbers(10, 20)
		b.start(b.copying(dataflow.AtLeastOnce, queue.AllowGaps[int]()))
		time.Sleep(11 * time.Second)
		b.wantOutput(numbers(0, 20))
	})
}

// TestRenaming keeps the subscription and the IDs, and releases the subscription at the end.
func TestRenaming(t *testing.T) {
	onBench(t, &broker{dropsAcks: true}, func(b *bench) {
		b.in.addNumbers(0, 10)
		b.start(b.copying(dataflow.ExactlyOnce, once))
		time.Sleep(time.Second)
		b.stopCleanly()
		b.start(define(dataflow.ExactlyOnce, func(g *dataflow.Graph) {
			b.collect(queue.ReadJSON(g, "renamed", b.in, once, dataflow.ReadAlias[number]("in")))
		}))
		time.Sleep(time.Second)
		b.job.Drain()
		if err := b.wait(); err != nil {
			b.t.Fatal(err)
		}

		b.wantOutput(numbers(0, 10))
		first, second := b.in.subscriptions[0], b.in.subscriptions[1]
		if first.Name != second.Name || len(first.Name) > 23 || first.IsResumed || !second.IsResumed {
			b.t.Errorf("got the subscriptions %q and %q, resumed: %t and %t",
				first.Name, second.Name, first.IsResumed, second.IsResumed)
		}
		if !slices.Equal(b.in.released, []string{first.Name}) {
			b.t.Errorf("the flow has released %q, want %q", b.in.released, first.Name)
		}
	})
}
