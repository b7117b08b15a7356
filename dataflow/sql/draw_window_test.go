package sql_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"
)

// The forms with window functions and grouping sets. A function that tells peers apart gets an order by all columns.
func init() {
	grammar["between"] = []string{
		"UNBOUNDED PRECEDING", "<k> PRECEDING", "CURRENT ROW", "BETWEEN <k> PRECEDING AND <k> FOLLOWING",
		"BETWEEN <k> PRECEDING AND <k> PRECEDING", "BETWEEN <k> FOLLOWING AND <k> FOLLOWING",
		"BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING", "BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING",
	}
	grammar["exclude"] = []string{"", "", "EXCLUDE CURRENT ROW", "EXCLUDE GROUP", "EXCLUDE TIES"}
	grammar["frame"] = []string{"", "ROWS <between> <exclude>", "GROUPS <between> <exclude>"}
	grammar["range"] = []string{"", "RANGE <between> <exclude>", "GROUPS <between> <exclude>"}
	grammar["sliding"] = []string{"count(*) <filter>", "count(<int>)", "min(<int>) <filter>", "max(@.b)", "max(@.a)"}
	grammar["positional"] = []string{
		"<sliding>", "row_number()", "rank()", "ntile(<k> + 1)", "lag(<int>)", "lag(@.a, <k>, @.b)", "lead(<int>)",
		"lead(@.a, mod(@.b, 3)::int - 1, 7)", "first_value(<int>)", "last_value(<int>)", "nth_value(@.b, <k> + 1)",
	}
	grammar["sets"] = []string{
		"ROLLUP (@.a, @.s)", "CUBE (@.s, @.a)", "@.a, ROLLUP (@.s)", "GROUPING SETS ((@.a), (@.s), ())",
		"GROUPING SETS ((), ROLLUP ((@.a, @.s)))", "DISTINCT ROLLUP (@.a), CUBE (@.a, @.s)",
	}
	// Each reader of a view with a ranking has its own steps, so a later one lacks the earlier rows of a stream.
	grammar["other"] = append(grammar["other"],
		"SELECT <positional> OVER (% <frame>) a, <positional> OVER (% <frame>) b, sum(<num>) OVER (% <frame>) n, "+
			"left(string_agg(@.s, '') OVER (% <frame>), 3) s FROM <from> @ WINDOW % AS (<by> ORDER BY <order>)",
		"SELECT <sliding> OVER (<by> ORDER BY <int> <dir> <range>) a, <rank> b, "+
			"sum(@.n) <filter> OVER (<by> ORDER BY @.n <dir> <range>) n, @.s FROM <from> @")
	grammar["updating"] = append(grammar["updating"],
		"SELECT lead(<int>) OVER % a, <sliding> OVER (% <frame>) b, @.n, @.s FROM <from> @ "+
			"WINDOW % AS (<by> ORDER BY <order>)",
		"SELECT (8 * percent_rank() OVER %)::int a, (8 * cume_dist() OVER %)::int b, sum(sum(@.n)) OVER % n, @.s "+
			"FROM <from> @ GROUP BY <sets> WINDOW % AS (PARTITION BY grouping(@.s) ORDER BY count(*) <dir>)",
		"SELECT @.a, <intagg> + grouping(@.a, @.s) b, <numagg> n, @.s FROM <from> @ <where> GROUP BY <sets> <having>",
		"SELECT @.a + 1 a, <intagg> b, @.n, <textagg> s FROM <from> @ <where> GROUP BY ROLLUP (@.a + 1, @.n)")
}

const seriesSchema = `
CREATE TABLE series (id int PRIMARY KEY, p int, k int, at timestamptz, v int, n numeric, f float8)
WITH (connector = 'mem');
`

// The forms of TestDrawnWindows. Without the column id, the table has equal rows.
func init() {
	grammar["offset"] = []string{"0", "1", "2", "5", "40"}
	grammar["bounds"] = []string{
		"UNBOUNDED PRECEDING", "UNBOUNDED PRECEDING", "<offset> PRECEDING", "CURRENT ROW",
		"BETWEEN <offset> PRECEDING AND <offset> FOLLOWING", "BETWEEN <offset> PRECEDING AND <offset> PRECEDING",
		"BETWEEN <offset> FOLLOWING AND <offset> FOLLOWING", "BETWEEN CURRENT ROW AND <offset> FOLLOWING",
		"BETWEEN UNBOUNDED PRECEDING AND <offset> PRECEDING", "BETWEEN UNBOUNDED PRECEDING AND <offset> FOLLOWING",
	}
	grammar["span"] = []string{"'1 day'", "'1 month'", "'1 month'", "'5 hours'", "'1 month -29 days'"}
	grammar["calendar"] = []string{
		"<span> PRECEDING", "BETWEEN CURRENT ROW AND <span> FOLLOWING", "BETWEEN <span> FOLLOWING AND <span> FOLLOWING",
		"BETWEEN UNBOUNDED PRECEDING AND <span> PRECEDING", "BETWEEN UNBOUNDED PRECEDING AND <span> FOLLOWING",
	}
	grammar["unordered"] = []string{
		"count(*)", "count(v) FILTER (WHERE f > 0)", "sum(v)", "sum(n)", "avg(n)", "sum(f)", "avg(v)", "min(v)", "max(f)",
		"var_pop(v)", "bool_or(v > 8)", "bool_and(v < 9)", "bit_xor(v)", "rank()", "dense_rank()",
	}
	grammar["ordered"] = []string{
		"<unordered>", "<unordered>", "<unordered>", "row_number()", "lag(v)", "lag(v, <offset>, -1)", "lead(v, <offset>)",
		"lag(v, -2)", "first_value(v)", "last_value(v)", "nth_value(v, <offset> + 1)", "lead(k, v)", "nth_value(k, v + 1)",
	}
	grammar["peers"] = []string{"", "RANGE <bounds> <exclude>", "GROUPS <bounds> <exclude>"}
	grammar["rows"] = []string{"", "ROWS <bounds> <exclude>", "ROWS <bounds> <exclude>", "GROUPS <bounds> <exclude>"}
	grammar["series"] = []string{
		"SELECT id, (<unordered> OVER (PARTITION BY p ORDER BY k <dir> <peers>))::text x FROM series",
		"SELECT id, (<unordered> OVER (% <peers>))::text x, (<unordered> OVER (% <peers>))::text y FROM series " +
			"WINDOW % AS (ORDER BY k / 12 <dir>)",
		"SELECT id, (<unordered> OVER (ORDER BY at <dir> RANGE <calendar> <exclude>))::text x FROM series",
		"SELECT id, (<ordered> OVER (PARTITION BY p ORDER BY k <dir>, id <rows>))::text x FROM series",
		"SELECT id, (<ordered> OVER (% <rows>))::text x, (max(n) OVER (% <rows>))::text y FROM series " +
			"WINDOW % AS (PARTITION BY p ORDER BY id <dir>)",
		"SELECT k, v, (<ordered> OVER (% <rows>))::text x FROM (SELECT k / 3 k, v / 4 v, 1.0 n, 0.5::float8 f FROM series) s " +
			"WINDOW % AS (ORDER BY k <dir>, v)",
	}
}

