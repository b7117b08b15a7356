package overview

import (
	"context"
	"flag"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/governor"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/bottleneck"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

var computing = flag.Bool("computing", false, "also test the bottlenecks that compute, which needs an idle machine")

// period is the control period of flows. They are measured for 100 of them.
const period = 100 * time.Millisecond

// statusOf returns the status of a job, as a program that runs alone makes it.
func statusOf(job *actors.Job, isVirtual bool) *nodev1.Status {
	s := job.Stats()
	if isVirtual { // CPU times are real, so they say nothing about virtual time
		s.Process = stats.Process{Machine: -1, Memory: s.Process.Memory}
		for i := range s.Tasks {
			s.Tasks[i].Lately.Readers = 0
		}
	}
	record := &nodev1.Job{Name: "j", State: nodev1.Job_STATE_RUNNING, Figures: status.AddFigures(&nodev1.Figures{}, &s)}
	return status.New(record, &s, job.Plan(), job.Bound(), time.Now())
}

// TestBottlenecks wants the step, the cause and a remedy for each planted bottleneck, and the same for viewers.
func TestBottlenecks(t *testing.T) {
	long.Gate(t)
	for _, c := range bottleneck.All() {
		switch {
		case !c.Computes:
			t.Run(c.Name, func(t *testing.T) {
				t.Parallel()
				virtual.Test(t, func(t *testing.T) { testBottleneck(t, c) })
			})
		case *computing:
			t.Run(c.Name, func(t *testing.T) { testBottleneck(t, c) })
		}
	}
}

func testBottleneck(t *testing.T, c bottleneck.Case) {
	if c.Prepare != nil {
		c.Prepare(t)
	}
	job, stop := c.Start(t, period)
	defer stop()
	for !t.Failed() && !c.IsMeasured(job.Stats(), 10*period) {
		<-time.After(period)
	}
	m := statusOf(job, !c.Computes)
	o := Of(m)
	t.Log(Text(o, nil))
	checkAgreement(t, m, o)

	want := nodev1.Verdict_VERDICT_BEHIND
	switch {
	case c.Stuck:
		want = nodev1.Verdict_VERDICT_WAITING
	case c.Want.Hops == 0 || c.Want.Cause == stats.CauseInput:
		want = nodev1.Verdict_VERDICT_KEEPS_UP
	}
	if o.Verdict != want {
		t.Errorf("got %v, want %v", o.Verdict, want)
	}
	if c.Want.Cause == stats.CauseInput { // the flow takes all that its source brings
		if len(o.Findings) > 0 || o.Sentence != "Job j keeps up." {
			t.Errorf("a healthy flow has %q and %v", o.Sentence, o.Findings)
		}
		return
	}
	if len(o.Findings) == 0 {
		t.Fatal("there is no finding")
	}
	f := o.Findings[0]
	if got := (bottleneck.Verdict{Cause: stats.Cause(f.Cause), Step: f.Step, Hops: len(f.Path)}); got != c.Want {
		t.Errorf("got %v after %d hops, want %v after %d", got, got.Hops, c.Want, c.Want.Hops)
	}
	if f.Remedy == "" || !strings.Contains(f.Remedy, c.Help) || !strings.Contains(o.Sentence, f.Title) ||
		!strings.Contains(f.Title, c.Want.Step) {
		t.Errorf("got %q with the remedy %q", o.Sentence, f.Remedy)
	}
}

// checkAgreement compares an overview with the command why and with that of a viewer, and its figures with each other.
func checkAgreement(t *testing.T, m *nodev1.Status, o *nodev1.Overview) {
	t.Helper()
	why, _ := report.Explain(status.Stats(m))
	isWell := o.Verdict == nodev1.Verdict_VERDICT_KEEPS_UP && len(o.Findings) == 0
	if !isWell && (strings.Contains(why, "all is well") || !strings.Contains(why, o.Findings[0].Remedy)) {
		t.Errorf("the overview says %q, and why:\n%s", o.Sentence, why)
	}
	if public := Of(Public(m)); public.Sentence != o.Sentence || len(public.Findings) != len(o.Findings) {
		t.Errorf("a viewer gets %q, others %q", public.Sentence, o.Sentence)
	}
	for _, v := range o.Vertices {
		sum, hasInput := 0.0, false
		for _, e := range o.Edges {
			if e.To == v.Name {
				sum, hasInput = sum+e.PerSecond, true
			}
		}
		if hasInput && math.Abs(sum-v.InPerSecond) > 0.01 || v.Busy > o.Tiles.Busy || v.Busy+v.Blocked > 1.001 {
			t.Errorf("the edges bring %v records a second to %v", sum, v)
		}
	}
}

// watch runs a flow in virtual time, and passes its status to f each second until that returns true.
func watch(t *testing.T, cfg actors.Config, build func(g *dataflow.Graph), f func(*nodev1.Status) bool) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		flow := dataflow.Define("j", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
		g, err := flow.Build(flow.Params())
		if err != nil {
			t.Fatal(err)
		}
		cfg.Dir, cfg.ControlPeriod, cfg.StopTimeout = t.TempDir(), period, time.Hour
		job, err := actors.New(g, cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer job.Close()
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- job.Run(ctx) }()
		defer func() { cancel(); <-done }()

		for range 100 {
			<-time.After(time.Second)
			if f(statusOf(job, true)) {
				return
			}
		}
		t.Errorf("after 100 seconds:\n%s", Text(Of(statusOf(job, true)), nil))
	})
}

