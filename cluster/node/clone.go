package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/link"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// A copy of a node's directory has the node's identity in Raft, and a copy of a job's directory has the identity of its
// store. Two holders of the first would vote twice, and two of the second would overwrite each other's replicas.

var (
	clonePoint       = failpoint.New("node.clone")
	copiedStatePoint = failpoint.New("node.state-copied")
)

// A cloneWatch ends a node that is the second holder of its identity. Most are refused at their start; see checkName.
// The others have started together with the first holder, during a partition, or among nodes of an earlier release.
type cloneWatch struct{ node *Node }

// run watches until the node closes. The evidence must last, because a node that was renamed hears of its former self.
func (w cloneWatch) run() {
	n := w.node
	for lasted := time.Duration(0); n.ctx.Err() == nil; env.Wait(n.ctx, n.timeouts.Election) {
		switch err := w.check(); {
		case err == nil:
			lasted = 0
		case lasted < n.timeouts.Claim:
			lasted += n.timeouts.Election
		default:
			clonePoint.Hit()
			n.disk.fail(err)
		}
	}
}

// check returns an error if an older member has the node's identity and answers, or if no other member has it and the
// node is refused as a clone. So of two clones that know of each other, one stays.
func (w cloneWatch) check() error {
	n := w.node
	ctx, cancel := context.WithTimeout(n.ctx, n.timeouts.Answer)
	defer cancel()
	for _, m := range n.members.Nodes() {
		if m.ID != n.control.Self().ID || m.Name == n.Link.Name {
			continue
		}
		if cmp.Or(cmp.Compare(m.Started, n.started.UnixNano()), cmp.Compare(m.Name, n.Link.Name)) > 0 {
			return nil
		}
		name, err := n.network.Ask(ctx, n.reachableAddress(m.Address))
		if name == m.Name || errors.Is(err, link.ErrClone) {
			return fmt.Errorf("%w: its directory and that of node %s, which has started first, are copies of the same "+
				"one: %s", link.ErrClone, m.Name, link.CloneRemedy)
		}
	}
	for address := range n.members.Unreachable() {
		if !errors.Is(n.members.Cause(address), link.ErrClone) {
			continue
		}
		if _, err := n.network.Ask(ctx, n.reachableAddress(address)); errors.Is(err, link.ErrClone) { // it still does
			return err
		}
	}
	return nil
}

// checkStore returns an error if the state directory that this node has opened for an epoch is damaged or a copy. The
// caller holds the lock, and has not begun to replicate the directory.
//
// It asks the other nodes only about a directory with checkpoints that this process has not used before, so a failover
// does not wait for them.
func (j *job) checkStore(s *snapshot.Store, cfg actors.Config) error {
	if err := j.checkDamage(s, cfg); err != nil {
		return err
	}
	if n := j.node; s.ID() != j.ownStore && len(s.List()) > 0 {
		ctx, cancel := env.WithTimeout(n.ctx, n.timeouts.Answer)
		defer cancel()
		latest := control.LatestCheckpoint(n.control.State().GetJobs()[cfg.Epoch.Job])
		dirs, _ := n.stores.StateDirs(ctx, cfg.Epoch.Job) // if the original is silent now, the flow finds the two later
		if err := place.CheckOwner(n.Link.Name, latest, dirs); err != nil {
			copiedStatePoint.Hit()
			return fmt.Errorf("%w; move %s away", err, cfg.Dir)
		}
	}
	j.ownStore = s.ID()
	return nil
}
