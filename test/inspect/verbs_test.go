//go:build system

package inspect

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/pattern"
	"github.com/flyball-stream/flyball/dataflow/peek"
	"github.com/flyball-stream/flyball/dataflow/spatial"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/state/statetest"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// handles has each kind of state, and timers.
type handles struct {
	last dataflow.Value[event]
	list dataflow.List[string]
	tags dataflow.MapState[int, string]
}

const ttl = 1000

func newHandles() *handles {
	return &handles{
		dataflow.NewValue[event]("last", dataflow.TTL(seconds(ttl))),
		dataflow.NewList[string]("list", dataflow.TTL(seconds(ttl))),
		dataflow.NewMapState[int, string]("tags", dataflow.TTL(seconds(ttl))),
	}
}

func (h *handles) Process(c *dataflow.Context[int, int], e event) error {
	c.SetTimer(second(e.N + 20))
	return errors.Join(h.last.Set(c, e), h.list.Append(c, e.Tag), h.tags.Put(c, e.N, e.Tag))
}

func (*handles) OnTimer(*dataflow.Context[int, int], time.Time) error { return nil }

var tags = agg.On(tagOf, agg.List[string]())

func addWindows(all dataflow.Stream[event], k dataflow.Keyed[int, event]) {
	tumbling, processing := window.Tumbling(seconds(100)), window.Tumbling(24*time.Hour)
	processing.Processing = true
	for name, spec := range map[string]window.Spec{
		"tumbling": tumbling, "sliding": window.Sliding(seconds(200), seconds(100)), "global": window.Global(),
		"cumulative": window.Cumulative(seconds(300), seconds(100)), "calendar": window.Calendar(window.Day, "UTC"),
		"processing": processing,
	} {
		dataflow.Aggregate(dataflow.Window(k, spec), name, tags)
	}
	bursts := dataflow.KeyBy(dataflow.Filter(all, "bursts", func(e event) bool { return e.N%200 < 100 }), "by burst",
		keyOf)
	dataflow.Aggregate(dataflow.Window(bursts, window.Session(seconds(60))), "session", tags)
	dataflow.AggregateEarly(dataflow.Window(k, tumbling), "early", tags, dataflow.Every(time.Hour))
	dataflow.Join(dataflow.Window(k, tumbling), "join", dataflow.Window(k, tumbling), pair)
}

func addTables(k dataflow.Keyed[int, event]) {
	rows := dataflow.Upsert(k, "upsert", asRow)
	dataflow.Fold(k, "fold", tags)
	dataflow.Serve(rows, "serve")
	dataflow.Regroup(rows, "regroup", sameKey, agg.Max(func(tag string) string { return tag }))
	dataflow.Rank(rows, "rank", sameKey, 1, cmp.Compare[string])
	dataflow.JoinTables(rows, "join tables", rows, func(int, *string, *string) (int, bool) { return 0, true })
	foreign := func(tag string) int { n, _ := strconv.Atoi(tag[1:]); return n % keys }
	dataflow.JoinBy(rows, "join by", rows, foreign, func(_ int, a string, _ *string) (string, bool) { return a, true })
	dataflow.AsOf(k, "as of", rows, func(e event, _ string, _ bool) (int, bool) { return e.N, true })
	dataflow.Consult(rows.Updates(), "consult", rows,
		func(dataflow.Update[int, string], dataflow.View[int, string]) iter.Seq[int] {
			return slices.Values([]int{})
		})
}

func addPlaces(all dataflow.Stream[event]) {
	space, place := spatial.Plane(0, 0, keys, keys), func(e event) spatial.Point {
		return spatial.Point{X: float64(keyOf(e)) + 0.5, Y: 1}
	}
	spatial.Aggregate(spatial.Locate(all, "places", space, place), "tiles", window.Tumbling(seconds(100)), tags)
	spatial.Track(all, "objects", space, func(e event) spatial.Object[int] {
		return spatial.Object[int]{ID: keyOf(e), Point: place(e)}
	})
}

