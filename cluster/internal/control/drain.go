package control

import (
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

// heirOf returns the server that takes over from a draining leader, which is the first of the known nodes: a voter if
// there is one. It reports false if there is no such server.
func heirOf(now []raft.Server, known []Node) (heir Node, votes, ok bool) {
	for _, n := range known[1:] {
		if !n.Server || n.Draining || n.Cluster != known[0].Cluster {
			continue
		}
		if hasVote(now, n) {
			return n, true, true
		}
		if !ok {
			heir, ok = n, true
		}
	}
	return heir, false, ok
}

func hasVote(now []raft.Server, n Node) bool {
	return slices.ContainsFunc(now, func(s raft.Server) bool {
		return s.ID == raft.ServerID(n.ID) && s.Suffrage == raft.Voter
	})
}

// leaveLeadership takes the next step by which a draining leader lets another server lead. It reports false if there is
// none.
func (c *Control) leaveLeadership(now []raft.Server, known []Node, index uint64) (ok bool, err error) {
	heir, votes, ok := heirOf(now, known)
	if !known[0].Draining || !ok {
		return false, nil
	}
	server := raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(heir.ID), Address: heir.serverAddress()}
	if !votes {
		err = c.change(change{addVoter, server}, index)
	}
	if err == nil {
		err = c.await(c.raft.LeadershipTransferToServer(server.ID, server.Address))
	}
	if err != nil {
		err = fmt.Errorf("let node %s lead the cluster: %w", heir.Name, err)
	}
	return true, err
}

// Vote is the part that a draining node still has in Raft.
type Vote int

// The parts.
const (
	NoVote      Vote = iota
	PassingVote      // another server is about to get the leadership or the vote
	KeptVote         // the cluster has no other server for the vote
)

// Vote returns the part that this node, which is draining, has in Raft.
func (c *Control) Vote() Vote {
	f, known := c.raft.GetConfiguration(), c.known()
	if f.Error() != nil || len(known) == 0 {
		return PassingVote
	}
	_, leads := c.Leader()
	return voteOf(f.Configuration().Servers, known, leads)
}

// voteOf returns the part of the first of the known nodes.
func voteOf(now []raft.Server, known []Node, leads bool) Vote {
	self := known[0]
	if !hasVote(now, self) {
		return NoVote
	}
	known = slices.Clone(known)
	for i, n := range known { // gossip may not have said yet that a server of the configuration has joined
		if n.Cluster == "" && slices.ContainsFunc(now, func(s raft.Server) bool { return string(s.ID) == n.ID }) {
			known[i].Cluster = self.Cluster
		}
	}
	heir, votes, ok := heirOf(now, known)
	switch {
	case !ok:
		return KeptVote
	case leads || !votes:
		return PassingVote
	}

	underHeir := append([]Node{heir}, slices.DeleteFunc(slices.Clone(known), func(n Node) bool { return n == heir })...)
	if next := chooseVoters(now, underHeir); len(next) > 0 && !next[raft.ServerID(self.ID)] {
		return PassingVote
	}
	return KeptVote
}
