package sql_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql"
	"github.com/flyball-stream/flyball/test/kit/long"
)

const orderedSchema = drawnSchema + `
CREATE VIEW plain AS SELECT id, a, s FROM t1 ORDER BY b DESC NULLS LAST, -id;
CREATE VIEW sums AS SELECT a, count(*) c FROM s1 GROUP BY a ORDER BY sum(b) DESC, a;
CREATE VIEW nested AS SELECT a + 1 x FROM sums WHERE c > 1;
CREATE VIEW best AS SELECT s FROM s1 ORDER BY b, id DESC LIMIT 6;
`

// PostgreSQL's answer to each query does not depend on how it stores the rows.
var orderedQueries = []string{
	"SELECT * FROM plain LIMIT 2",
	"SELECT s FROM plain WHERE a > 0 OFFSET 1 FETCH FIRST 2 ROWS ONLY",
	"SELECT * FROM sums LIMIT 1",
	"SELECT * FROM nested LIMIT 2",
	"SELECT string_agg(s, '') FROM best",
	"SELECT * FROM (SELECT * FROM best LIMIT 4) x LIMIT 2 OFFSET 1",
	"WITH w AS (SELECT a FROM t1 GROUP BY a ORDER BY max(id)) SELECT (SELECT a FROM w LIMIT 1), array_agg(a) FROM w",
	"SELECT array_agg(id), string_agg(s, a::text) FILTER (WHERE id > 2), jsonb_agg(a), " +
		"jsonb_object_agg(id % 2, s) FROM plain",
	"SELECT a, array_agg(s) FROM (SELECT * FROM s1 ORDER BY a, id DESC) x GROUP BY a",
	"SELECT array_agg(DISTINCT a) FROM plain",
	"SELECT DISTINCT ON (a) a, s FROM (SELECT * FROM s1 ORDER BY a, id DESC) x",
	"SELECT DISTINCT ON (a) a, s FROM (SELECT * FROM t1 ORDER BY a, id DESC) x ORDER BY a",
	"SELECT array_agg(s) FROM (SELECT DISTINCT ON (a) s FROM t1 ORDER BY a DESC, id) x",
	"SELECT id FROM (SELECT * FROM t1 ORDER BY a, id DESC) x ORDER BY a LIMIT 2",
	"SELECT * FROM (SELECT s, row_number() OVER () r FROM plain) x WHERE r <= 3",
	"SELECT a, count(*) OVER () FROM sums LIMIT 2",
	"SELECT id, array_agg(s) OVER () FROM plain LIMIT 2",
	"SELECT array_agg(a) FROM (SELECT a FROM t1 UNION SELECT id FROM s1 ORDER BY 1 DESC) x",
	"SELECT array_agg(a) FROM (SELECT DISTINCT a FROM t1 ORDER BY a DESC) x",
	"SELECT array_agg(e) FROM plain, unnest(ARRAY[id, a]) e",
	"SELECT array_agg(e) FROM (SELECT unnest(ARRAY[id, a]) e FROM t1 ORDER BY id DESC) x",
	"SELECT array_agg(n) FROM (SELECT * FROM generate_series(1, 4) n ORDER BY n DESC) x",
	"SELECT id, (SELECT jsonb_agg(s) FROM (SELECT s FROM s1 WHERE a = t1.a ORDER BY id DESC LIMIT 3) x) FROM t1",
	"SELECT id, (SELECT s FROM (SELECT * FROM s1 ORDER BY id DESC) x WHERE a = t1.a LIMIT 1) FROM t1",
	"SELECT (SELECT array_agg(e) FROM (SELECT e FROM unnest(ARRAY[a, id, 3]) e ORDER BY e DESC) x) FROM s1",

	pairs("SELECT array_agg(s) x, array_agg(a) y FROM s1"),
	pairs("SELECT array_agg(b) x, array_agg(id) y FROM t1 GROUP BY a"),
	pairs("SELECT array_agg(id) x, array_agg(s) y FROM t1"),
	pairs("SELECT array_agg(s ORDER BY a DESC) x, array_agg(b ORDER BY a DESC) y FROM t1"),
	pairs("SELECT array_agg(s) x, array_agg(id) y FROM (SELECT * FROM s1 ORDER BY a) o"),
	pairs("SELECT array_agg(12 / a) FILTER (WHERE a <> 0) x, array_agg(s) FILTER (WHERE a <> 0) y FROM t1"),
	pairs("SELECT array_agg(s) x, string_to_array(string_agg(id::text, ','), ',') y FROM t1"),
	pairs("SELECT array_agg(s) OVER w x, array_agg(b) OVER w y FROM t1 WINDOW w AS (PARTITION BY a)"),
	pairs("SELECT array_agg(a) OVER () x, array_agg(max(id)) OVER () y FROM t1 GROUP BY a"),
	pairs("SELECT array_agg(r.s ORDER BY l.id) x, array_agg(r.id ORDER BY l.id) y FROM plain l JOIN plain r USING (a)"),
	pairs("SELECT array_agg(r.s ORDER BY l.id) x, array_agg(r.id ORDER BY l.id) y FROM t1 l LEFT JOIN t1 r USING (a)"),
}

