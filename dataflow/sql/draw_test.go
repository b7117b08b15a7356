package sql_test

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
)

var (
	seeds   = flag.Int("seeds", 3, "the `number` of runs of TestDrawnQueries, of 20 queries each")
	from    = flag.Uint64("from", 1, "their first `seed`")
	planner = flag.Uint64("planner", 0, "their `version` of the planner; 0 for each in turn")
)

// All relations of drawn queries have the columns a, b, n and s, so any query can read any other.
const drawnSchema = `
CREATE TABLE s1 (id int, a int, b bigint, n numeric, s text) WITH (connector = 'mem');
CREATE TABLE s2 (id int, a int, b bigint, n numeric(6, 2), s text) WITH (connector = 'mem');
CREATE TABLE t1 (id int PRIMARY KEY, a int, b bigint, n numeric, s text) WITH (connector = 'mem');
CREATE TABLE t2 (id int PRIMARY KEY, a smallint, b int, n numeric, s text) WITH (connector = 'mem');
`

// The grammar has forms for each symbol. In a form, @ is the table of the innermost query, ^ the one around it or to
// its left, and % a further one. <symbol x y> expands a symbol with other tables for @ and ^.
var grammar = map[string][]string{
	"int": {
		"@.a", "@.a", "@.b", "@.b", "(@.a + <k>)", "mod(@.b, 3)", "coalesce(@.a, <k>)", "nullif(@.b, <k>)", "length(@.s)",
		"(CASE WHEN <test> THEN @.a ELSE @.b END)", "(6 / nullif(@.a, 0))",
	},
	"num":  {"@.n", "@.n", "(@.n * 2)", "coalesce(@.n, 1.0)", "round(@.n)", "(@.n + @.a)"},
	"text": {"@.s", "@.s", "left(@.s, 1)", "coalesce(@.s, 'x')"},
	"k":    {"0", "1", "2", "3"},
	"op":   {"=", "<>", "< ", "<=", ">", ">="},
	"not":  {"", "NOT"},
	"dir":  {"", "DESC", "NULLS FIRST", "DESC NULLS LAST"},
	"kind": {"", "", "LEFT", "LEFT", "RIGHT", "FULL"},
	"test": {
		"<int> <op> <k>", "@.a <op> @.b", "<num> <op> 1", "<text> <op> 'x'", "@.b IS <not> NULL", "@.a <not> IN (1, 2)",
		"(<test> OR <test>)", "@.a IS DISTINCT FROM <k>",
	},
	"where": {"", "", "WHERE <test>"},
	"equal": {"<int> = <int ^ @>", "@.a = ^.a", "@.n = ^.n", "^.s = @.s", "@.a = ^.n", "@.a = ^.b AND @.s = ^.s"},
	"on": {
		"<equal>", "<equal>", "<equal> AND @.b <op> ^.b", "<equal> AND <test>", "<equal> AND <test ^ @>",
		"(@.a = ^.a AND <test> OR @.a = ^.a AND <test ^ @>)",
	},
	"keyed":   {"", "WHERE <equal>", "WHERE <equal> AND <test>", "WHERE <equal> AND <test ^ @>", "WHERE @.a IS NOT DISTINCT FROM ^.a"},
	"related": {"<where>", "<keyed>", "WHERE <on>", "WHERE @.b <op> ^.a"},
	"filter":  {"", "", "FILTER (WHERE <test>)"},
	"intagg": {
		"count(*) <filter>", "count(<int>)", "count(DISTINCT <num>) <filter>", "min(<int>)", "max(<int>) <filter>",
		"sum(<int>)::bigint", "bool_and(<test>)::int", "(array_agg(@.a ORDER BY @.b <dir>, @.a))[2]",
		"sum(6 / @.a) FILTER (WHERE @.a <> 0)::bigint",
	},
	"numagg":  {"sum(<num>) <filter>", "sum(DISTINCT @.n)", "round(avg(<int>), 3)", "max(<num>)", "round(var_pop(@.n), 2)"},
	"textagg": {"min(<text>)", "max(@.s)", "string_agg(@.s, '' ORDER BY @.s <dir>)", "string_agg(DISTINCT @.s, ',')"},
	"having":  {"", "", "HAVING <intagg> <op> <k>", "HAVING count(*) <op> (SELECT min(%.a) FROM <from> %)"},
	"order":   {"@.a <dir>, @.b <dir>, @.n, @.s", "@.s <dir>, @.n <dir>, @.a, @.b"},
	"all":     {"@.a, @.b, @.n, @.s", "<int> a, <int> b, <num> n, <text> s"},
	"both":    {"<int> a, <int ^ @> b, ^.n, @.s", "coalesce(@.a, ^.a) a, @.b, @.n + ^.n n, ^.s"},
	"scalar": {
		"(SELECT <intagg % @> FROM <from> % <keyed % @>)", "(SELECT count(*) + @.a FROM <from> % <keyed % @> HAVING count(*) <> 1)",
		"(SELECT %.b FROM <from> % <keyed % @> ORDER BY <order % @> LIMIT 1)", "(SELECT coalesce(%.a, @.a) FROM t1 % WHERE %.id = @.b)",
	},
	"sub": {
		"<not> EXISTS (SELECT 1 FROM <from> % <related % @>)", "<int> <not> IN (SELECT <int % @> FROM <from> % <related % @>)",
		"<int> <op> ANY (SELECT %.b FROM <from> % <related % @>)", "@.n <op> ALL (SELECT %.a FROM <from> % <related % @>)",
		"(@.a, @.s) <not> IN (SELECT %.b, %.s FROM <from> % <where % @>)", "<int> <op> <scalar>", "(<sub> OR <test>)",
		"@.a <not> IN (SELECT max(%.a) FROM <from> % <keyed % @>)", "@.a IN (SELECT count(*) FROM <from> % <keyed % @> GROUP BY %.s)",
		"(CASE WHEN @.a <> 0 THEN 4 / @.a <not> IN (SELECT %.b FROM <from> % <related % @>) ELSE <sub> END)",
	},
	"set":  {"UNION", "UNION ALL", "UNION ALL", "EXCEPT", "EXCEPT ALL", "INTERSECT", "INTERSECT ALL"},
	"rank": {"row_number() OVER (<by> ORDER BY <order>)", "rank() OVER (<by> ORDER BY <int> <dir>)", "dense_rank() OVER (<by> ORDER BY @.n <dir>)"},
	"by":   {"", "PARTITION BY @.a", "PARTITION BY <text>", "PARTITION BY @.n"},
	"best": {"<= 3", "< 3", "= 1", "= 2", "BETWEEN 2 AND 4"},
	"query": {
		"SELECT <all> FROM <from> @ WHERE <test>", "<updating>", "<updating>", "<updating>", "<updating>", "<other>", "<other>",
		"SELECT <both> FROM <from> ^ <kind> JOIN <from> @ ON <on> <where>", "(<query>) <set> (<query>)",
	},
	"own": {"(SELECT a, ^.b, ^.n, ^.s FROM unnest(ARRAY[^.a, ^.b, 1]) a) @ <where>"},
	"other": {
		"SELECT (SELECT <intagg % @> FROM <own % @>) a, (@.b <not> IN (SELECT %.a FROM <own % @>))::int b, @.n, " +
			"(SELECT <textagg % @> FROM <own % @>) s FROM <from> @ WHERE EXISTS (SELECT FROM <own % @>)",
		"SELECT @.a, count(*) OVER (<by>) b, @.n + sum(<num>) <filter> OVER (<by>) n, @.s FROM <from> @",
		"SELECT a, @.b, ^.n, s FROM <from> ^ <kind> JOIN <from> @ USING (a, s) <where>",
		"SELECT <both> FROM <from> ^, <from> @, t2 % WHERE %.id = ^.a AND %.a = @.a AND @.s = ^.s",
		"WITH % AS (<query>) SELECT <both> FROM % ^ <kind> JOIN % @ ON <on>",
		"SELECT %.a, @.b, @.n, @.s FROM <from> @, unnest(ARRAY[@.a, 1]) %(a) <where>",
		"SELECT %.a, %.b, @.n, @.s FROM <from> @ LEFT JOIN generate_series(2, least(@.a, 3)) WITH ORDINALITY %(a, b) ON true",
		"SELECT <both> FROM <from> ^ <kind> JOIN (VALUES (1, 2, 1.0, 'x'), (2, NULL, 2, 'y')) @(a, b, n, s) ON <on>",
		"SELECT <both> FROM <from> ^ LEFT JOIN LATERAL (SELECT * FROM <from> % <keyed % ^> ORDER BY <order % ^> LIMIT 2) @ ON true",
		"SELECT @.a, ^.b, ^.n, ^.s FROM <from> ^, LATERAL (SELECT <intagg % ^> a FROM <from> % <keyed % ^>) @",
	},
	"updating": {
		"SELECT <both> FROM <from> ^ LEFT JOIN <from> @ ON <on>", "SELECT <both> FROM <from> ^ FULL JOIN <from> @ ON <on>",
		"SELECT <int> a, <intagg> b, <numagg> n, <textagg> s FROM <from> @ <where> GROUP BY 1 <having>",
		"SELECT <intagg> a, <intagg> b, @.n, @.s FROM <from> @ GROUP BY @.s, @.n <having>",
		"SELECT <intagg> a, <intagg> b, <numagg> n, <textagg> s FROM <from> @ <where> <having>",
		"SELECT @.a, count(*) b, @.n, @.s FROM t1 @ JOIN <from> ^ ON <on> GROUP BY @.id",
		"SELECT DISTINCT <all> FROM <from> @", "SELECT DISTINCT ON (@.s) @.a, @.b, @.n, @.s FROM <from> @ ORDER BY @.s, <order>",
		"SELECT <all> FROM <from> @ ORDER BY <order> LIMIT <k> + 2 OFFSET <k>",
		"SELECT <all> FROM <from> @ ORDER BY @.b <dir> FETCH FIRST 3 ROWS WITH TIES",
		"SELECT ^.a, ^.r b, ^.n, ^.s FROM (SELECT *, <rank> r FROM <from> @) ^ WHERE r <best>",
		"SELECT <all ^ @> FROM (SELECT *, <rank> r FROM <from> @) ^ WHERE r <best> AND <test ^ @>",
		"SELECT <all> FROM <from> @ WHERE <sub>", "SELECT <all> FROM <from> @ WHERE <sub> AND <test>",
		"SELECT (<sub>)::int a, <scalar> b, @.n, @.s FROM <from> @",
	},
}

