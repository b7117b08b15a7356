//go:build linux

package main

import (
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
)

const partitionsSQL = `
CREATE TABLE p (id int, d int, v int, PRIMARY KEY (id, d)) PARTITION BY LIST (d);
CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1);
CREATE TABLE p2 PARTITION OF p FOR VALUES IN (2);
CREATE TABLE p3 PARTITION OF p FOR VALUES IN (3) PARTITION BY RANGE (id);
CREATE TABLE p3_all PARTITION OF p3 DEFAULT;
INSERT INTO p SELECT i, 1 + i % 3, i FROM generate_series(1, 30) i;
CREATE VIEW sums AS SELECT d, sum(v) FROM p GROUP BY 1`

const keptSums, trueSums = "TABLE sums_live ORDER BY d", "TABLE sums ORDER BY d"

// waitsFor compares the sums after a change and a single call of flyball_wait.
func (a *admin) waitsFor(change string) {
	a.t.Helper()
	a.do(change, callWait)
	if got, want := a.answer(keptSums), a.answer(trueSums); got != want {
		a.t.Fatalf("%s: got %s, want %s", change, got, want)
	}
}

func TestKeepPartitions(t *testing.T) {
	a := newAdmin(t, partitionsSQL)
	a.live("sums")
	a.waitsFor("TRUNCATE p1")
	a.waitsFor("DROP TABLE p2")
}

// TestKeepHoldsOnlyRereadTable drops a partition while a transaction keeps the reread from beginning.
func TestKeepHoldsOnlyRereadTable(t *testing.T) {
	long.Only(t)
	a := newAdmin(t, partitionsSQL)
	p := a.live("sums revenue")
	a.do(callWait)
	blocker := a.session("BEGIN; SELECT pg_current_xact_id()")
	a.do("DROP TABLE p2")
	a.awaitAnswer(p, "SELECT state, age < '20 s' FROM flyball_keep.status WHERE live_table = 'sums_live'", "behind t")
	a.do("DELETE FROM orders WHERE city = 'Lund'", waitFor("revenue_live"))
	a.want("SELECT count(*) FROM revenue_live", "2")
	a.want("CALL flyball_wait('100 ms', live_table => 'sums_live')", "…timed out…")
	must(t, blocker.Close(a.ctx))
	a.waitsFor("SELECT")
}

func TestKeepEachChangeOfPartitions(t *testing.T) {
	long.Only(t)
	a := newAdmin(t, partitionsSQL)
	p := a.live("sums")
	a.waitsFor("CREATE TABLE p4 PARTITION OF p FOR VALUES IN (4)")
	a.waitsFor("INSERT INTO p VALUES (1, 4, 4)")
	if lacking(p.said(), "…reading a table again…") == "" {
		t.Errorf("a new partition has caused a reread:\n%s", p.said())
	}
	for _, change := range []string{
		"CREATE TABLE p5 (LIKE p); INSERT INTO p5 VALUES (1, 5, 5); ALTER TABLE p ATTACH PARTITION p5 FOR VALUES IN (5)",
		"ALTER TABLE p DETACH PARTITION p5",
		"ALTER TABLE p DETACH PARTITION p3; UPDATE p3 SET v = 0; ALTER TABLE p ATTACH PARTITION p3 FOR VALUES IN (3)",
		"TRUNCATE p3_all",
		"CREATE TABLE p6 PARTITION OF p FOR VALUES IN (6); INSERT INTO p VALUES (1, 6, 6); DROP TABLE p6",
		"ALTER TABLE p DETACH PARTITION p4 CONCURRENTLY",
	} {
		a.waitsFor(change)
	}
	p.awaitText("reading a table again")

	// A reader keeps the detachment pending. Later queries already lack the partition.
	a.session("BEGIN; TABLE p")
	for a.answer("SELECT bool_or(inhdetachpending) FROM pg_inherits") == "f" {
		a.do("SET lock_timeout = '10 ms'")
		a.want("ALTER TABLE p DETACH PARTITION p2 CONCURRENTLY", "…lock timeout…")
	}
	a.waitsFor("RESET lock_timeout")
}
