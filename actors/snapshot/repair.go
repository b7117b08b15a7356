package snapshot

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// How damage heals
//
// Damage shows in a read, a scrub, the copy to a replica, or the check of files before each checkpoint. Then:
//
//  1. The volume is quarantined, and its intact segments are evacuated to a new one.
//  2. Damaged segments and manifests are fetched from a replica, if there is one. A segment keeps its key, so no
//     manifest changes and other hosts need not know.
//  3. Until then, Publish refuses a checkpoint that needs them, and [Store.Health] reports them. A running job answers
//     with a checkpoint that has all its state from memory.
//
// Invariant: the store never overwrites or removes bytes in a replica that a retained checkpoint needs, unless it has
// sent a verified copy of them. A quarantined volume is not sent. It is removed, and with it its replicas, only when no
// checkpoint needs a segment in it, not even a damaged one. And no new replica becomes complete before step 2 has been
// tried, because that would let the cluster give up the old one.
//
// A volume is not repaired in place, because replicas rely on files that only grow, and its sectors may be bad.

// A Source reads the replicas of a store.
type Source interface {
	// Manifest returns the manifest of a checkpoint, as the store has had it.
	Manifest(ctx context.Context, id uint64) (*Manifest, error)
	// Segments yields the segments of m in their order, and ends after an error.
	Segments(ctx context.Context, m *Manifest) iter.Seq2[[]byte, error]
	// Log returns a copy of the file of the commit log that follows a checkpoint, for which isIntact reports true.
	Log(ctx context.Context, checkpoint uint64, isIntact func([]byte) bool) ([]byte, error)
}

// ErrNoCopy is the error of a [Source] whose replicas have all answered that they lack something.
var ErrNoCopy = errors.New("no replica has an intact copy")

var (
	evacuatePoint = failpoint.New("snapshot.evacuate")
	refetchPoint  = failpoint.New("snapshot.repair-from-replica")
)

// repairs is the state of a store's repairs.
type repairs struct {
	source  atomic.Pointer[boundSource]
	found   atomic.Uint64 // counts the discoveries of damage
	tried   atomic.Uint64 // the value of found that the latest complete repair has covered
	wake    chan struct{}
	running slowMutex // comes before the other locks of the store
}

// A boundSource is a source with the context for the repairs that a read needs.
type boundSource struct {
	Source
	ctx context.Context
}

func (r *repairs) request() {
	r.found.Add(1)
	env.Notify(r.wake)
}

func (r *repairs) isDue() bool { return r.tried.Load() < r.found.Load() }

// SetSource lets the store repair itself from its replicas. Until ctx ends, [Store.Read] waits for that.
func (s *Store) SetSource(ctx context.Context, from Source) {
	s.repairs.source.Store(&boundSource{from, ctx})
	if s.repairs.found.Load() > 0 {
		s.repairs.request()
	}
}

// Maintain scrubs the store in the background, and repairs it whenever damage shows. It returns when ctx has ended,
// which must precede Close.
func (s *Store) Maintain(ctx context.Context) {
	var scrubbing sync.WaitGroup
	defer scrubbing.Wait()
	scrubbing.Go(func() { s.scrubPeriodically(ctx) })

	const firstPause, maxPause = 250 * time.Millisecond, time.Minute
	var retry <-chan time.Time
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		select {
		case <-ctx.Done():
			return
		case <-s.repairs.wake:
			pause = firstPause
		case <-retry:
		}
		err := s.Repair(ctx)
		if err != nil && ctx.Err() == nil {
			s.cfg.Logger.Warn("could not repair the stored state; trying again", "err", err)
		}
		if err != nil || s.Health().IsGrave() || s.logDamaged.Load() != nil { // a node with a replica may come back
			retry = time.After(pause)
		}
	}
}

// Repair heals the known damage as far as it can. It returns an error if another call may heal more. [Store.Health]
// has the damage that remains.
func (s *Store) Repair(ctx context.Context) (err error) {
	if s.repairs.found.Load() == 0 {
		return nil
	}
	defer wrap(&err, "repair state directory %s", s.cfg.Dir)
	select {
	case s.repairs.running <- struct{}{}:
		defer s.repairs.running.Unlock()
	case <-ctx.Done():
		return ctx.Err()
	}

	if err := s.evacuate(); err != nil {
		return err
	}
	found := s.repairs.found.Load()
	if from := s.repairs.source.Load(); from != nil {
		if why := s.repairLogs(ctx, from); !errors.Is(why, ErrNoCopy) {
			err = why
		}
		for _, id := range slices.Backward(s.Health().All) {
			if why := s.refetch(ctx, from, id); !errors.Is(why, ErrNoCopy) && s.isRetained(id) {
				err = errors.Join(err, why)
			}
		}
	}
	if err == nil {
		s.repairs.tried.Store(found)
	}
	return err
}

// AwaitRepair repairs newly found damage, if the store has a source. Maintain reports a failure.
func (s *Store) AwaitRepair() {
	if from := s.repairs.source.Load(); from != nil && s.repairs.isDue() {
		_ = s.Repair(from.ctx)
	}
}

