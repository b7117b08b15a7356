package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Publish makes a checkpoint exist, durably and in one step. All its segments must have been flushed, but Publish
// checks only segments of this store. It fails if a newer checkpoint has been published, with [ErrDamagedSegment], or
// with [ErrFenced]. The store keeps no reference to m.
func (s *Store) Publish(m *Manifest) (err error) {
	defer wrap(&err, "publish checkpoint %d", m.ID)
	if !m.isOf(s.cfg.Flow) {
		return fmt.Errorf("it is of flow %q and the directory is of %q", m.Flow, s.cfg.Flow)
	}
	if err := s.CheckFiles(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkOwner(m.Generation); err != nil {
		return err
	}

	x := &s.index
	x.Lock()
	_, err = s.findSegments(m)
	closedUpTo := x.closedUpTo
	x.Unlock()
	if m.ID <= closedUpTo {
		return fmt.Errorf("checkpoint %d is already complete or aborted", closedUpTo)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrDamagedSegment, err)
	}

	stored := *m
	stored.Release = thisRelease
	next := s.catalogue()
	if err := s.startLog(m, &next); err != nil {
		return err
	}
	if err := s.saveManifest(next, &stored); err != nil {
		return err
	}

	x.Lock()
	defer x.Unlock()
	x.catalogueDamage = nil
	x.abandon(m.ID)
	// The next checkpoint may refer to these segments even if this one is deleted.
	x.inProgress[m.ID] = x.retained[m.ID]
	return nil
}

// Replace gives a published checkpoint another manifest, durably and in one step. It also adds a checkpoint that this
// store has not heard of. If segments of this store are missing, the checkpoint counts as damaged here.
func (s *Store) Replace(g Generation, m *Manifest) (err error) {
	defer wrap(&err, "replace the manifest of checkpoint %d", m.ID)
	if err := s.CheckFiles(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkOwner(g); err != nil {
		return err
	}
	return s.saveManifest(s.catalogue(), m)
}

// MakeSavepoint turns a retained checkpoint into a savepoint, which stays until it is deleted.
func (s *Store) MakeSavepoint(id uint64, label string) (err error) {
	defer wrap(&err, "keep checkpoint %d", id)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isRetained(id) {
		return ErrNotFound
	}

	m, err := s.refuseExcerpt(s.loadManifest(id))
	if err != nil {
		return err
	}
	m.Kind, m.Label = Savepoint, label
	return s.saveManifest(s.catalogue(), m)
}

// saveManifest stores a manifest and lists it in the next catalogue. It replaces the manifest that the checkpoint may
// have already. The caller holds mu.
func (s *Store) saveManifest(next catalogue, m *Manifest) error {
	next.entries = slices.Clone(next.entries)
	byID := func(e Info, id uint64) int { return cmp.Compare(e.ID, id) }
	i, listed := slices.BinarySearchFunc(next.entries, m.ID, byID)
	if listed {
		next.entries[i] = m.Info
	} else {
		next.entries = slices.Insert(next.entries, i, m.Info)
	}
	next.checkpoint = max(next.checkpoint, m.ID)

	// An error may leave either the old manifest or the new one on the disk, so both keep their segments until the
	// change has succeeded.
	x := &s.index
	x.Lock()
	segments, damage := s.findSegments(m)
	x.retained[m.ID] = slices.Concat(x.retained[m.ID], segments)
	x.Unlock()
	if err := s.saveCatalogue(next, m); err != nil {
		return err
	}

	x.Lock()
	defer x.Unlock()
	x.retained[m.ID] = segments
	if i == len(next.entries)-1 {
		x.past = m.Past
	}
	x.recount()
	delete(x.damaged, m.ID)
	if damage != nil {
		x.damaged[m.ID] = damage
		s.repairs.request()
	}
	return nil
}

// Delete removes a checkpoint. The next Collect frees its space. The newest checkpoint and savepoints are removed only
// if force is set.
func (s *Store) Delete(id uint64, force bool) (err error) {
	defer wrap(&err, "delete checkpoint %d", id)
	c := s.catalogue()
	i := c.find(id)
	if i < 0 {
		return ErrNotFound
	}
	if !force && i == len(c.entries)-1 {
		return errors.New("it is the newest, which a restart needs; force the deletion if its state may be lost")
	}
	if !force && c.entries[i].Kind == Savepoint {
		return fmt.Errorf("it is the savepoint %q; force the deletion", c.entries[i].Label)
	}
	return s.retire(func(e Info) bool { return e.ID == id })
}
