package sql_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// garbage has texts for which a cast must either succeed or be caught. For times of day, intervals and arrays, that
// holds only for those without digits.
var garbage = []string{
	"abc", "", " ", "n/a", "N/A", "-", "?", "unknown", "not a date", "true", "日本", "2026-13-45", "2026-02-30",
	"0000-00-00", "0", "1", "12", "123", "1.5", "1,5", "-7", "99999", "99999999999", "12abc", "31.12.2026", "{1", "[1]",
	"2026-01-31", "10.0.0.1", "300.1.1.1", "2026-01-31 25:00:00", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11",
	"555-123-4567",
}

func TestExceptionHandlers(t *testing.T) {
	text, err := os.ReadFile("testdata/catch.sql")
	if err != nil {
		t.Fatal(err)
	}
	j, script := newJudge(t, drawnSchema), drawnSchema+"CREATE TYPE inet;"
	var functions, queries []string
	for s := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
		if name, ok := strings.CutPrefix(s, "CREATE FUNCTION "); ok {
			name, _, _ = strings.Cut(name, "(")
			functions, script = append(functions, name+"(", "pg_temp."+name+"("), script+s+";\n"
			j.exec(strings.NewReplacer(functions...).Replace(s))
		} else {
			script, queries = script+sinkOf(fmt.Sprint("q", len(queries)), s), append(queries, s)
		}
	}
	j.start(script)
	for i, s := range []string{
		"abc", "", "n/a", "2026-13-45", "0", "1", "12", "1.5", "99999", "true", "31.12.2026", "2026-01-31", "[1]",
		"NULL",
	} {
		j.add("t1", fmt.Sprint(i, "|0|0|0|", s))
	}
	j.must(j.end())
	j.replay(func(_ uint64, _ bool, sinks map[string]bag) {
		for i, query := range queries {
			name := fmt.Sprint("q", i)
			if d := surplus(sinks[name], j.answer(name, strings.NewReplacer(functions...).Replace(query))); len(d) > 0 {
				t.Errorf("the result has too many of %v\n%s", d, query)
			}
		}
	})
}

func TestUncaughtErrors(t *testing.T) {
	t.Parallel()
	const handler = " EXCEPTION WHEN others THEN RETURN 0; END"
	for _, c := range []struct{ body, call, want string }{
		{"BEGIN RETURN x::int;" + handler, "f(k::int::text)", "invalid input syntax"},
		{"DECLARE n int := x::int; BEGIN RETURN 1;" + handler, "f(k)", "invalid input syntax"},
		{"BEGIN RETURN x;" + handler, "f(k)", "invalid input syntax"},
		{"BEGIN RETURN x::int; EXCEPTION WHEN division_by_zero THEN RETURN 0; END", "f(k)", "invalid input syntax"},
		{"BEGIN RETURN x::int; EXCEPTION WHEN others THEN RETURN 1 / (length(x) - 8); END", "f(k)", "division by zero"},
		{"BEGIN RETURN x::int; EXCEPTION WHEN others THEN RAISE; END", "f(k)", "has raised"},
		{"BEGIN PERFORM x::date; RETURN 1;" + handler, "f(k)", "PostgreSQL may accept"},

		{"BEGIN RETURN 1; EXCEPTION WHEN disk_full THEN RETURN 0; END", "f(k)", "condition disk_full is not supported"},
		{"BEGIN RETURN (SELECT max(id) FROM t);" + handler, "f(k)", "errors of a query is not supported"},
		{"BEGIN RETURN length(x::bytea);" + handler, "f(k)", "cast to bytea is not supported"},
		{"BEGIN RETURN CASE WHEN x = '' THEN 1 / 0 END;" + handler, "f(k)", "conditional expression is not supported"},
		{"BEGIN RETURN 1; EXCEPTION WHEN others THEN RETURN length(SQLERRM); END", "f(k)", "SQLERRM at"},
		{"BEGIN RETURN f(x);" + handler, "f(k)", "recursion"},
	} {
		w := newWorld(t)
		g, err := w.build(schema + "CREATE FUNCTION f(x text) RETURNS int LANGUAGE plpgsql AS $$" + c.body + "$$;" +
			sinkOf("q", "SELECT "+c.call+" FROM t"))
		if err == nil {
			w.run(g)
			w.add("t", "1|J2451187|1")
			err = w.end()
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: the error is %v, want one with %q", c.body, err, c.want)
		}
	}
}

// The remedy for a query in a block with handlers, and the one for a value that PostgreSQL may accept.
func TestRemediesOfHandlers(t *testing.T) {
	w := started(t, schema+`CREATE FUNCTION f(i int) RETURNS date LANGUAGE plpgsql AS $$ DECLARE s text; BEGIN
			SELECT k INTO s FROM t WHERE id = i;
			BEGIN RETURN s::date; EXCEPTION WHEN others THEN RETURN NULL; END;
		END $$;`+sinkOf("q", "SELECT f(id) FROM t WHERE k !~ '^J'"))
	w.add("t", "1|J2451187|1", "2|abc|1", "3|2026-01-31|1")
	w.expect("q", "NULL", "2026-01-31")
}