func numbers(g *dataflow.Graph, name string, n int64, rate float64) dataflow.Stream[int64] {
	return gen.Sequence(g, name, n, gen.Rate[int64](rate), gen.Splits[int64](1))
}

func lastDigit(n int64) int64 { return n % 10 }

// count counts numbers by their last digit, with a pause for each.
func count(t *testing.T, s dataflow.Stream[int64], pause time.Duration) {
	counts := dataflow.Rolling(dataflow.KeyBy(s, "by-digit", lastDigit), "count", agg.Count[int64]())
	slow := dataflow.Map(counts, "slow", func(e operator.Entry[int64, int64]) int64 {
		<-time.After(pause)
		return e.Value
	})
	file.WriteJSON(slow, "out", t.TempDir())
}

func isMeasured(m *nodev1.Status) bool { return m.Stats.MeasuredNanos >= int64(10*time.Second) }

// TestRates knows the rate of each edge: two sources meet, and one of them loses half of its records before.
func TestRates(t *testing.T) {
	watch(t, actors.Config{Parallelism: 2, CheckpointInterval: time.Second}, func(g *dataflow.Graph) {
		even := dataflow.Filter(numbers(g, "a", -1, 400), "even", func(n int64) bool { return n%2 == 0 })
		count(t, dataflow.Union(even, "both", numbers(g, "b", -1, 50)), 0)
	}, func(m *nodev1.Status) bool {
		if !isMeasured(m) {
			return false
		}
		o := Of(m)
		checkAgreement(t, m, o)
		got := []float64{o.Tiles.ReadPerSecond, o.Tiles.WrittenPerSecond}
		for _, source := range []string{"a", "b"} {
			v := FindVertex(m.Plan, source).Name
			i := slices.IndexFunc(o.Edges, func(e *nodev1.EdgeFigures) bool { return e.From == v })
			got = append(got, o.Edges[i].PerSecond)
		}
		isNear := func(a, b float64) bool { return math.Abs(a-b) < b/20 }
		if want := []float64{450, 250, 200, 50}; !slices.EqualFunc(got, want, isNear) {
			t.Errorf("got the rates %v, want %v", got, want)
		}
		if o.Sentence != "Job j keeps up." || len(o.Findings) > 0 || o.Tiles.MemoryBytes == 0 {
			t.Errorf("got\n%s", Text(o, nil))
		}
		if types := findStep(m.Plan, "count").Outputs; !slices.Equal(types, []string{"operator.Entry[int64,int64]"}) {
			t.Errorf("the records of count are %q", types)
		}
		return true
	})
}

