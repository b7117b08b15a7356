package sql_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"
	"time"
)

const timedSchema = `
CREATE TABLE l (id int, k int, v int, at timestamptz) WITH (connector = 'mem', event_time = 'at', disorder = '5 s');
CREATE TABLE r (id int, k int, v int, at timestamptz) WITH (connector = 'mem', event_time = 'at', disorder = '5 s');
CREATE TABLE rates (k smallint PRIMARY KEY, v int, at timestamptz) WITH (connector = 'mem', event_time = 'at');
CREATE TABLE versions (k smallint, v int, at timestamptz) WITH (connector = 'mem');
`

// batchForms has plain SQL for the functions for time.
var batchForms = [][2]string{
	{`tumble\((\w+), (\w+), ('[^']*')\)`, `(SELECT *, window_start + $3 window_end FROM $1, date_bin($3, $2, 'epoch') window_start)`},
	{`hop\((\w+), at, ('[^']*'), ('[^']*'), '1 s'\)`, `(SELECT *, window_start + $3 window_end FROM $1,
		generate_series(date_bin($2, at, '1970-01-01 00:00:01'), at - $3::interval + '1 us', -$2::interval) window_start)`},
	{`cumulate\((\w+), at, ('[^']*'), ('[^']*')\)`, `(SELECT * FROM $1, date_bin($3, at, 'epoch') window_start,
		generate_series(window_start, window_start + $3, $2) window_end WHERE window_end > at)`},
	{`session\((\w+), at, ('[^']*'), k\)`, `(SELECT *, min(at) OVER s window_start, max(at) OVER s + $2 window_end FROM (
		SELECT *, count(*) FILTER (WHERE gap >= $2) OVER (PARTITION BY k ORDER BY at) n FROM (
		SELECT *, at - lag(at) OVER (PARTITION BY k ORDER BY at) gap FROM $1)) WINDOW s AS (PARTITION BY k, n))`},
	{`dedupe\((\w+), ('[^']*'), k\)`, `(WITH RECURSIVE d AS ((SELECT DISTINCT ON (k) * FROM $1 ORDER BY k, at, id) UNION ALL
		SELECT n.* FROM d, LATERAL (SELECT * FROM $1 WHERE k IS NOT DISTINCT FROM d.k AND at >= d.at + $2 ORDER BY at, id LIMIT 1) n)
		TABLE d)`},
	{`as_of\(rates, ([\w.]+)\)`, `LATERAL (SELECT DISTINCT ON (k) * FROM versions x WHERE x.at <= $1 ORDER BY k, at DESC)`},
}

