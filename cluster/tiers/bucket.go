package tiers

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/blob"
)

// A Bucket is a place in a store of objects. A checkpoint is written to a directory and then uploaded. A restore
// downloads it into an empty directory first.
type Bucket struct {
	URL   string // without secrets
	Store blob.Store
	// Path, if set, is the directory of a file:// URL, and takes the place of Store. That store would leave empty
	// directories behind.
	Path  string
	Local string // directory for the checkpoints themselves
}

// Describe implements [Place].
func (b Bucket) Describe() Tier {
	if b.Path != "" {
		return Tier{Name: b.URL, Survives: dirSurvives(b.Path)}
	}
	return Tier{Name: b.URL, Survives: survivesInStore + stats.StoreAt(b.URL).Name}
}

// Checkpoint implements [Place].
func (b Bucket) Checkpoint(ctx context.Context, bytes int64) (c Checkpoint, err error) {
	if b.Path == "" {
		c, err = b.measure(ctx, bytes)
		c.Cached = false // the bytes have come from the store, and a flow reads them from the cache, too
		return c, err
	}
	err = inScratch(b.Path, bytes, func(scratch string) (err error) {
		b.Path = scratch
		if b.Store, err = blob.OpenDir(&url.URL{Scheme: "file", Path: filepath.ToSlash(scratch)}); err == nil {
			c, err = b.measure(ctx, bytes)
		}
		return err
	})
	return c, err
}

func (b Bucket) measure(parent context.Context, bytes int64) (c Checkpoint, err error) {
	ctx, giveUp := context.WithCancelCause(parent)
	defer giveUp(nil)
	objects := &scratchStore{store: b.Store, prefix: ScratchName() + "/", giveUp: giveUp}
	err = inScratch(b.Local, bytes, func(scratch string) (err error) {
		dir := filepath.Join(scratch, "state")
		err = withSaver(ctx, dir, func(s *saver) error {
			w, err := objects.claim(ctx, b.URL, s.store)
			if err != nil {
				return err
			}
			s.published = func(m *snapshot.Manifest) error {
				if err := w.Prepare(ctx, m); err != nil {
					return err
				}
				return w.Publish(ctx, m)
			}
			c, err = s.measure(ctx, bytes)
			return err
		})
		if err == nil {
			err = os.RemoveAll(dir)
		}
		if err == nil && b.Path != "" {
			err = uncache(b.Path)
		}
		if err != nil {
			return err
		}
		return c.restore(ctx, func() (*snapshot.Store, error) { return objects.download(ctx, b.URL, dir) })
	})

	if left := objects.remove(parent); left != nil {
		left = fmt.Errorf("remove %s/%s: %w; delete what is left there", b.URL, objects.prefix, left)
		return c, errors.Join(err, left)
	}
	if err == nil {
		removeAbandonedObjects(parent, b.Store)
	}
	return c, err
}

// claim makes a state directory the owner of the scratch prefix, as a run of a flow does at its start.
func (s *scratchStore) claim(ctx context.Context, name string, store *snapshot.Store) (*remote.Writer, error) {
	s.bucket = remote.New(s, name, slog.New(slog.DiscardHandler))
	found, err := s.bucket.Survey(ctx)
	if err != nil {
		return nil, err
	}
	g := store.Generation()
	if g <= found.Generation() {
		if g, err = store.Begin(ctx, found.Generation()+1); err != nil {
			return nil, err
		}
	}
	return s.bucket.Claim(ctx, remote.Config{
		Generation: g, Store: store, Identity: snapshot.Identity{Flow: flowName}, Retain: 1,
		Read: func(_ context.Context, _ *snapshot.Manifest, r snapshot.Ref) ([]byte, error) {
			return store.Read(r, nil)
		},
	})
}

// download returns a new state directory with the latest checkpoint of the scratch prefix.
func (s *scratchStore) download(ctx context.Context, name, dir string) (*snapshot.Store, error) {
	store, err := snapshot.Open(storeConfig(dir))
	if err != nil {
		return nil, err
	}
	w, err := s.claim(ctx, name, store)
	if err == nil {
		_, err = w.Download(ctx, remote.Local{Identity: snapshot.Identity{Flow: flowName}}, func(remote.Progress) {})
	}
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	return store, nil
}
