//go:build system

package sources

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
)

// fullJoin prints the results of bounds.join. SQLite has FULL JOIN only since 3.39, so it has two left joins.
const fullJoin = `
import json, sqlite3, sys
given = json.load(sys.stdin)
db = sqlite3.connect(":memory:")
for name in "l", "r":
    db.execute(f"create table {name} (id, key, at)")
    db.execute(f"create index {name}_key on {name} (key, at)")
    db.executemany(f"insert into {name} values (:ID, :Key, :At)", given[name])
on = "l.key = r.key and r.at between l.at + :low and l.at + :high and (l.id + r.id) % 3 > 0"
for row in db.execute(f"""
    select l.key, l.id, coalesce(r.id, -1) from l left join r on {on}
    union all
    select r.key, -1, r.id from r left join l on {on} where l.id is null""", given):
    print(*row)
`

func TestWithinEqualsSQLite(t *testing.T) {
	eachDisturbance(t, len(someBounds), func(t *testing.T, d disturbance) {
		b, random := someBounds[d.seed], rand.New(rand.NewPCG(d.seed, 3))
		left, right, out := events(random, 3000, 12, 9), events(random, 3000, 12, 9), newLines()
		d.runThrough(t, func(g *dataflow.Graph) {
			timed := dataflow.EventTime(timeOf, 9*time.Second)
			write(b.join(paced(g, "left", left, pace{3, 200 * time.Millisecond}, timed),
				paced(g, "right", right, pace{5, time.Second}, timed)), "out", out)
		})

		given, err := json.Marshal(map[string]any{"l": left, "r": right, "low": b.from, "high": b.to})
		if err != nil {
			t.Fatal(err)
		}
		python := exec.Command("python3", "-c", fullJoin)
		python.Stdin = bytes.NewReader(given)
		rows, err := python.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, rows)
		}
		out.want(t, strings.Split(strings.TrimSpace(string(rows)), "\n"))
	})
}