var timedQueries = []string{
	`SELECT k, window_start, count(*), sum(v), max(v) FROM tumble(l, at, '10 s') w WHERE v <> 3 GROUP BY 1, 2`,
	`SELECT window_start, count(DISTINCT v), array_agg(id ORDER BY id) FROM tumble(l, at, '10 s') w GROUP BY 1`,
	`SELECT k * 1.0 k, window_end, min(v), avg(v) FROM hop(l, at, '4 s', '10 s', '1 s') w GROUP BY 1, 2`,
	`SELECT window_start, count(DISTINCT k) FROM hop(l, at, '4 s', '10 s', '1 s') w GROUP BY 1`,
	`SELECT window_start, window_end, sum(v) FROM cumulate(l, at, '5 s', '20 s') w GROUP BY 1, 2`,
	`SELECT window_start, window_end, sum(DISTINCT v) FROM cumulate(l, at, '5 s', '20 s') w GROUP BY 1, 2`,
	`SELECT window_start, count(*) FROM cumulate(l, at, '5 s', '20 s') w GROUP BY 1`,
	`SELECT k, window_start, window_end, count(*), min(v) FROM session(l, at, '4 s', k) w GROUP BY 1, 2, 3`,
	`SELECT k, window_start, window_end, count(DISTINCT v) FROM session(l, at, '4 s', k) w GROUP BY 1, 2, 3`,
	`SELECT k, window_start, count(DISTINCT v) FROM session(l, at, '4 s', k) w GROUP BY 1, 2`,
	`SELECT id, window_start FROM session(l, at, '4 s', k) w WHERE v > 1`,
	`SELECT id, v - avg(v) OVER (PARTITION BY window_end) d FROM tumble(l, at, '10 s') w`,
	`SELECT id, x.at FROM l JOIN versions x USING (k, v) WHERE id > 3 AND
		NOT EXISTS (SELECT FROM r WHERE l.k = r.k AND r.v > 0 AND r.at BETWEEN l.at AND l.at + interval '3 s')`,
	`SELECT DISTINCT k, window_end FROM tumble(l, at, '10 s') w`,
	`SELECT * FROM (SELECT id, window_end, row_number() OVER (PARTITION BY window_end ORDER BY v DESC, id) n
		FROM tumble(l, at, '10 s') w) x WHERE n <= 2`,
	`SELECT k, window_start, rank() OVER (PARTITION BY window_start ORDER BY count(*) DESC) FROM tumble(l, at, '10 s') w GROUP BY 1, 2`,
	`WITH c AS (SELECT k, window_start s, count(*) n FROM hop(l, at, '5 s', '10 s', '1 s') w GROUP BY 1, 2)
		SELECT k, s, n FROM c JOIN (SELECT s, max(n) m FROM c GROUP BY s) x USING (s) WHERE n >= m`,
	`WITH c AS (SELECT window_start s, count(*) n FROM tumble(l, at, '5 s') w GROUP BY 1)
		SELECT window_end, max(n) FROM tumble(c, s, '15 s') w GROUP BY 1`,
	`WITH c AS (SELECT window_end e, count(*) n FROM tumble(l, at, '5 s') w GROUP BY 1)
		SELECT e, n - lag(n) OVER (ORDER BY e) d FROM c`,
	`WITH u AS (SELECT at, v FROM l UNION ALL SELECT at + '3 s', v FROM r) SELECT window_end, sum(v) FROM tumble(u, at, '10 s') w GROUP BY 1`,
	`SELECT l.id, r.id other FROM l JOIN r ON l.k = r.k AND r.at BETWEEN l.at - interval '2 s' AND l.at + interval '6 s'`,
	`SELECT l.id, r.id other FROM l FULL JOIN r ON l.k = r.k AND r.at > l.at AND r.at < l.at + interval '6 s' AND l.v <> r.v`,
	`SELECT l.id FROM l LEFT JOIN r ON l.k = r.k AND r.at BETWEEN l.at AND l.at + interval '3 s' WHERE r.id IS NULL`,
	`SELECT id FROM l WHERE NOT EXISTS (SELECT FROM r WHERE l.k = r.k AND r.at BETWEEN l.at AND l.at + interval '3 s')`,
	`WITH p AS (SELECT l.at, r.v FROM r RIGHT JOIN l ON l.k = r.k AND r.at BETWEEN l.at AND l.at + interval '8 s')
		SELECT window_start, count(*), sum(v) FROM tumble(p, at, '10 s') w GROUP BY 1`,
	`SELECT a.id, b.id other FROM tumble(l, at, '5 s') a LEFT JOIN tumble(r, at, '5 s') b USING (k, window_start)`,
	`SELECT id FROM l JOIN (SELECT max(v) m, window_end e FROM tumble(l, at, '10 s') w GROUP BY 2) x
		ON v = m WHERE at >= e - interval '10 s' AND at < e`,
	`SELECT id, sum(v) OVER w, min(v) OVER w, first_value(id) OVER w, last_value(v) OVER w, array_agg(v) OVER w FROM l
		WINDOW w AS (PARTITION BY k ORDER BY at, id ROWS 2 PRECEDING)`,
	`SELECT id, count(*) OVER w, max(v) FILTER (WHERE v < 4) OVER w FROM l WINDOW w AS (PARTITION BY k ORDER BY at RANGE '4 s' PRECEDING)`,
	`SELECT id, sum(v) OVER w, max(v) OVER w, rank() OVER w, dense_rank() OVER w FROM l WINDOW w AS (ORDER BY at)`,
	`SELECT id, lag(v, 2, -1) OVER w, row_number() OVER w FROM l WINDOW w AS (PARTITION BY k ORDER BY at, id DESC)`,
	`SELECT array_agg(v) FROM (SELECT v, window_end FROM tumble(l, at, '10 s') w ORDER BY 2, id DESC) o
		GROUP BY window_end`,
	pairs(`SELECT array_agg(v) x, array_agg(id) y FROM tumble(l, at, '10 s') w GROUP BY window_start`),
	pairs(`SELECT array_agg(v) OVER w x, array_agg(id) OVER w y FROM l WINDOW w AS (ORDER BY at RANGE '1 s' PRECEDING)`),
	`SELECT id FROM dedupe(l, '7 s', k) d WHERE v > 0`,
	`SELECT id, c.v FROM l JOIN as_of(rates, l.at) c ON c.k = l.k`,
	`SELECT id, c.v, c.at FROM l LEFT JOIN as_of(rates, l.at) c ON c.k = l.k AND c.v > l.v`,
	`SELECT w.k, w.s, c.v FROM (SELECT k, window_start s FROM tumble(l, at, '10 s') w GROUP BY 1, 2) w JOIN as_of(rates, w.s) c USING (k)`,
}

