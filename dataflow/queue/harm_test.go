package queue_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/governor"
)

func TestPredecessorsOfBadMessageAreAcknowledged(t *testing.T) {
	timeless := dataflow.EventTime(func(m number) (at time.Time) {
		if m.Body >= 0 {
			at = time.Unix(int64(m.Body), 0)
		}
		return at
	}, 0)
	for body, cause := range map[string]string{"{": `the message "bad"`, "-1": "no event time"} {
		t.Run(body, func(t *testing.T) {
			onBench(t, &broker{}, func(b *bench) {
				b.in.addNumbers(0, 3000)
				b.in.add("bad", body)
				b.in.addNumbers(3000, 3010)
				b.start(b.copying(dataflow.ExactlyOnce, once, timeless))
				wantText(b.t, b.wait(), cause)
				b.wantUnacknowledged(11)
				b.wantOutput(numbers(0, 3000))
			})
		})
	}
}

// supervise starts a flow again whenever it ends, until the broker is empty.
func (b *bench) supervise(f *dataflow.Flow) {
	for b.start(f); b.in.unacknowledged() > 0; {
		select {
		case err := <-b.ended:
			b.ended <- err
			_ = b.wait()
			b.start(f)
		case <-time.After(time.Second):
		}
	}
}

// TestRestartsHarmOnlyBadMessages lets the broker give up each message on which a flow ends. There are more of them
// within one window than a message has deliveries.
func TestRestartsHarmOnlyBadMessages(t *testing.T) {
	const n = 300
	isBad := func(i int) bool { return i%70 == 60 }
	for name, in := range map[string]func() *broker{
		"pushed":       func() *broker { return &broker{pushes: true, maxDeliveries: 4} },
		"pulled":       func() *broker { return &broker{maxDeliveries: 4} },
		"many tries":   func() *broker { return &broker{pushes: true, maxDeliveries: 7} },
		"two tries":    func() *broker { return &broker{maxDeliveries: 2} },
		"after leases": func() *broker { return &broker{maxDeliveries: 3, lease: 5 * time.Second} },
	} {
		for _, failsLater := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/downstream=", failsLater), func(t *testing.T) {
				onBench(t, in(), func(b *bench) {
					var good []int
					var bad []string
					for i := range n {
						switch id := fmt.Sprint(i); {
						case !isBad(i):
							b.in.add(id, i)
							good = append(good, i)
						case failsLater:
							b.in.add(id, -1)
							bad = append(bad, id)
						default:
							b.in.add(id, "{")
							bad = append(bad, id)
						}
					}
					b.supervise(define(dataflow.ExactlyOnce, func(g *dataflow.Graph) {
						b.collect(dataflow.Map(queue.ReadJSON(g, "in", b.in, once), "check", func(m number) number {
							if m.Body < 0 {
								panic("negative")
							}
							return m
						}))
					}))
					b.stopCleanly()
					slices.Sort(bad)
					if got := slices.Sorted(slices.Values(b.in.dropped)); !slices.Equal(got, bad) {
						b.t.Errorf("the broker has given up %q, want %q", got, bad)
					}
					if got := slices.Sorted(slices.Values(b.out.Values())); !slices.Equal(got, good) {
						b.t.Errorf("got %d results, want the %d good messages", len(got), len(good))
					}
				})
			})
		}
	}
}

// TestWindowOpensAfterCrash would need hours with one message for each commit.
func TestWindowOpensAfterCrash(t *testing.T) {
	for _, pushes := range []bool{false, true} {
		t.Run(fmt.Sprint("pushes=", pushes), func(t *testing.T) {
			onBench(t, &broker{pushes: pushes, maxDeliveries: 4}, func(b *bench) {
				b.slowCheckpoints()
				b.in.addNumbers(0, 3000)
				f := b.copying(dataflow.ExactlyOnce, once, queue.Window[int](1000))
				b.start(f)
				time.Sleep(time.Second)
				if got := b.gauge("unacknowledged"); got != 1000 {
					b.t.Errorf("%v messages are unacknowledged before the first commit, want a window", got)
				}
				b.kill()
				b.start(f)
				time.Sleep(90 * time.Second)
				b.wantOutput(numbers(0, 3000))
			})
		})
	}
}

