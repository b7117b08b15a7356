package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// Servers wait for a silent leader for Timeouts.Election, because a busy machine may be silent for a while.

// fastSilence returns how long they wait after evidence that the leader is lost. A leader gives up when it has heard
// from too few others for as long, and it asks them several times within that.
func (c *Control) fastSilence() time.Duration { return c.Timeouts.Election / 4 }

// fastTime returns how long such evidence counts.
func (c *Control) fastTime() time.Duration { return 3 * c.Timeouts.Election }

// Raft looks in each snapshotPeriod whether the log has grown by snapshotEntries, and then takes a snapshot.
var (
	snapshotEntries = failpoint.NewThreshold("control.snapshot-entries", 1024)
	snapshotPeriod  = failpoint.NewThreshold("control.snapshot-period", 2*time.Minute)
)

// raftConfig returns the settings of raft. The cluster may have no leader when a node starts, so the node begins with
// short timeouts.
func (c *Control) raftConfig(log hclog.Logger) *raft.Config {
	s, silence := raft.DefaultConfig(), c.fastSilence()
	s.LocalID = raft.ServerID(c.id)
	s.HeartbeatTimeout, s.ElectionTimeout, s.LeaderLeaseTimeout = silence, silence, silence
	// Others hear of a commit after this time at the latest. An idle cluster pays for a shorter one.
	s.CommitTimeout = 50 * time.Millisecond
	s.ShutdownOnRemove = false // the node may come back
	s.SnapshotThreshold, s.SnapshotInterval = uint64(snapshotEntries.Get()), snapshotPeriod.Get()
	s.TrailingLogs = s.SnapshotThreshold
	s.NotifyCh = c.leads
	s.Logger = log
	return s
}

// setSilence sets how long a leader may be silent.
func (c *Control) setSilence(silence time.Duration) {
	s := c.raft.ReloadableConfig()
	s.HeartbeatTimeout, s.ElectionTimeout = silence, silence
	if err := c.raft.ReloadConfig(s); err != nil {
		c.Log.Error("could not change how long a leader may be silent", "err", err)
	}
}

// SetNodes says which other nodes are there. The caller calls it again whenever one comes, goes or changes. Before the
// first call, also one without nodes, the caller has asked all nodes that it knows: only then may this node begin a
// cluster.
func (c *Control) SetNodes(nodes []Node) {
	var self Node
	if i := slices.IndexFunc(nodes, func(n Node) bool { return n.ID == c.id && n.Name == c.Name }); i >= 0 {
		self = Node{Draining: nodes[i].Draining, Zone: nodes[i].Zone}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	others, clones := firstHolders(slices.DeleteFunc(slices.Clone(nodes), func(n Node) bool { return n.ID == c.id }),
		c.nodes)
	if len(clones) > 0 && !slices.Equal(clones, c.clones) {
		c.Log.Warn("nodes stay out of Raft while others have their identities; unless they have just been renamed, "+
			"start them with empty directories (-data)", "nodes", clones)
	}
	c.clones = clones
	if c.nodes == nil || !slices.Equal(c.nodes, others) || self != c.announced {
		c.nodes, c.announced = others, self
		env.Notify(c.nodesChanged)
	}
}

// ReportLost says that there is evidence that a node is lost. If it leads the cluster, another one is elected soon.
func (c *Control) ReportLost(name string) {
	if leader, self := c.Leader(); !self && (leader == name || leader == "") {
		env.Notify(c.leaderLost)
	}
}

// follow reacts to changes of the leader and of the nodes that are there, until the node closes.
func (c *Control) follow() {
	var retry <-chan time.Time
	c.fastEnds = time.After(c.fastTime())
	for logged := ""; ; {
		warning, err := c.update()
		retry = nil
		if err != nil {
			c.Log.Debug("could not update the part of this node in Raft; trying again", "err", err)
			retry = time.After(c.fastSilence())
		}
		if warning != logged && warning != "" {
			c.Log.Warn(warning)
		}
		logged = warning

		select {
		case <-c.ctx.Done():
			return
		case leads := <-c.leads:
			if !leads { // the others may not have noticed
				c.setLeader("", false)
				c.expectElection()
			}
		case <-c.observed:
		case <-c.nodesChanged:
		case <-retry:
		case <-c.leaderLost:
			c.expectElection()
		case <-c.silenceEnds():
			if time.Since(c.raft.LastContact()) >= c.Timeouts.Election {
				c.expectElection()
			}
		case <-c.fastEnds:
			leader, _ := c.Leader()
			c.mayElectFast = leader != ""
			c.setSilence(c.Timeouts.Election)
		}
	}
}

// expectElection makes servers elect another leader soon. It does so once for each leader: servers that are too busy
// for a fast election need a normal one.
func (c *Control) expectElection() {
	if c.mayElectFast {
		c.setSilence(c.fastSilence())
		c.mayElectFast, c.fastEnds = false, time.After(c.fastTime())
	}
}

// silenceEnds returns a channel that has a value when the leader may have been silent for too long. Raft itself checks
// this so rarely that it takes up to three times as long to notice.
func (c *Control) silenceEnds() <-chan time.Time {
	if !c.mayElectFast || c.raft.State() != raft.Follower {
		return nil
	}
	return time.After(c.Timeouts.Election - time.Since(c.raft.LastContact()))
}

// whileLeads returns a context for a request to the leader. It ends when this node no longer follows that one, so a
// lost leader is given up as soon as possible, and one that is only slow is not asked again and again.
func (c *Control) whileLeads(ctx context.Context, leader raft.ServerID) (context.Context, context.CancelFunc) {
	ctx, cancel := env.WithTimeout(ctx, c.Timeouts.Patience)
	go func() {
		defer cancel()
		for ctx.Err() == nil && c.ctx.Err() == nil {
			changed := c.Changed()
			if _, id := c.raft.LeaderWithID(); id != leader {
				return
			}
			select {
			case <-changed:
			case <-ctx.Done():
			case <-c.ctx.Done():
			}
		}
	}()
	return ctx, cancel
}

// TransferLeadership has another server lead the cluster if this one does, so that the others need not miss it first.
// It takes a second at most.
func (c *Control) TransferLeadership() error {
	if c.raft.State() != raft.Leader {
		return nil
	}
	if err := c.await(c.raft.LeadershipTransfer()); err != nil {
		return fmt.Errorf("have another server lead the cluster: %w", err)
	}
	return nil
}

// Ready returns nil if the cluster has a leader, and all servers vote that should.
func (c *Control) Ready() error {
	if err := c.CheckLeader(nil); err != nil {
		return err
	}
	f := c.raft.GetConfiguration()
	if err := f.Error(); err != nil {
		return err
	}
	known := c.known()
	if len(known) == 0 { // not even this one, which would count as lost
		return errors.New(noNodes)
	}
	if text := missingVotes(f.Configuration().Servers, known); text != "" {
		return errors.New(text)
	}
	return nil
}

// update begins a cluster if that is due, finds out which node leads, and lets the right servers vote. After an error
// the caller calls it again. It also returns a warning for the user, "" for none.
func (c *Control) update() (warning string, err error) {
	if err := c.beginCluster(); err != nil {
		return "", err
	}
	f := c.raft.GetConfiguration()
	if err := f.Error(); err != nil {
		return "", err
	}
	servers := f.Configuration().Servers
	warning = voterWarning(servers, c.known())

	leader, _ := c.raft.LeaderWithID()
	switch c.raft.State() {
	case raft.Shutdown:
		return warning, nil
	case raft.Follower, raft.Candidate:
		c.setLeader(parseNode(leader).Name, false)
		return warning, c.electSelf(servers, leader)
	}
	if _, leads := c.Leader(); !leads { // the node has just been elected; its state is up to date after a barrier
		if err := c.await(c.raft.Barrier(0)); err != nil {
			return warning, err
		}
		c.setLeader(c.Name, true)
	}
	return warning, c.updateVoters()
}

// setLeader records which node leads the cluster, "" for none.
func (c *Control) setLeader(name string, self bool) {
	c.mu.Lock()
	before := c.leader
	if before != name || c.isLeader != self {
		c.leader, c.isLeader = name, self
		c.notify()
	}
	c.mu.Unlock()
	if before != name && name != "" {
		c.Log.Info("the cluster has a leader", "node", name)
		c.mayElectFast = true
		c.setSilence(c.Timeouts.Election)
	}
}

// electSelf makes the only voter lead at once, because it need not wait for others.
func (c *Control) electSelf(servers []raft.Server, leader raft.ServerAddress) error {
	for _, s := range servers {
		votes, self := s.Suffrage == raft.Voter, s.ID == raft.ServerID(c.id)
		if votes != self {
			return nil // another node votes, or this one does not
		}
	}
	if len(servers) == 0 || leader != "" || c.State().Cluster == "" {
		return nil
	}
	// A candidate would win its election before it gets the call, and then need another election.
	if c.raft.State() != raft.Follower {
		return nil
	}
	call := raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}
	self := c.Self().serverAddress()
	return c.transport.TimeoutNow(raft.ServerID(c.id), self, &call, &raft.TimeoutNowResponse{})
}

