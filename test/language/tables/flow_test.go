//go:build system

package tables

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A change sets or deletes the row of a player, or of a team.
type change struct {
	ID     int
	Row    row
	Delete bool
	At     time.Duration
}

// A row is not comparable.
type row struct {
	Team, Score int
	Tags        []string
}

const (
	teams    = 7
	places   = 3
	disorder = 20 * time.Second
)

func id(c change) int                { return c.ID }
func rowOf(c change) (row, bool)     { return c.Row, !c.Delete }
func timeOf(c change) time.Time      { return time.Unix(0, int64(c.At)) }
func teamOf(_ int, r row) int        { return r.Team }
func score(r row) int                { return r.Score }
func higherFirst(a, b row) int       { return cmp.Compare(b.Score, a.Score) }
func halve(_ int, r row) (int, bool) { return r.Score / 2, r.Score%3 != 0 }

// changes returns n random changes of some keys, with ties of scores and times, and with disorder.
func changes(seed uint64, n, keys int) (all []change) {
	r := rand.New(rand.NewPCG(seed, uint64(keys)))
	for i := range n {
		c := change{ID: r.IntN(keys), Delete: r.IntN(5) == 0, Row: row{Team: r.IntN(teams), Score: r.IntN(12)}}
		c.Row.Tags = []string{fmt.Sprint("tag ", r.IntN(2))}
		c.At = time.Duration(i/2+r.IntN(int(disorder/time.Second))) * time.Second
		all = append(all, c)
	}
	return all
}

// rowsOf returns the rows that changes leave.
func rowsOf(changes []change) map[int]row {
	rows := map[int]row{}
	for _, c := range changes {
		rows[c.ID] = c.Row
		if c.Delete {
			delete(rows, c.ID)
		}
	}
	return rows
}

// An update is one of any table, as text.
type update = dataflow.Update[string, string]

func asText[K comparable, V any](t dataflow.Table[K, V], name string) dataflow.Stream[update] {
	return dataflow.Map(t.Updates(), name+" as text", func(u dataflow.Update[K, V]) update {
		text := update{Key: fmt.Sprint(u.Key), Kind: u.Kind}
		if u.Kind != dataflow.Inserted {
			text.Before = fmt.Sprint(u.Before)
		}
		if u.Kind != dataflow.Deleted {
			text.After = fmt.Sprint(u.After)
		}
		return text
	})
}

func upsert(s dataflow.Stream[change], name string, opts ...dataflow.Option) dataflow.Table[int, row] {
	return dataflow.Upsert(dataflow.KeyBy(s, name+" by id", id), name, rowOf, opts...)
}

// scores is an aggregate that depends on the order of its rows, and returns its own accumulator.
var scores = agg.Aggregate[row, []int, []int]{
	Name: "scores", Add: func(a []int, r row) []int { return append(a, r.Score) },
	Result: func(a []int) []int { return a },
}

func joinTeam(inner bool) func(int, row, *row) ([]int, bool) {
	return func(_ int, player row, team *row) ([]int, bool) {
		if team == nil {
			return []int{player.Score, -1}, !inner
		}
		return []int{player.Score, team.Score}, true
	}
}

func foreign(r row) int { return r.Team }

// allTables adds a table of each kind, and returns their updates by name.
func allTables(left, right dataflow.Stream[change]) map[string]dataflow.Stream[update] {
	players, clubs := upsert(left, "players"), upsert(right, "teams")
	return map[string]dataflow.Stream[update]{
		"players": asText(players, "players"),
		"halves":  asText(dataflow.MapRows(players, "halves", halve), "halves"),
		"best":    asText(dataflow.Regroup(players, "best", teamOf, agg.Max(score)), "best"),
		"scores":  asText(dataflow.Regroup(players, "scores", teamOf, scores), "scores"),
		"ranks":   asText(dataflow.Rank(players, "ranks", teamOf, places, higherFirst), "ranks"),
		"first":   asText(dataflow.Rank(players, "first", teamOf, 1, higherFirst), "first"),
		"inner":   asText(dataflow.JoinBy(players, "inner", clubs, foreign, joinTeam(true)), "inner"),
		"left":    asText(dataflow.JoinBy(players, "left join", clubs, foreign, joinTeam(false)), "left"),
	}
}

