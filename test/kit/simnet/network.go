// Package simnet is a network in memory. Virtual time passes while a goroutine waits for it, which is not so with
// sockets.
//
//	var n simnet.Network
//	a, b := n.Host("a"), n.Host("b")
//	l, err := b.Listen("tcp", "b:80")
//	c, err := a.Dial(ctx, "tcp", "b:80")
//	n.Cut("a", "b") // what a sends to b waits
//	n.Heal()        // and arrives now
//
// Connections behave as those of TCP. They have a buffer, keep the order of bytes, and outlast a cut. A dial takes a
// round trip, and the end of a connection travels like its bytes.
package simnet

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"
)

// A Network connects hosts. The zero Network has no delays. Its fields must be set before it is used.
type Network struct {
	// Latency returns the time that a write or a datagram takes in addition to the delay of its way. Loses reports
	// whether a datagram is lost. Both may be nil. Their calls do not overlap, so they may share a random source.
	Latency func() time.Duration
	Loses   func() bool
	// Tap, if not nil, is called for each direction of a new connection. The function that it returns sees each write
	// on its way, and holds up that direction until it returns.
	Tap func(from, to *Host) func(written []byte)

	mu        sync.Mutex
	hosts     map[string]*Host
	listeners map[string]*listener // the latest at each address, also if it is closed
	sockets   map[string]*socket
	conns     map[*conn]bool // the ends that are open
	ways      map[way]time.Duration
	changed   chan struct{} // closed when bytes that wait may pass
	lastPort  uint16
}

// A way is one direction between two hosts.
type way struct{ from, to string }

// cut is the delay of a way on which nothing arrives.
const cut = -1

// change calls f with the network locked, and wakes the bytes that wait.
func (n *Network) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.hosts == nil {
		n.hosts, n.ways, n.conns = map[string]*Host{}, map[way]time.Duration{}, map[*conn]bool{}
		n.listeners, n.sockets = map[string]*listener{}, map[string]*socket{}
	} else {
		close(n.changed)
	}
	n.changed = make(chan struct{})
	f()
}

// Delay sets how long bytes take from one host to another. It ends a cut of that way.
func (n *Network) Delay(from, to string, d time.Duration) {
	n.change(func() { n.ways[way{from, to}] = d })
}

// Cut makes everything wait that one host sends to another. The other direction stays as it is.
func (n *Network) Cut(from, to string) { n.Delay(from, to, cut) }

// Heal ends all cuts and delays.
func (n *Network) Heal() { n.change(func() { clear(n.ways) }) }

// Reset breaks the connections between two hosts at once, even across a cut.
func (n *Network) Reset(a, b string) {
	for _, c := range n.ends() {
		if w := (way{c.out.from.Name, c.out.to.Name}); w == (way{a, b}) || w == (way{b, a}) {
			c.abort(syscall.ECONNRESET)
		}
	}
}

func (n *Network) ends() []*conn {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Collect(maps.Keys(n.conns))
}

// Close heals the network, and tells all who wait for silent hosts that these have stopped.
func (n *Network) Close() {
	n.change(func() {
		clear(n.ways)
		clear(n.hosts)
	})
}

// send returns when something that is sent now arrives, and whether that is at once.
func (n *Network) send(from, to *Host) (due time.Time, atOnce bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	d := max(n.ways[way{from.Name, to.Name}], 0)
	if n.Latency != nil {
		d += n.Latency()
	}
	return time.Now().Add(d), d == 0 && !n.holds(from, to) && !from.silent
}

// holds reports whether bytes wait on their way: it is cut, or one of its ends is silent and has no successor.
func (n *Network) holds(from, to *Host) bool {
	return n.ways[way{from.Name, to.Name}] == cut ||
		from.silent && n.hosts[from.Name] == from || to.silent && n.hosts[to.Name] == to
}

