//go:build system

package inspect

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/peek"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// count returns the number that a step of Rolling has for a key, or 0.
func (r *run) count(step string, key int) (n int) {
	r.t.Helper()
	if entries := read(r.t, r.State(), step, strconv.Itoa(key))[0].Entries; len(entries) > 0 {
		n, _ = strconv.Atoi(entries[0].JSON)
	}
	return n
}

// A trial counts events through kills and moves, while it is looked at all the time.
type trial struct {
	*run
	panics  atomic.Bool
	counts  *dataflowtest.Collected[dataflow.Entry[int, int64]]
	windows *dataflowtest.Collected[dataflow.Pane[int, int64]]

	cursors          [2]string
	tapped, restarts int
	latest           [keys]int // counts; they go back only after a kill
}

const trialEvents = 6000

func (x *trial) build(g *dataflow.Graph) {
	all := gen.Records(g, "source", trialEvents, func(i int64) event { return newEvent(int(i)) },
		gen.Splits[event](1), gen.Rate[event](600), dataflow.EventTime(timeOf, 0))
	k := dataflow.KeyBy(dataflow.Map(all, "fragile", func(e event) event {
		if x.panics.CompareAndSwap(true, false) {
			panic("killed")
		}
		return e
	}, dataflow.Parallelism(1)), "by key", keyOf, dataflow.Parallelism(1))
	x.counts = dataflowtest.Collect(dataflow.Rolling(k, "count", agg.Count[event]()), "counts")
	x.windows = dataflowtest.Collect(
		dataflow.Aggregate(dataflow.Window(k, window.Tumbling(seconds(60))), "window", agg.Count[event]()), "windows")
}

// look reads taps and state for some time.
func (x *trial) look(d time.Duration, mayGoBack bool) {
	for end := time.Now().Add(d); time.Now().Before(end); pass(23 * time.Millisecond) {
		for i, q := range []message.Tap{{Step: "count", Key: "4", HasKey: true}, {Step: "windows"}} {
			s, err := x.Tap(x.t.Context(), q, x.cursors[i])
			must(x.t, err)
			x.cursors[i], x.tapped = s.Cursor, x.tapped+len(s.Records)
			if s.HasRestarted && i == 0 {
				x.restarts++
			}
			if i == 0 && slices.ContainsFunc(s.Records, func(r message.Tapped) bool { return r.Key != "4" }) {
				x.t.Fatalf("the tap for key 4 shows %v", s.Records)
			}
		}
		for key, before := range x.latest {
			if x.latest[key] = x.count("count", key); x.latest[key] < before && !mayGoBack {
				x.t.Fatalf("key %d has counted %d events, and had %d before", key, x.latest[key], before)
			}
			read(x.t, x.State(), "window", strconv.Itoa(key))
		}
		list(x.t, x.State(), "count", 2)
	}
}

func TestLookingChangesNoOutput(t *testing.T) {
	for _, hosts := range []int{1, 3} {
		t.Run(fmt.Sprint(hosts, " hosts"), func(t *testing.T) {
			long.Sample(t, 2)
			virtual.Test(t, func(t *testing.T) { testLooking(t, hosts) })
		})
	}
}