// allVerbs adds each verb that has state.
func allVerbs(g *dataflow.Graph) {
	all := readEvents(g)
	k := dataflow.KeyBy(all, "by key", keyOf)
	addWindows(all, k)
	addTables(k)
	addPlaces(all)
	dataflow.Process(k, "process", newHandles)
	dataflow.Rolling(k, "rolling", tags)
	dataflow.Rolling(k, "expire", tags, dataflow.Expire(seconds(ttl)))
	dataflow.Top(k, "top", 3, byNumber)
	dataflow.Improving(k, "improving", tagOf, cmp.Compare[string])
	dataflow.Latest(all, "latest", keyOf, dataflow.AtEnd())
	dataflow.Dedupe(k, "dedupe", time.Hour)
	dataflow.Sort(k, "sort")
	dataflow.Over(k, "over", dataflow.LastRows(3), tags, tagged)
	dataflow.Within(k, "within", k, 0, seconds(10), both)
	dataflow.Match(k, "match", k, pair)
	dataflow.Attach(dataflow.KeyBy(dataflow.Filter(all, "first", func(e event) bool { return e.N < keys }), "by first",
		keyOf),
		"attach", k, pair)
	pattern.Find(k, "pattern", pattern.Begin("a", isAny).Then("b", func(event) bool { return false }), seconds(30))
}

// kept has the events that each step holds in the end: those with numbers from the first to before the second.
var kept = map[string][2]int{
	"tumbling": {1100, events}, "sliding": {1000, events}, "cumulative": {900, events}, "session": {1000, 1100},
	"global": {0, events}, "calendar": {0, events}, "processing": {0, events}, "early": {1100, events},
	"join": {1100, events}, "tiles": {1100, events},

	"upsert": {events - keys, events}, "serve": {events - keys, events}, "regroup": {events - keys, events},
	"rank": {events - keys, events}, "join tables": {events - keys, events}, "join by": {events - keys, events},
	"consult/rows": {events - keys, events}, "improving": {events - keys, events}, "latest": {events - keys, events},
	"top": {events - 3*keys, events}, "attach": {0, keys}, "dedupe": {},

	"process": {0, events}, "rolling": {0, events}, "fold": {0, events}, "expire": {0, events}, "match": {0, events},

	"sort": {watermark, events}, "over": {watermark - 3*keys, events}, "within": {watermark - 10, events},
	"pattern": {watermark - 29, events}, "as of": {watermark - keys, events}, "join by/match": {events - keys, events},
	"objects/versions": {watermark - keys, events},
}

var tagPattern = regexp.MustCompile(`e\d{4}`)

// tagsIn returns the tags in the entries of some tables, in order and each once.
func tagsIn(tables []peek.Table) []string {
	return slices.Compact(slices.Sorted(slices.Values(tagPattern.FindAllString(fmt.Sprint(tables), -1))))
}

// checkVerbs compares the state of all steps with kept, and returns it by step and key.
func checkVerbs(t *testing.T, r actors.StateReader) map[[2]string][]peek.Table {
	all := map[[2]string][]peek.Table{}
	for _, s := range r.Steps() {
		span, ok := kept[s.Name]
		if ok != (s.Keys != nil) {
			t.Errorf("step %s: has state: %v, want %v", s.Name, !ok, ok)
		}
		if s.Keys == nil {
			continue
		}
		listed, seen := list(t, r, s.Name, 4), map[int]bool{}
		for _, text := range listed {
			tables := read(t, r, s.Name, text)
			all[[2]string{s.Name, text}] = tables
			got := tagsIn(tables)
			key, err := strconv.Atoi(text)
			if err != nil && len(got) > 0 { // a tile has the events of one key
				n, _ := strconv.Atoi(got[0][1:])
				key = n % keys
			}
			var want []string
			for n := span[0]; n < span[1]; n++ {
				if n%keys == key {
					want = append(want, newEvent(n).Tag)
				}
			}
			seen[key] = true
			if !slices.Equal(got, want) {
				t.Errorf("step %s, key %s: got %.200s, want %.200s", s.Name, text, fmt.Sprint(got), fmt.Sprint(want))
			}
		}
		if len(listed) != keys || len(seen) != keys {
			t.Errorf("step %s has the keys %v, want %d different ones", s.Name, listed, keys)
		}
	}
	return all
}

const none = operator.MinTimestamp

func at(n int) operator.Timestamp { return operator.TimestampOf(second(n)) }

