package api

import (
	"google.golang.org/protobuf/proto"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// Links is implemented by a [Process] that is a node of a cluster.
type Links interface {
	// SilentNodes returns the given nodes that are silent and not yet lost.
	SilentNodes(of []string) []string
}

// withSilence returns a status with the silent nodes for which its job waits.
func (s services) withSilence(m *nodev1.Status) *nodev1.Status {
	l, ok := s.Process.(Links)
	if !ok {
		return m
	}
	if silent := l.SilentNodes(m.GetJob().GetNodes()); silent != nil {
		m = proto.CloneOf(m)
		m.SilentNodes = silent
	}
	return m
}
