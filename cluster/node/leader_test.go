package node

import (
	"context"
	"flag"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/test/kit/long"
)

var leaders = flag.Int("leaders", 4, "how often TestLeaderChanges has another server lead the cluster")

// TestLeaderChanges has another server lead the cluster again and again while a job runs. The job keeps its epoch, is
// never restarted, and completes checkpoints after each change.
func TestLeaderChanges(t *testing.T) { simulate(t, testLeaderChanges) }

func testLeaderChanges(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	tc.interval = 50 * time.Millisecond // so that checkpoints meet elections
	before := tc.run("a", "x")
	for range *leaders {
		tc.changeLeader()
		tc.awaitCheckpoints("x", 2) // the first may have been complete before
	}
	j := tc.mustEnd("a", "x", drain)
	if j.Run != before.Run || !strings.Contains(j.Summary, ", 0 restarts") {
		t.Errorf("epoch %d has become epoch %d: %s", before.Run, j.Run, j.Summary)
	}
	if tc.countOutput("x") == 0 {
		t.Error("nothing was written")
	}
}

// leader waits until all nodes but one agree on another that leads the cluster. The excepted node may be "".
func (tc *testCluster) leader(except string) (name string) {
	tc.t.Helper()
	tc.await("another node than "+except+" leads", func() (bool, any) {
		named, leads := map[string]bool{}, false
		for _, other := range place.Without(tc.names, []string{except}) {
			leader, self := tc.nodes[other].control.Leader()
			name, named[leader], leads = leader, true, leads || self
		}
		return len(named) == 1 && leads && name != except, named
	})
	return name
}

// changeLeader has the leader of the cluster hand over to another node. On a busy machine that may take several
// attempts.
func (tc *testCluster) changeLeader() {
	tc.t.Helper()
	old := tc.leader("")
	tc.await("node "+old+" has handed over", func() (bool, any) {
		err := tc.nodes[old].control.TransferLeadership()
		return err == nil, err
	})
	tc.leader(old)
}

// awaitCheckpoints waits until the cluster has committed some more checkpoints of a job.
func (tc *testCluster) awaitCheckpoints(job string, more uint64) {
	tc.t.Helper()
	latest := func() uint64 {
		return control.LatestCheckpoint(tc.nodes[tc.names[0]].control.State().Jobs[job]).GetId()
	}
	from := latest()
	tc.await("there are more checkpoints", func() (bool, any) { return latest() >= from+more, latest() })
}

// barrier cuts one node off from all others. A connection that is opened meanwhile comes about some time after the end
// of that, as in TCP.
type barrier struct {
	cluster *testCluster
	name    string

	mu    sync.Mutex
	conns []net.Conn // of the node
	open  chan struct{}
}

func (b *barrier) dial(from string) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		to, _, _ := net.SplitHostPort(address)
		if from != b.name && to != b.name {
			return b.cluster.dial(ctx, network, address)
		}
		for {
			b.mu.Lock()
			open := b.open
			b.mu.Unlock()
			if c, err := b.tryDial(ctx, open, network, address); c != nil || err != nil {
				return c, err
			}
			select {
			case <-open:
				<-time.After(time.Duration(to[0]-'a') * 300 * time.Millisecond)
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
	}
}

// tryDial opens a connection of the node. It returns nil if the node is cut off.
func (b *barrier) tryDial(ctx context.Context, open chan struct{}, network, address string) (net.Conn, error) {
	select {
	case <-open:
	default:
		return nil, nil
	}
	c, err := b.cluster.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if open != b.open { // it has just been cut off
		return nil, c.Close()
	}
	b.conns = append(b.conns, c)
	return c, nil
}

func (b *barrier) cut() (end func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.open = make(chan struct{})
	for _, c := range b.conns {
		_ = c.Close()
	}
	b.conns = nil
	return sync.OnceFunc(func() { close(b.open) })
}

// TestSpareNodeReturns cuts a node off that has no part in a job. It takes the others for dead, and says so when it is
// back. The job stays where it is.
func TestSpareNodeReturns(t *testing.T) {
	long.Only(t)
	simulate(t, testSpareNodeReturns)
}

func testSpareNodeReturns(t *testing.T) {
	tc := newCluster(t, "a", "b", "c")
	b := &barrier{cluster: tc, name: "d"}
	b.cut()()
	start := func(name string) {
		tc.start(name, func(c *Config) {
			joining(c)
			c.Link.Dial = b.dial(name)
		})
	}
	for _, name := range tc.names {
		start(name)
	}
	tc.awaitReady()
	before := tc.run("a", "x")
	start("d")
	sees := func(name string, nodes int) {
		tc.await("node "+name+" sees as many nodes as it reaches", func() (bool, any) {
			all := tc.nodes[name].members.Nodes()
			return len(all) == nodes, all
		})
	}
	sees("a", 4)
	end := b.cut()
	t.Cleanup(end)
	sees("d", 1)
	sees("a", 3)
	end()
	sees("d", 4)
	sees("a", 4)
	tc.savepoint("a", "x")
	if j := tc.nodes["a"].control.State().Jobs["x"].Job; j.Run != before.Run {
		t.Errorf("the job has moved: %s", j.Reason)
	}
	for _, name := range tc.names {
		if strings.Contains(tc.logOf(name), "moving a job") {
			t.Errorf("node %s has moved the job", name)
		}
	}
}
