package control

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
)

// CheckLeader returns nil if the cluster has a leader. Otherwise the error says why this node cannot take part in
// Raft, with the remedy. The argument has the addresses of nodes that do not answer, with the reasons; it may be
// nil.
func (c *Control) CheckLeader(silent map[string]string) error {
	if err := c.Err(); err != nil {
		return err
	}
	if name, _ := c.Leader(); name != "" {
		return nil
	}
	if err := c.CheckRejoined(); err != nil {
		return err
	}
	f := c.raft.GetConfiguration()
	if err := f.Error(); err != nil {
		return err
	}
	why := "the cluster has no leader: " + whyNoLeader(f.Configuration().Servers, c.known(), c.Self())
	for _, address := range slices.Sorted(maps.Keys(silent)) {
		why += fmt.Sprintf("; %s does not answer: %s", address, silent[address])
	}
	return errors.New(why)
}

// noNodes is the reason for a wait before the first SetNodes.
const noNodes = "waiting for the other nodes (-join, -peers) to answer"

// whyNoLeader names the nodes or flags that a cluster without a leader needs. No nodes are known before the first
// SetNodes.
func whyNoLeader(now []raft.Server, known []Node, self Node) string {
	switch i := slices.IndexFunc(known, func(n Node) bool { return n.Cluster != "" }); {
	case self.Cluster != "" && len(now) > 0:
		return whyNoQuorum(now, known)
	case len(known) == 0:
		return noNodes
	case i >= 0:
		return fmt.Sprintf("waiting for the leader of the cluster to let this node in, which node %s belongs to",
			known[i].Name)
	}
	return whyNoCluster(known)
}

// whyNoQuorum says which votes are missing for a leader.
func whyNoQuorum(now []raft.Server, known []Node) string {
	votes, lost := len(votersOf(now)), []string{}
	for _, s := range lostVoters(now, known) {
		n := parseNode(s.Address)
		name := n.Name
		if n.Address != n.Name { // nodes of a fixed list are known by name
			name += " at " + n.Address
		}
		lost = append(lost, name)
	}
	if need := votes/2 + 1; votes-len(lost) < need {
		return fmt.Sprintf("%d of %d voting servers are there, and a quorum is %d: start %s", votes-len(lost),
			votes, need, strings.Join(lost, ", ")) + whyStartsFail(now, known)
	}
	return "the servers elect one"
}

// whyStartsFail returns the remedy if so many lost voters have come back without their logs that starting the rest
// gives no quorum, and otherwise "".
func whyStartsFail(now []raft.Server, known []Node) string {
	var replaced []string
	for _, s := range lostVoters(now, known) {
		name := parseNode(s.Address).Name
		if slices.ContainsFunc(known, func(n Node) bool { return n.Name == name }) {
			replaced = append(replaced, name)
		}
	}
	if 2*len(replaced) < len(votersOf(now)) {
		return ""
	}
	return fmt.Sprintf("; the Raft log that voted is no longer on %s: if it is lost for good, stop all nodes and "+
		"recover the cluster (nodes recover)", strings.Join(replaced, ", "))
}

// whyNoCluster says why no cluster begins. A node with a fixed list (-peers) expects all nodes of the list.
func whyNoCluster(known []Node) string {
	expecting, servers := map[int][]string{}, 0 // names of servers, by how many they expect
	for _, n := range known {
		if n.Server {
			servers++
			expecting[n.Expect] = append(expecting[n.Expect], n.Name)
		}
	}
	joining := len(expecting[0])
	delete(expecting, 0)
	numbers := slices.Sorted(maps.Keys(expecting))
	switch {
	case servers == 0:
		return "none of the nodes is a server: start one or three with -server and -bootstrap-expect"
	case len(numbers) == 0:
		return fmt.Sprintf("none of the servers that are there (%d) has -bootstrap-expect, so none begins a cluster: "+
			"start them with -bootstrap-expect %d", servers, servers)
	case len(numbers) > 1:
		return fmt.Sprintf("servers %s expect a cluster of %d, and %s one of %d: give all the same -bootstrap-expect, "+
			"or all other nodes in -peers", strings.Join(expecting[numbers[0]], ", "), numbers[0],
			strings.Join(expecting[numbers[1]], ", "), numbers[1])
	}

	expect := numbers[0]
	switch missing := expect - len(expecting[expect]); {
	case missing > 0 && joining > 0:
		return fmt.Sprintf("waiting for %d more with -bootstrap-expect %d, which %d servers that are there do not have",
			missing, expect, joining)
	case missing > 0:
		return fmt.Sprintf("waiting for %d more servers of a cluster that begins with %d (-bootstrap-expect, "+
			"or -peers)", missing, expect)
	case missing < 0:
		return fmt.Sprintf("%d servers would begin a cluster of %d: start some of them without -bootstrap-expect",
			-missing+expect, expect)
	}
	return "the servers begin one"
}
