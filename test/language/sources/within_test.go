//go:build system

package sources

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// bounds are those of a join, in seconds.
type bounds struct{ from, to int }

var someBounds = []bounds{{-3, 5}, {2, 6}, {-7, -1}, {0, 0}}

// fits is a further condition of the join.
func fits(l, r event) bool { return (l.ID+r.ID)%3 > 0 }

// join makes a full outer join, whose results are the IDs of the records. A missing one is -1.
func (b bounds) join(left, right dataflow.Stream[event]) dataflow.Stream[string] {
	return dataflow.Within(byKey(left, "left-key"), "join", byKey(right, "right-key"),
		time.Duration(b.from)*time.Second, time.Duration(b.to)*time.Second,
		func(key string, l, r *event) (string, bool) {
			switch {
			case l == nil:
				return fmt.Sprint(key, " ", -1, r.ID), true
			case r == nil:
				return fmt.Sprint(key, " ", l.ID, -1), true
			}
			line, ok := fmt.Sprint(key, " ", l.ID, r.ID), fits(*l, *r)
			l.ID, r.ID = -2, -2 // they are copies
			return line, ok
		})
}

// loop returns the results of join and their event times, from a comparison of all records.
func (b bounds) loop(left, right []event) (want []string, times []time.Duration) {
	add := func(key string, l, r, at int) {
		want, times = append(want, fmt.Sprint(key, " ", l, r)), append(times, time.Duration(at)*time.Second)
	}
	pairedRight := map[int]bool{}
	for _, l := range left {
		isPaired := false
		for _, r := range right {
			if d := r.At - l.At; b.from <= d && d <= b.to && l.Key == r.Key && fits(l, r) {
				isPaired, pairedRight[r.ID] = true, true
				add(l.Key, l.ID, r.ID, max(l.At, r.At))
			}
		}
		if !isPaired {
			add(l.Key, l.ID, -1, l.At+max(0, b.to))
		}
	}
	for _, r := range right {
		if !pairedRight[r.ID] {
			add(r.Key, -1, r.ID, r.At+max(0, -b.from))
		}
	}
	return want, times
}

func TestWithinEqualsLoop(t *testing.T) {
	for seed := range long.Cases(2, 2, 100) {
		b, random := someBounds[seed%4], rand.New(rand.NewPCG(uint64(seed), 1))
		script, watermark := dataflowtest.NewScript2[event, event]().EitherAhead(), 0
		var punctual [2][]event
		for i, e := range events(random, 70, 3, 5) {
			side := random.IntN(2)
			[]func(time.Duration, ...event) *dataflowtest.Script2[event, event]{script.Left, script.Right}[side](
				time.Duration(e.At)*time.Second, e)
			if e.At >= watermark {
				punctual[side] = append(punctual[side], e)
			}
			if random.IntN(5) == 0 {
				watermark = 1000 + i/4 - 4
				script.Watermark(time.Duration(watermark) * time.Second)
			}
		}
		want, times := b.loop(punctual[0], punctual[1])
		t.Run(fmt.Sprint(b), func(t *testing.T) {
			dataflowtest.Operator2(t, script, func(left, right dataflow.Stream[event]) {
				dataflowtest.Expect(b.join(left, right), "out", want...).At(times...).InAnyOrder()
			})
		})
	}
}

// A record whose partners are all before the watermark is on time itself, and finds them. A record
// that is late pairs with nothing, although a partner is still there.
func TestWithinAtTheWatermark(t *testing.T) {
	const s = time.Second
	script := dataflowtest.NewScript2[event, event]().Left(10*s, event{1, "k", 10}).Watermark(20*s).
		Right(19*s, event{3, "k", 19}).Right(20*s, event{4, "k", 20}, event{5, "other", 20})
	dataflowtest.Operator2(t, script, func(left, right dataflow.Stream[event]) {
		dataflowtest.Expect(bounds{5, 10}.join(left, right), "out", "k 1 4", "other -1 5").At(20*s, 20*s).InAnyOrder()
	})
}

func TestWithinResultsKeepTheirRecords(t *testing.T) {
	type pair struct{ L, R *[]int }
	script := dataflowtest.NewScript2[[]int, []int]().Left(0, []int{1}, []int{2}).Right(time.Hour, []int{3})
	dataflowtest.Operator2(t, script, func(left, right dataflow.Stream[[]int]) {
		nan := func([]int) float64 { return math.NaN() }
		out := dataflow.Within(dataflow.KeyBy(left, "l", nan), "join", dataflow.KeyBy(right, "r", nan),
			math.MinInt64, math.MaxInt64, func(_ float64, l, r *[]int) (pair, bool) { return pair{l, r}, true })
		dataflowtest.Expect(out, "out", pair{&[]int{1}, &[]int{3}}, pair{&[]int{2}, &[]int{3}})
	})
}

func TestWithinCountsLateRecordsAndForgetsKeys(t *testing.T) {
	eachDisturbance(t, 1, func(t *testing.T, _ disturbance) {
		all := events(rand.New(rand.NewPCG(1, 1)), 4000, 1<<30, 0)
		all[3000].At = 0
		r := start(t, actors.Config{CheckpointInterval: 100 * time.Millisecond}, func(g *dataflow.Graph) {
			in := paced(g, "in", all, pace{1, time.Second}, dataflow.EventTime(timeOf, 0))
			write(bounds{0, 1}.join(in, in), "out", newLines())
		})
		r.endsWithin(900 * time.Millisecond)
		if entries := r.LocalTotal().Entries; entries == 0 || entries > 400 {
			t.Errorf("the state has %d entries", entries)
		}
		var late int64
		for key, n := range r.wait() {
			if key.Step == "join" && key.Name == "late" {
				late += n
			}
		}
		if late != 2 {
			t.Errorf("counted %d late records, want one for each side", late)
		}
	})
}

func TestMistakesWithWithin(t *testing.T) {
	timed := dataflow.EventTime(timeOf, 0)
	wantRefused(t, "not in order", func(g *dataflow.Graph) {
		in := dataflowtest.FromSlice(g, "in", nil, timed)
		bounds{1, 0}.join(in, in)
	})
	wantRefused(t, `the records of source "table"`, func(g *dataflow.Graph) {
		bounds{}.join(dataflowtest.FromSlice(g, "in", nil, timed),
			dataflowtest.FromSlice(g, "table", nil, dataflow.Preload[event]()))
	})
	wantRefused(t, "right record", func(g *dataflow.Graph) {
		in := dataflowtest.FromSlice(g, "in", nil, timed)
		calls := dataflow.Map(in, "calls", func(event) func() { return nil })
		dataflow.Within(byKey(in, "l"), "join", dataflow.KeyBy(calls, "r", func(func()) string { return "" }), 0, 0,
			func(string, *event, *func()) (int, bool) { return 0, false })
	})
}

// Other engines have emitted records alone that had a partner: when that had left the state first
// (SPARK-26154), or when the bounds were not symmetric (KAFKA-15417).
func TestWithinEmitsNoPairedRecordAlone(t *testing.T) {
	const s = time.Second
	for b, rightAt := range map[bounds]int{{0, 5}: 10, {-5, 0}: 5, {0, 100}: 110} {
		script := dataflowtest.NewScript2[event, event]().Right(time.Duration(rightAt)*s, event{1, "k", rightAt}).
			Watermark(10*s).Left(10*s, event{1, "k", 10}).Watermark(11 * s).Watermark(200 * s)
		dataflowtest.Operator2(t, script.EitherAhead(), func(left, right dataflow.Stream[event]) {
			dataflowtest.Expect(b.join(left, right), "out", "k 1 1")
		})
	}
}
