package control

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/flyball-stream/flyball/cluster/timeouts"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	"github.com/flyball-stream/flyball/test/kit/simnet"
)

// testCluster has the nodes of a cluster in this process, and the connections between them.
type testCluster struct {
	t       *testing.T
	tmp     string
	log     *slog.Logger
	mu      sync.Mutex
	network simnet.Network
	at      map[string]net.Listener // by address
	side    map[string]int          // nodes of different sides do not reach each other
	nodes   map[string]*Control

	configure func(*Config) // may be nil
	timeouts  timeouts.Table
	delay     time.Duration // of each message
}

func newTestCluster(t *testing.T) *testCluster {
	w := &testCluster{
		t: t, tmp: t.TempDir(), at: map[string]net.Listener{}, side: map[string]int{},
		nodes: map[string]*Control{},
	}
	w.network.Latency = func() time.Duration { return w.delay }
	w.log = slog.New(slog.NewTextHandler(io.Discard, nil))
	if os.Getenv("CONTROL_LOG") != "" {
		w.log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	t.Cleanup(func() {
		for name := range w.nodes {
			w.kill(name)
		}
	})
	return w
}

// open returns the function with which a node connects to others. A partition refuses it at once.
func (w *testCluster) open(from *simnet.Host) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) {
		if w.partitioned(from.Name, address) {
			return nil, fmt.Errorf("%s does not reach %s", from.Name, address)
		}
		return from.Dial(ctx, "tcp", address)
	}
}

func (w *testCluster) partitioned(a, b string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.side[a] != w.side[b]
}

// start starts a node. If it ran before, it has the same directory.
func (w *testCluster) start(name string, expect int, server bool) *Control {
	w.t.Helper()
	h := w.network.Host(name)
	p, _ := h.Listen("tcp", name)
	w.mu.Lock()
	w.at[name] = p
	w.mu.Unlock()
	config := Config{
		Name: name, Address: name, Dir: w.dir(name), Expect: expect, Server: server, Timeouts: w.timeouts,
		Listener: p, Open: w.open(h), Log: w.log.With("at", name),
	}
	if w.configure != nil {
		w.configure(&config)
	}
	c, err := New(config)
	if err != nil {
		w.t.Fatal(err)
	}
	w.nodes[name] = c
	return c
}

func (w *testCluster) dir(name string) string { return filepath.Join(w.tmp, name) }

// exchangeNodes tells each node which others are on its side of a partition.
func (w *testCluster) exchangeNodes() {
	for name, c := range w.nodes {
		var there []Node
		for other, o := range w.nodes {
			if !w.partitioned(name, other) {
				there = append(there, o.Self())
			}
		}
		c.SetNodes(there)
	}
}

// partition disconnects some nodes from all others. Without names it ends the partition.
func (w *testCluster) partition(names ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name := range w.at {
		w.side[name] = 0
		if slices.Contains(names, name) {
			w.side[name] = 1
		}
		for other := range w.at {
			w.network.Reset(name, other)
		}
	}
}

// kill ends a node.
func (w *testCluster) kill(name string) {
	if err := w.nodes[name].Close(); err != nil {
		w.t.Error(err)
	}
	delete(w.nodes, name)
}

// await exchanges nodes until a condition holds.
func (w *testCluster) await(what string, holds func() bool) {
	w.t.Helper()
	for limit := time.After(time.Minute); !holds(); {
		w.exchangeNodes()
		select {
		case <-time.After(10 * time.Millisecond):
		case <-limit:
			w.t.Fatalf("no %s", what)
		}
	}
}

// leader waits until all nodes on a side of the partition agree on a leader, and returns it.
func (w *testCluster) leader(side int) (name string) {
	w.t.Helper()
	w.await("leader", func() bool {
		all, ready := map[string]bool{}, false
		for n, c := range w.nodes {
			if w.side[n] == side {
				leader, self := c.Leader()
				name, all[leader], ready = leader, true, ready || self
			}
		}
		return len(all) == 1 && ready
	})
	return name
}

// voters returns the voters that a node knows.
func (w *testCluster) voters(of string) (names []string) {
	for _, s := range w.nodes[of].raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter {
			names = append(names, parseNode(s.Address).Name)
		}
	}
	slices.Sort(names)
	return names
}

// otherNodes returns all nodes except one.
func (w *testCluster) otherNodes(than string) (names []string) {
	for name := range w.nodes {
		if name != than {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (w *testCluster) apply(at string, c *controlv1.Command) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	if err := w.nodes[at].Apply(ctx, c); err != nil {
		w.t.Fatalf("at node %s: %v", at, err)
	}
}

// job returns a command that adds a job. Tests recognize it in the state.
func job(name string) *controlv1.Command { return put(name, "", 0, 1, "a") }
