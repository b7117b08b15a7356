package stores

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// Manifest returns the whole manifest of a checkpoint from a node or, if that has only an excerpt, from a keeper.
func (m *Manager) Manifest(ctx context.Context, node, job string, id uint64) (*snapshot.Manifest, error) {
	manifest, err := m.askManifest(ctx, node, job, id)
	if err != nil || manifest.Excerpt == nil {
		return manifest, err
	}
	all, _ := m.StateDirs(ctx, job) // a replica may stand in for a silent node
	return m.askKeepers(ctx, job, manifest, all)
}

var fromKeeperPoint = failpoint.New("stores.manifest-from-keeper")

// askKeepers returns the manifest of an excerpt from one of some directories. It returns a whole manifest as it is.
func (m *Manager) askKeepers(
	ctx context.Context, job string, of *snapshot.Manifest, all []place.StateDir,
) (*snapshot.Manifest, error) {
	if of.Excerpt == nil {
		return of, nil
	}
	errs := []error{fmt.Errorf("checkpoint %d of job %s is %w; start the nodes that have its manifest, in one of the "+
		"state directories %v", of.ID, job, ErrAbsent, of.Excerpt.Keepers)}
	for _, d := range all {
		if !d.Has(of.ID) || !slices.Contains(of.Excerpt.Keepers, d.Store) {
			continue
		}
		whole, err := m.askManifest(ctx, d.Node, job, of.ID)
		if err == nil && whole.Excerpt == nil {
			fromKeeperPoint.Hit()
			return whole, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// findManifest returns the manifest of a checkpoint from any directory of this node, or else an excerpt.
func (m *Manager) findManifest(j *controlv1.Job, id uint64) (found *snapshot.Manifest, err error) {
	newest := uint64(0) // the directory with the latest checkpoint has the current manifest of a savepoint
	m.eachStateDir(j, func(_ place.StateDir, dir string) {
		_, all, _ := snapshot.ReadManifests(dir) // another directory may have it
		ids := checkpointIDs(all)
		switch i := slices.Index(ids, id); {
		case i < 0:
		case all[i].Excerpt != nil:
			found = cmp.Or(found, all[i])
		case slices.Max(ids) > newest:
			found, newest = all[i], slices.Max(ids)
		}
	})
	if found == nil {
		return nil, fmt.Errorf("node %s does not have checkpoint %d of job %s", m.config.Name, id, j.Job.Name)
	}
	return found, nil
}

func checkpointIDs(all []*snapshot.Manifest) (ids []uint64) {
	for _, m := range all {
		ids = append(ids, m.ID)
	}
	return ids
}

// FetchManifests copies the manifests that only other nodes have to the state directory of this node, without the state
// that they refer to. The leader of an epoch needs the manifest of the latest checkpoint, and this node may have been
// unreachable when it was taken, or have got an excerpt. The caller holds the job's lock.
func (m *Manager) FetchManifests(ctx context.Context, job string) error {
	j := m.job(job)
	latest := control.LatestCheckpoint(j).GetId()
	if latest == 0 {
		return nil
	}
	m.Quarantine(job)
	dir := m.dir(j)
	of, own, err := snapshot.ReadManifests(dir)
	hasLatest := err == nil && slices.Contains(checkpointIDs(own), latest)
	excerpts := slices.DeleteFunc(slices.Clone(own), func(c *snapshot.Manifest) bool {
		return c.Excerpt == nil || c.ID > latest
	})
	if hasLatest && len(excerpts) == 0 {
		return nil
	}

	all, silent := m.StateDirs(ctx, j.Job.Name)
	if hasLatest {
		return m.keepManifests(ctx, j, excerpts, all)
	}
	for {
		listing := place.NewestStateDir(latest, all)
		if listing == nil {
			return errors.Join(slices.Collect(maps.Values(silent))...)
		}
		more, err := m.readManifests(ctx, j, listing, describeCheckpoints(own))
		if err != nil { // a node that has been drained may be gone by now, and a replica has its manifests
			node := listing.Node
			silent[node], all = err, slices.DeleteFunc(all, func(d place.StateDir) bool { return d.Node == node })
			continue
		}

		for _, other := range more {
			// Then the directory comes from a backup, and a replica has the rest of it.
			if slices.Contains(other.Stores(), of.ID) && !slices.Contains(checkpointIDs(own), other.ID) {
				return fmt.Errorf("%s lacks a part of checkpoint %d that it had once", dir, other.ID)
			}
		}
		if err := m.keepManifests(ctx, j, append(excerpts, more...), all); err != nil {
			return err
		}
		m.config.Log.Info("the list of checkpoints comes from another node", "job", j.Job.Name, "node", listing.Node)
		return nil
	}
}

// keepManifests adds manifests to the state directory of this node, with whole ones in place of excerpts. It goes
// on without a manifest that it cannot get, because the job may need only one of the checkpoints.
func (m *Manager) keepManifests(
	ctx context.Context, j *controlv1.Job, some []*snapshot.Manifest, all []place.StateDir,
) (missing error) {
	latest := control.LatestCheckpoint(j).GetId()
	var more []*snapshot.Manifest
	for _, c := range some {
		if whole, err := m.askKeepers(ctx, j.Job.Name, c, all); err == nil {
			more = append(more, whole)
		} else if c.ID == latest {
			missing = err
		}
	}
	m.StopIdle(j.Job.Name)
	to := snapshot.Config{Dir: m.dir(j), Flow: j.Job.Flow, Logger: m.config.Log}
	return errors.Join(missing, addManifests(ctx, to, latest, more))
}

// readManifests reads the manifests of a state directory on any node, unless this node has them. Its own manifest
// of a savepoint is outdated if parts of that have been copied since. The list of its directories does not show that,
// because the parts may have returned to the same directory as other segments.
func (m *Manager) readManifests(
	ctx context.Context, j *controlv1.Job, listing *place.StateDir, own []place.Checkpoint,
) (more []*snapshot.Manifest, err error) {
	latest := control.LatestCheckpoint(j).GetId()
	for _, c := range listing.Checkpoints {
		isKnown := slices.ContainsFunc(own, func(o place.Checkpoint) bool {
			return o.ID == c.ID && (!c.Savepoint && slices.Equal(o.Stores, c.Stores) || !listing.Has(latest))
		})
		if c.ID > latest || isKnown {
			continue
		}
		manifest, err := m.askManifest(ctx, listing.Node, j.Job.Name, c.ID)
		if err != nil {
			return nil, err
		}
		more = append(more, manifest)
	}
	return more, nil
}

// addManifests adds checkpoints to a state directory. The numbers up to the latest checkpoint are not used again, even
// if that is lost.
func addManifests(ctx context.Context, to snapshot.Config, latest uint64, more []*snapshot.Manifest) error {
	s, err := snapshot.Open(to)
	if err != nil {
		return err
	}
	g, err := s.Begin(ctx, 0)
	for _, m := range more {
		if err == nil {
			err = s.Replace(g, m)
		}
	}
	if err == nil && s.NextCheckpoint() <= latest {
		_, err = s.NewWriter(g, latest, "that has been lost", nil)
	}
	return errors.Join(err, s.Close())
}

// deleteHere deletes a checkpoint from all directories of this node.
func (m *Manager) deleteHere(ctx context.Context, j *controlv1.Job, id uint64) error {
	unlock, err := m.config.Jobs.Lock(ctx, j.Job.Name)
	if err != nil {
		return err
	}
	defer unlock()
	dir, open := m.dir(j), m.config.Jobs.Store(j.Job.Name)
	if open == nil {
		m.StopIdle(j.Job.Name)
		defer m.requestComparison()
	}
	if err := m.deleteFrom(ctx, open, dir, id); err != nil || !IsIdle(j) {
		return err // the replicas of an open directory follow it
	}

	// The owners of the replicas may be gone.
	for _, receiver := range m.receivers() {
		for _, c := range receiver.Replicas(j.Identity) {
			if c.Complete {
				err = errors.Join(err, receiver.Change(j.Identity, c.Store, func(dir string) error {
					return m.deleteFrom(ctx, nil, dir, id)
				}))
			}
		}
	}
	return err
}

// deleteFrom deletes a checkpoint from a state directory, if it is there. The store is nil if the directory is closed.
func (m *Manager) deleteFrom(ctx context.Context, s *snapshot.Store, dir string, id uint64) (err error) {
	if s == nil {
		of, all, why := snapshot.ReadManifests(dir)
		if errors.Is(why, fs.ErrNotExist) || why == nil && !slices.Contains(checkpointIDs(all), id) {
			return nil
		} else if why != nil {
			return why
		}
		if s, err = snapshot.Open(snapshot.Config{Dir: dir, Flow: of.Flow, Logger: m.config.Log}); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, s.Close()) }()
	}
	if err = s.Delete(id, true); errors.Is(err, snapshot.ErrNotFound) {
		return nil
	}
	if err == nil {
		err = s.Retain(ctx, nil) // which frees the space
	}
	return err
}
