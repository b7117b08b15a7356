package stores

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	storesv1 "github.com/flyball-stream/flyball/proto/stores/v1"
)

// A survey asks each node what its disk has of a job. Nothing is recorded for it in advance, so it adds no work to
// checkpoints and commits, and has no knowledge that could be stale.
//
// A running job changes between two answers. So the mark that a copy must reach is set before the copy is read: the
// latest checkpoint by the caller, and the length of each commit log by the first round of questions. If a copy falls
// short in that round, a second round decides.

// Replication lists the copies of a job's state on all nodes and in the shared directory. IsConfirmed says that a
// quorum has just confirmed j; otherwise no copy is called current.
func (m *Manager) Replication(ctx context.Context, j *controlv1.Job, isConfirmed bool) *nodev1.Replication {
	s := survey{
		job: j, isConfirmed: isConfirmed, self: m.config.Name, hasSharedDir: m.shared != nil,
		answers: map[string]*storesv1.ListStateDirsResponse{},
	}
	members := place.Names(m.config.Peers.Members())
	m.ask(ctx, &s, members)
	s.known = slices.Concat(members, m.AbsentNodes(j))
	s.markLogs()

	r := s.replication()
	if slices.ContainsFunc(r.Copies, mayHaveRaced) {
		m.ask(ctx, &s, s.answered())
		r = s.replication()
	}
	return r
}

func mayHaveRaced(c *nodev1.StateCopy) bool {
	return c.Status == behind || c.Status == damaged || c.Status == missing
}

// ask asks some nodes, and replaces the answers of a survey. It leaves out the nodes that fail or are late.
func (m *Manager) ask(ctx context.Context, s *survey, nodes []string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	q := &storesv1.ListStateDirsRequest{Jobs: []string{s.job.Job.Name}, Surveyor: m.config.Name}
	answers := make([]*storesv1.ListStateDirsResponse, len(nodes))
	env.ForEach(nodes, func(i int, node string) {
		var a *storesv1.ListStateDirsResponse
		err, ended := env.Within(m.config.Timeouts.Answer, func() (err error) { // this node's disk ignores ctx
			a, err = call(ctx, m, node, api.ListStateDirs, q)
			return err
		})
		if ended && err == nil {
			answers[i] = a
		}
	})

	clear(s.answers)
	for i, a := range answers {
		if a != nil {
			s.answers[nodes[i]] = a
		}
	}
}

// surveyDirs returns this node's answer to a survey. Unlike [Manager.LocalStateDirs], it includes damaged directories.
func (m *Manager) surveyDirs(j *controlv1.Job, withShared bool) (all []*storesv1.StateDir) {
	m.eachStateDir(j, func(d place.StateDir, dir string) {
		if d.Shared && !withShared {
			return
		}
		var targets []*storesv1.Target
		var damage error
		if !d.Shared { // first, so that the disk is no older than the view of the sender
			targets, damage = m.surveySender(j, d.Store)
		}
		if d.Own {
			damage = cmp.Or(damage, damageOf(m.config.Jobs.Store(j.Job.Name)))
		}

		_, manifests, err := snapshot.ReadManifests(dir)
		d.Checkpoints, d.Replicas = describeCheckpoints(manifests), m.config.Replicas
		to := encodeStateDir(j.Job.Name, d)
		to.Targets = targets
		if err := cmp.Or(damage, err, measureLogs(to, dir, manifests)); err != nil {
			to.Damage = textOf(err)
		}
		all = append(all, to)
	})
	return all
}

// textOf returns the text of an error for a protobuf message. A path in it may have any bytes.
func textOf(err error) string { return strings.ToValidUTF8(err.Error(), "\uFFFD") }

// damageOf returns the damage that an open store has found, and that a restore would meet. The store may be nil.
func damageOf(s *snapshot.Store) error {
	if s == nil {
		return nil
	}
	if id := s.Health().Latest; id != 0 {
		return fmt.Errorf("its part of checkpoint %d cannot be read", id)
	}
	return s.LogDamage()
}

// measureLogs sets the sizes of the commit logs of a directory, given its manifests. It returns an error if a log is
// damaged, or the latest one is missing. Earlier ones may have been cut, or be kept only for a return.
func measureLogs(d *storesv1.StateDir, dir string, manifests []*snapshot.Manifest) error {
	for i, m := range manifests {
		isPast := i < len(manifests)-2 // only the newest checkpoint may be unconfirmed
		if isPast || m.Log == nil || m.Log.InBucket || !slices.Contains(m.Log.Stores, d.Store) {
			continue
		}
		b, err := snapshot.ReadLogFile(dir, m.ID)
		if err != nil && (i == len(manifests)-1 || !errors.Is(err, fs.ErrNotExist)) {
			return fmt.Errorf("read the commit log after checkpoint %d: %w", m.ID, err)
		}
		d.Checkpoints[i].LogBytes = uint64(len(b))
	}
	return nil
}

// surveySender returns the replicas that this node maintains of a state directory, and the damage that their sender
// has found in it.
func (m *Manager) surveySender(j *controlv1.Job, store string) (all []*storesv1.Target, damage error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for s := range m.sent {
		if s.identity != j.Identity || s.store != store || s.ctx.Err() != nil {
			continue
		}
		for i, slot := range s.slots {
			t := &storesv1.Target{Node: slot.node, Shared: i == s.replicas, Complete: slot.retarget != nil}
			if !t.Complete && slot.sender != nil {
				t.UnsentBytes = uint64(slot.sender.Unsent())
			}
			if slot.err != nil && slot.err != errBegun {
				t.Failure = textOf(slot.err)
			}
			all = append(all, t)
		}
		if found := s.damage.Load(); found != nil {
			damage = *found
		}
		break
	}
	return all, damage
}
