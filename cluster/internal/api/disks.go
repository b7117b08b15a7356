package api

import (
	"net/http"

	"google.golang.org/protobuf/proto"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// Disks is implemented by a [Process] that is a node of a cluster.
type Disks interface {
	// CheckDisk returns an error if the disk of the node has failed, or does not answer.
	CheckDisk() error
	// StalledNodes returns the nodes whose disks do not answer, of those of a job and the leader of the cluster.
	StalledNodes(ofJob []string) []string
}

// serveHealth answers whether a node is alive.
func (s *Server) serveHealth(w http.ResponseWriter, _ *http.Request) {
	var err error
	if d, ok := s.Process.(Disks); ok {
		err = d.CheckDisk()
	}
	writeReadiness(w, "", err)
}

// withStalls returns a status with the nodes for whose disks its job waits.
func (s services) withStalls(m *nodev1.Status) *nodev1.Status {
	d, ok := s.Process.(Disks)
	if !ok {
		return m
	}
	if stalled := d.StalledNodes(m.GetJob().GetNodes()); stalled != nil {
		m = proto.CloneOf(m)
		m.StalledNodes = stalled
	}
	return m
}