type drawer struct {
	*rand.Rand
	tables  []string
	aliases int
	queries int // that may still be nested
}

func (d *drawer) pick(all ...string) string { return all[d.IntN(len(all))] }

func (d *drawer) alias() string {
	d.aliases++
	return "x" + strconv.Itoa(d.aliases)
}

var symbol = regexp.MustCompile(`<([a-z]+)(?: (\w+) (\w+))?>`)

func (d *drawer) expand(name, inner, outer string) string {
	switch {
	case name == "table", name == "from" && (d.queries <= 0 || d.IntN(2) == 0):
		return d.pick(d.tables...)
	case name == "joins":
		return d.joins()
	case name == "from":
		return "(" + d.expand("query", "", "") + ")"
	case name == "query":
		inner, outer, d.queries = d.alias(), d.alias(), d.queries-1
	}
	form := strings.NewReplacer("@", inner, "^", outer, "%", d.alias()).Replace(d.pick(grammar[name]...))
	return symbol.ReplaceAllStringFunc(form, func(s string) string {
		m := symbol.FindStringSubmatch(s)
		return d.expand(m[1], cmp.Or(m[2], inner), cmp.Or(m[3], outer))
	})
}

func (d *drawer) feed(w *world) {
	for _, table := range []string{"s1", "s2", "t1", "t2", "t1", "t2"} {
		for range 3 {
			small := func() string { return d.pick("0", "1", "1", "2", "3", "4", "NULL") }
			r := fmt.Sprint(d.IntN(16), "|", small(), "|", small(), "|", d.pick("1", "1.0", "1.50", "1.5", "2", "-0.25", "NULL"),
				"|", d.pick("x", "y", "xy", "", "NULL"))
			if table[0] == 't' && d.IntN(4) == 0 {
				r = "DELETE " + r
			}
			w.add(table, r)
		}
	}
}