// updateVoters gives votes to the right servers, one change after the other. Only the leader can.
func (c *Control) updateVoters() error {
	for {
		f := c.raft.GetConfiguration()
		if err := f.Error(); err != nil {
			return err
		}
		known := slices.DeleteFunc(c.known(), func(n Node) bool {
			return n.Cluster != "" && n.Cluster != c.State().Cluster
		})
		if len(known) == 0 {
			return nil
		}
		if leaves, err := c.leaveLeadership(f.Configuration().Servers, known, f.Index()); leaves {
			return err
		}
		next, ok := nextRemoval(f.Configuration().Servers, known, c.State().RemovedNodes)
		if !ok {
			next, ok = nextChange(f.Configuration().Servers, known)
		}
		if !ok {
			return c.restoreRemovedNodes(known)
		}
		answering := append(c.answers.recent(c.Timeouts.Answer), raft.ServerID(c.id))
		if !keepsQuorum(f.Configuration().Servers, next, answering) {
			return errTooFewAnswers
		}
		if err := c.change(next, f.Index()); err != nil {
			return fmt.Errorf("change the part of node %s: %w", parseNode(next.Address).Name, err)
		}
	}
}

// restoreRemovedNodes takes back the removal of nodes that have come back. Only the leader can.
func (c *Control) restoreRemovedNodes(known []Node) error {
	for _, n := range known {
		if !slices.Contains(c.State().RemovedNodes, n.Name) {
			continue
		}
		if err := errorOf(c.propose(removal(n.Name, true))); err != nil {
			return fmt.Errorf("take back that node %s was removed: %w", n.Name, err)
		}
	}
	return nil
}

// change makes one change to the servers, unless there has been another one since index.
func (c *Control) change(to change, index uint64) error {
	var f raft.IndexFuture
	switch to.action {
	case remove:
		f = c.raft.RemoveServer(to.ID, index, 0)
	case demote:
		f = c.raft.DemoteVoter(to.ID, index, 0)
	case addVoter:
		f = c.raft.AddVoter(to.ID, to.Address, index, 0)
	case addFollower:
		f = c.raft.AddNonvoter(to.ID, to.Address, index, 0)
	}
	return c.await(f)
}
