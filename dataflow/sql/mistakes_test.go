package sql_test

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
)

// In each script, » marks the position of the error.
var mistakes = [][2]string{
	{"SELECT 'ä', »w FROM u", `no column "w"; use one of: k, v`},
	{"SELECT 'ä' FROM u WHERE »FROM", "syntax error"},
	{"SELECT 1 FROM (SELECT 'ä', (SELECT v FROM u WHERE ») FROM t) x", `syntax error at or near ")"`},
	{"SELECT »k FROM u, t", "ambiguous"},
	{"SELECT 1 FROM »bids", "use one of: s, t, u"},
	{"SELECT »v FROM u GROUP BY k", "add it to GROUP BY"},
	{"SELECT (SELECT 1 FROM t WHERE id = »u.v) FROM u GROUP BY k", "add it to GROUP BY"},
	{"SELECT 1 FROM u WHERE »sum(v) > 1", "an aggregate cannot be in WHERE"},
	{"SELECT 1 FROM u WHERE »v", "not boolean"},
	{"SELECT 1 FROM s LIMIT »extract(day FROM now())", "the clock in LIMIT"},
	{"SELECT »random()", "not supported"},
	{"WITH RECURSIVE r AS (SELECT 1 UNION TABLE »r) TABLE r", "WITH RECURSIVE is not supported"},
	{"SELECT »grouping(v) FROM u GROUP BY ROLLUP (k)", "only expressions of GROUP BY"},
	{"SELECT 1 FROM u GROUP BY CUBE (k, k, k, k, k, k, k, k, »k)", "256 grouping sets"},
	{"SELECT sum(v) OVER (ORDER BY id ROWS »-1 PRECEDING) FROM t", "negative"},
	{"SELECT sum(v) OVER (ORDER BY id, v RANGE »1 PRECEDING) FROM t", "one expression"},
	{"SELECT »lead() OVER (ORDER BY at) FROM s", "lead with 0 arguments"},
	{"SELECT (SELECT »max((SELECT u.v)) FROM t) FROM u", "outer query"},
	{"SELECT 1 FROM u FULL JOIN t ON »EXISTS (SELECT FROM s WHERE s.v = u.v + t.v)", "both sides of a FULL JOIN"},
	{"SELECT 1 FROM »recent(u, '1 h')", "event_time"},
	{"SELECT 1 FROM »hop(s, at, '1 h', '1 min')", "slide, size"},
	{"SELECT 1 FROM tumble(s, at, »'0 s')", "positive"},
	{"SELECT 1 FROM s JOIN »as_of(t) USING (k)", "id equals"},
	{"CREATE TABLE »q WITH (connector = 'mem') AS SELECT count(*) FROM u", "changes = 'weights'"},
	{"CREATE TABLE q WITH (connector = 'mem', »pth = 'x') AS TABLE u", "no such option"},
	{"CREATE TABLE q (a int »CHECK (a > 0)) WITH (connector = 'mem')", "CHECK is not supported"},
	{"INSERT INTO »u TABLE u", "cannot write it"},
	{"CREATE FUNCTION f(a int) RETURNS int LANGUAGE sql AS $$SELECT a + »b$$; SELECT f(1)", `no column "b"`},
	{"»CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1 FROM u; SELECT 2'; SELECT f()", "one SELECT"},
	{"»DELETE FROM t", "DELETE is not supported"},
	{"»SET timezone = 'UTC'", "before all other"},
	{"SELECT »`k` FROM u", "backticks"},
	{"CREATE TABLE q (at timestamp, WATERMARK »FOR at AS at)", "event_time"},
	{"CREATE TABLE q (a int) WITH (»'connector' = 'kafka')", "without quotes"},
	{"SELECT 1 FROM »TABLE(TUMBLE(TABLE s, DESCRIPTOR(at), INTERVAL '1' MINUTE))", "FROM tumble("},
	{"SELECT 1 FROM s JOIN t »FOR SYSTEM_TIME AS OF s.at ON true", "as_of"},
	{"SELECT 1 FROM s MATCH_RECOGNIZE (PARTITION »BY k)", "pattern"},
	{"SELECT " + strings.Repeat("(", 256) + "»(1", "nested"},
	{"»SELECT 1" + strings.Repeat("+1", 600), "nested"},
}

func TestMistakes(t *testing.T) {
	t.Parallel()
	for _, m := range mistakes {
		before, after, _ := strings.Cut(m[0], "»")
		_, err := newWorld(t).build(schema + before + after)
		at := fmt.Sprintf("job.sql:5:%d: ", utf8.RuneCountInString(before)+1)
		if err == nil || !strings.Contains(err.Error(), at) || !strings.Contains(err.Error(), m[1]) {
			t.Errorf("%.100s: the error is %v, want %s%s", m[0], err, at, m[1])
		}
	}
}

