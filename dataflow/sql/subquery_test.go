package sql_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
)

// judgeFile compares the queries of a file with PostgreSQL at each commit. Empty lines divide its statements.
func judgeFile(t *testing.T, file string, planner int) {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	j, script := newJudge(t, drawnSchema), fmt.Sprintf("SET planner = %d;%s", planner, drawnSchema)
	var queries []string
	for s := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
		if strings.Contains(s, "CREATE ") {
			j.exec(s)
			script += s + ";\n"
		} else {
			script, queries = script+sinkOf(fmt.Sprint("q", len(queries)), s), append(queries, s)
		}
	}
	j.start(script)
	d := &drawer{Rand: rand.New(rand.NewPCG(*from, uint64(planner)))}
	j.add("t1", "20|0|0|1.0|x", "21|1|2|1.00|y", "22|NULL|NULL|NULL|NULL")
	for round := range 3 {
		d.feed(j.world)
		j.disturb(d.Rand, round, script)
	}
	j.must(j.end())
	hasFailed := map[string]bool{}
	j.replay(func(checkpoint uint64, _ bool, sinks map[string]bag) {
		for i, query := range queries {
			name := fmt.Sprint("q", i)
			if d := surplus(sinks[name], j.answer(name, query)); len(d) > 0 && !hasFailed[name] {
				t.Errorf("at checkpoint %d, the result has too many of %v\n%s", checkpoint, d, query)
				hasFailed[name] = true
			}
		}
	})
}

func TestSubqueries(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"correlated", "subqueries", "functions"} {
		for planner := 1; planner <= 3; planner++ {
			t.Run(fmt.Sprint(name, planner), func(t *testing.T) { judgeFile(t, "testdata/"+name+".sql", planner) })
		}
	}
}

// The steps of a query grow in proportion to its subqueries, which would exceed the limits of a script otherwise.
func TestManySubqueries(t *testing.T) {
	t.Parallel()
	nested := "SELECT count(*) FROM t WHERE v < u.v"
	for i := range 12 {
		nested = fmt.Sprintf("SELECT count(*) FROM t t%d WHERE id < u.v AND v < (%s AND id > t%[1]d.id)", i, nested)
	}
	sum := "SELECT 0" + strings.Repeat(" + (SELECT count(*) FROM t WHERE v < u.v)", long.Cases(20, 20, 40))
	for _, query := range []string{
		"SELECT (" + nested + ") FROM u",
		sum + " FROM u",
		sum + " FROM (SELECT rank() OVER (ORDER BY at) v FROM s) u",
	} {
		for _, setting := range []string{"", secondPlanner, thirdPlanner} {
			if _, err := newWorld(t).build(setting + schema + query); err != nil {
				t.Errorf("%s%.100s: %v", setting, query, err)
			}
		}
	}
}

func TestDependentSubqueryWithTwoRows(t *testing.T) {
	w := started(t, schema+sinkOf("q", "SELECT (SELECT id FROM t WHERE t.v < u.v ORDER BY id LIMIT 2) FROM u"))
	w.add("t", "1|a|1", "2|b|2")
	w.add("u", "a|2")
	w.expect("q", "1")
	w.add("u", "b|3")
	wantError(t, w.end(), "the subquery has 2 rows")
}

func TestDependentSubqueryInInsert(t *testing.T) {
	w := started(t, schema+`CREATE TABLE q (a int, b int) WITH (connector = 'mem', changes = 'weights');
		WITH c AS (SELECT (SELECT count(*) FROM t WHERE v < u.v) a FROM u)
		INSERT INTO q SELECT a, (SELECT min(v) FROM t WHERE id > a) FROM c`)
	w.add("t", "1|a|1", "2|b|5")
	w.add("u", "a|2")
	w.expect("q", "1|5")
}

func TestFunctionsAreRefusedAtTheirCalls(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		"LANGUAGE c AS 'library', 'f'":                   "the language c",
		"LANGUAGE sql AS 'DELETE FROM t RETURNING id'":   "not one query",
		"BEGIN ATOMIC END":                               "not one query",
		"SET search_path = other RETURN a":               "SET search_path",
		"RETURN f(a)":                                    "recursion",
		"LANGUAGE plpgsql AS 'BEGIN LOOP END LOOP; END'": "LOOP at",
		"LANGUAGE plpgsql AS 'BEGIN SELECT v INTO STRICT a FROM t; RETURN a; END'": "STRICT at",
		"LANGUAGE plpgsql AS 'BEGIN IF a > 0'":                                     "the end at",

		"LANGUAGE plpgsql AS 'BEGIN " + strings.Repeat("IF a > 0 THEN a := a + a; END IF;", 40) + "END'": "too large",
	} {
		script := schema + "CREATE FUNCTION f(a int) RETURNS int " + body + "; SELECT v FROM u"
		if _, err := newWorld(t).build(script); err != nil {
			t.Errorf("%s: %v", body, err)
		}
		_, err := newWorld(t).build(script + " WHERE f(v) > 0")
		wantError(t, err, "in function f", want)
	}
}

// TestSubqueryOnOrderedView has a dependent join on a view whose sort column is hidden, with and without a use of that.
func TestSubqueryOnOrderedView(t *testing.T) {
	t.Parallel()
	const (
		view  = "CREATE VIEW lowest AS SELECT id FROM t ORDER BY v LIMIT 2;"
		query = "SELECT id, ARRAY(SELECT v FROM t WHERE t.id > l.id ORDER BY v) AS later FROM lowest l"
	)
	for text, want := range map[string][]string{query: {"2|{1}", "3|{}"}, query + " LIMIT 1": {"3|{}"}} {
		w := newWorld(t)
		w.start(schema + view + sinkOf("q", text))
		w.add("t", "1|a|3", "2|a|2", "3|a|1")
		w.expect("q", want...)
	}
}

func TestOverloadOfBuiltin(t *testing.T) {
	w := started(t, schema+`CREATE FUNCTION public.round(x float8, n int) RETURNS numeric
		RETURN -round(x::numeric, n);`+
		sinkOf("q", "SELECT round(f, 1) a, round(n, 1) b, public.round(n, 1) c FROM t"))
	w.add("t", "1|a|0|0.26|0.26")
	w.expect("q", "-0.3|0.3|-0.3")
}
