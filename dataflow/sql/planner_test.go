package sql_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
)

const secondPlanner = "SET planner = 2;"

// TestPlans checks that the rules of planner 2 apply. Their results are checked by TestDrawnQueries.
func TestPlans(t *testing.T) {
	t.Parallel()
	const views = `
		CREATE VIEW wide AS SELECT x.id, x.a, y.s, (SELECT count(*) FROM t2 WHERE b = x.id) AS n
			FROM t1 x LEFT JOIN t2 y ON y.id = x.a;
		CREATE VIEW live AS SELECT x.a, y.s FROM s1 x LEFT JOIN t2 y ON y.id = x.a;
		CREATE VIEW tagged AS SELECT id, ARRAY[a, b] AS tags FROM t1;`
	for _, c := range []struct{ query, want string }{
		{"SELECT a FROM wide", "t1"},
		{"SELECT s FROM wide", "join(t1 t2)"},
		{"SELECT a FROM live", "join(s1 t2)"},
		{"SELECT x.a FROM t1 x LEFT JOIN t2 y ON y.a = x.a", "join(t1 t2)"},
		{"SELECT x.s, avg(y.n) FROM t1 x LEFT JOIN t2 y ON y.b = x.id GROUP BY x.id", "join(t1 group(t2))"},
		{"SELECT x.s, avg(y.n) FROM t1 x JOIN t2 y ON y.a = x.id GROUP BY 1", "group(join(t1 group(t2)))"},
		{"SELECT x.s, sum(1 / y.n) FROM t1 x JOIN t2 y ON y.a = x.id GROUP BY 1", "group(join(t1 t2))"},
		{"SELECT x.s, sum(y.b::float8) FROM t1 x JOIN t2 y ON y.a = x.id GROUP BY 1", "group(join(t1 t2))"},
		{"SELECT 1 FROM t1 x JOIN t1 y ON y.s = x.s JOIN t2 z ON z.a = x.id AND z.b = y.id", "join(join(t1 t2) t1)"},
		{"SELECT 1 FROM t1 x, t1 y, t2 z WHERE y.s = x.s AND z.id = x.a AND z.b = y.id", "join(join(t1 t2) t1)"},
		{"SELECT id FROM tagged WHERE EXISTS (SELECT FROM t2 WHERE id = ANY (tags))", "join(t1 join(group(t1) t2))"},
		{"SELECT id FROM t1 WHERE a > (SELECT avg(a) FROM t1)", "threshold(t1 group(t1))"},
		{"SELECT id FROM t1 x WHERE n <= 2 * (SELECT avg(n) FROM t2 WHERE s = x.s)", "threshold(t1 group(t2))"},
	} {
		if got := shapeOfScript(t, secondPlanner+drawnSchema+views+sinkOf("q", c.query)); got != c.want {
			t.Errorf("%s\nhas the plan %s, want %s", c.query, got, c.want)
		}
	}
}

// TestClockInSubquery checks that a bound from a subquery does not make all rows move with the clock.
func TestClockInSubquery(t *testing.T) {
	t.Parallel()
	for _, query := range []string{
		"SELECT id FROM t1, (SELECT now() - interval '1 day' AS cutoff) p WHERE to_timestamp(a) > p.cutoff",
		"WITH p AS (SELECT now() AS cutoff) SELECT id FROM p JOIN t1 ON to_timestamp(a) > p.cutoff",
		"SELECT id FROM (SELECT id, now() - to_timestamp(a) AS age FROM t1) x WHERE age < interval '1 hour'",
	} {
		g, err := newWorld(t).build(drawnSchema + sinkOf("q", query))
		if err != nil {
			t.Fatal(err)
		}
		if warnings := fmt.Sprint(g.Warnings); strings.Contains(warnings, "at each commit") {
			t.Errorf("%s: %s", query, warnings)
		}
	}
}

// TestNewReaderOfRanking adds a query on a table that ranks all rows of a stream.
func TestNewReaderOfRanking(t *testing.T) {
	script := schema + keyed("ranks", "SELECT k, rank() OVER (ORDER BY v) FROM u")
	w := started(t, script)
	w.add("u", "a|1", "b|3")
	w.must(w.catchUp(0))
	w.deploy(script + keyed("best", "SELECT k, rank FROM ranks WHERE rank <= 2"))
	w.add("u", "c|2")
	w.expect("best", "a|1", "c|2")
}

// TestNewReaderOfUnusedRanking adds a query on a table of a stream, whose query ranks rows and ignores their ranks.
func TestNewReaderOfUnusedRanking(t *testing.T) {
	script := thirdPlanner + schema +
		keyed("sums", "SELECT k, sum(v) FROM (SELECT k, v, rank() OVER (ORDER BY v) FROM u) x GROUP BY k")
	w := started(t, script)
	w.add("u", "a|1", "b|3")
	w.deploy(script + keyed("large", "SELECT k, sum FROM sums WHERE sum > 2"))
	w.add("u", "a|2")
	w.expect("large", "a|3", "b|3")
}

// TestChangeOfPlan changes the planner, and then gives an inlined view a second reader.
func TestChangeOfPlan(t *testing.T) {
	script := schema + "CREATE VIEW pairs AS SELECT k, a.v, b.v AS w FROM t a JOIN t b USING (k);" +
		keyed("q", "SELECT k, max(v), count(*) FROM pairs GROUP BY k") +
		keyed("p", "SELECT k, max(v) FROM u GROUP BY k")
	w := started(t, script)
	w.add("u", "a|9")
	w.add("t", "1|a|2", "2|a|3")
	w.must(w.catchUp(0))
	w.clear("q")
	w.deploy(secondPlanner + script)
	w.add("t", "3|a|4")
	w.expect("q", "a|4|9")
	w.clear("q")
	w.deploy(secondPlanner + script + keyed("r", "SELECT k, sum(w) FROM pairs GROUP BY k"))
	w.add("u", "a|1")
	w.add("t", "DELETE 3|a|4")
	w.expect("q", "a|3|4")
	w.expect("r", "a|10")
	w.expect("p", "a|9")
}

