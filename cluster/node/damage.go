package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// A node whose part of the latest checkpoint is damaged repairs it from a replica before it takes part in an epoch. If
// that fails or takes too long, it refuses the job, which then reads the replica in its place. It agrees again once the
// others have completed a checkpoint without it.

var damagedStatePoint = failpoint.New("node.state-damaged")

// damageOf returns the damage of a state directory's part of the latest checkpoint of a job, or nil.
func (n *Node) damageOf(job string, s *snapshot.Store) *snapshot.Damage {
	latest := control.LatestCheckpoint(n.control.State().GetJobs()[job]).GetId()
	if latest == 0 || s == nil {
		return nil
	}
	_, err := s.LoadOwn(latest)
	if d, ok := errors.AsType[snapshot.Damage](err); ok && !volume.FailedIO(err) {
		return &d
	}
	return nil
}

// noteDamage remembers the damage that an epoch has met. A changed byte shows only when it is read, so the next epoch
// would not see it in time.
func (j *job) noteDamage(s *snapshot.Store) {
	if d := j.node.damageOf(j.currentRecord().Name, s); d != nil {
		j.damage.Store(&knownDamage{s.ID(), *d})
	}
}

// knownDamage is damage with the identity of the state directory in which it was found.
type knownDamage struct {
	store string
	snapshot.Damage
}

// checkDamage returns an error if this node must stay out of an epoch, for which it has opened a state directory.
func (j *job) checkDamage(s *snapshot.Store, cfg actors.Config) error {
	latest := cfg.Epoch.Durable
	if goesBack := cfg.From != 0 && latest <= cfg.Since; goesBack || !j.node.hasReplicas() {
		return nil
	}
	j.noteDamage(s)
	d := j.damage.Load()
	if d == nil || d.store != s.ID() || d.Checkpoint != latest {
		return nil
	}
	damagedStatePoint.Hit()
	if repairStore(j.node, cfg.Epoch.Job, s, latest) {
		j.damage.Store(nil)
		return nil
	}
	return fmt.Errorf("the state on node %s is damaged: %w; check its disk. If the job does not go on with the "+
		"replicas, move %s away", j.node.Link.Name, d.Damage, cfg.Dir)
}

// repairStore scrubs and repairs a job's state directory, in less time than its leader waits for the node.
// It reports whether a checkpoint is whole then.
func repairStore(n *Node, job string, s *snapshot.Store, checkpoint uint64) bool {
	ctx, cancel := context.WithTimeout(n.ctx, n.timeouts.Patience/2)
	defer cancel()
	s.SetSource(ctx, n.stores.Source(job, s.ID()))
	if s.Scrub(ctx, snapshot.FullSpeed) != nil || s.CheckFiles() != nil {
		return false
	}
	_ = s.Repair(ctx) // the store goes on trying for other checkpoints, and logs its errors
	return !s.Health().IsDamaged(checkpoint)
}
