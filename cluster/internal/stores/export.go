package stores

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	storesv1 "github.com/flyball-stream/flyball/proto/stores/v1"
)

// Export writes a checkpoint of a job as an archive, with the parts of all nodes. It takes no lock, so the job may run
// meanwhile. It fails if the checkpoint is removed before it has been read.
func (m *Manager) Export(ctx context.Context, j *controlv1.Job, id uint64, to io.Writer) error {
	dirs, _ := m.StateDirs(ctx, j.Job.Name) // a replica may stand in for a silent node
	listing := place.NewestStateDir(control.LatestCheckpoint(j).GetId(), dirs)
	if listing == nil {
		return errors.New("no node has it")
	}
	manifest, err := m.Manifest(ctx, listing.Node, j.Job.Name, id)
	if err != nil {
		return err
	}

	if manifest.Log != nil && IsIdle(j) && id == control.LatestCheckpoint(j).GetId() {
		return errors.New("the job has ended without a final checkpoint, and later commits may be in its log; submit " +
			"and stop it, and export the checkpoint of that stop")
	}

	parts := map[string]*segmentReader{}
	for store, own := range manifest.ByStore() {
		encoded, err := own.MarshalBinary()
		if err != nil {
			return err
		}
		p := &segmentReader{m: m, next: &storesv1.ReadSegmentsRequest{Job: j.Job.Name, Store: store, Manifest: encoded}}
		for _, d := range dirs {
			if d.Store == store && d.Has(id) && d.Own {
				p.holders = slices.Insert(p.holders, 0, d.Node)
			} else if d.Store == store && d.Has(id) {
				p.holders = append(p.holders, d.Node)
			}
		}
		parts[store] = p
		defer p.close()
	}
	return snapshot.WriteArchive(ctx, to, j.Identity, manifest, func(r snapshot.Ref) ([]byte, error) {
		return parts[r.Store].read(ctx, r)
	})
}
