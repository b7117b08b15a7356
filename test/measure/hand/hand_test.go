package main

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/examples/nexmark/event"
	"github.com/flyball-stream/flyball/examples/nexmark/generate"
	"github.com/flyball-stream/flyball/examples/nexmark/query"
	"github.com/flyball-stream/flyball/test/measure"
)

// TestRowsEqualTheFlows compares the rows of each program with those of its flow: in a run with one checkpoint, in one
// with a checkpoint after each batch, and after restores from files that have lost their ends.
func TestRowsEqualTheFlows(t *testing.T) {
	t.Run("q5", func(t *testing.T) { compareRows(t, newQ5, query.Q5, nil) })
	t.Run("q8", func(t *testing.T) { compareRows(t, newQ8, query.Q8, nil) })
	t.Run("q20", func(t *testing.T) { compareRows(t, newQ20, query.Q20, nil) })
	t.Run("q9", func(t *testing.T) {
		compareRows(t, newQ9, query.Q9, func(r query.WinningBid) any { return r.ID })
	})
	t.Run("q19", func(t *testing.T) {
		compareRows(t, newQ19, query.Q19, func(r query.RankedBid) any { return [2]int64{r.Auction, r.RankNumber} })
	})
}

// compareRows compares a program with a flow. If there is a key, only the last row of each key counts.
func compareRows[T any, R comparable](
	t *testing.T, newProgram func(*worker[T, R]) program[T],
	flow func(query.Events, query.Settings) dataflow.Stream[R], key func(R) any,
) {
	t.Parallel()
	j := job{config: generate.Config{Seed: 7, Splits: workers, Rate: 400}, events: 15_001}
	var collected *dataflowtest.Collected[R]
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		events := generate.Read(g, "events", j.events, j.config, event.Timed(0))
		collected = dataflowtest.Collect(flow(events, query.Defaults()), "out")
	}, func(c *actors.Config) { c.CheckpointInterval = -1 })
	want := countRows(collected.Values(), key)

	var rows [workers][]R
	check := func(what string) totals {
		t.Helper()
		done, err := run(j, newProgram, func(id int, from int64, more []R) {
			rows[id] = append(rows[id][:from], more...)
		})
		if got := countRows(slices.Concat(rows[:]...), key); err != nil || len(want) < 10 || !maps.Equal(got, want) {
			t.Fatalf("%s: %d different rows are not the flow's %d; error %v", what, len(got), len(want), err)
		}
		return done
	}
	j.dir, j.interval = t.TempDir(), time.Hour
	check("one checkpoint")
	j.dir, j.interval = t.TempDir(), 0
	check("many checkpoints")

	j.interval = time.Hour
	for id, harm := range []func([]byte) []byte{
		func(log []byte) []byte { return log[:len(log)*3/4] },
		func(log []byte) []byte { log[len(log)/3]++; return log },
	} {
		path := filepath.Join(j.dir, []string{"worker-0", "worker-1"}[id])
		log, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, harm(log), 0o666); err != nil {
			t.Fatal(err)
		}
		if done := check("restored"); done.Read == 0 || done.Read == j.events {
			t.Errorf("the run has read %d of %d events, so it did not start in the middle", done.Read, j.events)
		}
	}
	if done := check("restored at the end"); done.Read != 0 || done.Rows != 0 {
		t.Errorf("after its end, a run has done %+v", done)
	}
}

func countRows[R comparable](rows []R, key func(R) any) map[R]int {
	if key != nil {
		last := map[any]R{}
		for _, r := range rows {
			last[key(r)] = r
		}
		rows = slices.Collect(maps.Values(last))
	}
	n := map[R]int{}
	for _, r := range rows {
		n[r]++
	}
	return n
}

// TestMain runs the command if a trial has started this program as another process.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "-trial" {
		main()
		return
	}
	m.Run()
}

// TestReport runs a pair of trials, and checks the ratio of the table with costs that it sets.
func TestReport(t *testing.T) {
	var results []result
	err := subjects[0].compare(t.Context(), 50_000, true, func(r result) error {
		if r.CPU <= 0 || r.Rows == 0 || r.Checkpoints == 0 {
			t.Errorf("%v: %v s, %+v", r.trial, r.CPU, r.totals)
		}
		r.CPU = float64(2 + 3*len(results))
		results = append(results, r)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if rows := measure.ReadRows(report(results)); len(rows) != 1 || rows[0]["ratio"] != "2.50" {
		t.Errorf("got the rows %q, want one with the ratio 2.50", rows)
	}
}