// CheckFiles checks that all volumes still exist, and evacuates the quarantined ones. Afterwards each segment
// is either known to be damaged, or in a volume without known damage.
func (s *Store) CheckFiles() error {
	s.mu.Lock()
	err := s.checkDir() // a directory that was moved away may come back whole
	s.mu.Unlock()
	if err != nil {
		return err
	}
	for _, v := range s.volumes() {
		v.CheckFiles()
	}
	return s.evacuate()
}

// unevacuated returns the quarantined volumes that may still have intact segments.
func (s *Store) unevacuated() []*trackedVolume {
	return slices.DeleteFunc(s.volumes(), func(v *trackedVolume) bool {
		return v.Damage() == nil || v.isEvacuated.Load()
	})
}

// evacuate moves the intact segments out of the quarantined volumes, and marks the others as damaged.
func (s *Store) evacuate() error {
	if len(s.unevacuated()) == 0 {
		return nil
	}
	s.collecting.Lock()
	defer s.collecting.Unlock()
	chosen := s.unevacuated()
	if err := s.deactivate(chosen); err != nil {
		return err
	}

	keys := s.segmentsIn(chosen)
	for _, v := range chosen {
		evacuatePoint.Hit()
		if err := s.moveSegments(context.Background(), v, keys[v]); err != nil {
			return err
		}
		v.Abandon()
		v.isEvacuated.Store(true)
	}
	return s.removeDeadVolumes()
}

// deactivate returns when the index has all segments that some quarantined volumes will ever get.
func (s *Store) deactivate(volumes []*trackedVolume) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return ErrClosed
	}
	s.index.Lock()
	if slices.Contains(volumes, s.index.active) {
		s.index.active = nil
	}
	s.index.Unlock()
	return s.checkDir()
}

// refetch gets the damaged parts of a checkpoint from a replica.
func (s *Store) refetch(ctx context.Context, from Source, id uint64) error {
	m, err := s.loadManifest(id)
	if volume.IsDamage(err) {
		m, err = from.Manifest(ctx, id)
	}
	if err != nil {
		return err
	}

	refs := s.damagedRefs(m)
	var batch [][]byte
	size := 0
	for data, err := range from.Segments(ctx, m.withOnly(refs)) {
		if err != nil {
			return err
		}
		batch, size = append(batch, data), size+len(data)
		if size < batchBytes && len(batch) < len(refs) {
			continue
		}
		if err := s.putBack(id, refs[:len(batch)], batch); err != nil {
			return err
		}
		refs, batch, size = refs[len(batch):], nil, 0
	}

	if err := s.reindex(m); err != nil {
		return err
	}
	refetchPoint.Hit()
	s.cfg.Logger.Info("repaired a checkpoint from a replica", "checkpoint", id)
	return nil
}

// damagedRefs returns the segments of a manifest that this store should have, and cannot read.
func (s *Store) damagedRefs(m *Manifest) (refs []Ref) {
	s.index.Lock()
	defer s.index.Unlock()
	for r := range m.Refs(s.ID()) {
		if g := s.index.segments[r.key()]; g == nil || g.damaged {
			refs = append(refs, *r)
		}
	}
	return refs
}

// putBack stores good copies of some segments of a checkpoint.
func (s *Store) putBack(id uint64, refs []Ref, data [][]byte) error {
	s.collecting.Lock()
	defer s.collecting.Unlock()
	w := s.newMover()
	for i, r := range refs {
		if !r.Matches(data[i]) {
			return s.segmentDamage(id, r, "a replica", volume.ErrChecksum)
		}
		if err := w.add(r.key(), data[i]); err != nil {
			return err
		}
	}
	if err := w.finishMove(); err != nil {
		return err
	}

	x := &s.index
	x.Lock()
	for k, to := range w.moved {
		if x.segments[k] == nil && x.catalogue.find(id) >= 0 {
			x.retained[id] = append(x.retained[id], x.add(k, to))
		}
	}
	x.Unlock()
	return s.removeDeadVolumes()
}

// reindex ends the repair of a checkpoint. It stores m if the checkpoint's own manifest is damaged.
func (s *Store) reindex(m *Manifest) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return ErrClosed
	}
	if !s.isRetained(m.ID) {
		return ErrNotFound
	}
	own, err := s.loadManifest(m.ID) // Replace may have changed it meanwhile
	if volume.IsDamage(err) {
		own, err = m, errors.Join(m.writeFile(s.cfg.disk, s.manifestPath(m.ID)), s.cfg.disk.SyncDir(s.cfg.Dir))
	}
	if err != nil {
		return err
	}

	x := &s.index
	x.Lock()
	defer x.Unlock()
	if x.retained[m.ID], err = s.findSegments(own); err == nil {
		delete(x.damaged, m.ID)
	}
	x.health = nil
	return err
}

// RepairDir scrubs and repairs a closed state directory, and returns the damage that remains.
func RepairDir(ctx context.Context, cfg Config, from Source) (Health, error) {
	s, err := Open(cfg)
	if err != nil {
		return Health{}, err
	}
	s.SetSource(ctx, from)
	if err = s.Scrub(ctx, FullSpeed); err == nil {
		err = s.Repair(ctx)
	}
	return s.Health(), errors.Join(err, s.Close())
}
