//go:build system

package calls

import (
	"context"
	"errors"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

type numbers = dataflow.Stream[int64]

// The ways from a source to a call.
func chained(s numbers) numbers { return s }

func filtered(s numbers) numbers {
	return dataflow.Filter(dataflow.Rebalance(s), "filter", func(n int64) bool { return n/16%20 == 0 })
}

func keyed(s numbers) numbers {
	byKey := dataflow.KeyBy(s, "by-key", func(n int64) int64 { return n % 5003 })
	last := dataflow.Rolling(byKey, "max", agg.Max(func(n int64) int64 { return n }))
	return dataflow.Map(last, "value", func(e dataflow.Entry[int64, int64]) int64 { return e.Value })
}

// TestCallReachesLimit compares the rate of calls with concurrency / latency, and the time of a savepoint with latency.
func TestCallReachesLimit(t *testing.T) {
	const ms = time.Millisecond
	rebalanced := dataflow.Rebalance[int64]
	for _, c := range []struct {
		name              string
		way               func(numbers) numbers
		concurrency, size int
		latency           time.Duration
		varies            bool
		cfg               actors.Config
		savepoint         float64 // most calls; a source that waits for credit adds up to 200 ms
	}{
		{"1000 calls of 10ms", chained, 1000, 1, 10 * ms, false, actors.Config{}, 2},
		{"1000 calls of 10ms behind a channel", rebalanced, 1000, 1, 10 * ms, false, actors.Config{}, 4 + 20},
		{"64 calls of 1s", chained, 64, 1, time.Second, false, actors.Config{Parallelism: 2}, 2},
		{"one call at a time", chained, 1, 1, 100 * ms, false, actors.Config{}, 2},
		{"on two hosts", rebalanced, 64, 1, 200 * ms, false, actors.Config{Parallelism: 2, Hosts: 2}, 4},
		{"behind keys", keyed, 64, 1, 200 * ms, false, actors.Config{Parallelism: 4}, 5},
		{"behind a filter", filtered, 64, 1, 200 * ms, false, actors.Config{}, 3},
		{"with a latency goal", rebalanced, 64, 1, 200 * ms, false,
			actors.Config{Goals: governor.Goals{Latency: 50 * ms}}, 3},
		{"varying times", rebalanced, 200, 1, 50 * ms, true, actors.Config{}, 20},
		{"batches", chained, 8, 100, 100 * ms, false, actors.Config{}, 3},
		{"batches behind keys", keyed, 4, 50, 200 * ms, false, actors.Config{Parallelism: 2}, 5},
	} {
		t.Run(c.name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				var done, open, over atomic.Int64
				subtasks := max(1, c.cfg.Parallelism)
				c.cfg.CheckpointInterval = -1
				j := start(t, c.cfg, func(g *dataflow.Graph) {
					out, _ := dataflow.CallBatch(c.way(gen.Sequence(g, "in", -1)), "call", c.size,
						func(ctx context.Context, ns []int64) ([]int64, error) {
							if open.Add(1) > int64(subtasks*c.concurrency) || len(ns) > c.size {
								over.Add(1)
							}
							defer open.Add(-1)
							defer done.Add(int64(len(ns)))
							if c.varies { // exponentially, up to 7 times the mean
								return ns, pause(ctx, time.Duration(
									-math.Log(float64(1+noise(1, ns[0], 1000))/1001)*float64(c.latency)))
							}
							return ns, pause(ctx, c.latency)
						}, dataflow.Concurrency(c.concurrency))
					discard(out, "out")
				})
				const rounds = 30
				pass(10*c.latency + c.latency/3)
				before := done.Load()
				pass(rounds * c.latency)
				share := float64(done.Load()-before) / float64(rounds*subtasks*c.concurrency*c.size)

				began := time.Now()
				if _, err := j.Savepoint(t.Context(), "s"); err != nil {
					t.Fatal(err)
				}
				calls := float64(time.Since(began)) / float64(c.latency)
				t.Logf("%.3f of the limit; a savepoint takes %.1f calls", share, calls)
				if share < 0.9 || calls > c.savepoint || over.Load() > 0 {
					t.Errorf("want 0.9 and %v calls; %d calls were too many or too large", c.savepoint, over.Load())
				}
				if err := j.stop(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// A hangingFlow calls a service that can be made to hang.
type hangingFlow struct {
	way           func(numbers) numbers
	hangs         func(n int64) bool
	records       int64
	read, started atomic.Int64
	arrived       atomic.Int64 // in the task behind the call
	out           *dataflowtest.Collected[int64]
}

func (f *hangingFlow) build(g *dataflow.Graph) {
	in := gen.Records(g, "in", f.records, func(n int64) int64 { f.read.Add(1); return n }, gen.Splits[int64](1))
	out, _ := dataflow.Call(f.way(in), "ask", func(ctx context.Context, n int64) (int64, error) {
		f.started.Add(1)
		if f.hangs(n) {
			return 0, pause(ctx, time.Hour)
		}
		return n, pause(ctx, 100*time.Millisecond)
	}, dataflow.Concurrency(20), dataflow.Timeout(time.Hour))
	out = dataflow.Map(dataflow.Rebalance(out), "count", func(n int64) int64 { f.arrived.Add(1); return n })
	dataflow.Write(out, "out", f.out.Sink())
}

// TestServiceHangs lets all calls hang from some record on, or only one.
// Then it stops the flow, and runs it to its end.
func TestServiceHangs(t *testing.T) {
	const first, records = 1010, 3000
	for name, c := range map[string]struct {
		way   func(numbers) numbers
		hangs func(int64) bool
		held  int64
	}{
		"all":                  {chained, func(n int64) bool { return n >= first }, 20},
		"all behind a channel": {dataflow.Rebalance[int64], func(n int64) bool { return n >= first }, 20},
		"one":                  {chained, func(n int64) bool { return n == first }, 16 * 20},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				f := &hangingFlow{way: c.way, hangs: c.hangs, records: records, out: dataflowtest.NewCollected[int64]()}
				cfg := actors.Config{Dir: t.TempDir(), CheckpointInterval: 4 * time.Second}
				j := start(t, cfg, f.build)
				pass(20 * time.Second)
				read := f.read.Load()
				pass(20 * time.Second)
				if now := f.read.Load(); now != read || read > first+c.held+600 || f.started.Load() != first+c.held {
					t.Errorf("%d records were read, and later %d; %d calls have started", read, now, f.started.Load())
				}
				if n := f.arrived.Load(); n != first {
					t.Errorf("%d results have gone on, want all %d before the call that hangs", n, first)
				}
				checkWhy(t, j, "no call has returned for 3")

				began := time.Now()
				err := j.stop()
				if took := time.Since(began); took > time.Second || !errors.Is(err, actors.ErrUnfinished) ||
					!strings.Contains(err.Error(), `step "ask"`) {
					t.Errorf("the stop took %v and returned %v", took, err)
				}

				f.hangs = func(int64) bool { return false }
				if err := start(t, cfg, f.build).wait(); err != nil || len(f.out.Values()) != records {
					t.Fatalf("the next run ends with %d results and error %v", len(f.out.Values()), err)
				}
				for i, n := range f.out.Values() {
					if n != int64(i) {
						t.Fatalf("result %d is %d", i, n)
					}
				}
			})
		})
	}
}

func TestWhyNamesService(t *testing.T) {
	for _, way := range []func(numbers) numbers{chained, dataflow.Rebalance[int64]} {
		virtual.Test(t, func(t *testing.T) {
			f := &hangingFlow{
				way: way, hangs: func(int64) bool { return false }, records: -1,
				out: dataflowtest.NewCollected[int64](),
			}
			j := start(t, actors.Config{}, f.build)
			pass(6 * time.Second)
			checkWhy(t, j, "a call takes 100ms, and up to 20 are open")
			began := time.Now()
			if err := j.stop(); err != nil || time.Since(began) > time.Second {
				t.Errorf("the stop took %v and returned %v", time.Since(began), err)
			}
		})
	}
}

func checkWhy(t *testing.T, j *job, want string) {
	t.Helper()
	s := j.Stats()
	path := s.Why().Paths[0]
	last := path[len(path)-1]
	if last.Cause != stats.CauseCall || last.Step != "ask" || !strings.Contains(last.Why, want) ||
		s.Tasks[last.Task].Lately.Working > 0.1 {
		t.Errorf("why has the cause %q and says\n%vwant %q", last.Cause, path, want)
	}
}

// TestStopWaitsForSlowCalls checks that calls which always take long do not pass for a service that hangs.
func TestStopWaitsForSlowCalls(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := start(t, actors.Config{CheckpointInterval: -1}, func(g *dataflow.Graph) {
			in := gen.Sequence(g, "in", -1)
			out, _ := dataflow.Call(in, "call", func(ctx context.Context, n int64) (int64, error) {
				return n, pause(ctx, 8*time.Second)
			})
			discard(out, "out")
		})
		pass(9 * time.Second)
		if err := j.stop(); err != nil {
			t.Error(err)
		}
	})
}
