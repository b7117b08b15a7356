package sql_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
)

const schema = `
CREATE TABLE s (k text, v int, at timestamptz) WITH (connector = 'mem', event_time = 'at');
CREATE TABLE u (k text, v int) WITH (connector = 'mem');
CREATE TABLE t (id int PRIMARY KEY, k text, v int, f float8, n numeric) WITH (connector = 'mem');
`

func started(t *testing.T, script string) *world {
	t.Parallel()
	w := newWorld(t)
	w.start(script)
	return w
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Fatalf("the error is %v, want one with %q", err, part)
		}
	}
}

// The changes of one key of the sink come from different subtasks, and overtake each other.
func TestSinkHasAnotherKey(t *testing.T) {
	w := started(t, schema+`CREATE TABLE q (v int PRIMARY KEY, id int) WITH (connector = 'mem');
		INSERT INTO q SELECT (t.v + shift) % 3, id FROM t, (SELECT count(*) shift FROM u) x`)
	w.add("t", "10|a|0", "11|a|1", "12|a|2")
	for shift := range 10 {
		w.expect("q", fmt.Sprint(shift%3, "|10"), fmt.Sprint((shift+1)%3, "|11"), fmt.Sprint((shift+2)%3, "|12"))
		w.add("u", "a|0")
	}
	w.must(w.catchUp(0))
	w.add("t", "13|a|0")
	wantError(t, w.end(), "job.sql:6:15", "several rows for the key (1) of table q")
}

var transfers = flag.Int("transfers", 8000, "the `number` of rows of TestInternalConsistency")

// Jamie Brandon's test: money only moves, so the balances add up to 0 at each checkpoint.
func TestInternalConsistency(t *testing.T) {
	script := `CREATE TABLE transfers (payer int, payee int, amount float8) WITH (connector = 'mem');
		CREATE VIEW credits AS SELECT payee account, sum(amount) credit FROM transfers GROUP BY 1;
		CREATE VIEW debits AS SELECT payer account, sum(amount) debit FROM transfers GROUP BY 1;` +
		sinkOf("total", `SELECT coalesce(sum(coalesce(credit, 0) - coalesce(debit, 0)), 0) balance, coalesce(sum(credit), 0) moved
			FROM credits FULL JOIN debits USING (account)`)
	t.Parallel()
	j, r := &judge{world: newWorld(t)}, rand.New(rand.NewPCG(1, 0))
	j.commitIf(*from%2 == 0)
	j.start(script)
	for round := range 16 {
		for range *transfers / 16 {
			j.add("transfers", fmt.Sprint(r.IntN(10), "|", r.IntN(10), "|1"))
		}
		j.disturb(r, round, script)
	}
	j.must(j.end())
	total, read := bag{}, 0
	for _, transactions := range j.checkpoints() {
		for _, x := range transactions {
			for _, r := range x.records {
				if x.table == "total" {
					total.add(r.Row.Values(), r.Weight)
				} else {
					read++
				}
			}
		}
		if !maps.Equal(total, bag{fmt.Sprint("0|", read): 1}) {
			t.Fatalf("after %d transfers the total is %v", read, total)
		}
	}
	t.Logf("%d checkpoints", len(j.checkpoints()))
	if read != *transfers {
		t.Errorf("%d transfers are read, want %d", read, *transfers)
	}
}

func TestNullKeys(t *testing.T) {
	w := started(t, schema+sinkOf("groups", "SELECT k, count(*) FROM u GROUP BY k")+
		sinkOf("pairs", "SELECT a.v, b.v w FROM u a LEFT JOIN u b USING (k)"))
	w.add("u", "NULL|1", "NULL|2", "a|3")
	w.expect("groups", "NULL|2", "a|1")
	w.expect("pairs", "1|NULL", "2|NULL", "3|3")
}

func TestSumsAreExact(t *testing.T) {
	w := started(t, schema+sinkOf("q", "SELECT sum(f) f, sum(n) n FROM t"))
	w.must(w.await(func() bool { return len(w.prepared) > 0 && w.prepared[0].isCommitted }))
	w.expect("q", "NULL|NULL")
	large := strings.Repeat("9", 38)
	w.add("t", "1|a|0|0.1|0.5", "2|a|0|1e300|"+large, "3|a|0|NaN|"+large)
	w.expect("q", "NaN|1"+large[1:]+"8.5")
	w.add("t", "DELETE 2", "DELETE 3")
	w.expect("q", "0.1|0.5")
}

func TestNarrowColumn(t *testing.T) {
	w := started(t, schema+`CREATE TABLE q (n numeric(3, 1)) WITH (connector = 'mem', changes = 'weights');
		INSERT INTO q SELECT sum(n) FROM t`)
	w.add("t", "1|a|0|0|99.94")
	w.expect("q", "99.9")
	w.add("t", "2|a|0|0|1")
	wantError(t, w.end(), "job.sql:6:", "100.94")
}

