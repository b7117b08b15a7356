package bucket

import (
	"context"
	"errors"
	"log/slog"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
)

// Head returns the newest manifest that a bucket has whole, or nil. It reads neither packs nor the log. C may be nil.
func Head(ctx context.Context, c *Config, log *slog.Logger) (*snapshot.Manifest, error) {
	if c == nil {
		return nil, nil
	}
	return loadHead(ctx, remote.New(c.Store, c.URL, log))
}

// Head is [Head] for a job.
func (t *Tier) Head(ctx context.Context) (*snapshot.Manifest, error) {
	if t == nil {
		return nil, nil
	}
	defer t.wait()()
	return loadHead(ctx, t.remote)
}

func loadHead(ctx context.Context, b *remote.Bucket) (*snapshot.Manifest, error) {
	s, err := b.Survey(ctx)
	if err != nil {
		return nil, err
	}
	m, err := b.Load(ctx, s, 0)
	if errors.Is(err, snapshot.ErrNotFound) {
		return nil, nil
	}
	return m, err
}
