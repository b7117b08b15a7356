//go:build system

package tables

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/test/kit/long"
)

type outputs map[string]*dataflowtest.Collected[update]

func (o outputs) collect(streams map[string]dataflow.Stream[update]) {
	for _, name := range slices.Sorted(maps.Keys(streams)) {
		if o[name] == nil {
			o[name] = dataflowtest.NewCollected[update]()
		}
		dataflow.Write(streams[name], name+" out", o[name].Sink(), dataflow.Fill())
	}
}

// TestRowsInAllModes has restarts and moves between all calls, state on a disk, and either input ahead.
func TestRowsInAllModes(t *testing.T) {
	for seed := range uint64(long.Cases(1, 1, 30)) {
		left, right := changes(seed, 60, 30), changes(seed, 10, teams)
		script := dataflowtest.NewScript2[change, change]().EitherAhead()
		for i := range right {
			script.Left(0, left[6*i:6*i+6]...).Right(0, right[i])
		}
		want := finalRows(left, right)
		dataflowtest.Operator2(t, script, func(l, r dataflow.Stream[change]) {
			tables := allTables(l, r)
			for _, name := range slices.Sorted(maps.Keys(tables)) {
				var rows []update
				for key, row := range want[name] {
					rows = append(rows, update{Key: key, After: row})
				}
				last := dataflow.Latest(tables[name], name+" at end", func(u update) string { return u.Key },
					dataflow.AtEnd())
				dataflowtest.Expect(last, name+" out", rows...).InAnyOrder()
			}
		})
	}
}

// TestForeignKeyChangesWithoutDeletion moves rows between foreign keys as fast as it can, on five subtasks.
func TestForeignKeyChangesWithoutDeletion(t *testing.T) {
	left, right, out := changes(1, 20_000, 20), changes(1, 500, teams), outputs{}
	for i := range left {
		left[i].Delete = false
	}
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		one := dataflow.Parallelism(1)
		source := func(name string, all []change) dataflow.Table[int, row] {
			byID := dataflow.KeyBy(dataflowtest.FromSlice(g, name+" in", all), name+" by id", id)
			return dataflow.Upsert(byID, name, rowOf, one)
		}
		joined := dataflow.JoinBy(source("players", left), "join", source("teams", right), foreign, joinTeam(false))
		out.collect(map[string]dataflow.Stream[update]{"left": asText(joined, "left")})
	}, func(c *actors.Config) { c.Parallelism = 5 })

	updates := out["left"].Values()
	if got, want := replay(t, "left", updates), finalRows(left, right)["left"]; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if i := slices.IndexFunc(updates, func(u update) bool { return u.Kind == dataflow.Deleted }); i >= 0 {
		t.Errorf("update %d deletes a row that has always existed: %+v", i, updates[i])
	}
}

// TestResultSharesMemory has an aggregate that returns the map that it changes.
func TestResultSharesMemory(t *testing.T) {
	type counts = map[int]int
	histogram := agg.Aggregate[change, counts, counts]{
		Name: "histogram", New: func() counts { return counts{} }, Result: func(a counts) counts { return a },
		Add: func(a counts, c change) counts { a[c.Row.Score]++; return a },
	}
	script := dataflowtest.NewScript[change]().At(0, change{}, change{Row: row{Score: 1}})
	for _, opts := range [][]dataflow.Option{nil, {dataflow.InOrder()}} {
		dataflowtest.Operator(t, script, func(s dataflow.Stream[change]) {
			table := dataflow.Fold(dataflow.KeyBy(s, "by id", id), "fold", histogram, opts...)
			dataflowtest.Expect(asText(table, "fold"), "out", update{Key: "0", After: "map[0:1]"},
				update{Key: "0", Kind: dataflow.Changed, Before: "map[0:1]", After: "map[0:1 1:1]"})
		})
	}
}

