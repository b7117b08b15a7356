package dataflow_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// Nine of ten visits are for one page. All subtasks count them, and the subtask of that
// page adds up their counts.
func ExampleSplitHotKeys() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		visits := gen.Records(g, "visits", 100_000, func(i int64) string {
			if i%10 == 0 {
				return "/about"
			}
			return "/"
		})
		byPage := dataflow.Window(dataflow.KeyBy(visits, "by-page", strings.ToLower), window.Global())
		counts := dataflow.Aggregate(byPage, "count", agg.Count[string](), dataflow.SplitHotKeys())
		file.WriteLines(dataflow.Map(counts, "text", func(p dataflow.Pane[string, int64]) string {
			return fmt.Sprint(p.Key, " ", p.Value)
		}), "out", "-")
	})
	// Unordered output:
	// / 90000
	// /about 10000
}

func TestSplitHotKeysRefuses(t *testing.T) {
	f := dataflow.Define("bad", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		by := dataflow.KeyBy(dataflowtest.FromSlice(g, "in", []string{"a"}), "by", strings.ToLower)
		count, split := agg.Count[string](), dataflow.SplitHotKeys()
		noMerge, ordered := count, count
		noMerge.Merge, ordered.Commutative = nil, false

		dataflow.Aggregate(dataflow.Window(by, window.Session(time.Second)), "sessions", count, split)
		dataflow.Aggregate(dataflow.Window(by, window.Tumbling(time.Second).ProcessingTime()), "clock", count, split)
		dataflow.Aggregate(dataflow.Window(by, window.Global()), "no merge", noMerge, split)
		dataflow.Aggregate(dataflow.Window(by, window.Global()), "ordered", ordered, split)
		keys := dataflow.Map(dataflow.Rolling(by, "rolling", count, split), "keys",
			func(e dataflow.Entry[string, int64]) string { return e.Key })
		kept := dataflow.KeepKey(keys, "keep", strings.ToLower)
		dataflow.Aggregate(dataflow.Window(kept, window.Global()), "kept", count, split)
	})

	_, err := f.Build(f.Params())
	for step, reason := range map[string]string{
		"sessions": "the bounds of session 1s windows",
		"clock":    "the bounds of tumbling 1s processing time windows",
		"no merge": `aggregate "count" has no Merge`,
		"ordered":  `aggregate "count" is not Commutative`,
		"rolling":  "the step is not an Aggregate",
		"kept":     "downstream of KeepKey",
	} {
		want := fmt.Sprintf("step %q: hot keys cannot be split: %s", step, reason)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got error %v, want one that says %q", err, want)
		}
	}
}

// BenchmarkSplitHotKeys runs a flow of two subtasks with and without the option. The aggregate counts, or waits 1 ms
// for every 101 records, as if each subtask had a slow CPU of its own.
func BenchmarkSplitHotKeys(b *testing.B) {
	waiting := agg.Count[int64]()
	waiting.Add = func(n, i int64) int64 {
		if i%101 == 0 {
			<-time.After(time.Millisecond)
		}
		return n + 1
	}
	spread := func(i int64) int64 { return i % 10_000 }
	hot := func(i int64) int64 {
		if i%10 > 0 {
			return -1
		}
		return spread(i)
	}

	for _, c := range []struct {
		name    string
		records int64
		key     func(int64) int64
		agg     agg.Aggregate[int64, int64, int64]
	}{
		{"count/no hot key", 10e6, spread, agg.Count[int64]()},
		{"count/hot key", 10e6, hot, agg.Count[int64]()},
		{"wait/hot key", 200e3, hot, waiting},
	} {
		for _, opts := range [][]dataflow.Option{nil, {dataflow.SplitHotKeys()}} {
			b.Run(fmt.Sprintf("%s/split=%v", c.name, opts != nil), func(b *testing.B) {
				for b.Loop() {
					dataflowtest.Run(b, func(g *dataflow.Graph) {
						by := dataflow.KeyBy(gen.Sequence(g, "in", c.records), "by", c.key)
						counts := dataflow.Aggregate(dataflow.Window(by, window.Global()), "count", c.agg, opts...)
						dataflowtest.Collect(counts, "out")
					})
				}
				b.ReportMetric(float64(c.records)*float64(b.N)/b.Elapsed().Seconds(), "records/s")
			})
		}
	}
}
