package queue_test

import (
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
)

// wantWaiting fails the test unless the job waits, or does not, throughout a minute.
func (b *bench) wantWaiting(want bool) {
	b.t.Helper()
	for range 600 {
		time.Sleep(100 * time.Millisecond)
		if waits := b.job.Stats().Waits; (len(waits) > 0) != want {
			b.t.Fatalf("got the waits %v, want one: %t", waits, want)
		}
	}
}

func TestSourceThatOnlyReconnectsWaits(t *testing.T) {
	for name, in := range map[string]*broker{
		"backlog":         {isMute: true, hangsUpAfter: 2 * time.Second},
		"unknown backlog": {isMute: true, hangsUpAfter: 4 * time.Second, hidesLength: true},
		"repeats":         {hangsUpAfter: 300 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			onBench(t, in, func(b *bench) {
				b.slowCheckpoints()
				b.in.addNumbers(0, 10)
				b.start(b.copying(dataflow.ExactlyOnce, once))
				time.Sleep(10 * time.Second)
				b.wantWaiting(true)

				b.in.with(func() { b.in.isMute, b.in.hangsUpAfter = false, 0 })
				time.Sleep(25 * time.Second)
				b.wantWaiting(false)
				b.wantOutput(numbers(0, 10))
			})
		})
	}
}

func TestStarvedSourceWaits(t *testing.T) {
	onBench(t, &broker{isMute: true}, func(b *bench) {
		b.start(b.copying(dataflow.AtLeastOnce))
		b.wantWaiting(false)
		b.in.addNumbers(0, 10)
		time.Sleep(20 * time.Second)
		b.wantWaiting(true)
		wantText(b.t, b.job.Stats().Waits, "has messages but delivers none")

		b.in.with(func() { b.in.isMute = false })
		time.Sleep(time.Second)
		b.wantWaiting(false)
	})
}

// TestSlowCommitsAreNoStarvation has a hidden limit, and commits that take longer than a source may get nothing.
func TestSlowCommitsAreNoStarvation(t *testing.T) {
	onBench(t, &broker{limit: 10}, func(b *bench) {
		began := time.Now()
		b.config.Faults = func(point string) {
			if point == env.BeforePublish && time.Since(began) < time.Minute {
				time.Sleep(20 * time.Second)
			}
		}
		b.in.addNumbers(0, 100)
		b.start(b.copying(dataflow.AtLeastOnce))
		b.wantWaiting(false)
		time.Sleep(time.Minute) // until the slow commits are over
	})
}

func TestLimitThatCapsRateIsNamed(t *testing.T) {
	const finding = "allows only 10 unacknowledged messages"
	onBench(t, &broker{limit: 10, hidesLength: true}, func(b *bench) {
		b.config.Faults = func(point string) {
			if point == env.BeforePublish {
				time.Sleep(50 * time.Millisecond)
			}
		}
		b.start(b.copying(dataflow.AtLeastOnce))
		for i := range 120 {
			b.in.addNumbers(i, i+1)
			time.Sleep(time.Second)
		}
		if strings.Contains(b.log.String(), finding) {
			b.t.Error("the limit is named although it holds nothing up")
		}
		b.in.addNumbers(120, 3000)
		time.Sleep(time.Minute)
		wantText(b.t, b.log.String(), finding, "max_inflight")
	})
}

// TestLimitIsNamedDespiteQuickCommits has commits that come before a stall can show the limit.
func TestLimitIsNamedDespiteQuickCommits(t *testing.T) {
	onBench(t, &broker{limit: 10, hidesLength: true}, func(b *bench) {
		b.config.CheckpointInterval = 100 * time.Millisecond
		b.in.addNumbers(0, 1000)
		b.start(b.copying(dataflow.AtLeastOnce))
		time.Sleep(20 * time.Second)
		wantText(b.t, b.log.String(), "allows only 10 unacknowledged messages", "max_inflight")
	})
}

func TestFirstStartSubscribesBeforeItRuns(t *testing.T) {
	onBench(t, &broker{openTime: 3 * time.Second}, func(b *bench) {
		b.start(b.copying(dataflow.AtLeastOnce))
		for b.job.Stats().Phase != stats.Running {
			time.Sleep(10 * time.Millisecond)
		}
		for range 2 {
			b.in.with(func() {
				if n := len(b.in.subscriptions); n != 1 {
					b.t.Errorf("got %d subscriptions, want 1", n)
				}
			})
			time.Sleep(10 * time.Second)
		}
	})
}
