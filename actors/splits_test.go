package actors

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestManySplitsInOrder reads far more splits than are open at the same time. Each is later in event time than the
// one before, and their names sort in another order. No record is late, also after failures and with another
// parallelism.
func TestManySplitsInOrder(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for _, p := range []int{2, 1}[:long.Cases(1, 1, 2)] {
		virtual.Test(t, func(t *testing.T) {
			const splits, each = 200, 5
			src := &scripted{splits: map[string][]cue{}}
			for i := range splits {
				id := fmt.Sprint("part ", i)
				src.order = append(src.order, id)
				for k := range each {
					src.splits[id] = append(src.splits[id],
						cue{time.Millisecond, ev{Key: k, At: int64(i*1000 + k)}})
				}
			}
			failAt := 40
			src.fail = func(e ev) error {
				if e.Key == 0 || int(e.At/1000) < failAt { // the first of a split is read ahead
					return nil
				}
				failAt += 50
				return errors.New("unplugged")
			}
			out, late, build := windowed(src)
			dir := t.TempDir()
			for run := range 3 {
				cfg := Config{Dir: dir, Parallelism: p + run%2, Linger: time.Millisecond,
					CheckpointInterval: 5 * time.Millisecond}
				cfg.Restart.Backoff = time.Millisecond
				r := runJob(t, cfg, build)
				if run < 2 {
					time.Sleep(40 * time.Millisecond)
					r.halt()
				} else {
					r.end(false)
				}
			}
			time.Sleep(2 * time.Second)
			if got := late.all(); len(got) > 0 {
				t.Errorf("parallelism %d: %d records came late, such as %+v", p, len(got), got[0])
			}
			if got := total(out.all()); got != splits*each {
				t.Errorf("parallelism %d: got %d records in windows, want %d", p, got, splits*each)
			}
		})
	}
}

// TestSplitsThatAppear adds splits to a growing source while it runs, fails and restarts. Each split is read
// exactly once.
func TestSplitsThatAppear(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		src := &scripted{grows: true, endless: true, splits: map[string][]cue{}}
		began := time.Now()
		for i := range 50 {
			id := fmt.Sprint("part ", i)
			src.order = append(src.order, id)
			for k := range 10 {
				src.splits[id] = append(src.splits[id], cue{100 * time.Millisecond, ev{Key: k, N: i*10 + k}})
			}
		}
		src.list = func(context.Context, int) []string {
			return src.order[:min(50, 1+int(time.Since(began)/time.Second))]
		}
		failed := 0
		src.fail = func(e ev) error {
			if e.N/10 > failed {
				failed += 15
				return errors.New("unplugged")
			}
			return nil
		}
		out, dir := newLedger[int](), t.TempDir()
		for run := range 3 {
			cfg := Config{Dir: dir, Parallelism: 1 + run, Linger: 50 * time.Millisecond,
				CheckpointInterval: 500 * time.Millisecond}
			r := runJob(t, cfg, func(g *dataflow.Graph) {
				in := dataflow.Read(g, "in", src)
				dataflow.Write(dataflow.Map(in, "number", func(e ev) int { return e.N }), "out", out)
			})
			time.Sleep(25 * time.Second)
			r.halt()
		}
		time.Sleep(2 * time.Second)
		wantNumbers(t, out.all(), func(int) int { return 1 }, 500)
	})
}

// TestListingOvertakesBarrier lists a bounded source while the first barrier waits for the end of a micro-batch. The
// job fails behind that checkpoint, and must still read the splits that no task had.
func TestListingOvertakesBarrier(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		const splits, each = 200, 5
		src := &scripted{splits: map[string][]cue{}}
		for i := range splits {
			id := fmt.Sprint("part ", i)
			src.order = append(src.order, id)
			for k := range each {
				src.splits[id] = append(src.splits[id], cue{time.Millisecond, ev{N: i*each + k}})
			}
		}

		injected := make(chan struct{})
		noteInjected := sync.OnceFunc(func() { close(injected) })
		src.list = func(context.Context, int) []string {
			<-injected
			return src.order
		}
		var isDurable, hasFailed atomic.Bool
		src.fail = func(ev) error {
			if isDurable.Load() && !hasFailed.Swap(true) {
				return errors.New("unplugged")
			}
			return nil
		}

		cfg := Config{Parallelism: 2, Linger: 50 * time.Millisecond, MicroBatch: &MicroBatch{
			Interval: time.Second, Every: 1, Policy: func() governor.BatchPolicy { return governor.FixedBatch(300) },
		}}
		cfg.Events.Checkpoint = func(stats.Checkpoint) { isDurable.Store(true) }
		cfg.Faults = func(point string) {
			if point == env.BeforeInject {
				noteInjected()
			}
		}
		out := newLedger[int]()
		runJob(t, cfg, func(g *dataflow.Graph) {
			in := dataflow.Read(g, "in", src)
			dataflow.Write(dataflow.Map(in, "number", func(e ev) int { return e.N }), "out", out)
		}).end(false)

		if !hasFailed.Load() || src.asked != 1 {
			t.Errorf("failed: %v, listings: %d; want a restart from the first listing", hasFailed.Load(), src.asked)
		}
		wantNumbers(t, out.all(), func(int) int { return 1 }, splits*each)
	})
}
