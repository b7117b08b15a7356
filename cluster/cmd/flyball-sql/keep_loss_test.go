//go:build linux

package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

const (
	discarding = "discarding the state"
	countSlots = "SELECT count(*) FROM pg_replication_slots WHERE database = current_database()"
	// forbidEmpty fails each commit that leaves readers without rows.
	forbidEmpty = `
CREATE FUNCTION has_rows() RETURNS trigger LANGUAGE plpgsql AS
	'BEGIN ASSERT EXISTS (TABLE public.revenue_live); RETURN NULL; END';
CREATE CONSTRAINT TRIGGER has_rows AFTER DELETE ON revenue_live INITIALLY DEFERRED
	FOR EACH ROW EXECUTE FUNCTION has_rows()`
)

// TestKeepLosesStore damages the state in the database, and lets two replicas find that together.
func TestKeepLosesStore(t *testing.T) {
	const (
		damage = "UPDATE flyball_keep.flyball_blobs SET data = sha512(data) WHERE encode(name, 'escape') LIKE "
		remove = "DELETE FROM flyball_keep.flyball_blobs WHERE encode(name, 'escape') LIKE "
	)
	for name, c := range map[string]struct {
		flags, damage string
		isCheap       bool
	}{
		"damaged checkpoints": {"", damage + "'checkpoints/%'", true},
		"missing checkpoints": {"", remove + "'checkpoints/%'", false},
		"damaged packs":       {"-interval 100ms", damage + "'packs/%'", false},
		"missing packs":       {"-interval 100ms", remove + "'packs/%'", false},
		"damaged log":         {"-interval 1h -latency 40ms", damage + "'log/%'", false},
		"no objects":          {"", remove + "'%'", false},
		"no table":            {"", "DROP TABLE flyball_keep.flyball_blobs", false},
	} {
		t.Run(name, func(t *testing.T) {
			if !c.isCheap {
				long.Only(t)
			}
			a := newAdmin(t, "")
			p := a.live("revenue " + c.flags)
			a.follows("revenue_live", "TABLE revenue")
			a.follows("revenue_live", "TABLE revenue")
			p.kill()
			a.do(c.damage, forbidEmpty, "DELETE FROM orders WHERE city = 'Lund'")
			first, second := a.start(a.keep("")), a.start(a.keep(""))
			first.awaitText(" is live")
			second.awaitText(" is live")
			a.follows("revenue_live", "TABLE revenue")
			a.want(countSlots, "1")
			if said := first.said() + second.said(); strings.Count(said, discarding) != 1 {
				t.Errorf("want one discard:\n%s", said)
			}
		})
	}
}

func TestKeepStandbyFindsDamage(t *testing.T) {
	long.Only(t)
	a := newAdmin(t, "")
	leader := a.live("revenue")
	standby := a.live("")
	standby.awaitText("standing by")
	must(t, leader.cmd.Process.Signal(syscall.SIGSTOP))
	a.do("UPDATE flyball_keep.flyball_blobs SET data = 'x'", "DELETE FROM orders WHERE city = 'Lund'")
	standby.awaitText(discarding)
	must(t, leader.cmd.Process.Signal(syscall.SIGCONT))
	a.follows("revenue_live", "TABLE revenue")
	standby.stop()
	a.follows("revenue_live", "TABLE revenue")
	a.want(countSlots, "1")
}

func TestKeepLosesDirectory(t *testing.T) {
	a := newAdmin(t, "")
	p := a.live("revenue -state first")
	a.run(1, a.keep("-state second"), "began with -state first", "is running")
	a.do(forbidEmpty)
	restart := func(dir string) {
		t.Helper()
		a.do("DELETE FROM orders WHERE id = (SELECT min(id) FROM orders)")
		p = a.live("-state " + dir)
		p.awaitText(discarding)
		a.follows("revenue_live", "TABLE revenue")
		a.want(countSlots, "1")
		p.stop()
	}
	p.kill()
	restart("second")
	if p = a.live("-state second"); strings.Contains(p.said(), discarding) {
		t.Error("it has discarded a whole state")
	}
	must(t, os.Rename(filepath.Join(a.dir, "second"), filepath.Join(a.dir, "gone")))
	p.awaitText(discarding)
	a.follows("revenue_live", "TABLE revenue")
	p.stop()

	t.Run("damage", func(t *testing.T) {
		long.Only(t)
		restart("first")
		for _, pattern := range []string{"FLYBALL", "[^FL]*", "[^FL]*/*"} {
			files, _ := filepath.Glob(filepath.Join(a.dir, "first", "*", pattern))
			for _, file := range files {
				_ = os.WriteFile(file, []byte("damaged"), 0o600) // some are directories
			}
			restart("first")
		}
	})
}

