//go:build linux

package databases

import (
	"fmt"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/sqldb"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// testChildren sweeps a table to which the user's tables refer.
func testChildren(w *world) {
	w.addOthers("t", 3, 4, 98, 99)
	w.exec("CREATE TABLE notes (id BIGINT, FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE)",
		"CREATE TABLE pins (id BIGINT, FOREIGN KEY (id) REFERENCES t (id))",
		"INSERT INTO notes VALUES (3)", "INSERT INTO pins VALUES (3), (99)")
	input, _ := w.prepare(3, 5)
	w.in.add(input)
	w.refuse("99")
	w.exec("DELETE FROM pins WHERE id = 99")
	w.backfill()
	w.stop()
	w.multiple = 5
	w.backfill()
	w.stop()
	w.want("SELECT id FROM notes", "3")

	j, err := run(w.t, func(g *dataflow.Graph) {
		w.named(tableOf(dataflowtest.FromSlice(g, "in", []change[int64, named]{set(int64(7), named{"a"})})), "out", "t",
			deleteOthers, dataflow.OnRefused(dataflow.Drop))
	})
	must(w.t, err)
	w.want("SELECT id FROM t", "3 7")
	if j.dropped() != 1 {
		w.t.Errorf("%d deletions are counted as dropped, want 1", j.dropped())
	}
}

// testSweptKeys sweeps a table whose key has several types, and ignores case. It is for dataflow/sqldb alone. In the
// second round a trigger refuses a deletion, so the sink must find the others by the keys that it reads.
func testSweptKeys(t *testing.T, d *database) {
	type key struct {
		Name string
		At   sqldb.KeyTime
		Size float64
	}
	d.exec("CREATE TABLE t (name " + d.either("VARCHAR(9) CHARACTER SET latin1", "TEXT COLLATE NOCASE") +
		", at DATETIME(3), size DOUBLE, n INT, memo TEXT, PRIMARY KEY (name, at, size))")
	to := sqldb.Target{Database: d.Database, Table: "t", Others: sqldb.DeleteOthers}
	row := func(name string, size float64, n int) change[key, struct{ N int }] {
		return set(key{name, 1_500_000, size}, struct{ N int }{n})
	}
	const all = "SELECT name, n, memo FROM t"
	writeTable(t, to, row("é", 0.1, 1), row("é", 0.1+1e-16, 2), row("a", 1, 3), row("b", 1, 4))
	d.exec("UPDATE t SET memo = 'kept'")
	changes := []change[key, struct{ N int }]{row("é", 0.1, 5), row("A", 1, 6), row("b", 1, 7), row("ü", 0.3, 8)}
	if !d.isSQLite() {
		changes = append(changes, row("水", 1, 0)) // it is refused
	}
	writeTable(t, to, changes...)
	d.want(all, "A|6|NULL b|7|kept é|5|kept ü|8|NULL")

	d.exec("CREATE TRIGGER pin BEFORE DELETE ON t FOR EACH ROW " + d.either(
		"IF OLD.n = 7 THEN SIGNAL SQLSTATE '45000'; END IF", "WHEN OLD.n = 7 BEGIN SELECT RAISE(ABORT, 'pinned'); END"))
	if refused := writeTable(t, to, row("é", 0.1, 9), row("a", 1, 10)); refused != 1 {
		t.Errorf("%d changes are refused, want 1", refused)
	}
	d.want(all, "a|10|NULL b|7|kept é|9|kept")
}

// testTwoSinks keeps parents and children. A backfill of both moves the children to other parents, and sweeps the old.
func testTwoSinks(w *world) {
	w.exec("CREATE TABLE parents (id BIGINT PRIMARY KEY, name VARCHAR(9) UNIQUE)",
		"CREATE TABLE children (id BIGINT PRIMARY KEY, name VARCHAR(9), memo TEXT, "+
			"FOREIGN KEY (name) REFERENCES parents (name) ON DELETE CASCADE)")
	flow := func(version int64) func(*dataflow.Graph) {
		return func(g *dataflow.Graph) {
			changes := w.changes(g)
			nameOf := func(id int64) named { return named{fmt.Sprint("p", 10*version+id)} }
			parents := dataflow.Upsert(dataflow.KeyBy(changes, "by-parent", func(c change[int64, string]) int64 {
				return 10*version + c.Key
			}), "parent", func(c change[int64, string]) (named, bool) { return nameOf(c.Key), !c.IsDeleted })
			w.named(parents, "parents", "parents", deleteOthers)
			w.named(dataflow.MapRows(tableOf(changes), "child", func(id int64, _ string) (named, bool) {
				return nameOf(id), true
			}), "children", "children", deleteOthers)
		}
	}
	const all = "SELECT p.id, c.id, c.memo FROM parents p LEFT JOIN children c USING (name)"
	w.in.add([]change[int64, string]{set(int64(1), "a"), set(int64(2), "b")})
	j := start(w.t, newState(w.t), flow(1)).await(w.database, all, "11|1|NULL 12|2|NULL")
	w.exec("UPDATE children SET memo = 'kept'")
	w.in.add([]change[int64, string]{del[string](int64(1)), set(int64(3), "c")})
	j.await(w.database, all, "12|2|kept 13|3|NULL").stop()
	start(w.t, newState(w.t), flow(2)).await(w.database, all, "22|2|kept 23|3|NULL")
}

// updateAll writes n updates to the table t in one commit.
func (w *world) updateAll(n int64, others choice, update func(i int64) change[int64, named]) *job {
	return start(w.t, actors.Config{CheckpointInterval: -1, Parallelism: 1}, func(g *dataflow.Graph) {
		updates := gen.Records(g, "in", n, func(i int64) dataflow.Update[int64, named] { return updateOf(update(i)) },
			gen.Splits[dataflow.Update[int64, named]](1))
		w.named(dataflow.TableOf(updates), "out", "t", others)
	})
}

// testUniqueValues shifts keys by one, so that each row needs the unique value of the row whose key it takes.
func testUniqueValues(w *world) {
	w.exec("CREATE UNIQUE INDEX names ON t (name)")
	const n = 50
	must(w.t, w.updateAll(n, unset, func(i int64) change[int64, named] { return set(i, named{fmt.Sprint(i)}) }).wait())
	must(w.t, w.updateAll(2*n, unset, func(i int64) change[int64, named] {
		if id := n - 1 - i/2; i%2 == 1 {
			return set(id+1, named{fmt.Sprint(id)})
		}
		return del[named](n - 1 - i/2)
	}).wait())
	w.want("SELECT count(*), min(id), max(id) FROM t", "50|1|50")
	w.want("SELECT name FROM t WHERE id = 8", "7")
}

// testEmptyResult replaces a table by the result of a flow that has no rows.
func testEmptyResult(w *world) {
	w.addOthers("t", 99)
	path := filepath.Join(w.t.TempDir(), "items.csv")
	replaceFile(w.t, path, "id,name\n")
	_, err := run(w.t, func(g *dataflow.Graph) {
		keyed := dataflow.KeyBy(file.ReadCSV[item](g, "in", path), "by-id", func(i item) int64 { return i.ID })
		w.named(dataflow.Upsert(keyed, "names", func(i item) (named, bool) { return named{i.Name}, true }),
			"out", "t", deleteOthers)
	})
	must(w.t, err)
	w.want("SELECT count(*) FROM t", "0")

	w.t.Log("a stream has no load that would end")
	w.addOthers("u", 99)
	_, err = run(w.t, func(g *dataflow.Graph) {
		keyed := dataflow.KeyBy(file.ReadCSV[item](g, "in", path), "by-id", func(i item) int64 { return i.ID })
		counts := dataflow.Fold(keyed, "counts", agg.Count[item]())
		w.named(dataflow.MapRows(counts, "names", func(_, _ int64) (named, bool) { return named{}, true }),
			"out", "u", deleteOthers)
	})
	must(w.t, err)
	w.want("SELECT count(*) FROM u", "0")
}

// addRows gives the empty table t the keys from 0 to a power of two, with memos.
func (w *world) addRows(n int64) {
	w.exec("INSERT INTO t VALUES (0, 'old', '', 'kept')")
	for size := int64(1); size < n; size *= 2 {
		w.exec(fmt.Sprintf("INSERT INTO t SELECT id + %d, name, title, memo FROM t", size))
	}
}

// testManyDeletions has more deletions in a commit than fit in a piece, or in the memory of a sink. A row that is
// deleted and written again must keep its memo, and one that is written and deleted must go.
func testManyDeletions(w *world) {
	const n, few = 1 << 16, 64
	w.addRows(few)
	must(w.t, w.updateAll(n+2*few, keepOthers, func(i int64) change[int64, named] {
		switch {
		case i < few:
			return set(i, named{"early"})
		case i < few+n:
			return del[named](i - few)
		}
		return set((i-few-n)/2, named{"late"})
	}).wait())
	w.want("SELECT name, memo, count(*), max(id) FROM t GROUP BY name, memo", "late|kept|32|31")
	w.want("SELECT count(*) FROM flyball_spill", "0")
}

// TestMemoryOfDeletions deletes a million rows in a commit, and sweeps as many for as many others. It is not parallel,
// because it measures the heap.
func TestMemoryOfDeletions(t *testing.T) {
	long.Only(t)
	const n, limit = 1 << 20, 40 << 20 // a map of the keys alone would take that much
	onEachDatabase(t, func(t *testing.T, adapt func(*testing.T) adapter) {
		w := newWorld(t, adapt(t))
		w.addRows(n)
		sweep := peakHeap(t, w.updateAll(n/4, deleteOthers, func(i int64) change[int64, named] {
			return set(4*i, named{"new"})
		}))
		w.want("SELECT name, memo, count(*) FROM t GROUP BY name, memo", fmt.Sprint("new|kept|", n/4))
		commit := peakHeap(t, w.updateAll(n, keepOthers, del[named, int64]))
		w.want("SELECT count(*) FROM t", "0")
		t.Logf("the sweep has taken %d MiB, and the commit %d MiB", sweep>>20, commit>>20)
		if max(sweep, commit) > limit {
			t.Errorf("want at most %d MiB", limit>>20)
		}
	})
}

// peakHeap waits for a job, and returns the most live bytes that it has found meanwhile.
func peakHeap(t *testing.T, j *job) (peak uint64) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for {
		runtime.GC()
		metrics.Read(live)
		peak = max(peak, live[0].Value.Uint64())
		select {
		case <-j.done:
			must(t, j.wait())
			return peak
		case <-time.After(200 * time.Millisecond):
		}
	}
}