func testLooking(t *testing.T, hosts int) {
	x := &trial{}
	cfg := actors.Config{Parallelism: 2, Hosts: hosts, Fabric: fabric.Connect,
		CheckpointInterval: 200 * time.Millisecond}
	x.run = start(t, cfg, x.build)
	for _, subtasks := range []int{5, 2, 4} {
		x.look(330*time.Millisecond, false)
		x.panics.Store(true)
		x.look(500*time.Millisecond, true)

		moved := make(chan error, 1)
		go func() { _, err := x.Rescale(t.Context(), subtasks); moved <- err }()
		x.look(500*time.Millisecond, false)
		must(t, <-moved)
	}
	must(t, x.wait())

	var counted [keys]int64
	for _, e := range slices.SortedFunc(slices.Values(x.counts.Values()), func(a, b dataflow.Entry[int, int64]) int {
		return int(a.Value - b.Value)
	}) {
		counted[e.Key]++
		if e.Value != counted[e.Key] {
			t.Fatalf("key %d has the count %d in place of %d", e.Key, e.Value, counted[e.Key])
		}
	}
	panes := x.windows.Values()
	if len(x.counts.Values()) != trialEvents || len(panes) != trialEvents/60*keys ||
		slices.ContainsFunc(panes, func(p dataflow.Pane[int, int64]) bool { return p.Value != 60/keys }) {
		t.Errorf("got the counts %v and the windows %v", counted, panes)
	}
	if x.restarts != 3 || x.tapped < 100 {
		t.Errorf("the taps have shown %d records and %d of 3 restarts", x.tapped, x.restarts)
	}
	if _, err := x.State().Get(t.Context(), "count", "1", peek.Page{}); !errors.Is(err, actors.ErrNotRunning) {
		t.Errorf("a job that has ended returns %v", err)
	}
}

// TestStateUnderBackpressure stops a sink, so that the step before it waits for credit in the middle of a batch, and
// the barrier of a move cannot pass.
func TestStateUnderBackpressure(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var isStuck atomic.Bool
		free := make(chan struct{})
		defer close(free)
		r := start(t, actors.Config{Parallelism: 2, Hosts: 2, Fabric: fabric.Connect}, func(g *dataflow.Graph) {
			all := gen.Records(g, "source", -1, func(i int64) event { return event{N: int(i)} },
				gen.Rate[event](20_000))
			counts := dataflow.Rolling(dataflow.KeyBy(all, "by key", keyOf), "count", agg.Count[event]())
			again := dataflow.KeyBy(counts, "again", func(e dataflow.Entry[int, int64]) int { return e.Key })
			dataflow.Map(dataflow.Rolling(again, "recount", agg.Count[dataflow.Entry[int, int64]]()), "stuck",
				func(dataflow.Entry[int, int64]) int {
					if isStuck.Load() {
						<-free
					}
					return 0
				})
		})
		pass(time.Second)
		isStuck.Store(true)
		pass(20 * time.Second)
		var before [keys]int
		for key := range before {
			before[key] = r.count("count", key)
		}
		go r.Rescale(t.Context(), 5)
		pass(time.Second)
		for key, want := range before {
			if got := r.count("count", key); got != want || got == 0 {
				t.Errorf("key %d has the count %d, and had %d a second before", key, got, want)
			}
		}

		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err := r.State().Get(ctx, "recount", "1", peek.Page{})
		if !errors.Is(err, actors.ErrNoAnswer) || !strings.Contains(err.Error(), `call of step "stuck"`) {
			t.Errorf("a task that is stuck returns %v", err)
		}
	})
}

func TestStateWhileAServiceHangs(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, actors.Config{Parallelism: 1}, func(g *dataflow.Graph) {
			counts := dataflow.Rolling(dataflow.KeyBy(readEvents(g), "by key", keyOf), "count", agg.Count[event]())
			dataflow.Call(counts, "service", func(ctx context.Context, _ dataflow.Entry[int, int64]) (int, error) {
				<-ctx.Done()
				return 0, ctx.Err()
			}, dataflow.Concurrency(1), dataflow.Timeout(time.Hour))
		})
		pass(10 * time.Second)
		if n := r.count("count", 0); n == 0 || n == events/keys {
			t.Errorf("key 0 has the count %d, want that of a task that waits", n)
		}
	})
}

// countBy adds a step that counts the events of some keys in turn.
func countBy[K comparable](all dataflow.Stream[event], name string, keys ...K) {
	k := dataflow.KeyBy(all, "by "+name, func(e event) K { return keys[e.N%len(keys)] })
	dataflow.Rolling(k, name, agg.Count[event]())
	dataflow.Rolling(k, name+" as a processor", agg.Count[event](), dataflow.Expire(time.Hour))
}

