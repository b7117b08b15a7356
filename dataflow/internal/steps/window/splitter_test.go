package window

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// forwarder passes the output of a splitter to an aggregate, and collects what that emits.
type forwarder struct {
	to    *host
	lines []string
}

func (f *forwarder) Emit(port int, b operator.Batch) error {
	f.lines = append(f.lines, f.to.process(port, b)...)
	return nil
}

// A splitCase is a way to connect a splitter to an aggregate.
type splitCase struct {
	spec      window.Spec
	readsLate bool
	behind    bool // the splitter gets no watermarks, as if its task had been idle
}

// crowded repeats each record of a story up to 30 times, in random order between two watermarks.
func crowded(r *rand.Rand, events []event) (runs [][]event) {
	var run []event
	id := int64(0)
	for _, e := range events {
		if !e.water {
			for range 1 + r.IntN(30) {
				id++
				e.item = item{id, r.Int64N(1000) - 500}
				run = append(run, e)
			}
			continue
		}
		r.Shuffle(len(run), func(i, j int) { run[i], run[j] = run[j], run[i] })
		runs = append(slices.AppendSeq(runs, slices.Chunk(run, operator.BatchSize)), []event{e})
		run = nil
	}
	return runs
}

// compareSplit runs a story through a splitter and an aggregate, and through the model. It returns the number of
// records that were pre-aggregated.
func compareSplit[A, R any](
	t *testing.T, r *rand.Rand, c splitCase, a agg.Aggregate[item, A, R], result func([]item) any,
) (split int) {
	t.Helper()
	s, m := aggregated(t, c.spec, a), modelOf(c.spec, result)
	if r.IntN(8) == 0 {
		s.host.spill()
	}
	op := NewSplitter(c.spec, a, operator.NewKeyedPool[string, window.Partial[item, A]](), c.readsLate)
	splitter := op.(*splitter)
	splitter.count = func(_ string, n int) { split += n }

	runs := crowded(r, story(r, 60, 1))
	for range 4 { // the keys are hot from the start
		for _, run := range runs {
			splitter.sketch.observe(s.batch(run).(*operator.Keyed[string, item]).Hashes)
		}
	}

	isLate, wantLate := func(line string) bool { return strings.HasPrefix(line, "late") }, 0
	for _, run := range runs {
		if r.IntN(8) == 0 {
			s.host.crash(s.water)
		}
		out := forwarder{to: s.host}
		if run[0].water {
			out.lines = s.play(run)
		} else if err := op.Process(0, s.batch(run), &out); err != nil {
			t.Fatal(err)
		}
		if !c.behind {
			splitter.watermark = s.water
		}

		got, want := out.lines, play(m, run)
		wantLate += len(want) - len(slices.DeleteFunc(slices.Clone(want), isLate))
		if !c.readsLate {
			got, want = slices.DeleteFunc(got, isLate), slices.DeleteFunc(want, isLate)
		}
		if c.behind && c.spec.Lateness > 0 && !run[0].water {
			got, want = summarize(got), summarize(want)
		}
		if !sameLines(got, want) {
			t.Fatalf("%+v, %s, at %+v:\ngot  %q\nwant %q", c, a.Name, run[0], got, want)
		}
	}

	if got := s.host.count["late"]; got != wantLate {
		t.Errorf("%+v: late counts %d, want %d", c, got, wantLate)
	}
	if n := s.host.rt.State.Entries(); n != 0 {
		t.Errorf("%+v: %d entries are left at the end", c, n)
	}
	return split
}

// summarize returns the number of updates of each window and the last of them. They do not depend on the order of the
// records of a batch.
func summarize(lines []string) []string {
	updates, last := map[string]int{}, map[string]string{}
	for _, l := range lines {
		window, _, _ := strings.Cut(l, ":")
		updates[window]++
		last[window] = fmt.Sprint(l, " is update ", updates[window])
	}
	return slices.Collect(maps.Values(last))
}

// TestSplitterAgainstModel compares results, updates and late records with the model, for an aggregate that can
// subtract, one that cannot, and one with references.
func TestSplitterAgainstModel(t *testing.T) {
	long.Gate(t)
	number := func(i item) int64 { return i.N }
	bag := bag()
	bag.Commutative = true
	for i, spec := range slices.DeleteFunc(specs(), func(s window.Spec) bool { return !s.Fixed() }) {
		t.Run(spec.String(), func(t *testing.T) {
			r := rand.New(rand.NewPCG(uint64(i), 7))
			for _, c := range []splitCase{
				{spec, false, false}, {spec, true, false}, {spec, false, true}, {spec, true, true},
			} {
				split := 0
				for range 2 {
					split += compareSplit(t, r, c, agg.Sum(number), total)
					split += compareSplit(t, r, c, agg.Max(number), highest)
				}
				if spec.Lateness == 0 { // updates of bags are long
					split += compareSplit(t, r, c, bag, ids)
				}
				if split < 100 {
					t.Errorf("%+v: %d records were pre-aggregated, want at least 100", c, split)
				}
			}
		})
	}
}

// TestSketchFollowsHotKeys gives a tenth of the records to one key after the other, in a regular pattern.
func TestSketchFollowsHotKeys(t *testing.T) {
	var s sketch
	r := rand.New(rand.NewPCG(1, 2))
	feed := func(hot uint64) {
		for i := range 5000 {
			hash := r.Uint64()
			if i%10 == 0 && hot != 0 {
				hash = hot
			}
			s.observe([]uint64{hash})
		}
	}

	for hot := uint64(1); hot < 20; hot++ {
		feed(hot)
		if _, found := s.find(hot); !found || !s.anyHot {
			t.Errorf("key %d is not hot", hot)
		}
		if _, found := s.find(hot - 1); found {
			t.Errorf("key %d is still hot", hot-1)
		}
	}
	feed(0)
	if s.anyHot {
		t.Error("a key is hot although all differ")
	}
}

// TestSplitterKeepsKeysApart gives all keys the same hash.
func TestSplitterKeepsKeysApart(t *testing.T) {
	spec, count := window.Tumbling(time.Minute), agg.Count[item]()
	s := aggregated(t, spec, count)
	s.hash = func(string) uint64 { return 1 }
	op := NewSplitter(spec, count, operator.NewKeyedPool[string, window.Partial[item, int64]](), false)
	for range 100 {
		run := slices.Repeat([]event{{key: "a"}, {key: "b"}, {key: "a"}}, 100)
		if err := op.Process(0, s.batch(run), &forwarder{to: s.host}); err != nil {
			t.Fatal(err)
		}
	}

	want := []string{"a until 60: 20000", "b until 60: 10000"}
	if got := s.host.watermark(sec(60)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
