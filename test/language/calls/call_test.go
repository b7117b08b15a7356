//go:build system

package calls

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

type request struct {
	N    int64
	At   int64 // milliseconds
	Text string
}

// A flakyService answers after random times, and fails some first attempts and all attempts for some records.
type flakyService struct {
	seed  uint64
	tried sync.Map
}

func (s *flakyService) refuses(n int64) bool { return noise(s.seed+1, n, 50) == 0 }

func (s *flakyService) call(ctx context.Context, r request) (request, error) {
	if err := pause(ctx, time.Duration(noise(s.seed+2, r.N, 40))*time.Millisecond); err != nil {
		return r, err
	}
	if _, again := s.tried.LoadOrStore(r.N, true); !again && noise(s.seed+3, r.N, 60) == 0 {
		return r, errors.New("try again")
	}
	if s.refuses(r.N) {
		return r, operator.Permanent(errors.New("refused"))
	}
	r.Text += "!"
	return r, nil
}

// TestCallAgainstLoop checks results, failures, order and event times through kills and moves.
func TestCallAgainstLoop(t *testing.T) {
	for seed := range uint64(long.Cases(2, 2, 200)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			virtual.TestOrLive(t, func(t *testing.T) { callAgainstLoop(t, seed) })
		})
	}
}

func callAgainstLoop(t *testing.T, seed uint64) {
	const records, splits = 3000, 5
	service, inBatches := &flakyService{seed: seed}, seed%2 == 1
	record := func(n int64) request { return request{N: n, At: n/2 + noise(seed, n, 20), Text: fmt.Sprint(n)} }
	var (
		k        killer
		results  *dataflowtest.Collected[request]
		failures *dataflowtest.Collected[dataflow.Failure[request]]
		sums     *dataflowtest.Collected[window.Pane[int64, int64]]
	)
	cfg := actors.Config{
		Parallelism: []int{1, 2, 5}[seed%3], Hosts: 1 + int(seed/2%2), Restart: always,
		CheckpointInterval: 300 * time.Millisecond,
	}
	j := start(t, cfg, func(g *dataflow.Graph) {
		in := gen.Records(g, "in", records, record, gen.Splits[request](splits), gen.Rate[request](1000),
			dataflow.EventTime(func(r request) time.Time { return time.UnixMilli(r.At) }, 20*time.Millisecond))
		good, bad := dataflow.Call(in, "call", service.call, dataflow.Concurrency(16))
		if inBatches {
			good, _ = dataflow.CallBatch(good, "batch", 7, func(ctx context.Context, rs []request) ([]request, error) {
				return rs, pause(ctx, time.Duration(noise(seed+4, rs[0].N, 60))*time.Millisecond)
			}, dataflow.Concurrency(3))
		}
		good = killable(&k, good)
		results, failures = dataflowtest.Collect(good, "results"), dataflowtest.Collect(bad, "failures")
		byKey := dataflow.KeyBy(good, "by-key", func(r request) int64 { return r.N % 3 })
		sums = dataflowtest.Collect(dataflow.Aggregate(dataflow.Window(byKey, window.Tumbling(10*time.Millisecond)),
			"sum", agg.Sum(func(r request) int64 { return r.N })), "sums")
	})
	live := j.disturb(&k, rand.New(rand.NewPCG(seed, 1)), 400*time.Millisecond)
	if err := j.wait(); err != nil || live == 0 {
		t.Fatalf("%d live changes, error %v", live, err)
	}

	var want, got [splits][]request
	wantSums, gotSums, wantFailed := map[[2]int64]int64{}, map[[2]int64]int64{}, []dataflow.Failure[request]{}
	for n := range int64(records) {
		r := record(n)
		if service.refuses(n) {
			wantFailed = append(wantFailed, dataflow.Failure[request]{Record: r, Err: "refused"})
			continue
		}
		r.Text += "!"
		want[n%splits] = append(want[n%splits], r)
		wantSums[[2]int64{n % 3, r.At / 10 * 10}] += n
	}
	for _, r := range results.Values() {
		got[r.N%splits] = append(got[r.N%splits], r)
	}
	for i := range want {
		if !slices.Equal(got[i], want[i]) {
			t.Errorf("split %d has %d results, want %d in the order of its records", i, len(got[i]), len(want[i]))
		}
	}
	for _, p := range sums.Values() {
		gotSums[[2]int64{p.Key, p.Start.UnixMilli()}] += p.Value
	}
	if !maps.Equal(gotSums, wantSums) || len(sums.Values()) != len(wantSums) {
		t.Errorf("the sums of windows differ; %d records were late", j.count("sum", "late"))
	}
	failed := failures.Values()
	slices.SortFunc(failed, func(a, b dataflow.Failure[request]) int { return int(a.Record.N - b.Record.N) })
	if !slices.EqualFunc(failed, wantFailed, func(a, b dataflow.Failure[request]) bool {
		return a.Record == b.Record && strings.HasSuffix(a.Err, b.Err)
	}) {
		t.Errorf("failures %v, want %v", failed, wantFailed)
	}
}

