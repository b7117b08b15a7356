package node

import (
	"net"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/control"
)

// A Simulation replaces what a node learns from its process and its machine, so that one process can run nodes that
// differ in these. All fields must be set.
type Simulation struct {
	// Build identifies the program.
	Build string
	// Skew is by how much the node's clock is ahead.
	Skew time.Duration
	// FreeDisk returns the room for the node's directory, in bytes.
	FreeDisk func() int64
	// Replicate returns the connection to use in place of one that sends a replica to a node.
	Replicate func(to string, c net.Conn) net.Conn
	// Witness learns what the node sees of Raft.
	Witness control.Witness
}

// simulate changes a node that has not started yet as its Simulation says, if it has one.
func (n *Node) simulate() {
	if s := n.Simulation; s != nil {
		n.program = func() (string, error) { return s.Build, nil }
		n.freeDisk = func(string) int64 { return s.FreeDisk() }
		n.clock = env.NewSkewedClock(s.Skew)
	}
}

// Voters returns the names of the servers with a vote, as far as this node knows.
func (n *Node) Voters() []string { return n.control.VoterNames() }

// witness returns nil if s is nil.
func (s *Simulation) witness() control.Witness {
	if s == nil {
		return nil
	}
	return s.Witness
}

// replicate returns c if s is nil.
func (s *Simulation) replicate(to string, c net.Conn) net.Conn {
	if s == nil {
		return c
	}
	return s.Replicate(to, c)
}
