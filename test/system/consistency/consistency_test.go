//go:build system

package consistency

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/test/kit/law"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/process"
)

var (
	transfersN = flag.Int("transfers", 0, "transfers of TestTotal; by default 200,000 to 10 million")
	trials     = flag.Int("trials", 0, "how many times TestCrash kills a flow; by default 4 to 15 times")
	seed       = flag.Uint64("seed", 1, "seed of TestCrash and TestRestarts")
)

// few is the number of transfers of flows that are disturbed.
const few = 200_000

// TestTotal reads all transfers without a failure.
func TestTotal(t *testing.T) {
	t.Parallel()
	n := int64(cmp.Or(*transfersN, long.Cases(few, few, 10_000_000)))
	for _, p := range []int{1, 2, 3} {
		t.Run(fmt.Sprint(p), func(t *testing.T) {
			c := newChild(t, n, p)
			began := time.Now()
			if err := c.run(actors.Config{}); err != nil {
				t.Fatal(err)
			}
			took := time.Since(began)
			v := judge(t, c.Out, n, true)
			v.checkEnd(t, n, 2)
			t.Logf("%d transfers in %v: %+v", n, took.Round(time.Millisecond), v)
		})
	}
}

// TestEager emits each change at once. The last rows of each cut are right, but rows before them have wrong totals. The
// test shows that the judge finds such totals, which dataflow.Latest prevents in the other tests.
func TestEager(t *testing.T) {
	t.Parallel()
	const n = 20_000
	for _, p := range []int{1, 2, 3} {
		t.Run(fmt.Sprint(p), func(t *testing.T) {
			c := newChild(t, n, p)
			c.Eager = true
			if err := c.run(actors.Config{}); err != nil {
				t.Fatal(err)
			}
			v := judge(t, c.Out, n, true)
			if v.NotZero == 0 || v.Twice == 0 {
				t.Errorf("got %+v, want totals other than 0", v)
			}
			if v.Wrong > 0 || v.Read != n {
				t.Errorf("got %+v, want all transfers in the last rows", v)
			}
			t.Logf("%+v", v)
		})
	}
}

// TestStops stops the flow several times and resumes it with another parallelism.
func TestStops(t *testing.T) {
	t.Parallel()
	c := newChild(t, few, 1)
	c.Rate = 400_000
	for i := range 4 {
		c.Parallelism = 1 + i%3
		j, err := c.newJob(actors.Config{}, ignore)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		if err := j.Run(ctx); err != nil {
			t.Error(err)
		}
		cancel()
		if err := j.Close(); err != nil {
			t.Error(err)
		}
		judge(t, c.Out, few, true).check(t)
	}
	c.Rate = 0
	if err := c.run(actors.Config{}); err != nil {
		t.Fatal(err)
	}
	judge(t, c.Out, few, true).checkEnd(t, few, 3)
}

// TestRestarts makes user code panic after each fault point of a checkpoint in turn. The flow restarts from its latest
// checkpoint.
func TestRestarts(t *testing.T) {
	t.Parallel()
	points := env.Points()
	points = points[slices.Index(points, "inject"):]
	for _, p := range []int{2, 1, 3}[:long.Cases(1, 1, 3)] {
		t.Run(fmt.Sprint(p), func(t *testing.T) {
			c := newChild(t, few, p)
			c.Rate = few / 60 // the flow is stopped long before it has read all transfers
			rnd := rand.New(rand.NewPCG(*seed, uint64(p)))
			ctx, cancel := context.WithTimeout(t.Context(), childTimeout)
			defer cancel()
			f := &panicker{points: points, every: 1 + rnd.IntN(3), done: cancel}
			j, err := c.newJob(actors.Config{
				Faults:  f.pass,
				Restart: actors.RestartPolicy{UserAttempts: 100, Attempts: 100, Backoff: time.Millisecond},
				Events:  actors.Events{Restarting: f.countRestart},
			}, f.watch)
			if err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(j.Run(ctx), j.Close()); err != nil {
				t.Fatal(err)
			}
			judge(t, c.Out, few, true).check(t)
			c.Rate = 0
			if err := c.run(actors.Config{}); err != nil {
				t.Fatal(err)
			}
			v := judge(t, c.Out, few, true)
			v.checkEnd(t, few, 3)
			if f.restarts != len(points) {
				t.Errorf("%d restarts, want one for each of the points %q", f.restarts, points)
			}
			t.Logf("%d restarts: %+v", f.restarts, v)
		})
	}
}

// A panicker makes a step of the flow panic after each of some fault points. It calls done at the first checkpoint
// after the last panic.
type panicker struct {
	mu       sync.Mutex
	points   []string // remaining fault points
	every    int      // how often a point is passed before it counts
	passed   int      // how often the first remaining point was passed
	armed    bool     // the next record causes a panic
	panics   int
	restarts int
	done     func()
}

// pass is called at each fault point.
func (f *panicker) pass(point string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.armed || f.panics > f.restarts: // the attempt is about to fail
	case len(f.points) == 0:
		if point == "committed" {
			f.done()
		}
	case f.points[0] == point:
		f.passed++
		if f.passed == f.every {
			f.points, f.passed, f.armed = f.points[1:], 0, true
		}
	}
}

// watch is called with each transfer.
func (f *panicker) watch(t transfer) transfer {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.armed {
		f.armed = false
		f.panics++
		panic("user code has lost its way")
	}
	return t
}

func (f *panicker) countRestart(int, time.Duration, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.restarts++
}

// TestCrash kills the flow at fault points of checkpoints or up to 3 ms later, and judges the visible output after each
// kill. Each run has another parallelism.
func TestCrash(t *testing.T) {
	t.Parallel()
	n := cmp.Or(*trials, long.Cases(4, 4, 15))
	rnd := rand.New(rand.NewPCG(*seed, 1))
	points := env.Points()
	for done := 0; done < n; {
		c := newChild(t, few, 1)
		c.Rate, c.Hosts = 150_000, process.Hosts(rnd)
		for done < n {
			c.Parallelism = 1 + rnd.IntN(3)
			c.Law = law.Names()[rnd.IntN(len(law.Names()))]
			c.Death = process.Death{Point: points[rnd.IntN(len(points))], Nth: 1 + rnd.IntN(12)}
			if slices.Index(points, c.Death.Point) < slices.Index(points, "inject") {
				c.Death.Nth = 1 // a start passes these points once
			}
			if rnd.IntN(2) == 0 {
				c.Death.After = time.Duration(rnd.IntN(3_000_000))
			}
			if !c.runProcess(t) {
				break // the flow ended before it passed the point so often
			}
			done++
			judge(t, c.Out, few, false).check(t)
		}
		c.Death, c.Rate = process.Death{}, 0
		if c.runProcess(t) {
			t.Fatal("the last child was killed, which the test did not do")
		}
		judge(t, c.Out, few, true).checkEnd(t, few, 3)
	}
}
