package api

import (
	"google.golang.org/protobuf/proto"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// Quorum is implemented by a [Process] that is a node of a cluster.
type Quorum interface {
	// LostVoters returns the servers that do not answer if the cluster has no quorum without them, and otherwise nil.
	LostVoters() []string
}

func (s services) lostVoters() []string {
	if q, ok := s.Process.(Quorum); ok {
		return q.LostVoters()
	}
	return nil
}

// Links is implemented by a [Process] that is a node of a cluster.
type Links interface {
	// SilentNodes returns the given nodes that are silent and not yet lost.
	SilentNodes(of []string) []string
}

// withSickNodes returns a status with the nodes for which its job waits: lost voters, stalled disks and silent links.
func (s services) withSickNodes(m *nodev1.Status) *nodev1.Status {
	lost, nodes := s.lostVoters(), m.GetJob().GetNodes()
	var stalled, silent []string
	if d, ok := s.Process.(Disks); ok {
		stalled = d.StalledNodes(nodes)
	}
	if l, ok := s.Process.(Links); ok {
		silent = l.SilentNodes(nodes)
	}
	if lost == nil && stalled == nil && silent == nil {
		return m
	}

	m = proto.CloneOf(m) // which may have the findings of another node
	if lost != nil {
		m.LostVoters = lost
	}
	if stalled != nil {
		m.StalledNodes = stalled
	}
	if silent != nil {
		m.SilentNodes = silent
	}
	return m
}