// TestTime checks that queries by event time only append, have results while the input is open, and end with the batch
// answer. Recent has it at each checkpoint.
func TestTime(t *testing.T) {
	j, d := newJudge(t, timedSchema), &drawer{Rand: rand.New(rand.NewPCG(*from, 0))}
	const recent = `SELECT k, count(*), max(v) FROM %s GROUP BY k`
	script := timedSchema + sinkOf("used", "TABLE versions") + sinkOf("live", fmt.Sprintf(recent, "recent(l, '12 s')"))
	for i, query := range timedQueries {
		script += fmt.Sprintf("CREATE TABLE q%d WITH (connector = 'mem') AS %s;\n", i, query)
	}
	j.commitIf(*from%2 == 1)
	j.start(script)
	at := func(second int) string { return time.Unix(int64(second-60), 0).UTC().Format(time.DateTime) }
	for i := range 160 {
		for _, table := range []string{"l", "r"} {
			j.add(table, fmt.Sprint(i, "|", d.pick("1", "2", "3", "NULL"), "|", d.pick("0", "1", "3", "4", "NULL"), "|", at(i-d.IntN(6))))
		}
		if rate := fmt.Sprint(d.IntN(3), "|", d.IntN(5), "|", at(i)); i%3 == 0 {
			j.add("rates", rate)
			j.add("versions", rate)
		}
		if i%20 == 19 {
			j.disturb(d.Rand, i/20, script)
		}
	}
	j.must(j.await(func() bool {
		for i := range timedQueries {
			if !slices.ContainsFunc(j.prepared, func(x *transaction) bool { return x.table == fmt.Sprint("q", i) }) {
				return false
			}
		}
		return true
	}))
	j.must(j.catchUp(0))
	open := j.checkpoints()
	j.must(j.end())

	j.replay(func(checkpoint uint64, isLast bool, sinks map[string]bag) {
		span := "12 s" // the end of the input leaves no disorder
		if checkpoint <= open[len(open)-1][0].checkpoint {
			span = "17 s"
		} else if !isLast {
			return
		}
		want := j.answer("live", fmt.Sprintf(recent, "l WHERE at + '"+span+"' > (SELECT max(at) FROM l)"))
		if d := surplus(sinks["live"], want); len(d) > 0 {
			t.Errorf("at checkpoint %d, recent has too many of %v", checkpoint, d)
		}
		for i := 0; isLast && i < len(timedQueries); i++ {
			name, query := fmt.Sprint("q", i), timedQueries[i]
			for _, form := range batchForms {
				query = regexp.MustCompile(form[0]).ReplaceAllString(query, form[1])
			}
			if d := surplus(sinks[name], j.answer(name, query)); len(d) > 0 {
				t.Errorf("%s has too many of %v", timedQueries[i], d)
			}
		}
	})
}

// TestLocalDays has days of 23 and 25 hours. In Havana the clocks skip one midnight, and repeat another.
func TestLocalDays(t *testing.T) {
	t.Parallel()
	for _, zone := range []string{"Europe/Berlin", "America/Havana", "Australia/Lord_Howe"} {
		t.Run(zone, func(t *testing.T) {
			script := "SET timezone = '" + zone + "';" + timedSchema
			j := newJudge(t, script)
			for _, unit := range []string{"day", "month"} {
				script += fmt.Sprintf(`CREATE TABLE %ss WITH (connector = 'mem') AS
					SELECT window_start, count(*) FROM tumble(l, at, '1 %[1]s') GROUP BY 1;`, unit)
			}
			for _, day := range []string{"03-07", "03-28", "04-03", "10-02", "10-24", "10-31"} {
				first, _ := time.Parse(time.DateOnly, "2026-"+day)
				for i := range 3 * 48 {
					j.add("l", "0|0|0|"+first.Add(time.Duration(i)*30*time.Minute).Format(time.DateTime))
				}
			}
			j.start(script)
			j.must(j.end())
			j.replay(func(_ uint64, isLast bool, sinks map[string]bag) {
				for _, unit := range []string{"day", "month"} {
					if !isLast {
						return
					}
					want := j.answer(unit+"s", fmt.Sprintf(`SELECT window_start, count FROM
						(SELECT date_trunc('%s', at::timestamp) d, count(*) FROM l GROUP BY 1) JOIN
						(SELECT date_trunc('%[1]s', t::timestamp) d, min(t) window_start
						FROM generate_series('2026-02-01'::timestamptz, '2026-12-01', '30 min') t GROUP BY 1) USING (d)`, unit))
					if d := surplus(sinks[unit+"s"], want); len(d) > 0 {
						t.Errorf("%ss has too many of %v", unit, d)
					}
				}
			})
		})
	}
}

func TestLateRowsAndSilence(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.start(`CREATE TABLE a (ms bigint, at timestamptz GENERATED ALWAYS AS (to_timestamp(ms / 1000.0)))
			WITH (connector = 'mem', event_time = 'at', disorder = '1 s');
		CREATE TABLE silent (at timestamptz) WITH (connector = 'mem', event_time = 'at', idle = '10 ms');
		CREATE TABLE q WITH (connector = 'mem', key = 'window_end') AS SELECT window_end, count(*)
			FROM tumble((SELECT at FROM a UNION ALL SELECT at FROM silent), at, '10 s') GROUP BY 1`)
	w.add("a", "5000", "4000", "3999", "11000")
	w.must(w.await(func() bool {
		return slices.ContainsFunc(w.prepared, func(x *transaction) bool { return x.table == "q" && x.isCommitted })
	}))
	w.compare("q", "1970-01-01 00:00:10+00|2")
	w.must(w.end())
	if counted(w, "late") != 1 {
		t.Errorf("%d rows are counted as late, want 1", counted(w, "late"))
	}
}
