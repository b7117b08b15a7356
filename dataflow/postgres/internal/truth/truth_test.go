//go:build linux

package truth

import (
	"flag"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/wal"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

var only = flag.String("situation", "", "after the first load, play only the situations that match this expression")

func TestPublishedTablesAreTrue(t *testing.T) {
	long.Gate(t)
	inBothLanguages(t, func(t *testing.T, l language) { playAll(t, l, 1) })
}

func TestPublishedTablesAreTrueOnThreeNodes(t *testing.T) {
	long.Only(t)
	inBothLanguages(t, func(t *testing.T, l language) { playAll(t, l, 3) })
}

func inBothLanguages(t *testing.T, test func(*testing.T, language)) {
	for _, l := range []language{inGo, inSQL} {
		t.Run(string(l), func(t *testing.T) {
			t.Parallel()
			test(t, l)
		})
	}
}

// A story takes one job through all situations, while an application writes and the observer judges.
type story struct {
	*job
	db       pgtest.DB
	valve    *valve
	observer *observer
}

func playAll(t *testing.T, l language, processes int) {
	server := pgserver.Start(t) // a stalled publication would delay the snapshots of other tests
	s := &story{db: pgtest.At(t, server.URL()), valve: newValve(t, server.Address())}
	s.db.Exec(shopTables)
	s.db.Exec(stallingTriggers)
	source := strings.Replace(s.db.URL, server.Address(), s.valve.address, 1)
	s.job = newJob(t, l, processes, params{Source: source, Target: s.db.URL, Edition: firstVersion})
	defer s.close()
	s.observer = observe(t, s.db, s.addresses)
	defer s.observer.stop()
	s.observer.repeat(func(i int) {
		began := time.Now()
		s.observer.write(trade(i))
		<-time.After(min(4*time.Since(began), time.Second)) // the answers must not take all of a busy machine
	})

	s.play("first load", s.loadWithKills)
	for _, situation := range []struct {
		name    string
		applies bool
		cause   func()
	}{
		{"reread", true, s.reread},
		{"lost slot", long.All(), s.loseSlot},
		{"long transaction", l == inGo || long.All(), s.divideTransaction}, // a script cannot shorten the wait of 10 s
		{"change: new column", true, s.addColumn},
		{"change: other query", true, s.changeQuery},
		{"bad row", l == inSQL, s.correctBadRow},
		{"truncate", long.All(), s.truncate},
	} {
		if situation.applies && regexp.MustCompile(*only).MatchString(situation.name) {
			s.play(situation.name, situation.cause)
		}
	}
}

// play causes a situation, waits until the job has recovered from it, and reports the observer's tally.
func (s *story) play(name string, cause func()) {
	began := time.Now()
	defer func() {
		seen := s.observer.takeTally()
		s.t.Logf("%s: judged %d commits and %d lookups in %.1f s; %d lookups were unavailable",
			name, seen.commits, seen.lookups, time.Since(began).Seconds(), seen.unavailable)
		for _, err := range seen.faults {
			s.t.Errorf("%s: %v", name, err)
		}
	}()
	cause()
	s.valve.open()
	s.catchUp()
	s.observer.expect(s.Edition)
}

// catchUp waits until all targets and served tables have reached the source's latest commit.
func (s *story) catchUp() {
	s.t.Helper()
	now := moment{s.observer.lastCommit(), s.Edition}
	s.awaitProgress(fmt.Sprint("the answers of ", now), func() (bool, any) {
		views := s.observer.behind(now)
		return views == nil, fmt.Sprint(views)
	})
}

// awaitCheckpoint waits until a checkpoint has begun and ended, and the source has had a commit. It calls check
// meanwhile.
func (s *story) awaitCheckpoint(check func()) {
	s.t.Helper()
	const name = "flyball_checkpoints_total"
	checkpoints, commit := s.metric(name), s.observer.lastCommit()
	s.await("a checkpoint", func() bool {
		check()
		return s.metric(name) >= checkpoints+2 && s.observer.lastCommit() > commit
	})
}

// awaitStall waits until the valve has stalled more than n connections, and the job has taken a checkpoint in that
// state. All processes must stay ready.
func (s *story) awaitStall(n int) {
	s.t.Helper()
	s.await("the source to reach the valve", func() bool { return s.valve.stalls() > n })
	s.awaitReady() // a node may have just started
	checkReady := func() {
		if answers := s.unready(); answers != nil {
			s.t.Fatalf("/readyz/node fails during a load: %q", answers)
		}
	}
	s.await("a checkpoint of all records before the valve", func() bool {
		const name = "flyball_task_records_in_total"
		records := s.metric(name)
		s.awaitCheckpoint(checkReady)
		return s.metric(name) == records
	})
}

// interrupt lets the job take a checkpoint at the valve, and with -long also after a kill. The counter of the event
// must show that the job has got into the situation.
func (s *story) interrupt(event string) {
	s.t.Helper()
	s.awaitEvent(event)
	s.awaitStall(0)
	if long.All() {
		s.killAtValve()
	}
}

// killAtValve kills a stalled job, and waits until it has resumed and taken a checkpoint at the same place.
func (s *story) killAtValve() {
	s.t.Helper()
	stalls := s.valve.stalls()
	s.kill()
	s.revive()
	s.awaitStall(stalls)
}

func (s *story) awaitEvent(name string) {
	s.t.Helper()
	s.await("the counter "+name, func() bool { return s.metric(`event="`+name+`"`) > 0 })
}

// stallingTriggers make a publication wait for advisory locks: for 1 when it has deleted a stale row, and for 2 within
// its COMMIT, which then succeeds even if the client has died.
const stallingTriggers = `
CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql AS
	'BEGIN PERFORM pg_advisory_xact_lock_shared(TG_ARGV[0]::int); RETURN NULL; END';
CREATE TRIGGER in_sweep AFTER DELETE ON unpaid FOR EACH ROW WHEN (OLD.id < 0) EXECUTE FUNCTION stall(1);
CREATE CONSTRAINT TRIGGER in_commit AFTER DELETE ON unpaid INITIALLY DEFERRED
	FOR EACH ROW WHEN (OLD.id < 0) EXECUTE FUNCTION stall(2)`

// loadWithKills kills the job within the load, and twice within the publication.
func (s *story) loadWithKills() {
	s.valve.stallAt(lastOrder)
	s.start()
	s.interrupt("snapshot_rows")
	s.valve.stallAt(lastPayment)
	s.awaitStall(0)
	s.killAtValve()
	if s.db.Value("SELECT id FROM unpaid WHERE id < 0") == "" {
		s.t.Error("the stale rows are gone before the load has ended")
		return
	}

	conn := s.db.Connect()
	call := func(function string, lock int) {
		if _, err := conn.Exec(s.t.Context(), "SELECT "+function+"($1)", lock); err != nil {
			s.t.Fatal(err)
		}
	}
	call("pg_advisory_lock", 1)
	call("pg_advisory_lock", 2)
	s.valve.open()
	for _, lock := range []int{1, 2} {
		const waiters = "SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND objid = $1 AND NOT granted"
		s.await(fmt.Sprint("the publication to reach lock ", lock), func() bool {
			return s.db.Value(waiters, lock) != ""
		})
		s.kill()
		call("pg_advisory_unlock", lock)
		s.revive()
	}
}

func (s *story) reread() {
	s.valve.stallAt(lastOrder)
	s.command("reread", "orders")
	s.interrupt("rereads")
}

// loseSlot causes a reread that finds changed rows and misses deleted ones.
func (s *story) loseSlot() {
	s.stop()
	s.await("the slot to be idle", func() bool {
		const drop = "SELECT 1, pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active"
		return s.db.Value(drop) != ""
	})
	s.observer.write("UPDATE orders SET cents = cents + 10", "DELETE FROM orders WHERE id % 50 = 7",
		"DELETE FROM payments WHERE id % 50 IN (7, 8)")
	s.valve.stallAt(lastOrder)
	s.start("-reread", "all")
	s.interrupt("rereads")
}

// divideTransaction stalls a transaction at a point where the orders are unpaid. The padding makes it so large that
// the source passes it on in parts.
func (s *story) divideTransaction() {
	s.valve.stallAt(inTransaction)
	s.observer.write("DELETE FROM payments WHERE id <= 3000", "UPDATE orders SET cents = cents + 1000",
		fmt.Sprintf("INSERT INTO payments (id, padding) VALUES (0, repeat('x', %d))", wal.QueueBytes),
		"UPDATE orders SET cents = cents + 1 WHERE id <= 1000",
		"INSERT INTO payments VALUES ("+inTransaction+")",
		"UPDATE orders SET cents = cents - 900",
		"INSERT INTO payments SELECT id FROM orders WHERE id <= 3000 AND id % 25 <> 0")
	s.interrupt("divided")
}

// stopFor stops the job in order to start another version, which may publish its answer on the last checkpoint.
func (s *story) stopFor(version int) {
	s.observer.expect(s.Edition, version)
	s.catchUp()
	s.stop()
	s.Edition = version
}

// addColumn adds a column without which no order counts, so a result from rows that lack it is false.
func (s *story) addColumn() {
	s.observer.write("ALTER TABLE orders ADD is_real bool NOT NULL DEFAULT true",
		"UPDATE orders SET is_real = false WHERE id % 7 = 0")
	s.stopFor(withNewColumn)
	s.valve.stallAt(lastOrder)
	s.start()
	s.interrupt("snapshot_rows")
}

func (s *story) changeQuery() {
	s.stopFor(withChangedQuery)
	s.start()
	s.awaitEvent("rows_sent")
}

// correctBadRow has a row divide by zero until the job has restarted. PostgreSQL has no totals for the commits
// in between, so the observer accepts none.
func (s *story) correctBadRow() {
	awaitFinding := func() {
		const highestSeverity = 3
		s.await("the finding of a bad row", func() bool { return s.metric(`cause="bad rows"`) == highestSeverity })
		s.awaitCheckpoint(func() {})
	}
	s.observer.write("UPDATE orders SET quantity = 0 WHERE id = 1")
	awaitFinding()
	s.kill()
	s.revive()
	awaitFinding()
	if long.All() {
		s.stop()
		s.start()
		awaitFinding()
	}
	s.observer.write("UPDATE orders SET quantity = 5 WHERE id = 1")
}

// truncate empties a table that has more rows than the source deletes between two checkpoints.
func (s *story) truncate() {
	const portion = "deleting the rows that are gone"
	for i := range 4 {
		s.observer.write(fmt.Sprintf("INSERT INTO payments SELECT %d + generate_series(1, 75000)", (i+1)*1_000_000),
			"ANALYZE payments")
		s.catchUp()
	}
	portions := s.logged(portion)
	s.observer.write("TRUNCATE payments")
	s.await("a portion of the truncation", func() bool { return s.logged(portion) > portions })
}