// TestCallInStages runs both verbs in all modes of dataflowtest.
func TestCallInStages(t *testing.T) {
	script := dataflowtest.NewScript[int8]().At(1, 1, 2).Watermark(2).At(3, -3).Barrier().At(2, 4, 5)
	dataflowtest.Operator(t, script, func(s dataflow.Stream[int8]) {
		good, bad := dataflow.Call(s, "call", func(_ context.Context, n int8) (int, error) {
			if n < 0 {
				return 0, errors.New("negative")
			}
			return 2 * int(n), nil
		}, dataflow.Concurrency(1), dataflow.Parallelism(1))
		same, _ := dataflow.CallBatch(good, "batch", 3, func(_ context.Context, ns []int) ([]int, error) {
			return ns, nil
		})
		dataflowtest.Expect(same, "good", 2, 4, 8, 10).At(1, 1, 2, 2)
		dataflowtest.Expect(bad, "bad", dataflow.Failure[int8]{Record: -3, Err: "attempt 3: negative"}).At(3)
	})
}

func TestAttemptsAndTimeouts(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		tries := map[string][]time.Duration{}
		began := time.Now()
		call := func(ctx context.Context, s string) (string, error) {
			mu.Lock()
			tries[s] = append(tries[s], time.Since(began))
			n := len(tries[s])
			mu.Unlock()
			switch {
			case s == "hangs", s == "hangs once" && n == 1:
				return "", pause(ctx, time.Hour)
			case s == "answers late":
				pass(2 * time.Second)
			case s == "fails":
				return "", errors.New("no")
			case s == "permanent":
				return "", operator.Permanent(errors.New("never"))
			}
			return s, nil
		}
		var good *dataflowtest.Collected[string]
		var bad *dataflowtest.Collected[dataflow.Failure[string]]
		j := start(t, actors.Config{}, func(g *dataflow.Graph) {
			in := dataflowtest.FromSlice(g, "in",
				[]string{"hangs", "hangs once", "answers late", "fails", "permanent", "quick"})
			results, failures := dataflow.Call(in, "call", call, dataflow.Timeout(time.Second), dataflow.Attempts(4))
			good, bad = dataflowtest.Collect(results, "good"), dataflowtest.Collect(failures, "bad")
		})
		if err := j.wait(); err != nil {
			t.Fatal(err)
		}
		pass(time.Minute) // no attempt follows the last one

		got := fmt.Sprint(good.Values(), bad.Values(),
			j.count("call", "retries"), j.count("call", "timeouts"), j.count("call", "failed"))
		want := "[hangs once answers late quick] [{hangs attempt 4: no answer within the timeout of 1s: " +
			"context deadline exceeded} {fails attempt 4: no} {permanent never}] 7 5 3"
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		for s, n := range map[string]int{"hangs": 4, "hangs once": 2, "answers late": 1, "fails": 4, "permanent": 1} {
			if len(tries[s]) != n {
				t.Errorf("%q was tried at %v, want %d times", s, tries[s], n)
			}
		}
		for i, at := range tries["fails"][1:] {
			if gap, most := at-tries["fails"][i], 100*time.Millisecond<<i; gap < most/2 || gap > most {
				t.Errorf("pause %d is %v, want half of %v or more", i, gap, most)
			}
		}
	})
}

