package member

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/test/kit/simnet"
)

// world has nodes on a network in memory, so that tests can run in virtual time. It can be partitioned.
type world struct {
	t       *testing.T
	network simnet.Network
	mu      sync.Mutex
	cut     map[string]bool // by address: the node is on the smaller side of the partition
}

func newWorld(t *testing.T) *world { return &world{t: t, cut: map[string]bool{}} }

// unreached returns a listener that nobody dials.
func unreached(address string) net.Listener {
	l, _ := new(simnet.Network).Host(address).Listen("tcp", address)
	return l
}

// start starts a node, as a new process. Its address is its name unless change sets another one.
func (w *world) start(name string, change func(*Config)) *List {
	w.t.Helper()
	c := Config{Self: Node{Name: name, Address: name, Started: started.Add(1)}, Join: []string{"a", "b", "c", "d", "e"},
		Label: "test", Log: slog.New(slog.NewTextHandler(w.t.Output(), nil)).With("node", name)}
	c.Link = func(other string) context.Context { return w.link(name, other) }
	if change != nil {
		change(&c)
	}
	h := w.network.Host(c.Self.Address)
	c.Listener, _ = h.Listen("tcp", h.Name)
	w.isolate(false, h.Name)
	if c.Open == nil {
		c.Open = func(ctx context.Context, to string) (net.Conn, error) { return w.open(ctx, h, to) }
	}
	l, err := New(c)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { l.Close() })
	return l
}

// link implements Config.Link. A link lasts while the nodes hear each other.
func (w *world) link(name, other string) context.Context {
	if !w.hears(name, other) {
		return nil
	}
	link, lose := context.WithCancel(w.t.Context())
	go func() {
		defer lose()
		for link.Err() == nil && w.hears(name, other) {
			env.Wait(link, 50*time.Millisecond)
		}
	}()
	return link
}

// hears reports whether another node runs on the same side of the partition.
func (w *world) hears(name, other string) bool {
	return w.network.Listens(other) && !w.parted(name, other)
}

func (w *world) parted(a, b string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.cut[a] != w.cut[b]
}

func (w *world) open(ctx context.Context, from *simnet.Host, to string) (net.Conn, error) {
	parted := w.parted(from.Name, to)
	c, err := from.Dial(ctx, "tcp", to)
	if parted { // as in TCP, the connection is established some time after the end of the partition
		select {
		case <-time.After(time.Duration(to[0]-'a') * 100 * time.Millisecond):
		case <-ctx.Done():
		}
	}
	return c, err
}

// isolate starts or ends a partition between the named nodes and all others.
func (w *world) isolate(cut bool, names ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, n := range names {
		w.cut[n] = cut
	}
	for a := range w.cut {
		for b := range w.cut {
			if w.cut[a] == w.cut[b] {
				w.network.Delay(a, b, 0)
			} else {
				w.network.Cut(a, b)
				w.network.Reset(a, b)
			}
		}
	}
}

// await waits until a condition of a list holds.
func await(t *testing.T, l *List, description string, holds func() bool) {
	t.Helper()
	limit := time.After(10 * time.Minute) // virtual time would go on for ever
	for {
		changed := l.Changed()
		if holds() {
			return
		}
		select {
		case <-changed:
		case <-limit:
			t.Fatalf("%s still waits for %s; it has %+v", l.config.Self.Name, description, l.Nodes())
		}
	}
}

// awaitNames waits until the lists have exactly the given nodes. Each node's name is one letter.
func awaitNames(t *testing.T, want string, lists ...*List) {
	t.Helper()
	for _, l := range lists {
		await(t, l, want, func() bool { return names(l) == want })
	}
}

func names(l *List) (all string) {
	for _, n := range l.Nodes() {
		all += n.Name
	}
	return all
}

// loads returns the known loads by name of the node.
func loads(l *List) map[string]Load {
	all := map[string]Load{}
	for _, n := range l.Nodes() {
		if n.Load != (Load{}) {
			all[n.Name] = n.Load
		}
	}
	return all
}

func find(l *List, name string) Node {
	for _, n := range l.Nodes() {
		if n.Name == name {
			return n
		}
	}
	return Node{}
}
