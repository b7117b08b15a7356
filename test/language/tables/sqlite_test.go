//go:build system

package tables

import (
	"bytes"
	"encoding/json"
	"maps"
	"os/exec"
	"testing"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
)

// queries applies the changes to two tables of SQLite, and prints the rows of allTables.
const queries = `
import json, sqlite3, sys
db = sqlite3.connect(":memory:")
for table, changes in json.load(sys.stdin).items():
    db.execute(f"create table {table} (id integer primary key, team, score, tag)")
    for c in changes:
        r = c["Row"]
        db.execute(f"replace into {table} values (?, ?, ?, ?)", (c["ID"], r["Team"], r["Score"], r["Tags"][0]))
        db.execute(f"delete from {table} where id = ? and ?", (c["ID"], c["Delete"]))

row = "printf('{%d %d [%s]}', team, score, tag)"
ranks = f"""select printf('{{%d %d}}', team, n), printf('{{%d %s}}', id, {row}) from
    (select *, row_number() over (partition by team order by score desc, id) n from players) where n <= """
join = "select p.id, printf('[%d %d]', p.score, coalesce(t.score, -1)) from players p {} teams t on p.team = t.id"
json.dump({name: {str(k): str(v) for k, v in db.execute(query)} for name, query in {
    "players": f"select id, {row} from players",
    "halves": "select id, score / 2 from players where score % 3",
    "best": "select team, max(score) from players group by team",
    "scores": """select distinct team, '[' || group_concat(score, ' ') over (partition by team order by id
        rows between unbounded preceding and unbounded following) || ']' from players""",
    "ranks": ranks + "3", "first": ranks + "1", "inner": join.format("join"), "left": join.format("left join"),
}.items()}, sys.stdout)
`

func TestRowsEqualSQLite(t *testing.T) {
	for seed, subtasks := range []int{1, 2, 5} {
		left, right, out := changes(uint64(seed), 10_000, 300), changes(uint64(seed), 200, teams), outputs{}
		dataflowtest.Run(t, func(g *dataflow.Graph) {
			players := dataflowtest.FromSlice(g, "left", left, dataflowtest.FailAt[change](7000))
			out.collect(allTables(players, dataflowtest.FromSlice(g, "right", right)))
		}, func(c *actors.Config) { c.Parallelism = subtasks })

		input, err := json.Marshal(map[string][]change{"players": left, "teams": right})
		must(t, err)
		python := exec.CommandContext(t.Context(), "python3", "-c", queries)
		python.Stdin, python.Stderr = bytes.NewReader(input), t.Output()
		output, err := python.Output()
		must(t, err)
		var want map[string]map[string]string
		must(t, json.Unmarshal(output, &want))

		for name, updates := range out {
			if got := replay(t, name, updates.Values()); len(got) == 0 || !maps.Equal(got, want[name]) {
				t.Errorf("table %s with %d subtasks:\ngot  %v\nwant %v", name, subtasks, got, want[name])
			}
		}
	}
}
