//go:build linux

package postgres_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// A meter sums a table of events. The table "ever" has a copy of each event, and is the oracle.
type meter struct {
	*feedFlow
	day int // of new events

	// These stand for the source code of the flow.
	step, sums string
	options    []postgres.TableOption
	isChanges  bool // it uses ReadChanges
	hasFactor  bool // events have that field
	hasCount   bool // the aggregate counts, too
	hasLog     bool // a sink appends the events
}

type usage struct{ Customer, Units int64 }

const serialID, randomID = "serial", "uuid DEFAULT gen_random_uuid()"

func newMeter(t *testing.T, id string) *meter {
	db := pgtest.New(t, `CREATE TABLE events (id `+id+`, day int, customer int, units int, PRIMARY KEY (id, day))
			PARTITION BY LIST (day);
		CREATE TABLE old PARTITION OF events FOR VALUES IN (0);
		CREATE TABLE recent PARTITION OF events FOR VALUES IN (1);
		CREATE TABLE ever (customer int, units bigint);
		CREATE TABLE log (LIKE ever);
		CREATE TABLE totals (customer int PRIMARY KEY, units bigint)`)
	m := &meter{feedFlow: newFeedFlow(t, db), step: "events", sums: "sums"}
	m.tables, m.groups = append(m.tables, m.define), 8
	m.Exec(m.insertion(250))
	m.day = 1
	return m
}

func readUsage[V any](m *meter, feed *postgres.Feed, convert func(V) usage) dataflow.Stream[usage] {
	if !m.isChanges {
		return dataflow.Map(postgres.ReadEvents[V](feed, m.step, "events", m.options...), "usage", convert)
	}
	type key struct{ ID, Day int }
	changes := postgres.ReadChanges[key, V](feed, m.step, "events", m.options...)
	return dataflow.FilterMap(changes, "usage", func(c postgres.Change[key, V]) (usage, bool) {
		return convert(c.Row), c.Op == postgres.Insert || c.Op == postgres.Snapshot
	})
}

func (m *meter) define(feed *postgres.Feed) {
	var events dataflow.Stream[usage]
	if m.hasFactor {
		type weighted struct{ Customer, Units, Factor int64 }
		events = readUsage(m, feed, func(w weighted) usage { return usage{w.Customer, w.Units * w.Factor} })
	} else {
		events = readUsage(m, feed, func(u usage) usage { return u })
	}
	if m.hasLog {
		postgres.Write(events, "log", postgres.Target{Database: m.from, Table: "log"})
	}

	byCustomer := dataflow.KeyBy(events, "by-customer", func(u usage) int64 { return u.Customer })
	sum := agg.Sum(func(u usage) int64 { return u.Units })
	to := postgres.Target{Database: m.from, Table: "totals", Others: postgres.DeleteOthers}
	if m.hasCount {
		both := agg.Of2(sum, agg.Count[usage](), func(units, _ int64) int64 { return units })
		postgres.WriteTable(dataflow.Fold(byCustomer, m.sums, both), "totals", to)
	} else {
		postgres.WriteTable(dataflow.Fold(byCustomer, m.sums, sum), "totals", to)
	}
}

func (m *meter) insertion(n int) string {
	return fmt.Sprintf(`WITH added AS (INSERT INTO events (day, customer, units)
		SELECT %d, i %% 3, 1 + random() * 1e6 FROM generate_series(1, %d) i RETURNING customer, units)
		INSERT INTO ever TABLE added`, m.day, n)
}

func (m *meter) insert() { m.Exec(m.insertion(5)) }

// check waits until the targets have the sums of a table. The new events show that the flow has no others on their way.
func (m *meter) check(oracle string) {
	m.t.Helper()
	m.awaitThat("end of the snapshot", func() bool { return m.gauge("consistent") == 1 })
	m.insert()
	sums := func(table string) string {
		return m.Value("SELECT customer, sum(units) FROM " + table + " GROUP BY 1 ORDER BY 1")
	}
	want := sums(oracle)
	m.await(func() string {
		if got := sums("totals"); got != want {
			return fmt.Sprintf("the totals are\n%s\nwant\n%s", got, want)
		}
		return ""
	})
	if m.hasLog && sums("log") != want {
		m.t.Fatalf("the log has\n%s\nwant\n%s", sums("log"), want)
	}
}

// run starts the flow, and stops it when it has the sums of all events.
func (m *meter) run() {
	m.t.Helper()
	m.start()
	m.check("ever")
	m.stop()
	m.config.Reread, m.config.DropState, m.config.From = nil, false, 0
	m.insert()
}