// travel waits until something that is due at a time has passed its way, or ctx ends. It reports whether that arrives.
func (n *Network) travel(ctx context.Context, from, to *Host, due time.Time) bool {
	if d := time.Until(due); d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	for ctx.Err() == nil {
		n.mu.Lock()
		waits, lost, changed := n.holds(from, to), from.silent, n.changed
		n.mu.Unlock()
		if !waits {
			return !lost
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return false
}

// A Host is one life of a process on a machine.
type Host struct {
	// Name is that of the machine. If it is an IP address, so is the local address of the connections that it dials.
	Name string

	n      *Network
	life   context.Context
	end    context.CancelFunc
	silent bool // it has stopped, and the other hosts notice nothing

	traffic traffic
}

// Host starts a host. It is the successor of an earlier one with the same name.
func (n *Network) Host(name string) *Host {
	h := &Host{Name: name, n: n}
	h.life, h.end = context.WithCancel(context.Background())
	n.change(func() { n.hosts[name] = h })
	return h
}

// Stop closes the listeners, sockets and connections of a host, as the death of a process does. With silent it is like
// a loss of power: what the host has sent is lost, and the others notice nothing until it has a successor.
func (h *Host) Stop(silent bool) {
	h.n.change(func() {
		h.silent = silent
		h.end()
	})
	for _, c := range h.n.ends() {
		if c.out.from == h {
			_ = c.Close()
		}
	}
}

// Stopped reports whether Stop has been called.
func (h *Host) Stopped() bool { return h.life.Err() != nil }

// addr returns a TCP address for an IP address with a port, of which 0 selects an unused one. Any other text is an
// address by itself. The network is locked.
func (n *Network) addr(address string) net.Addr {
	a, err := netip.ParseAddrPort(address)
	if err != nil {
		return &net.UnixAddr{Name: address, Net: "memory"}
	}
	if a.Port() == 0 {
		n.lastPort++
		a = netip.AddrPortFrom(a.Addr(), n.lastPort)
	}
	return net.TCPAddrFromAddrPort(a)
}

// A port is what listeners and sockets have in common.
type port struct {
	host  *Host
	addr  net.Addr
	open  context.Context
	close context.CancelFunc
}

func (h *Host) newPort(addr net.Addr) port {
	open, cancel := context.WithCancel(h.life)
	return port{h, addr, open, cancel}
}

type listener struct {
	port
	conns chan net.Conn
}

// Listen is [net.Listen] on the host. The address may be any text. The listener replaces an earlier one there.
func (h *Host) Listen(_, address string) (net.Listener, error) {
	h.n.mu.Lock()
	defer h.n.mu.Unlock()
	l := &listener{h.newPort(h.n.addr(address)), make(chan net.Conn)}
	h.n.listeners[l.addr.String()] = l
	return l, nil
}

// Listens reports whether an address has an open listener.
func (n *Network) Listens(address string) bool {
	l := n.listener(address)
	return l != nil && l.open.Err() == nil
}

func (n *Network) listener(address string) *listener {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.listeners[address]
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.close()
	return nil
}

func (l *listener) Addr() net.Addr { return l.addr }

// Dial is [net.Dialer.DialContext] on the host.
func (h *Host) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(h.life, cancel)()
	pass := func(from, to *Host) bool {
		due, _ := h.n.send(from, to)
		return h.n.travel(call, from, to, due)
	}

	if l := h.n.listener(address); l != nil && pass(h, l.host) && pass(l.host, h) {
		l = h.n.listener(address) // another one may have come meanwhile
		if here, there := h.connect(l); here != nil {
			select {
			case l.conns <- there:
				return here, nil
			case <-l.open.Done():
			case <-call.Done():
			}
			here.abort(net.ErrClosed)
			there.abort(net.ErrClosed)
		}
	}
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case h.Stopped():
		return nil, net.ErrClosed
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
}

// connect returns the ends of a new connection, or nil if the host has stopped or the listener is closed.
func (h *Host) connect(l *listener) (here, there *conn) {
	up, down := newStream(h, l.host), newStream(l.host, h)
	up.back, down.back = down, up
	h.n.mu.Lock()
	defer h.n.mu.Unlock()
	if h.Stopped() || l.open.Err() != nil {
		return nil, nil
	}
	local := h.n.addr(net.JoinHostPort(h.Name, "0"))
	here, there = &conn{down, up, local, l.addr}, &conn{up, down, l.addr, local}
	h.n.conns[here], h.n.conns[there] = true, true
	return here, there
}

// A socket has the methods of a [net.PacketConn] other than those for deadlines.
type socket struct {
	net.PacketConn // nil
	port
	packets chan packet
}

type packet struct {
	from  net.Addr
	bytes []byte
}

// ListenPacket is [net.ListenPacket] on the host, for an IP address with a port. Sockets have no deadlines.
func (h *Host) ListenPacket(_, address string) (net.PacketConn, error) {
	a, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	s := &socket{port: h.newPort(net.UDPAddrFromAddrPort(a)), packets: make(chan packet, 1000)}
	h.n.mu.Lock()
	defer h.n.mu.Unlock()
	h.n.sockets[address] = s
	return s, nil
}

func (s *socket) ReadFrom(b []byte) (int, net.Addr, error) {
	select {
	case p := <-s.packets:
		return copy(b, p.bytes), p.from, nil
	case <-s.open.Done():
		return 0, nil, net.ErrClosed
	}
}

func (s *socket) WriteTo(b []byte, address net.Addr) (int, error) {
	n := s.host.n
	n.mu.Lock()
	to, lost := n.sockets[address.String()], n.Loses != nil && n.Loses()
	n.mu.Unlock()
	if to == nil || lost || s.open.Err() != nil {
		return len(b), nil
	}
	countMessage(s.host, to.host, b)
	p := packet{s.addr, slices.Clone(b)}
	due, atOnce := n.send(s.host, to.host)
	deliver := func() {
		if atOnce || n.travel(to.open, s.host, to.host, due) {
			select {
			case to.packets <- p:
			default: // the buffer is full
			}
		}
	}
	if atOnce {
		deliver()
	} else {
		go deliver()
	}
	return len(b), nil
}

func (s *socket) Close() error {
	s.close()
	return nil
}

func (s *socket) LocalAddr() net.Addr { return s.addr }
