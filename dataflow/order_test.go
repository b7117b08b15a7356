package dataflow_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/window"
)

type keyedNumbers = dataflow.Keyed[int64, int64]

type passing struct{}

func (passing) Process(c *dataflow.Context[int64, int64], v int64) error { c.Emit(v); return nil }

// TestOrderIsMissed builds flows with an unordered and an ordered source. Only the
// first step that needs the order gets a warning, and only after the unordered
// source.
func TestOrderIsMissed(t *testing.T) {
	itself := func(n int64) int64 { return n }
	count, last := agg.Count[int64](), agg.Last[int64]()
	rolled := func(k keyedNumbers, opts ...dataflow.Option) dataflow.Stream[dataflow.Entry[int64, int64]] {
		return dataflow.Rolling(k, "rolling", last, opts...)
	}
	for name, c := range map[string]struct {
		build func(k keyedNumbers)
		warns string // the step, empty for none
	}{
		"last":   {func(k keyedNumbers) { rolled(k) }, "rolling"},
		"any":    {func(k keyedNumbers) { rolled(k, dataflow.AnyOrder()) }, ""},
		"count":  {func(k keyedNumbers) { dataflow.Rolling(k, "rolling", count) }, ""},
		"fold":   {func(k keyedNumbers) { dataflow.Fold(k, "fold", agg.First[int64]()) }, "fold"},
		"window": {func(k keyedNumbers) { windowOf(k, last) }, "window"},
		"sum":    {func(k keyedNumbers) { windowOf(k, count) }, ""},
		"combine": {func(k keyedNumbers) {
			dataflow.Combine(dataflow.Window(k, window.Global()), "combine", last)
		}, "combine"},
		"process": {func(k keyedNumbers) {
			dataflow.Process(k, "process", func() passing { return passing{} })
		}, "process"},
		"join": {func(k keyedNumbers) {
			dataflow.Match(k, "match", k, func(_, l, r int64) int64 { return l + r })
		}, ""},
		"attach": {func(k keyedNumbers) {
			dataflow.Attach(k, "attach", k, func(_, l, r int64) int64 { return l + r })
		}, "attach"},
		"latest of counts": {func(k keyedNumbers) {
			dataflow.Latest(dataflow.Fold(k, "fold", count).Updates(), "latest",
				func(u dataflow.Update[int64, int64]) int64 { return u.Key }, dataflow.AtEnd())
		}, ""},
		"said once": {func(k keyedNumbers) {
			s := dataflow.Process(k, "process", func() passing { return passing{} })
			dataflow.Latest(s, "latest", itself, dataflow.AtEnd())
		}, "process"},
	} {
		for splits, warns := range map[int]string{1: "", 4: c.warns} {
			p := compiled(t, 1, func(g *dataflow.Graph) {
				in := dataflow.Map(gen.Sequence(g, "numbers", 100, gen.Splits[int64](splits),
					dataflow.EventTime(func(n int64) time.Time { return time.Unix(n+1, 0) }, 0)), "same", itself)
				c.build(dataflow.KeyBy(in, "key", itself))
			})
			checkMissed(t, name, p, warns, `source "numbers"`)
		}
	}
}

func windowOf[A, R any](k keyedNumbers, a agg.Aggregate[int64, A, R]) {
	dataflow.Aggregate(dataflow.Window(k, window.Tumbling(time.Hour)), "window", a)
}

func compiled(t *testing.T, parallelism int, build func(g *dataflow.Graph)) *plan.Plan {
	t.Helper()
	f := dataflow.Define("f", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
	g, err := f.Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	p, err := plan.Compile(g, plan.Config{Parallelism: parallelism})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func checkMissed(t *testing.T, name string, p *plan.Plan, step, why string) {
	t.Helper()
	var got []string
	for _, w := range p.Warnings {
		if strings.Contains(w.Text, "order") {
			got = append(got, w.Step)
			if !strings.Contains(w.Text, why) || w.At.Line == 0 {
				t.Errorf("%s: the warning does not say %s: %v", name, why, w)
			}
		}
	}
	if strings.Join(got, " ") != step {
		t.Errorf("%s: warned of %q, want %q", name, got, step)
	}
}

// TestOrderIsDealtAway changes the parallelism, or rebalances, between an ordered
// source and a step that depends on the order.
func TestOrderIsDealtAway(t *testing.T) {
	itself := func(n int64) int64 { return n }
	for name, c := range map[string]struct {
		parallelism, mapped int
		rebalance           bool
		warns, by           string
	}{
		"same": {2, 0, false, "", ""}, "fewer": {2, 1, false, "last", "map"},
		"more": {1, 2, false, "last", "in"}, "rebalanced": {2, 0, true, "last", "in"},
		"rebalanced to one": {1, 0, true, "", ""},
	} {
		p := compiled(t, c.parallelism, func(g *dataflow.Graph) {
			in := dataflowtest.FromSlice(g, "in", []int64{1})
			if c.rebalance {
				in = dataflow.Rebalance(in)
			}
			mapped := dataflow.Map(in, "map", itself, dataflow.Parallelism(c.mapped))
			dataflow.Rolling(dataflow.KeyBy(mapped, "key", itself), "last", agg.Last[int64]())
		})
		checkMissed(t, name, p, c.warns, fmt.Sprintf("step %q distributes its records round-robin", c.by))
	}
}
