//go:build system

package order

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/pattern"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/sequence"
)

// A verb is a stage with two inputs, and a plain loop that gives the same results in any order.
type verb struct {
	name   string
	stage  func(name string, left, right dataflow.Keyed[string, event]) dataflow.Stream[string]
	oracle func(left, right []event) []string
}

type keyed = dataflow.Keyed[string, event]

var verbs = []verb{
	{"connect", func(name string, l, r keyed) dataflow.Stream[string] {
		return dataflow.Connect(l, name, r, newJournal, dataflow.InOrder())
	}, wantJournal},
	{"attach", func(name string, l, r keyed) dataflow.Stream[string] {
		return dataflow.Attach(l, name, r, func(_ string, a, b event) string { return fmt.Sprint(a.ID, b.ID) },
			dataflow.InOrder())
	}, wantAttached},
	{"as-of", func(name string, l, r keyed) dataflow.Stream[string] {
		return dataflow.AsOf(l, name, dataflow.Upsert(r, name+"-rows", rowOf, dataflow.InOrder()), joined)
	}, func(l, r []event) []string { return wantAsOf(l, sorted(r)) }},
	{"as-of-by-arrival", func(name string, l, r keyed) dataflow.Stream[string] {
		return dataflow.AsOf(l, name, dataflow.Upsert(r, name+"-rows", rowOf), joined)
	}, wantAsOf},
	{"dedupe", func(name string, l, _ keyed) dataflow.Stream[string] {
		return dataflow.Map(dataflow.Dedupe(l, name, 4*sec), name+"-id", idOf)
	}, func(l, _ []event) []string { return wantFirsts(l, 4) }},
	{"dedupe-in-order", func(name string, l, _ keyed) dataflow.Stream[string] {
		return dataflow.Map(dataflow.Dedupe(l, name, 4*sec, dataflow.InOrder()), name+"-id", idOf)
	}, func(l, _ []event) []string { return wantFirsts(sorted(l), 4) }},
	overVerb("over-row", dataflow.LastRows(1), func(key []event, i, j int) bool { return i == j }),
	overVerb("over-rows", dataflow.LastRows(4), func(key []event, i, j int) bool { return i-4 < j && j <= i }),
	overVerb("over-instant", dataflow.LastTime(0), func(key []event, i, j int) bool { return key[i].At == key[j].At }),
	overVerb("over-time", dataflow.LastTime(5*sec), func(key []event, i, j int) bool {
		return key[i].At-5 <= key[j].At && key[j].At <= key[i].At
	}),
	overVerb("over-expiring", dataflow.LastRows(4), func(key []event, i, j int) bool {
		for k := j; k < i; k++ {
			if key[k+1].At >= key[k].At+3 {
				return false
			}
		}
		return i-4 < j && j <= i
	}, dataflow.Expire(3*sec)),
	patternVerb("sequence", sequence.Model{Within: within, Steps: []sequence.Step{
		step("then", 0b0011, 1, 3), step("without", 0b1000, 1, 1), step("then", 0b0110, 1, 1),
		step("next", 0b0111, 1, 1)}}),
	patternVerb("absence", sequence.Model{Within: within, Overlaps: true, Steps: []sequence.Step{
		step("then", 0b0001, 1, 1), step("then", 0b0011, 0, pattern.Many), step("without", 0b1000, 1, 1)}}),
}

func step(kind string, values, least, most int) sequence.Step {
	return sequence.Step{Kind: kind, Values: values, Least: least, Most: most}
}

// TestByScript plays each verb with restarts, slow checkpoints, moving keys, state on the disk, and
// either input far ahead.
func TestByScript(t *testing.T) {
	for _, v := range verbs {
		t.Run(v.name, func(t *testing.T) {
			long.Sample(t, 3)
			eachSeed(t, 1, func(t *testing.T, r *rand.Rand) {
				left, right := randomEvents(r, 40, 3), randomEvents(r, 20, 3)
				dataflowtest.Operator2(t, script2Of(r, left, right), func(l, r dataflow.Stream[event]) {
					out := v.stage("verb", byKey(l, "l"), byKey(r, "r"))
					dataflowtest.Expect(out, "out", v.oracle(left, right)...).InAnyOrder()
				})
			})
		})
	}
}

