//go:build linux

package sinktest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// derivedRows describes rows with the columns id and label. Their key is the label, and follows from a query.
func derivedRows(identity *dynamic.Identity) postgres.Dynamic[string] {
	text := func(dst []byte, cell string) ([]byte, bool) { return append(dst, cell...), true }
	return postgres.Dynamic[string]{
		Columns: []dynamic.Column{
			{Name: "id", Type: "bigint", TypeSQL: "bigint", NotNull: true, Append: text},
			{Name: "label", Type: "bigint", TypeSQL: "bigint", NotNull: true, Append: text},
		},
		Key: []int{1}, IsKeyDerived: true, CreatesIndex: true, Identity: identity, Split: strings.Fields,
		Copies: func(row string) int64 { return int64(min(len(row), 1)) },
	}
}

// TestMovesInPortions changes the keys of more rows than a commit matches in memory. Each row must be updated, so that
// it keeps the value of a column without a field. Every tenth row leaves.
func TestMovesInPortions(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	const n = 40_000 // with an old and a new version of each
	fixed := &dynamic.Identity{Fixed: []int{0}, IsComplete: true}
	for name, c := range map[string]struct {
		constraints string
		identity    *dynamic.Identity
		isBag       bool
		refused     int
	}{
		"unique index": {constraints: ", PRIMARY KEY (id)"},
		"identity":     {identity: fixed},
		"bag":          {identity: fixed, isBag: true},
		"refused row":  {constraints: ", PRIMARY KEY (id), CHECK (label <> -7)", refused: 1},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "unique index" && name != "identity" {
				long.Only(t)
			}
			t.Parallel()
			db := pgtest.New(t,
				"CREATE TABLE t (id bigint NOT NULL, label bigint NOT NULL, memo bigint"+c.constraints+")",
				fmt.Sprintf("INSERT INTO t SELECT i, i, i FROM generate_series(1, %d) i", n))
			rows, to := derivedRows(c.identity), postgres.Target{Database: postgres.Database{URL: db.URL}, Table: "t"}
			rows.IsBag, to.Others = c.isBag, postgres.DeleteOthers
			if c.isBag {
				rows.Key = []int{0, 1}
			}
			must(t, run(t, func(g *dataflow.Graph) {
				updates := gen.Records(g, "in", n*9/10, func(i int64) dataflow.Update[string, string] {
					id := i + i/9 + 1
					row := fmt.Sprint(id, -id)
					return dataflow.Update[string, string]{Key: row, Kind: dataflow.Inserted, After: row}
				})
				rows.WriteTable(dataflow.TableOf(updates), "out", to, dataflow.OnRefused(dataflow.Drop))
			}))
			wantRows(t, db, "SELECT count(*), count(*) FILTER (WHERE memo = id AND label = -id AND id % 10 > 0) FROM t",
				fmt.Sprintf("%d|%[1]d", n*9/10-c.refused))
		})
	}
}