// checkEntries checks the times, the labels and the order of the entries of key 1.
func checkEntries(t *testing.T, all map[[2]string][]peek.Table) {
	want := map[[2]string][]peek.Entry{} // by step and table
	add := func(step, table string, e peek.Entry) {
		e.Start, e.End = cmp.Or(e.Start, none), cmp.Or(e.End, none)
		e.At, e.Expires = cmp.Or(e.At, none), cmp.Or(e.Expires, none)
		want[[2]string{step, table}] = append(want[[2]string{step, table}], e)
	}
	const last = events - keys + 1
	for n := 1; n < events; n += keys {
		tag := strconv.Quote(newEvent(n).Tag)
		add("process", "list", peek.Entry{Label: strconv.Itoa(n / keys), JSON: tag, Expires: at(last + ttl)})
		if n+ttl > watermark {
			add("process", "tags", peek.Entry{Label: strconv.Itoa(n), JSON: tag, Expires: at(n + ttl)})
		}
		if n+20 > watermark {
			add("process", "timers/event", peek.Entry{At: at(n + 20)})
		}
		if n >= watermark {
			add("sort", "held/0", peek.Entry{At: at(n), JSON: fmt.Sprintf(`{"N":%d,"Tag":%s}`, n, tag)})
		}
	}
	add("process", "last", peek.Entry{JSON: `{"N":1195,"Tag":"e1195"}`, Expires: at(last + ttl)})
	add("tumbling", "windows", peek.Entry{Start: at(1100), End: at(1200)})
	add("sliding", "windows", peek.Entry{Start: at(1000), End: at(1100)})
	add("sliding", "windows", peek.Entry{Start: at(1100), End: at(1200)})
	add("session", "windows", peek.Entry{Start: at(1003), End: at(1099 + 60)})

	for name, entries := range want {
		tables := all[[2]string{name[0], "1"}]
		table := slices.IndexFunc(tables, func(t peek.Table) bool { return t.Name == name[1] })
		got := slices.Clone(tables[table].Entries)
		for i := range got {
			if name[1] == "windows" {
				got[i].JSON = "" // checkVerbs has looked at the accumulator
			} else if name[0] == "sort" {
				got[i].Label = "" // the number of its arrival
			}
		}
		if !slices.Equal(got, entries) {
			t.Errorf("%v:\ngot  %.400s\nwant %.400s", name, fmt.Sprint(got), fmt.Sprint(entries))
		}
	}
}

func TestStateOfEachVerb(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, actors.Config{Parallelism: 2}, allVerbs)
		pass(3 * time.Second)
		live := checkVerbs(t, r.State())
		checkEntries(t, live)

		id, err := r.Savepoint(t.Context(), "all")
		must(t, err)
		m, err := r.Store().Load(id)
		must(t, err)
		stored := &restore.Restored{Manifest: m, Store: r.Store(), Runs: snapshot.RunsOf(m)}
		live = checkVerbs(t, r.State()) // the barrier has released early results
		for of, want := range live {
			if got := read(t, actors.StoredState(r.graph, stored), of[0], of[1]); !reflect.DeepEqual(got, want) {
				t.Errorf("%v: the checkpoint has %.300s, and the task %.300s", of, fmt.Sprint(got), fmt.Sprint(want))
			}
		}
		checkSpilled(t, r, stored, live)
	})
}

// checkSpilled restores each step into a backend that keeps nothing in memory. Reads must find the same state there,
// and leave it on the disk.
func checkSpilled(t *testing.T, r *run, stored *restore.Restored, want map[[2]string][]peek.Table) {
	for _, s := range r.Steps() {
		if s.Keys == nil {
			continue
		}
		groups := state.AllGroups(r.graph.Groups)
		b := state.NewBackend(statetest.Spilling(state.Config{
			Step: s.Name, Groups: len(groups), Owned: groups, Restore: stored.Step(s.Name, groups),
		}))
		must(t, restore.OpenStates(r.graph.Step(s.Name), b))
		must(t, b.Trim())
		before := b.Usage()
		if !slices.ContainsFunc(before, func(u state.Usage) bool { return u.Evicted > 0 }) {
			t.Errorf("step %s has evicted nothing", s.Name)
		}

		listing, err := s.Keys.List(b, 0, 100)
		must(t, err)
		if len(listing.Keys) != keys || !listing.IsDone {
			t.Errorf("step %s lists %+v", s.Name, listing)
		}
		for _, text := range listing.Keys {
			key, err := s.Keys.Parse(text)
			must(t, err)
			got, err := key.State(b, peek.Page{Limit: events})
			must(t, err)
			if !reflect.DeepEqual(got, want[[2]string{s.Name, text}]) {
				t.Errorf("step %s, key %s: the disk has %.300s", s.Name, text, fmt.Sprint(got))
			}
		}
		if after := b.Usage(); !slices.Equal(before, after) {
			t.Errorf("step %s: the reads have changed %+v into %+v", s.Name, before, after)
		}
	}
}
