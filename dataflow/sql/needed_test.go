package sql_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

const shopSchema = `
CREATE TABLE items (id int PRIMARY KEY, active boolean, size int) WITH (connector = 'mem');
CREATE TABLE lines (id int PRIMARY KEY, item int, total int, qty int) WITH (connector = 'mem');
`

// awaitHolds waits until some bad rows hold results back, and returns them.
func (w *world) awaitHolds(count int) (holds []stats.Hold) {
	w.t.Helper()
	w.must(wait.Until(nil, func() (bool, any) {
		holds = slices.DeleteFunc(w.job.Stats().Holds, func(h stats.Hold) bool { return h.BadRows == 0 })
		return len(holds) == count, fmt.Sprint(holds)
	}))
	return holds
}

// Each query of the file fails for the lines of item 6, and needs them only if that is active. Item 7 never is, and
// item 8 does not exist.
func TestErrorsCountOnlyIfNeeded(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("testdata/needed.sql")
	if err != nil {
		t.Fatal(err)
	}
	inTemp := strings.NewReplacer("worth(", "pg_temp.worth(")
	cause := regexp.MustCompile("division by zero|more than one row")
	named := regexp.MustCompile(`job.sql:\d+:\d+: (division by zero|the subquery has 2 rows).*the row has \w`)
	for planner := 1; planner <= 3; planner++ {
		t.Run(fmt.Sprint(planner), func(t *testing.T) {
			if planner == 1 {
				long.Only(t)
			}
			j, script := newJudge(t, shopSchema), fmt.Sprintf("SET planner = %d;%s", planner, shopSchema)
			var queries []string
			for s := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
				if planner == 1 && strings.HasPrefix(s, "-- planner 2") {
					continue
				} else if strings.HasPrefix(s, "CREATE ") {
					j.exec(s)
					script += s + ";\n"
				} else {
					script, queries = script+sinkOf(fmt.Sprint("q", len(queries)), s), append(queries, s)
				}
			}
			j.commitIf(true)
			j.start(script)
			r := rand.New(rand.NewPCG(*from, uint64(planner)))
			j.add("items", "6|false|7", "7|false|1")
			j.add("lines", "106|6|7|0", "116|6|9|0", "107|7|7|0", "108|8|7|0")
			for round := range 4 {
				for range 8 {
					j.add("items", fmt.Sprint(r.IntN(6), "|", r.IntN(4) > 0, "|", r.IntN(8)))
					j.add("lines", fmt.Sprint(r.IntN(16), "|", r.IntN(6), "|", 1+r.IntN(12), "|", 1+r.IntN(3)),
						fmt.Sprint(20+r.IntN(6), "|", 7+r.IntN(2), "|", 1+r.IntN(12), "|", r.IntN(2)))
				}
				script = "\n" + script // which moves the errors
				j.disturb(r, round, script)
			}
			j.must(j.catchUp(0))
			all := j.checkpoints()
			healthy := all[len(all)-1][0].checkpoint

			j.add("items", "6|true|7")
			for _, h := range j.awaitHolds(len(queries)) {
				if !named.MatchString(h.Example) {
					t.Errorf("%s has the error %s", h.Step, h.Example)
				}
			}
			j.add("items", "6|false|7", "0|true|9")
			j.awaitHolds(0)
			j.add("items", "6|true|7")
			j.awaitHolds(len(queries))
			for _, id := range []int{20, 21, 22, 23, 24, 25, 107, 108, 116} {
				j.add("lines", fmt.Sprint("DELETE ", id))
			}
			j.add("lines", "106|6|7|1")
			j.must(j.end())

			j.replay(func(checkpoint uint64, isLast bool, sinks map[string]bag) {
				for i, query := range queries {
					name := fmt.Sprint("q", i)
					if checkpoint > healthy && !isLast {
						continue
					}
					if d := surplus(sinks[name], j.answer(name, inTemp.Replace(query))); len(d) > 0 {
						t.Errorf("at checkpoint %d, the result has too many of %v\n%s", checkpoint, d, query)
					}
				}
			})

			j.exec("INSERT INTO lines VALUES (116, 6, 9, 0); UPDATE lines SET qty = 0 WHERE id = 106")
			for _, query := range queries {
				if _, err := j.conn.Exec(t.Context(), inTemp.Replace(query)); !cause.MatchString(fmt.Sprint(err)) {
					t.Errorf("PostgreSQL has the error %v for %s", err, query)
				}
			}
		})
	}
}