func TestListedKeysCanBeRead(t *testing.T) {
	type inner struct{ day int16 }
	type private struct {
		shop string
		in   [1]inner
		ID   uint64 `json:"id"`
	}
	type card struct {
		Number string `flyball:"secret"`
	}
	want := map[string][]string{
		"text":    {"", `"a\xff"`, `"b"`, "<script>/.."},
		"float":   {`"+Inf"`, `"NaN"`, "0", "1.5"},
		"private": {`{"shop":"a","in":[{"day":2}],"id":18446744073709551615}`, `{"shop":"b","in":[{"day":0}],"id":0}`},
		"address": {"192.0.2.1", "2001:db8::1"},
		"empty":   {"{}"},
	}
	virtual.Test(t, func(t *testing.T) {
		r := start(t, actors.Config{Parallelism: 2}, func(g *dataflow.Graph) {
			all := readEvents(g)
			countBy(all, "text", "", "a\xff", `"b"`, "<script>/..")
			countBy(all, "float", math.Inf(1), math.NaN(), math.Copysign(0, -1), 1.5)
			countBy(all, "private", private{"a", [1]inner{{2}}, math.MaxUint64}, private{shop: "b"})
			countBy(all, "address", netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1"))
			countBy(all, "empty", struct{}{})
			countBy(all, "card", card{"4111"})
			dataflow.Rolling(dataflow.KeyBy(all, "by tag", tagOf), "many", agg.Count[event]())
		})
		pass(3 * time.Second)
		for name, keys := range want {
			for _, step := range []string{name, name + " as a processor"} {
				if got := slices.Sorted(slices.Values(list(t, r.State(), step, 3))); !slices.Equal(got, keys) {
					t.Errorf("step %s lists %q, want %q", step, got, keys)
				}
				for _, key := range keys {
					tables := read(t, r.State(), step, key)
					if !slices.ContainsFunc(tables, func(t peek.Table) bool {
						return t.Name == "acc" &&
							t.Total == 1
					}) {
						t.Errorf("step %s has %v for the key %s", step, tables, key)
					}
				}
			}
		}

		s, err := r.State().Get(t.Context(), "card", `{"Number":"4111"}`, peek.Page{})
		if masked := `{"Number":"***"}`; err != nil || s.Key != masked || s.Tables[0].Total != 1 ||
			!slices.Equal(list(t, r.State(), "card", 5), []string{masked}) {
			t.Errorf("a secret key: got %+v, %v", s, err)
		}
		many := slices.Sorted(slices.Values(list(t, r.State(), "many", 7)))
		if len(many) != events || len(slices.Compact(many)) != events {
			t.Errorf("a listing in pages has %d keys, want %d different ones", len(many), events)
		}
	})
}

func TestMistakes(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, actors.Config{}, func(g *dataflow.Graph) {
			dataflow.Rolling(dataflow.KeyBy(readEvents(g), "by key", keyOf), "count", agg.Count[event]())
		})
		get := func(step, key, table string) error {
			_, err := r.State().Get(patient(t), step, key, peek.Page{Table: table})
			return err
		}
		tap := func(step, key, cursor string) error {
			_, err := r.Tap(t.Context(), message.Tap{Step: step, Key: key, HasKey: true}, cursor)
			return err
		}
		_, _, listErr := r.State().List(t.Context(), "count", "x", 0)
		for _, c := range []struct {
			got, want error
			words     string
		}{
			{get("cuont", "1", ""), actors.ErrNoStep, "source, events, by key, count"},
			{get("events", "1", ""), actors.ErrNoKeys, "steps with state: count"},
			{get("count", `"1"`, ""), actors.ErrBadKey, "such as 0"},
			{get("count", "1", "sums"), actors.ErrNoTable, "all tables"},
			{tap("events", "1", ""), actors.ErrNoKeys, "by key, count"},
			{tap("count", "one", ""), actors.ErrBadKey, "type int"},
			{tap("count", "1", "x"), actors.ErrBadCursor, "previous answer"},
			{listErr, actors.ErrBadCursor, "previous answer"},
		} {
			if !errors.Is(c.got, c.want) || !strings.Contains(c.got.Error(), c.words) {
				t.Errorf("got %v, want %v with %q", c.got, c.want, c.words)
			}
		}
	})
}
