//go:build system

package calls

import (
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A change sets the row of a key, or deletes it if Row is empty.
type change struct{ Key, Row string }

func tableOf(changes dataflow.Stream[change]) dataflow.Table[string, string] {
	return dataflow.Upsert(dataflow.KeyBy(changes, "by-name", func(c change) string { return c.Key }), "table",
		func(c change) (string, bool) { return c.Row, c.Row != "" })
}

// A history has the changes of a table, and the rows after each number of them.
type history struct {
	t       *testing.T
	changes []change
	rows    map[string][]string
	read    atomic.Int64 // changes that a source has read
	final   atomic.Int64 // probes that must see all changes
}

const historyKeys = 40

func keyOf(n int64) string { return fmt.Sprintf("key %02d", n) }

func newHistory(t *testing.T, seed uint64, changes int64) *history {
	h := &history{t: t, rows: map[string][]string{}}
	for k := range int64(historyKeys) {
		h.rows[keyOf(k)] = []string{""}
	}
	for n := range changes {
		c := change{Key: keyOf(noise(seed, n, historyKeys))}
		if noise(seed+1, n, 5) > 0 {
			c.Row = fmt.Sprint("row ", n)
		}
		h.changes = append(h.changes, c)
		for key, rows := range h.rows {
			h.rows[key] = append(rows, rows[n])
		}
		h.rows[c.Key][n+1] = c.Row
	}
	return h
}

// A probe is a record that looks at a table.
type probe struct {
	N         int64
	Committed int64 // changes that a checkpoint had when the probe was read
}

// change returns the nth change, which is then known to be read.
func (h *history) change(n int64) change {
	for before := h.read.Load(); before <= n && !h.read.CompareAndSwap(before, n+1); {
		before = h.read.Load()
	}
	return h.changes[n]
}

// check checks the row that a probe sees.
func (h *history) check(p probe, key, row string) {
	if read := h.read.Load(); !slices.Contains(h.rows[key][p.Committed:read+1], row) && !h.t.Failed() {
		h.t.Errorf("%s has the row %q, which it never had from change %d to %d", key, row, p.Committed, read)
	}
}

// consult checks all rows that a probe sees.
func (h *history) consult(p probe, v dataflow.View[string, string]) iter.Seq[probe] {
	var keys []string
	for key, row := range v.All() {
		keys = append(keys, key)
		h.check(p, key, row)
	}
	for key := range h.rows {
		if row, ok := v.Get(key); ok != slices.Contains(keys, key) || !slices.IsSorted(keys) {
			h.t.Errorf("Get(%q) reports %v, and All has %v", key, ok, keys)
		} else if !ok {
			h.check(p, key, row)
		}
	}
	if int(p.Committed) == len(h.changes) {
		h.final.Add(1)
	}
	return slices.Values([]probe{p})
}

// TestSharedTableInvariants checks what each record sees of a table through kills, rescales and moves: for each key a
// row that it has had, and none older than the last checkpoint. The table's source ends first.
func TestSharedTableInvariants(t *testing.T) {
	for seed := range uint64(long.Cases(2, 2, 300)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) { sharedTableInvariants(t, seed) })
		})
	}
}

