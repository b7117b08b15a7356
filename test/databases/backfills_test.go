//go:build linux

package databases

import (
	"maps"
	"math/rand/v2"
	"strings"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/lossy"
)

// causes has changes of a stopped flow that need a backfill.
var causes = []struct {
	name  string
	apply func(*world)
}{
	{"version", func(w *world) { w.multiple++ }},
	{"target", func(w *world) { w.table = map[string]string{"t": "u", "u": "t"}[w.table] }},
	{"column", func(w *world) { w.isTitled = true }},
}

// testBackfills adds a sink to a flow and changes it. Each backfill must keep the memos of the rows that stay.
func testBackfills(w *world) {
	w.exec("CREATE TABLE archive" + targetColumns)
	w.table, w.hasArchive = "", true
	w.begin(12)
	w.job.await(w.database, "SELECT count(*) FROM archive", "12")
	w.stop()
	w.table = "t"
	w.addOthers("t", 2, 3, 99)
	w.backfill()
	for _, w.others = range []choice{keepOthers, deleteOthers} {
		w.stop()
		w.isTitled = false
		w.backfill()
		for _, cause := range causes {
			w.t.Log(w.others, cause.name)
			w.change(-7, 13)
			w.change(7)
			w.stop()
			w.annotate()
			cause.apply(w)
			w.addOthers(w.table, 98)
			w.backfill()
		}
	}
	w.stop()
	w.want("SELECT count(*) FROM flyball_spill", "0")
}

// testUnset keeps other rows at the first start. A later backfill needs a choice, unless the table is empty.
func testUnset(w *world) {
	w.others = unset
	w.addOthers("t", 3, 99)
	w.begin(6)
	w.stop()
	w.multiple++
	w.refuse("DeleteOthers if only this sink")
	w.others = keepOthers
	w.backfill()
	w.stop()

	w.others = unset
	w.replace(truncated, nil)
	w.backfill()
	w.replace(recreated, nil)
	w.changeAndFill()
	w.stop()
	w.replace(swapped, map[int64]row{99: {name: "other"}})
	w.refuse("DeleteOthers if only this sink")
	w.others = deleteOthers
	w.backfill()
}

func testKilledBackfills(w *world) {
	w.addOthers("t", 3, 99)
	w.begin(30)
	for _, kill := range []func(){w.killInMiddle, w.killAtEnd} {
		w.stop()
		w.isTitled = false
		w.backfill()
		for _, cause := range causes {
			w.t.Log(cause.name)
			w.stop()
			w.annotate()
			cause.apply(w)
			w.addOthers(w.table, 98)
			w.expect(w.filled())
			kill()
			w.resume()
		}
	}
}

// testEarlyResults kills a backfill that writes in several commits. Its last one must keep the rows of the others.
func testEarlyResults(w *world) {
	w.isEarly = true
	w.begin(60)
	w.stop()
	w.annotate()
	w.addOthers("t", 99)
	w.multiple, w.isMixed = 3, true
	w.expect(w.filled())
	w.killInMiddle()
	w.isSlow.Store(true)
	w.resume()
	w.stop()
	w.want("SELECT count(*) FROM flyball_spill", "0")
}

// testSuperseded kills a run before the commit that ends a backfill, and starts a release that needs another. No reader
// may see the rows of two releases together.
func testSuperseded(w *world) {
	w.begin(12)
	for _, cause := range append(causes, causes[0]) {
		w.t.Log(cause.name)
		w.stop()
		w.addOthers(w.table, 99)
		w.multiple++
		ended := w.filled()
		w.killAtEnd()
		cause.apply(w)
		if cause.name != "target" { // a former target keeps its rows
			w.allow(ended)
		}
		w.backfill()
	}
}

// A replacement is a way in which the table t loses its rows.
type replacement string

const truncated, recreated, swapped replacement = "truncated", "recreated", "swapped"

var replacements = []replacement{truncated, recreated, swapped}

// replace empties the table t. If it is swapped, its successor has some rows.
func (w *world) replace(how replacement, rows map[int64]row) {
	w.t.Log(how)
	c := w.tables.clone()
	c["t"] = map[int64]row{}
	statements := []string{w.truncate}
	switch how {
	case recreated:
		statements = []string{"DROP TABLE t", "CREATE TABLE t" + targetColumns}
	case swapped:
		c["t"] = rows
		if w.settle != nil {
			w.settle()
		}
		next := w.newValue("next")
		statements = append([]string{"CREATE TABLE " + next + targetColumns}, insert(next, rows)...)
		statements = append(statements,
			"ALTER TABLE t RENAME TO "+w.newValue("old"), "ALTER TABLE "+next+" RENAME TO t")
	}
	w.tamper(c, func() { w.exec(statements...) })
}