func (m *meter) refused(texts ...string) string {
	m.t.Helper()
	m.start()
	return m.awaitFailure(texts...)
}

// runAsAdvised expects a refusal, and runs the flow with the flag that it names.
func (m *meter) runAsAdvised() {
	m.t.Helper()
	m.config.Reread = regexp.MustCompile(`-reread (\w+)`).FindStringSubmatch(m.refused("-reread"))[1:]
	m.run()
}

func (m *meter) loseSlot() {
	m.Exec(`DO $$ BEGIN LOOP BEGIN PERFORM pg_drop_replication_slot('` + m.slot() + `'); EXIT;
		EXCEPTION WHEN object_in_use THEN PERFORM pg_sleep(0.01); END; END LOOP; END $$`)
	m.insert()
}

func TestEventsCountOnce(t *testing.T) {
	for name, id := range map[string]string{"serial": serialID, "uuid": randomID} {
		t.Run(name, func(t *testing.T) {
			if id == randomID {
				long.Only(t)
			}
			t.Parallel()
			m := newMeter(t, id)
			m.run()

			t.Log("a new field")
			m.Exec("ALTER TABLE events ADD factor int NOT NULL DEFAULT 1")
			m.hasFactor = true
			m.start()
			m.check("ever")
			savepoint, err := m.job.Savepoint(t.Context(), "early")
			if err != nil {
				t.Fatal(err)
			}

			t.Log("a wider column")
			m.Exec(m.insertion(5) + "; ALTER TABLE events ALTER units TYPE bigint;" + m.insertion(5))
			if id == serialID {
				m.Exec("ALTER TABLE events ALTER id TYPE bigint")
			}
			m.check("ever")

			t.Log("a lost slot, with an event that commits after those with higher keys")
			late := m.Connect()
			if _, err := late.Exec(t.Context(), "BEGIN; SAVEPOINT s;"+m.insertion(1)); err != nil {
				t.Fatal(err)
			}
			m.check("ever")
			m.stop()
			if _, err := late.Exec(t.Context(), "COMMIT; UPDATE events SET factor = 1"); err != nil {
				t.Fatal(err)
			}
			m.loseSlot()
			m.runAsAdvised()

			t.Log("a return to a savepoint")
			m.config.From = savepoint
			m.runAsAdvised()

			t.Log("a changed aggregate")
			m.hasCount = true
			m.refused(`step "sums"`)
			m.config.DropState = true
			m.run()

			t.Log("a dropped partition, and a gap after it")
			m.Exec("DROP TABLE old")
			m.run()
			m.loseSlot()
			m.runAsAdvised()

			t.Log("an aggregate that cannot get all events")
			m.hasCount, m.config.DropState = false, true
			m.refused("are deleted by now", "AcceptGap")
			m.options = append(m.options, postgres.AcceptGap("retention"))
			m.start()
			m.check("events")
		})
	}
}

