package command

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
)

// verifyCheckpoint executes the command checkpoints verify. It fails for any damage that it finds.
func (a *app) verifyCheckpoint(ctx context.Context, id uint64, _ string) error {
	if a.inBucket() {
		return a.verifyInBucket(ctx, id)
	}
	return a.useCheckpoint(snapshot.View, id, func(s *snapshot.Store) (string, error) {
		defer a.showProgress("reading the checkpoint", nil)()
		return verifyInStore(ctx, s, a.settings.State, id)
	})
}

func verifyInStore(ctx context.Context, s *snapshot.Store, dir string, id uint64) (done string, err error) {
	var own, others []error
	for _, d := range s.Verify(id) {
		if d.Checkpoint == id {
			own = append(own, d)
		} else {
			others = append(others, d)
		}
	}
	var m *snapshot.Manifest
	if len(own) == 0 {
		if m, err = s.LoadOwn(id); err == nil {
			err = actors.Unsent{Dir: dir, State: s.ID()}.Verify(ctx, m, isNewest(s, id))
		}
	}
	switch err = errors.Join(append(own, err)...); {
	case err != nil:
		return "", fmt.Errorf("verify checkpoint %d:\n%w", id, errors.Join(append([]error{err}, others...)...))
	case len(others) > 0:
		return "", fmt.Errorf("checkpoint %d is intact, but later checkpoints or commits may be lost:\n%w", id,
			errors.Join(others...))
	case slices.ContainsFunc(m.NeededStores(), func(store string) bool { return store != s.ID() }):
		return "is intact in this directory; its parts on other nodes were not read", nil
	}
	return "is intact", nil
}

func isNewest(s *snapshot.Store, id uint64) bool {
	return !slices.ContainsFunc(s.List(), func(c snapshot.Info) bool { return c.ID > id })
}

func (a *app) verifyInBucket(ctx context.Context, id uint64) error {
	b, s, err := a.survey(ctx)
	if err != nil {
		return err
	}
	read := &counter{}
	done := a.showProgress("reading the checkpoint", read)
	err = b.Verify(ctx, s, id, func(n int) { read.bytes.Add(int64(n)) })
	if err == nil && id >= s.Newest() {
		err = verifyUnsentInBucket(ctx, b, s, id)
	}
	done()
	if err != nil {
		return fmt.Errorf("verify checkpoint %d: %w", id, err)
	}
	return a.printOutcome(id, "is intact")
}

// verifyUnsentInBucket verifies the unsent output with which a start would resume, unless id is an earlier commit.
func verifyUnsentInBucket(ctx context.Context, b *remote.Bucket, s *remote.Survey, id uint64) error {
	m, err := b.LastCommit(ctx, s)
	if err != nil || id != m.ID && id != s.Newest() {
		return err
	}
	damage := actors.Unsent{Bucket: b}.Verify(ctx, m, true)
	if damage == nil {
		return nil
	}

	// A running flow deletes output that it has sent.
	if s, err = b.Survey(ctx); err != nil {
		return err
	}
	if now, err := b.Latest(ctx, s); err == nil && now != m.ID {
		return remote.ErrRetired
	}
	return damage
}
