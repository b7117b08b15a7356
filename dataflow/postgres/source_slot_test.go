//go:build linux

package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// awaitConfirmed waits until the slot has passed all WAL that has been written so far.
func (f *feedFlow) awaitConfirmed() {
	f.t.Helper()
	end, slot := f.Value("SELECT pg_current_wal_flush_lsn()"), f.slot()
	f.awaitThat("confirmation of "+end, func() bool {
		const query = "SELECT confirmed_flush_lsn >= $1::text::pg_lsn FROM pg_replication_slots WHERE slot_name = $2"
		return f.Value(query, end, slot) == "t"
	})
}

func (f *feedFlow) sender() string {
	return f.Value("SELECT active_pid FROM pg_replication_slots WHERE database = current_database()")
}

// awaitFreeSlot waits until the server has noticed the end of the flow's connection.
func (f *feedFlow) awaitFreeSlot() {
	f.Exec(`DO $$ BEGIN WHILE EXISTS (SELECT FROM pg_replication_slots WHERE database = current_database() AND active)
		LOOP PERFORM pg_sleep(0.01); END LOOP; END $$`)
}

// Writes to another database move the slot, also when the reader is not on the leader's host. A drain leaves nothing.
func TestQuietTablesMoveTheSlot(t *testing.T) {
	t.Parallel()
	f, other := newItemFlow(t, pgtest.New(t)), pgtest.New(t, feedItems)
	f.config.Hosts, f.config.Fabric = 2, fabric.Connect
	f.startConsistent()
	f.awaitThat("gauge", func() bool { return f.gauge("retained_wal_bytes") > 0 })
	for _, host := range []int{1, 0, 1} {
		if err := f.job.Move(t.Context(), actors.Change{Owners: func(p *plan.Plan, a *plan.Assignment) error {
			a.Replace(p, a.Vertices[0].Tasks[0].ID, host)
			return nil
		}}); err != nil {
			t.Fatal(err)
		}
		f.changeItems()
		other.Exec("UPDATE items SET n = n + 1")
		f.awaitConfirmed()
	}
	if s := f.job.Stats(); s.Restarts() > 0 || len(f.lines("items")) != 8 {
		t.Errorf("%d restarts and %d updates\n%s", s.Restarts(), len(f.lines("items")), &f.log)
	}

	f.job.Drain()
	<-f.done
	if left := f.Value(feedLeftovers); left != "" || f.err != nil {
		t.Errorf("the drain has ended with %v, and left %q", f.err, left)
	}
}

// newBlockedFlow returns a flow that is in a step with more changes behind it than all buffers hold.
func newBlockedFlow(t *testing.T, db pgtest.DB, url string) (f *feedFlow, release func()) {
	const rows = 300
	db.Exec("CREATE TABLE items (id int PRIMARY KEY, n int, filler text); ALTER TABLE items ALTER filler SET " +
		"STORAGE EXTERNAL")
	f = newFeedFlow(t, db)
	f.from.URL = url
	entered, released := make(chan struct{}), make(chan struct{})
	enter, release := sync.OnceFunc(func() { close(entered) }), sync.OnceFunc(func() { close(released) })
	t.Cleanup(release)
	feedChanges[int, feedItem](f, "items", func() { enter(); <-released })
	f.startConsistent()
	f.Exec(fmt.Sprintf("INSERT INTO items SELECT i, 0, repeat('x', 100000) FROM generate_series(1, %d) i", rows))
	<-entered
	return f, release
}

func TestBlockedFlowKeepsItsConnection(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	f, release := newBlockedFlow(t, db, db.URL+"?wal_sender_timeout=5s")
	sender, since := f.sender(), f.Value("SELECT now()")
	f.awaitThat("report after the timeout", func() bool {
		return f.Value("SELECT reply_time > $1::text::timestamptz + '6s' FROM pg_stat_replication WHERE pid::text = $2",
			since, sender) != "f"
	})
	release()
	f.awaitRows("items", "SELECT id, n FROM items")
	if now := f.sender(); now != sender {
		t.Errorf("process %s of the server has replaced %s\n%s", now, sender, &f.log)
	}
}