// A journal reports the call before each call of its key. It has a timer and state with a TTL.
type journal struct {
	previous dataflow.Value[string]
}

func newJournal() *journal {
	return &journal{dataflow.NewValue[string]("previous", dataflow.TTL(5*sec))}
}

func (j *journal) note(c *dataflow.Context[string, string], call string) error {
	previous, err := j.previous.Get(c)
	if err != nil {
		return err
	}
	call = fmt.Sprintf("%s %s at %d/%d", c.Key(), call, c.Time().Unix(), c.Watermark().Unix())
	c.Emit(call + " after " + previous)
	return j.previous.Set(c, call)
}

func (j *journal) ProcessLeft(c *dataflow.Context[string, string], e event) error {
	c.SetTimer(c.Time().Add(time.Duration(1+e.Value) * sec))
	return j.note(c, fmt.Sprint("left ", e.ID))
}

func (j *journal) ProcessRight(c *dataflow.Context[string, string], e event) error {
	return j.note(c, fmt.Sprint("right ", e.ID))
}

func (j *journal) OnTimer(c *dataflow.Context[string, string], _ time.Time) error {
	return j.note(c, "timer")
}

func wantJournal(left, right []event) (want []string) {
	var calls []event // Value is the kind of call; sorting keeps timers, left and right in this order
	timers := map[event]bool{}
	for _, e := range left {
		if timer := (event{Key: e.Key, At: e.At + 1 + e.Value}); !timers[timer] {
			timers[timer], calls = true, append(calls, timer)
		}
	}
	for side, events := range [][]event{left, right} {
		for _, e := range events {
			calls = append(calls, event{e.ID, e.Key, e.At, 1 + side})
		}
	}
	for key, calls := range sortedByKey(calls) {
		previous := ""
		for i, e := range calls {
			if i > 0 && e.At >= calls[i-1].At+5 {
				previous = ""
			}
			what := []string{"timer", fmt.Sprint("left ", e.ID), fmt.Sprint("right ", e.ID)}[e.Value]
			call := fmt.Sprintf("%s %s at %d/%d", key, what, e.At, e.At)
			want, previous = append(want, call+" after "+previous), call
		}
	}
	return want
}

func wantAttached(left, right []event) (want []string) {
	ones := sortedByKey(left)
	for _, b := range right {
		partner := 0 // the first, if b comes before all
		for i, a := range ones[b.Key] {
			if a.At <= b.At {
				partner = i
			}
		}
		if len(ones[b.Key]) > 0 {
			want = append(want, fmt.Sprint(ones[b.Key][partner].ID, b.ID))
		}
	}
	return want
}

func idOf(e event) string { return fmt.Sprint(e.ID) }

func rowOf(e event) (string, bool) { return fmt.Sprint("row ", e.ID), e.Value != 0 }

func joined(e event, row string, found bool) (string, bool) {
	return fmt.Sprint(e.ID, " ", row, " ", found), found || e.Value != 0
}

// wantAsOf gives each record the last of the updates that is not after it.
func wantAsOf(records, updates []event) (want []string) {
	byKey := map[string][]event{}
	for _, u := range updates {
		// Upsert makes no update of a deletion without a row.
		if earlier := byKey[u.Key]; u.Value != 0 || len(earlier) > 0 && earlier[len(earlier)-1].Value != 0 {
			byKey[u.Key] = append(earlier, u)
		}
	}
	for _, e := range records {
		row, found := "", false
		for _, u := range byKey[e.Key] {
			if u.At <= e.At {
				if row, found = rowOf(u); !found {
					row = ""
				}
			}
		}
		if result, ok := joined(e, row, found); ok {
			want = append(want, result)
		}
	}
	return want
}

