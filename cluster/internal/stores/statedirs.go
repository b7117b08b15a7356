package stores

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	storesv1 "github.com/flyball-stream/flyball/proto/stores/v1"
)

// StateDirs returns the state directories and replicas of a job on all nodes, and the nodes that did not answer, with
// the reasons.
func (m *Manager) StateDirs(ctx context.Context, job string) (all []place.StateDir, silent map[string]error) {
	jobs, silent := m.stateDirsOfJobs(ctx, []string{job}, false)
	return jobs[job], silent
}

// stateDirsOfJobs is as StateDirs for several jobs. The result is by the name of the job. If compare is set, the other
// nodes compare the state of idle jobs again.
func (m *Manager) stateDirsOfJobs(
	ctx context.Context, jobs []string, compare bool,
) (all map[string][]place.StateDir, silent map[string]error) {
	nodes := place.Names(m.config.Peers.Members())
	answers, errs := make([]*storesv1.ListStateDirsResponse, len(nodes)), make([]error, len(nodes))
	env.ForEach(nodes, func(i int, node string) {
		q := &storesv1.ListStateDirsRequest{Jobs: jobs, Compare: compare && node != m.config.Name}
		answers[i], errs[i] = call(ctx, m, node, api.ListStateDirs, q)
	})

	all, silent = map[string][]place.StateDir{}, map[string]error{}
	for i, node := range nodes {
		if errs[i] != nil {
			silent[node] = fmt.Errorf("look through the state of jobs: %w", errs[i])
		}
		for _, d := range answers[i].GetDirs() {
			all[d.Job] = append(all[d.Job], decodeStateDir(d))
		}
	}
	for _, some := range all {
		slices.SortFunc(some, func(a, b place.StateDir) int {
			return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Store, b.Store))
		})
	}
	return all, silent
}

// LocalStateDirs returns the state directories and replicas of a job on this node. It leaves out damaged ones.
func (m *Manager) LocalStateDirs(j *controlv1.Job) (all []place.StateDir, err error) {
	m.eachStateDir(j, func(d place.StateDir, dir string) {
		_, manifests, why := snapshot.ReadManifests(dir)
		switch {
		case volume.FailedIO(why):
			m.config.Local.ObserveDisk(why)
			err = errors.Join(err, why)
		case why != nil:
			m.config.Log.Warn("a state directory is left out", "job", j.Job.Name, "err", why)
		default:
			d.Checkpoints = describeCheckpoints(manifests)
			d.Draining, d.Replicas = m.config.Local.Draining(), m.config.Replicas
			all = append(all, d)
		}
	})
	return all, err
}

// describeCheckpoints returns the parts of manifests that other nodes need.
func describeCheckpoints(manifests []*snapshot.Manifest) (all []place.Checkpoint) {
	for _, m := range manifests {
		all = append(all, place.Checkpoint{
			ID: m.ID, Stores: m.Stores(), Completed: m.Created, Savepoint: m.Kind == snapshot.Savepoint, Label: m.Label,
			Final: m.Final, Bytes: m.RestoredBytes(),
		})
	}
	return all
}

// eachStateDir calls f for the state directory that this node has of a job, and for the replicas that it can reach.
func (m *Manager) eachStateDir(j *controlv1.Job, f func(d place.StateDir, dir string)) {
	self, dir := m.config.Name, m.dir(j)
	if of, err := snapshot.Owner(dir); err == nil {
		f(place.StateDir{Node: self, Store: of.ID, Own: true, Sends: m.sendsIdle(of.ID)}, dir)
	} else if !errors.Is(err, fs.ErrNotExist) {
		m.config.Log.Warn("a state directory is left out", "job", j.Job.Name, "err", err)
	}
	for _, receiver := range m.receivers() {
		for _, r := range receiver.Replicas(j.Identity) {
			if r.Complete {
				shared := receiver == m.shared
				sends := !shared && m.sendsIdle(r.Store)
				f(place.StateDir{Node: self, Store: r.Store, Shared: shared, Sends: sends}, r.Dir)
			}
		}
	}
}

func (m *Manager) view() view {
	return view{build: m.config.Build, reachable: m.config.Peers.Reachable(), met: m.config.Peers.Met()}
}

// CheckRestorable returns nil if the nodes that can run a job have all state of a checkpoint, 0 for the latest, in the
// directories that [Manager.StateDirs] has returned. The error names a remedy, and may wrap one of this package.
func (m *Manager) CheckRestorable(j *controlv1.Job, from uint64, all []place.StateDir) error {
	return m.view().checkRestorable(j, m.baseOf(j, from, all), all)
}

// baseOf returns the checkpoint that a start from a checkpoint or commit needs. The job finds out whether the commit
// can be read.
func (m *Manager) baseOf(j *controlv1.Job, from uint64, all []place.StateDir) uint64 {
	latest := control.LatestCheckpoint(j).GetId()
	listing := place.NewestStateDir(latest, all)
	if from == 0 || from > latest || listing == nil || listing.Has(from) {
		return from
	}
	ctx, cancel := env.WithTimeout(m.ctx, m.config.Timeouts.Answer)
	defer cancel()
	manifest, _ := m.askManifest(ctx, listing.Node, j.Job.Name, latest) // without it, the number is not found
	return manifest.BaseOf(from)
}

// AbsentNodes returns the unreachable nodes that may have state of a job.
func (m *Manager) AbsentNodes(j *controlv1.Job) []string { return m.view().absent(j) }

// listPause is the time between two attempts to find the state of a job.
const listPause = 100 * time.Millisecond

// NodesWithState returns the usable nodes that must take part in the next epoch of an idle job, because its own nodes
// lack a part of the checkpoint from which it resumes, 0 for the latest. It fails if that checkpoint cannot be
// restored.
func (m *Manager) NodesWithState(j *controlv1.Job, from uint64, own, usable []string) ([]string, error) {
	if !IsIdle(j) {
		return nil, nil
	}
	ctx, cancel := env.WithTimeout(m.ctx, m.config.Timeouts.Claim)
	defer cancel()
	for {
		all, silent := m.StateDirs(m.ctx, j.Job.Name)
		base := m.baseOf(j, from, all)
		err := m.CheckRestorable(j, base, all)
		if err == nil {
			return place.NodesWithState(cmp.Or(base, control.LatestCheckpoint(j).GetId()), all, own, usable), nil
		}
		if errors.Is(err, ErrLost) && len(silent) == 0 {
			return nil, err
		}
		env.Wait(ctx, listPause) // some nodes may just be connecting
		if ctx.Err() != nil {
			return nil, err
		}
	}
}