// TestMicroBatches wants that a source which waits for the next micro-batch keeps up.
func TestMicroBatches(t *testing.T) {
	cfg := actors.Config{MicroBatch: &actors.MicroBatch{Interval: time.Second, Every: 10}}
	cfg.MicroBatch.Policy = func() governor.BatchPolicy { return governor.FixedBatch(math.MaxInt32) }
	watch(t, cfg, func(g *dataflow.Graph) { count(t, numbers(g, "in", -1, 100), 0) }, func(m *nodev1.Status) bool {
		if o := Of(m); isMeasured(m) && o.Sentence != "Job j keeps up." {
			t.Errorf("got\n%s", Text(o, nil))
		}
		return isMeasured(m)
	})
}

// TestEndedSource wants no remedy for a source that has ended, although it has waited for credit a moment ago.
func TestEndedSource(t *testing.T) {
	watch(t, actors.Config{}, func(g *dataflow.Graph) {
		count(t, gen.Sequence(g, "short", 3000, gen.Splits[int64](1)), time.Millisecond)
		file.WriteJSON(numbers(g, "long", -1, 10), "other", t.TempDir())
	}, func(m *nodev1.Status) bool {
		o := Of(m)
		if o.MeasuredSeconds == 0 || !vertexFigures(m, FindVertex(m.Plan, "out")).Ended {
			return false
		}
		why, _ := report.Explain(status.Stats(m))
		if o.Sentence != "Job j keeps up." || strings.Contains(why, "would help") ||
			!strings.Contains(why, "the end of") {
			t.Errorf("got\n%s\nand\n%s", Text(o, nil), why)
		}
		return true
	})
}

// TestPreload wants the wait for a preloaded source to be named, until it is over.
func TestPreload(t *testing.T) {
	hasWaited := false
	watch(t, actors.Config{CheckpointInterval: time.Second}, func(g *dataflow.Graph) {
		rows := gen.Sequence(g, "users", 150, gen.Rate[int64](10), gen.Splits[int64](1), dataflow.Preload[int64]())
		file.WriteJSON(rows, "copy", t.TempDir())
		count(t, numbers(g, "clicks", -1, 10), 0)
	}, func(m *nodev1.Status) bool {
		o := Of(m)
		if o.Verdict == nodev1.Verdict_VERDICT_WAITING {
			hasWaited = true
			why, _ := report.Explain(status.Stats(m))
			checkAgreement(t, m, o)
			if o.Sentence != `Job j is waiting: the source "users" is being preloaded.` ||
				!strings.Contains(why, `waits until the present input of "users" is read`) {
				t.Errorf("got %s\n%s", o.Sentence, why)
			}
		}
		return hasWaited && o.Sentence == "Job j keeps up."
	})
}

// TestRestart follows a job through a failure, which is forgotten with the next checkpoint.
func TestRestart(t *testing.T) {
	var sentences []string
	hasFailed := false
	cfg := actors.Config{CheckpointInterval: 20 * time.Second, Restart: actors.RestartPolicy{Backoff: 3 * time.Second}}
	watch(t, cfg, func(g *dataflow.Graph) {
		count(t, dataflow.Map(numbers(g, "in", -1, 10), "fails", func(n int64) int64 {
			if n == 60 && !hasFailed {
				hasFailed = true
				panic("out of luck")
			}
			return n
		}), 0)
	}, func(m *nodev1.Status) bool {
		o := Of(m)
		if len(o.Findings) > 0 && (!strings.Contains(o.Findings[0].Evidence, "out of luck") ||
			strings.Contains(Of(Public(m)).String(), "out of luck")) {
			t.Errorf("got %v, and for a viewer %v", o.Findings, Of(Public(m)).Findings)
		}
		sentences = slices.Compact(append(sentences, o.Sentence))
		if o.Tiles.Checkpoint == 0 {
			return false
		}
		if want := []string{
			"Job j is starting.", "Job j keeps up.", `Job j is restarting: the step "fails" had an error.`,
			"Job j keeps up, but it has no checkpoint since its restart.", "Job j keeps up.",
		}; !slices.Equal(sentences, want) {
			t.Errorf("got %q, want %q", sentences, want)
		}
		return true
	})
}
