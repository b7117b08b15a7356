//go:build system

package sources

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// countWindows counts the events of each key in windows of two seconds.
func countWindows(s dataflow.Stream[event], name string) dataflow.Stream[string] {
	w := dataflow.Window(byKey(s, name+"-key"), window.Tumbling(2*time.Second))
	return dataflow.Map(dataflow.Aggregate(w, name, agg.Count[event]()), name+"-line",
		func(p window.Pane[string, int64]) string { return fmt.Sprint(p.Key, " ", p.Start.Unix(), p.Value) })
}

// windowCounts is the loop that countWindows must equal.
func windowCounts(all []event) (want []string) {
	counts := map[event]int{}
	for _, e := range all {
		counts[event{Key: e.Key, At: e.At / 2 * 2}]++
	}
	for w, n := range counts {
		want = append(want, fmt.Sprint(w.Key, " ", w.At, n))
	}
	return want
}

func TestMaxBehindGivesOneOutput(t *testing.T) {
	const splits, limit = 7, 3
	random := rand.New(rand.NewPCG(1, 1))
	all := events(random, 3000, 20, 6)
	for range 60 {
		all[random.IntN(len(all))].At -= random.IntN(100)
	}
	var punctual []event
	var behind []string
	latest := slices.Repeat([]int{math.MinInt + limit}, splits)
	for i, e := range all {
		if at := &latest[i%splits]; e.At < *at-limit {
			behind = append(behind, fmt.Sprint(e))
		} else {
			punctual, *at = append(punctual, e), max(*at, e.At)
		}
	}

	eachDisturbance(t, long.Cases(4, 8, 200), func(t *testing.T, d disturbance) {
		counts, late, lateCounts := newLines(), newLines(), newLines()
		steps := d.runThrough(t, func(g *dataflow.Graph) {
			var aside dataflow.Stream[event]
			in := paced(g, "in", all, pace{splits, time.Second},
				dataflow.EventTime(timeOf, limit*time.Second), dataflow.MaxBehind(limit*time.Second, &aside))
			write(countWindows(in, "count"), "counts", counts)
			write(aside, "late", late)
			write(countWindows(aside, "late-count"), "late-counts", lateCounts)
		})
		counts.want(t, windowCounts(punctual))
		late.want(t, behind)
		if !slices.Equal(steps, []string{"in"}) {
			t.Errorf("the steps %v have counted late records, want only the source", steps)
		}
	})
}

func TestMaxBehindCountsWithoutStream(t *testing.T) {
	out := newLines()
	r := start(t, actors.Config{}, func(g *dataflow.Graph) {
		in := dataflowtest.FromSlice(g, "in", []event{{At: 10}, {At: 8}, {At: 7}, {At: 12}, {At: 9}, {At: 10}},
			dataflow.EventTime(timeOf, 0), dataflow.MaxBehind[event](2*time.Second, nil))
		write(dataflow.Map(in, "at", func(e event) int { return e.At }), "out", out)
	})
	for key, n := range r.wait() {
		out.want(t, []string{"10", "8", "12", "10"})
		if key.Step == "in" && key.Name == "late" && n == 2 {
			return
		}
	}
	t.Error("the source has not counted two late records")
}

func text(e event) string { return fmt.Sprint(e.ID, " ", e.Key, " ", e.At) }

func parse(line string) (e event, err error) {
	_, err = fmt.Sscan(line, &e.ID, &e.Key, &e.At)
	return e, err
}

// The splits are 100 s apart, so one watermark for a task's records would make most of them late.
func TestRetimeKeepsWatermarksBySplit(t *testing.T) {
	eachDisturbance(t, long.Cases(4, 4, 100), func(t *testing.T, d disturbance) {
		splits := []int{40, 7}[d.seed/2%2] // a task has 32 readers
		all := events(rand.New(rand.NewPCG(d.seed, 1)), 2000, 20, 3)
		var texts []string
		for i := range all {
			all[i].At += i % splits % 3 * 100
			texts = append(texts, text(all[i]))
		}
		counts := newLines()
		late := d.runThrough(t, func(g *dataflow.Graph) {
			parsed, _ := dataflow.TryMap(paced(g, "in", texts, pace{splits, time.Second}), "parse", parse)
			write(countWindows(dataflow.Retime(parsed, "time", timeOf, 3*time.Second), "count"), "counts", counts)
		})
		counts.want(t, windowCounts(all))
		if len(late) > 0 {
			t.Errorf("late records at %v", late)
		}
	})
}

func TestRetimeClosesWindowsWhileInputGoesOn(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		counts := newLines()
		r := start(t, actors.Config{Parallelism: 2, CheckpointInterval: time.Second}, func(g *dataflow.Graph) {
			numbers := gen.Sequence(g, "in", -1, gen.Rate[int64](100), gen.Splits[int64](3),
				dataflow.ReadParallelism[int64](1))
			in := dataflow.Map(numbers, "parse", func(i int64) event { return event{Key: "k", At: 1000 + int(i)} })
			write(countWindows(dataflow.Retime(in, "time", timeOf, 0), "count"), "counts", counts)
		})
		r.endsWithin(2500 * time.Millisecond)
		r.kill()
		if n := len(counts.Values()); n < 50 {
			t.Errorf("%d windows have closed", n)
		}
	})
}

