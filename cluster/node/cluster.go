package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/member"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/link"
	"github.com/flyball-stream/flyball/dataflow/remote"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// ClusterConfig configures how a node finds the others of its cluster, and its services for them. The command line has
// a flag for each field.
type ClusterConfig struct {
	// Peers lists all other nodes, for a cluster whose nodes never change. All of them have a vote. Without Peers, Join
	// and Server the node is the only one of its cluster.
	Peers []string `help:"addresses of all other nodes, if these never change"`
	// Join lists some nodes of a cluster whose nodes come and go. This node may be among them.
	Join []string `help:"addresses of nodes of a cluster that others may join later"`
	// Server and Expect are for nodes with Join.
	Server bool `help:"have a vote in that cluster, if it needs more"`
	Expect int  `flag:"bootstrap-expect" help:"servers that begin a new cluster together"`
	// Address is where the others reach this node.
	Address string `flag:"advertise" help:"address where others reach this node; default that of -listen"`
	Zone    string `help:"what fails together with this node, such as a rack"`
	PinJobs bool   `flag:"pin-jobs" help:"do not move the jobs that this node leads to even out nodes and zones"`
	// Copies is the number of replicas that the state of this node has on others, and CopiesDir holds one more.
	Copies    int    `default:"1" want:"0 or more" help:"how many other nodes keep the state of this one"`
	CopiesDir string `help:"directory that all nodes share, for another replica of the state"`
	Network   string `help:"lan or wan to wait 20 or 40 s for a silent node instead of 10 s"`
	UDP       bool   `flag:"udp" help:"tell other nodes who is there by UDP, at the same port"`
	Keys      string `flag:"gossip-keys" help:"file of keys that encrypt this, one a line"`
}

// withDefaults returns the settings of the node with a name. A fixed list of nodes becomes a cluster of servers that
// begin together. Each node may reach another one at a different address, so such nodes are known by their names.
func (c ClusterConfig) withDefaults(name string) ClusterConfig {
	if len(c.Join) > 0 || c.Server {
		return c
	}
	c.Join, c.Server, c.Expect = c.Peers, true, 1+len(c.Peers)
	c.Copies = min(c.Copies, len(c.Peers))
	c.Address = cmp.Or(c.Address, addressOfName(name))
	return c
}

// addressOfName returns the address under which the cluster knows a node that it only knows by name.
func addressOfName(name string) string { return url.PathEscape(name) }

// joinCluster opens the node's part in the cluster: Raft, membership and replicas.
func (n *Node) joinCluster() (err error) {
	n.Cluster.Address = cmp.Or(n.Cluster.Address, n.Addr().String())
	n.control, err = control.New(control.Config{
		Name: n.Link.Name, Address: n.Cluster.Address, Dir: filepath.Join(n.Dir, "control"),
		Expect: n.Cluster.Expect, Server: n.Cluster.Server, Timeouts: n.timeouts,
		Alone:  n.Cluster.Expect == 1 && len(n.otherAddresses()) == 0,
		Joined: n.network.SetIdentity, Failed: n.disk.fail, Watch: n.disk.writes.watch,
		Witness:  n.Simulation.witness(),
		Listener: n.network.Listen("control"), Open: n.dialer("control"), Log: n.Log,
	})
	if err != nil {
		return err
	}
	n.network.SetNodeID(n.control.Self().ID)
	if n.stores, err = newStores(n); err != nil {
		return errors.Join(err, n.control.Close())
	}
	if err := n.startMembership(); err != nil {
		return errors.Join(err, n.stores.Close(), n.control.Close())
	}
	return nil
}

// startMembership begins to exchange with other nodes which nodes there are.
func (n *Node) startMembership() (err error) {
	cfg := member.Config{
		Self: n.describeMember(), Join: n.Cluster.Join, Dir: n.Dir, Label: n.Link.Cluster,
		Listener: n.network.Listen("member"), Open: n.dialer("member"), Link: n.network.Session, Log: n.Log,
		Timeouts: n.timeouts, Keys: n.Cluster.Keys, Cluster: n.network.Identity,
	}
	if n.Cluster.UDP {
		if cfg.Packets, err = n.network.ListenPacket(cfg.Keys != ""); err != nil {
			return fmt.Errorf("use UDP (-udp) with keys (-gossip-keys): %w", err)
		}
	}
	n.members, err = member.New(cfg)
	return err
}

// dialer returns a function that connects this node with a service of another one, given the address under which the
// cluster knows that node.
func (n *Node) dialer(service string) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) {
		return n.network.Open(ctx, service, n.reachableAddress(address))
	}
}

// reachableAddress returns where this node reaches another one, given the address under which the cluster knows it.
func (n *Node) reachableAddress(address string) string {
	name, _ := url.PathUnescape(address) // no peer has the name ""
	if p, ok := n.network.State(name); ok && addressOfName(name) == address {
		return p.Address
	}
	return address
}

