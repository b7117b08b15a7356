package snapshot

import (
	"errors"
	"slices"
)

// ErrDamagedSegment reports that a checkpoint was not published, because it needs a segment that is damaged or missing.
// One that contains all state may succeed.
var ErrDamagedSegment = errors.New("it builds on damaged state")

// Health lists the checkpoints of which a store's part is known to be damaged. The zero value has none.
type Health struct {
	Latest     uint64   // the newest checkpoint, if it is damaged
	Savepoints []uint64 // oldest first
	All        []uint64 // the same, with those above and older checkpoints
}

// IsGrave reports whether the damage concerns more than checkpoints that have a successor.
func (h Health) IsGrave() bool { return h.Latest != 0 || len(h.Savepoints) > 0 }

// IsDamaged reports whether a checkpoint is among the damaged ones.
func (h Health) IsDamaged(id uint64) bool { return slices.Contains(h.All, id) }

// Health returns the known damage. It does not wait for the disk. The caller must not change the slices.
func (s *Store) Health() Health {
	if s.repairs.found.Load() == 0 {
		return Health{}
	}
	x := &s.index
	x.Lock()
	defer x.Unlock()
	if x.health != nil {
		return *x.health
	}

	var h Health
	isDamaged := func(g *segment) bool { return g.damaged }
	for i, e := range x.catalogue.entries {
		if x.damaged[e.ID] == nil && !slices.ContainsFunc(x.retained[e.ID], isDamaged) {
			continue
		}
		h.All = append(h.All, e.ID)
		if e.Kind == Savepoint {
			h.Savepoints = append(h.Savepoints, e.ID)
		}
		if i == len(x.catalogue.entries)-1 {
			h.Latest = e.ID
		}
	}
	x.health = &h
	return h
}

// reportDamage logs newly found damage, and asks for a repair. It takes no lock.
func (s *Store) reportDamage(path string, cause error) {
	s.logDamage(path, cause)
	s.repairs.request()
}

func (s *Store) logDamage(path string, cause error) {
	if !s.cfg.disk.IsView() { // the reader of a view gets the error
		s.cfg.Logger.Error("stored state is damaged; check the disk, and that no other program touches its files",
			"path", path, "err", cause)
	}
}