// Neither a request nor the policy repeats events into a sink that appends, also under writes and crashes.
func TestEventsAreAppendedOnce(t *testing.T) {
	long.Only(t)
	t.Parallel()
	m := newMeter(t, serialID)
	m.hasLog, m.opts = true, append(m.opts, postgres.AutoReread())
	m.config.Hosts, m.config.Fabric = 2, fabric.Connect
	m.Exec(m.insertion(5000))

	var writer sync.WaitGroup
	writing, stop := context.WithCancel(t.Context())
	conn := m.Connect()
	defer writer.Wait()
	defer stop()
	writer.Go(func() {
		for writing.Err() == nil {
			if _, err := conn.Exec(t.Context(), m.insertion(2)+"; SELECT pg_sleep(0.01)"); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for i := range 6 {
		m.start()
		m.reread("events")
		m.awaitThat("rows", func() bool { return m.counter("snapshot_rows") > int64(500*i) })
		m.crash()
		if i%2 == 0 {
			m.loseSlot()
		}
	}
	m.startConsistent()
	stop()
	writer.Wait()
	m.check("ever")
	m.stop()

	m.Exec(`CREATE TABLE more (LIKE events INCLUDING ALL); INSERT INTO more (day, customer, units) VALUES (2, 1, 7);
		INSERT INTO ever VALUES (1, 7); ALTER TABLE events ATTACH PARTITION more FOR VALUES IN (2)`)
	m.run()
	m.Exec("DELETE FROM events WHERE id % 2 = 0; TRUNCATE events RESTART IDENTITY")
	m.run()
	m.loseSlot()
	m.run()
}

func TestChangesAreNotCountedTwice(t *testing.T) {
	t.Parallel()
	m := newMeter(t, serialID)
	m.isChanges, m.hasLog, m.opts = true, true, append(m.opts, postgres.AutoReread())
	m.run()

	m.Exec("ALTER TABLE events ADD factor int NOT NULL DEFAULT 1; DROP TABLE old")
	m.hasFactor, m.config.Reread = true, []string{"all"}
	m.refused("count twice", `AllowRepeats("log", "sums")`)
	m.config.Reread = nil
	m.start()
	m.check("ever")
	if _, err := m.job.Reread(t.Context(), []string{"all"}); !strings.Contains(fmt.Sprint(err), "count twice") {
		t.Errorf("the command returns %v", err)
	}
	m.stop()

	m.Exec("CREATE TABLE had AS TABLE ever")
	m.loseSlot()
	m.refused("cannot tell which rows", "AcceptGap")
	m.Exec("TRUNCATE ever; INSERT INTO ever TABLE had")
	m.options = append(m.options, postgres.AcceptGap("lost"))
	m.run()

	t.Log("ReadEvents takes over, and closes the next gap")
	m.isChanges, m.step = false, "renamed"
	m.refused(`postgres.Alias("events")`)
	m.options = append(m.options, postgres.Alias("events"))
	m.run()
	m.loseSlot()
	m.run()

	m.hasCount, m.config.DropState = true, true
	m.refused(`step "log" has had already`)
}

func TestAllowRepeats(t *testing.T) {
	long.Only(t)
	t.Parallel()
	m := newMeter(t, serialID)
	m.isChanges, m.options = true, append(m.options, postgres.AllowRepeats("sums"))
	m.run()
	m.Exec("INSERT INTO ever TABLE ever")
	m.config.Reread = []string{"events"}
	m.run()
}

func TestEventsWithoutKeys(t *testing.T) {
	long.Only(t)
	t.Parallel()
	m := newMeter(t, randomID)
	m.options = append(m.options, postgres.NoKeys())
	m.run()
	m.loseSlot()
	m.config.Reread = []string{"all"}
	m.refused("cannot tell which rows", `new names to step "events" and to "sums"`)
	m.step, m.sums, m.config.DropState = "events-2", "sums-2", true
	m.run()
	m.sums, m.config.DropState = "sums-3", true
	m.run()
}

// A rowCounter counts the rows since the latest gap.
type rowCounter struct{ rows dataflow.Value[int] }

func (p *rowCounter) Process(c *dataflow.Context[int, feedLine], change postgres.Change[int, feedItem]) error {
	n, err := p.rows.Get(c)
	if err != nil {
		return err
	}
	n++
	if change.Op == postgres.Gap {
		n = 0
	}
	c.Emit(feedLine{Row: fmt.Sprint(n)})
	return p.rows.Set(c, n)
}

func TestProcessorGetsGapBeforeRepeats(t *testing.T) {
	t.Parallel()
	f := newFeedFlow(t, pgtest.New(t, feedItems))
	f.config.Parallelism = 1
	f.tables = append(f.tables, func(feed *postgres.Feed) {
		changes := postgres.ReadChanges[int, feedItem](feed, "items", "items")
		all := dataflow.KeyBy(changes, "all", func(postgres.Change[int, feedItem]) int { return 0 })
		f.collect("items", dataflow.Process(all, "count", func() *rowCounter {
			return &rowCounter{dataflow.NewValue[int]("rows")}
		}))
	})
	f.startConsistent()
	f.reread("items")
	f.awaitChanges("items", "   1", "   2", "   0", "   1", "   2")
}

func TestNewFieldIsRead(t *testing.T) {
	t.Parallel()
	f := newFeedFlow(t, pgtest.New(t, feedItems, "CREATE TABLE copy (id int PRIMARY KEY, n int, extra int)"))
	to := postgres.Target{Database: f.from, Table: "copy", Others: postgres.DeleteOthers}
	f.tables = append(f.tables, func(feed *postgres.Feed) {
		type row struct{ N int }
		postgres.WriteTable(postgres.ReadTable[int, row](feed, "items", "items"), "copy", to)
	})
	f.startConsistent()
	f.stop()

	f.Exec("INSERT INTO items VALUES (3, 3); ALTER TABLE items ADD extra int DEFAULT 7")
	f.tables[0] = func(feed *postgres.Feed) {
		type row struct{ N, Extra int }
		postgres.WriteTable(postgres.ReadTable[int, row](feed, "items", "items"), "copy", to)
	}
	f.start()
	f.awaitThat("equal copy", func() bool {
		return f.Value("TABLE copy ORDER BY 1") == f.Value("TABLE items ORDER BY 1")
	})
}
