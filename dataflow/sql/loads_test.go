package sql_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/sql"
	"github.com/flyball-stream/flyball/test/draw/loads"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// An addRow adds a row of a to the answer, or returns false if the query fails.
type addRow func(answer, b loads.Rows, key, value, release int64) bool

// loadQuery returns a query whose text has a verb for the release.
func loadQuery(planner int, text string, add addRow) loads.Query {
	return loads.Query{
		Build: func(a, b loads.Table, release int) loads.Table {
			s := sql.New(a.Updates().Graph())
			s.Exec("settings", fmt.Sprint("SET planner = ", planner))
			sql.InputTable(s, "a", a)
			sql.InputTable(s, "b", b)
			return sql.Table[int64, int64](s, "result", fmt.Sprintf(text, release))
		},
		Answer: func(a, b loads.Rows, release int) loads.Rows {
			answer := loads.Rows{}
			for key, value := range a {
				if !add(answer, b, key, value, int64(release)) {
					return nil
				}
			}
			return answer
		},
	}
}

// TestLoads has queries that fail for the poison: before a group, behind a join, in a union, and by a duplicate key.
func TestLoads(t *testing.T) {
	loads.Search(t, long.Cases(2, 10, 300), slices.Concat(loadQueries(3), loadQueries(2), loadQueries(1)))
}

func loadQueries(planner int) []loads.Query {
	query := func(text string, add addRow) loads.Query { return loadQuery(planner, text, add) }
	return []loads.Query{
		query("SELECT key %% (5 + %d), sum(100000 / (1000 - value)) FROM a GROUP BY 1",
			func(answer, _ loads.Rows, key, value, release int64) bool {
				answer[key%(5+release)] += 100000 / max(1, 1000-value)
				return value != loads.Poison
			}),
		query("SELECT key, a.value + %d + 100000 / (1000 - coalesce(b.value, 0)) FROM a LEFT JOIN b USING (key)",
			func(answer, b loads.Rows, key, value, release int64) bool {
				answer[key] = value + release + 100000/max(1, 1000-b[key])
				return b[key] != loads.Poison
			}),
		query("SELECT key, 100000 / (1000 - value) FROM a WHERE key < 12 UNION ALL "+
			"SELECT key, value + %d FROM a WHERE key >= 12",
			func(answer, _ loads.Rows, key, value, release int64) bool {
				answer[key] = 100000 / max(1, 1000-value)
				if key >= 12 {
					answer[key] = value + release
				}
				return key >= 12 || value != loads.Poison
			}),
		query("SELECT key, value + %d FROM a UNION ALL SELECT key, 0 FROM a WHERE value = 1000",
			func(answer, _ loads.Rows, key, value, release int64) bool {
				answer[key] = value + release
				return value != loads.Poison
			}),
		query("SELECT key, value FROM a WHERE NOT EXISTS (SELECT FROM b WHERE b.key = a.key + %d AND b.value > 400)",
			func(answer, b loads.Rows, key, value, release int64) bool {
				if b[key+release] <= 400 {
					answer[key] = value
				}
				return true
			}),
	}
}