// TestKeepLosesJob fails over to a standby that lacks the job, or one of its views.
func TestKeepLosesJob(t *testing.T) {
	for _, lost := range []string{"job", "job -state state", "view", "view -state state"} {
		t.Run(lost, func(t *testing.T) {
			if lost != "job" {
				long.Only(t)
			}
			t.Parallel()
			what, flags, _ := strings.Cut(lost, " ")
			first := pgserver.Start(t)
			a := adminOf(t, first.URL(), ordersSQL+"CREATE VIEW cities AS SELECT DISTINCT city FROM orders")
			second := first.Standby("second")
			a.url = "postgres://postgres@" + first.Address() + "," + second.Address() + "/postgres"
			if what == "view" {
				a.live("revenue " + flags).stop()
				b := adminOf(t, second.URL(), "")
				for b.answer("SELECT mark > 0 FROM flyball_keep.positions") != "t" && a.ctx.Err() == nil {
					b.do("SELECT pg_sleep(0.05)")
				}
			}
			second.Stop()
			p := a.live("revenue cities " + flags)
			a.do("INSERT INTO orders (city, price) VALUES ('Lost', 1)", callWait)
			first.Crash()
			second.Start()
			second.Promote()

			a.conn = a.session("")
			a.awaitAnswer(p, "SELECT state FROM flyball_keep.status", "live live")
			p.awaitText("has rolled back changes")
			a.follows("revenue_live", "TABLE revenue")
			a.follows("cities_live", "TABLE cities")
			a.want(countSlots, "1")
		})
	}
}

// TestKeepThroughRestore restores a backup without the job at the same address, and on the same timeline.
func TestKeepThroughRestore(t *testing.T) {
	long.Only(t)
	t.Parallel()
	server := pgserver.Start(t)
	a := adminOf(t, server.URL(), ordersSQL)
	backup := server.Backup()
	p := a.live("revenue")
	server.Crash()
	backup.Port = server.Port
	backup.Start()
	a.conn = a.session("")
	a.awaitAnswer(p, "SELECT state FROM flyball_keep.status", "live")
	a.follows("revenue_live", "TABLE revenue")
	a.want(countSlots, "1")
}

// TestKeepReturnsToFormerPrimary loses the promoted standby for good, and starts on the server that it had replaced.
func TestKeepReturnsToFormerPrimary(t *testing.T) {
	t.Parallel()
	first := pgserver.Start(t)
	a := adminOf(t, first.URL(), ordersSQL)
	second := first.Standby("second")
	a.url = "postgres://postgres@" + first.Address() + "," + second.Address() + "/postgres"
	a.live("revenue -state state").stop()
	first.Stop() // which sends all WAL
	second.Promote()
	a.conn = a.session("")
	p := a.live("-state state")
	a.do("INSERT INTO orders (city, price) VALUES ('Lost', 1)", callWait)
	p.stop()

	second.Stop()
	first.Start()
	a.conn = a.session("")
	p = a.start(a.keep("-state state"))
	p.awaitText("discarding the state")
	a.awaitAnswer(p, "SELECT state FROM flyball_keep.status", "live")
	a.follows("revenue_live", "TABLE revenue")
	a.want(countSlots, "1")
}

// TestKeepAfterPromotion starts before a promotion, and has to read the tables again. It does not take the removal of
// its job after another one for a loss.
func TestKeepAfterPromotion(t *testing.T) {
	long.Only(t)
	t.Parallel()
	first := pgserver.Start(t, "synchronous_commit = local")
	a := adminOf(t, first.URL(), ordersSQL)
	second := first.Standby("second")
	a.url = "postgres://postgres@" + first.Address() + "," + second.Address() + "/postgres"
	a.live("revenue").stop()
	first.Stop() // which sends all WAL
	p := a.start(a.keep(""))
	p.awaitText("standby")
	must(t, p.cmd.Process.Signal(syscall.SIGSTOP))
	second.Promote()
	a.conn = a.session("")
	blocker := a.session("BEGIN; SELECT pg_current_xact_id()") // a new slot waits for it
	must(t, p.cmd.Process.Signal(syscall.SIGCONT))
	p.awaitText("keeping")
	a.want("SELECT state FROM flyball_keep.status", "behind")
	must(t, blocker.Close(a.ctx))
	a.follows("revenue_live", "TABLE revenue")

	third := second.Standby("third")
	must(t, p.cmd.Process.Signal(syscall.SIGSTOP))
	a.do(endSenders)
	second.Crash()
	third.Stop()
	third.Port = second.Port
	third.Start()
	third.Promote()
	a.run(0, a.keep("-remove"))
	must(t, p.cmd.Process.Signal(syscall.SIGCONT))
	<-p.ended
	if !strings.Contains(p.said(), "has been removed") {
		t.Error("the process has not noticed the removal")
	}
}
