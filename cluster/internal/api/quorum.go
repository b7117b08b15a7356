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

// withQuorum returns a status with the servers that the cluster lacks.
func (s services) withQuorum(m *nodev1.Status) *nodev1.Status {
	if lost := s.lostVoters(); lost != nil {
		m = proto.CloneOf(m)
		m.LostVoters = lost
	}
	return m
}