// drawText returns a few pieces of numbers, times, addresses and JSON, or a usual value with a slip.
func drawText(r *rand.Rand) string {
	pieces := strings.Split(`0|1|2|7|12|13|31|32|60|99|008|255|256|366|2026|1999|32768|260131|2147483648|`+
		`99999999999999999999|-|-|-|/|.|.|:|:|::| | | |,|+|_|e|E5|e999|e99999|x|0x|0b|T|Z|j|P|am|bc|jan|Sept|`+
		`mon|utc|est|Japan|Europe/Paris|abc|garbage|now|epoch|inf|infinity|nan|t|no|null|day|ago|`+
		`{|}|[|]|"|\|\u0000|\ud800|é|	`, "|")
	usual := []string{
		"2026-01-31", "2026-02-28 23:59:59", "2026-01-31T10:20:30.5+01:00", "01/31/2026", "31.01.2026", "20260131",
		"31 Jan 2026", "Jan 31, 2026", "12:30:15", "10.0.0.1", "10.1.2.0/24", "fe80::1", "1:2:3:4:5:6:7:8", "-12.5e3",
		`{"a": [1, "b"]}`, "{1,2}", "1 day 02:00", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "", "", "", "", "", "", "",
	}
	s := usual[r.IntN(len(usual))]
	for range 1 + r.IntN(2+3*int(row.BoolOf(s == "").N)) {
		letters := []rune(s)
		from := r.IntN(len(letters) + 1)
		to := min(from+r.IntN(3), len(letters))
		s = string(letters[:from]) + pieces[r.IntN(len(pieces))] + string(letters[to:])
	}
	return s
}

// TestStatesOfErrors checks that PostgreSQL fails wherever a handler would catch an error, and with such a SQLSTATE.
func TestStatesOfErrors(t *testing.T) {
	t.Parallel()
	for name, order := range map[string]row.DateOrder{"MDY": row.MDY, "DMY": row.DMY, "YMD": row.YMD} {
		t.Run(name, func(t *testing.T) {
			j := newJudge(t, "SET DateStyle = "+name)
			j.compareStates(fallibleCalls(&expr.Binder{Zone: time.UTC, DateOrder: order}))
		})
	}
}

// fallibleCalls returns expressions of a text s by their SQL. In another order than MDY they are only casts to times.
func fallibleCalls(x *expr.Binder) map[string]*expr.Expr {
	text := row.Type{Kind: row.Text}
	column, calls := expr.Column(1, text, fault.Pos{}), map[string]*expr.Expr{}
	for _, k := range []row.Kind{
		row.Int2, row.Int4, row.Int8, row.Numeric, row.Float4, row.Float8, row.Bool, row.UUID, row.JSONB, row.JSONText,
		row.Date, row.Timestamp, row.Timestamptz, row.Time, row.Interval,
	} {
		if x.DateOrder == row.MDY || k.IsTime() {
			calls["s::"+k.String()] = x.Cast(column, row.Type{Kind: k}, expr.Explicit)
		}
	}
	if x.DateOrder != row.MDY {
		return calls
	}
	calls["s::inet"] = x.Cast(column, row.Type{Kind: row.Opaque, Def: row.Opaques["inet"]}, expr.Explicit)
	calls["s::int[]"] = x.Cast(column, row.Type{Kind: row.Int4}.Array(), expr.Explicit)
	calls["s::numeric(4, 1)"] = x.Cast(column, row.Type{Kind: row.Numeric, Precision: 4, Scale: 1}, expr.Explicit)
	for _, c := range [][2]string{
		{"to_date", "YYYY-MM-DD"}, {"to_date", "YYYYMMDD"}, {"to_date", "DD Mon YY"}, {"to_date", "MM/DD/YYYY"},
		{"to_timestamp", "YYYY-MM-DD HH24:MI:SS"}, {"to_timestamp", `YYYY-MM-DD"T"HH12:MI:SS.MSTZH:TZM`},
	} {
		template := expr.Const(row.TextOf(c[1]), text, fault.Pos{})
		calls[fmt.Sprintf("%s(s, '%s')", c[0], c[1])] = x.Call(c[0], fault.Pos{}, column, template)
	}
	return calls
}

func (j *judge) compareStates(calls map[string]*expr.Expr) {
	t := j.t
	r, texts := rand.New(rand.NewPCG(*from, 3)), slices.Clone(garbage)
	for range 300 * *seeds {
		texts = append(texts, drawText(r))
	}
	for call, e := range calls {
		j.exec(`CREATE OR REPLACE FUNCTION pg_temp.state(s text) RETURNS text LANGUAGE plpgsql AS $$
			BEGIN PERFORM ` + call + `; RETURN ''; EXCEPTION WHEN others THEN RETURN SQLSTATE; END $$`)
		var want []string
		const query = "SELECT ARRAY(SELECT pg_temp.state(unnest($1::text[])))"
		j.must(j.conn.QueryRow(t.Context(), query, texts).Scan(&want))
		isRare := slices.Contains([]row.Kind{row.Time, row.Interval, row.Array}, e.Type.Kind)
		eval := expr.Strict(e).Compile(func(expr.ID) int { return 0 })
		for i, s := range texts {
			thrown := fault.Try(func() { eval([]row.Value{row.TextOf(s)}) })
			if thrown == nil {
				if want[i] != "" {
					t.Errorf("%s accepts %q, for which PostgreSQL raises %s", call, s, want[i])
				}
				continue
			}
			states := row.StatesOf(thrown)
			isGarbage := i < len(garbage) && !(isRare && strings.ContainsAny(s, "0123456789"))
			if states != nil && !slices.Contains(states, want[i]) {
				t.Errorf("%s of %q has the states %v, want %q", call, s, states, want[i])
			} else if states == nil && want[i] != "" && isGarbage {
				t.Errorf("%s of %q is not caught, want %q", call, s, want[i])
			}
		}
	}
}