func TestRetimeDelaysTheWatermark(t *testing.T) {
	sent := func(e event) time.Time { return time.Unix(int64(1000+e.ID/4), 0) }
	eachDisturbance(t, long.Cases(4, 4, 100), func(t *testing.T, d disturbance) {
		all, counts := events(rand.New(rand.NewPCG(d.seed, 1)), 2000, 20, 30), newLines()
		late := d.runThrough(t, func(g *dataflow.Graph) {
			in := dataflow.Rebalance(paced(g, "in", all, pace{6, time.Second}, dataflow.EventTime(sent, 0)))
			write(countWindows(dataflow.Retime(in, "time", timeOf, 30*time.Second), "count"), "counts", counts)
		})
		counts.want(t, windowCounts(all))
		if len(late) > 0 {
			t.Errorf("late records at %v", late)
		}
	})

	script := dataflowtest.NewScript[event]().At(20*time.Second, event{Key: "a", At: 11}).Watermark(21*time.Second).
		At(21*time.Second, event{Key: "a", At: 11}).Watermark(22*time.Second).
		At(22*time.Second, event{Key: "a", At: 11}) // more than the disorder before its old time
	dataflowtest.Operator(t, script, func(s dataflow.Stream[event]) {
		dataflowtest.Expect(countWindows(dataflow.Retime(s, "time", timeOf, 10*time.Second), "count"), "out", "a 10 2")
	})
}

func TestRetimeFailsAtRecordWithoutTime(t *testing.T) {
	r := start(t, actors.Config{}, func(g *dataflow.Graph) {
		in := dataflowtest.FromSlice(g, "in", []int{7})
		write(dataflow.Retime(in, "time", func(int) time.Time { return time.Time{} }, 0), "out", newLines())
	})
	<-r.done
	if err := r.Close(); err != nil || r.err == nil || !strings.Contains(r.err.Error(), "record 7: the event time") {
		t.Errorf("got the errors %v and %v", r.err, err)
	}
}

func TestMistakesWithTime(t *testing.T) {
	read := func(g *dataflow.Graph, opts ...dataflow.ReadOption[event]) dataflow.Stream[event] {
		return dataflowtest.FromSlice(g, "in", []event{}, opts...)
	}
	for text, f := range map[string]func(g *dataflow.Graph){
		"MaxBehind: -1s": func(g *dataflow.Graph) {
			read(g, dataflow.MaxBehind[event](-time.Second, nil))
		},
		"MaxBehind: the source's records": func(g *dataflow.Graph) {
			read(g, dataflow.MaxBehind[event](0, nil))
		},
		"out of order by up to -1s": func(g *dataflow.Graph) {
			dataflow.Retime(read(g), "t", timeOf, -time.Second)
		},
		`at step "t" they lose`: func(g *dataflow.Graph) {
			dataflow.Retime(dataflow.Rebalance(read(g)), "t", timeOf, 0)
		},
		`step "t" has the parallelism 3`: func(g *dataflow.Graph) {
			dataflow.Retime(read(g), "t", timeOf, 0, dataflow.Parallelism(3))
		},
		`at step "both" they lose`: func(g *dataflow.Graph) {
			in := read(g)
			dataflow.Retime(dataflow.Union(in, "both", in), "t", timeOf, 0)
		},
		`step "t" sets the event times`: func(g *dataflow.Graph) {
			in := read(g)
			dataflow.Retime(in, "t", timeOf, 0)
			dataflow.Retime(in, "u", timeOf, 0)
		},
		"needs event times": func(g *dataflow.Graph) {
			in := read(g)
			dataflow.Retime(in, "t", timeOf, 0)
			countWindows(in, "count")
		},
	} {
		wantRefused(t, text, f)
	}
}

// The splits advance at different speeds. The task of a Union follows those of one task of each
// source, which may get a split that is behind them in a move.
func TestNoRecordIsLateBehindUnionInMoves(t *testing.T) {
	for seed := range uint64(long.Cases(2, 6, 200)) {
		virtual.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 1))
			a, b, counts := events(random, 900, 20, 0), events(random, 900, 20, 0), newLines()
			for i := range a {
				a[i].At, b[i].At = i/24*(6-i%6), i/24*(6-i%6)
			}
			late := disturbance{seed: seed, moves: true}.runThrough(t, func(g *dataflow.Graph) {
				timed := dataflow.EventTime(timeOf, 0)
				both := dataflow.Union(paced(g, "a", a, pace{6, 2 * time.Second}, timed), "both",
					paced(g, "b", b, pace{6, time.Duration(1+seed%4) * time.Second / 2}, timed))
				write(countWindows(both, "count"), "counts", counts)
			})
			counts.want(t, windowCounts(slices.Concat(a, b)))
			if len(late) > 0 {
				t.Errorf("seed %d: late records at %v", seed, late)
			}
		})
	}
}