// TestRestartsMakeNothingLate kills a flow several times amid a backlog.
func TestRestartsMakeNothingLate(t *testing.T) {
	for kills := 1; kills <= 5; kills++ {
		t.Run(fmt.Sprint(kills), func(t *testing.T) {
			onBench(t, &broker{pushes: true, maxDeliveries: 4}, func(b *bench) {
				b.slowCheckpoints()
				b.in.addNumbers(0, 601)
				for i := range kills {
					b.start(b.counting(eventTime))
					time.Sleep(time.Duration(1+3*min(i, 1)) * time.Second) // all runs but the first make one commit
					b.kill()
				}
				b.config.Faults = nil
				b.start(b.counting(eventTime))
				time.Sleep(time.Minute)
				b.wantOutput(slices.Repeat([]int{10}, 60))
				if isCareful := strings.Contains(b.log.String(), "reads one for each commit"); isCareful != (kills > 1) {
					b.t.Errorf("the flow has said that it reads few messages: %t", isCareful)
				}
			})
		})
	}
}

// TestWatermarkOutlivesHold stops a flow that has read all messages, but has yet to release its watermark.
func TestWatermarkOutlivesHold(t *testing.T) {
	onBench(t, &broker{lease: 30 * time.Second}, func(b *bench) {
		b.in.addNumbers(0, 5)
		b.start(b.counting(eventTime))
		time.Sleep(time.Second)
		b.kill()
		b.in.addNumbers(5, 21)
		b.start(b.counting(eventTime))
		time.Sleep(time.Second)
		b.stopCleanly()
		b.wantOutput(nil)

		b.start(b.counting(eventTime))
		time.Sleep(time.Minute)
		b.wantOutput([]int{10, 10})
	})
}

// TestUnrepeatableMessagesAreKept overfills the buffer, and then breaks the connection.
func TestUnrepeatableMessagesAreKept(t *testing.T) {
	onBench(t, &broker{sendsOnce: true, hidesLength: true}, func(b *bench) {
		const n, size = 200, 256 << 10
		for i := range n {
			b.in.add("", fmt.Sprintf("%-*d", size, i))
		}
		b.start(define(dataflow.AtLeastOnce, func(g *dataflow.Graph) {
			texts := queue.Read(g, "in", b.in, format.Text())
			b.collect(dataflow.Map(texts, "slow", func(m queue.Message[string]) (parsed number) {
				time.Sleep(500 * time.Millisecond)
				_, _ = fmt.Sscan(m.Body[:10], &parsed.Body)
				return parsed
			}))
		}))
		time.Sleep(3 * time.Second)
		if taken := n - b.in.unacknowledged(); taken < 50 || taken*size > 24<<20 {
			b.t.Errorf("the source has received %d messages, want as many as fill its buffer", taken)
		}
		b.in.refuse(errAway)
		time.Sleep(10 * time.Second)
		b.in.refuse(nil)
		time.Sleep(3 * time.Minute)
		b.wantOutput(numbers(0, n))
		if got := b.count("reconnects"); got != 1 {
			b.t.Errorf("got %d reconnects, want 1", got)
		}
	})
}

func TestRemovalsAreCounted(t *testing.T) {
	onBench(t, &broker{}, func(b *bench) {
		for i, body := range []string{"0", "", "", "1", "2"} {
			b.in.add(fmt.Sprint(i), body)
		}
		m := b.in.messages
		m[1].IsRemoval, m[2].MayBeRemoval, m[3].MayBeRemoval = true, true, true
		b.start(b.copying(dataflow.ExactlyOnce, once))
		time.Sleep(11 * time.Second)
		b.wantOutput(numbers(0, 3))
		b.wantUnacknowledged(0)
		if got := b.count("removals"); got != 2 {
			b.t.Errorf("got %d removals, want 2", got)
		}
	})
}

