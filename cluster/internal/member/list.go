package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/flyball-stream/flyball/cluster/timeouts"
)

// Config configures a List.
type Config struct {
	// Self describes this node. Name and Address are required.
	Self Node
	// Join has addresses of other nodes. It may contain the address of this node.
	Join []string
	// Dir is a directory for a file with the known nodes, which helps to find them after a restart. Without it, they
	// are not stored.
	Dir string
	// Label names the cluster. Nodes with different labels ignore each other.
	Label string
	// Cluster returns the identity of the cluster that this node belongs to or is joining, "" if there is none yet.
	// Nodes with another one are never in the list. It must not wait, and may be nil.
	Cluster func() string
	// Timeouts must be the same on all nodes. The zero value stands for [timeouts.Default].
	Timeouts timeouts.Table
	// Keys is a file with the keys that encrypt gossip, or "" for plain text. Each line has a key of 16, 24 or 32 bytes
	// in base64. The first key encrypts messages, and all keys decrypt them. The list reads the file again every few
	// seconds.
	Keys string

	// Listener accepts the connections that other nodes open with their Open. The list closes it.
	Listener net.Listener
	// Open opens a connection to the Listener of the node at an address.
	Open func(ctx context.Context, address string) (net.Conn, error)
	// Packets sends and receives datagrams at the port of the node's address. If one of two nodes has none, their
	// datagrams go over connections. The list closes it.
	Packets net.PacketConn

	// Link returns a context that ends when this node loses its link to another one, or nil if there is no link. Gossip
	// takes a paused node for dead. If it has a link then, it stays in the list for as long as that lasts. Link must
	// not wait. It may be nil.
	Link func(name string) context.Context
	// Log may be nil.
	Log *slog.Logger
}

// A List has the nodes of a cluster as this node knows them. It is safe for concurrent use.
type List struct {
	config    Config
	view      *view
	transport *transport
	keys      keys
	members   *memberlist.Memberlist

	// changing has an element while this node changes its description or leaves. Both wait for timers, and the virtual
	// time of testing/synctest stands still while a goroutine waits for a sync.Mutex.
	changing  chan struct{}
	ctx       context.Context // ends when the list is closed
	end       context.CancelFunc
	reconnect sync.WaitGroup // for the goroutine of keepConnected
	saved     []byte         // content of the file in Dir

	joined     chan struct{} // closed after the first answer of a node, or if none has answered
	joinedOnce sync.Once

	problemsMu sync.Mutex
	problems   map[string]problem // why nodes cannot be joined, by address
}

// New creates a list and starts to look for other nodes. The caller must close the list or leave the cluster.
func New(c Config) (*List, error) {
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	c.Timeouts = cmp.Or(c.Timeouts, timeouts.Default())
	c.Self.Datagrams = c.Packets != nil
	if c.Cluster == nil {
		c.Cluster = func() string { return "" }
	}
	l := &List{config: c, view: newView(c.Self), problems: map[string]problem{}, joined: make(chan struct{})}
	l.transport, l.changing = newTransport(&l.config, l.view.isAlone), make(chan struct{}, 1)

	cfg, err := l.memberlistConfig()
	if err == nil {
		l.loadNodes()
		l.members, err = memberlist.Create(cfg)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("list the nodes of the cluster: %w", err), l.transport.Shutdown())
	}
	l.ctx, l.end = context.WithCancel(context.Background())
	l.reconnect.Go(l.keepConnected)
	return l, nil
}

// memberlistConfig checks the configuration and converts it for memberlist.
func (l *List) memberlistConfig() (*memberlist.Config, error) {
	cfg := timing(l.config.Timeouts)
	if l.config.Self.Name == "" || l.config.Self.Address == "" {
		return nil, errors.New("this node needs a name and an address")
	}
	if _, err := l.config.Self.encode(); err != nil {
		return nil, err
	}
	if l.config.Keys != "" {
		cfg.Keyring = &l.keys.ring
		if _, err := l.keys.read(l.config.Keys); err != nil {
			return nil, err
		}
	}
	if l.config.Link != nil {
		l.view.link = l.config.Link
	}

	cfg.Name, cfg.Label = l.config.Self.Name, l.config.Label
	cfg.Transport, cfg.Alive, cfg.Merge = l.transport, l.transport, l.transport
	cfg.Delegate, cfg.Events, cfg.Ping = l.view, l.view, l.view
	cfg.EnableCompression = false             // messages are small
	cfg.DeadNodeReclaimTime = time.Nanosecond // a node may return with another address at once
	cfg.Logger = slog.NewLogLogger(l.config.Log.Handler(), slog.LevelDebug)
	return cfg, nil
}

