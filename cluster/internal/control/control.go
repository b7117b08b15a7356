package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/flyball-stream/flyball/cluster/timeouts"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// Config configures a Control.
type Config struct {
	Name    string // of the node
	Address string // where other nodes reach it
	Dir     string // no other package may use it, nor its name with a suffix
	// Expect is the number of servers that begin a new cluster together. All of them have the same. 1 begins a cluster
	// alone, and 0 only joins one.
	Expect int
	// Server says that the node may have a vote. Without one it only follows.
	Server bool
	// Alone says that the node has no address of another one. It then does not start with a damaged log, unless that
	// names other voters.
	Alone bool
	// Timeouts must be the same on all nodes. The zero value stands for [timeouts.Default].
	Timeouts timeouts.Table
	// Joined is called with the identity of the node's cluster, before the node calls another one in its name. It may
	// be nil.
	Joined func(cluster string)
	// Failed is called when the log can no longer be written, or with [ErrDamaged]. The node then takes no part in
	// Raft, and must be closed. Failed must not wait, and may be nil.
	Failed func(error)
	// Watch is called before each write to the log, and its result after it. Raft goes on sending heartbeats while a
	// write hangs, so the caller must close the node then. Watch may be nil.
	Watch func(what string) (done func())
	// Listener has the connections of other nodes, which have been authenticated.
	Listener net.Listener
	// Open opens a connection to the Listener of the node at an address.
	Open func(ctx context.Context, address string) (net.Conn, error)
	// Witness is for simulators, and may be nil.
	Witness Witness
	// Log may be nil.
	Log *slog.Logger

	diskFault func() error // tests let writes to the log fail with its result
}

// Control is a node's part in the Raft group of a cluster. Any goroutine may call its methods.
type Control struct {
	Config
	id        string // of the node's disk
	store     *store
	raft      *raft.Raft
	transport *raft.NetworkTransport
	streams   *streams
	answers   answers

	leads        chan bool             // raft reports whether this node leads
	observed     chan raft.Observation // raft reports another leader
	nodesChanged chan struct{}         // SetNodes has reported other nodes
	leaderLost   chan struct{}         // ReportLost has reported the leader
	ctx          context.Context       // ends when raft has been shut down or disconnected
	cancel       context.CancelFunc
	running      sync.WaitGroup
	// joining has an element while the node comes to belong to a cluster. That waits for the disk, and a wait for a
	// mutex would stop virtual time.
	joining chan struct{}

	// Only the goroutine of follow uses these.
	mayElectFast bool             // there has been a leader since the last fast election
	fastEnds     <-chan time.Time // when servers wait longer for a silent leader again

	mu        sync.Mutex
	state     *controlv1.State
	stuckErr  error         // why the state cannot follow the log
	changed   chan struct{} // closed when the state or the leader changes
	news      chan struct{} // the same, except for routine checkpoints; nil until News is called
	nodes     []Node        // others that are there, nil before the first SetNodes
	clones    []string      // names of further nodes that have the ID of one of these
	announced Node          // has the zone of this node, and whether it drains, as the others know it
	leader    string
	isLeader  bool
}

