package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/wire"
	"github.com/flyball-stream/flyball/cluster/timeouts"
)

// Config configures a Network.
type Config struct {
	// Name is the name of this node. Peers has the addresses of other nodes by name, as "host:port". If their names are
	// unknown, use [Network.Meet]. Of two nodes, the one whose name sorts first dials the other.
	Name  string
	Peers map[string]string
	// Address is the address at which this node listens.
	Address string
	// Cluster must be the same on all nodes. Build identifies the program and appears in the State of other nodes.
	Cluster, Build string
	// AwaitsCall says that the node has no address of its cluster. Until it has an identity, it takes that of any
	// node that calls it; see [Network.SetIdentity].
	AwaitsCall bool
	// TLS has the certificates with which nodes identify each other. If it is nil, they use plain text. That is allowed
	// only at an Address of the loopback interface, or if Insecure is set.
	TLS      *Files
	Insecure bool
	// Timeouts must be the same on all nodes. The zero value stands for [timeouts.Default].
	Timeouts timeouts.Table
	// Refused is called with each refused connection and the reason. Any goroutine may call it. It may be nil.
	Refused func(from net.Addr, why error)
	// Foreign is called with the identity of another cluster when one of its nodes is met. It must not wait, and may be
	// nil.
	Foreign func(identity string)
	// Log gets warnings about certificates that expire and links that are interrupted. It may be nil.
	Log *slog.Logger
	// Dial, Listen and ListenPacket replace the functions of package net.
	Dial         func(ctx context.Context, network, address string) (net.Conn, error)
	Listen       func(network, address string) (net.Listener, error)
	ListenPacket func(network, address string) (net.PacketConn, error)
}

// A Network connects this node with others over TCP. It implements [wire.Network]. Any goroutine may call its methods.
type Network struct {
	config   Config
	started  int64 // nanoseconds since 1970; tells processes with the same name apart
	listener net.Listener
	others   *connListener            // connections that are not from nodes
	services map[string]*connListener // by name
	receiver wire.Receiver
	pending  pendingConns
	identity identity
	pairs    atomic.Uint64 // the latest number of a pair of connections that this node has dialed
	ctx      context.Context
	end      context.CancelCauseFunc
	running  sync.WaitGroup

	mu      sync.Mutex
	peers   map[string]*peer
	unknown map[string]time.Time // first connection of nodes that are not peers, by name
}

// New listens at the node's address. The caller closes the network.
func New(c Config) (*Network, error) {
	if c.Dial == nil {
		c.Dial = (&net.Dialer{}).DialContext
	}
	if c.Listen == nil {
		c.Listen = net.Listen
	}
	if c.ListenPacket == nil {
		c.ListenPacket = net.ListenPacket
	}
	if c.Refused == nil {
		c.Refused = func(net.Addr, error) {}
	}
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	c.Timeouts = cmp.Or(c.Timeouts, timeouts.Default())
	if err := c.validate(); err != nil {
		return nil, fmt.Errorf("connect nodes: %w", err)
	}

	l, err := c.Listen("tcp", c.Address)
	if err != nil {
		return nil, fmt.Errorf("connect nodes: %w", err)
	}
	if c.TLS == nil && c.isExposed(l.Addr()) {
		return nil, errors.Join(fmt.Errorf("connect nodes: anyone who reaches %s could read and change data: "+
			"set certificates (-cert), listen at 127.0.0.1, or allow it (-insecure)", l.Addr()), l.Close())
	}

	n := &Network{
		config: c, started: time.Now().UnixNano(), listener: l, others: newConnListener(l.Addr()),
		services: map[string]*connListener{}, peers: map[string]*peer{}, unknown: map[string]time.Time{},
	}
	n.ctx, n.end = context.WithCancelCause(context.Background())
	for name, address := range c.Peers {
		n.peers[name] = newPeer(n, name, address)
	}
	return n, nil
}

// validate checks the name and the certificates.
func (c *Config) validate() error {
	if _, ok := c.Peers[c.Name]; ok || c.Name == "" {
		return fmt.Errorf("invalid name %q: choose one that no other node has", c.Name)
	}
	if c.TLS == nil {
		return nil
	}
	t, err := c.TLS.Read()
	if err != nil {
		return err
	}
	if len(t.Certificates) == 0 {
		return errors.New("each node needs a certificate and its key")
	}
	return nil
}

// isExposed reports whether other machines can reach an address although Insecure is not set.
func (c *Config) isExposed(a net.Addr) bool {
	t, ok := a.(*net.TCPAddr)
	return !c.Insecure && !(ok && t.IP.IsLoopback())
}

// ListenPacket listens for datagrams at the port of the node's address. The network does not encrypt them. The argument
// says whether the caller does. The caller closes the connection.
func (n *Network) ListenPacket(encrypted bool) (net.PacketConn, error) {
	if !encrypted && n.config.isExposed(n.Addr()) {
		return nil, fmt.Errorf("listen for datagrams: anyone who reaches %s could send some: encrypt them "+
			"(-gossip-keys), listen at 127.0.0.1, or allow it (-insecure)", n.Addr())
	}
	if t, ok := n.Addr().(*net.TCPAddr); !encrypted && !(ok && t.IP.IsLoopback()) {
		n.config.Log.Warn("anyone who reaches this node can send it datagrams that say which nodes there are; encrypt "+
			"them (-gossip-keys)", "address", n.Addr())
	}
	c, err := n.config.ListenPacket("udp", n.Addr().String())
	if err != nil {
		return nil, fmt.Errorf("listen for datagrams: %w", err)
	}
	return c, nil
}

