package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// ScrubPeriod is the pause between two scrubs of a state directory.
var ScrubPeriod = failpoint.NewThreshold("snapshot.scrub-period", time.Hour)

var scrubPoint = failpoint.New("snapshot.scrub")

// A Rate limits the reads of a scrub, in bytes per second.
type Rate int64

// The rates of scrubs.
const (
	FullSpeed  Rate = 0       // a caller waits for the result
	Background Rate = 4 << 20 // leaves the disk to others
)

// Pause waits as long as some bytes take at the rate. It returns an error if ctx has ended.
func (r Rate) Pause(ctx context.Context, bytes int64) error {
	if r != FullSpeed {
		env.Wait(ctx, time.Duration(float64(bytes)/float64(r)*float64(time.Second)))
	}
	return ctx.Err()
}

// Scrub verifies everything in the directory that the retained checkpoints need, the oldest volume first. It notes the
// damage for [Store.Repair], and returns only other errors. The store can be used as usual meanwhile.
func (s *Store) Scrub(ctx context.Context, rate Rate) (err error) {
	defer wrap(&err, "verify state directory %s", s.cfg.Dir)
	s.mu.Lock()
	if err = s.repairRecords(); err == nil {
		if why := s.verifyLogs(); volume.FailedIO(why) {
			err = why
		}
	}
	s.mu.Unlock()
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}

	err = s.verifyManifests()
	pause := func(bytes int) error { return rate.Pause(ctx, int64(bytes)) }
	for _, v := range s.volumes() {
		if v.Damage() != nil || ctx.Err() != nil {
			continue
		}
		if why := v.Scrub(s.liveIn(v), pause); v.Damage() == nil {
			err = errors.Join(err, why)
		}
	}
	return cmp.Or(ctx.Err(), err)
}

// scrubPeriodically scrubs the store until ctx ends. Cold state is written once and read only by a restore, when the
// copy in memory is gone.
func (s *Store) scrubPeriodically(ctx context.Context) {
	for env.Wait(ctx, ScrubPeriod.Get()); ctx.Err() == nil; env.Wait(ctx, ScrubPeriod.Get()) {
		scrubPoint.Hit()
		if err := s.Scrub(ctx, Background); err != nil && ctx.Err() == nil {
			s.cfg.Logger.Warn("could not look for damage in the stored state", "err", err)
		}
	}
}

// liveIn returns the filter for the segments that the store reads from a volume.
func (s *Store) liveIn(v *trackedVolume) volume.Filter {
	return func(key []byte) bool {
		s.index.Lock()
		defer s.index.Unlock()
		g := s.index.segments[segmentKey(key)]
		return g != nil && g.volume == v
	}
}

// repairRecords writes the identity and the catalogue again if they are damaged. The caller holds mu.
func (s *Store) repairRecords() error {
	if s.closed {
		return ErrClosed
	}
	if err := s.checkDir(); err != nil {
		return err
	}
	err := s.cfg.disk.VerifyRecord(filepath.Join(s.cfg.Dir, identityName))
	if volume.IsDamage(err) {
		err = s.repairIdentity(err)
	}

	// Begin saves the first catalogue, and one that was made from the manifests.
	c := s.catalogue()
	if err != nil || c.generation == 0 || s.index.isGuessed {
		return err
	}
	path := filepath.Join(s.cfg.Dir, catalogueName)
	if err = s.cfg.disk.VerifyRecord(path); volume.IsDamage(err) {
		s.logDamage(path, err)
		err = s.saveCatalogue(c, nil)
	}
	return err
}

// repairIdentity writes the identity again. The caller holds mu.
func (s *Store) repairIdentity(cause error) error {
	s.logDamage(filepath.Join(s.cfg.Dir, identityName), cause)
	return s.writeIdentity(s.id)
}

// verifyManifests notes the retained checkpoints whose manifests are damaged.
func (s *Store) verifyManifests() error {
	for _, e := range s.List() {
		path := s.manifestPath(e.ID)
		err := s.cfg.disk.VerifyRecord(path)
		if err == nil {
			continue
		}
		if !volume.IsDamage(err) {
			return err
		}

		x := &s.index
		x.Lock()
		isNew := x.catalogue.find(e.ID) >= 0 && x.damaged[e.ID] == nil
		if isNew {
			x.damaged[e.ID] = Damage{
				Checkpoint: e.ID, Path: path, Err: fmt.Errorf("read manifest: %w", err),
			}
			x.health = nil
		}
		x.Unlock()
		if isNew {
			s.reportDamage(path, err)
		}
	}
	return nil
}

// ScrubDir verifies a closed state directory, which it does not change, and returns the first [Damage]. It ignores the
// checkpoints in lost.
func ScrubDir(ctx context.Context, dir string, lost []uint64, rate Rate) (err error) {
	owner, err := Owner(dir)
	if volume.IsDamage(err) {
		return Damage{Path: dir, Err: err}
	}
	if err != nil {
		return err
	}
	s, err := View(Config{Dir: dir, Flow: owner.Flow, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()

	if err := s.retire(func(e Info) bool { return slices.Contains(lost, e.ID) }); err != nil {
		return err
	}
	if err := s.Scrub(ctx, rate); err != nil {
		return err
	}
	return s.firstDamage()
}

// firstDamage returns some damage that the store knows, or nil.
func (s *Store) firstDamage() error {
	x := &s.index
	x.Lock()
	defer x.Unlock()
	if len(x.catalogueDamage) > 0 {
		return x.catalogueDamage[0]
	}
	if d := s.logDamaged.Load(); d != nil {
		return *d
	}
	for _, e := range slices.Backward(x.catalogue.entries) {
		if err := x.damaged[e.ID]; err != nil {
			return err
		}
	}
	for _, v := range x.volumes {
		if err := v.Damage(); err != nil {
			return Damage{Path: v.dir, Err: err}
		}
	}
	return nil
}
