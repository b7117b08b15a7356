//go:build system

package order

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
)

const queries = `
import json, sqlite3, sys
db = sqlite3.connect(":memory:")
for name, rows in json.load(sys.stdin).items():
    db.execute(f"create table {name} (id, key, at, value)")
    db.executemany(f"insert into {name} values (:ID, :Key, :At, :Value)", rows)
db.execute("create index versions on updates (key, at, id)")
queries = {
    "as-of": """select id, coalesce((select iif(u.value = 0, -1, u.id) from updates u
        where u.key = r.key and u.at <= r.at order by u.at desc, u.id desc limit 1), -1) from records r""",
    "sum": "select id, sum(value) over (partition by key order by at range 10 preceding) from records",
    "max": "select id, max(id) over (partition by key order by at, id rows 6 preceding) from records",
    "lag": "select id, lag(id, 1, id) over (partition by key order by at, id) from records",
}
json.dump({name: ["%d %d" % row for row in db.execute(q)] for name, q in queries.items()}, sys.stdout)
`

func TestAgainstSQLite(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 46))
	records, updates := randomEvents(r, 10_000, 20), randomEvents(r, 10_000, 20)
	input, err := json.Marshal(map[string][]event{"records": records, "updates": updates})
	if err != nil {
		t.Fatal(err)
	}
	python := exec.CommandContext(t.Context(), "python3", "-c", queries)
	python.Stdin, python.Stderr = bytes.NewReader(input), t.Output()
	output, err := python.Output()
	if err != nil {
		t.Fatal(err)
	}
	var want map[string][]string
	if err := json.Unmarshal(output, &want); err != nil {
		t.Fatal(err)
	}

	id := func(e event) int { return e.ID }
	line := func(e event, n int) string { return fmt.Sprint(e.ID, n) }
	for _, parallelism := range []int{1, 2, 5} {
		got := map[string]*dataflowtest.Collected[string]{}
		runInBubble(t, parallelism, func(g *dataflow.Graph) {
			k := byKey(timed(g, "records", records), "r")
			table := dataflow.Upsert(byKey(timed(g, "updates", updates), "u"), "rows",
				func(e event) (int, bool) { return e.ID, e.Value != 0 }, dataflow.InOrder())
			for name, s := range map[string]dataflow.Stream[string]{
				"as-of": dataflow.AsOf(k, "as-of", table, func(e event, row int, found bool) (string, bool) {
					if !found {
						row = -1
					}
					return line(e, row), true
				}),
				"sum": dataflow.Over(k, "sum", dataflow.LastTime(10*sec), agg.Sum(valueOf), line),
				"max": dataflow.Over(k, "max", dataflow.LastRows(7), agg.Max(id), line),
				"lag": dataflow.Over(k, "lag", dataflow.LastRows(2), agg.First[event](),
					func(e, first event) string { return line(e, first.ID) }),
			} {
				got[name] = dataflowtest.Collect(s, name+"-out")
			}
		})
		for name, out := range got {
			wantSame(t, fmt.Sprint(name, " with ", parallelism, " subtasks"), out.Values(), want[name])
		}
	}
}
