//go:build linux

package failover

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
	"github.com/flyball-stream/flyball/test/kit/proxy"
)

var (
	seeds = flag.Int("seeds", 0, "play this many seeds instead of the gate's")
	from  = flag.Int("from", 1, "the first of those seeds")
)

// gateSeeds have each subject, each kind of standby and slot, and each route.
var gateSeeds = []int{7, 16, 19, 27, 34, 36, 49, 53, 57, 62}

func TestSeeds(t *testing.T) {
	long.Gate(t)
	list := gateSeeds
	if *seeds > 0 {
		list = nil
		for i := range *seeds {
			list = append(list, *from+i)
		}
	}

	template := pgserver.Start(t, "wal_keep_size = 1GB", "shared_buffers = 16MB", "max_connections = 60", "jit = off")
	createTables(connect(t, template.URL()))
	template.Stop()
	other := pgserver.Start(t, "max_connections = 300", "jit = off")
	for _, seed := range list {
		s := draw(seed)
		t.Run(fmt.Sprint(seed, "-", s.name), func(t *testing.T) {
			t.Parallel()
			t.Log(s)
			p := newPair(t, s, template)
			if s.isElsewhere {
				name := fmt.Sprint("seed", seed)
				connect(t, other.URL()).exec("CREATE DATABASE " + name)
				p.urls.target = urlOf(other.Address(), name)
				createTables(connect(t, p.urls.target))
			}
			p.play(begin(t, s.setup, seed, p.old.URL(), p.urls))
		})
	}
}

// A pair is a primary, the server that takes its place, and the route to them.
type pair struct {
	story
	t         *testing.T
	old, next *pgserver.Server
	urls      urls
	address   *proxy.Proxy // nil if the URL has both hosts
	behind    *proxy.Proxy // between the pooler and the servers, or nil
}

func newPair(t *testing.T, s story, template *pgserver.Server) *pair {
	p := &pair{story: s, t: t, old: template.VolumeFor(t), next: template.VolumeFor(t)}
	if s.standby == "sync" {
		p.old.Configure("synchronous_standby_names = 'standby'")
	}
	if s.slots == "synchronized" {
		p.old.Configure("synchronized_standby_slots = 'standby'")
	}
	p.old.Start()
	if s.standby != "restore" {
		p.startStandby()
	}

	url := func(hosts string) string { return urlOf(hosts, "postgres") }
	direct := url(p.old.Address() + "," + p.next.Address())
	if s.route != "hosts" {
		p.address = proxy.New(t, p.old.Address())
		direct = url(p.address.Address)
	}
	p.urls = urls{direct, direct, direct}
	if s.route == "pooler" {
		p.behind = proxy.New(t, p.old.Address())
		pooler := pgserver.StartPooler(t, url(p.behind.Address), "server_login_retry = 1")
		p.urls.store = strings.Replace(pooler.URL, "@", ":"+pgserver.Password+"@", 1)
		p.urls.target = p.urls.store
	}
	return p
}

func (p *pair) startStandby() {
	connect(p.t, p.old.URL()).exec("SELECT pg_create_physical_replication_slot('standby', true)")
	p.next.Configure(fmt.Sprintf("primary_conninfo = '%s?application_name=standby'", p.old.URL()),
		"primary_slot_name = 'standby'")
	if p.slots != "none" {
		p.next.Configure("hot_standby_feedback = on", "sync_replication_slots = on")
	}
	p.startNext("standby.signal")
}

// startNext starts the next primary with a file that says how it recovers.
func (p *pair) startNext(signal string) {
	if err := os.WriteFile(filepath.Join(p.next.Dir, signal), nil, 0o644); err != nil {
		p.t.Fatal(err)
	}
	p.next.Start()
}

func (p *pair) play(r *trial) {
	r.judge.mayShowLost = p.isElsewhere && p.slots != "synchronized"
	r.judge.mayGoBack = p.isElsewhere
	if p.slots != "none" {
		p.awaitSlot(r)
	}
	if p.lag > 0 {
		p.holdBack(r)
	}
	r.look()
	shown := r.judge.latest[totals].newest()

	if p.isSilent {
		p.old.Freeze()
	} else {
		p.old.Crash()
	}
	if p.killsLeader {
		r.job.running[0].kill()
	}
	r.lose()
	p.promote()
	r.writer.isPaused.Store(p.isQuiet)
	lost := r.follow(p.next.URL(), time.Now())
	r.look()
	p.t.Logf("%s promoted: %d writes are lost, the next event is %d, and the totals went from event %d to %d",
		now(), lost, r.firstNew, shown, r.judge.latest[totals].newest())
	if p.readsHooks && p.standby != "sync" {
		lost = shown - r.judge.latest[totals].newest()
	}
	if p.lag > 0 && lost <= 0 && !(p.readsHooks && p.standby == "sync") {
		p.t.Fatal("the lag has lost nothing")
	}
	if p.returns == "read-only" {
		p.old.Crash()
		p.old.Configure("default_transaction_read_only = on")
		p.old.Start()
	}

	if p.isQuiet {
		r.await("right targets without new input", func() bool { return r.checkTargets() == nil || r.followed != nil })
		r.writer.isPaused.Store(false)
	}
	r.awaitRecovery()
	if p.readsHooks && p.standby == "sync" { // nothing that was accepted is lost
		r.judge.exactFrom = 0
	}
	if p.returns != "never" {
		p.tempt(r)
	}
	r.finish()
}

