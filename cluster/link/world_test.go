package link

import (
	"context"
	"io"
	"net"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/actors/wire/wiretest"
	"github.com/flyball-stream/flyball/cluster/timeouts"
)

// times are the timeouts of all tests.
var times = timeouts.Default()

// A world connects nodes by pipes in memory, so that tests can run in virtual time.
type world struct {
	t        *testing.T
	networks map[string]*Network
	hosts    map[string]*wiretest.Host
	refused  chan error // by any host
	mu       sync.Mutex
	sites    map[string]*site
}

// A site is an address at which a node may listen. It implements net.Listener.
type site struct {
	world *world
	name  string
	conns chan net.Conn // nil while no node listens
	ended chan struct{} // closed when the node no longer listens
	dead  bool          // disconnected: all bytes are lost
	dials int
}

// newWorld starts nodes and waits until they have joined each other.
func newWorld(t *testing.T, names ...string) *world {
	w := emptyWorld(t, names...)
	for _, name := range names {
		w.start(name, nil)
	}
	for _, h := range w.hosts {
		for _, name := range names {
			if name != h.Network.Name() {
				h.Await(name, func(p wiretest.Peer) bool { return p.Joined == 1 })
			}
		}
	}
	return w
}

// emptyWorld returns a world with sites for nodes, which are not started yet.
func emptyWorld(t *testing.T, names ...string) *world {
	w := &world{t: t, networks: map[string]*Network{}, hosts: map[string]*wiretest.Host{},
		sites: map[string]*site{}, refused: make(chan error, 10_000)}
	for _, name := range names {
		w.sites[name] = &site{world: w, name: name}
	}
	return w
}

// start starts a node, as if in a new process.
func (w *world) start(name string, change func(*Config)) {
	cfg := Config{Name: name, Peers: map[string]string{}, Address: "host-" + name, Insecure: true}
	for other := range w.sites {
		if other != name {
			cfg.Peers[other] = "host-" + other
		}
	}
	cfg.Refused = func(_ net.Addr, why error) { w.refused <- why }
	cfg.Dial = func(ctx context.Context, _, address string) (net.Conn, error) { return w.dial(ctx, name, address) }
	cfg.Listen = func(string, string) (net.Listener, error) {
		w.change(name, func(p *site) { p.conns, p.ended = make(chan net.Conn), make(chan struct{}) })
		return w.sites[name], nil
	}
	if change != nil {
		change(&cfg)
	}
	n, err := New(cfg)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { n.Close() })
	w.networks[name], w.hosts[name] = n, wiretest.Serve(n)
}

// check checks that all nodes have received items as package wire promises.
func (w *world) check() {
	for _, h := range w.hosts {
		h.Check(w.t)
	}
}

// change changes a site with the lock held.
func (w *world) change(name string, f func(*site)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(w.sites[name])
}

func (w *world) dial(ctx context.Context, from, address string) (net.Conn, error) {
	address = strings.TrimPrefix(address, "host-")
	var conns chan net.Conn
	var ended chan struct{}
	dead := false
	w.change(address, func(p *site) {
		p.dials, conns, ended, dead = p.dials+1, p.conns, p.ended, p.dead || w.sites[from].dead
	})
	if dead {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if conns == nil {
		return nil, syscall.ECONNREFUSED
	}
	there, back := newPipe(), newPipe()
	sites := [2]*site{w.sites[from], w.sites[address]}
	select {
	case conns <- &end{in: there, out: back, sites: sites}:
		return &end{in: back, out: there, sites: sites}, nil
	case <-ended:
		return nil, syscall.ECONNREFUSED
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// An end is one end of a connection.
type end struct {
	net.Conn // nil: nothing else is called
	in, out  *pipe
	sites    [2]*site
}

// dead reports whether one of the two nodes is disconnected, so that no bytes arrive.
func (e *end) dead() bool {
	w := e.sites[0].world
	w.mu.Lock()
	defer w.mu.Unlock()
	return e.sites[0].dead || e.sites[1].dead
}

func (e *end) Read(b []byte) (int, error) { return e.in.read(b) }

func (e *end) Write(b []byte) (int, error) {
	if e.dead() {
		return len(b), nil
	}
	return e.out.write(b)
}

func (e *end) Close() error {
	e.in.close()
	if !e.dead() {
		e.out.close()
	}
	return nil
}

func (e *end) RemoteAddr() net.Addr { return e.sites[1].Addr() }

// A pipe carries bytes in one direction. Writers wait while it is full.
type pipe struct {
	mu      sync.Mutex
	changed sync.Cond
	bytes   []byte
	closed  bool
}

func newPipe() *pipe {
	p := &pipe{}
	p.changed.L = &p.mu
	return p
}

func (p *pipe) read(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.bytes) == 0 && !p.closed {
		p.changed.Wait()
	}
	if len(p.bytes) == 0 {
		return 0, io.EOF
	}
	n := copy(b, p.bytes)
	p.bytes = p.bytes[n:]
	p.changed.Broadcast()
	return n, nil
}

func (p *pipe) write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.bytes) > sendBuffer && !p.closed {
		p.changed.Wait()
	}
	if p.closed {
		return 0, net.ErrClosed
	}
	p.bytes = append(p.bytes, b...)
	p.changed.Broadcast()
	return len(b), nil
}

func (p *pipe) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	p.changed.Broadcast()
}

func (p *site) Accept() (net.Conn, error) {
	var conns chan net.Conn
	var ended chan struct{}
	p.world.change(p.name, func(p *site) { conns, ended = p.conns, p.ended })
	if conns == nil {
		return nil, net.ErrClosed
	}
	select {
	case c := <-conns:
		return c, nil
	case <-ended:
		return nil, net.ErrClosed
	}
}

func (p *site) Close() error {
	p.world.change(p.name, func(p *site) {
		if p.conns != nil {
			close(p.ended)
		}
		p.conns = nil
	})
	return nil
}

func (p *site) Addr() net.Addr { return &net.UnixAddr{Name: "host-" + p.name, Net: "tcp"} }