// pairs returns a query for the elements that stand at the same places in the arrays x and y of another.
func pairs(query string) string {
	return "SELECT x[i], y[i] FROM (" + query + ") p, generate_series(1, cardinality(x)) i"
}

func TestOrdering(t *testing.T) {
	j, script := newJudge(t, orderedSchema), orderedSchema
	for i, query := range orderedQueries {
		script += sinkOf(fmt.Sprint("q", i), query)
	}
	j.cfg.Parallelism = long.Cases(1, 1, 2)
	j.start(script)
	d := &drawer{Rand: rand.New(rand.NewPCG(1, 0))}
	values := func() string {
		return "|" + d.pick("0", "1", "2", "NULL") + "|" + d.pick("1", "2", "5", "NULL") + "|1|" +
			d.pick("p", "q", "r", "s", "NULL")
	}
	for round := range long.Cases(1, 1, 8) {
		for i := range 20 {
			j.add("s1", fmt.Sprint(20*round+i, values()))
			j.add("t1", fmt.Sprint(d.pick("", "", "", "DELETE "), d.IntN(14), values()))
		}
		j.disturb(d.Rand, round, script)
	}
	j.must(j.end())
	j.replay(func(checkpoint uint64, _ bool, sinks map[string]bag) {
		for i, query := range orderedQueries {
			name := fmt.Sprint("q", i)
			if d := surplus(sinks[name], j.answer(name, query)); len(d) > 0 {
				t.Errorf("at checkpoint %d, the result has too many of %v\n%s", checkpoint, d, query)
			}
		}
	})
}

func TestOrderingWarnings(t *testing.T) {
	t.Parallel()
	const with = "WITH o AS (SELECT * FROM t1 ORDER BY b) "
	for query, want := range map[string]string{
		"SELECT * FROM o LIMIT 2":                                    "",
		"SELECT array_agg(a) FROM o":                                 "",
		"SELECT sum(a) FROM o":                                       "has no effect",
		"SELECT id FROM o JOIN t2 USING (id) ORDER BY id LIMIT 2":    "has no effect",
		"SELECT id FROM o JOIN t2 USING (id) LIMIT 2":                "lost in a join; give LIMIT its own",
		"SELECT array_agg(o.s) FROM t2 LEFT JOIN o USING (id)":       "lost in a join; give array_agg its own",
		"SELECT a FROM o GROUP BY a LIMIT 2":                         "lost in GROUP BY",
		"SELECT DISTINCT a FROM o LIMIT 2":                           "lost in DISTINCT",
		"SELECT a FROM t2 UNION ALL SELECT a FROM o LIMIT 2":         "lost in UNION",
		"SELECT DISTINCT ON (o.a) o.s FROM o, t2 WHERE o.id = t2.id": "give DISTINCT ON its own",
	} {
		w := newWorld(t)
		g, err := w.build(drawnSchema + sinkOf("q", with+query))
		w.must(err)
		if got := fmt.Sprint(g.Warnings); !strings.Contains(got, want) || len(g.Warnings) != min(len(want), 1) {
			t.Errorf("%s has the warnings %s, want %q", query, got, want)
		}
	}
}