// awaitSlot waits until the standby has the job's slot.
func (p *pair) awaitSlot(r *trial) {
	standby := connect(p.t, p.next.URL())
	r.await("the slot on the standby", func() bool {
		if query[bool](standby, "SELECT count(*) > 0 FROM pg_replication_slots WHERE synced AND NOT temporary") {
			return true
		}
		r.primary.exec("SELECT pg_log_standby_snapshot()") // lets the slot advance
		standby.exec("SELECT pg_reload_conf()")            // wakes the worker that copies it
		time.Sleep(pace)
		return false
	})
}

// holdBack keeps the last writes from the next primary, together with the job's results for them.
func (p *pair) holdBack(r *trial) {
	// A pause of the leader loses its commit of earlier writes, even with synchronized_standby_slots. With a
	// synchronous standby that commit would hang, and keep the job from the write that is never committed.
	leader := r.job.running[0]
	if !p.readsHooks && (p.standby != "sync" || p.slots == "synchronized") {
		leader.signal(syscall.SIGSTOP)
		p.awaitWrites(r, 2)
	}
	earlier := query[int](r.primary, "SELECT coalesce(max(newest), 0) FROM judge.writes")
	if p.standby == "restore" {
		r.primary.exec("SELECT pg_create_restore_point('point')")
	} else {
		p.freezeSender(r)
	}
	leader.signal(syscall.SIGCONT)

	if p.standby == "sync" {
		r.await("a commit that waits for the standby", func() bool {
			return query[bool](r.primary, `SELECT count(*) > 0 FROM pg_stat_activity
				WHERE wait_event = 'SyncRep' AND (application_name = 'judge-writer' OR $1)`, p.readsHooks)
		})
		time.Sleep(3 * pace) // the job may or may not get to that transaction
		return
	}
	p.awaitWrites(r, p.lag+1) // the first may have begun earlier
	if p.slots == "synchronized" {
		r.await("the output of an earlier write", func() bool { return r.judge.latest[totals].newest() >= earlier })
	} else {
		r.awaitOutput(0)
	}
}

// freezeSender stops the WAL for the standby. All that is committed by now still reaches it, and the job.
func (p *pair) freezeSender(r *trial) {
	lsn := query[string](r.primary, "SELECT pg_current_wal_flush_lsn()::text")
	r.await("the senders of WAL", func() bool {
		return query[bool](r.primary, "SELECT bool_and(sent_lsn >= $1::text::pg_lsn) FROM pg_stat_replication", lsn)
	})
	pid := query[int](r.primary, "SELECT pid FROM pg_stat_replication WHERE application_name = 'standby'")
	r.await("an idle sender, which holds no lock", func() bool {
		p.old.Thaw()
		p.old.FreezeProcess(pid)
		return isIdleSender(r.primary, pid)
	})
}

// isIdleSender reports whether a suspended process waits for WAL to send.
func isIdleSender(primary *db, pid int) bool {
	return query[bool](primary,
		"SELECT count(*) > 0 FROM pg_stat_activity WHERE pid = $1 AND wait_event = 'WalSenderMain'", pid)
}

func (p *pair) awaitWrites(r *trial, n int) {
	n += r.writer.done()
	r.await("writes", func() bool { return r.writer.done() >= n })
}

// promote makes the next server the primary, and leads the route there. Connections to a silent primary stay open,
// except the pooler's.
func (p *pair) promote() {
	if p.standby == "restore" {
		p.next.Configure(fmt.Sprintf("restore_command = 'cp %s/pg_wal/%%f %%p'", p.old.Dir), "hot_standby = off",
			"recovery_target_name = 'point'", "recovery_target_action = promote")
		p.startNext("recovery.signal")
	} else {
		p.next.Promote()
	}
	if p.address != nil {
		p.address.SetServer(p.next.Address())
	}
	if p.behind != nil {
		p.behind.SetServer(p.next.Address())
		p.behind.Block(false)
	}
}

// tempt lets the old primary answer again, and makes the job choose a server for all its connections.
func (p *pair) tempt(r *trial) {
	switch {
	case p.returns == "writable" && p.isSilent:
		p.old.Thaw()
	case p.returns == "writable":
		p.old.Start()
	}
	r.primary.exec(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity
		WHERE backend_type IN ('client backend', 'walsender') AND application_name NOT LIKE 'judge%'`)
	r.awaitOutput(50)
}
