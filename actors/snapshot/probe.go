package snapshot

import "os"

// Probe returns nil if a generation still owns the directory, that has all files of a checkpoint, and all replicas
// answer. It writes nothing unless it finds damage. Without it, a store that takes no checkpoints would not notice the
// loss of a volume or a replica.
func (s *Store) Probe(g Generation, checkpoint uint64) error {
	if err := s.CheckFiles(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkOwner(g); err != nil {
		return err
	}
	if s.Health().IsDamaged(checkpoint) || s.logDamaged.Load() != nil {
		return ErrDamagedSegment
	}
	if _, err := os.Stat(s.manifestPath(checkpoint)); err != nil {
		return err
	}
	return s.syncReplicas()
}