// TestDrawnQueries compares each commit with PostgreSQL, through kills, rescales, and a deploy that adds queries over
// stored rows.
func TestDrawnQueries(t *testing.T) {
	t.Parallel()
	var compared, withRows atomic.Int64
	t.Cleanup(func() {
		t.Logf("%d comparisons, %d with rows", compared.Load(), withRows.Load())
		if withRows.Load() < compared.Load()/2 {
			t.Error("most results are empty")
		}
	})
	for seed := *from; seed < *from+uint64(*seeds); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			j := newJudge(t, drawnSchema)
			j.cfg.Hosts, j.cfg.Fabric = 1+int(seed%2), fabric.Connect
			j.commitIf(seed%4 < 2) // with each number of hosts
			d := &drawer{Rand: rand.New(rand.NewPCG(seed, 0)), tables: []string{"s1", "s2", "t1", "t2"}}
			script, queries, since := drawnSchema+sinkOf("used", "SELECT id FROM t1 JOIN t2 USING (id)"), map[string]string{}, map[string]uint64{}
			script = fmt.Sprintf("SET planner = %d;", cmp.Or(*planner, 3-seed%3)) + script
			script += j.clockScript()
			draw := func(symbol string, n int, first uint64) (names []string) {
				for range n {
					name := "q" + strconv.Itoa(len(queries))
					d.queries = 1 + d.IntN(3)
					queries[name], since[name] = d.expand(symbol, d.alias(), d.alias()), first
					j.exec("CREATE VIEW " + name + " AS " + forJudge.Replace(queries[name]))
					script, names = script+drawnSinkOf(len(queries), name, queries[name]), append(names, name)
				}
				return names
			}
			stored := draw("updating", 5, 0)
			draw("query", 7, 0)
			draw("joins", 3, 0)
			j.start(script)
			for round := range 9 {
				if round == 5 {
					j.stop()
					j.must(j.wait())
					all := j.checkpoints()
					d.tables = append(stored, "t1", "t2")
					draw("query", 5, all[len(all)-1][0].checkpoint+1)
					j.start(script)
				}
				d.feed(j.world)
				j.disturb(d.Rand, round, script)
			}
			j.must(j.end())

			j.replay(func(checkpoint uint64, _ bool, sinks map[string]bag) {
				j.setClock(sinks)
				for name, query := range queries {
					if checkpoint < since[name] {
						continue
					}
					want := j.answer(name, "TABLE "+name)
					compared.Add(1)
					withRows.Add(int64(min(len(want), 1)))
					if d := surplus(sinks[name], want); len(d) > 0 {
						t.Errorf("at checkpoint %d, %s has too many of %v\n%s", checkpoint, name, d, query)
						delete(queries, name)
					}
				}
			})
		})
	}
}
