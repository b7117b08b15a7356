package control

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/hashicorp/raft"

	"github.com/flyball-stream/flyball/actors/wire"
	"github.com/flyball-stream/flyball/cluster/link"
	"github.com/flyball-stream/flyball/cluster/timeouts"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// The times of elections in a fast network.
const normalSilence, fastSilence, fastTime = time.Second, 250 * time.Millisecond, 3 * time.Second

// TestAlone has a single server commit commands, and restarts it. It still has them.
func TestAlone(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		w := newTestCluster(t)
		a := w.start("a", 1, true)
		a.SetNodes(nil)
		if err := a.Apply(t.Context(), job("x")); err != nil {
			t.Fatal(err)
		}
		id, s := a.Self(), a.State()
		w.kill("a")
		a = w.start("a", 1, true)
		if err := a.Apply(t.Context(), job("y")); err != nil {
			t.Fatal(err)
		}
		if a.Self() != id || id.Cluster == "" || a.State().Jobs["x"] == nil || a.State().Cluster != s.Cluster {
			t.Errorf("%v is %v after a restart, with %v", id, a.Self(), a.State())
		}
		if name := w.leader(0); name != "a" { // Apply may return before the node reports itself as the leader
			t.Errorf("%q leads", name)
		}
		term, servers := a.raft.CurrentTerm(), a.raft.GetConfiguration().Configuration().Servers
		err := a.electSelf(servers, "") // as when it has just won
		if err != nil || a.raft.State() != raft.Leader || a.raft.CurrentTerm() != term {
			t.Errorf("it has to win another election: %v", err)
		}
	})
}

// three starts three servers that begin a cluster.
func three(t *testing.T) *testCluster {
	w := newTestCluster(t)
	for _, name := range []string{"a", "b", "c"} {
		w.start(name, 3, true)
	}
	w.leader(0)
	return w
}

// TestAwaitIndex checks that a command does not count as committed before this node knows all commands before it.
func TestAwaitIndex(t *testing.T) {
	c := newTestCluster(t).start("a", 1, true)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := c.awaitIndex(ctx, c.State().Index+1000); err == nil {
		t.Error("the node claims to know what it cannot have heard of")
	}
}

// TestLeaderKilled applies commands at every node, and again after the leader has been killed. With evidence of that
// the next commit comes soon.
func TestLeaderKilled(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		w := three(t)
		for name := range w.nodes {
			w.apply(name, job("from "+name))
			if w.nodes[name].State().Jobs["from "+name] == nil {
				t.Errorf("node %s does not know what it had committed", name)
			}
		}
		lost := w.leader(0)
		w.kill(lost)
		begin := time.Now()
		for _, c := range w.nodes {
			c.ReportLost(lost)
		}
		w.apply(w.otherNodes(lost)[0], job("x"))
		if took := time.Since(begin); took > time.Second && !virtual.Race {
			t.Errorf("the election took %v", took)
		}
		for name, c := range w.nodes {
			w.await("state and normal timeouts at node "+name, func() bool {
				return len(c.State().Jobs) == 4 && c.raft.ReloadableConfig().HeartbeatTimeout == normalSilence
			})
		}
	})
}

// TestTransferLeadership closes a leader after it has handed over. The next commit comes at once.
func TestTransferLeadership(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w := three(t)
		old := w.leader(0)
		if err := w.nodes[old].TransferLeadership(); err != nil {
			t.Error(err)
		}
		w.kill(old)
		began := time.Now()
		w.apply(w.otherNodes(old)[0], job("x"))
		if took := time.Since(began); took > fastSilence {
			t.Errorf("it took %v until there was another leader", took)
		}
	})
}

// TestSilentLeader cuts a leader off, for a moment or until there is another one. Its silence is the only evidence.
func TestSilentLeader(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w := three(t)
		for i := range 40 {
			old, began, most := w.leader(0), time.Now(), 2*time.Second
			w.partition(old)
			if i%2 == 0 {
				time.Sleep(2 * fastSilence)
				w.partition()
				most = normalSilence + fastSilence
			}
			w.apply(w.otherNodes(old)[0], job("x"))
			if took := time.Since(began); took > most {
				t.Errorf("round %d: it took %v until something was committed", i, took)
			}
			w.partition()
		}
	})
}