func TestMistakes(t *testing.T) {
	_, err := graphOf(func(g *dataflow.Graph) {
		in := dataflowtest.FromSlice(g, "in", []change{})
		players := upsert(in, "players")
		upsert(in, "never", dataflow.Expire(0))
		dataflow.Rank(players, "none", teamOf, 0, higherFirst)
		dataflow.Rank(players, "unordered", teamOf, 1, nil)
		dataflow.MapRows(players, "sorted", halve, dataflow.InOrder())
		dataflow.Regroup(players, "best", teamOf, agg.Max(score), dataflow.Expire(time.Hour))
		dataflow.MapRows(players, "spread", halve, dataflow.Parallelism(3))
		dataflow.JoinBy(players, "join", players, nil, joinTeam(true))
		type hidden struct{ score int }
		dataflow.Serve(dataflow.MapRows(players, "hide", func(_ int, r row) (hidden, bool) {
			return hidden{r.Score}, true
		}), "empty")
	})
	for _, want := range []string{
		`"never": keys expire after 0s`, `"none": the number of places is 0`, `"unordered": the comparison is nil`,
		`"sorted": option InOrder does not apply`, `"best": option Expire does not apply`,
		`"spread": with a parallelism of its own`, `"join": the foreign key function is nil`, `"empty": row: `,
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("no mention of %s in\n%v", want, err)
		}
	}

	_, err = graphOf(func(g *dataflow.Graph) {
		upsert(dataflowtest.FromSlice(g, "in", []change{}), "players", dataflow.Expire(time.Hour))
	})
	if err == nil || !strings.Contains(err.Error(), "needs event times") {
		t.Errorf("Expire without event times: %v", err)
	}
}

// TestForeignKeyScript has a row that refers to no team, to one, to another and to none again, and is then deleted.
// Each change makes one update.
func TestForeignKeyScript(t *testing.T) {
	const none = -1
	in := func(team int) change { return change{Row: row{Team: team}} }
	script := dataflowtest.NewScript2[change, change]().
		Right(0, change{ID: 1, Row: row{Score: 10}}, change{ID: 2, Row: row{Score: 20}}).
		Left(0, in(none)).Barrier().Left(0, in(1)).Barrier().Left(0, in(2)).Barrier().Left(0, in(none)).Barrier().
		Left(0, change{Delete: true})
	changed := func(before, after string) update {
		return update{Key: "0", Kind: dataflow.Changed, Before: before, After: after}
	}
	dataflowtest.Operator2(t, script, func(l, r dataflow.Stream[change]) {
		players, clubs := upsert(l, "players"), upsert(r, "teams")
		dataflowtest.Expect(asText(dataflow.JoinBy(players, "left join", clubs, foreign, joinTeam(false)), "left"), "a",
			update{Key: "0", After: "[0 -1]"}, changed("[0 -1]", "[0 10]"), changed("[0 10]", "[0 20]"),
			changed("[0 20]", "[0 -1]"), update{Key: "0", Kind: dataflow.Deleted, Before: "[0 -1]"})
		dataflowtest.Expect(asText(dataflow.JoinBy(players, "inner", clubs, foreign, joinTeam(true)), "inner"), "b",
			update{Key: "0", After: "[0 10]"}, changed("[0 10]", "[0 20]"),
			update{Key: "0", Kind: dataflow.Deleted, Before: "[0 20]"})
	})
}

// TestRankOfLargeGroups has groups of thousands of rows. In the end they are deleted, the best rows first.
func TestRankOfLargeGroups(t *testing.T) {
	all, out := changes(1, 30_000, 9000), outputs{}
	rows := rowsOf(all)
	ids := slices.Sorted(maps.Keys(rows))
	slices.SortStableFunc(ids, func(a, b int) int { return higherFirst(rows[a], rows[b]) })
	for _, id := range ids[:len(ids)/2] {
		all = append(all, change{ID: id, Delete: true})
	}
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		players := upsert(dataflowtest.FromSlice(g, "in", all), "rows")
		ranks := dataflow.Rank(players, "ranks", teamOf, places, higherFirst)
		out.collect(map[string]dataflow.Stream[update]{"ranks": asText(ranks, "ranks")})
	}, func(c *actors.Config) { c.Parallelism, c.CheckpointInterval = 1, time.Second })
	if got, want := replay(t, "ranks", out["ranks"].Values()), finalRows(all, nil)["ranks"]; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