// TestLargeKeys grows the trees of a few keys to several levels, and empties them, through kills and evictions.
func TestLargeKeys(t *testing.T) {
	queries := []string{
		"SELECT x.id, length(x.s), y.id AS y FROM t1 x FULL JOIN t2 y ON x.a = y.a AND x.b < y.b AND x.s > y.s",
		"SELECT a, min(s), count(DISTINCT s), percentile_cont(0.5) WITHIN GROUP (ORDER BY b) FROM t1 GROUP BY a",
		"SELECT percentile_disc(0.9) WITHIN GROUP (ORDER BY s DESC) FROM t1",
		"SELECT id FROM t1 ORDER BY s, id LIMIT 20 OFFSET 5",
		"SELECT id, length(s) FROM t1 WHERE b >= (SELECT avg(b) FROM t2)",
		"SELECT id, r FROM (SELECT id, rank() OVER (PARTITION BY a ORDER BY b / 9) r FROM s1) x WHERE r <= 7",
		"SELECT id, r FROM (SELECT id, dense_rank() OVER (ORDER BY b DESC) r FROM s1) x WHERE r = 2",
		"SELECT b / 5 AS b FROM s1 ORDER BY 1 LIMIT 6 OFFSET 2",
		// Other systems have had wrong results for these, by the same rules.
		"SELECT count(*) FROM t2 c LEFT JOIN t1 o ON o.b = c.b",
		"SELECT count(*), sum(2) FROM t2 c LEFT JOIN t1 o ON true",
		"SELECT count(o.b) FROM t2 c LEFT JOIN t1 o ON o.b = c.b GROUP BY c.b HAVING count(o.b) >= 0",
	}
	j, r, script := newJudge(t, drawnSchema), rand.New(rand.NewPCG(*from, 0)), secondPlanner+drawnSchema
	for i, query := range queries {
		script += sinkOf("q"+strconv.Itoa(i), query)
	}
	rows := long.Cases(200, 200, 1000)
	rowOf := func(id int) string {
		text := strings.Repeat("x", r.IntN(4)*r.IntN(300))
		return fmt.Sprint(id, "|", r.IntN(2), "|", r.IntN(100), "|0|", text, r.IntN(9))
	}
	j.start(script)
	for round := range 6 {
		for _, id := range r.Perm(rows)[:rows/2] {
			j.add("t1", rowOf(id))
			j.add("s1", rowOf(id))
		}
		for id := 0; id < rows && round == 4; id++ {
			j.add("t1", "DELETE "+rowOf(id))
		}
		j.add("t2", rowOf(r.IntN(3)), rowOf(r.IntN(3)))
		j.disturb(r, round, script)
	}
	j.must(j.end())
	j.replay(func(checkpoint uint64, _ bool, sinks map[string]bag) {
		for i, query := range queries {
			name := "q" + strconv.Itoa(i)
			if d := surplus(sinks[name], j.answer(name, query)); len(d) > 0 {
				t.Fatalf("at checkpoint %d, %s has too many of %v", checkpoint, query, d)
			}
		}
	})
}

// Under planner 3, the readers of a view come and go without a change to the queries that cannot be filled again.
func TestReadersOfViewComeAndGo(t *testing.T) {
	script := thirdPlanner + schema + `
		CREATE VIEW pairs AS SELECT a.k, a.v, b.v AS w FROM t a JOIN t b USING (id);
		CREATE VIEW totals AS SELECT k, sum(v) v FROM pairs GROUP BY k;
		CREATE VIEW highest AS SELECT k, max(v) v, min(v) w FROM t GROUP BY k;` +
		keyed("q", "SELECT k, sum(u.v * totals.v) FROM u JOIN totals USING (k) GROUP BY k") +
		sinkOf("c", "SELECT k, v FROM highest")
	w := started(t, script)
	w.add("t", "1|a|2")
	w.add("u", "a|1")
	w.deploy(script + keyed("r", "SELECT k, sum(pairs.w + highest.w) FROM pairs JOIN highest USING (k) GROUP BY k"))
	w.add("u", "a|10")
	w.expect("r", "a|4")
	w.deploy(script)
	w.add("u", "a|100")
	w.expect("q", "a|222")
	w.expect("c", "a|2")
}

// The order of statements, and the choice between a view and a subquery, must not change the order of joins.
func TestOrderOfJoinsFollowsFromQuery(t *testing.T) {
	t.Parallel()
	const (
		latest = "SELECT * FROM (SELECT *, row_number() OVER (PARTITION BY v_c ORDER BY v) r FROM visit) x WHERE r < 2"
		view   = thirdPlanner + salesSchema + "CREATE VIEW latest AS " + latest + ";"
		query  = "SELECT * FROM orders JOIN latest ON v_c = o_c JOIN customer ON c = o_c JOIN line ON l_o = o"
	)
	other := sinkOf("p", "TABLE latest")
	want := shapeOfScript(t, view+sinkOf("q", query))
	for _, script := range []string{
		view + other + sinkOf("q", query),
		thirdPlanner + salesSchema + sinkOf("q", "WITH latest AS ("+latest+") "+query),
		thirdPlanner + salesSchema + sinkOf("q", strings.Replace(query, "latest", "("+latest+") latest", 1)),
	} {
		if got := shapeOfScript(t, script); got != want {
			t.Errorf("%s\nhas the plan %s, want %s", script, got, want)
		}
	}
}
