package sql_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

const thirdPlanner = "SET planner = 3;"

// TestBestRows replaces the best rows of streams by longer and shorter ones, through kills, rescales and evictions.
// Ties are in the order of the rows' encodings, as under planner 2.
func TestBestRows(t *testing.T) {
	queries := []struct{ ours, judged string }{
		{"SELECT DISTINCT ON (a) a, b, s FROM s1 ORDER BY a, b DESC", ", length(s), s"},
		{"SELECT DISTINCT ON (a) a, s FROM s1 ORDER BY a, b / 3 DESC", ", length(s), s"},
		{"SELECT id, s, r FROM (SELECT *, row_number() OVER (PARTITION BY a ORDER BY b DESC, id) r FROM s1) x WHERE r = 1", ""},
		{"SELECT id, b FROM s1 ORDER BY b DESC NULLS LAST, id LIMIT 1", ""},
	}
	for _, commits := range []bool{false, true} {
		t.Run(fmt.Sprint("commits=", commits), func(t *testing.T) {
			j, r, script := newJudge(t, drawnSchema), rand.New(rand.NewPCG(*from, 0)), thirdPlanner+drawnSchema
			j.commitIf(commits)
			for i, q := range queries {
				script += sinkOf("q"+strconv.Itoa(i), q.ours)
			}
			j.start(script)
			for round := range 8 {
				for i := range 300 {
					text := strings.Repeat("x", r.IntN(3)*r.IntN(60)) + strconv.Itoa(r.IntN(9))
					j.add("s1", fmt.Sprint(300*round+i, "|", r.IntN(40), "|", 2*round+r.IntN(4), "|0|", text))
				}
				j.disturb(r, round, script)
			}
			j.must(j.end())
			j.replay(func(checkpoint uint64, _ bool, sinks map[string]bag) {
				for i, q := range queries {
					name := "q" + strconv.Itoa(i)
					if d := surplus(sinks[name], j.answer(name, q.ours+q.judged)); len(d) > 0 {
						t.Fatalf("at checkpoint %d, %s has too many of %v", checkpoint, q.ours, d)
					}
				}
			})
		})
	}
}

// TestNewReaderOfBestRows fills a new query from the best rows of a stream.
func TestNewReaderOfBestRows(t *testing.T) {
	script := thirdPlanner + schema + keyed("best", "SELECT DISTINCT ON (k) k, v FROM u ORDER BY k, v DESC")
	w := started(t, script)
	w.add("u", "a|1", "a|3", "b|2", "c|5")
	w.must(w.catchUp(0))
	w.add("u", "c|6")
	w.deploy(script + keyed("total", "SELECT 1 AS k, sum(v) FROM best"))
	w.add("u", "b|4", "a|2")
	w.expect("total", "1|13")
}

// TestVersionsOfRankings checks that planner 3 changes the version of a ranking only if its state differs.
func TestVersionsOfRankings(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]bool{
		"SELECT a, b FROM s1 ORDER BY b LIMIT 1":                   true,
		"SELECT DISTINCT ON (a) a, b FROM s1 ORDER BY a, b":        true,
		"SELECT a, b FROM s1 ORDER BY b LIMIT 2":                   false,
		"SELECT a, b FROM s1 ORDER BY b LIMIT 1 OFFSET 1":          false,
		"SELECT a, b FROM s1 ORDER BY b FETCH FIRST ROW WITH TIES": false,
		"SELECT a, b FROM s1 LIMIT 1":                              false,
		"SELECT a, b FROM t1 ORDER BY b LIMIT 1":                   false,
	} {
		versions := map[int]bool{}
		for _, planner := range []string{secondPlanner, thirdPlanner} {
			w := newWorld(t)
			g, err := w.build(planner + drawnSchema + sinkOf("q", query))
			w.must(err)
			for _, s := range g.Steps {
				if s.Name == "q/top" {
					versions[s.Version] = true
				}
			}
		}
		if len(versions) == 0 || len(versions) == 2 != want {
			t.Errorf("%s has the versions %v", query, versions)
		}
	}
}