// TestSlowNetwork checks that a leader stays while round trips are as long as its profile allows, and that other nodes
// can apply commands.
func TestSlowNetwork(t *testing.T) {
	watched := time.Duration(long.Cases(30, 30, 120)) * time.Second
	for _, c := range []struct {
		profile   string
		roundTrip time.Duration
	}{{"", 150 * time.Millisecond}, {"lan", 300 * time.Millisecond}, {"wan", 500 * time.Millisecond}} {
		t.Run(fmt.Sprintf("%q %v", c.profile, c.roundTrip), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				w := newTestCluster(t)
				w.timeouts, _ = timeouts.For(c.profile)
				w.delay = c.roundTrip / 2
				for _, name := range []string{"a", "b", "c"} {
					w.start(name, 3, true)
				}
				leader := w.leader(0)
				term := w.nodes[leader].raft.CurrentTerm()
				for began := time.Now(); time.Since(began) < watched; time.Sleep(10 * time.Millisecond) {
					w.exchangeNodes()
					if _, leads := w.nodes[leader].Leader(); !leads {
						t.Fatalf("node %s leads no longer after %v", leader, time.Since(began))
					}
				}
				w.apply(w.otherNodes(leader)[0], job("x"))
				if now := w.nodes[leader].raft.CurrentTerm(); now != term {
					t.Errorf("there were elections up to term %d, after term %d", now, term)
				}
			})
		})
	}
}

// TestLeaderLostForLong reports a lost leader again and again. The timeouts of servers still become normal.
func TestLeaderLostForLong(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w := three(t)
		lost := w.leader(0)
		w.kill(lost)
		others := w.otherNodes(lost)
		w.kill(others[0]) // one cannot elect
		c := w.nodes[others[1]]
		for began := time.Now(); time.Since(began) < 2*fastTime; time.Sleep(20 * time.Millisecond) {
			c.ReportLost(lost)
		}
		if s := c.raft.ReloadableConfig(); s.HeartbeatTimeout != normalSilence {
			t.Errorf("it waits %v for a leader", s.HeartbeatTimeout)
		}
	})
}

// TestMinority cuts a leader off. It commits nothing, and learns what the others committed later.
func TestMinority(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		w := three(t)
		old := w.leader(0)
		w.partition(old)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		err := w.nodes[old].Apply(ctx, job("of one"))
		if !errors.Is(err, ErrNoLeader) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a minority: got %v, want %v", err, ErrNoLeader)
		}
		w.apply(w.otherNodes(old)[0], job("of two"))
		w.partition()
		w.apply(old, job("of all"))
		s := w.nodes[old].State()
		if s.Jobs["of one"] != nil || s.Jobs["of two"] == nil || s.Jobs["of all"] == nil {
			t.Errorf("after the cut: %v", s)
		}
	})
}

// TestRestartOfAll restarts all servers. Nothing is lost, and no new cluster begins.
func TestRestartOfAll(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		w := three(t)
		w.apply("a", job("x"))
		before := w.nodes["a"].State()
		for _, name := range []string{"a", "b", "c"} {
			w.kill(name)
		}
		for _, name := range []string{"c", "b", "a"} {
			w.start(name, 3, true)
		}
		w.leader(0)
		for name, c := range w.nodes {
			w.await("state at node "+name, func() bool { return proto.Equal(c.State(), before) })
		}
	})
}

// TestWipedDisk restarts all servers, first the one that has lost its disk. That begins no cluster, and gets a vote
// under a new identity later.
func TestWipedDisk(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		w := three(t)
		w.apply("a", job("x"))
		id := w.nodes["c"].Self().ID
		for _, name := range []string{"a", "b", "c"} {
			w.kill(name)
		}
		if err := os.RemoveAll(w.dir("c")); err != nil {
			t.Fatal(err)
		}
		c := w.start("c", 3, true)
		a := w.start("a", 3, true)
		w.exchangeNodes()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := a.Apply(ctx, job("y")); !errors.Is(err, ErrNoLeader) {
			t.Errorf("node a with a wiped one: got %v, want %v", err, ErrNoLeader)
		}
		w.start("b", 3, true)
		w.await("vote for node c", func() bool { return slices.Equal(w.voters("c"), []string{"a", "b", "c"}) })
		w.apply("c", job("z"))
		if c.Self().ID == id || c.State().Jobs["x"] == nil || c.State().Jobs["y"] != nil {
			t.Errorf("%v knows %v", c.Self(), c.State())
		}
	})
}

