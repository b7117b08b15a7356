//go:build system

package sources

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func TestMain(m *testing.M) {
	virtual.UseTmpfs()
	snapshot.UseSmallVolumes()
	virtual.Main(m, 4)
}

// An event is a record whose event time is At seconds after the Unix epoch.
type event struct {
	ID  int
	Key string
	At  int
}

func timeOf(e event) time.Time { return time.Unix(int64(e.At), 0) }
func keyOf(e event) string     { return e.Key }

func byKey(s dataflow.Stream[event], name string) dataflow.Keyed[string, event] {
	return dataflow.KeyBy(s, name, keyOf)
}

// events returns n events, about four for each second, which are out of order by up to disorder seconds.
func events(r *rand.Rand, n, keys, disorder int) []event {
	all := make([]event, n)
	for i := range all {
		all[i] = event{i, fmt.Sprint("k", r.IntN(keys)), 1000 + i/4 - r.IntN(disorder+1)}
	}
	return all
}

// A pace has the number of splits to which a source deals its records in turn, and the time that it takes.
type pace struct {
	splits int
	takes  time.Duration
}

func paced[T any](g *dataflow.Graph, name string, all []T, p pace, opts ...dataflow.ReadOption[T]) dataflow.Stream[T] {
	opts = append(opts, gen.Splits[T](p.splits), gen.Rate[T](float64(len(all))/p.takes.Seconds()))
	return gen.Records(g, name, int64(len(all)), func(i int64) T { return all[i] }, opts...)
}

func build(f func(g *dataflow.Graph)) (*plan.Graph, error) {
	flow := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { f(g) })
	flow = flow.WithKeyGroups(16)
	return flow.Build(flow.Params())
}

// A run is one job.
type run struct {
	*actors.Job
	t    testing.TB
	done chan struct{}
	err  error
}

func start(t testing.TB, cfg actors.Config, f func(g *dataflow.Graph)) *run {
	t.Helper()
	g, err := build(f)
	if err != nil {
		t.Fatal(err)
	}
	r := &run{t: t, done: make(chan struct{})}
	if r.Job, err = actors.New(g, cfg); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(r.done)
		r.err = r.Run(context.Background())
	}()
	return r
}

// endsWithin reports whether the job has ended within a time.
func (r *run) endsWithin(d time.Duration) bool {
	select {
	case <-r.done:
		return true
	case <-time.After(d):
		return false
	}
}

// kill ends the job without a final checkpoint.
func (r *run) kill() {
	r.t.Helper()
	r.Cancel()
	r.wait()
}

// wait waits for the end of the job, and returns its counters.
func (r *run) wait() map[stats.CounterKey]int64 {
	r.t.Helper()
	if !r.endsWithin(10 * time.Minute) {
		r.t.Error("the job does not end")
		r.Cancel()
		<-r.done
	}
	counters := r.Stats().Counters
	if err := r.Close(); err != nil || r.err != nil && !errors.Is(r.err, actors.ErrCanceled) {
		r.t.Fatal(errors.Join(r.err, err))
	}
	return counters
}

// A disturbance says what happens to a flow while it runs.
type disturbance struct {
	seed         uint64
	kills, moves bool
	configure    func(*actors.Config)
}

// runThrough runs a flow to its end in virtual time, on 1, 2 or 5 subtasks. It returns the names of
// the steps that have counted late records.
func (d disturbance) runThrough(t *testing.T, f func(g *dataflow.Graph)) (late []string) {
	t.Helper()
	random := rand.New(rand.NewPCG(d.seed, 2))
	subtasks := func() int { return []int{1, 2, 5}[random.IntN(3)] }
	cfg := actors.Config{Dir: t.TempDir(), CheckpointInterval: 150 * time.Millisecond}
	cfg.Restart.Attempts = -1
	if d.configure != nil {
		d.configure(&cfg)
	}

	for kills, hasEnded := 0, false; !hasEnded; kills++ {
		cfg.Parallelism = subtasks()
		r := start(t, cfg, f)
		for range 12 {
			if r.endsWithin(time.Duration(20+random.IntN(300)) * time.Millisecond) {
				break
			}
			if d.kills && kills < 3 && (!d.moves || random.IntN(3) == 0) {
				r.Cancel()
				break
			}
			if d.moves {
				_, _ = r.Rescale(t.Context(), subtasks()) // the flow may end first
			}
		}
		for key, n := range r.wait() {
			if key.Name == "late" && n > 0 && !slices.Contains(late, key.Step) {
				late = append(late, key.Step)
			}
		}
		hasEnded = r.err == nil
	}
	return late
}

// eachDisturbance runs a test in virtual time with n seeds, and with kills and moves in turn.
func eachDisturbance(t *testing.T, n int, test func(t *testing.T, d disturbance)) {
	for seed := range n {
		d := disturbance{seed: uint64(seed), kills: seed%2 == 0, moves: seed%4 == 1 || seed%4 == 2}
		t.Run(fmt.Sprintf("seed %d, kills %v, moves %v", seed, d.kills, d.moves), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) { test(t, d) })
		})
	}
}

// lines is a sink of text that outlives jobs.
type lines struct {
	*dataflowtest.Collected[string]
}

func newLines() lines { return lines{dataflowtest.NewCollected[string]()} }

func write[T any](s dataflow.Stream[T], name string, to lines) {
	dataflow.Write(dataflow.Map(s, name+"-text", func(v T) string { return fmt.Sprint(v) }), name, to.Sink())
}

// want compares the lines with some others, in any order.
func (l lines) want(t *testing.T, want []string) {
	t.Helper()
	wantSame(t, l.Values(), want)
}

func wantSame(t *testing.T, got, want []string) {
	t.Helper()
	if len(want) == 0 {
		t.Fatal("the test expects no output")
	}
	got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	i := 0
	for i < min(len(got), len(want)) && got[i] == want[i] {
		i++
	}
	if i < max(len(got), len(want)) {
		t.Errorf("got %d lines, want %d; from line %d on got %q, want %q",
			len(got), len(want), i, got[i:min(i+3, len(got))], want[i:min(i+3, len(want))])
	}
}

// wantRefused checks that a flow is not built, and that the error has the user's line and some text.
func wantRefused(t *testing.T, text string, f func(g *dataflow.Graph)) {
	t.Helper()
	_, err := build(f)
	if err == nil || !strings.Contains(err.Error(), text) || !strings.Contains(err.Error(), "_test.go:") {
		t.Errorf("got the error %v, want one with a line and %q", err, text)
	}
}