func sharedTableInvariants(t *testing.T, seed uint64) {
	const changes, probes = 300, 3000
	h := newHistory(t, seed, changes)
	var (
		k         killer
		committed atomic.Int64
		durable   = dataflowtest.NewCollected[change]()
		counts    *dataflowtest.Collected[window.Pane[int64, int64]]
	)
	cfg := actors.Config{
		Parallelism: []int{1, 2, 5}[seed%3], Hosts: 1 + int(seed%2)*2, Restart: always,
		CheckpointInterval: 100 * time.Millisecond,
	}
	cfg.Events.Checkpoint = func(stats.Checkpoint) { committed.Store(int64(len(durable.Values()))) }
	if seed%4 >= 2 {
		cfg.Window = governor.Window{Batches: 1, Bytes: 256}
	}
	j := start(t, cfg, func(g *dataflow.Graph) {
		updates := gen.Records(g, "changes", changes, h.change, gen.Splits[change](1), gen.Rate[change](300))
		dataflow.Write(updates, "durable", durable.Sink())
		table := tableOf(updates)

		in := gen.Records(g, "in", probes, func(n int64) probe { return probe{n, committed.Load()} },
			gen.Splits[probe](5), gen.Rate[probe](1000),
			dataflow.EventTime(func(p probe) time.Time { return time.UnixMilli(p.N) }, 0))
		key := func(p probe) string { return keyOf(p.N % historyKeys) }
		in = dataflow.Lookup(in, "lookup", dataflow.Share(table), key, func(p probe, row string, _ bool) (probe, bool) {
			h.check(p, key(p), row)
			return p, true
		})
		out := killable(&k, dataflow.Consult(in, "consult", table, h.consult))
		byKey := dataflow.KeyBy(out, "by-key", func(p probe) int64 { return p.N % 2 })
		counts = dataflowtest.Collect(dataflow.Aggregate(dataflow.Window(byKey, window.Tumbling(20*time.Millisecond)),
			"count", agg.Count[probe]()), "counts")
	})
	live := j.disturb(&k, rand.New(rand.NewPCG(seed, 2)), 300*time.Millisecond)
	if err := j.wait(); err != nil || live == 0 || h.final.Load() == 0 {
		t.Fatalf("%d live changes, %d records after the last change, error %v", live, h.final.Load(), err)
	}
	got := counts.Values()
	isWrong := func(p window.Pane[int64, int64]) bool { return p.Value != 10 }
	if len(got) != probes/10 || slices.ContainsFunc(got, isWrong) {
		t.Errorf("%d windows, want %d of 10 records; %d were late", len(got), probes/10, j.count("count", "late"))
	}
}

// TestTableDoesNotHoldTime lets the records end while the source of the table goes on, without event times.
func TestTableDoesNotHoldTime(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var counts *dataflowtest.Collected[window.Pane[int64, int64]]
		cfg := actors.Config{Parallelism: 2, CheckpointInterval: 100 * time.Millisecond}
		j := start(t, cfg, func(g *dataflow.Graph) {
			table := tableOf(gen.Records(g, "changes", -1, func(int64) change { return change{"a", "b"} },
				gen.Splits[change](1), gen.Rate[change](0.1)))
			in := gen.Sequence(g, "in", 20, gen.Rate[int64](10), gen.Splits[int64](2),
				dataflow.EventTime(time.UnixMilli, 0))
			out := dataflow.Lookup(in, "lookup", dataflow.Share(table), func(int64) string { return "a" },
				func(n int64, _ string, _ bool) (int64, bool) { return n, true })
			all := dataflow.KeyBy(out, "all", func(int64) int64 { return 0 })
			counts = dataflowtest.Collect(dataflow.Aggregate(dataflow.Window(all, window.Tumbling(5*time.Millisecond)),
				"count", agg.Count[int64]()), "counts")
		})
		if warnings := j.Plan().Warnings; len(warnings) > 0 {
			t.Error(warnings)
		}
		pass(1500 * time.Millisecond)
		during := len(counts.Values())
		pass(2 * time.Second)
		if during == 0 || len(counts.Values()) != 4 {
			t.Errorf("%d windows while records come, and %d after their end", during, len(counts.Values()))
		}
		if err := j.stop(); err != nil {
			t.Error(err)
		}
	})
}

// largeTable looks up endless records in a table of rows of 1 KiB.
func largeTable(rows int64) func(*dataflow.Graph) {
	row := strings.Repeat("x", 1<<10)
	return func(g *dataflow.Graph) {
		table := tableOf(gen.Records(g, "changes", rows, func(n int64) change { return change{keyOf(n), row} },
			gen.Splits[change](1)))
		discard(dataflow.Lookup(gen.Sequence(g, "in", -1, gen.Rate[int64](10)), "lookup", dataflow.Share(table), keyOf,
			func(n int64, _ string, _ bool) (int64, bool) { return n, true }), "out")
	}
}

