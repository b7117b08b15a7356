package sql_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/plan"
)

const threeTables = drawnSchema + "CREATE TABLE t3 (id int PRIMARY KEY, a int, s text) WITH (connector = 'mem');"

// adviceOf returns the advice for a script without its remedies.
func adviceOf(g *plan.Graph) string {
	var all []string
	for _, a := range g.Advice {
		finding, _, _ := strings.Cut(a.Text, ";")
		all = append(all, finding)
	}
	return strings.Join(all, "; ")
}

func TestAdviceOnJoins(t *testing.T) {
	t.Parallel()
	const (
		pair   = "SELECT x.n, y.s FROM t1 x JOIN t2 y ON y.id = x.a"
		triple = "SELECT x.n, y.s, z.a FROM t1 x JOIN t2 y ON y.id = x.a JOIN t3 z ON z.id = y.b"
		outer  = "SELECT x.n, y.s FROM t1 x LEFT JOIN t2 y ON y.id = x.a"
		same   = "q0 and q1 each store the join of t1 and t2 on t1.a = t2.id"
		views  = "CREATE VIEW j AS " + pair + "; CREATE VIEW renamed AS SELECT a AS other, n FROM t1 WHERE b > 0;" +
			"CREATE VIEW sums AS SELECT a, sum(n) FROM t1 GROUP BY a;"
		ofView = "SELECT sum, s FROM sums JOIN t3 ON t3.id = sums.a"
		timed  = "SELECT x.v FROM s x JOIN s y ON x.k = y.k AND y.at BETWEEN x.at AND x.at + interval "
	)
	for _, c := range []struct {
		queries []string
		want    string
	}{
		{[]string{pair, "SELECT y.b FROM t2 y, t1 x WHERE x.a = y.id AND x.n > y.n"}, same},
		{[]string{pair, "SELECT r.n, s FROM renamed r JOIN t2 ON other = id"}, same},
		{[]string{pair, "WITH p AS (" + pair + ") TABLE p UNION TABLE p"}, same},
		{[]string{pair, "SELECT y.s, x.s AS t, count(*) FROM t1 x JOIN t2 y ON y.id = x.a GROUP BY 1, 2"}, same},
		{[]string{"TABLE j", "TABLE j", pair}, "j and q2 each store the join of t1 and t2 on t1.a = t2.id"},
		{[]string{triple, "SELECT x.n, y.s, z.a FROM t3 z, t2 y, t1 x WHERE y.id = x.a AND z.id = y.b", triple},
			"q0, q1 and q2 each store the join of "},
		{[]string{triple, triple}, "q0 and q1 each store the join of "},
		{[]string{outer, "SELECT x.b, y.s FROM t2 y RIGHT JOIN t1 x ON y.id = x.a WHERE x.n > 0"},
			"q0 and q1 each store the outer join of t1 and t2 on t1.a = t2.id"},
		{[]string{ofView, ofView}, "q0 and q1 each store the join of sums and t3 on sums.a = t3.id"},
		{[]string{timed + "'1 h'", timed + "'1 h'"}, "q0 and q1 each store the join of s and s on s.k = s.k and "},
		{[]string{"TABLE j", "SELECT s, sum(n) FROM j GROUP BY s"}, ""},
		{[]string{pair, "SELECT x.n, y.s FROM t1 x JOIN t2 y ON y.b = x.a"}, ""},
		{[]string{pair, outer}, ""},
		{[]string{outer, outer + " AND y.b > 0"}, ""},
		{[]string{outer, outer + " AND y.b > x.b"}, ""},
		{[]string{outer, "SELECT x.n, y.s FROM t2 y LEFT JOIN t1 x ON y.id = x.a"}, ""},
		{[]string{timed + "'1 h'", timed + "'2 h'"}, ""},
	} {
		for planner := 1; planner <= 3; planner++ {
			script := fmt.Sprintf("SET planner = %d;", planner) + threeTables + schema + views
			for i, q := range c.queries {
				script += sinkOf(fmt.Sprint("q", i), q)
			}
			w := newWorld(t)
			g, err := w.build(script)
			w.must(err)
			g.Advice = slices.DeleteFunc(g.Advice, isOfPlanner)
			if got := adviceOf(g); !strings.HasPrefix(got, c.want) || len(g.Advice) != min(len(c.want), 1) {
				t.Errorf("under planner %d, %q have the advice %q, want %q", planner, c.queries, got, c.want)
			}
		}
	}
}

