package sql_test

import (
	"fmt"
	"slices"
	"testing"
)

// loadedSeries starts a query, and waits until it has a partition with the even keys below 2n, and the value 1.
func loadedSeries(w *world, query string, n int) {
	rows := make([]string, n)
	for i := range rows {
		rows[i] = fmt.Sprintf("%d|0|%[1]d|NULL|1|1.5|0.1", 2*i)
	}
	w.add("series", rows...)
	w.start(seriesSchema + sinkOf("q", query))
	w.must(w.catchUp(0))
}

// TestWindowsCostTheirChanges counts the rows that a change makes a window function read.
func TestWindowsCostTheirChanges(t *testing.T) {
	t.Parallel()
	const size, most = 3000, 300
	var (
		atEnd    = []string{"6000|0|6000|NULL|1", "5999|0|6000|NULL|2", "5990|0|5990|NULL|7", "DELETE 5996"}
		moved    = append([]string{"1000|0|1011|NULL|1|1.5|0.1"}, atEnd...)
		anywhere = append([]string{"3001|0|3001|NULL|1", "DELETE 2000", "40|0|5001|NULL|1", "DELETE 2"}, moved...)
	)
	for call, changes := range map[string][]string{
		"sum(v) OVER w": moved,
		"avg(n) OVER (w ROWS UNBOUNDED PRECEDING)":                              moved,
		"sum(f) OVER w + stddev(v) OVER w":                                      moved,
		"row_number() OVER w + rank() OVER w":                                   moved,
		"dense_rank() OVER (ORDER BY k / 1000)":                                 anywhere,
		"max(v) OVER w":                                                         anywhere,
		"bool_or(v > 1) OVER w":                                                 anywhere,
		"first_value(v) OVER w + last_value(v) OVER w + nth_value(v, 3) OVER w": anywhere,
		"lag(v) OVER w + lead(v, 3) OVER w":                                     anywhere,
		"array_agg(v) OVER (w ROWS BETWEEN 5 PRECEDING AND 5 FOLLOWING)":        anywhere,
		"sum(v) OVER (w GROUPS 5 PRECEDING EXCLUDE TIES)":                       anywhere,
		"min(v) OVER (w RANGE BETWEEN 9 PRECEDING AND 9 FOLLOWING)":             anywhere,
		"sum(v) OVER (ORDER BY to_timestamp(k * 86400) RANGE BETWEEN '1 month' PRECEDING AND '7 days' FOLLOWING)": anywhere,
	} {
		t.Run(call, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			loadedSeries(w, "SELECT id, "+call+" x FROM series WINDOW w AS (PARTITION BY p ORDER BY k)", size)
			if n := counted(w, "scanned"); n < size {
				t.Fatalf("the load has cost %d rows, want at least %d", n, size)
			}
			for _, change := range changes {
				before := counted(w, "scanned")
				w.add("series", change)
				w.must(w.catchUp(0))
				if n := counted(w, "scanned") - before; n > most {
					t.Errorf("%s has cost %d of %d rows, want at most %d", change, n, size, most)
				}
			}
		})
	}
}

// A failed input fails a window function in all rows of its partition, however far away, until it is gone.
func TestFlawInLargePartition(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	loadedSeries(w, `SELECT id, x FROM (SELECT id, sum(6 / v) OVER (ORDER BY k) x FROM series) sums
		WHERE id IN (SELECT -id FROM series WHERE id < 0)`, 200)
	for _, change := range []string{"100|0|100|NULL|0", "20|0|20|NULL|2", "100|0|100|NULL|3", "DELETE 300"} {
		w.add("series", change)
		w.expect("q")
	}
	w.add("series", "-398|0|999|NULL|1")
	w.expect("q", fmt.Sprint("398|", 197*6+3+2))
	w.add("series", "1000|0|1000|NULL|0")
	wantError(t, w.end(), "division by zero")
}

// A subtask that gets a partition back must not use its earlier carries.
func TestLargePartitionsMoveAwayAndBack(t *testing.T) {
	t.Parallel()
	const partitions, size = 8, 100
	w := newWorld(t)
	w.cfg.Parallelism = 1
	w.start(seriesSchema + sinkOf("q", `SELECT max(x) FROM
		(SELECT p, sum(v) OVER (PARTITION BY p ORDER BY k) x FROM series) sums GROUP BY p`))
	put := func(k, v int) {
		for p := range partitions {
			w.add("series", fmt.Sprint(k*partitions+p, "|", p, "|", k, "|NULL|", v))
		}
	}
	rescale := func(n int) {
		w.must(w.catchUp(0))
		_, err := w.job.Rescale(t.Context(), n)
		w.must(err)
	}
	for k := range size {
		put(k, 1)
	}
	rescale(2)
	put(0, 5)
	rescale(1)
	put(size, 1)
	w.expect("q", slices.Repeat([]string{fmt.Sprint(size + 5)}, partitions)...)
}