func TestCheckpointHasTableOnce(t *testing.T) {
	const rows = 500
	virtual.Test(t, func(t *testing.T) {
		var state atomic.Int64
		events := actors.Events{Checkpoint: func(c stats.Checkpoint) { state.CompareAndSwap(0, c.Entries) }}
		j := start(t, actors.Config{Parallelism: 5, CheckpointInterval: time.Second, Events: events}, largeTable(rows))
		pass(2500 * time.Millisecond)
		if n := state.Load(); n != 2*rows {
			t.Errorf("the checkpoint has %d entries, want %d of Upsert and as many of the lookup", n, rows)
		}
		for _, task := range j.Stats().Tasks {
			if task.Steps[0] == "lookup" && task.StateBytes < rows<<10 {
				t.Errorf("subtask %d has %d bytes of state in memory", task.Subtask, task.StateBytes)
			}
		}
	})
}

// TestCopiesCountAgainstGoal runs a table that fits a memory goal with one copy, and not with eight.
func TestCopiesCountAgainstGoal(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cfg := actors.Config{Goals: governor.Goals{Memory: 200 << 20}, Restart: once}
		flow := func(copies int) func(*dataflow.Graph) {
			row := strings.Repeat("x", 16<<10)
			return func(g *dataflow.Graph) {
				table := tableOf(gen.Records(g, "changes", 600, func(n int64) change { return change{keyOf(n), row} },
					gen.Splits[change](1), gen.Rate[change](1000)))
				dataflow.Consult(gen.Sequence(g, "in", 20, gen.Rate[int64](10)), "consult", table,
					func(int64, dataflow.View[string, string]) iter.Seq[int] { return slices.Values([]int{}) },
					dataflow.Parallelism(copies))
			}
		}
		if err := start(t, cfg, flow(1)).wait(); err != nil {
			t.Errorf("one copy: %v", err)
		}
		if err := start(t, cfg, flow(8)).wait(); err == nil || !strings.Contains(err.Error(), "-memory") {
			t.Errorf("eight copies: got %v, want an error about the goal", err)
		}
	})
}

func TestConsultInStages(t *testing.T) {
	script := dataflowtest.NewScript2[string, change]().
		Left(1, "none").Right(9, change{"b", "1"}, change{"a", "2"}).Left(2, "two").Watermark(3).
		Right(0, change{"b", ""}, change{"c", "3"}, change{"a", "4"}).Left(4, "changed")
	dataflowtest.Operator2(t, script, func(s dataflow.Stream[string], changes dataflow.Stream[change]) {
		out := dataflow.Consult(s, "consult", tableOf(changes),
			func(s string, v dataflow.View[string, string]) iter.Seq[string] {
				for key, row := range v.All() {
					s += " " + key + row
				}
				return slices.Values([]string{fmt.Sprint(s, " ", v.Len())})
			})
		dataflowtest.Expect(out, "out", "none 0", "two a2 b1 2", "changed a4 c3 2").At(1, 2, 4)
	})
}

// TestPreloadedTableIsWhole kills and rescales a flow while its table loads, and afterwards.
func TestPreloadedTableIsWhole(t *testing.T) {
	const rows, records = 5000, 1000
	for seed := range uint64(long.Cases(1, 1, 100)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				var k killer
				var partial atomic.Int64
				var out *dataflowtest.Collected[int64]
				cfg := actors.Config{
					Parallelism: []int{1, 2, 5}[seed%3], Hosts: 1 + int(seed%2), Restart: always,
					CheckpointInterval: 200 * time.Millisecond,
				}
				j := start(t, cfg, func(g *dataflow.Graph) {
					changes := gen.Records(g, "changes", rows, func(n int64) change { return change{keyOf(n), "row"} },
						gen.Splits[change](3), gen.Rate[change](rows), dataflow.Preload[change]())
					loading, _ := dataflow.TryMap(changes, "kill while loading", func(c change) (change, error) {
						return c, k.strike()
					})
					in := killable(&k, gen.Sequence(g, "in", records, gen.Rate[int64](records/2)))
					out = dataflowtest.Collect(dataflow.Consult(in, "consult", tableOf(loading),
						func(n int64, v dataflow.View[string, string]) iter.Seq[int64] {
							if _, ok := v.Get(keyOf(n * 5)); !ok || v.Len() != rows {
								partial.Add(1)
							}
							return slices.Values([]int64{n})
						}), "out")
				})
				j.disturb(&k, rand.New(rand.NewPCG(seed, 3)), 400*time.Millisecond)
				if err := j.wait(); err != nil || partial.Load() > 0 || len(out.Values()) != records {
					t.Errorf("%d results, %d from a partial table; error %v", len(out.Values()), partial.Load(), err)
				}
			})
		})
	}
}

