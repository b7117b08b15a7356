package expr_test

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

func nested(form string, depth int) string {
	before, after, _ := strings.Cut(form, "#")
	return strings.Repeat(before, depth) + "true::bool" + strings.Repeat(after, depth)
}

func TestMistakesAreFoundBeforeTheFirstRow(t *testing.T) {
	for list, want := range map[string]string{
		"now()":                      "q:1:8: the function now is not supported; " + row.ClockRemedy,
		"current_timestamp(3)":       row.ClockRemedy,
		"date ' Today'":              row.ClockRemedy,
		"random()":                   "md5(id::text)",
		"lenght('a')":                "did you mean length?",
		"TIMESTAMPADD(MINUTE, 1, t)": "n * interval",
		"IF(a, b, c)":                "CASE WHEN",
		"JSON_VALUE('1', '$')":       "->>",
		"1::double":                  "use double precision",
		"ARRAY[[1]]":                 "several dimensions",
		"round(1::float8, 2)":        "round(numeric, integer)",
		"to_char(1.5, '9EEEE')":      "for a number",
		"1::int + 1 / 0":             "q:1:19: division by zero",
		"repeat('ab', 9000000)":      "16 MiB",
		"lpad('', 2000000000)":       "16 MiB",
		"exp(5000.0)":                "500 digits",
		"10.0 ^ 1000000":             "out of range",
		`''::text ~ '(a)\1'`:         `\1 in the regular expression`,
		`''::text ~ '\bx'`:           `\b in the regular expression`,
		`''::text ~ 'a(?=b)'`:        `(?= in the regular expression`,

		`substring(''::text, 'a.*?b+')`:        "lazy quantifier",
		`substring(''::text, '(a|ab).*')`:      "begin alike",
		"extract(hour FROM 'epoch'::date)":     `unit "hour"`,
		"to_date(''::text, 'IW')":              "IW in this template",
		"timezone('Local', 'epoch'::date)":     "not recognized",
		"timezone('localtime', 'epoch'::date)": "not recognized",
		nested("(# BETWEEN 'f' AND 't')", 40):  "operand of BETWEEN",
		nested("((#, 1) < (true, 2))", 40):     "comparison of rows",
		"1" + strings.Repeat("+1", 2000):       "1000 levels",
	} {
		err := fault.Try(func() {
			q := parse(list, nil, true)
			q.bind(q.targets)
		})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60s: got %v, want %q", list, err, want)
		}
	}
}

func TestOperandsAreComputedOnce(t *testing.T) {
	for _, form := range []string{
		"nullif(lower(#), false)", "(lower(#) IN (false::bool, NULL, true::bool))", "(lower(#) > ANY ('{t,f}'))",
		"CASE lower(#) WHEN false THEN false WHEN true THEN true END",
	} {
		q, calls, of := parse(nested(form, 12), nil, true), 0, row.Type{Kind: row.Bool}
		count := func(a []row.Value) (row.Value, error) {
			calls++
			return a[0], nil
		}
		q.Funcs = map[string]expr.Func{"lower": {Args: []row.Type{of}, Result: of, Call: count}}
		if v := q.values(q.bind(q.targets)...)[0]; !v.IsTrue() || calls != 12 {
			t.Errorf("%s: %v after %d calls, want true after 12", form, row.Of(v), calls)
		}
	}
}

var hotPath = []string{
	"5::int8 % 123 = 0 OR 5::int * 2 > 7::int8",
	"1.5::float8 * 2 - 1",
	"100.25::numeric * (1 - 0.05::numeric) < 0.908 * 7::int8",
	"round(10::numeric / 3, 2)::numeric(10,2)",
	"'a special request'::text LIKE '%special%req%'",
	"lower('b'::text) IN ('a', 'b', 'c')",
	"split_part('a/b/c'::text, '/', 2) < substring('abc'::text, 2, 1)",
	"'epoch'::timestamptz + interval '1 day 10 s' > 'epoch'::date",
	"extract(hour FROM date_trunc('minute', 'epoch'::timestamp))",
	"date_bin('10 s', 'epoch'::timestamptz, '2000-01-01')",
	`('{"a": {"b": 1}}'::jsonb -> 'a' ->> 'b')::int`,
}

func prepare(list string) func() {
	q := parse(list, nil, true)
	eval := q.Bind(q.targets[0]).Compile(slot)
	return func() { eval(q.columns) }
}

func TestHotPathDoesNotAllocate(t *testing.T) {
	for _, list := range hotPath {
		if n := testing.AllocsPerRun(20, prepare(list)); n != 0 {
			t.Errorf("%s: %v allocations", list, n)
		}
	}
	f, a := linear("sum", row.Numeric), new(aggregate.Acc)
	if n := testing.AllocsPerRun(20, func() { f.Add(a, row.Value{Kind: row.Numeric, N: 150, Scale: 2}, 1) }); n != 0 {
		t.Errorf("sum: %v allocations", n)
	}
}

func BenchmarkHotPath(b *testing.B) {
	for _, list := range hotPath {
		b.Run(list, func(b *testing.B) {
			eval := prepare(list)
			for b.Loop() {
				eval()
			}
		})
	}
}

func TestManualNamesEachFunction(t *testing.T) {
	text, err := os.ReadFile("../../../../docs/reference/sql-functions.md")
	if err != nil {
		t.Fatal(err)
	}
	manual := strings.ReplaceAll(string(text), `\|`, "|")
	for _, name := range slices.AppendSeq(aggregate.Names(), maps.Keys(builtin.All())) {
		if !strings.Contains(manual, "`"+name+"`") && !strings.Contains(manual, "`"+name+"(") {
			t.Errorf("the manual does not name %s", name)
		}
	}
}
