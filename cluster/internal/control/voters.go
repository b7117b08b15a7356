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
	servers := f.Configuration().Servers
	all = len(votersOf(servers))
	return all, all - len(lostVoters(servers, append(c.known(), c.Self())))
}

// HasVote reports whether a server of a name has a vote, whether it is there or not.
func (c *Control) HasVote(name string) bool {
	f := c.raft.GetConfiguration()
	hasName := func(s raft.Server) bool { return parseNode(s.Address).Name == name }
	return f.Error() == nil && slices.ContainsFunc(votersOf(f.Configuration().Servers), hasName)
}

// AwaitsVote reports whether this node is a server that is about to get a vote: the cluster has too few voters, or
// still counts on the disk that the node had before.
func (c *Control) AwaitsVote() bool {
	f, self := c.raft.GetConfiguration(), c.Self()
	if f.Error() != nil || !self.Server || hasVote(f.Configuration().Servers, self) {
		return false
	}
	voters := votersOf(f.Configuration().Servers)
	return c.HasVote(self.Name) || len(voters) < wantedVoters(c.known())
}

// wantedVoters returns how many servers should vote, judging by those that are there and stay.
func wantedVoters(known []Node) int { return len(votersAmong(stayingServers(known))) }

func stayingServers(known []Node) []Node {
	return slices.DeleteFunc(slices.Clone(known), func(n Node) bool { return !n.Server || n.Draining })
}

// lostVoters returns the servers of a configuration that have a vote and are not there.
func lostVoters(all []raft.Server, known []Node) []raft.Server {
	there := idsOf(known)
	return slices.DeleteFunc(votersOf(all), func(s raft.Server) bool { return there[s.ID] })
}

// votersOf returns the servers of a configuration that have a vote.
func votersOf(all []raft.Server) []raft.Server {
	return slices.DeleteFunc(slices.Clone(all), func(s raft.Server) bool { return s.Suffrage != raft.Voter })
}

// VoterNames returns the names of the servers with a vote, as far as this node knows.
func (c *Control) VoterNames() (names []string) {
	if f := c.raft.GetConfiguration(); f.Error() == nil {
		for _, s := range votersOf(f.Configuration().Servers) {
			names = append(names, parseNode(s.Address).Name)
		}
	}
	return names
}
