//go:build system

package order

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/pattern"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func build(f func(g *dataflow.Graph)) (*plan.Graph, error) {
	flow := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { f(g) })
	return flow.Build(flow.Params())
}

// run runs a flow to its end, or until during, if that is not nil, has stopped it.
func run(t *testing.T, cfg actors.Config, f func(*dataflow.Graph), during func(j *actors.Job, stop func())) (
	counters map[string]int64, err error,
) {
	t.Helper()
	g, err := build(f)
	if err != nil {
		t.Fatal(err)
	}
	j, err := actors.New(g, cfg)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	done := make(chan error)
	go func() { done <- j.Run(ctx) }()
	if during != nil {
		during(j, stop)
	}
	err = <-done

	counters = map[string]int64{}
	for key, n := range j.Stats().Counters {
		counters[key.Step+" "+key.Name] += n
	}
	return counters, errors.Join(err, j.Close())
}

func runInBubble(t *testing.T, parallelism int, f func(*dataflow.Graph)) (counters map[string]int64) {
	t.Helper()
	virtual.Test(t, func(t *testing.T) {
		var err error
		if counters, err = run(t, actors.Config{Parallelism: parallelism}, f, nil); err != nil {
			t.Fatal(err)
		}
	})
	return counters
}

// A pacedSource pauses before each batch.
type pacedSource struct {
	dataflow.Source[event]
	pause time.Duration
}

func (s pacedSource) Open(ctx context.Context, split operator.Split, offset []byte) (dataflow.Reader[event], error) {
	r, err := s.Source.Open(ctx, split, offset)
	return pacedReader{r, s.pause}, err
}

type pacedReader struct {
	dataflow.Reader[event]
	pause time.Duration
}

func (r pacedReader) Read(ctx context.Context, in *operator.Intake[event]) error {
	select {
	case <-time.After(r.pause):
		return r.Reader.Read(ctx, in)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// paced reads events with a pause before each batch. It fails once at an index, unless that is -1.
func paced(g *dataflow.Graph, name string, events []event, pause time.Duration, failAt int) dataflow.Stream[event] {
	source := dataflowtest.SliceSource(events)
	if err := dataflowtest.FailAt[event](failAt)(&dataflow.Reading[event]{Source: source}); err != nil {
		g.Fail(name, err)
	}
	return dataflow.Read(g, name, pacedSource{source, pause}, dataflow.EventTime(timeOf, disorder*sec))
}

func TestAsOfPreloaded(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 46))
	records, updates := randomEvents(r, 1500, 40), randomEvents(r, 3000, 50)
	for i := range updates {
		updates[i].At = 0
	}
	var withTimes, withoutTimes *dataflowtest.Collected[string]
	var counts *dataflowtest.Collected[dataflow.Pane[int, int64]]
	counters := runInBubble(t, 2, func(g *dataflow.Graph) {
		rows := dataflow.Read(g, "updates", pacedSource{dataflowtest.SliceSource(updates), sec},
			dataflow.Preload[event]())
		table := dataflow.Upsert(byKey(rows, "u"), "rows", rowOf)
		out := dataflow.AsOf(byKey(timed(g, "timed", records), "t"), "join", table, joined)
		withTimes = dataflowtest.Collect(out, "out")
		one := dataflow.KeyBy(out, "one", func(string) int { return 0 })
		all := dataflow.Window(one, window.Tumbling(24*time.Hour))
		counts = dataflowtest.Collect(dataflow.Aggregate(all, "count", agg.Count[string]()), "counts")

		untimed := byKey(dataflowtest.FromSlice(g, "untimed", records), "n")
		withoutTimes = dataflowtest.Collect(dataflow.AsOf(untimed, "join-untimed", table, joined), "out-untimed")
	})
	want := wantAsOf(records, updates)
	wantSame(t, "with event times", withTimes.Values(), want)
	wantSame(t, "without event times", withoutTimes.Values(), want)
	if got := counts.Values(); len(got) != 1 || got[0].Value != int64(len(want)) || counters["join late"] != 0 {
		t.Errorf("the window behind the join has %v, want %d; counters %v", got, len(want), counters)
	}
}

func TestCounters(t *testing.T) {
	events := make([]event, 2000)
	for i := range events {
		events[i] = event{ID: i, Key: "k", At: 100 + i}
	}
	events[1900].At = 0
	counters := runInBubble(t, 1, func(g *dataflow.Graph) {
		k := byKey(paced(g, "in", events, sec, -1), "key")
		dataflowtest.Collect(dataflow.Sort(k, "sort"), "sorted")
		dataflowtest.Collect(dataflow.Dedupe(k, "dedupe", time.Hour), "firsts")
	})
	if counters["sort late"] != 1 || counters["dedupe duplicates"] != 1999 {
		t.Errorf("counters %v, want 1 late record and 1999 duplicates", counters)
	}
}

// TestChangesBetweenRuns stops a flow while records wait, and resumes another version of it.
func TestChangesBetweenRuns(t *testing.T) {
	events := randomEvents(rand.New(rand.NewPCG(2, 46)), 2000, 200)
	dedupe := func(opts ...dataflow.Option) func(keyed) {
		return func(k keyed) { dataflow.Dedupe(k, "step", sec, opts...) }
	}
	over := func(f dataflow.Frame) func(keyed) {
		return func(k keyed) {
			dataflow.Over(k, "step", f, ids, second)
		}
	}
	find := func(n int, within time.Duration) func(keyed) {
		return func(k keyed) {
			pattern.Find(k, "step", pattern.Begin("a", func(event) bool { return true }).Times(n, n), within)
		}
	}
	for name, c := range map[string]struct {
		before, after func(keyed)
		refusal       string
	}{
		"InOrder added":   {dedupe(), dedupe(dataflow.InOrder()), ""},
		"InOrder removed": {dedupe(dataflow.InOrder()), dedupe(), "held/0"},
		"another frame":   {over(dataflow.LastRows(3)), over(dataflow.LastRows(4)), "last 3 rows"},
		"another pattern": {find(30, time.Hour), find(40, time.Hour), "{30,30}"},
		"another limit":   {find(30, time.Hour), find(30, sec), ""},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				cfg := actors.Config{Dir: t.TempDir(), Parallelism: 1, CheckpointInterval: time.Hour}
				flow := func(f func(keyed)) func(*dataflow.Graph) {
					return func(g *dataflow.Graph) { f(byKey(paced(g, "in", events, sec, -1), "key")) }
				}
				if _, err := run(t, cfg, flow(c.before), func(_ *actors.Job, stop func()) {
					<-time.After(3500 * time.Millisecond)
					stop()
				}); err != nil {
					t.Fatal(err)
				}
				_, err := run(t, cfg, flow(c.after), nil)
				if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
					t.Errorf("got %v, want %q", err, c.refusal)
				}
			})
		})
	}
}
