package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// All nodes of a job run one program. While the nodes of a cluster get another one, a job stays on the old program
// until [place.Successors] says that the new one has more nodes for it. Its replicas then go to these nodes, and the
// job stops once, at a checkpoint. The next epoch is a trial of the new program; see trial.go.

// errUnfit says that a job cannot go on with another program.
var errUnfit = errors.New("the job cannot go on with the other program")

var (
	upgradePoint  = failpoint.New("node.upgrade")
	strandedPoint = failpoint.New("node.stranded")
)

// upgrade stops the job for an epoch on nodes with another program, if they can resume it.
func (e *epoch) upgrade(ctx context.Context, ch *actors.Changer, names []string) error {
	n, j := e.job.node, e.committed()
	if !n.hasReplicas() {
		return fmt.Errorf("%w on %v, because its state has no replicas (-copies)", errUnfit, names)
	}
	if !place.IsSaved(j) || len(j.Checkpoints) == 0 {
		if err := ch.Checkpoint(ctx); err != nil {
			return err
		}
		j = e.committed()
	}
	latest := control.LatestCheckpoint(j).GetId()
	isOther := func(s place.Node) bool { return !slices.Contains(names, s.Name) }
	successors := slices.DeleteFunc(n.reachableNodes(), isOther)
	if len(successors) < len(names) {
		return fmt.Errorf("one of %v has been lost", names)
	}
	all, silent := n.stores.StateDirs(ctx, j.Job.Name)
	for _, name := range names {
		if silent[name] != nil { // no refusal: it may have only just started
			return silent[name]
		}
		if err := n.stores.CheckResume(ctx, name, j.Job.Name, latest); err != nil {
			e.recordRefusal(successors, err)
			return fmt.Errorf("%w: %w", errUnfit, err)
		}
	}

	// The final checkpoint may have state on each node, so each must send its replica to a successor.
	needed, missing := place.ReplicaHolders(j.Job.Nodes, names, latest, all)
	if len(missing) > 0 {
		return fmt.Errorf("waiting until %v have the state of %v, to go on with their program", names, missing)
	}
	e.mu.Lock()
	e.nextBuild = successors[0].Build
	e.mu.Unlock()
	upgradePoint.Hit()
	e.stopFor(place.UpgradeEpoch(j, successors, needed))
	return nil
}

// recordRefusal lets all nodes know why the successors cannot resume the job, unless they do.
func (e *epoch) recordRefusal(successors []place.Node, why error) {
	n, j := e.job.node, e.committed()
	t := place.NewTrial(j, n.build, successors[0].Build, place.Names(successors))
	t.State, t.Reason = controlv1.Trial_STATE_REFUSED, why.Error()
	if !place.MayTry(j, n.reachableNodes()) || t.Reason == j.Trial.GetReason() && t.Build == j.Trial.Build {
		return
	}
	if err := n.propose(&controlv1.Command{SetTrial: place.SetTrial(j, t)}); err != nil {
		e.job.log().Debug("the refusal is recorded after the next check", "err", err)
	}
}

// proposeNext proposes the epoch for which this one has stopped, with err if it has no final checkpoint. A job that
// cannot take one still tries another program, which may be the remedy.
func (e *epoch) proposeNext(next *controlv1.StartRun, err error) error {
	n, j := e.job.node, e.committed()
	e.mu.Lock()
	build := e.nextBuild
	e.mu.Unlock()
	c := &controlv1.Command{Decision: &controlv1.Command_StartRun{StartRun: next}}
	if build != "" && place.MayTry(j, n.reachableNodes()) {
		c.SetTrial = place.SetTrial(j, place.NewTrial(j, n.build, build, next.Nodes))
	} else if err != nil {
		return err
	}
	return n.propose(c)
}
