package control

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/flyball-stream/flyball/cluster/internal/place"
)

// Node describes a node that is there, as [Control.Self] returns it on that node.
type Node struct {
	ID       string // of its disk
	Name     string
	Address  string
	Server   bool
	Cluster  string // that it belongs to, "" if none
	Expect   int
	Zone     string
	Draining bool // it gives up its vote if another server can take it
}

// serverAddress returns the address by which raft knows a node. It contains everything that is needed to call the node.
func (n Node) serverAddress() raft.ServerAddress {
	return raft.ServerAddress(fmt.Sprintf("%s %s %s", n.ID, n.Address, n.Name))
}

func parseNode(a raft.ServerAddress) (n Node) {
	n.ID, n.Address, _ = strings.Cut(string(a), " ")
	n.Address, n.Name, _ = strings.Cut(n.Address, " ")
	return n
}

// firstHolders returns one node for each ID, sorted by that, and the names of the other nodes. A node that was among
// the holders before keeps its ID, so that Raft does not take turns between two logs. The holders are not nil.
func firstHolders(nodes, before []Node) (holders []Node, clones []string) {
	position := func(n Node) uint { // the greatest for a new node
		return uint(slices.IndexFunc(before, func(o Node) bool { return o.ID == n.ID && o.Name == n.Name }))
	}
	holders = []Node{}
	for _, n := range slices.SortedStableFunc(slices.Values(nodes), func(a, b Node) int {
		if a.ID != b.ID {
			return cmp.Compare(a.ID, b.ID)
		}
		return cmp.Compare(position(a), position(b))
	}) {
		if len(holders) > 0 && holders[len(holders)-1].ID == n.ID {
			clones = append(clones, n.Name)
		} else {
			holders = append(holders, n)
		}
	}
	return holders, clones
}

// inZones returns servers as package place knows them, named by their IDs.
func inZones(servers []Node) (nodes []place.Node) {
	for _, n := range servers {
		nodes = append(nodes, place.Node{Name: n.ID, Zone: n.Zone})
	}
	return nodes
}

// votersAmong returns the IDs of the servers that vote; see [place.ChooseVoters].
func votersAmong(servers []Node) (ids []raft.ServerID) {
	for _, n := range place.ChooseVoters(inZones(servers)) {
		ids = append(ids, raft.ServerID(n.Name))
	}
	return ids
}