// TestFollower checks that a node that is no server never votes. Of two servers one votes, and of three all.
func TestFollower(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		w := newTestCluster(t)
		w.start("a", 1, true)
		w.start("w", 0, false)
		w.start("b", 0, true)
		w.leader(0)
		w.apply("b", job("y"))
		w.apply("w", job("z"))
		if got := w.voters("a"); !slices.Equal(got, []string{"a"}) {
			t.Errorf("of two servers %v vote", got)
		}
		w.start("c", 0, true)
		for _, name := range []string{"b", "c"} { // a server gives no vote to a node that it knows as a follower
			w.await("votes at node "+name, func() bool { return slices.Equal(w.voters(name), []string{"a", "b", "c"}) })
		}
		w.kill("a")
		w.apply("w", job("x"))
	})
}

// TestRemoved removes a server, which loses its vote. It votes again when it comes back.
func TestRemoved(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		w := three(t)
		leader := w.leader(0)
		lost, other := w.otherNodes(leader)[0], w.otherNodes(leader)[1]
		err := w.nodes[other].Remove(t.Context(), lost)
		if err == nil || !strings.Contains(err.Error(), "stop it first") {
			t.Errorf("a node that is there is removed: %v", err)
		}
		w.kill(lost)
		w.exchangeNodes()
		if err := w.nodes[leader].Ready(); err == nil {
			t.Error("all is well without a server that may come back")
		}
		if err := w.nodes[other].Remove(t.Context(), lost); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{leader, other} {
			w.await("readiness of "+name, func() bool { return w.nodes[name].Ready() == nil })
		}
		w.start(lost, 3, true)
		w.await("vote of the lost one", func() bool {
			return len(w.voters(leader)) == 3 && len(w.nodes[lost].State().RemovedNodes) == 0 &&
				w.nodes[lost].State().Index > 0
		})
	})
}

// TestRemovalOfNodeThatLeaderSees asks a follower that has lost sight of a node. The leader would undo the removal.
func TestRemovalOfNodeThatLeaderSees(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w := three(t)
		leader := w.leader(0)
		unseen, follower := w.otherNodes(leader)[0], w.nodes[w.otherNodes(leader)[1]]
		follower.SetNodes([]Node{follower.Self(), w.nodes[leader].Self()})
		err := follower.Remove(t.Context(), unseen)
		if err == nil || !strings.Contains(err.Error(), "stop it first") {
			t.Errorf("got %v, want a refusal", err)
		}
	})
}

// TestSnapshot checks that a restarted node and a new one get the state from a snapshot when the log has been cut.
func TestSnapshot(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		w := newTestCluster(t)
		a := w.start("a", 1, true)
		w.leader(0)
		w.apply("a", job("x"))
		s := a.raft.ReloadableConfig()
		s.TrailingLogs = 0
		if err := a.raft.ReloadConfig(s); err != nil {
			t.Fatal(err)
		}
		if err := a.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		w.apply("a", job("y"))
		w.kill("a")
		a = w.start("a", 1, true)
		b := w.start("b", 0, false)
		w.leader(0)
		w.await("state", func() bool { return b.State().Jobs["y"] != nil })
		if !proto.Equal(a.State(), b.State()) || a.State().Jobs["x"] == nil {
			t.Errorf("after a snapshot node a knows %v, and node b %v", a.State(), b.State())
		}
		w.kill("a")
		if err := os.RemoveAll(filepath.Join(w.dir("a"), "snapshots")); err != nil {
			t.Fatal(err)
		}
		_, err := New(Config{Name: "a", Dir: w.dir("a"), Alone: true, Listener: w.at["a"], Log: w.log})
		if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "in no snapshot") {
			t.Errorf("without its snapshot: got %v", err)
		}
	})
}

