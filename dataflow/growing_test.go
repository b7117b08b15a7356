package dataflow_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/pattern"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// The tests of this file have accumulators that grow with their records, in long frames and windows.

func longWord(second int) string { return fmt.Sprintf("%060d", second) }

func joined(words []string) string { return strings.ReplaceAll(strings.Join(words, " "), "000", "") }

func oneKey(s dataflow.Stream[string]) dataflow.Keyed[int, string] {
	return dataflow.KeyBy(s, "key", func(string) int { return 0 })
}

func TestOverLongFrames(t *testing.T) {
	long.Gate(t)
	const frame = 22
	script, all := dataflowtest.NewScript[string](), []string{}
	var lists []string
	var counts []int64
	for i := range 50 {
		all = append(all, longWord(i))
		script.Watermark(time.Duration(i)*time.Second).At(time.Duration(i)*time.Second, all[i])
		lists, counts = append(lists, joined(all[max(0, i+1-frame):])), append(counts, int64(min(i+1, frame)))
	}
	dataflowtest.Operator(t, script, func(s dataflow.Stream[string]) {
		k := oneKey(s)
		dataflowtest.Expect(dataflow.Over(k, "list", dataflow.LastRows(frame), agg.List[string](),
			func(_ string, words []string) string { return joined(words) }), "lists", lists...)
		dataflowtest.Expect(dataflow.Over(k, "count", dataflow.LastTime((frame-1)*time.Second), agg.Count[string](),
			func(_ string, n int64) int64 { return n }), "counts", counts...)
	})
}

// TestSlidingOverManyPanes has a record in each second, and some that are late for their first windows.
func TestSlidingOverManyPanes(t *testing.T) {
	long.Gate(t)
	const size, records = 40, 90
	script, panes := dataflowtest.NewScript[string](), make([][]string, records+size)
	var lists, sets []string
	add := func(second int, word string) {
		script.At(time.Duration(second)*time.Second, word)
		panes[second] = append(panes[second], word)
	}
	for now := range records + size - 1 {
		if now < records {
			add(now, longWord(now))
			script.Watermark(time.Duration(now+1) * time.Second)
		}
		words := slices.Concat(panes[max(0, now+1-size) : now+1]...)
		lists, sets = append(lists, joined(words)), append(sets, joined(slices.Sorted(slices.Values(words))))
		if now%13 == 0 && size < now && now < records {
			add(now-30+now/13, longWord(1000+now))
		}
	}
	dataflowtest.Operator(t, script, func(s dataflow.Stream[string]) {
		w := dataflow.Window(oneKey(s), window.Sliding(size*time.Second, time.Second))
		text := func(p dataflow.Pane[int, []string]) string { return joined(p.Value) }
		list := agg.List[string]()
		dataflowtest.Expect(dataflow.Map(dataflow.Aggregate(w, "list", list), "l", text), "lists", lists...)
		values := agg.DistinctValues(func(word string) string { return word })
		dataflowtest.Expect(dataflow.Map(dataflow.Aggregate(w, "set", values), "s", text), "sets", sets...)
	})
}

// TestGrowingAccumulatorsAreNotSquared compares the memory for two lengths of frames and windows.
func TestGrowingAccumulatorsAreNotSquared(t *testing.T) {
	list := agg.List[int64]()
	for name, stage := range map[string]func(k numbers, n int){
		"over": func(k numbers, n int) {
			dataflow.Over(k, "step", dataflow.LastRows(n), list, func(int64, []int64) int { return 0 })
		},
		"sliding": func(k numbers, n int) {
			w := dataflow.Window(k, window.Sliding(time.Duration(n)*time.Second, time.Second))
			dataflow.Aggregate(w, "step", list)
		},
	} {
		memory := func(n int) (most int64) {
			b := state.NewBackend(state.Config{Groups: 1, Owned: []int{0}})
			f := feedOn(t, b, func(l, _ numbers) { stage(l, n) })
			for i := range 2*n + 5 {
				in, at := f.pool.Get(), operator.Timestamp(time.Duration(i)*time.Second)
				for range 5 {
					in.Keys, in.Hashes = append(in.Keys, 0), append(in.Hashes, f.hash(0))
					in.Values, in.Times = append(in.Values, 1<<60), append(in.Times, at)
				}
				if err := f.op.Process(0, in, nothing{}); err != nil {
					t.Fatal(err)
				}
				f.watermark(at + operator.Timestamp(time.Second))
				if i%16 == 0 {
					b.Measure()
					most = max(most, b.Memory()+b.Derived())
				}
			}
			return most
		}
		if short, long := memory(100), memory(900); long > 36*short {
			t.Errorf("%s: %d bytes for a length of 100, and %d for 900", name, short, long)
		}
	}
}

// TestNewLayoutsAreNamed checks the property for which release f0b52644 refuses state that it would misread. Other
// state must lack it, so that a way back stays open.
func TestNewLayoutsAreNamed(t *testing.T) {
	over := func(rows int) func(l, _ numbers) {
		return func(l, _ numbers) {
			dataflow.Over(l, "step", dataflow.LastRows(rows), agg.List[int64](), func(int64, []int64) int { return 0 })
		}
	}
	find := func(most int) func(l, _ numbers) {
		return func(l, _ numbers) {
			pattern.Find(l, "step", pattern.Begin("a", always).Times(1, most).Then("b", always), time.Hour)
		}
	}
	count := func(l, _ numbers) { dataflow.Over(l, "step", dataflow.LastRows(99), agg.Count[int64](), tenth) }
	for i, c := range []struct {
		stage func(l, r numbers)
		want  bool
	}{{over(17), true}, {over(16), false}, {count, false}, {find(9), true}, {find(8), false}} {
		b := state.NewBackend(state.Config{Groups: 1, Owned: []int{0}})
		feedOn(t, b, c.stage)
		hasLayout := func(s state.Schema) bool { return strings.Contains(s.Meaning, "layout") }
		if got := slices.ContainsFunc(b.Schemas(), hasLayout); got != c.want {
			t.Errorf("case %d: the state names a layout = %v, want %v", i, got, c.want)
		}
	}
}
