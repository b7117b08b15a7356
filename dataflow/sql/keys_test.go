package sql_test

import (
	"fmt"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/sql"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
)

// TestDerivedKeys checks which keys are found, and that near misses are not.
func TestDerivedKeys(t *testing.T) {
	const groups = "(SELECT a, count(*) c FROM t2 GROUP BY a)"
	for _, c := range []struct{ key, query string }{
		{"[1]", "SELECT a, id::bigint FROM t1 WHERE b > 0"},
		{"[]", "SELECT id / 2 FROM t1"},
		{"[0]", "SELECT x.id, y.id y FROM t1 x JOIN t2 y ON y.id = x.b"},
		{"[0]", "SELECT x.id, c FROM t1 x LEFT JOIN " + groups + " g USING (a)"},
		{"[0 1]", "SELECT x.id, y.id y FROM t1 x FULL JOIN t1 y USING (a)"},
		{"[]", "SELECT y.id FROM t1 x LEFT JOIN t2 y USING (id)"},
		{"[]", "SELECT x.a, y.a y FROM " + groups + " x FULL JOIN " + groups + " y USING (a)"},
		{"[]", "WITH g AS " + groups + " SELECT x.a FROM g x JOIN g y USING (c)"},
		{"[0]", "SELECT id, (SELECT max(a) FROM t2) FROM t1 WHERE a IN (SELECT a FROM t2)"},
		{"[0]", "SELECT id, x.s, count(*) FROM t1 x JOIN s1 USING (id) GROUP BY 1, 2"},
		{"[0 1]", "SELECT DISTINCT n, n::text t FROM t1"},
		{"[]", "SELECT a, count(*) FROM t1 GROUP BY a, b"},
		{"[1]", "SELECT DISTINCT ON (lower(s)) a, lower(s) FROM t1 ORDER BY 2, 1"},
		{"[0 1]", "SELECT * FROM (SELECT a, row_number() OVER (PARTITION BY a ORDER BY b) r FROM t1) x WHERE r < 3"},
		{"[]", "SELECT * FROM (SELECT a, rank() OVER (PARTITION BY a ORDER BY b) r FROM t1) x WHERE r = 1"},
		{"[]", "SELECT id, e FROM t1, unnest(ARRAY[a, b]) e"},
		{"[]", "SELECT id FROM t1 UNION ALL SELECT id FROM t2"},
	} {
		w := newWorld(t)
		_, err := dataflow.Define("sql", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			sql.Run(g, "job.sql", drawnSchema+drawnSinkOf(1, "q", c.query),
				map[string]connector.Connector{"mem": w, "keeper": keeper{w}})
		}).Build(&struct{}{})
		w.must(err)
		if got := fmt.Sprint(w.tables["q"].Key); got != c.key {
			t.Errorf("got the key %s, want %s: %s", got, c.key, c.query)
		}
	}
}