func TestTimeOfArrival(t *testing.T) {
	onBench(t, &broker{}, func(b *bench) {
		began := time.Now()
		b.in.addNumbers(0, 2)
		b.in.messages[0].Time, b.in.messages[1].Time = time.Time{}, began.Add(-time.Minute)
		f := define(dataflow.ExactlyOnce, func(g *dataflow.Graph) {
			b.collect(dataflow.Map(queue.ReadJSON(g, "in", b.in, once), "age", func(m number) number {
				return number{Body: int(m.Time.Sub(began).Round(time.Minute).Minutes())}
			}))
		})
		b.start(f)
		time.Sleep(time.Second)
		b.kill()
		time.Sleep(5 * time.Minute)
		b.in.with(func() { b.in.dropsAcks = true })
		b.start(f)
		time.Sleep(time.Second)
		b.stopCleanly()
		b.wantOutput([]int{5, -1})

		time.Sleep(5 * time.Minute)
		b.start(f)
		time.Sleep(time.Second)
		b.stopCleanly()
		b.wantOutput([]int{5, -1})
	})
}

func TestDriverLearnsFields(t *testing.T) {
	type order struct {
		ID    int `json:"id"`
		Price float64
	}
	onBench(t, &broker{}, func(b *bench) {
		b.start(define(dataflow.AtLeastOnce, func(g *dataflow.Graph) {
			dataflow.Filter(queue.ReadJSON[order](g, "in", b.in), "none", func(queue.Message[order]) bool { return false })
		}))
		time.Sleep(time.Second)
		b.stopCleanly()
		if got := b.in.subscriptions[0].Fields; !slices.Equal(got, []string{"id", "Price"}) {
			b.t.Errorf("got the fields %q", got)
		}
	})
}

// A slowSink takes a second for each commit, unless the flow ends first.
type slowSink struct{ dataflow.Sink[int] }

func (s slowSink) Commit(ctx context.Context, token []byte) error {
	select {
	case <-time.After(time.Second):
		return s.Sink.Commit(ctx, token)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// The engine acknowledges a commit while the sinks still make their part of it.
func TestPredecessorsOfBadMessageReachSlowSink(t *testing.T) {
	for name, pause := range map[string]time.Duration{"at once": 0, "during a commit": 10500 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			onBench(t, &broker{}, func(b *bench) {
				b.in.addNumbers(0, 10)
				time.AfterFunc(pause, func() { b.in.add("bad", "{") })
				b.start(define(dataflow.ExactlyOnce, func(g *dataflow.Graph) {
					in := queue.ReadJSON(g, "in", b.in, once)
					bodies := dataflow.Map(in, "bodies", func(m number) int { return m.Body })
					dataflow.Write(bodies, "out", dataflow.Sink[int](slowSink{b.out.Sink()}))
				}))
				wantText(b.t, b.wait(), `the message "bad"`)
				b.wantOutput(numbers(0, 10))
			})
		})
	}
}

// TestBadMessageEndsFlowInEachMode has the modes in which the engine does not commit as soon as a source asks.
func TestBadMessageEndsFlowInEachMode(t *testing.T) {
	for name, c := range map[string]struct{ every, committed int }{"micro-batches": {3, 10}, "no commits": {0, 0}} {
		t.Run(name, func(t *testing.T) {
			onBench(t, &broker{}, func(b *bench) {
				b.config.MicroBatch = &actors.MicroBatch{
					Interval: 2 * time.Second, Every: c.every,
					Policy: func() governor.BatchPolicy { return governor.FixedBatch(100) },
				}
				b.in.addNumbers(0, 10)
				b.in.add("bad", "{")
				b.start(b.copying(dataflow.AtLeastOnce))
				time.Sleep(90 * time.Second)
				wantText(b.t, b.wait(), `the message "bad"`)
				b.wantOutput(numbers(0, c.committed))
			})
		})
	}
}
