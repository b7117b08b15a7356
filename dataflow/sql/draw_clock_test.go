package sql_test

import (
	"fmt"
	"strings"
	"time"
)

// The forms with the clock have bounds that rows cross during a run: within seconds after the time epoch().
func init() {
	grammar["due"] = []string{"(epoch() + <int> * interval '170 ms')", "(epoch() + @.a * interval '1 s')"}
	grammar["tick"] = []string{
		"mod(floor(extract(epoch FROM now()) * 4), 4)::int", "(now()::date - epoch()::date)",
		"(CASE WHEN <due> > now() THEN @.a ELSE 1 END)", "mod(extract(microsecond FROM now()), 3)::int",
	}
	grammar["timed"] = []string{
		"<due> <op> now()", "now() - <due> <op> interval '300 ms'", "<tick> <op> @.b",
		"now() BETWEEN <due> AND <due> + interval '1 s'", "<due> > date_trunc('second', now())",
		"(<due> > now() OR <due> < now() - interval '1 s')",
		"(CASE WHEN @.a < 3 THEN now() <= <due> + interval '1 s' ELSE false END AND <due> <= now())",
	}
	grammar["test"] = append(grammar["test"], "<timed>")
	grammar["on"] = append(grammar["on"], "<equal> AND <due> <op> now() - ^.a * interval '100 ms'")
	grammar["other"] = append(grammar["other"],
		"SELECT <tick> a, count(*) FILTER (WHERE <timed>) b, sum(@.n + <tick>) n, <textagg> s FROM <from> @ GROUP BY 1",
		"SELECT <all> FROM <from> @, (SELECT now() - interval '200 ms' AS bound) % WHERE <due> > %.bound",
		"SELECT <all> FROM <from> @, generate_series(<due>, least(now(), <due>), interval '1 s') %")
}

// clockScript defines epoch(), and a sink that shows the time of each commit.
func (j *judge) clockScript() string {
	epoch := fmt.Sprintf("epoch() RETURNS timestamptz RETURN '%s'::timestamptz;\n", in(300*time.Millisecond))
	j.exec("CREATE FUNCTION pg_temp." + epoch + "CREATE FUNCTION pg_temp.now() RETURNS timestamptz STABLE " +
		"RETURN current_setting('judge.now')::timestamptz")
	return "CREATE FUNCTION " + epoch + sinkOf("clock", "SELECT now()")
}

// forJudge makes a query use the functions of clockScript.
var forJudge = strings.NewReplacer("now()", "pg_temp.now()", "epoch()", "pg_temp.epoch()")

// setClock gives PostgreSQL the time of a commit.
func (j *judge) setClock(sinks map[string]bag) {
	if len(sinks["clock"]) != 1 {
		j.t.Fatalf("a commit has the times %v", sinks["clock"])
	}
	for now := range sinks["clock"] {
		j.exec("SET judge.now = '" + now + "'")
	}
}
