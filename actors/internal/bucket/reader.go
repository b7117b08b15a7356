package bucket

import (
	"context"
	"log/slog"

	"github.com/flyball-stream/flyball/actors/internal/commitlog"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
)

// A Reader reads the manifests and logs in a bucket, without a claim.
type Reader struct {
	remote *remote.Bucket
	found  *remote.Survey // nil before the first Load
}

// NewReader returns the reader of a bucket, or nil if c is nil.
func NewReader(c *Config, log *slog.Logger) *Reader {
	if c == nil {
		return nil
	}
	return &Reader{remote: remote.New(c.Store, c.URL, log)}
}

// Load returns the manifest of a kept checkpoint.
func (r *Reader) Load(ctx context.Context, id uint64) (_ *snapshot.Manifest, err error) {
	if r.found == nil {
		if r.found, err = r.remote.Survey(ctx); err != nil {
			return nil, err
		}
	}
	return r.remote.Load(ctx, r.found, id)
}

// ReadLog returns the log of a checkpoint up to a number. It returns nil if that is not kept, or if r is nil.
func (r *Reader) ReadLog(ctx context.Context, base *snapshot.Manifest, upto uint64) ([]*commitlog.File, error) {
	if r == nil {
		return nil, nil
	}
	return r.remote.PeekLog(ctx, base, upto)
}
