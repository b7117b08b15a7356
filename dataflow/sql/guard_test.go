package sql_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// Each query has an expression that would fail for a = 0 or s = 'x', and a condition that keeps those rows from it.
var guardedQueries = []string{
	"SELECT count(*), sum(12 / a) FILTER (WHERE a <> 0), sum(s::int) FILTER (WHERE s ~ '^[0-9]+$') n FROM t1",
	"SELECT b, array_agg(DISTINCT 12 / a ORDER BY 12 / a) FILTER (WHERE a <> 0) FROM s1 GROUP BY b",
	"SELECT string_agg(s, '' ORDER BY 12 / a, s) FILTER (WHERE a <> 0) FROM t1",
	"SELECT percentile_disc(0.5) WITHIN GROUP (ORDER BY 12 / a) FILTER (WHERE a <> 0) FROM t1",
	"SELECT id, sum(12 / a) FILTER (WHERE a <> 0) OVER (PARTITION BY b) FROM t1",
	"SELECT (SELECT sum(12 / x) FILTER (WHERE x <> 0) FROM unnest(ARRAY[a, b]) x) FROM s1",
	"SELECT sum((SELECT count(*) FROM t2 WHERE id = 12 / t1.a)) FILTER (WHERE a IN (SELECT id + 1 FROM t2)) FROM t1",
	"SELECT CASE WHEN a <> 0 THEN (SELECT 12 / a) END x FROM s1",
	"SELECT CASE WHEN a <> 0 THEN (SELECT count(*) FROM generate_series(1, 12 / a)) END x FROM s1",
	"SELECT CASE WHEN a <> 0 THEN 4 / a IN (SELECT b FROM t2) END x FROM t1",
	"SELECT CASE WHEN a = 0 THEN 1 WHEN 4 / a > ALL (SELECT id FROM t2 WHERE b = 1) THEN 2 ELSE 3 END x FROM t1",
	"SELECT CASE WHEN a = 0 THEN 1 ELSE (SELECT b FROM t2 WHERE id = 12 / t1.a) END x FROM t1",
	"SELECT CASE a WHEN 0 THEN 1 WHEN (SELECT 4 / a) THEN (SELECT 8 / a) ELSE (SELECT 12 / a) END x FROM t1",
	"SELECT CASE WHEN a <> 0 THEN (SELECT 4 / a) IN (SELECT id FROM t2) END x FROM t1",
	"SELECT CASE WHEN EXISTS (SELECT FROM t2 WHERE id = t1.a - 1) THEN (SELECT 12 / a) END x FROM t1",
	"SELECT coalesce(nullif(a = 0, false), EXISTS (SELECT FROM t2 WHERE b > 4 / t1.a)) FROM t1",
	"SELECT a <> 0 AND NOT EXISTS (SELECT FROM t2 WHERE id = t1.id AND b > 4 / t1.a) x FROM t1",
	"SELECT id FROM s1 WHERE s = 'x' OR EXISTS (SELECT FROM t2 WHERE b = s1.s::int)",
	"SELECT a FROM t1 GROUP BY a HAVING a = 0 OR count(*) >= (SELECT count(*) FROM t2 WHERE b = 4 / t1.a)",
}

func TestGuards(t *testing.T) {
	j, script := newJudge(t, drawnSchema), drawnSchema
	for i, query := range guardedQueries {
		script += sinkOf(fmt.Sprint("q", i), query)
	}
	j.commitIf(*from%2 == 0)
	j.start(script)
	d := &drawer{Rand: rand.New(rand.NewPCG(1, 0))}
	for round := range 4 {
		for _, table := range []string{"s1", "t1", "t2"} {
			j.add(table, fmt.Sprint(round, "|0|0|1|x"))
			for range 6 {
				small := func() string { return d.pick("0", "1", "2", "4", "NULL") }
				j.add(table, fmt.Sprint(d.IntN(8), "|", small(), "|", small(), "|1|", d.pick("x", "1", "2", "NULL")))
			}
		}
		j.disturb(d.Rand, round, script)
	}
	j.must(j.end())
	j.replay(func(checkpoint uint64, _ bool, sinks map[string]bag) {
		for i, query := range guardedQueries {
			name := fmt.Sprint("q", i)
			if d := surplus(sinks[name], j.answer(name, query)); len(d) > 0 {
				t.Errorf("at checkpoint %d, the result has too many of %v\n%s", checkpoint, d, query)
			}
		}
	})
}
