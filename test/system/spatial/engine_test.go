//go:build system

package spatial

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/spatial"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

var seeds = flag.Uint64("seeds", 0, "number of random scenes for each test; 0 for a few")

// eachSeed runs a test for each scene from the first, in virtual time. Without the flag -seeds it runs the given
// number with -long, and otherwise half of it.
func eachSeed(t *testing.T, first, n uint64, test func(t *testing.T, seed uint64)) {
	if !long.All() {
		n = (n + 1) / 2
	}
	for i := range cmp.Or(*seeds, n) {
		t.Run(fmt.Sprint("seed ", first+i), func(t *testing.T) {
			t.Parallel()
			virtual.TestOrLive(t, func(t *testing.T) { test(t, first+i) })
		})
	}
}

// duration is the time that the sources of a flow take.
const duration = time.Second

// build returns the graph of a scene. Write adds its sink.
func (s scene) build(hook func(event), write func(dataflow.Stream[string])) (*plan.Graph, error) {
	f := dataflow.Define("spatial", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		write(results(s.space, read(g, "points", s.points, duration, hook),
			read(g, "queries", s.queries, duration, hook)))
	}).WithKeyGroups(s.groups)
	return f.Build(f.Params())
}

// newJob returns a job that writes the results of a scene to out. It is closed with the test.
func newJob(
	t *testing.T, s scene, cfg actors.Config, out *dataflowtest.Collected[string], hook func(event),
) *actors.Job {
	t.Helper()
	g, err := s.build(hook, func(s dataflow.Stream[string]) { dataflow.Write(s, "out", out.Sink()) })
	if err != nil {
		t.Fatal(err)
	}
	cfg.Fabric = fabric.Connect
	cfg.Restart = actors.RestartPolicy{Backoff: time.Millisecond, Attempts: 100, UserAttempts: 100}
	j, err := actors.New(g, cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { j.Close() })
	return j
}

// checkNothingLate fails the test if a step has counted a late or delayed record.
func checkNothingLate(t *testing.T, j *actors.Job) {
	t.Helper()
	for key, n := range j.Stats().Counters {
		if n > 0 && (key.Name == "late" || key.Name == "delayed") {
			t.Errorf("step %q: %d records were %s", key.Step, n, key.Name)
		}
	}
}

func TestResultsEqualJudge(t *testing.T) {
	t.Parallel()
	eachSeed(t, 0, 4, func(t *testing.T, seed uint64) {
		s := newScene(seed, 300)
		want := judge(s)
		for _, parallelism := range []int{1, 2, 5} {
			out := dataflowtest.NewCollected[string]()
			j := newJob(t, s, actors.Config{Parallelism: parallelism}, out, nil)
			if err := j.Run(t.Context()); err != nil {
				t.Fatal(err)
			}
			checkNothingLate(t, j)
			compare(t, want, out.Values())
		}
	})
}

// TestResultsNeedNoCodec runs on two hosts with results that cannot be sent from one to the other.
func TestResultsNeedNoCodec(t *testing.T) {
	t.Parallel()
	eachSeed(t, 0, 1, func(t *testing.T, seed uint64) {
		s, out := newScene(seed, 100), dataflowtest.NewCollected[string]()
		f := dataflow.Define("spatial", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			points := spatial.Locate(read(g, "points", s.points, duration, nil), "locate", s.space, point)
			areas := spatial.Cover(read(g, "queries", s.queries, duration, nil), "cover", s.space, area)
			classes := spatial.Classify(points, "classify", areas, func(p event, in []event) any {
				return describeClass(p, in)
			})
			dataflow.Write(dataflow.Map(classes, "text", func(c any) string { return c.(string) }), "out", out.Sink())
		}).WithKeyGroups(s.groups)
		g, err := f.Build(f.Params())
		if err != nil {
			t.Fatal(err)
		}
		j, err := actors.New(g, actors.Config{Parallelism: 3, Hosts: 2, Fabric: fabric.Connect})
		if err != nil {
			t.Fatal(err)
		}
		defer j.Close()
		if err := j.Run(t.Context()); err != nil {
			t.Fatal(err)
		}

		want := slices.DeleteFunc(judge(s), func(line string) bool { return !strings.HasPrefix(line, "classify") })
		if got := slices.Sorted(slices.Values(out.Values())); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// failAt returns a hook that panics once at each of some points.
func failAt(points ...event) func(event) {
	left := new(sync.Map)
	for _, p := range points {
		left.Store(p.Name, true)
	}
	return func(e event) {
		if _, fails := left.LoadAndDelete(e.Name); fails {
			panic("the test has this task fail")
		}
	}
}

// scatter gives a third of the key groups random owners.
func scatter(r *rand.Rand) func(*plan.Plan, *plan.Assignment) error {
	return func(_ *plan.Plan, a *plan.Assignment) error {
		for _, m := range a.Vertices {
			for g := range m.Owners {
				if r.IntN(3) == 0 {
					m.Owners[g] = uint16(r.IntN(len(m.Tasks)))
				}
			}
		}
		return nil
	}
}

// TestMovesAndFailures moves tiles between tasks and hosts, changes the parallelism, and lets tasks fail meanwhile.
func TestMovesAndFailures(t *testing.T) {
	t.Parallel()
	eachSeed(t, 0, 2, func(t *testing.T, seed uint64) {
		s, r := newScene(seed, 300), rand.New(rand.NewPCG(seed, 2))
		out := dataflowtest.NewCollected[string]()
		cfg := actors.Config{Parallelism: 2, Hosts: 1 + int((seed+1)/2%2), CheckpointInterval: 100 * time.Millisecond}
		j := newJob(t, s, cfg, out, failAt(s.points[70+r.IntN(50)], s.points[200+r.IntN(50)]))

		ctx, ended := context.WithCancel(t.Context())
		var runError error
		go func() {
			runError = j.Run(t.Context())
			ended()
		}()

		moves, tick := 0, time.Tick(60*time.Millisecond)
		for ; ctx.Err() == nil; <-tick {
			change := actors.Change{Owners: scatter(r), Parallelism: []int{0, 1, 2, 5}[r.IntN(4)]}
			switch err := j.Move(ctx, change); {
			case err == nil:
				moves++
			case ctx.Err() == nil && !errors.Is(err, actors.ErrNotRunning) && !errors.Is(err, actors.ErrNotLive):
				t.Error(err)
			}
		}

		if runError != nil {
			t.Fatal(runError)
		}
		if restarts := j.Stats().Restarted; !virtual.Race && (moves < 3 || restarts < 2) {
			t.Errorf("%d moves and %d restarts, want at least 3 and 2", moves, restarts)
		}
		checkNothingLate(t, j)
		compare(t, judge(s), out.Values())
	})
}