// replaceByEarlier makes a commit, and then replaces the table t. A swap brings its rows from before that commit.
func (w *world) replaceByEarlier(how replacement, isStopped bool) {
	earlier := w.tables["t"]
	w.change()
	if isStopped {
		w.stop()
	}
	w.replace(how, earlier)
}

// changeAndFill makes a commit to a table that needs a backfill. Either may come first.
func (w *world) changeAndFill() {
	w.t.Helper()
	w.allow(w.filled())
	input, changed := w.prepare()
	w.allow(w.written(changed...))
	w.expect(w.filled())
	w.in.add(input)
	w.await()
	w.change()
}

func testReplaced(w *world) {
	w.begin(12)
	for _, how := range replacements {
		w.replaceByEarlier(how, true)
		w.backfill()
		w.replaceByEarlier(how, false)
		w.changeAndFill()
	}

	w.t.Log("the sink has deleted its latest rows")
	w.change(21, 23, 25, 27, 29)
	input, changed := w.prepare(-21, -23, -25, -27, -29)
	input[len(input)-1].IsDeleted = true
	delete(w.names, 1)
	w.expect(w.written(changed...))
	w.in.add(input)
	w.await()
	w.stop()
	w.replace(truncated, nil)
	w.backfill()
}

func testReplacedWhileIdle(w *world) {
	w.begin(12)
	for _, how := range long.OneOf(w.t, replacements) {
		w.replaceByEarlier(how, false)
		w.expect(w.filled())
		w.await()
		w.change()
	}
}

// testReloaded empties the table, and loads its rows from before the latest commit.
func testReloaded(w *world) {
	w.begin(12)
	for _, isStopped := range []bool{false, true} {
		earlier := w.tables.clone()
		w.change()
		if isStopped {
			w.stop()
		}
		w.tamper(earlier, func() { w.transact(append([]string{w.truncate}, insert("t", earlier["t"])...)...) })
		if isStopped {
			w.backfill()
		} else {
			w.expect(w.filled())
			w.await()
		}
	}
}

// testMaintenance rewrites a table and changes a row of it. A needless backfill would be refused.
func testMaintenance(w *world) {
	w.others = unset
	w.addOthers("t", 99)
	w.begin(12)
	c := w.tables.clone()
	c["t"][1] = row{name: "edited"}
	w.tamper(c, func() { w.exec("UPDATE t SET name = 'edited' WHERE id = 1") })
	w.change()
	w.maintainAll()
}

// testSoleMaintenance is testMaintenance for a sink that would take a backfill.
func testSoleMaintenance(w *world) {
	w.begin(12)
	w.change()
	w.maintainAll()
}

func (w *world) maintainAll() {
	for _, isStopped := range []bool{false, true} {
		for _, statement := range w.maintain {
			if w.settle != nil {
				w.settle()
			}
			if isStopped {
				w.stop()
			}
			w.tamper(w.tables, func() { w.exec(statement) })
			if isStopped {
				w.resume()
			}
			w.change(-3, 3)
			if stats := w.job.Stats(); stats.Fills > 0 || stats.Restarts() > 0 {
				w.t.Fatalf("%s has disturbed the flow:\n%s", statement, w.log.take())
			}
		}
	}
}

// restore makes two commits, and then restores the table and the ledger from before them.
func (w *world) restore(isStopped bool) {
	backup, tables := w.newValue("backup"), []string{"flyball_ledger", w.table}
	before := w.tables
	var statements []string
	for _, table := range tables {
		w.exec("CREATE TABLE " + backup + table + " AS SELECT * FROM " + table)
		statements = append(statements, "DELETE FROM "+table, "INSERT INTO "+table+" SELECT * FROM "+backup+table)
	}
	w.change(-5, 11)
	w.change(-11, 13)
	if isStopped {
		w.stop()
	}
	w.tamper(before, func() { w.transact(statements...) })
}

