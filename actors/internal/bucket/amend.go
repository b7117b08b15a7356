package bucket

import (
	"context"

	"github.com/flyball-stream/flyball/actors/snapshot"
)

// Amend gives the bucket another manifest for the last checkpoint of the attempt, which is committed.
func (u *Uploader) Amend(ctx context.Context, m *snapshot.Manifest) error {
	if u == nil {
		return nil
	}
	u.latest = m
	w := u.writer.Load()
	if err := w.Publish(ctx, m.Committed()); err != nil {
		return err
	}
	u.tier.collect(ctx, w)
	return nil
}
