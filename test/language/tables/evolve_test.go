//go:build system

package tables

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// runHalf runs a flow of about a second for half of that, and returns the configuration that resumes it.
func runHalf(t *testing.T, build func(*dataflow.Graph)) actors.Config {
	t.Helper()
	cfg := actors.Config{Dir: t.TempDir(), Parallelism: 2}
	r := start(t, cfg, build)
	pass(500 * time.Millisecond)
	r.stop()
	must(t, r.wait())
	return cfg
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("no mention of %s in: %v", part, err)
		}
	}
}

// TestVerbsAddedLater adds steps behind a table that has rows.
func TestVerbsAddedLater(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		left, right, out := changes(1, 1000, 20), changes(1, 200, teams), outputs{}
		cfg := runHalf(t, func(g *dataflow.Graph) {
			upsert(paced(g, "left", left), "players")
			upsert(paced(g, "right", right), "teams")
		})
		r := start(t, cfg, func(g *dataflow.Graph) {
			out.collect(allTables(paced(g, "left", left), paced(g, "right", right)))
		})
		must(t, r.wait())
		want := finalRows(left, right)
		for table, step := range map[string]string{"ranks": "ranks", "best": "best", "inner": "inner/match"} {
			if got := replay(t, table, out[table].Values()); !maps.Equal(got, want[table]) {
				t.Errorf("table %s:\ngot  %v\nwant %v", table, got, want[table])
			}
			if n := r.Stats().Counters[stats.CounterKey{Step: step, Name: "unknown rows"}]; n > 0 {
				t.Errorf("step %s has counted %d unknown rows", step, n)
			}
		}
	})
}

func TestChangesBetweenRuns(t *testing.T) {
	type table = dataflow.Table[int, row]
	ranks := func(name string, n int, compare func(a, b row) int, opts ...dataflow.Option) func(table) {
		return func(t table) { dataflow.Rank(t, name, teamOf, n, compare, opts...) }
	}
	join := func(name string, opts ...dataflow.Option) func(table) {
		return func(t table) { dataflow.JoinBy(t, name, t, foreign, joinTeam(false), opts...) }
	}
	nothing, top := func(table) {}, ranks("top", 3, higherFirst)
	for name, c := range map[string]struct {
		before, after func(table)
		refusal       string
	}{
		"rank renamed":  {top, ranks("best", 3, higherFirst, dataflow.Alias("top")), ""},
		"join renamed":  {join("old"), join("new", dataflow.Alias("old")), ""},
		"more places":   {top, ranks("top", 4, higherFirst), ""},
		"reverse order": {top, ranks("top", 3, func(a, b row) int { return higherFirst(b, a) }), "not in the order"},
		"serve added":   {nothing, func(t table) { dataflow.Serve(t, "served") }, ""},
		"count added": {nothing, func(t table) {
			dataflow.Regroup(t, "count", teamOf, agg.Count[row]())
		}, ""},
		"behind Latest": {nothing, func(t table) {
			key := func(u dataflow.Update[int, row]) int { return u.Key }
			top(dataflow.TableOf(dataflow.Latest(t.Updates(), "latest", key, dataflow.AtBarrier())))
		}, ""},
		"with its own table": {nothing, func(t table) {
			updates := dataflow.Map(t.Updates(), "changes", func(u dataflow.Update[int, row]) change {
				return change{ID: u.Key, Row: u.After}
			})
			top(upsert(updates, "recent"))
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				all := changes(1, 300, 40)
				cfg := runHalf(t, func(g *dataflow.Graph) { c.before(upsert(paced(g, "in", all), "players")) })
				err := start(t, cfg, func(g *dataflow.Graph) { c.after(upsert(paced(g, "in", all), "players")) }).wait()
				if c.refusal == "" {
					must(t, err)
					return
				}
				wantError(t, err, c.refusal)
			})
		})
	}
}

// TestExpireAddedLater checks that the stored values stay, and expire in the end.
func TestExpireAddedLater(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		all, out, sums := changes(1, 600, 10), outputs{}, map[string]int{}
		cfg := runHalf(t, func(g *dataflow.Graph) { out.collect(expiring(paced(g, "in", all))) })
		must(t, start(t, cfg, func(g *dataflow.Graph) {
			out.collect(expiring(paced(g, "in", all), dataflow.Expire(time.Hour)))
		}).wait())

		for _, table := range []string{"upsert", "fold"} {
			if rows := replay(t, table, out[table].Values()); len(rows) > 0 {
				t.Errorf("table %s still has %v", table, rows)
			}
		}
		last := map[string]string{}
		for _, u := range out["rolling"].Values() {
			last[u.Key] = u.After
		}
		for _, c := range all {
			sums[fmt.Sprint(c.ID)] += c.Row.Score
		}
		if fmt.Sprint(last) != fmt.Sprint(sums) {
			t.Errorf("the totals are %v, want %v", last, sums)
		}
	})
}
