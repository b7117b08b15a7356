package snapshot

import "os"

// Probe returns nil if a generation still owns the directory, that has the manifest of a checkpoint, and all replicas
// answer. It writes nothing. Without it, a store that takes no checkpoints would not notice the loss of a replica.
func (s *Store) Probe(g Generation, checkpoint uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkOwner(g); err != nil {
		return err
	}
	if err := s.checkDir(); err != nil {
		return err
	}
	if _, err := os.Stat(s.manifestPath(checkpoint)); err != nil {
		return err
	}
	return s.syncReplicas()
}