// trickyWindows has shapes that other engines have got wrong: offsets of 0, an order that repeats the partition, and
// frames that are empty at times or have NULL keys.
var trickyWindows = []string{
	"SELECT id, lag(v, 0) OVER w x, lead(v, 0) OVER w y, lead(v) OVER w z FROM series " +
		"WINDOW w AS (PARTITION BY p ORDER BY p, id)",
	"SELECT id, sum(v) OVER (w RANGE BETWEEN 2 PRECEDING AND 2 PRECEDING) x, max(v) OVER (w RANGE 1 PRECEDING) y " +
		"FROM series WINDOW w AS (ORDER BY k NULLS FIRST)",
}

// seriesRow draws a row whose keys grow with its id, with ties, gaps and strays. Its times gather around the ends of
// months and a change of the clocks, where a later time plus an interval can be an earlier one.
func (d *drawer) seriesRow(id int) string {
	k := id/8*3 + d.IntN(2)
	if d.IntN(6) == 0 {
		k = d.IntN(200)
	}
	day, _ := time.Parse(time.DateOnly, d.pick("2026-01-28", "2026-02-26", "2026-03-27", "2026-04-28", "2026-08-28"))
	at := day.Add(time.Duration(d.IntN(5*24*3)) * 20 * time.Minute).Format(time.RFC3339)
	orNull := func(s string) string {
		if d.IntN(15) == 0 {
			return "NULL"
		}
		return s
	}
	return fmt.Sprint(id, "|", min(id%4, 1), "|", orNull(strconv.Itoa(k)), "|", orNull(at), "|",
		orNull(strconv.Itoa(d.IntN(10))), "|", orNull(d.pick("0", "0", "2", "2.0", "-1.25", "9e18")), "|",
		orNull(d.pick("0", "0.5", "-3.25", "1024")))
}

// TestDrawnWindows changes a few rows of large partitions at a time, and compares each commit with PostgreSQL.
func TestDrawnWindows(t *testing.T) {
	t.Parallel()
	for seed := *from; seed < *from+uint64(*seeds); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			const zone = "SET timezone = 'Europe/Berlin';"
			j, d := newJudge(t, seriesSchema+zone), &drawer{Rand: rand.New(rand.NewPCG(seed, 1))}
			j.commitIf(seed%2 == 0)
			script, queries := fmt.Sprintf("SET planner = %d;", 1+seed%3)+zone+seriesSchema, map[string]string{}
			all := slices.Clone(trickyWindows)
			for range 18 {
				all = append(all, d.expand("series", "", ""))
			}
			for i, query := range all {
				name := "q" + strconv.Itoa(i)
				queries[name], script = query, script+sinkOf(name, query)
			}
			next := 0
			for ; next < 400; next++ {
				j.add("series", d.seriesRow(next))
			}
			j.start(script)
			for round := range 32 {
				j.must(j.catchUp(0))
				var changes []string
				for range 1 + d.IntN(3) {
					kind, id := d.IntN(4), []int{0, next, d.IntN(next), d.IntN(next)}[d.IntN(4)]
					for range []int{1, 1, 1, 2, 20}[d.IntN(5)] {
						switch kind {
						case 0:
							changes, next = append(changes, d.seriesRow(next)), next+1
						case 1:
							changes = append(changes, "DELETE "+d.seriesRow(id))
						default:
							changes = append(changes, d.seriesRow(id))
						}
						id++
					}
				}
				j.add("series", changes...)
				if round%4 == 3 {
					j.disturb(d.Rand, []int{3, 0, 3, 3, 0, 1, 3, 1}[round/4], script)
				}
			}
			j.must(j.end())

			j.replay(func(checkpoint uint64, _ bool, sinks map[string]bag) {
				for name, query := range queries {
					if d := surplus(sinks[name], j.answer(name, query)); len(d) > 0 {
						t.Errorf("at checkpoint %d, %s has too many of %.500s\n%s", checkpoint, name, fmt.Sprint(d), query)
						delete(queries, name)
					}
				}
			})
		})
	}
}