func isOfPlanner(advice plan.Warning) bool { return strings.HasPrefix(advice.Text, "planner ") }

// A job with a stream, or with written changes, could not resume after the advice.
func TestAdviceOnJoinsSaysWhenStateIsLost(t *testing.T) {
	t.Parallel()
	const (
		pair    = "SELECT x.n, y.s FROM t1 x JOIN t2 y ON y.id = x.a"
		view    = "CREATE VIEW j AS " + pair + ";"
		changes = "CREATE TABLE q1 WITH (connector = 'mem', changes = 'weights') AS "
		keyed   = "CREATE TABLE q%d WITH (connector = 'mem', key = 'n') AS %s;"
	)
	first := fmt.Sprintf(keyed, 0, pair)
	for second, want := range map[string]string{
		fmt.Sprintf(keyed, 1, pair): "",
		changes + pair + ";":        "q1 has the option changes, so its written rows would not be retracted",
		view + fmt.Sprintf(keyed, 1, "SELECT n FROM j UNION SELECT v FROM s") + fmt.Sprintf(keyed, 2, "TABLE j"): "q1 " +
			"reads the stream s, whose past rows cannot be backfilled",
	} {
		w := newWorld(t)
		g, err := w.build(drawnSchema + schema + first + second)
		w.must(err)
		g.Advice = slices.DeleteFunc(g.Advice, isOfPlanner)
		if len(g.Advice) != 1 {
			t.Fatalf("%s has the advice %v", second, g.Advice)
		}
		if _, got, _ := strings.Cut(g.Advice[0].Text, "with new state, because "); got != want {
			t.Errorf("%s has the advice %q, want the reason %q", second, g.Advice[0].Text, want)
		}
	}
}

// A join of aggregates stores a row for each key, which is less than a shared join would.
func TestNoAdviceOnJoinsOfAggregates(t *testing.T) {
	t.Parallel()
	const query = "SELECT y.s, sum(x.n) FROM t1 x JOIN t2 y ON y.id = x.a GROUP BY 1"
	w := newWorld(t)
	g, err := w.build("SET planner = 2;" + drawnSchema + sinkOf("q0", query) + sinkOf("q1", query))
	w.must(err)
	if g.Advice != nil {
		t.Errorf("the advice is %v", g.Advice)
	}
}

// Queries that follow the advice have one join, and the rows that PostgreSQL gives for them as they were.
func TestSharingAJoin(t *testing.T) {
	const join = "t1 x JOIN t2 y ON y.id = x.a"
	j, d := newJudge(t, drawnSchema), &drawer{Rand: rand.New(rand.NewPCG(1, 0))}
	before, after := "", "CREATE VIEW pairs AS SELECT x.b, x.s, y.a, x.n FROM "+join+";"
	queries := map[string]string{}
	for name, q := range map[string][2]string{
		"q0": {"SELECT x.s, y.a, sum(x.n) FROM " + join + " GROUP BY 1, 2", "SELECT s, a, sum(n) FROM pairs GROUP BY 1, 2"},
		"q1": {"SELECT x.b, y.a FROM " + join + " WHERE x.n > 1", "SELECT b, a FROM pairs WHERE n > 1"},
	} {
		queries[name], before, after = q[0], before+sinkOf(name, q[0]), after+sinkOf(name, q[1])
	}
	for planner := 1; planner <= 3; planner++ {
		for script, want := range map[string]int{before: 2, after: 1} {
			g, err := j.build(fmt.Sprintf("SET planner = %d;", planner) + drawnSchema + script)
			j.must(err)
			g.Advice = slices.DeleteFunc(g.Advice, isOfPlanner)
			joins := 0
			for _, s := range g.Steps {
				if s.Kind == "join" {
					joins++
				}
			}
			if joins != want || len(g.Advice) != want-1 || g.Warnings != nil {
				t.Errorf("%s\nhas %d joins, the advice %v and the warnings %v", script, joins, g.Advice, g.Warnings)
			}
		}
	}

	j.start(drawnSchema + after)
	for range 5 {
		d.feed(j.world)
		j.must(j.catchUp(0))
	}
	j.must(j.end())
	j.replay(func(checkpoint uint64, _ bool, sinks map[string]bag) {
		for name, query := range queries {
			if d := surplus(sinks[name], j.answer(name, query)); len(d) > 0 {
				t.Errorf("at checkpoint %d, %s has too many of %v", checkpoint, name, d)
			}
		}
	})
}