func testRestored(w *world) {
	w.begin(12)
	for _, w.others = range []choice{deleteOthers, keepOthers} {
		w.change(5)
		w.annotate()
		w.restore(true)
		w.backfill()
		w.restore(false)
		w.changeAndFill()
	}
	w.restore(true)
	w.others = unset
	w.refuse("DeleteOthers if only this sink")
}

// prepareWayBack makes a commit after a savepoint, and lets the next start resume from that without the later input.
func (w *world) prepareWayBack() {
	savepoint, err := w.job.Savepoint(w.t.Context(), "")
	must(w.t, err)
	names, records := maps.Clone(w.names), len(w.in.records)
	w.change(-5, 7, 17)
	w.stop()
	w.cfg.From, w.names, w.in.records = savepoint, names, w.in.records[:records]
}

func testGoingBack(w *world) {
	w.begin(12)
	for _, w.others = range []choice{deleteOthers, keepOthers, unset} {
		w.annotate()
		w.prepareWayBack()
		if w.others == unset {
			w.cfg = following(w.t, w.cfg, w.refuse("DeleteOthers if only this sink"), lossy.Accept)
		}
		w.backfill()
	}
}

// testEarlierLedger resumes with a ledger of release 0.6.0. That needs no backfill, and the table is then watched.
func testEarlierLedger(w *world) {
	w.others = unset
	w.begin(12)
	w.stop()
	w.exec(w.downgrade)
	before, err := w.rows("SELECT * FROM flyball_ledger")
	must(w.t, err)
	w.launch().until(func() (bool, any) {
		now, err := w.rows("SELECT * FROM flyball_ledger")
		return now != before && err == nil, now
	})
	if w.job.Stats().Fills > 0 {
		w.t.Error("an unchanged sink was filled")
	}
	w.stop()
	w.replace(truncated, nil)
	w.backfill()
}

// testStoppedState starts a new state beside a stopped one, and follows both remedies.
func testStoppedState(w *world) {
	// Each run finds a new name for the only key, whatever it has read before.
	check := func(when string, wants bool) {
		w.t.Helper()
		g, err := build(w.define)
		must(w.t, err)
		w.cfg.Faults = nil
		preview, err := actors.Resume(g, w.cfg)
		must(w.t, err)
		name := w.newValue("n")
		w.in.add([]change[int64, string]{set(int64(1), name)})
		w.launch().await(w.database, "SELECT name FROM "+w.table, name).stop()
		for _, text := range []string{strings.Join(preview.Warnings, "\n"), w.log.take()} {
			if strings.Contains(text, "has the output of another state") != wants {
				w.t.Errorf("%s: the warnings are %q", when, text)
			}
		}
	}
	check("the first state", false)
	first := w.cfg
	w.cfg = w.newState()
	w.cfg.Identity.Name = "other"
	check("another job", false)
	w.cfg = w.newState()
	check("a new state", true)
	w.cfg = first
	check("the first state again", false)
	w.exec(w.downgrade)
	w.cfg = w.newState()
	check("a new state beside an earlier release", true)
	w.addOthers("u", 1)
	w.cfg, w.table = w.newState(), "u"
	check("another table", false)
}

// testDrawn plays random events.
func testDrawn(w *world, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	w.others = []choice{keepOthers, deleteOthers}[seed%2]
	w.addOthers("t", 3, 4, 99)
	w.begin(20)
	for range long.Cases(8, 8, 12) {
		var keys []int64
		for range random.IntN(8) {
			keys = append(keys, (2+random.Int64N(24))*(1-2*random.Int64N(2)))
		}
		w.change(keys...)
		w.annotate()

		isStopped := random.IntN(2) == 0
		switch event := random.IntN(5); {
		case event == 0 && w.table == "t":
			w.replaceByEarlier(replacements[random.IntN(len(replacements))], isStopped)
		case event == 1:
			w.t.Log("restored")
			w.restore(isStopped)
		case event == 2:
			w.t.Log("going back")
			w.prepareWayBack()
		default:
			w.stop()
			w.addOthers(w.table, 98)
			before, cause := w.release, causes[random.IntN(len(causes))]
			cause.apply(w)
			if w.release == before {
				w.multiple++
			}
			w.t.Log(cause.name)
		}

		if w.job != nil {
			w.changeAndFill()
			continue
		}
		w.expect(w.filled())
		if w.cfg.From == 0 {
			[]func(){func() {}, w.killInMiddle, w.killAtEnd}[random.IntN(3)]()
		}
		w.resume()
		w.cfg.From = 0
	}
}
