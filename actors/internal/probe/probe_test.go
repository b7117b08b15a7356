package probe

import (
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/peek"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func TestAllowance(t *testing.T) {
	var a Allowance
	uses := func(from, to time.Duration) (n int) {
		for now := from; now < to; now += time.Millisecond {
			for ; a.Permits(int64(now)); n++ {
				a.Use(int64(now), 100*time.Millisecond)
			}
		}
		return n
	}
	if first, later := uses(0, 10*time.Second), uses(time.Hour, time.Hour+time.Millisecond); first != 110 ||
		later != 10 {
		t.Errorf("got %d uses in ten seconds and %d at once after a pause, want 110 and 10", first, later)
	}
}

// streamOf returns the stream of a step with records of type T, and a batch of some of them.
func streamOf[T any](records int) (*peek.Stream, operator.Batch) {
	pool := operator.NewPool[T]()
	b := pool.Get()
	for range records {
		b.Append(*new(T), 0)
	}
	return peek.Steps(&plan.Graph{Steps: []*plan.Step{{Outputs: []operator.Shape{pool}}}})[0].Stream, b
}

// A slow value takes a millisecond to render.
type slow int

func (slow) String() string {
	<-time.After(time.Millisecond)
	return "slow"
}

func TestSearchKeepsToItsShareOfTime(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		clock := env.NewClock()
		taps := NewTaps(clock)
		search, quiet := message.ReadTap{Tap: message.Tap{Step: "a", Text: "none"}}, message.ReadTap{}
		stream, b := streamOf[slow](1)
		var examined uint64
		for range 100 {
			examined += taps.Read(search, stream, nil).Examined
			taps.Read(quiet, stream, nil)
			for range 100 {
				taps.Point("a").Pass(b, 0)
				<-time.After(10 * time.Millisecond)
			}
			taps.Point("").Pass(b, 0)
			if a := taps.Read(quiet, stream, nil); len(a.Records) != 1 {
				t.Fatalf("the tap of a quiet step shows %+v", a)
			}
		}
		if share := float64(examined) * float64(time.Millisecond) / float64(clock.Mono()); share < 0.004 ||
			share > 0.006 {
			t.Errorf("one of two taps has taken %.4f of the time, want 0.005", share)
		}
	})
}

func TestTasksShareProbes(t *testing.T) {
	const tasks, batches, records = 4, 200, 10
	virtual.TestOrLive(t, func(t *testing.T) {
		taps, drops, q := NewTaps(env.NewClock()), NewDrops(), message.ReadTap{}
		stream, b := streamOf[int](records)
		var passed uint64
		isWhole := true
		read := func() {
			a := taps.Read(q, stream, nil)
			passed, isWhole = passed+a.Passed, isWhole && a.WasOpen
			drops.Latest("")
		}
		taps.Read(q, stream, nil)
		var running sync.WaitGroup
		for subtask := range tasks {
			running.Go(func() {
				for range batches {
					taps.Point("").Pass(b, subtask)
					drops.Bin("a", message.Late).Add(message.Dropped{Subtask: subtask})
				}
			})
		}
		for range batches {
			read()
		}
		running.Wait()
		read()
		if isWhole && passed != tasks*batches*records || len(drops.Latest("a")) != KeptDrops {
			t.Errorf("%d records have passed, and %d dropped ones are kept", passed, len(drops.Latest("a")))
		}
	})
}
