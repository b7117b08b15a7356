package snapshot

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// maxLivePercent limits the live part of a volume that Collect empties: moving more would cost more than it frees.
const maxLivePercent = 75

// manyVolumes is the number of volumes above which Collect merges small ones.
var manyVolumes = failpoint.NewThreshold("snapshot.many-volumes", 24)

var compactPoint = failpoint.New("snapshot.compact")

// Collect removes the checkpoints beyond [Config.Retain] and frees space. It removes volumes without live segments
// and, while more than half of the space is dead, moves the live segments out of the volumes that have the fewest.
//
// Collect may run concurrently with writers and Publish. It never frees a segment of a checkpoint that is retained or
// being written. The checkpoints in spare stay, however old they are, and so do intact ones in the latest [Past].
func (s *Store) Collect(ctx context.Context, spare ...uint64) error {
	all := slices.DeleteFunc(s.List(), func(e Info) bool { return e.Kind != Checkpoint })
	kept, past, health := all[max(0, len(all)-s.cfg.Retain):], s.past(), s.Health()
	return s.collect(ctx, func(e Info) bool {
		return e.Kind == Checkpoint && len(kept) > 0 && e.ID < kept[0].ID && !slices.Contains(spare, e.ID) &&
			(!past.HasCheckpoint(e.ID) || health.IsDamaged(e.ID))
	})
}

// Retain frees space like Collect, in a store that follows the leader's. It removes every checkpoint and savepoint that
// is missing in ids and lower than the highest of them. Later checkpoints stay, because the leader may be publishing
// them.
func (s *Store) Retain(ctx context.Context, ids []uint64) error {
	return s.collect(ctx, func(e Info) bool {
		return len(ids) > 0 && e.ID < slices.Max(ids) && !slices.Contains(ids, e.ID)
	})
}

// collect removes the checkpoints for which drop returns true and frees space.
func (s *Store) collect(ctx context.Context, drop func(Info) bool) (err error) {
	defer wrap(&err, "collect")
	s.collecting.Lock()
	defer s.collecting.Unlock()

	if err = s.retire(drop); err == nil {
		err = s.removeDeadVolumes()
	}
	chosen := s.volumesToEmpty()
	keys := s.segmentsIn(chosen)
	for _, v := range chosen {
		if err == nil {
			compactPoint.Hit()
			err = s.moveSegments(ctx, v, keys[v])
		}
		if err == nil {
			err = s.removeDeadVolumes()
		}
	}

	// Sealed volumes are read only by restores, so their files and tables need not stay open until then.
	for _, v := range s.inactiveVolumes() {
		err = errors.Join(err, v.Suspend())
	}
	return err
}

// retire removes the checkpoints for which drop returns true from the catalogue and the index.
func (s *Store) retire(drop func(Info) bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	next := s.catalogue()
	listed := len(next.entries)
	next.entries = slices.DeleteFunc(slices.Clone(next.entries), drop)
	if len(next.entries) == listed {
		return nil
	}
	if err := s.saveCatalogue(next, nil); err != nil {
		return err
	}
	if err := errors.Join(s.removeUnlistedManifests(), s.removeUnlistedLogs()); err != nil {
		s.cfg.Logger.Warn("remove the files of retired checkpoints", "err", err)
	}

	x := &s.index
	x.Lock()
	defer x.Unlock()
	maps.DeleteFunc(x.retained, func(id uint64, _ []*segment) bool { return next.find(id) < 0 })
	maps.DeleteFunc(x.damaged, func(id uint64, _ error) bool { return next.find(id) < 0 })
	x.recount()
	return nil
}

// removeUnlistedManifests removes the manifests of checkpoints that the catalogue does not list.
func (s *Store) removeUnlistedManifests() error {
	names, err := s.cfg.disk.List(s.cfg.Dir)
	c := s.catalogue()
	for _, id := range numbers(names, manifestPrefix) {
		if c.find(id) < 0 {
			err = errors.Join(err, s.cfg.disk.RemoveAll(s.manifestPath(id)))
		}
	}
	return err
}

// inactiveVolumes returns the volumes that take no more segments.
func (s *Store) inactiveVolumes() []*trackedVolume {
	s.index.Lock()
	defer s.index.Unlock()
	return slices.DeleteFunc(slices.Clone(s.index.volumes), func(v *trackedVolume) bool { return v == s.index.active })
}

