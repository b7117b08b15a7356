//go:build linux

package sinktest

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/proxy"
)

// TestPausedLeader pauses a leader before a COMMIT, and fills the socket of its stream. A replica with the same bucket
// takes over, and then the first one wakes up.
func TestPausedLeader(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, chargeTables+"; ALTER TABLE items ADD padding text, ALTER padding SET STORAGE PLAIN")
	var isArmed, isPaused atomic.Bool
	awake, wake := context.WithCancel(t.Context())
	defer wake()
	pause := func() {
		if isPaused.Load() {
			<-awake.Done()
		}
	}
	p := proxy.Intercept(t, hostOf(db), func(client, server net.Conn) {
		for buffer := make([]byte, 1<<16); ; {
			n, err := client.Read(buffer)
			if isArmed.Load() && bytes.HasSuffix(buffer[:n], []byte("COMMIT\x00")) {
				isPaused.Store(true)
			}
			pause()
			if _, failed := server.Write(buffer[:n]); err != nil || failed != nil {
				return
			}
		}
	})
	flow := func(at postgres.Database, each func()) func(*dataflow.Graph) {
		at.URL += "&wal_sender_timeout=0"
		return func(g *dataflow.Graph) {
			changes := postgres.ReadChanges[int64, item](postgres.Follow(g, "feed", at), "items", "items")
			items := dataflow.Map(changes, "row", func(c postgres.Change[int64, item]) item { each(); return c.Row })
			postgres.Write(items, "out", postgres.Target{Database: at, Table: "charges"})
		}
	}
	first, second := newState(t), newState(t)
	first.Bucket = &actors.Bucket{Store: blobtest.NewMemory(), URL: "mem://flow"}
	second.Bucket = first.Bucket
	direct := flow(postgres.Database{URL: db.Owner}, func() {})

	old := start(t, first, flow(via(db, p.Address), pause)).awaitValue(db, "TABLE charges", "0|a")
	isArmed.Store(true)
	db.Exec("INSERT INTO items (name) VALUES ('b')")
	old.await("its COMMIT", isPaused.Load)
	const sender = "SELECT active_pid FROM pg_replication_slots WHERE database = current_database()"
	old.await("a full socket", func() bool {
		db.Exec("INSERT INTO items (name, padding) SELECT 'c', repeat('x', 4000) FROM generate_series(1, 500)")
		return db.Value("SELECT pg_current_wal_lsn() - sent_lsn > 8e6 AND wait_event = 'WalSenderWriteData' "+
			"FROM pg_stat_replication JOIN pg_stat_activity USING (pid) WHERE pid = ("+sender+")") == "t"
	})

	// A standby checks its flow, and leaves the slot alone.
	holder := db.Value(sender)
	g, err := graphOf(direct).Build(new(struct{}))
	must(t, err)
	_, err = actors.Resume(g, second)
	must(t, err)
	wantRows(t, db, sender, holder)

	began, next := time.Now(), start(t, second, direct)
	next.await("the slot", func() bool {
		wantRows(t, db, waitsForLock+" AND query LIKE '%flyball_ledger%'", "0")
		return db.Value(sender+" AND active_pid <> "+holder) != ""
	})
	t.Log("the takeover took", time.Since(began))
	const isEqual = "SELECT ARRAY(SELECT id FROM items ORDER BY 1) = ARRAY(SELECT id FROM charges ORDER BY 1)"
	next.awaitValue(db, isEqual, "t")

	holder = db.Value(sender)
	wake()
	t.Log("the former leader ends with:", old.wait())
	db.Exec("INSERT INTO items (name) VALUES ('d')")
	next.awaitValue(db, isEqual, "t")
	wantRows(t, db, sender, holder)
	if next.restarts() > 0 {
		t.Error("the new leader has restarted")
	}
}