// The server shuts down although the flow takes nothing. The flow waits for it, and does not restart.
func TestServerIsAway(t *testing.T) {
	t.Parallel()
	server := pgserver.Start(t)
	f, release := newBlockedFlow(t, pgtest.At(t, server.URL()), server.URL())
	server.Stop()
	release()
	for i, leave := range []func(){func() {}, server.Stop, server.Crash} {
		leave()
		f.awaitWait(server.Address())
		if i == 1 { // a flow also starts without it
			f.stop()
			f.start()
		}
		if i == 2 {
			f.awaitThat("answer of why", func() bool {
				return strings.Contains(fmt.Sprint(f.job.Stats().Why()), server.Address())
			})
		}
		server.Start()
		f.changeItems()
		if s := f.job.Stats(); s.Restarts() > 0 || len(f.lines("items")) != 300*(i+2) {
			t.Fatalf("%d restarts and %d changes\n%s", s.Restarts(), len(f.lines("items")), &f.log)
		}
	}
}

func TestSlotIsInUse(t *testing.T) {
	t.Parallel()
	f := newItemFlow(t, pgtest.New(t))
	f.startConsistent()
	f.stop()
	f.awaitFreeSlot()
	other, err := pgconn.Connect(t.Context(), f.URL+"?replication=database")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close(context.Background())
	if err := pglogrepl.StartReplication(t.Context(), other, f.slot(), 0, pglogrepl.StartReplicationOptions{
		PluginArgs: []string{"proto_version '1'", "publication_names '" + f.slot() + "'"},
	}); err != nil {
		t.Fatal(err)
	}
	f.start()
	f.awaitWait(fmt.Sprint("process ", other.PID()))
	other.Close(t.Context())
	f.changeItems()
}

func TestSlotLacksChanges(t *testing.T) {
	t.Parallel()
	f := newItemFlow(t, pgtest.New(t))
	f.startConsistent()
	savepoint, err := f.job.Savepoint(t.Context(), "early")
	if err != nil {
		t.Fatal(err)
	}
	f.changeItems()
	f.awaitConfirmed()
	f.stop()
	f.awaitFreeSlot()

	f.config.From = savepoint
	f.start()
	f.awaitFailure("not the latest checkpoint")
	f.config.From = 0

	slot := f.slot()
	f.Exec("UPDATE items SET n = 9; SELECT pg_drop_replication_slot('" + slot + "')")
	f.start()
	f.awaitFailure(slot+" is gone", "-reread all", "AutoReread")
	if f.slot() != "" {
		t.Fatal("the slot was made anew")
	}
	f.Exec("SELECT pg_create_logical_replication_slot($1, 'pgoutput')", slot)
	f.start()
	f.awaitFailure("made anew")
}

// The slot keeps the changes that a bucket lacks.
func TestResumeFromBucketThatIsBehind(t *testing.T) {
	t.Parallel()
	f, bucket := newItemFlow(t, pgtest.New(t)), blobtest.NewMemory()
	f.config.Bucket = &actors.Bucket{Store: bucket, URL: "mem://flow", Lag: time.Hour, AllowRepeats: true}
	f.startConsistent()
	f.changeItems()
	f.awaitConfirmed()

	bucket.Before(func(context.Context, blobtest.Op, string) error { return errors.New("away") })
	for range 5 {
		f.changeItems()
	}
	f.crash()
	f.awaitFreeSlot()

	bucket.Before(nil)
	f.config.Dir = t.TempDir()
	f.start()
	f.changeItems()
	f.awaitConfirmed()
}

func TestSlotIsInvalidated(t *testing.T) {
	t.Parallel()
	f := newItemFlow(t, pgtest.At(t, pgserver.Start(t, "max_slot_wal_keep_size = 0").URL()))
	f.startConsistent()
	f.stop()
	for range 2 {
		f.Exec("UPDATE items SET n = n + 1; SELECT pg_switch_wal()")
		f.Exec("CHECKPOINT")
	}
	f.start()
	f.awaitFailure("invalidated", "wal_removed")
	f.opts = append(f.opts, postgres.AutoReread())
	f.start()
	f.changeItems()
}