// founders returns the servers that would begin a cluster together. The first one does it. There are none if this node
// may only join a cluster, or if a node belongs to one already. The first of the nodes is this one.
func founders(known []Node) (all []Node) {
	self := known[0]
	for _, n := range known {
		if n.Cluster != "" || !self.Server || self.Expect == 0 {
			return nil
		}
		if n.Server && n.Expect == self.Expect {
			all = append(all, n)
		}
	}
	slices.SortFunc(all, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// firstConfiguration returns the configuration with which a cluster begins.
func firstConfiguration(founders []Node) (c raft.Configuration) {
	voters := votersAmong(founders)
	for _, n := range founders {
		suffrage := raft.Nonvoter
		if slices.Contains(voters, raft.ServerID(n.ID)) {
			suffrage = raft.Voter
		}
		c.Servers = append(c.Servers, raft.Server{
			Suffrage: suffrage, ID: raft.ServerID(n.ID), Address: n.serverAddress(),
		})
	}
	return c
}

// change is one step from a configuration to another one.
type change struct {
	action
	raft.Server
}

type action int

const (
	remove      action = iota
	addFollower        // without a vote; also changes the address of one
	demote
	addVoter // also changes the address of one
)

func idsOf(nodes []Node) map[raft.ServerID]bool {
	all := map[raft.ServerID]bool{}
	for _, n := range nodes {
		all[raft.ServerID(n.ID)] = true
	}
	return all
}

// nextChange returns the first step from a configuration to the one that fits the nodes that are there, the leader
// first. It reports whether there is a step.
//
// Demotions come last. A draining node may be stopped once it has no vote, so its successor must vote by then.
func nextChange(now []raft.Server, known []Node) (change, bool) {
	there, votes := idsOf(known), chooseVoters(now, known)
	if len(votes) == 0 {
		return change{}, false
	}
	configured := map[raft.ServerID]raft.Server{}
	for _, s := range now {
		configured[s.ID] = s
		if !there[s.ID] && !votes[s.ID] { // first, so that no step waits for a lost node
			return change{remove, s}, true
		}
	}

	var demotion *raft.Server
	for _, n := range known {
		want := raft.Server{Suffrage: raft.Nonvoter, ID: raft.ServerID(n.ID), Address: n.serverAddress()}
		if votes[want.ID] {
			want.Suffrage = raft.Voter
		}
		s, ok := configured[want.ID]
		switch {
		case ok && s == want:
		case ok && s.Suffrage != want.Suffrage && s.Suffrage == raft.Voter:
			demotion = cmp.Or(demotion, &want)
		case votes[want.ID]:
			return change{addVoter, want}, true
		default:
			return change{addFollower, want}, true
		}
	}
	if demotion != nil {
		return change{demote, *demotion}, true
	}
	return change{}, false
}

// nextRemoval returns the first step that takes a vote from a node that will not come back. It waits until a quorum
// is there, because the step could not be committed without one.
func nextRemoval(now []raft.Server, known []Node, removed []string) (change, bool) {
	there := idsOf(known)
	i := slices.IndexFunc(now, func(s raft.Server) bool {
		return !there[s.ID] && slices.Contains(removed, parseNode(s.Address).Name)
	})
	if i < 0 || len(chooseVoters(now, known)) == 0 {
		return change{}, false
	}
	return change{remove, now[i]}, true
}

// chooseVoters chooses the servers that vote. The first of the known nodes is the leader, which always votes. Current
// voters come next, as far as their zones allow. While fewer than three servers are there, draining and lost ones keep their votes, so that each
// log entry is on two disks. It chooses none if the quorum is lost: a change could not be committed, and this node
// would still follow it.
func chooseVoters(now []raft.Server, known []Node) map[raft.ServerID]bool {
	var lost, leaving []raft.ServerID
	var reachable, others []Node
	there, voted := idsOf(known), map[raft.ServerID]bool{}
	for _, s := range now {
		voted[s.ID] = s.Suffrage == raft.Voter
		if voted[s.ID] && !there[s.ID] {
			lost = append(lost, s.ID)
		}
	}
	for i, n := range known {
		switch id := raft.ServerID(n.ID); {
		case i > 0 && n.Draining && n.Server && voted[id]:
			leaving = append(leaving, id)
		case i == 0 || n.Server && voted[id]: // the leader, or a current voter
			reachable = append(reachable, n)
		case n.Server && !n.Draining && n.Cluster == known[0].Cluster: // it has heard from the leader
			others = append(others, n)
		}
	}
	if len(lost) >= len(reachable)+len(leaving) {
		return nil
	}

	slices.SortFunc(others, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	staying := append(reachable, others...)
	chosen := votersAmong(staying)
	if len(staying) < 3 {
		chosen = nil
		for _, n := range staying {
			chosen = append(chosen, raft.ServerID(n.ID))
		}
		chosen = slices.Concat(chosen, leaving, lost)
		chosen = chosen[:place.VoterCount(len(chosen))]
	}
	votes := map[raft.ServerID]bool{}
	for _, id := range chosen {
		votes[id] = true
	}
	return votes
}

// missingVotes says which votes the cluster lacks, "" if it can lose another server as well as it ever could.
func missingVotes(now []raft.Server, known []Node) string {
	if lost := lostVoters(now, known); len(lost) > 0 {
		return lostVote(parseNode(lost[0].Address).Name, known)
	}
	if votes, want := len(votersOf(now)), wantedVoters(known); votes < want {
		return fmt.Sprintf("%d servers vote in Raft, and %d should", votes, want)
	}
	return ""
}

// lostVote names a lost voter, with the remedy.
func lostVote(name string, known []Node) string {
	text := fmt.Sprintf("server %s votes in Raft, and is lost", name)
	i := slices.IndexFunc(known, func(n Node) bool { return n.Name == name })
	switch {
	case i < 0:
		return text + ": start it again, or another server in its place; or remove it if it will not come back"
	case known[i].Server:
		return text + ": the node of that name has a new directory, and gets the vote"
	}
	return text + ": the node of that name has a new directory and is no server; start it with -server"
}

// voterWarning warns users of a cluster that the loss of one node or zone stops, and of servers that would begin too
// many clusters. It returns "" if there is nothing to warn of.
func voterWarning(now []raft.Server, known []Node) string {
	if voters := votersOf(now); len(now) > 1 && len(voters) == 1 {
		return fmt.Sprintf("nothing can be committed while node %s is lost: three servers survive the loss of any one",
			parseNode(voters[0].Address).Name)
	}
	if len(known) > 0 && len(founders(known)) > known[0].Expect {
		return fmt.Sprintf("%d servers would begin a cluster of %d: let some of them only join", len(founders(known)),
			known[0].Expect)
	}
	servers := inZones(stayingServers(known))
	zone, decides := place.DecisiveZone(place.ChooseVoters(servers))
	if decides && slices.ContainsFunc(known, func(n Node) bool { return n.Zone != zone }) && len(servers) >= 3 {
		return fmt.Sprintf("nothing can be committed while zone %q is lost: servers in three zones survive the loss "+
			"of any one", zone)
	}
	return ""
}