// describeMember returns the description of this node for the others.
func (n *Node) describeMember() member.Node {
	me := n.control.Self()
	return member.Node{
		ID: me.ID, Name: me.Name, Address: me.Address, Zone: n.Cluster.Zone, Build: n.build, Cluster: me.Cluster,
		Server: me.Server, Expect: me.Expect, Started: n.started.UnixNano(), Full: n.follow.disk.Full,
		Unreachable: strings.Join(n.unreachablePeers(), "\n"), Draining: n.draining.Load(), Format: control.MaxFormat,
		Logs:    true,
		Stalled: n.disk.writes.stall() != nil, Deaths: n.inquest.hasNews,
	}
}

// Times between attempts to meet a node that does not answer.
const (
	meetPause    = 200 * time.Millisecond
	maxMeetPause = 5 * time.Second
)

// meetNodes connects this node with the nodes in Peers or Join, as soon as each answers. The cluster may know such a
// node only by name, and this node then learns here where it is.
func (n *Node) meetNodes() {
	for _, address := range n.Cluster.Join {
		n.running.Go(func() {
			backoff := remote.Backoff{First: meetPause, Max: maxMeetPause}
			for ended := n.ctx.Err(); ended == nil; ended = backoff.Pause(n.ctx) {
				if _, err := n.network.Meet(n.ctx, address); err == nil || errors.Is(err, link.ErrSelf) {
					return // this node may be in the list
				}
			}
		})
	}
}

// meet begins to meet the node at an address. After a failure the next round tries again. Each new link begins a round,
// so an attempt that is under way gets a second: otherwise nodes that start together would flood each other.
func (n *Node) meet(address string) {
	now := n.clock.Mono()
	if began, ok := n.meeting.Load(address); ok && time.Duration(now-began.(int64)) < time.Second {
		return
	}
	n.meeting.Store(address, now)
	n.running.Go(func() {
		_, _ = n.network.Meet(n.ctx, address)
		n.meeting.CompareAndDelete(address, now)
	})
}

// meetMembers connects this node with members that have come, or have come back at another address. It tells control
// which nodes are there.
func (n *Node) meetMembers() {
	nodes := n.members.Nodes()
	for _, m := range nodes {
		p, _ := n.network.State(m.Name)
		if address := n.reachableAddress(m.Address); m.Name != n.Link.Name && p.Address != address {
			n.meet(address)
		}
		if n.hasEnded(m.Name) {
			n.control.ReportLost(m.Name)
		}
	}
	if len(nodes) > 1 || n.isAlone() {
		n.control.SetNodes(controlNodes(nodes))
	}
}

// controlNodes returns the description of nodes for package control.
func controlNodes(nodes []member.Node) (all []control.Node) {
	// An earlier release would not be ready with fewer voters than it wants, and would hold up an update.
	hasEarlier := slices.ContainsFunc(nodes, func(m member.Node) bool { return m.Format < control.TrialFormat })
	for _, m := range nodes {
		if hasEarlier {
			m.Zone = ""
		}
		all = append(all, control.Node{
			ID: m.ID, Name: m.Name, Address: m.Address, Server: m.Server, Cluster: m.Cluster, Expect: m.Expect,
			Zone: m.Zone, Draining: m.Draining,
		})
	}
	return all
}

// isAlone reports whether there can be no other nodes, or none has answered for some time. Only then may a node with an
// empty disk begin a cluster alone.
func (n *Node) isAlone() bool {
	return len(n.otherAddresses()) == 0 || n.clock.Wall().Sub(n.started) > n.timeouts.Tolerance/2
}

// otherAddresses returns the addresses in Peers or Join, without that of this node.
func (n *Node) otherAddresses() []string {
	return place.Without(n.Cluster.Join, []string{n.Cluster.Address, n.Link.Address})
}

// patiently returns the context for a proposal or another wait for the cluster. It outlasts a pause of any node, and
// the election of a leader.
func (n *Node) patiently(ctx context.Context) (context.Context, context.CancelFunc) {
	return env.WithTimeout(ctx, n.timeouts.Patience)
}

// propose sends a command to the Raft leader, and waits until this node has applied it. A node that closes still waits.
func (n *Node) propose(c *controlv1.Command) error {
	ctx, cancel := n.patiently(context.WithoutCancel(n.ctx))
	defer cancel()
	return n.control.Apply(ctx, c)
}

// leaveCluster tells the others that this node leaves, and closes its part in the cluster.
func (n *Node) leaveCluster() error {
	n.stores.StopIdle("") // before the others see that this node leaves
	if n.Err() != nil {   // it has no connections any more
		return errors.Join(n.members.Close(), n.stores.Close(), n.control.Close())
	}
	ctx, cancel := context.WithTimeout(context.Background(), n.timeouts.Answer)
	defer cancel()
	if err := n.control.TransferLeadership(); err != nil { // the others elect a leader when this one has gone
		n.Log.Debug("this node leads to its end", "err", err)
	}
	if err := n.members.Leave(ctx); err != nil { // the others notice by themselves
		n.Log.Debug("the other nodes have not heard that this one leaves", "err", err)
	}
	return errors.Join(n.stores.Close(), n.control.Close())
}
