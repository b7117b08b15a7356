//go:build system

package order

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// An event is a record of the random streams. As an update of a table, a Value of 0 deletes the row.
type event struct {
	ID    int
	Key   string
	At    int // seconds
	Value int
}

func keyOf(e event) string     { return e.Key }
func valueOf(e event) int      { return e.Value }
func timeOf(e event) time.Time { return time.Unix(int64(e.At), 0) }

func (e event) at() time.Duration { return time.Duration(e.At) * sec }

// disorder is the most seconds that an event is behind an earlier one.
const disorder = 6

// randomEvents returns events in the order of arrival, with ties, disorder and pauses.
func randomEvents(r *rand.Rand, n, keys int) []event {
	all, now := make([]event, n), 100
	for i := range all {
		if r.IntN(keys) == 0 {
			now += r.IntN(3)
		}
		if r.IntN(15*keys) == 0 {
			now += 20
		}
		all[i] = event{i, fmt.Sprint("k", r.IntN(keys)), now - r.IntN(disorder+1), r.IntN(4)}
	}
	return all
}

func sorted(events []event) []event {
	return slices.SortedStableFunc(slices.Values(events), func(a, b event) int { return cmp.Compare(a.At, b.At) })
}

// sortedByKey returns the events of each key in the order of event time.
func sortedByKey(events []event) map[string][]event {
	keys := map[string][]event{}
	for _, e := range sorted(events) {
		keys[e.Key] = append(keys[e.Key], e)
	}
	return keys
}

// scriptOf returns the events with the highest watermarks that leave them on time, now and then.
func scriptOf(r *rand.Rand, events []event) *dataflowtest.Script[event] {
	s := dataflowtest.NewScript[event]()
	for i, e := range events {
		if r.IntN(4) == 0 {
			s.Watermark(sorted(events[i:])[0].at())
		}
		s.At(e.at(), e)
	}
	return s
}

// script2Of is scriptOf for two inputs, which it interleaves at random.
func script2Of(r *rand.Rand, left, right []event) *dataflowtest.Script2[event, event] {
	s := dataflowtest.NewScript2[event, event]().EitherAhead()
	for len(left)+len(right) > 0 {
		if r.IntN(4) == 0 {
			s.Watermark(sorted(slices.Concat(left, right))[0].at())
		}
		if r.IntN(len(left)+len(right)) < len(left) {
			s.Left(left[0].at(), left[0])
			left = left[1:]
		} else {
			s.Right(right[0].at(), right[0])
			right = right[1:]
		}
	}
	return s
}

// eachSeed runs f as a subtest for several seeds.
func eachSeed(t *testing.T, some int, f func(t *testing.T, r *rand.Rand)) {
	for seed := range uint64(long.Cases(1, some, 20*some)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { f(t, rand.New(rand.NewPCG(seed, 46))) })
	}
}

func byKey(s dataflow.Stream[event], name string) dataflow.Keyed[string, event] {
	return dataflow.KeyBy(s, name, keyOf)
}

func timed(g *dataflow.Graph, name string, events []event, opts ...dataflow.ReadOption[event]) dataflow.Stream[event] {
	return dataflowtest.FromSlice(g, name, events, append(opts, dataflow.EventTime(timeOf, disorder*sec))...)
}

// wantSame compares two lists in any order.
func wantSame(t *testing.T, what string, got, want []string) {
	t.Helper()
	got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	if slices.Equal(got, want) {
		return
	}
	i := 0
	for i < min(len(got), len(want)) && got[i] == want[i] {
		i++
	}
	t.Errorf("%s: got %d results, want %d; from the first difference on:\n got %q\nwant %q", what, len(got), len(want),
		got[i:min(i+3, len(got))], want[i:min(i+3, len(want))])
}
