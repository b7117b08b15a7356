package steps_test

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/pattern"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/window"
)

var update = flag.Bool("update", false, "rewrite the files of TestNamesStay")

// TestNamesStay compares the fingerprint of a flow and the descriptions of its state with those of an earlier build.
// They contain names of types and packages. If one changes, two builds no longer agree on the flow, or on the state
// that a move hands over.
func TestNamesStay(t *testing.T) {
	compareNames(t, defineSteps, "testdata/names.txt")
	compareNames(t, defineProcessors, "testdata/processors.txt")
}

func compareNames(t *testing.T, define func(*dataflow.Graph, struct{}), file string) {
	f := dataflow.Define("names", dataflow.ExactlyOnce, define)
	g, err := f.Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	fmt.Fprintln(&got, g.Fingerprint())
	for _, s := range g.Steps {
		if s.New == nil {
			continue
		}
		b := state.NewBackend(state.Config{})
		if op, ok := s.New().(operator.Stateful); ok {
			if err := op.OpenState(b); err != nil {
				t.Fatal(err)
			}
		}
		for _, schema := range b.Schemas() {
			fmt.Fprintf(&got, "%s: %q\n", s.Name, schema)
		}
	}
	if *update {
		if err := os.WriteFile(file, []byte(got.String()), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(file); err != nil || got.String() != string(want) {
		t.Errorf("got\n%s\nwant, as in %s,\n%s%v", &got, file, want, err)
	}
}

// defineSteps adds the steps whose batches or entries have types of the engine.
func defineSteps(g *dataflow.Graph, _ struct{}) {
	same, count := func(n int64) int64 { return n }, agg.Count[int64]()
	in := gen.Sequence(g, "in", 1, dataflow.EventTime(func(n int64) time.Time { return time.Unix(n, 0) }, 0))
	keyed := dataflow.KeyBy(in, "by", same)
	dataflow.TryMap(in, "try", func(n int64) (int64, error) { return n, nil })
	dataflow.Rolling(keyed, "rolling", count)
	dataflow.Latest(in, "latest", same, dataflow.AtEnd())

	rows := dataflow.Fold(keyed, "fold", count)
	groups := dataflow.Regroup(rows, "regroup", func(_, n int64) int64 { return n }, count)
	dataflow.JoinTables(rows, "tables", groups, func(k int64, _, _ *int64) (int64, bool) { return k, true })

	hourly := window.Tumbling(time.Hour).WithOffset(-time.Minute).AllowLateness(time.Second)
	dataflow.Aggregate(dataflow.Window(keyed, hourly), "hot", count, dataflow.SplitHotKeys())
	dataflow.Aggregate(dataflow.Window(keyed, window.Session(time.Hour).ProcessingTime()), "clock", count)
	for i, spec := range []window.Spec{
		hourly, window.Sliding(time.Hour, time.Minute), window.Session(time.Hour), window.Global(),
	} {
		left, right := dataflow.Window(keyed, spec), dataflow.Window(keyed, spec)
		dataflow.Aggregate(left, fmt.Sprint("aggregate-", i), count)
		dataflow.Join(left, fmt.Sprint("join-", i), right, func(k, _, _ int64) int64 { return k })
	}
}

// defineProcessors adds the steps that run as processors, with the options that add tables.
func defineProcessors(g *dataflow.Graph, _ struct{}) {
	same, count := func(n int64) int64 { return n }, agg.Count[int64]()
	first, group := func(k, _, _ int64) int64 { return k }, func(_, n int64) int64 { return n }
	in := gen.Sequence(g, "in", 1, dataflow.EventTime(func(n int64) time.Time { return time.Unix(n, 0) }, 0))
	keyed := dataflow.KeyBy(in, "by", same)
	inOrder, expire, ttl := dataflow.InOrder(), dataflow.Expire(time.Hour), dataflow.TTL(time.Hour)

	dataflow.Process(keyed, "process", func() *allState {
		return &allState{
			dataflow.NewValue[int64]("value", dataflow.ProcessingTTL(time.Hour)), dataflow.NewList[int64]("list", ttl),
			dataflow.NewMapState[string, int64]("map", ttl), dataflow.NewDistinct[int64]("distinct"),
		}
	}, inOrder)
	dataflow.Dedupe(keyed, "dedupe", time.Hour)
	dataflow.Top(keyed, "top", 2, cmp.Compare)
	dataflow.Improving(keyed, "improving", same, cmp.Compare)
	dataflow.Match(keyed, "match", keyed, first, ttl)
	dataflow.Attach(keyed, "attach", keyed, first, ttl)
	dataflow.Over(keyed, "over", dataflow.LastRows(20), agg.List[int64](), func(v int64, _ []int64) int64 { return v })
	pattern.Find(keyed, "find", pattern.Begin("any", func(int64) bool { return true }), time.Hour)
	early := dataflow.AggregateEarly(dataflow.Window(keyed, window.Global()), "early", count, dataflow.AtBarrier())
	dataflow.WindowTable(early, "windows", time.Hour)

	for i, opts := range [][]dataflow.Option{nil, {inOrder}, {expire}} {
		dataflow.Rolling(keyed, fmt.Sprint("rolling-", i), count, opts...)
		dataflow.Fold(keyed, fmt.Sprint("fold-", i), count, opts...)
		dataflow.Upsert(keyed, fmt.Sprint("upsert-", i), func(n int64) (int64, bool) { return n, true }, opts...)
	}
	rows := dataflow.Fold(keyed, "rows", count, inOrder)
	dataflow.AsOf(keyed, "as-of", rows, func(v, _ int64, found bool) (int64, bool) { return v, found })
	dataflow.Regroup(rows, "regroup", group, count, inOrder)
	dataflow.Regroup(rows, "stored-rows", group, agg.Max(same), inOrder)
	dataflow.Rank(rows, "rank", group, 2, cmp.Compare)
	dataflow.JoinBy(rows, "join-by", rows, same, func(k, _ int64, _ *int64) (int64, bool) { return k, true })
}

// allState is a processor with each kind of handle and timer.
type allState struct {
	value    dataflow.Value[int64]
	list     dataflow.List[int64]
	entries  dataflow.MapState[string, int64]
	distinct dataflow.Distinct[int64]
}

func (*allState) Process(*dataflow.Context[int64, int64], int64) error               { return nil }
func (*allState) OnTimer(*dataflow.Context[int64, int64], time.Time) error           { return nil }
func (*allState) OnProcessingTimer(*dataflow.Context[int64, int64], time.Time) error { return nil }
