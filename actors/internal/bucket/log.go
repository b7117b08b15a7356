package bucket

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// TakesCommits reports whether the store is cheap enough for the commits between checkpoints.
func (c *Config) TakesCommits() bool { return remote.IsCheap(c.Store) }

// Append makes an entry of the commit log durable in the bucket. It may overlap a save.
func (u *Uploader) Append(e snapshot.LogEntry) error {
	ctx, cancel := u.beforeExpiry()
	defer cancel()
	defer u.tier.wait()()
	err := u.writer.Load().Append(ctx, e)
	u.endIfLost(err)
	return err
}

// FoldLog returns the checkpoint that a generation makes of the latest one and its log in the bucket. It has no log.
// Its segments are durable in the job's own store, and the caller saves its manifest before [Tier.PublishLatest].
//
// If commits are lost, FoldLog fails unless the user has asked to go back. It then reports that they are skipped.
// A hole in the log of a store that may go back is left to the connectors instead; see [Tier.HasGoneBack].
func (t *Tier) FoldLog(
	ctx context.Context, g snapshot.Generation, base *snapshot.Manifest,
) (m *snapshot.Manifest, skipped bool, err error) {
	defer t.wait()()
	store := t.job.Host.Store
	files, err := t.writer.ReadLog(ctx, base.Info)
	if errors.Is(err, remote.ErrHole) && t.remote.IsFallible() {
		err = t.goBack(ctx, g, err)
	}
	skipped = errors.As(err, new(snapshot.Damage)) || errors.Is(err, remote.ErrNoLog)
	switch {
	case skipped && (t.local.From == 0 || t.local.From >= base.ID && !t.cfg.AllowRepeats):
		return nil, false, explainLostCommits(base, err)
	case skipped:
		t.job.Log.Error("skipping the commits after a checkpoint", "checkpoint", base.ID, "damage", err)
		files, err = nil, store.SkipNumbers(g, base.ID)
	}
	if err != nil {
		return nil, false, err
	}
	// The checks before the claim name the last commit in their remedies, so the fold must not take a marker's number.
	if n := len(files); n > 0 && len(files[n-1].Records) == 1 {
		if isNamed := n > 1 && t.local.From == files[n-1].Base.Checkpoint; isNamed || t.hasGoneBack {
			files = files[:n-1]
		}
	}
	m, err = store.FoldRecords(g, base, files)
	return m, skipped, err
}

// LastCommit returns the manifest that [Tier.FoldLog] would make of a checkpoint, or base itself if the bucket has no
// commit after it. C and base may be nil. It changes nothing, and the segments of the commits cannot be read.
// HasGoneBack says that the log ends at a hole.
func LastCommit(
	ctx context.Context, c *Config, log *slog.Logger, base *snapshot.Manifest,
) (m *snapshot.Manifest, hasGoneBack bool, err error) {
	if c == nil {
		return base, false, nil
	}
	b := remote.New(c.Store, c.URL, log)
	switch m, err = b.LastCommitAfter(ctx, base); {
	case errors.Is(err, remote.ErrHole) && b.IsFallible():
		return m, true, nil
	case errors.As(err, new(snapshot.Damage)):
		err = explainLostCommits(base, err)
	}
	return m, false, err
}

func explainLostCommits(base *snapshot.Manifest, cause error) error {
	return operator.Permanent(fmt.Errorf("the commits after checkpoint %d were logged in %s: %w; "+
		"restore or name that store (-copies-url), or write their output again with -from %[1]d -allow-repeats",
		base.ID, base.Bucket, cause))
}

// CheckLogIsReachable refuses to resume without a bucket from a checkpoint, which may be nil, whose log is in one. From
// is the checkpoint that the user has named, or 0.
func CheckLogIsReachable(c *Config, m *snapshot.Manifest, from uint64) error {
	if c != nil || from != 0 || !m.HasLogInBucket() {
		return nil
	}
	return operator.Permanent(fmt.Errorf("the commits after checkpoint %d are in %s; run once more with that "+
		"-copies-url and stop cleanly, or write their output again with -from %[1]d -allow-repeats", m.ID, m.Bucket))
}
