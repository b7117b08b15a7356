//go:build linux

package failover

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/test/kit/pgserver"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

var patroni = flag.Bool("patroni", false, "run TestPatroni")

// Two replicas each of keep and examples/service reach their databases through HAProxy. Patroni replicates
// asynchronously, and does not carry their slots over.
func TestPatroni(t *testing.T) {
	if !*patroni {
		t.Skip("the deep tier runs this; or set -patroni")
	}
	f := newFleet(t)
	for i, fault := range []string{"kill with lag", "kill", "switchover", "kill with lag", "kill with lag"} {
		f.await("two standbys", func() bool { return len(f.senders()) == 2 })
		old := f.primary
		t.Logf("%s failover %d: %s of node %s", now(), i+1, fault, old.Name)
		if fault == "kill with lag" {
			f.holdBack()
		}
		if fault == "switchover" {
			old.SwitchOver()
		} else {
			old.Kill()
		}
		f.follow(fault == "kill with lag")
		if fault != "switchover" {
			old.Start()
		}
	}
	for _, r := range f.trials {
		r.finish()
	}
}

// A fleet is a cluster of Patroni with a database for each trial.
type fleet struct {
	t       *testing.T
	cluster *pgserver.Patroni
	primary *pgserver.Node
	trials  []*trial
}

func newFleet(t *testing.T) *fleet {
	f := &fleet{t: t, cluster: pgserver.StartPatroni(t)}
	f.await("the first primary", func() bool {
		f.primary = f.cluster.Primary()
		return f.primary != nil && isWritable(t, f.cluster.Address)
	})
	for i, s := range subjects {
		if s.program == meter || s.hasDir {
			continue
		}
		connect(t, urlOf(f.primary.Address(), "postgres")).exec("CREATE DATABASE " + s.name)
		direct, proxied := urlOf(f.primary.Address(), s.name), urlOf(f.cluster.Address, s.name)
		createTables(connect(t, direct))
		f.trials = append(f.trials, begin(t, setup{subject: s, replicas: 2}, i, direct, urls{source: proxied}))
	}
	return f
}

func isWritable(t *testing.T, address string) bool {
	conn, err := pgx.Connect(t.Context(), urlOf(address, "postgres?target_session_attrs=read-write"))
	return err == nil && conn.Close(t.Context()) == nil
}

// await keeps all trials going until a goal is reached.
func (f *fleet) await(goal string, isReached func() bool) {
	f.t.Helper()
	err := wait.Until(nil, func() (bool, any) {
		for _, r := range f.trials {
			r.step()
		}
		return isReached(), nil
	})
	if err != nil {
		f.t.Fatalf("waiting for %s: %v", goal, err)
	}
}

// senders returns the processes that send WAL to standbys which Patroni may promote.
func (f *fleet) senders() []int {
	return query[[]int](f.trials[0].primary, `SELECT array_agg(pid) FROM pg_stat_replication
		WHERE usename = 'replicator' AND state = 'streaming' AND pg_current_wal_lsn() - replay_lsn < 100000`)
}

// holdBack keeps some writes from both standbys, and their output.
func (f *fleet) holdBack() {
	server, senders := f.primary.Server(), f.senders()
	f.await("idle senders, which hold no lock", func() bool {
		server.Thaw()
		for _, pid := range senders {
			server.FreezeProcess(pid)
		}
		return !slices.ContainsFunc(senders, func(pid int) bool { return !isIdleSender(f.trials[0].primary, pid) })
	})
	for _, r := range f.trials {
		r.awaitOutput(10)
	}
}

// follow waits for the next primary, and for the output of all trials on it.
func (f *fleet) follow(hasLag bool) {
	for _, r := range f.trials {
		r.lose()
	}
	old := f.primary
	f.await("a promotion", func() bool {
		f.primary = f.cluster.Primary()
		return f.primary != nil && f.primary != old && isWritable(f.t, f.primary.Address())
	})
	promoted := time.Now()
	for _, r := range f.trials {
		lost := r.follow(urlOf(f.primary.Address(), r.job.name), promoted)
		f.t.Logf("%s node %s is promoted: %d writes for %s are lost", now(), f.primary.Name, lost, r.job.name)
		if hasLag && lost == 0 {
			f.t.Fatal("the lag has lost nothing")
		}
	}
	f.await(fmt.Sprint("output on node ", f.primary.Name), func() bool {
		return !slices.ContainsFunc(f.trials, func(r *trial) bool { return r.outage == 0 })
	})
	for _, r := range f.trials {
		r.awaitRecovery()
	}
}
