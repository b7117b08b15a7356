package sql_test

import (
	"fmt"
	"strings"
	"testing"
)

// TestRewriteWarnings has shapes in which one changed row rewrites many, cheap ones, and those that remedies lead to.
func TestRewriteWarnings(t *testing.T) {
	t.Parallel()
	const (
		total     = "one value that changes, such as a total, so one changed row may rewrite all rows of the result"
		group     = "one changed row may rewrite all rows of its group"
		partition = "one changed row may rewrite all rows of its partition"
		result    = "over a window, so one changed row may rewrite all rows of the result"
		views     = `CREATE VIEW sums AS SELECT a, sum(n) AS total FROM t1 GROUP BY a;
			CREATE VIEW ranks AS SELECT id, a, rank() OVER (PARTITION BY a ORDER BY n) AS r FROM t1;`
	)
	for query, want := range map[string]string{
		"SELECT a, sum(n) / (SELECT sum(n) FROM t1) FROM t1 GROUP BY a":                 total,
		"SELECT id, n / total FROM t1, (SELECT sum(n) AS total FROM t2) x":              total,
		"SELECT id, n / sum(n) OVER () FROM t1":                                         total,
		"SELECT a, sum(n) / sum(sum(n)) OVER () FROM t1 GROUP BY a":                     total,
		"SELECT a, sum(n / top) FROM (SELECT max(n) AS top FROM t2) x, t1 GROUP BY a":   total,
		"SELECT id, (SELECT s FROM t2 ORDER BY id LIMIT 1) FROM t1":                     total,
		"SELECT id, n / total FROM t1 JOIN sums USING (a)":                              group,
		"SELECT id, n / total FROM sums LEFT JOIN t1 USING (a)":                         group,
		"SELECT id, (SELECT avg(n) FROM t1 WHERE a = x.a) FROM t1 x":                    group,
		"SELECT id, sum(n) OVER (PARTITION BY a) FROM t1":                               partition,
		"SELECT id, sum(n) OVER (PARTITION BY a ORDER BY id) FROM t1":                   partition,
		"SELECT id, ntile(4) OVER (PARTITION BY a ORDER BY n) FROM t1":                  partition,
		"SELECT id, percent_rank() OVER (PARTITION BY a ORDER BY n) FROM t1":            partition,
		"SELECT id, r + 1 FROM ranks UNION ALL SELECT id, 0 FROM t2":                    partition,
		"SELECT id, row_number() OVER (ORDER BY n) FROM t1":                             result,
		"SELECT id, sum(n) OVER (ORDER BY id) FROM t1":                                  "and changes are not near the end",
		"SELECT id, lag(n, a) OVER (ORDER BY id) FROM t1":                               "lag over all rows whenever one changes",
		"SELECT max(r) FROM (SELECT rank() OVER (ORDER BY n) r FROM t1) x":              "for all rows after a changed one",
		"SELECT id, lag(n) OVER w, lead(n, 2) OVER w FROM t1 WINDOW w AS (ORDER BY id)": "",
		"SELECT a, now() - max(to_timestamp(b)) FROM t1 GROUP BY a":                     "may rewrite all",
		"SELECT x.s, sum(y.n), min(y.n) FROM t1 x JOIN t2 y ON y.a = x.id GROUP BY 1":   "",
		"SELECT x.s, sum(y.n) FROM t1 x JOIN t2 y ON y.a = x.a GROUP BY 1":              "",
		"SELECT x.id, y.s FROM t1 x JOIN t2 y ON y.id = x.a":                            "",
		"SELECT id, (SELECT s FROM t2 WHERE id = x.a) FROM t1 x":                        "",
		"SELECT id, (SELECT s FROM t2 WHERE b = x.a) FROM t1 x":                         "",
		"SELECT id, (SELECT count(*) FROM t2 WHERE a = x.id) FROM t1 x":                 "",
		"SELECT id, total FROM t2 LEFT JOIN sums ON sums.a = id":                        "",
		"SELECT id FROM t1 WHERE a > (SELECT avg(a) FROM t1)":                           "",
		"SELECT id FROM t1 JOIN sums USING (a) WHERE n > total / 2":                     "",
		"SELECT (SELECT sum(n) FROM t1), (SELECT max(n) FROM t2), (SELECT 1 FROM t2)":   "",
		"SELECT id, n / (SELECT sum(n) FROM t1) FROM t1 ORDER BY n LIMIT 10":            "",
		"SELECT * FROM ranks WHERE r <= 10":                                             "",
		"SELECT a, max(r) FROM ranks GROUP BY a":                                        "",
		"SELECT DISTINCT a, sum(n) OVER (PARTITION BY a) FROM t1":                       "",
		"SELECT id, lag(n) OVER w, lead(n) OVER w FROM t1 WINDOW w AS (PARTITION BY a)": "",
		"SELECT sum(n) OVER (PARTITION BY a ORDER BY id ROWS 6 PRECEDING) FROM t1":      "",
		"SELECT id FROM t1 WHERE to_timestamp(b) > now() - interval '30 days'":          "",
		"SELECT id, today FROM t1, (SELECT current_date AS today) x":                    "",
		"TABLE sums":            "",
		"SELECT sum(n) FROM t1": "",
	} {
		for _, planner := range []string{"", secondPlanner} {
			w := newWorld(t)
			g, err := w.build(planner + drawnSchema + views + sinkOf("q", query))
			w.must(err)
			if got := fmt.Sprint(g.Warnings); !strings.Contains(got, want) || len(g.Warnings) != min(len(want), 1) {
				t.Errorf("%s%s has the warnings %s, want %q", planner, query, got, want)
			}
		}
	}
}