// New opens a node's part in Raft, as its directory has it. The caller closes the result, which closes the
// listener. A node that belongs to no cluster yet waits for [Control.SetNodes].
func New(config Config) (*Control, error) {
	c := &Control{
		Config: config, leads: make(chan bool, 16), observed: make(chan raft.Observation, 16),
		nodesChanged: make(chan struct{}, 1), leaderLost: make(chan struct{}, 1), changed: make(chan struct{}),
		joining: make(chan struct{}, 1),
	}
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	if c.Joined == nil {
		c.Joined = func(string) {}
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.Timeouts = cmp.Or(c.Timeouts, timeouts.Default())
	if err := c.openLog(); err != nil {
		return nil, errors.Join(fmt.Errorf("open the Raft log in %s: %w", c.Dir, err), c.Listener.Close())
	}
	c.id, c.state = c.store.value(nodeKey), &controlv1.State{Cluster: c.store.value(clusterKey)}
	if c.state.Cluster != "" {
		c.Joined(c.state.Cluster)
	}
	if err := c.startRaft(); err != nil {
		return nil, errors.Join(fmt.Errorf("open the Raft log in %s: %w", c.Dir, err), c.stop())
	}
	c.running.Go(c.streams.serve)
	c.running.Go(c.follow)
	c.running.Go(c.rejoin)
	return c, nil
}

func (c *Control) startRaft() (err error) {
	log := hclog.New(&hclog.LoggerOptions{ // this package logs everything that concerns users
		DisableTime: true, Output: slog.NewLogLogger(c.Log.Handler(), slog.LevelDebug).Writer(),
	})
	c.streams = newStreams(c)
	c.transport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:  c.streams,
		MaxPool: 2,
		Timeout: c.Timeouts.Answer,
		Logger:  log,
		// With two, a leader that steps down between them may wait for itself, and never shut down.
		MaxRPCsInFlight: 1,
	})
	c.answers.last = map[raft.ServerID]time.Time{}
	transport := inboxTransport{answeredTransport{ballotTransport{c.transport}, &c.answers}, make(chan raft.RPC)}
	c.raft, err = c.newRaft(c.raftConfig(log), &stateMachine{c}, c.store.snapshots, transport)
	if err != nil {
		return errors.Join(err, c.transport.Close())
	}
	c.store.isRunning.Store(true)
	c.raft.RegisterObserver(raft.NewObserver(c.observed, false, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	}))
	c.running.Go(func() { c.filterRequests(transport.inbox) })
	return nil
}

// Self returns the description of this node for other nodes. It changes when the node comes to belong to a cluster,
// and when it has rejoined one.
func (c *Control) Self() Node {
	return Node{
		ID: c.id, Name: c.Name, Address: c.Address, Server: c.Server && !c.rejoins(), Cluster: c.State().Cluster,
		Expect: c.Expect,
	}
}

// known returns the nodes that are there, this one first. It returns none before the first SetNodes.
func (c *Control) known() []Node {
	self := c.Self()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodes == nil {
		return nil
	}
	self.Draining, self.Zone = c.announced.Draining, c.announced.Zone
	return append([]Node{self}, c.nodes...)
}

// State returns the state as far as this node knows it. It must not be changed.
func (c *Control) State() *controlv1.State {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state
}

// Changed returns a channel that is closed when the state or the leader changes next.
func (c *Control) Changed() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.changed
}

// News is like Changed, but leaves out checkpoints that differ from the one before only in their number and stats.
// These are nearly all entries of the log, and no node has to act on them.
func (c *Control) News() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.news == nil {
		c.news = make(chan struct{})
	}
	return c.news
}

// Leader returns the node that leads the cluster, "" if none is known. This node is reported as the leader only when
// its state is up to date.
func (c *Control) Leader() (name string, self bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.leader, c.isLeader
}

// notify wakes all goroutines that wait for a change. The caller holds mu.
func (c *Control) notify() {
	if c.news != nil {
		close(c.news)
		c.news = nil
	}
	c.notifyRoutine()
}

// notifyRoutine is notify for a change that is no news.
func (c *Control) notifyRoutine() {
	close(c.changed)
	c.changed = make(chan struct{})
}

// Close ends this node's part in Raft. The others still expect it to come back.
func (c *Control) Close() error {
	c.store.beginClose()
	err := c.raft.Shutdown().Error()
	return errors.Join(err, c.stop())
}

// Disconnect ends all connections, and with them the heartbeats of a leader. Unlike Close, which must follow, it does
// not wait for the disk.
func (c *Control) Disconnect() { c.cancel() }

// await returns the error of a request to raft. Raft may queue a request while it shuts down and never answer it, so
// await also returns after the shutdown. Only a goroutine is left behind then.
func (c *Control) await(f raft.Future) error {
	answer := make(chan error, 1)
	go func() { answer <- f.Error() }()
	select {
	case err := <-answer:
		return err
	case <-c.ctx.Done():
		return raft.ErrRaftShutdown
	}
}

// stop ends everything but raft.
func (c *Control) stop() error {
	c.cancel()
	err := c.Listener.Close()
	c.running.Wait()
	return errors.Join(err, c.store.close())
}
