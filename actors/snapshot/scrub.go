package snapshot

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// scrubPeriod is the pause between two scrubs of a store.
var scrubPeriod = failpoint.NewThreshold("snapshot.scrub-period", time.Hour)

// Scrub reads this store's part of some checkpoints, and returns the first [Damage]. It reads a segment that they share
// once, and skips checkpoints that the store does not have or retires meanwhile.
func (s *Store) Scrub(ctx context.Context, ids ...uint64) error {
	done := map[segmentKey]bool{}
	for _, id := range ids {
		err := s.scrub(ctx, id, done)
		if c := s.catalogue(); err != nil && c.find(id) >= 0 {
			return err
		}
	}
	return ctx.Err()
}

func (s *Store) scrub(ctx context.Context, id uint64, done map[segmentKey]bool) error {
	m, err := s.LoadOwn(id)
	if err != nil {
		return err
	}
	var buf []byte
	for r := range m.Refs(s.ID()) {
		if ctx.Err() != nil {
			break
		}
		if done[r.key()] {
			continue
		}
		if buf, err = s.Read(*r, buf[:0]); err != nil {
			return err
		}
		done[r.key()] = true
	}
	return nil
}

// ScrubDir is [Store.Scrub] for the savepoints and one more checkpoint of a closed state directory, which it does not
// change.
func ScrubDir(ctx context.Context, dir string, checkpoint uint64, log *slog.Logger) error {
	owner, err := Owner(dir)
	if err != nil {
		return err
	}
	s, err := View(Config{Dir: dir, Flow: owner.Flow, Logger: log})
	if err != nil {
		return err
	}
	ids := []uint64{checkpoint}
	for _, c := range s.List() {
		if c.Kind == Savepoint {
			ids = append(ids, c.ID)
		}
	}
	return errors.Join(s.Scrub(ctx, ids...), s.Close())
}
