package api

import "net/http"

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