// The flow goes on with a standby that has the slot and all that the flow has read. It stops with any other server.
func TestOtherServers(t *testing.T) {
	long.Only(t)
	t.Parallel()
	primary := pgserver.Start(t)
	f := newItemFlow(t, pgtest.At(t, primary.URL()))
	behind := primary.Standby("behind")
	standby := primary.Standby("standby", "hot_standby_feedback = on", "sync_replication_slots = on")
	f.startConsistent()
	if !strings.Contains(f.log.String(), "synchronized_standby_slots") {
		t.Errorf("no warning of failovers in:\n%s", &f.log)
	}
	backup := primary.Backup()
	behind.Stop()
	f.Exec("SELECT pg_switch_wal(); UPDATE items SET n = 1; SELECT pg_switch_wal()")
	f.changeItems()

	f.CopySlots(pgtest.At(t, standby.URL()))
	f.stop()
	f.Exec("UPDATE items SET n = n + 1")
	primary.Stop() // it waits for the standby

	backup.Start()
	behind.Start()
	behind.Promote()
	for want, url := range map[string]string{
		"restored from a backup": backup.URL(), "lost in a failover": behind.URL(),
		"system identifier": pgtest.New(t).URL,
	} {
		f.from.URL = url
		f.start()
		f.awaitFailure(want)
	}

	f.from.URL = "postgres://postgres@" + primary.Address() + "," + standby.Address() + "/postgres"
	f.DB = pgtest.At(t, standby.URL())
	f.start()
	f.awaitWait(standby.Address())
	standby.Promote()
	f.changeItems()
	if n := len(f.lines("items")); n != 10 {
		t.Errorf("%d updates, want 10", n)
	}
	f.awaitConfirmed()
}

// The server holds all changes back while a standby that must have them first is away.
func TestAbsentStandbyIsNamed(t *testing.T) {
	t.Parallel()
	pgtest.NeedVersion(t, 17)
	f := newItemFlow(t, pgtest.At(t, pgserver.Start(t).URL()))
	f.startConsistent()
	pgserver.SQL(t, f.URL, "SELECT pg_create_physical_replication_slot('spare', true)",
		"ALTER SYSTEM SET synchronized_standby_slots = spare", "SELECT pg_reload_conf()")
	f.awaitWait("the standby with the slot spare")
	pgserver.SQL(t, f.URL, "ALTER SYSTEM RESET synchronized_standby_slots", "SELECT pg_reload_conf()")
	f.changeItems()
	f.awaitThat("end of the wait", func() bool { return len(f.job.Stats().Waits) == 0 })
}

func TestSlotOfDeletedStateIsNamed(t *testing.T) {
	t.Parallel()
	f := newItemFlow(t, pgtest.New(t))
	f.startConsistent()
	f.stop()
	f.awaitFreeSlot()

	next := newFeedFlow(t, f.DB)
	next.config.Identity.Name = "other"
	next.config.Dir = "" // the end of the run drops its own slot
	feedTable[int, feedItem](next, "items")
	next.startConsistent()
	next.stop()
	_, statement, _ := strings.Cut(next.log.String(), "is gone for good, run: ")
	statement, _, _ = strings.Cut(statement, `"`)
	f.Exec(statement)
	if left := f.Value(feedLeftovers); left != "" {
		t.Errorf("%q has left %s\n%s", statement, left, &next.log)
	}
}

// A server that is still creating the slot must not go on with that after the flow has ended.
func TestStopWhileSlotIsCreated(t *testing.T) {
	t.Parallel()
	f := newItemFlow(t, pgtest.At(t, pgserver.Start(t).URL()))
	f.config.Dir = ""
	if _, err := f.Connect().Exec(t.Context(), "BEGIN; SELECT pg_current_xact_id()"); err != nil {
		t.Fatal(err)
	}
	f.start()
	f.awaitWait("the open transaction")
	f.stop()
	if left := f.Value(feedLeftovers); left != "" {
		t.Errorf("%s is left\n%s", left, &f.log)
	}
}