// TestLaterFormat has a node read a command of a later release. Its state no longer follows the log, because it would
// differ on other nodes.
func TestLaterFormat(t *testing.T) {
	c := &Control{state: &controlv1.State{}, changed: make(chan struct{})}
	c.Log = slog.New(slog.DiscardHandler)
	m := &stateMachine{c}
	later, err := proto.Marshal(&controlv1.Command{Format: MaxFormat + 1})
	if err != nil {
		t.Fatal(err)
	}
	now, err := proto.Marshal(job("x"))
	if err != nil {
		t.Fatal(err)
	}
	for i, data := range [][]byte{now, later, now} {
		err, _ := m.Apply(&raft.Log{Index: uint64(i + 1), Data: data}).(error)
		if (err != nil) != (i > 0) {
			t.Errorf("entry %d: got %v", i, err)
		}
	}
	if _, err := m.Snapshot(); err == nil || c.State().Index != 1 {
		t.Errorf("it has gone on to %v", c.State())
	}
	for _, s := range []*controlv1.State{{Index: 5, Format: MaxFormat}, {Index: 7, Format: MaxFormat + 1}} {
		data, err := proto.Marshal(s)
		if err != nil {
			t.Fatal(err)
		}
		err = m.Restore(io.NopCloser(bytes.NewReader(data)))
		if err != nil || c.State().Index != 5 || (c.Err() != nil) != (s.Format > MaxFormat) {
			t.Errorf("after the snapshot %v: %v, %v, and the state is %v", s, err, c.Err(), c.State())
		}
	}
}

// TestFailingLog lets the disk under the leader's log break or fill up. The node reports that, and does not panic in
// the next term. The others commit without it, and it catches up when it is started again.
func TestFailingLog(t *testing.T) {
	for _, fault := range []error{syscall.EIO, syscall.ENOSPC} {
		virtual.TestOrLive(t, func(t *testing.T) {
			w, failed := newTestCluster(t), make(chan error, 3)
			var broken atomic.Value
			w.configure = func(c *Config) {
				c.Failed = func(err error) { failed <- err }
				c.diskFault = func() error {
					if broken.Load() == c.Name {
						return fault
					}
					return nil
				}
			}
			for _, name := range []string{"a", "b", "c"} {
				w.start(name, 3, true)
			}
			leader := w.leader(0)
			w.apply(leader, job("x"))
			for _, c := range w.nodes {
				w.await("job x", func() bool { return c.State().Jobs["x"] != nil })
			}

			broken.Store(leader)
			w.apply(w.otherNodes(leader)[0], job("y"))
			if err := <-failed; !errors.Is(err, fault) {
				t.Errorf("got %v, want %v", err, fault)
			}
			w.kill(leader)
			broken.Store("")
			w.start(leader, 3, true)
			w.await("job y", func() bool { return w.nodes[leader].State().Jobs["y"] != nil })
		})
	}
}

// TestLink connects nodes over the links of package link.
func TestLink(t *testing.T) {
	w := newTestCluster(t)
	for _, name := range []string{"a", "b", "c"} {
		network, err := link.New(link.Config{Name: name, Address: "127.0.0.1:0", Cluster: "test"})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = network.Close() })
		l := network.Listen("control")
		network.Serve(ignorer{})
		c, err := New(Config{
			Name: name, Address: network.Addr().String(), Dir: w.dir(name), Expect: 3, Server: true, Listener: l,
			Open: func(ctx context.Context, address string) (net.Conn, error) {
				return network.Open(ctx, "control", address)
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		w.nodes[name] = c
	}
	w.apply(w.otherNodes(w.leader(0))[0], job("x"))
}

// ignorer ignores everything that arrives over a link.
type ignorer struct{ wire.Receiver }

func (ignorer) Joined(string)      {}
func (ignorer) Lost(string, error) {}

// TestHandOverAfterShutdown has a draining leader that names its heir while it closes. Raft queues half of such
// requests and answers none of those. Their goroutines stay, so the test cannot run in virtual time.
func TestHandOverAfterShutdown(t *testing.T) {
	w := newTestCluster(t)
	a := w.start("a", 1, true)
	w.kill("a")
	self, heir := Node{Draining: true}, Node{Name: "b", ID: "b", Server: true}
	for range 30 {
		if ok, err := a.leaveLeadership([]raft.Server{{ID: "b"}}, []Node{self, heir}, 0); !ok || err == nil {
			t.Fatalf("got %v, %v, want a failed attempt", ok, err)
		}
	}
}