// Name implements [wire.Network].
func (n *Network) Name() string { return n.config.Name }

// Peer implements [wire.Network].
func (n *Network) Peer(name string) wire.Peer {
	if p := n.peer(name); p != nil {
		return p
	}
	return nil // and not a nil *peer in an interface
}

func (n *Network) peer(name string) *peer {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.peers[name]
}

// ErrSelf reports that the node at an address is this one, or has its name. It wraps [ErrName]. Other errors that wrap
// ErrName may pass, for example when the other node has joined the cluster.
var ErrSelf = refuse(ErrName, "it has the name of this one")

// Ask returns the name of the node at an address. The error wraps [ErrTaken] if that node is connected with another
// process that has the name of this one, and [ErrClone] for one that has its ID.
func (n *Network) Ask(ctx context.Context, address string) (name string, err error) {
	c, err := newPeer(n, "", address).open(ctx, n.hello("", 0, false))
	if err != nil {
		return "", fmt.Errorf("meet the node at %s: %w", address, err)
	}
	c.close()
	if c.hello.From == n.config.Name {
		return "", fmt.Errorf("meet the node at %s: %w, %s", address, ErrSelf, c.hello.From)
	}
	return c.hello.From, nil
}

// Meet asks the node at an address for its name and makes it a peer. If it is a peer already, Meet changes its
// address. The other node must meet this one, too. Call Meet only after [Network.Serve].
func (n *Network) Meet(ctx context.Context, address string) (name string, err error) {
	if name, err = n.Ask(ctx, address); err != nil {
		return "", err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if p := n.peers[name]; p != nil {
		p.setAddress(address)
		return name, nil
	}
	p := newPeer(n, name, address)
	n.peers[name] = p
	n.start(p)
	delete(n.unknown, name)
	return name, nil
}

// start starts to dial a peer, unless the peer dials this node.
func (n *Network) start(p *peer) {
	p.ctx, p.end = context.WithCancel(n.ctx)
	if p.isDialed() {
		n.running.Go(func() { p.dial(p.ctx) })
	}
}

// Forget removes a node from the peers, and this node no longer dials it. Forget does nothing if the node is connected.
// [Network.Meet] makes it a peer again.
func (n *Network) Forget(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := n.peers[name]
	if p == nil || p.end == nil || p.session.Load() != nil {
		return
	}
	p.end()
	p.closeFirst()
	delete(n.peers, name)
}

// Serve implements [wire.Network]. It returns at once.
func (n *Network) Serve(r wire.Receiver) {
	n.receiver = r
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range n.peers {
		n.start(p)
	}
	n.running.Go(n.accept)
	if n.config.TLS != nil {
		n.running.Go(n.watchCertificate)
	}
}

// Addr returns the address at which the node listens.
func (n *Network) Addr() net.Addr { return n.listener.Addr() }

// Others returns a listener for the connections that do not come from nodes. It is for an HTTP server. TLS
// connections have the type [tls.Conn], and the certificate of a client, if it has one, has been verified. A
// connection that the server does not accept within 5 s is closed.
func (n *Network) Others() net.Listener { return n.others }

// Listen returns a listener for the connections that other nodes open for a service, such as consensus. Call it once
// for each service, before [Network.Serve].
func (n *Network) Listen(service string) net.Listener {
	l := newConnListener(n.Addr())
	n.services[service] = l
	return l
}

// Open opens a connection for a service to the node at an address, whatever its name. The two nodes verify each other
// as for a link. The caller closes the connection.
func (n *Network) Open(ctx context.Context, service, address string) (net.Conn, error) {
	return n.OpenNamed(ctx, service, "", address)
}

// OpenNamed is Open, but fails if the node at the address has another name. An empty name stands for any.
func (n *Network) OpenNamed(ctx context.Context, service, name, address string) (net.Conn, error) {
	h := n.hello("", 0, false)
	h.Service = service
	c, err := newPeer(n, name, address).open(ctx, h)
	if err != nil {
		return nil, fmt.Errorf("reach %s at %s: %w", service, address, err)
	}
	return c.unwrap(), nil
}

// Peers returns the states of the links to all peers, sorted by name.
func (n *Network) Peers() []State {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := slices.Grow([]State(nil), len(n.peers))
	for _, p := range n.peers {
		all = append(all, p.state())
	}
	slices.SortFunc(all, func(a, b State) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// State returns the state of the link to one peer, and reports whether there is such a peer.
func (n *Network) State(name string) (State, bool) {
	if p := n.peer(name); p != nil {
		return p.state(), true
	}
	return State{}, false
}

// Session returns a context that ends when a node is lost, with the reason as its cause. It returns nil if the node is
// not connected.
func (n *Network) Session(name string) context.Context {
	if p := n.peer(name); p != nil {
		if s := p.session.Load(); s != nil {
			return s.ctx
		}
	}
	return nil
}

// Lose ends the link to a node of which the caller knows that it is lost. It does nothing if the node is not
// connected. The link begins again when the node answers.
func (n *Network) Lose(name string, why error) {
	if p := n.peer(name); p != nil {
		if s := p.session.Load(); s != nil {
			s.end(why)
		}
	}
}

// Close closes all connections. It returns after the receiver has lost all peers.
func (n *Network) Close() error {
	n.end(ErrClosed)
	err := errors.Join(n.listener.Close(), n.others.Close())
	n.running.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range n.peers {
		p.closeFirst()
	}
	return err
}