// An error stops the job, and its remedy drops only the row that has it.
func TestErrors(t *testing.T) {
	t.Parallel()
	for name, query := range map[string]string{
		"appends": "SELECT 6 / v x FROM u",
		"updates": "SELECT 6 / sum(v) x FROM u GROUP BY k",
		"join":    "SELECT a.v + 1 x FROM u a WHERE EXISTS (SELECT FROM u b WHERE a.k = b.k AND 6 / (a.v + b.v) > 0)",
		"set":     "SELECT 6 / x x FROM u, unnest(ARRAY[v, 2]) x WHERE k = 'a'",
	} {
		t.Run(name, func(t *testing.T) {
			script := schema + sinkOf("q", query)
			w := started(t, script)
			w.add("u", "a|0", "b|2")
			wantError(t, w.wait(), fmt.Sprintf("job.sql:5:%d: division by zero", strings.Index(sinkOf("q", query), "/")+1),
				"= 0", "SET on_error = 'drop'")
			w.start("SET on_error = 'drop';" + script)
			w.expect("q", "3")
			w.must(w.end())
			if n := counted(w, "dropped"); n != 1 {
				t.Errorf("%d rows are counted as dropped, want 1", n)
			}
		})
	}
}

// Between checkpoints, a join has rows for which the expression fails.
func TestPassingErrors(t *testing.T) {
	w := started(t, schema+sinkOf("q", `WITH c AS (SELECT k, count(*) n FROM u GROUP BY k)
		SELECT 1 / (a.n = b.n AND b.n IS NOT NULL)::int x FROM c a LEFT JOIN (SELECT k, max(n) n FROM c GROUP BY k) b USING (k)`))
	for range 5 {
		w.add("u", "a|1")
		w.expect("q", "1")
	}
}

func TestScalarSubqueryWithTwoRows(t *testing.T) {
	w := started(t, schema+sinkOf("q", "SELECT (SELECT v FROM t WHERE t.k = u.k) FROM u"))
	w.add("t", "1|a|1", "2|b|2", "3|b|3")
	w.add("u", "a|0")
	w.expect("q", "1")
	w.add("u", "b|0")
	wantError(t, w.end(), "the subquery has 2 rows")
}

func TestDebezium(t *testing.T) {
	w := started(t, schema+`CREATE TABLE keyed WITH (connector = 'mem', changes = 'debezium', key = 'id') AS SELECT v, id FROM t;
		CREATE TABLE plain WITH (connector = 'mem', changes = 'debezium') AS SELECT v FROM t`)
	for _, r := range []string{"1|a|5", "1|a|6", "DELETE 1"} {
		w.add("t", r)
		w.must(w.catchUp(0))
	}
	w.expect("keyed", `NULL|{"v": 5, "id": 1}|c`, `{"v": 5, "id": 1}|{"v": 6, "id": 1}|u`, `{"v": 6, "id": 1}|NULL|d`)
	w.expect("plain", `NULL|{"v": 5}|c`, `{"v": 5}|NULL|d`, `NULL|{"v": 6}|c`, `{"v": 6}|NULL|d`)
}

func TestInsert(t *testing.T) {
	script := schema + `CREATE TABLE q (k text, day date DEFAULT '2026-01-01', v int) WITH (connector = 'mem');
		INSERT INTO q VALUES ('a', '2026-02-03', 1.6), (NULL, NULL, '7');
		INSERT INTO q (v, k) SELECT u.v, t.k FROM u JOIN as_of(t) ON id = u.v`
	t.Parallel()
	w := newWorld(t)
	w.add("t", "3|c")
	w.add("u", "b|3")
	w.start(script)
	w.expect("q", "a|2026-02-03|2", "NULL|NULL|7", "c|2026-01-01|3")
	w.deploy(script)
	w.add("u", "b|4")
	w.expect("q", "a|2026-02-03|2", "NULL|NULL|7", "c|2026-01-01|3")
}

func TestFunctions(t *testing.T) {
	w := started(t, schema+`CREATE FUNCTION dots(s text) RETURNS int LANGUAGE sql IMMUTABLE AS
			$$ SELECT length(s) - length(replace(s, '.', '')); $$;
		CREATE FUNCTION level(text, numeric) RETURNS bigint STRICT RETURN coalesce(dots($1), 0) + $2 / 2;`+
		sinkOf("q", "SELECT level(k, sum(v)) FROM u GROUP BY k"))
	w.add("u", "a.b.c|1", "a.b.c|2", "NULL|1")
	w.expect("q", "4", "NULL")
}

func TestLimitWithoutOrder(t *testing.T) {
	w := started(t, schema+sinkOf("q", "SELECT v FROM u LIMIT 2"))
	w.add("u", "a|9", "a|8")
	w.expect("q", "9", "8")
	w.add("u", "a|7", "a|1")
	w.expect("q", "9", "8")
}
