//go:build linux

package postgres_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
)

// These tests change rows in ways that the stream does not report.

const newPartition = `CREATE TABLE more PARTITION OF items FOR VALUES FROM (200) TO (300);
	INSERT INTO items VALUES (200, 0), (201, 0);`

var silentChanges = map[string][]string{
	"truncated at birth":      {newPartition + "TRUNCATE more"},
	"filled again":            {newPartition + "TRUNCATE more; INSERT INTO items VALUES (200, 1)"},
	"filled again afterwards": {newPartition + "TRUNCATE more", "INSERT INTO items VALUES (202, 1), (200, 1)"},
	"in a subtransaction":     {"BEGIN; SAVEPOINT s;" + newPartition + "TRUNCATE more; COMMIT"},
	"come and gone":           {newPartition, "DROP TABLE more"},
}

func (f *feedFlow) troubles() string { return fmt.Sprint(f.job.Stats().Troubles) }

// The changes happen while the flow is stopped, so that no check of the catalog falls between them.
func TestPartitionsThatLoseRowsInSilence(t *testing.T) {
	t.Parallel()
	for name, statements := range silentChanges {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFeedFlow(t, pgtest.New(t, feedParts))
			feedTable[int, feedItem](f, "items")
			change := func(renames ...string) {
				f.stop()
				for _, s := range statements {
					f.Exec(strings.NewReplacer(renames...).Replace(s))
				}
				f.start()
			}
			f.startConsistent()
			change()
			f.awaitThat("finding", func() bool { return strings.Contains(f.troubles(), "run the command reread") })
			f.reread("items")
			f.awaitRows("items", "SELECT id, n FROM items")

			f.opts = append(f.opts, postgres.AutoReread())
			f.awaitThat("end of the reread", func() bool { return f.gauge("consistent") == 1 })
			change("more", "most", "20", "30", "300", "400")
			f.Exec("UPDATE items SET n = 7 WHERE id = 100")
			f.awaitRows("items", "SELECT id, n FROM items")
		})
	}
}

func TestPartitionThatIsFilledAtBirthIsHarmless(t *testing.T) {
	t.Parallel()
	f := newFeedFlow(t, pgtest.New(t, feedParts))
	feedTable[int, feedItem](f, "items")
	f.startConsistent()
	f.stop()
	f.Exec(newPartition + "ANALYZE more; INSERT INTO items VALUES (202, 0)")
	f.Exec("DELETE FROM items WHERE id IN (200, 202); INSERT INTO items VALUES (202, 2)")
	f.start()
	f.awaitRows("items", "SELECT id, n FROM items")
	f.Exec("INSERT INTO items VALUES (200, 3)") // it commits after the source has looked for the first rows
	f.awaitRows("items", "SELECT id, n FROM items")
	if n := f.counter("suspect_tables"); n != 0 {
		t.Errorf("the table is suspect: %s", f.troubles())
	}
}

func TestChangedCompositeType(t *testing.T) {
	t.Parallel()
	type row struct{ Places string }
	f := newFeedFlow(t, pgtest.New(t, "CREATE TYPE spot AS (x int); CREATE TYPE place AS (at spot)",
		"CREATE TABLE items (id int PRIMARY KEY, places place[])",
		"INSERT INTO items VALUES (1, ARRAY[ROW(ROW(1))::place])"))
	feedTable[int, row](f, "items", postgres.FixedKeys())
	f.startConsistent()
	f.Exec("ALTER TYPE spot ADD ATTRIBUTE y int")
	f.awaitFailure("composite type", "Reread")
	f.tables = nil
	feedTable[int, row](f, "items", postgres.FixedKeys(), postgres.Reread("y"))
	f.start()
	f.awaitRows("items", "SELECT places FROM items")
}

// A string in the records of a sink may show the Gap, or not. Only the author of the flow knows.
func TestRereadThatMayRepeatRaisesFinding(t *testing.T) {
	t.Parallel()
	f := newFeedFlow(t, pgtest.New(t, feedItems))
	feedChanges[int, feedItem](f, "items", nil)
	f.tables = append(f.tables, func(feed *postgres.Feed) {
		certain := postgres.ReadChanges[int, feedItem](feed, "certain", "items")
		all := dataflow.KeyBy(certain, "all", func(postgres.Change[int, feedItem]) int { return 0 })
		f.collect("certain", dataflow.Process(all, "count", func() *rowCounter {
			return &rowCounter{dataflow.NewValue[int]("rows")}
		}))
	})
	f.startConsistent()
	if got := f.troubles(); strings.Contains(got, "second time") {
		t.Errorf("the first snapshot has the finding %s", got)
	}
	f.reread("items", "certain")
	const remedy = `postgres.AllowRepeats("items-out")`
	f.awaitThat("finding", func() bool { return strings.Contains(f.troubles(), remedy) })
	if got := f.troubles(); strings.Contains(got, `"count"`) {
		t.Errorf("a processor that gets each Op has the finding %s", got)
	}
	f.stop()

	f.tables = f.tables[1:]
	feedChanges[int, feedItem](f, "items", nil, postgres.AllowRepeats("items-out"))
	f.start()
	f.reread("items")
	if got := f.troubles(); strings.Contains(got, "second time") {
		t.Errorf("after the remedy, the flow has the finding %s", got)
	}
}

// Events that a partition has got while it was detached are counted once it is back.
func TestEventsOfPartitionThatIsBack(t *testing.T) {
	t.Parallel()
	m := newMeter(t, serialID)
	m.opts = append(m.opts, postgres.AutoReread())
	m.run()
	m.Exec(`ALTER TABLE events DETACH PARTITION old; INSERT INTO old VALUES (9999, 0, 1, 7);
		INSERT INTO ever VALUES (1, 7); ALTER TABLE events ATTACH PARTITION old FOR VALUES IN (0)`)
	m.run()
}