// TestConsultInLaterRuns renames a step that consults a table, and adds one, which is filled.
func TestConsultInLaterRuns(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var rows atomic.Int64
		cfg := actors.Config{Dir: t.TempDir()}
		run := func(name string, opts ...dataflow.Option) error {
			cfg.Parallelism++
			j := start(t, cfg, func(g *dataflow.Graph) {
				table := tableOf(dataflowtest.FromSlice(g, "changes", []change{{"a", "1"}, {"b", "2"}}))
				in := gen.Sequence(g, "in", -1, gen.Rate[int64](100))
				count := func(_ int64, v dataflow.View[string, string]) iter.Seq[int] {
					rows.Store(int64(v.Len()))
					return slices.Values([]int{})
				}
				dataflow.Consult(in, "kept", table, func(int64, dataflow.View[string, string]) iter.Seq[int] {
					return slices.Values([]int{})
				})
				dataflow.Consult(in, name, table, count, opts...)
			})
			pass(time.Second)
			return j.stop()
		}
		if err := run("old"); err != nil {
			t.Fatal(err)
		}
		rows.Store(0)
		if err := run("new", dataflow.Alias("old")); err != nil || rows.Load() != 2 {
			t.Errorf("with an alias: %d rows, error %v", rows.Load(), err)
		}
		rows.Store(0)
		if err := run("other"); err != nil || rows.Load() != 2 {
			t.Errorf("a new step is filled with %d rows, error %v", rows.Load(), err)
		}
	})
}

// TestOneSourceFeedsBoth has the least credit, and a call behind the table. Nothing may wait in a circle.
func TestOneSourceFeedsBoth(t *testing.T) {
	const records = 1500
	for seed := range uint64(long.Cases(1, 1, 100)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				var k killer
				var out *dataflowtest.Collected[int64]
				cfg := actors.Config{
					Parallelism: 2, Hosts: 1 + int(seed%2), Restart: always,
					CheckpointInterval: 100 * time.Millisecond, Window: governor.Window{Batches: 1, Bytes: 256},
				}
				j := start(t, cfg, func(g *dataflow.Graph) {
					in := killable(&k, gen.Sequence(g, "in", records))
					changes := dataflow.Map(in, "change", func(n int64) change { return change{keyOf(n), "row"} })
					table := tableOf(changes)
					found := dataflow.Lookup(in, "lookup", dataflow.Share(table), keyOf,
						func(n int64, _ string, _ bool) (int64, bool) { return n, true })
					called, _ := dataflow.Call(found, "call", func(ctx context.Context, n int64) (int64, error) {
						return n, pause(ctx, 20*time.Millisecond)
					}, dataflow.Concurrency(4))
					out = dataflowtest.Collect(called, "out")
				})
				live := j.disturb(&k, rand.New(rand.NewPCG(seed, 4)), 300*time.Millisecond)
				got := slices.Sorted(slices.Values(out.Values()))
				if err := j.wait(); err != nil || len(got) != records || len(slices.Compact(got)) != records {
					t.Errorf("%d results after %d live changes, error %v", len(got), live, err)
				}
			})
		})
	}
}