// finalRows is the oracle of allTables.
func finalRows(left, right []change) map[string]map[string]string {
	all := map[string]map[string]string{}
	set := func(table string, key, value any) {
		if all[table] == nil {
			all[table] = map[string]string{}
		}
		all[table][fmt.Sprint(key)] = fmt.Sprint(value)
	}

	players, clubs, members := rowsOf(left), rowsOf(right), map[int][]int{}
	for _, id := range slices.Sorted(maps.Keys(players)) {
		p := players[id]
		members[p.Team] = append(members[p.Team], id)
		set("players", id, p)
		if p.Score%3 != 0 {
			set("halves", id, p.Score/2)
		}
		set("left", id, []int{p.Score, -1})
		if club, ok := clubs[p.Team]; ok {
			set("left", id, []int{p.Score, club.Score})
			set("inner", id, []int{p.Score, club.Score})
		}
	}
	for team, ids := range members {
		var list []int
		for _, id := range ids {
			list = append(list, players[id].Score)
		}
		set("scores", team, list)
		set("best", team, slices.Max(list))
		slices.SortStableFunc(ids, func(a, b int) int { return players[b].Score - players[a].Score })
		set("first", fmt.Sprintf("{%d 1}", team), fmt.Sprintf("{%d %v}", ids[0], players[ids[0]]))
		for i, id := range ids[:min(places, len(ids))] {
			set("ranks", fmt.Sprintf("{%d %d}", team, i+1), fmt.Sprintf("{%d %v}", id, players[id]))
		}
	}
	return all
}

// replay returns the rows that updates leave. Each must follow from the one before, and change something.
func replay(t *testing.T, table string, updates []update) map[string]string {
	t.Helper()
	rows := map[string]string{}
	for i, u := range updates {
		before, had := rows[u.Key]
		if had == (u.Kind == dataflow.Inserted) || before != u.Before || u.Before == u.After {
			t.Fatalf("table %s: update %d is %+v, and the row was %q", table, i, u, before)
		}
		rows[u.Key] = u.After
		if u.Kind == dataflow.Deleted {
			delete(rows, u.Key)
		}
	}
	return rows
}

// paced adds a source that reads changes within about a second.
func paced(g *dataflow.Graph, name string, all []change) dataflow.Stream[change] {
	return gen.Records(g, name, int64(len(all)), func(i int64) change { return all[i] },
		gen.Splits[change](1), gen.Rate[change](float64(len(all))), dataflow.EventTime(timeOf, disorder))
}

func graphOf(build func(*dataflow.Graph)) (*plan.Graph, error) {
	f := dataflow.Define("tables", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
	return f.Build(f.Params())
}

// A run is a job in the background.
type run struct {
	*actors.Job
	stop context.CancelFunc
	wait func() error // also closes the job
}

func start(t *testing.T, cfg actors.Config, build func(*dataflow.Graph)) run {
	t.Helper()
	g, err := graphOf(build)
	if err != nil {
		t.Fatal(err)
	}
	cfg.CheckpointInterval = cmp.Or(cfg.CheckpointInterval, 200*time.Millisecond)
	cfg.Restart.Backoff, cfg.StoreBytes = cmp.Or(cfg.Restart.Backoff, time.Millisecond), 16<<20
	j, err := actors.New(g, cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- j.Run(ctx) }()
	return run{j, stop, func() error {
		err := <-done
		return cmp.Or(err, j.Close())
	}}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// pass lets virtual time pass.
func pass(d time.Duration) { <-time.After(d) }