const worthOfItems = "SELECT id, (SELECT sum(total / qty) FROM lines WHERE item = i.id) FROM items i WHERE active"

// The remedy of a bad row drops the line and not the item, and can be taken back.
func TestDropAfterFlawedRows(t *testing.T) {
	script := shopSchema + sinkOf("q", worthOfItems)
	w := started(t, script)
	restart := func(script string) {
		w.must(w.catchUp(0))
		w.stop()
		w.must(w.wait())
		w.start(script)
	}
	w.add("items", "1|true", "2|false")
	w.add("lines", "1|1|6|2", "2|1|6|0", "3|2|8|2", "4|2|8|0")
	w.must(w.catchUp(0))
	wantError(t, fmt.Errorf("%s", w.awaitHolds(1)[0].Example), "lines.id = 2", "SET on_error = 'drop'")

	restart("SET on_error = 'drop';" + script)
	w.add("items", "2|true")
	w.expect("q", "1|3", "2|4")
	if n := counted(w, "dropped"); n != 2 {
		t.Errorf("%d rows are counted as dropped, want 2", n)
	}

	restart(script)
	w.add("lines", "2|1|6|1", "DELETE 4")
	w.must(w.end())
	w.compare("q", "1|9", "2|4")
}

// TestDrawnErrors has bad rows come and go below drawn queries. Each result that is published must be PostgreSQL's,
// whatever that computes in place of the errors.
func TestDrawnErrors(t *testing.T) {
	t.Parallel()
	for seed := *from; seed < *from+uint64(*seeds); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			j := newJudge(t, drawnSchema)
			j.commitIf(seed%4 < 2)
			d := &drawer{Rand: rand.New(rand.NewPCG(seed, 2)), tables: []string{"f1", "f2"}}
			const views = `CREATE VIEW f1 AS SELECT id, a + 0 / (id - 99) a, b, n, s FROM t1;
				CREATE VIEW f2 AS SELECT id, a, b + 0 / (id - 98) b, n, s FROM t2 WHERE 0 / (id - 99) = 0;`
			script := fmt.Sprintf("SET planner = %d;", 3-seed%3) + drawnSchema + views + j.clockScript()
			j.exec(regexp.MustCompile(`0 / \(id - (\d+)\)`).ReplaceAllString(views,
				"CASE id WHEN $1 THEN current_setting('judge.guess')::int ELSE 0 END"))
			queries := map[string]string{}
			for i := range 10 {
				name := fmt.Sprint("q", i)
				d.queries = 1 + d.IntN(2)
				queries[name] = d.expand("query", "", "")
				j.exec("CREATE VIEW " + name + " AS " + forJudge.Replace(queries[name]))
				script += sinkOf(name, queries[name])
			}
			j.start(script)
			for round := range 6 {
				for _, table := range []string{"t1", "t2"} {
					r := fmt.Sprint(98+d.IntN(2), "|", d.IntN(6), "|", d.IntN(6), "|1|x")
					j.add(table, d.pick("", "", "DELETE ")+r)
				}
				d.feed(j.world)
				script = "\n" + script
				j.disturb(d.Rand, round, script)
			}
			j.add("t1", "DELETE 98", "DELETE 99")
			j.add("t2", "DELETE 98", "DELETE 99")
			j.must(j.end())
			before := map[string]bag{}
			j.replay(func(checkpoint uint64, isLast bool, sinks map[string]bag) {
				j.setClock(sinks)
				for name, query := range queries {
					isPublished := isLast || !maps.Equal(sinks[name], before[name])
					before[name] = maps.Clone(sinks[name])
					for guess := 0; guess < 3 && isPublished; guess++ {
						j.exec(fmt.Sprint("SET judge.guess = ", guess))
						if d := surplus(sinks[name], j.answer(name, "TABLE "+name)); len(d) > 0 {
							t.Fatalf("at checkpoint %d, %s has too many of %v\n%s", checkpoint, name, d, query)
						}
					}
				}
			})
		})
	}
}