// TestCorrections checks which queries need other state than in release 0.5.0, and whether their keys may change.
func TestCorrections(t *testing.T) {
	t.Parallel()
	const arrays = "SELECT a k, array_agg(s) x, array_agg(b) y FROM t1 GROUP BY a"
	for want, queries := range map[string][]string{
		"nothing": {
			"SELECT a k, c FROM sums",
			"SELECT a k, array_agg(s), string_agg(s, ',') FILTER (WHERE b > 1) FROM s1 GROUP BY a",
			"SELECT a k, array_agg(s), array_agg(DISTINCT b) y FROM s1 GROUP BY a",
			"SELECT a k, array_agg(s) FROM (SELECT * FROM s1 ORDER BY a, s) o GROUP BY a",
			"SELECT a k, array_agg(s ORDER BY id), jsonb_agg(b ORDER BY id) FROM t1 GROUP BY a",
			"SELECT id k FROM t1 WHERE EXISTS (SELECT FROM plain WHERE a = t1.a LIMIT 1)",
		},
		"values": {arrays, "SELECT k, x, y, s FROM (" + arrays + ") g JOIN t2 ON id = k"},
		"keys": {
			"SELECT a k FROM sums LIMIT 1",
			"SELECT y k, x FROM (" + arrays + ") g",
			"SELECT * FROM (" + arrays + ") g WHERE y[1] = 1",
			"SELECT k, x FROM (" + arrays + ") g JOIN t2 ON id = y[1]",
		},
	} {
		for _, query := range queries {
			w := newWorld(t)
			g, err := w.build(orderedSchema + keyed("q", query))
			w.must(err)
			got := "keys"
			if !slices.ContainsFunc(g.Steps, func(s *plan.Step) bool { return s.Former != nil }) {
				got = "nothing"
			} else if g.Step("q/net").Former.HasSameKeys {
				got = "values"
			}
			if got != want {
				t.Errorf("the correction changes %s, want %s\n%s", got, want, query)
			}
		}
	}
}

// A cautious sink refuses a fill after which it might have rows that its table lacks.
type cautious struct{ operator.Sink }

func (cautious) Check(_ context.Context, t operator.Trial) error {
	if t.IsRefilled && !t.HasSameKeys {
		return errors.New("rows would be left")
	}
	return nil
}

func TestSinkPostponesCorrection(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	g, err := w.build(orderedSchema + keyed("p", "SELECT a k, array_agg(s) x, array_agg(b) y FROM t1 GROUP BY a") +
		keyed("q", "SELECT id k FROM plain LIMIT 1"))
	w.must(err)
	w.run(g.Without([]*plan.Correction{g.Step("p/net").Former.Correction, g.Step("q/net").Former.Correction}))
	w.add("t1", "1|1|1|1|y", "2|1|2|1|x")
	w.expect("q", "1")
	w.stop()
	w.must(w.wait())

	g.Step("p").Sink, g.Step("q").Sink = cautious{g.Step("p").Sink}, cautious{g.Step("q").Sink}
	r, err := actors.Resume(g, w.cfg)
	w.must(err)
	changes := map[string]restore.Change{}
	for _, c := range r.Changes {
		changes[c.Step] = c
	}
	if p, q := changes["p/group"], changes["q/top"]; p.Action != restore.Fill || q.Action != restore.Keep ||
		!strings.Contains(q.Why, "rows would be left") {
		t.Errorf("a start would do %v and %v; want a fill of the first only", p, q)
	}
}

// In Go the steps of a query exist before a later one asks for its order.
func TestOrderOfEarlierQuery(t *testing.T) {
	t.Parallel()
	for order, isLost := range map[string]bool{"count(*)": false, "sum(n)": true} {
		w := newWorld(t)
		f := dataflow.Define("sql", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			s := sql.New(g)
			discard := func(name, query string) {
				updates := sql.Table[int, int](s, name, query).Updates()
				records := dataflow.Map(updates, name+"-record", func(dataflow.Update[int, int]) record {
					return record{}
				})
				dataflow.Write(records, name+"-out", &writer{w: w})
			}
			discard("counts", "SELECT n % 3 k, count(*) FROM generate_series(1, 7) n GROUP BY 1 ORDER BY "+order)
			discard("least", "SELECT * FROM counts LIMIT 1")
		})
		g, err := f.Build(f.Params())
		w.must(err)
		if got := fmt.Sprint(g.Warnings); strings.Contains(got, "lost in an earlier query") != isLost {
			t.Errorf("an order by %s has the warnings %s", order, got)
		}
	}
}