// timing returns memberlist's settings for a kind of network. Gossip finds a node dead well before its link does, so
// that the link alone sets the tolerance.
func timing(t timeouts.Table) *memberlist.Config {
	cfg := memberlist.DefaultLANConfig()
	cfg.ProbeInterval, cfg.ProbeTimeout = t.Probe, t.Probe/2
	cfg.SuspicionMult, cfg.SuspicionMaxTimeoutMult, cfg.AwarenessMaxMultiplier = 3, 3, 4
	cfg.GossipInterval, cfg.GossipToTheDeadTime = t.Probe/4, t.Tolerance
	cfg.PushPullInterval, cfg.TCPTimeout = 25*t.Probe, 10*t.Probe
	return cfg
}

// Nodes returns the nodes that are alive, including this one, sorted by name. For nodes that gossip reports dead, see
// [Config.Link].
func (l *List) Nodes() []Node { return l.view.nodes() }

// Changed returns a channel that is closed at the next change of Nodes.
func (l *List) Changed() <-chan struct{} {
	l.view.mu.Lock()
	defer l.view.mu.Unlock()
	return l.view.changed
}

// Joined returns a channel that is closed when another node has answered and Nodes has all nodes that it knows. It is
// also closed if no node has answered the first attempt.
func (l *List) Joined() <-chan struct{} { return l.joined }

// Unreachable returns the addresses of missing nodes that cannot be joined, with the reason for each.
func (l *List) Unreachable() map[string]string {
	l.problemsMu.Lock()
	defer l.problemsMu.Unlock()
	silent := map[string]string{}
	for _, a := range l.view.missing(l.config.Join) {
		if p := l.problems[a]; p.text != "" {
			silent[a] = p.text
		}
	}
	return silent
}

// Cause returns the error behind the reason that [List.Unreachable] has for an address: that of Config.Open, or
// [ErrForeign]. It returns nil for other reasons.
func (l *List) Cause(address string) error {
	l.problemsMu.Lock()
	defer l.problemsMu.Unlock()
	return l.problems[address].cause
}

// Forget stops the search for a node that is gone, unless its address is in Config.Join. It reports whether the list
// remembered such a node.
func (l *List) Forget(name string) bool { return l.view.forget(name) }

// beginChange waits until no other change of this node is in progress.
func (l *List) beginChange() (end func()) {
	l.changing <- struct{}{}
	return func() { <-l.changing }
}

// Update changes the description of this node. Its name, address, time of start and load stay.
func (l *List) Update(n Node) error {
	defer l.beginChange()()
	self := l.config.Self
	n.Name, n.Address, n.Started, n.Datagrams = self.Name, self.Address, self.Started, self.Datagrams
	if _, err := n.encode(); err != nil {
		return fmt.Errorf("update the list of nodes: %w", err)
	}

	l.view.change(func() {
		n.Load = l.view.self.Load
		l.view.self = n
	})
	_ = l.members.UpdateNode(time.Nanosecond) // do not wait until other nodes have the update
	return nil
}

// SetLoad sets the load of this node. Other nodes get it with the answers to their probes. Each node probes one other
// node at a time, so in a small cluster all know the load after about a second. [List.Changed] does not report it.
func (l *List) SetLoad(load Load) {
	l.view.mu.Lock()
	defer l.view.mu.Unlock()
	l.view.self.Load = load
}

// Leave tells the other nodes that this one leaves, and closes the list. It returns at most a second after ctx ends.
func (l *List) Leave(ctx context.Context) error {
	defer l.beginChange()()
	if l.ctx.Err() != nil {
		return nil // closed already
	}
	// The end of the transport ends the calls below if they are waiting.
	stopWatching := context.AfterFunc(ctx, l.transport.end)
	defer stopWatching()

	l.announceLeave()
	err := l.members.Leave(time.Second)
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	if err != nil {
		err = fmt.Errorf("leave the cluster: %w", err)
	}
	return errors.Join(err, l.close())
}

// announceLeave sends a message to all nodes, because memberlist does not let them tell a node that leaves from a dead
// one. A lost message does no harm: the other nodes then notice the end of the node's connections.
//
// The targets come from the view. Memberlist's own nodes cannot be used, because it rewrites them while they are read.
func (l *List) announceLeave() {
	b, _ := Node{Name: l.config.Self.Name, Started: l.config.Self.Started}.encode() // short enough
	for _, n := range l.view.nodes() {
		if n.Name != l.config.Self.Name {
			to := &memberlist.Node{Name: n.Name, Addr: syntheticIP(n.Address), Port: syntheticPort}
			_ = l.members.SendBestEffort(to, b)
		}
	}
}

// Close closes the list without telling the other nodes. They will find this node dead.
func (l *List) Close() error {
	defer l.beginChange()()
	return l.close()
}

func (l *List) close() error {
	l.end()
	err := l.members.Shutdown()
	l.reconnect.Wait()
	return err
}
