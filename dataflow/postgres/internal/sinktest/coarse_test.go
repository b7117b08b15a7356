//go:build linux

package sinktest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/long"
)

const coarseTypes = `CREATE SCHEMA x; CREATE EXTENSION citext SCHEMA x;
	CREATE COLLATION folded (provider = icu, locale = 'und-u-ks-level2', deterministic = false)`

// commitAll writes updates in one transaction, and drops refused records.
func commitAll(t *testing.T, to postgres.Target, all ...dataflow.Update[string, int]) *job {
	t.Helper()
	j := start(t, actors.Config{CheckpointInterval: -1}, func(g *dataflow.Graph) {
		postgres.WriteTable(tableOf(g, "in", all...), "out", to, dataflow.OnRefused(dataflow.Drop))
	})
	must(t, j.wait())
	return j
}

// TestCoarseKeys replaces a key by another that the table takes for the same, in an order that two subtasks can have.
func TestCoarseKeys(t *testing.T) {
	t.Parallel()
	db := pgtest.WithICU(t, coarseTypes)
	for i, c := range []struct{ kind, index, old, next, other string }{
		{"x.citext", "", "Ann", "ann", "bo"},
		{"numeric(5,2)", "", "1.001", "1.002", "2"},
		{"x.citext[]", "", "{Ann}", "{ann}", "{}"},
		{"text COLLATE folded", "", "Ann", "ann", "bo"},
		{"text", "COLLATE folded", "Ann", "ann", "bo"},
		{"numeric", "", "1.5", "1.50", "2"},
		{"int", "", "1", "01", "2"},
		{"char(4)", "", "a", "a ", "b"},
		{"varchar(2)", "", "ab", "ab ", "b"},
		{"timestamp(0)", "", "2026-01-01 00:00:00.1", "2026-01-01 00:00:00.2", "2026-01-02"},
	} {
		t.Run(c.kind+c.index, func(t *testing.T) {
			if i > 1 {
				long.Only(t)
			}
			to := target(db, fmt.Sprint("t", i))
			db.Exec(fmt.Sprintf("CREATE TABLE %s (k %s, n int CHECK (n > 0)); CREATE UNIQUE INDEX ON %[1]s (k %[3]s)",
				to.Table, c.kind, c.index))
			want := db.Value(fmt.Sprintf("SELECT '%s'::%s, 2", c.next, c.kind))

			// A refused record has the others written in parts.
			for _, between := range []dataflow.Update[string, int]{del[int](c.other), set(c.other, 0)} {
				db.Exec(fmt.Sprintf("TRUNCATE %s; INSERT INTO %[1]s VALUES ('%s', 1)", to.Table, c.old))
				to.Others = postgres.DeleteOthers
				j := commitAll(t, to, set(c.next, 2), between, set(c.old, 3), between, del[int](c.old))
				wantRows(t, db, "TABLE "+to.Table, want)
				if n := j.count("merged_keys"); n != 0 {
					t.Errorf("a replaced key is counted as %d merged ones", n)
				}

				if n := commitAll(t, to, set(c.next, 2), between, set(c.old, 3)).count("merged_keys"); n != 1 {
					t.Errorf("two keys of one row are counted as %d merged ones, want 1", n)
				}
			}

			to.Others = postgres.KeepOthers
			if j := commitAll(t, to, set(c.next, 2)); j.count("merged_keys")+j.count("altered_keys") != 1 {
				t.Error("a key that takes the row of an earlier transaction is not counted")
			}
			commitAll(t, to, del[int](c.next))
			wantRows(t, db, "TABLE "+to.Table)
		})
	}
}

// TestRespelledParent deletes the old spelling of a key after the new one is written. The row keeps its children.
func TestRespelledParent(t *testing.T) {
	t.Parallel()
	db := pgtest.WithICU(t, coarseTypes, `CREATE TABLE t (k x.citext PRIMARY KEY, n int);
		CREATE TABLE child (k x.citext REFERENCES t ON DELETE CASCADE);
		INSERT INTO t VALUES ('Ann', 1), ('Bo', 1); INSERT INTO child SELECT k FROM t`)
	commitAll(t, target(db, "t"), set("ann", 2), set("bo", 2), del[int]("Ann"))
	commitAll(t, target(db, "t"), del[int]("Bo"))
	wantRows(t, db, "SELECT *, (SELECT count(*) FROM child) FROM t ORDER BY k", "ann|2|2", "bo|2|2")
}

// TestManyCoarseKeys replaces keys in a commit that is large enough to spill.
func TestManyCoarseKeys(t *testing.T) {
	long.Only(t)
	t.Parallel()
	const n = 100_000
	db := pgtest.New(t, coarseTypes, "CREATE TABLE t (k x.citext PRIMARY KEY, n int CHECK (n > 0))")
	all, tail := make([]dataflow.Update[string, int], 2*n), strings.Repeat("x", 100)
	for i := range n {
		all[i], all[n+i] = set(fmt.Sprint("k", i, tail), 2), del[int](fmt.Sprint("K", i, tail))
	}
	for _, last := range []dataflow.Update[string, int]{del[int]("none"), set("refused", 0)} {
		db.Exec(fmt.Sprintf("TRUNCATE t; INSERT INTO t SELECT 'K' || i - 1 || '%s', 1 FROM generate_series(1, %d) i",
			tail, n))
		commitAll(t, target(db, "t"), append(all, last)...)
		wantRows(t, db, "SELECT left(k, 1), n, count(*) FROM t GROUP BY 1, 2", fmt.Sprint("k|2|", n))
	}
}