func TestCallFailsFlow(t *testing.T) {
	const unconsumed = `step "call": subtask 0: 2 records from 1 on: attempt 3: no (to continue past such records`
	for want, f := range map[string]func([]int) ([]int, error){
		unconsumed:                    func([]int) ([]int, error) { return nil, errors.New("no") },
		"panicked: oops, at record 1": func([]int) ([]int, error) { panic("oops") },
		"has returned 1 results":      func(ns []int) ([]int, error) { return ns[:1], nil },
		"has ended its goroutine":     func([]int) ([]int, error) { runtime.Goexit(); return nil, nil },
	} {
		virtual.Test(t, func(t *testing.T) {
			err := start(t, actors.Config{Restart: once}, func(g *dataflow.Graph) {
				good, bad := dataflow.CallBatch(dataflowtest.FromSlice(g, "in", []int{1, 2}), "call", 2,
					func(_ context.Context, ns []int) ([]int, error) { return f(ns) })
				discard(good, "good")
				if want != unconsumed {
					discard(bad, "bad")
				}
			}).wait()
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}

// TestResultsDoNotWaitForTicks follows single records. A call that is not full starts after 5 ms, at the next tick.
func TestResultsDoNotWaitForTicks(t *testing.T) {
	for size, most := range map[int]time.Duration{1: 1300 * time.Microsecond, 10: 11300 * time.Microsecond} {
		virtual.Test(t, func(t *testing.T) {
			var took *dataflowtest.Collected[time.Duration]
			j := start(t, actors.Config{}, func(g *dataflow.Graph) {
				in := gen.Sequence(g, "in", 10, gen.Rate[int64](7), gen.Splits[int64](1))
				now := dataflow.Map(in, "now", func(int64) time.Time { return time.Now() })
				out, _ := dataflow.CallBatch(now, "call", size,
					func(ctx context.Context, at []time.Time) ([]time.Time, error) {
						return at, pause(ctx, 1300*time.Microsecond)
					})
				took = dataflowtest.Collect(dataflow.Map(out, "took", time.Since), "out")
			})
			if err := j.wait(); err != nil || len(took.Values()) != 10 || slices.Max(took.Values()) > most {
				t.Errorf("size %d: records took %v, want at most %v; error %v", size, took.Values(), most, err)
			}
		})
	}
}

// TestCallInMicroBatches checks that a micro-batch ends only when its calls have returned.
func TestCallInMicroBatches(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var open, most, sum atomic.Int64
		batches := &actors.MicroBatch{
			Interval: 10 * time.Millisecond, Policy: func() governor.BatchPolicy { return governor.FixedBatch(20) },
		}
		j := start(t, actors.Config{MicroBatch: batches}, func(g *dataflow.Graph) {
			in := gen.Sequence(g, "in", 200, gen.Splits[int64](1))
			out, _ := dataflow.Call(in, "call", func(ctx context.Context, n int64) (int64, error) {
				if now := open.Add(1); now > most.Load() {
					most.Store(now)
				}
				defer open.Add(-1)
				return n, pause(ctx, time.Second)
			}, dataflow.Concurrency(200))
			discard(dataflow.Map(out, "sum", sum.Add), "out")
		})
		if err := j.wait(); err != nil || sum.Load() != 199*100 || most.Load() > 100 {
			t.Errorf("sum %d with up to %d open calls, error %v", sum.Load(), most.Load(), err)
		}
	})
}

func TestCallsAreInTheBound(t *testing.T) {
	bound := func(concurrency int) actors.Bound {
		g, err := graphOf(func(g *dataflow.Graph) {
			dataflow.Call(dataflowtest.FromSlice(g, "in", []string{}), "call",
				func(_ context.Context, s string) (string, error) { return s, nil }, dataflow.Concurrency(concurrency))
		})
		if err != nil {
			t.Fatal(err)
		}
		j, err := actors.New(g, actors.Config{Dir: t.TempDir(), Parallelism: 3})
		if err != nil {
			t.Fatal(err)
		}
		defer j.Close()
		return j.Bound()
	}
	if more := bound(101).Total - bound(1).Total; more < 3*100*operator.BatchBytes {
		t.Errorf("300 more calls add %d bytes to the bound", more)
	}
}

func TestMistakes(t *testing.T) {
	same := func(_ context.Context, n int) (int, error) { return n, nil }
	call := func(o dataflow.CallOption) func(dataflow.Stream[int]) {
		return func(s dataflow.Stream[int]) { dataflow.Call(s, "x", same, o) }
	}
	lookup := func(side func(dataflow.Stream[int]) dataflow.Side[int, int]) func(dataflow.Stream[int]) {
		return func(s dataflow.Stream[int]) {
			dataflow.Lookup(s, "x", side(s), identity, func(n, _ int, _ bool) (int, bool) { return n, true })
		}
	}
	refresh := func(side dataflow.Side[int, int], every time.Duration) func(dataflow.Stream[int]) {
		return lookup(func(dataflow.Stream[int]) dataflow.Side[int, int] { return dataflow.Refresh(side, every) })
	}
	empty := dataflow.SideFunc[int, int](func() (map[int]int, error) { return nil, nil })
	for want, build := range map[string]func(dataflow.Stream[int]){
		"Concurrency: 0 is not between": call(dataflow.Concurrency(0)),
		"Timeout: 0s":                   call(dataflow.Timeout(0)),
		"Attempts: 0":                   call(dataflow.Attempts(0)),
		"the option is nil":             call(nil),
		"parallelism -1":                call(dataflow.Parallelism(-1)),
		"the function is nil":           func(s dataflow.Stream[int]) { dataflow.Call[int, int](s, "x", nil) },
		"a call of 0 records": func(s dataflow.Stream[int]) {
			dataflow.CallBatch(s, "x", 0, func(_ context.Context, ns []int) ([]int, error) { return ns, nil })
		},
		"refresh every 0s":            refresh(empty, 0),
		"the table to refresh is nil": refresh(nil, time.Second),
		"refreshed twice":             refresh(dataflow.Refresh(empty, time.Second), time.Second),
		"remove Refresh": lookup(func(s dataflow.Stream[int]) dataflow.Side[int, int] {
			table := dataflow.Upsert(dataflow.KeyBy(s, "k", identity), "t", func(n int) (int, bool) { return n, true })
			return dataflow.Refresh(dataflow.Share(table), time.Second)
		}),
		"zero value": lookup(func(dataflow.Stream[int]) dataflow.Side[int, int] {
			return dataflow.Share(dataflow.Table[int, int]{})
		}),
	} {
		_, err := graphOf(func(g *dataflow.Graph) { build(dataflowtest.FromSlice(g, "in", []int{1})) })
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "call_test.go:") {
			t.Errorf("got %v, want %q with the user's line", err, want)
		}
	}
}

func identity(n int) int { return n }