// Each script is small, and its naive plan is huge. It must be planned or refused; the test's timeout is the judge.
func TestLimits(t *testing.T) {
	t.Parallel()
	nest := func(n int, form, s string) string {
		for range n {
			s = strings.Replace(form, "…", s, 1)
		}
		return s
	}
	views := func(form string) (s string) {
		for i := range 100 {
			s += fmt.Sprintf("CREATE VIEW v%d AS %s;", i+1, strings.ReplaceAll(form, "…", fmt.Sprint("v", i)))
		}
		return "CREATE VIEW v0 AS SELECT v FROM u;" + s + "SELECT * FROM v100 WHERE v > 0"
	}
	for script, refusal := range map[string]string{
		strings.Repeat(" ", sql.MaxScript):                                                               "256 KiB",
		"SELECT " + nest(60, "(…)", "1"):                                                                 "",
		"SELECT " + nest(30, "((SELECT …) + 1)", "1"):                                                    "nested",
		"SELECT 1 FROM " + nest(60, "(…)", "u JOIN t USING (k)"):                                         "",
		"SELECT " + nest(60, "substring(…, 1)", "k"):                                                     "nested",
		"SELECT " + nest(60, "(SELECT …)", "1 1"):                                                        "syntax",
		nest(60, "SELECT v + v v FROM (…) x WHERE v > 0", "TABLE u"):                                     "",
		nest(40, "SELECT v FROM u WHERE v NOT IN (…)", "SELECT 1"):                                       "",
		"CREATE FUNCTION f(a int) RETURNS int RETURN a + a; SELECT " + nest(60, "f(…)", "v") + " FROM u": "too large",
		nest(40, "SELECT *, * FROM (…) x", "TABLE u"):                                                    "columns",
		views("TABLE … UNION ALL TABLE …"):                                                               "",
		views("SELECT rank() OVER (ORDER BY a.v + b.v) v FROM … a, … b"):                                 "operators",
	} {
		g, err := newWorld(t).build(schema + script)
		if refusal != "" {
			wantError(t, err, refusal)
		} else if err != nil {
			t.Errorf("%.100s: %v", script, err)
		} else if _, err := plan.Compile(g, plan.Config{}); err != nil {
			t.Error(err)
		}
	}
}

func TestUnboundedState(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]string{
		"SELECT id FROM s JOIN t USING (k)":                                       "q/join keeps rows of s",
		"SELECT id FROM recent(s, '1 h') JOIN t USING (k)":                        "",
		"SELECT id FROM s JOIN as_of(t, at) ON id = s.v":                          "",
		"SELECT count(*) FROM s GROUP BY k":                                       "q/group keeps each group of s",
		"SELECT count(DISTINCT k) FROM s":                                         "q/group keeps values of s",
		"SELECT max(k) FROM s":                                                    "",
		"SELECT count(*) FROM tumble(s, at, '1 h') GROUP BY window_end":           "",
		"SELECT DISTINCT ON (k) v FROM s":                                         "q/top keeps",
		"SELECT v FROM (SELECT v, rank() OVER (ORDER BY v) r FROM s) WHERE r < 3": "",
		"SELECT v FROM s ORDER BY v LIMIT 3":                                      "",
		"SELECT lag(v) OVER (PARTITION BY k ORDER BY at) FROM s":                  "q/over keeps",
	} {
		w := newWorld(t)
		g, err := w.build(schema + sinkOf("q", query))
		w.must(err)
		_, err = w.build("SET state = 'bounded';" + schema + sinkOf("q", query))
		if got := fmt.Sprint(g.Warnings); !strings.Contains(got, cmp.Or(want, "[]")) || (err == nil) != (want == "") {
			t.Errorf("%s has the warnings %s and, if bounded, the error %v; want %q", query, got, err, want)
		}
	}
}

func TestMistakesInGo(t *testing.T) {
	t.Parallel()
	type login struct {
		Password string `flyball:"secret"`
	}
	for want, build := range map[string]func(*sql.Stage){
		"q:1:1: the result of q updates": func(s *sql.Stage) { sql.Stream[int](s, "q", "SELECT count(*) FROM bids") },
		`no column "price" for`:          func(s *sql.Stage) { sql.Table[string, Bid](s, "q", "SELECT item FROM bids") },
		`q:1:8: column "at"`:             func(s *sql.Stage) { sql.Stream[int](s, "q", "SELECT at FROM bids") },
		"secret fields":                  func(s *sql.Stage) { sql.Stream[login](s, "q", "SELECT 1") },
		"mistakes_test.go":               func(s *sql.Stage) { sql.Func(s, "f", nil) },
	} {
		f := dataflow.Define("f", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			s := sql.New(g)
			sql.Input(s, "bids", readBids(g))
			build(s)
		})
		_, err := f.Build(f.Params())
		wantError(t, err, want)
	}
}

// FuzzScript looks for scripts that make the planner or the compiler of expressions panic.
func FuzzScript(f *testing.F) {
	for _, m := range mistakes {
		f.Add(strings.Replace(m[0], "»", "", 1))
	}
	d := &drawer{Rand: rand.New(rand.NewPCG(1, 0)), tables: []string{"s1", "t1"}}
	for _, query := range timedQueries {
		f.Add(query)
		f.Add(d.expand("query", "", ""))
	}
	f.Fuzz(func(t *testing.T, script string) {
		g, err := (&world{tables: map[string]*connector.Table{}}).build(schema + timedSchema + drawnSchema + script)
		if p, ok := errors.AsType[*operator.Panic](err); ok {
			t.Fatalf("%v\n%s", err, p.Stack)
		}
		for i := 0; err == nil && i < len(g.Steps); i++ {
			if g.Steps[i].New != nil {
				g.Steps[i].New()
			}
		}
	})
}