// removeDeadVolumes removes the volumes without live segments. It also removes unreadable volumes, once every retained
// checkpoint is whole without them.
func (s *Store) removeDeadVolumes() (err error) {
	x := &s.index
	x.Lock()
	var dead []*trackedVolume
	x.volumes = slices.DeleteFunc(x.volumes, func(v *trackedVolume) bool {
		if v.live > 0 || v == x.active {
			return false
		}
		dead = append(dead, v)
		return true
	})
	var unreadable []Damage
	if len(x.damaged) == 0 {
		unreadable, x.unreadable = x.unreadable, nil
	}
	x.Unlock()

	for _, v := range dead {
		err = errors.Join(err, v.Remove())
	}
	for _, d := range unreadable {
		s.cfg.Logger.Info("remove a volume that cannot be read and that no checkpoint needs", "err", d)
		err = errors.Join(err, s.cfg.disk.RemoveTree(d.Path))
	}
	return err
}

// volumesToEmpty chooses the volumes whose live segments are worth moving: those with the smallest live part while too
// much space is dead, and small ones while there are many volumes. A volume with many short segments is not small,
// because they would fill another one.
func (s *Store) volumesToEmpty() (chosen []*trackedVolume) {
	sizes, used := map[*trackedVolume]int64{}, int64(0)
	for _, v := range s.inactiveVolumes() {
		sizes[v] = v.Size()
		used += sizes[v]
	}

	s.index.Lock()
	defer s.index.Unlock()
	newSize, live := s.index.newVolumeSize(s.cfg)
	newRecords := volume.RecordsFor(s.memtableSize(newSize))
	byLivePart := slices.SortedFunc(maps.Keys(sizes), func(a, b *trackedVolume) int {
		return cmp.Compare(a.live*sizes[b], b.live*sizes[a]) // a.live/sizes[a] and b.live/sizes[b], without rounding
	})
	for _, v := range byLivePart {
		mostlyDead := used > 2*(live+newSize) && v.live*100 < sizes[v]*maxLivePercent
		small := len(sizes) > manyVolumes.Get() && v.live < newSize/4 && v.segments < newRecords/4
		if mostlyDead || small {
			chosen = append(chosen, v)
			used += v.live - sizes[v]
		}
	}
	return chosen
}

// segmentsIn returns the live segments of some inactive volumes, without damaged ones.
func (s *Store) segmentsIn(volumes []*trackedVolume) map[*trackedVolume][]segmentKey {
	if len(volumes) == 0 {
		return nil
	}
	s.index.Lock()
	defer s.index.Unlock()
	all := map[*trackedVolume][]segmentKey{}
	for _, v := range volumes {
		all[v] = make([]segmentKey, 0, v.segments)
	}
	for k, g := range s.index.segments {
		if keys, ok := all[g.volume]; ok && !g.damaged {
			all[g.volume] = append(keys, k)
		}
	}
	return all
}

// moveSegments copies segments of a volume to the active one, which has them from then on. Damaged segments stay, so
// that a later read reports them.
func (s *Store) moveSegments(ctx context.Context, from *trackedVolume, keys []segmentKey) error {
	slices.SortFunc(keys, func(a, b segmentKey) int { return bytes.Compare(a[:], b[:]) })

	w := s.newMover()
	for _, k := range keys {
		value, _, err := s.readSegment(k, nil)
		if err == nil {
			err = w.add(k, value)
		} else if !volume.FailedIO(err) || from.hasBadSector(err) {
			continue // the segment is damaged, or no longer needed
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return fmt.Errorf("move live segments out of %s: %w", from.dir, err)
		}
	}
	return w.finishMove()
}

// newMover returns a writer of further copies of segments.
func (s *Store) newMover() *Writer {
	return &Writer{store: s, positions: map[*trackedVolume]int64{}, moved: map[segmentKey]*trackedVolume{}}
}

// finishMove makes the new copies durable, and lets the old ones go.
func (w *Writer) finishMove() error {
	if err := w.sync(); err != nil {
		return err
	}
	for v := range w.positions {
		if err := v.Damage(); err != nil {
			return err
		}
	}

	x := &w.store.index
	x.Lock()
	defer x.Unlock()
	for k, to := range w.moved {
		x.move(k, to)
	}
	return nil
}
