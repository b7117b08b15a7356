package actors

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// apart is a flow whose two window tasks are at different event times from second 5 to second 28. The slow task
// works on one record for 20 seconds. Meanwhile so many watermarks queue in front of it that it does not learn of a
// pause of split "b". The quick task learns of it and advances to the event time of split "a".
type apart struct {
	spec  window.Spec
	panes *ledger[window.Pane[int, int64]]
	late  *ledger[ev]
	src   *scripted
	slow  int // a key of the slow task
}

func newApart(t *testing.T, spec window.Spec) *apart {
	hash, err := codec.HashFor[int]()
	if err != nil {
		t.Fatal(err)
	}
	f := &apart{spec: spec, panes: newLedger[window.Pane[int, int64]](), late: newLedger[ev]()}
	quick, route := 0, plan.EvenOwners(2, state.DefaultGroups)
	for key := range 10 {
		if route[state.GroupOf(hash(key), state.DefaultGroups)] == 0 {
			quick = key
		} else {
			f.slow = key
		}
	}

	const ms = time.Millisecond
	say := func(id string, every time.Duration, at ...int64) {
		for _, at := range at {
			f.src.splits[id] = append(f.src.splits[id], cue{every, ev{Key: quick, At: at}})
		}
	}
	// all has one record of each key with the same event time.
	all := func(id string, at int64) {
		for key := range 10 {
			if key != f.slow {
				f.src.splits[id] = append(f.src.splits[id], cue{0, ev{Key: key, At: at}})
			}
		}
	}
	f.src = &scripted{order: []string{"a", "b"}, splits: map[string][]cue{"a": {{0, ev{Key: f.slow, N: -1}}}}}
	for i := range int64(25) {
		say("a", 100*ms, i)
		say("b", 100*ms, i)
	}
	say("a", 500*ms, 500, 501, 502) // until 4 s
	say("a", 500*ms, slices.Repeat([]int64{3000}, 80)...)
	say("b", 5*time.Second, 30) // from 2.5 s, silent from 3.5 s
	for i := range int64(40) {
		say("b", 500*ms, 31+i) // until 27.5 s
	}
	say("b", 500*ms, 600)
	all("b", 600)
	all("b", 1600)
	say("b", 500*ms, slices.Repeat([]int64{700}, 10)...)
	return f
}

func (f *apart) build(g *dataflow.Graph) {
	count := agg.Count[ev]()
	add := count.Add
	count.Add = func(a int64, e ev) int64 {
		if e.N == -1 {
			env.Wait(context.Background(), 20*time.Second)
		}
		return add(a, e)
	}
	in := dataflow.Read(g, "in", f.src, dataflow.EventTime(evTime, 0), dataflow.Idle[ev](time.Second))
	w := dataflow.Window(dataflow.KeyBy(in, "by-key", func(e ev) int { return e.Key }), f.spec)
	dataflow.Write(dataflow.Aggregate(w, "count", count), "out", f.panes)
	dataflow.Write(dataflow.Late(w, "late"), "late-out", f.late)
}

// result returns the sorted output of the flow.
func (f *apart) result() (lines []string) {
	for _, p := range f.panes.all() {
		from, to := p.Start.UnixMilli(), p.End.UnixMilli()
		lines = append(lines, fmt.Sprintf("key %d, %d to %d: %d", p.Key, from, to, p.Value))
	}
	for _, e := range f.late.all() {
		lines = append(lines, fmt.Sprintf("late: key %d at %d", e.Key, e.At))
	}
	slices.Sort(lines)
	return lines
}

// TestEventTimesStayApart restarts a flow whose tasks are at different event times, with the same and with other
// numbers of tasks. No window fires twice, and exactly the records that are late without the restart are late.
func TestEventTimesStayApart(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for name, spec := range map[string]window.Spec{
		"tumbling":          window.Tumbling(time.Second),
		"tumbling, waits":   window.Tumbling(time.Second).AllowLateness(2500 * time.Millisecond),
		"sliding":           window.Sliding(2*time.Second, time.Second),
		"sliding, waits":    window.Sliding(2*time.Second, time.Second).AllowLateness(2500 * time.Millisecond),
		"sessions":          window.Session(300 * time.Millisecond),
		"sessions, waiting": window.Session(300 * time.Millisecond).AllowLateness(2500 * time.Millisecond),
	} {
		var want []string
		virtual.Test(t, func(t *testing.T) {
			f := newApart(t, spec)
			runJob(t, Config{Parallelism: 2, Assign: plan.Assign}, f.build).end(false)
			want = f.result()
		})
		for _, tasks := range [][]int{{1, 3}, {2}, {1}, {3}}[:long.Cases(1, 1, 4)] {
			t.Run(fmt.Sprint(name, ", then with tasks ", tasks), func(t *testing.T) {
				long.Sample(t, 2)
				virtual.Test(t, func(t *testing.T) {
					f, dir := newApart(t, spec), t.TempDir()
					run := runJob(t, Config{Dir: dir, Parallelism: 2, Assign: plan.Assign}, f.build)
					time.Sleep(24 * time.Second)
					for _, n := range tasks {
						run.end(true)
						run = runJob(t, Config{Dir: dir, Parallelism: n, Assign: plan.Assign}, f.build)
						time.Sleep(time.Second)
					}
					run.end(false)
					if got := f.result(); !slices.Equal(got, want) {
						t.Errorf("with a restart:\n%s", difference(got, want))
					}
				})
			})
		}
	}
}

// difference returns the lines that only one of two sorted lists has.
func difference(got, want []string) (text string) {
	for len(got) > 0 || len(want) > 0 {
		switch {
		case len(want) == 0 || len(got) > 0 && got[0] < want[0]:
			text, got = text+"+ "+got[0]+"\n", got[1:]
		case len(got) == 0 || want[0] < got[0]:
			text, want = text+"- "+want[0]+"\n", want[1:]
		default:
			got, want = got[1:], want[1:]
		}
	}
	return text
}
