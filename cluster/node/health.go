package node

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/flyball-stream/flyball/cluster/internal/member"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/link"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// health answers probes and scrapes. It asks no other node, so it also answers when the cluster is in trouble.
type health struct{ node *Node }

// Readiness is [Node.Ready], with a warning of a certificate that expires soon.
func (h health) Readiness() (warning string, err error) {
	if soon := h.node.network.CheckCertificate(); soon != nil {
		warning = soon.Error()
	}
	return warning, h.node.Ready()
}

// NodeReady returns nil if this node does its part, whatever the state of other nodes and of jobs. Only the trial of
// its program delays the first such answer.
//
// A rolling update stops the next node when this one is ready. The invariant that makes this safe: a node that belongs
// to a cluster, or sees one, is ready only after it has applied an entry that a quorum has committed since its start,
// and has its vote if it is to have one. A later loss of the quorum does not count, because a load balancer would then
// drop all remaining nodes at once.
func (h health) NodeReady() error {
	n := h.node
	if err := cmp.Or(h.CheckDisk(), n.control.Err(), n.control.CheckRejoined()); err != nil {
		return err
	}
	if err := n.network.CheckCertificate(); errors.Is(err, link.ErrTLS) {
		return err
	}
	switch {
	case n.ctx.Err() != nil:
		return fmt.Errorf("node %s is stopping", n.Link.Name)
	case n.draining.Load():
		return fmt.Errorf("node %s is drained; undo that (drain -undo), or start it again", n.Link.Name)
	case h.self().Full:
		return fmt.Errorf("the disk of node %s is full; make %s of room for its directory (-data)", n.Link.Name,
			report.Bytes(place.FreeSpace))
	case h.awaitsFounders():
		return nil
	}
	if err := n.checkCaughtUp(); err != nil {
		return err
	}
	if n.control.AwaitsVote() {
		return fmt.Errorf("node %s is a server, and waits for its vote", n.Link.Name)
	}
	return n.rollout.check()
}

// awaitsFounders reports whether the node is a server that waits for others to begin a cluster. They may be started
// only when it is ready. A server that has lost its disk looks the same until it meets a node of its cluster, so the
// node must have met another one, or have tried for some time.
func (h health) awaitsFounders() bool {
	n, nodes := h.node, h.node.members.Nodes()
	exists := n.control.Self().Cluster != "" ||
		slices.ContainsFunc(nodes, func(m member.Node) bool { return m.Cluster != "" })
	return !exists && n.Cluster.Server && n.Cluster.Expect > 1 && (len(nodes) > 1 || n.isAlone())
}

// self returns this node as it has described itself to the others.
func (h health) self() member.Node {
	m, _ := h.node.findMember(h.node.Link.Name)
	return m
}

// NodeMetrics returns the metrics of the node and its view of the cluster.
func (h health) NodeMetrics() report.NodeMetrics {
	n, load := h.node, h.self().Load
	leader, leads := n.control.Leader()
	m := report.NodeMetrics{
		Ready: h.NodeReady() == nil, Draining: n.draining.Load(), IsLeader: leads, HasLeader: leader != "",
		MemoryLimit: n.Memory, FreeDisk: n.freeDisk(n.Dir),
		CPUs: float64(load.CPUs), FreeCPUs: float64(load.Free),
		MissingReplicas: n.stores.Stats().Missing, CertificateEnd: n.network.CertificateEnd(),
		Jobs: map[nodev1.Job_State]int{},
	}
	if m.FreeDisk == math.MaxInt64 {
		m.FreeDisk = -1
	}
	m.Voters, m.ReachableVoters = n.control.Voters()
	for _, u := range n.Uses() {
		m.MemoryReserved += u.Bound.Total
	}

	var reachable []string
	for _, node := range n.knownNodes() {
		switch {
		case node.Lost != "":
			m.Nodes.Unreachable++
			continue
		case node.Draining:
			m.Nodes.Draining++
		case node.Full:
			m.Nodes.DiskFull++
		default:
			m.Nodes.Active++
		}
		reachable = append(reachable, node.Name)
	}
	for _, j := range n.control.State().GetJobs() {
		state := j.Job.State
		if !isOver(j.Job) && len(place.Without(j.Job.Nodes, reachable)) > 0 {
			state = nodev1.Job_STATE_WAITING
		}
		m.Jobs[state]++
	}
	return m
}
