package sql_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// typedQueries show no spelling of a citext that PostgreSQL is free to choose.
var typedQueries = []string{
	"SELECT min(e), max(e) m, count(*) FILTER (WHERE e >= 'mid'), array_agg(DISTINCT e), max(es) n FROM t",
	"SELECT mode() WITHIN GROUP (ORDER BY e), string_agg(id::text, '' ORDER BY e DESC, id) FROM t",
	"SELECT id, e FROM t ORDER BY e, es DESC, id LIMIT 3",
	"SELECT * FROM (SELECT id, rank() OVER (PARTITION BY c ORDER BY e) FROM t) WHERE rank <= 2",
	"SELECT id, greatest(e, 'mid'), (SELECT max(x) FROM unnest(es) x), e = ANY (es) FROM t",
	"SELECT id, max(e) OVER (PARTITION BY c ORDER BY e, id), rank() OVER (ORDER BY c), " +
		"lag(j) OVER (ORDER BY id) FROM t",
	"SELECT e, lower(c), count(*) FROM t GROUP BY ROLLUP (e, c)",
	"SELECT id, ARRAY(SELECT e FROM u WHERE u.e >= t.e ORDER BY 1), (SELECT to_json(u) FROM u WHERE u.c = t.c) FROM t",
	"SELECT (SELECT json_agg(ROW(t, u.e) ORDER BY u.c) FROM u WHERE u.e < t.e) FROM t",
	"SELECT t.c, u.c d FROM t JOIN u USING (c) WHERE t.c::text = 'a' OR u.c = 'B'",
	"SELECT lower(c), count(*), count(DISTINCT p) n FROM t GROUP BY c",
	"SELECT count(DISTINCT c), count(DISTINCT c::text) n, lower(max(c)) FROM t",
	"SELECT t.c, u.c d, t.c = u.c::text FROM t FULL JOIN u ON t.c = u.c",
	"SELECT c, c IN (SELECT c FROM u) a, c NOT IN (SELECT c::text FROM u) b FROM t",
	"SELECT c, (SELECT count(*) FROM u WHERE u.c::text <= t.c::text) FROM t",
	"SELECT upper(c) FROM (SELECT c FROM t EXCEPT ALL SELECT c FROM u)",
	"SELECT DISTINCT ON (c) id, c FROM t ORDER BY c, id",
	"SELECT u.c, count(*) FROM u JOIN t USING (e) GROUP BY u.c",
	"SELECT p, ip, ip::text a, count(*) FROM t GROUP BY p, ip",
	"SELECT t.*, count(u) FROM t LEFT JOIN u USING (e) GROUP BY t.id",
	"SELECT coalesce(at, (SELECT at FROM t WHERE id = 1)) FROM t UNION ALL SELECT NULL FROM u",
	"SELECT e, json_agg(t ORDER BY id), jsonb_agg(t.* ORDER BY id) FROM t GROUP BY e",
	"SELECT json_object_agg(p, j ORDER BY id), jsonb_object_agg(p, j ORDER BY id) FROM t WHERE p IS NOT NULL",
	"SELECT array_to_json(array_agg(x)), json_agg(x.j) FROM (SELECT id, j FROM t ORDER BY id DESC) x",
	"SELECT row_to_json(x), x IS NULL a, x IS NOT NULL b FROM u LEFT JOIN (SELECT e FROM t) x " +
		"ON x.e IS NOT DISTINCT FROM u.e",
	"SELECT to_json(x.*), (x).p FROM u LEFT JOIN LATERAL " +
		"(SELECT p FROM t WHERE t.c = u.c ORDER BY id LIMIT 1) x ON true",
	"SELECT count(b), count(a.*) n FROM t b RIGHT JOIN t a ON false",
	"SELECT m IS NULL, m[2][1] a, m[3][2] b FROM (SELECT array_agg(ARRAY[j::text, p::text] ORDER BY id) m FROM t)",
	"SELECT corr(id, length(p))::numeric(9, 6), regr_slope(id, length(p))::numeric(9, 6), " +
		"regr_intercept(id, length(p))::numeric(9, 6), regr_r2(id, length(p))::numeric(9, 6), " +
		"covar_samp(id, length(p))::numeric(9, 6) FROM t",
	"SELECT x.* FROM t, json_to_record(j) x(a int[], b json, c level)",
	"SELECT x FROM t, jsonb_to_recordset(jsonb_build_array(coalesce(j, '{}'), t)) x(id int, a text, b jsonb)",
}

func TestTypesAgainstPostgreSQL(t *testing.T) {
	t.Parallel()
	conn, err := pgx.Connect(t.Context(), pgserver.Database(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(context.Background()) })
	j := &judge{newWorld(t), conn}
	j.exec("CREATE EXTENSION citext;" + strings.ReplaceAll(typedTables, "WITH (connector = 'mem')", ""))
	script, queries := "SET planner = 2;"+typedSchema, map[string]string{}
	for i, query := range typedQueries {
		name := fmt.Sprint("q", i)
		queries[name] = "SELECT q::text FROM (" + query + ") q"
		script += sinkOf(name, queries[name])
	}

	d := &drawer{Rand: rand.New(rand.NewPCG(*from, 0))}
	j.start(script)
	for round := range 5 {
		for range 6 {
			d.feedTyped(j.world)
		}
		j.disturb(d.Rand, round, script)
	}
	j.must(j.end())
	j.replay(func(checkpoint uint64, _ bool, sinks map[string]bag) {
		for name, query := range queries {
			if d := surplus(sinks[name], j.answer(name, query)); len(d) > 0 {
				t.Errorf("at checkpoint %d, %s has too many of %v\n%s", checkpoint, name, d, query)
				delete(queries, name)
			}
		}
	})
}

func (d *drawer) feedTyped(w *world) {
	w.add("u", d.pick("", "", "", "DELETE ")+d.pick("a", "A", "B", "b", "c")+"|"+d.pick("low", "high", "NULL"))
	w.add("t", d.pick("", "", "", "DELETE ")+strings.Join([]string{
		fmt.Sprint(d.IntN(9)), d.pick("low", "mid", "high", "NULL"), d.pick("{low,high}", "{mid}", "{}", "NULL"),
		d.pick("a", "A", "B", "b", "NULL"), d.pick("x", "x ", "xy", "NULL"),
		d.pick(`{"b":"}", "a" : [1,2]}`, ` {"c":"mid","b":{ }}`, "NULL"), d.pick("10.0.0.1/32", "10.0.0.1", "::1/8"),
		d.pick("(1,2)", "NULL"),
	}, "|"))
}
