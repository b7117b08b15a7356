package actors

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestStopAtAnyTime stops a flow at random moments, from before its start until after its end, until it has
// finished. Each run returns at once and leaves no goroutine behind, which the bubble would report. The results are
// exact.
func TestStopAtAnyTime(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	seeds, patience := uint64(long.Cases(1, 1, 4)), time.Second
	if virtual.Race { // in real time, on a busy machine
		seeds, patience = 1, 20*time.Second
	}
	for seed := range seeds {
		virtual.TestOrLive(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 3))
			out, dir := newLedger[operator.Entry[int, int64]](), t.TempDir()
			for run := 0; len(out.all()) < 600 && run < 60; run++ {
				cfg := Config{Dir: dir, Parallelism: 1 + run%3, CheckpointInterval: 20 * time.Millisecond}
				j := newJob(t, cfg, slowCount(out))
				limit := time.Duration(r.IntN(1_000_000)) * time.Microsecond
				if virtual.Race && run > 20 {
					limit *= 10 // it has to end some time
				}
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				if run%4 == 0 {
					cancel() // before it starts
				}
				began := time.Now()
				if err := j.Run(ctx); err != nil {
					t.Errorf("run %d: %v", run, err)
				}
				if took := time.Since(began); took > limit+patience {
					t.Errorf("run %d: took %v to stop after %v", run, took-limit, limit)
				}
				cancel()
				if err := j.Close(); err != nil {
					t.Error(err)
				}
			}
			time.Sleep(2 * time.Second)
			wantCounts(t, out.all(), 600)
		})
	}
}

// TestStopWhileListing stops a flow whose source never returns its splits. There is nothing to save, and the stop
// is not a failure.
func TestStopWhileListing(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		src := &scripted{list: func(ctx context.Context, _ int) []string { <-ctx.Done(); return nil }}
		r := runJob(t, Config{}, func(g *dataflow.Graph) {
			dataflow.Write(dataflow.Read(g, "in", src), "out", newLedger[ev]())
		})
		synctest.Wait()
		r.stop()
		<-r.done
		if r.err != nil {
			t.Errorf("got %v, want a stop", r.err)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
		time.Sleep(2 * time.Second)
	})
}

// TestStopWhileOneOfTwoLists stops a flow with two sources. One has been read, and the other never returns its
// splits. The positions of the first are saved, and the next run lists the second one again.
func TestStopWhileOneOfTwoLists(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		answers := false
		late := &numbers{n: 500, splits: 1}
		first, second, dir := newLedger[int](), newLedger[int](), t.TempDir()
		run := func() *running {
			return runJob(t, Config{Dir: dir}, func(g *dataflow.Graph) {
				dataflow.Write(dataflow.Read(g, "in", &numbers{n: 700, splits: 1}), "out", first)
				dataflow.Write(dataflow.Read(g, "late", &silent{late, &answers}), "out-late", second)
			})
		}
		check := func(r *running, wantSecond int) {
			if r.err != nil {
				t.Errorf("got %v, want a stop or the end", r.err)
			}
			if err := r.Close(); err != nil {
				t.Error(err)
			}
			if a, b := len(first.all()), len(second.all()); a != 700 || b != wantSecond {
				t.Errorf("got %d and %d records, want 700 and %d", a, b, wantSecond)
			}
		}
		r := run()
		synctest.Wait()
		r.stop()
		<-r.done
		check(r, 0)
		answers = true
		r = run()
		<-r.done
		check(r, 500)
		time.Sleep(2 * time.Second)
	})
}

// silent is a source that returns its splits only when the test allows it.
type silent struct {
	*numbers
	may *bool
}

func (s *silent) Splits(ctx context.Context) ([]operator.Split, error) {
	if !*s.may {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return s.numbers.Splits(ctx)
}

// TestNoRestartOverRemains fails a source while another task stays in user code for longer than a halt may take.
// There is no new attempt, because it would run next to that task.
func TestNoRestartOverRemains(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		long, inside := make(chan struct{}), make(chan struct{}, 2)
		src := &numbers{n: 3000, splits: 1, fail: func(i int) error {
			if i > 0 {
				<-inside
				return errors.New("unplugged")
			}
			return nil
		}}
		r := runJob(t, Config{HaltTimeout: 5 * time.Second}, func(g *dataflow.Graph) {
			in := dataflow.Rebalance(dataflow.Read(g, "in", src))
			stuck := dataflow.Map(in, "stuck", func(i int) int {
				select {
				case inside <- struct{}{}:
				default:
				}
				<-long
				return i
			}, dataflow.Parallelism(2))
			dataflow.Write(stuck, "out", newLedger[int]())
		})
		<-r.done
		if r.err == nil || !strings.Contains(r.err.Error(), "still in user code") ||
			!strings.Contains(r.err.Error(), "unplugged") {
			t.Errorf("got %v, want both failures", r.err)
		}
		if n := r.Stats().Attempt; n != 1 {
			t.Errorf("%d attempts, want 1", n)
		}
		close(long)
		r.stop()
		time.Sleep(time.Minute)
		if err := r.Close(); err != nil {
			t.Error(err)
		}
		time.Sleep(2 * time.Second)
	})
}
