package control

import (
	"slices"

	"github.com/hashicorp/raft"
)

// Voters returns the number of servers with a vote, and how many of them are alive, as far as this node knows.
func (c *Control) Voters() (all, alive int) {
	f := c.raft.GetConfiguration()
	if f.Error() != nil {
		return 0, 0
	}
	there := idsOf(append(c.known(), c.Self()))
	for _, s := range votersOf(f.Configuration().Servers) {
		all++
		if there[s.ID] {
			alive++
		}
	}
	return all, alive
}

// AwaitsVote reports whether this node is a server that is about to get a vote: the cluster has too few voters, or
// still counts on the disk that the node had before.
func (c *Control) AwaitsVote() bool {
	f, self := c.raft.GetConfiguration(), c.Self()
	if f.Error() != nil || !self.Server || hasVote(f.Configuration().Servers, self) {
		return false
	}
	voters, servers := 0, 0
	for _, s := range votersOf(f.Configuration().Servers) {
		if parseNode(s.Address).Name == self.Name {
			return true
		}
		voters++
	}
	for _, n := range c.known() {
		if n.Server && !n.Draining {
			servers++
		}
	}
	return voters < voterCount(servers)
}

// Err returns why this node can no longer apply the log, or nil.
func (c *Control) Err() error { return c.stuck() }

// votersOf returns the servers of a configuration that have a vote.
func votersOf(all []raft.Server) []raft.Server {
	return slices.DeleteFunc(slices.Clone(all), func(s raft.Server) bool { return s.Suffrage != raft.Voter })
}
