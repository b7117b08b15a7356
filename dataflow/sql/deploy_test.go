package sql_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func (w *world) deploy(script string) {
	w.t.Helper()
	if w.done != nil {
		w.must(w.catchUp(0))
		w.stop()
		w.must(w.wait())
	}
	w.start(script)
}

func keyed(name, query string) string {
	return fmt.Sprintf("CREATE TABLE %s WITH (connector = 'mem', key = 'k') AS %s;\n", name, query)
}

// TestDeploy has the rows of the table in docs/reference/sql-changing.md. Each script gets rows before and after the
// change.
func TestDeploy(t *testing.T) {
	t.Parallel()
	const sums, joined = "SELECT k, sum(v) FROM u GROUP BY k", "SELECT k, sum(u.v * t.v) FROM u JOIN t USING (k) "
	for name, c := range map[string]struct {
		before, after string
		isFilled      bool
		refusal       []string // and want is the result with DropState
		want          string
	}{
		"layout and aliases": {before: keyed("q", sums) + keyed("p", sums), want: "a|111",
			after: "-- sums\n" + keyed("p", sums) + keyed("q", "WITH x AS (SELECT v w, k FROM u y) SELECT k, SUM(x.w) s FROM x GROUP BY 1")},
		"condition on a stream": {before: keyed("q", sums), want: "a|101",
			after: keyed("q", "SELECT k, sum(v) FROM u WHERE v > 10 GROUP BY k")},
		"new query on a stream": {before: keyed("p", sums), after: keyed("p", sums) + keyed("q", sums), want: "a|110"},
		"new query on a table": {before: keyed("p", joined+"GROUP BY k"), want: "a|9",
			after: keyed("p", joined+"GROUP BY k") + keyed("q", "SELECT k, sum(v) FROM t GROUP BY k")},
		"new join with a table": {before: keyed("p", joined+"GROUP BY k"), want: "a|990",
			after: keyed("p", joined+"GROUP BY k") + keyed("q", joined+"GROUP BY k")},
		"aggregate of a table": {before: keyed("q", "SELECT k, max(v) FROM t GROUP BY k"), isFilled: true, want: "a|2",
			after: keyed("q", "SELECT k, min(v) FROM t GROUP BY k")},
		"condition that no row has met": {before: keyed("q", "SELECT k, sum(v) FROM t WHERE v > 9 GROUP BY k"), want: "a|7",
			after: keyed("q", "SELECT k, sum(v) FROM t WHERE v > 2 GROUP BY k")},
		"behind a grouping": {before: keyed("q", sums), isFilled: true, want: "a|222",
			after: keyed("q", "SELECT k, 2 * sum(v) FROM u GROUP BY k")},
		"condition on a key": {before: keyed("q", sums+" HAVING k = 'b'"), after: keyed("q", sums), want: "a|111"},
		"behind a join": {before: keyed("q", joined+"GROUP BY k"), isFilled: true, want: "a|3",
			after: keyed("q", "SELECT k, min(u.v + t.v) FROM u JOIN t USING (k) GROUP BY k")},
		"aggregate of a stream": {before: keyed("q", sums), after: keyed("q", "SELECT k, min(v) FROM u GROUP BY k"),
			refusal: []string{"q/group", "sum(u.v", "min(u.v"}, want: "a|10"},
		"table in a join with a stream": {before: keyed("q", joined+"GROUP BY k"), want: "a|770",
			after: keyed("q", joined+"WHERE t.v > 2 GROUP BY k"), refusal: []string{"q/join", "query has changed"}},
		"join of tables under the name of a join with a stream": {before: keyed("q", joined+"GROUP BY k"), want: "a|990",
			after:   keyed("q", "SELECT k, sum(u.v * t.v) FROM u JOIN (t JOIN (SELECT id FROM t) x USING (id)) USING (k) GROUP BY k"),
			refusal: []string{"q/join", "from a stream"}},
		"before a sink of changes": {before: sinkOf("q", "SELECT max(v) FROM t"), after: sinkOf("q", "SELECT min(v) FROM t"),
			refusal: []string{"q/net"}, want: "2"},
	} {
		t.Run(name, func(t *testing.T) {
			w := started(t, schema+c.before)
			w.add("u", "a|1")
			w.add("t", "1|a|2", "2|a|3")
			w.must(w.catchUp(0))
			wider := strings.Replace(schema, "v int)", "v int, more text)", 1)
			if c.refusal != nil {
				w.deploy(wider + c.after)
				wantError(t, w.wait(), c.refusal...)
				w.deploy(schema + c.before) // the way back
				w.add("t", "1|a|2")
				w.cfg.DropState = true
			}
			if c.isFilled || c.refusal != nil {
				w.clear("q")
			}
			w.cfg.Parallelism = 3
			w.deploy(wider + c.after)
			w.add("u", "a|10", "a|100")
			w.add("t", "3|a|4")
			w.expect("q", c.want)
		})
	}
}

// The query fails for any part of the table, so it shows that no checkpoint has one.
func TestFillIsWhole(t *testing.T) {
	before := schema + sinkOf("p", "SELECT count(*) FROM t")
	w := started(t, before)
	for i := range 5000 {
		w.add("t", fmt.Sprint(i, "|a"))
	}
	w.cfg.CheckpointInterval = time.Millisecond
	w.deploy(before + sinkOf("q", "SELECT 1 / (count(*) / 5000) x FROM t"))
	w.add("t", "1|b")
	w.expect("q", "1")
}

func TestColumnOfTableChanges(t *testing.T) {
	script := schema + keyed("q", "SELECT k, sum(v) FROM t GROUP BY k")
	w := started(t, script)
	w.add("t", "1|a|2")
	w.deploy(strings.Replace(script, "v int, f", "v bigint, f", 1))
	wantError(t, w.wait(), "t/rows", "list of columns has changed")
}
