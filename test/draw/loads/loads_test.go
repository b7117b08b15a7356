package loads

import (
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func TestMain(m *testing.M) {
	virtual.UseTmpfs()
	snapshot.UseSmallVolumes()
	virtual.Main(m, 2)
}

// copied keeps the rows of a whose values have the release as their lowest bit.
var copied = Query{
	Build: func(a, _ Table, release int) Table {
		keep := func(_, v int64) (int64, bool) { return v, v%2 == int64(release) }
		return dataflow.MapRows(a, "copied", keep, dataflow.Version(release))
	},
	Answer: func(a, _ Rows, release int) Rows {
		rows := Rows{}
		for k, v := range a {
			if v%2 == int64(release) {
				rows[k] = v
			}
		}
		return rows
	},
}

// unpaid subtracts the rows of b from those of a.
var unpaid = Query{
	Build: func(a, b Table, release int) Table {
		return dataflow.JoinTables(a, "unpaid", b, func(_ int64, owed, paid *int64) (int64, bool) {
			return valueOf(owed) - valueOf(paid) + int64(release), owed != nil
		}, dataflow.Version(release))
	},
	Answer: func(a, b Rows, release int) Rows {
		rows := Rows{}
		for k, v := range a {
			rows[k] = v - b[k] + int64(release)
		}
		return rows
	},
}

// totals looks up each row of a in b, and sums the results in groups.
var totals = Query{
	Build: func(a, b Table, release int) Table {
		joined := dataflow.JoinBy(a, "joined", b, func(v int64) int64 { return v % Keys },
			func(_, v int64, other *int64) (int64, bool) { return v + valueOf(other), true })
		return dataflow.Regroup(joined, "totals", func(k, _ int64) int64 { return k % int64(5+release) },
			agg.Sum(func(v int64) int64 { return v }), dataflow.Version(release))
	},
	Answer: func(a, b Rows, release int) Rows {
		rows := Rows{}
		for k, v := range a {
			rows[k%int64(5+release)] += v + b[v%Keys]
		}
		return rows
	},
}

// latest has a second step that holds results back.
var latest = Query{
	Build: func(a, b Table, release int) Table {
		updates, keyOf := totals.Build(a, b, release).Updates(), func(u update) int64 { return u.Key }
		return dataflow.TableOf(dataflow.Latest(updates, "latest", keyOf, dataflow.AtBarrier()))
	},
	Answer: totals.Answer,
}

func valueOf(row *int64) int64 {
	if row == nil {
		return 0
	}
	return *row
}

func TestLoads(t *testing.T) {
	Search(t, long.Cases(4, 12, 400), []Query{copied, unpaid, totals, latest})
}

// TestEarlyResultsAreFalse shows that the observers see a flow that does not hold its results back.
func TestEarlyResultsAreFalse(t *testing.T) {
	q := totals
	q.Options = []dataflow.Option{dataflow.EarlyResults()}
	if _, err := Play(t, 1, q); err == nil || !strings.Contains(err.Error(), "which no state") {
		t.Errorf("got %v, want a false result", err)
	}
}