func wantFirsts(events []event, d int) (want []string) {
	passed := map[string][]int{}
	for _, e := range events {
		if !slices.ContainsFunc(passed[e.Key], func(at int) bool { return max(at-e.At, e.At-at) < d }) {
			passed[e.Key], want = append(passed[e.Key], e.At), append(want, idOf(e))
		}
	}
	return want
}

// ids lists records in their order. Its functions change their first argument.
var ids = agg.Aggregate[event, []int, string]{
	Name:   "ids",
	Add:    func(a []int, e event) []int { return append(a, e.ID) },
	Merge:  func(a, b []int) []int { return append(a, b...) },
	Result: func(a []int) string { return fmt.Sprint(a) },
}

// overVerb returns Over with a frame. InFrame reports whether record j of a key is in that of record i.
func overVerb(name string, f dataflow.Frame, inFrame func(key []event, i, j int) bool, opts ...dataflow.Option) verb {
	return verb{name, func(name string, l, _ keyed) dataflow.Stream[string] {
		return dataflow.Over(l, name, f, ids, func(e event, ids string) string { return idOf(e) + ids }, opts...)
	}, func(left, _ []event) (want []string) {
		for _, key := range sortedByKey(left) {
			for i, e := range key {
				var frame []int
				for j := range key {
					if inFrame(key, i, j) {
						frame = append(frame, key[j].ID)
					}
				}
				want = append(want, idOf(e)+fmt.Sprint(frame))
			}
		}
		return want
	}}
}

func TestSort(t *testing.T) {
	eachSeed(t, 2, func(t *testing.T, r *rand.Rand) {
		events := randomEvents(r, 60, 4)
		var times []time.Duration
		for _, e := range sorted(events) {
			times = append(times, e.at())
		}
		dataflowtest.Operator(t, scriptOf(r, events), func(s dataflow.Stream[event]) {
			dataflowtest.Expect(dataflow.Sort(byKey(s, "key"), "sort"), "out", sorted(events)...).At(times...)
		})
	})
}

func TestAsOfWithLateInput(t *testing.T) {
	e := func(id, value int) event { return event{ID: id, Key: "k", Value: value} }
	script := dataflowtest.NewScript2[event, event]().
		Right(2*sec, e(1, 1)).Right(5*sec, e(2, 1)).Right(20*sec, e(3, 1)).Watermark(10*sec).
		Left(6*sec, e(10, 1)). // the present row is older
		Left(3*sec, e(11, 1)). // it is newer
		Left(25*sec, e(12, 1)).
		Right(7*sec, e(4, 1)). // the table's last word, although it is late
		Left(10*sec, e(13, 1))
	dataflowtest.Operator2(t, script, func(l, r dataflow.Stream[event]) {
		out := dataflow.AsOf(byKey(l, "l"), "join", dataflow.Upsert(byKey(r, "r"), "rows", rowOf), joined)
		dataflowtest.Expect(out, "out", "10 row 2 true", "11  false", "13 row 4 true", "12 row 4 true").
			At(6*sec, 3*sec, 10*sec, 25*sec)
	})
}

func TestOverDropsLateRecords(t *testing.T) {
	e := func(id int) event { return event{ID: id, Key: "k"} }
	script := dataflowtest.NewScript[event]().At(4*sec, e(1)).At(5*sec, e(2)).Watermark(5*sec).
		At(4*sec, e(3)).At(5*sec, e(4))
	dataflowtest.Operator(t, script, func(s dataflow.Stream[event]) {
		out := dataflow.Over(byKey(s, "key"), "over", dataflow.LastTime(sec), ids,
			func(e event, ids string) string { return idOf(e) + ids })
		dataflowtest.Expect(out, "out", "1[1]", "2[1 2 4]", "4[1 2 4]").At(4*sec, 5*sec, 5*sec)
	})
}
