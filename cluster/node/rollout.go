package node

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/flyball-stream/flyball/cluster/internal/place"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A rollout is a node's part in an update of the cluster's program, whichever node leads the jobs.
type rollout struct {
	node      *Node
	hasGoneOn atomic.Bool // the node has let the update go on
}

// failTrial returns the command for a job that has failed, given its last record and the command that ends it. A job on
// trial goes back if it can.
func (o *rollout) failTrial(r *nodev1.Job, end *controlv1.Command) *controlv1.Command {
	n := o.node
	j := n.control.State().GetJobs()[r.Name]
	if r.State != nodev1.Job_STATE_FAILED || r.Failure.GetStopping() || !place.IsOnTrial(j) || j.Job.Run != r.Run {
		return end
	}
	if back := place.GoBack(j, n.reachableNodes(), r.Reason); back != nil {
		return back
	}
	end.SetTrial = place.Verdict(j, controlv1.Trial_STATE_FAILED, r.Reason).SetTrial
	end.GetEndJob().Reason += fmt.Sprintf("\nbuild %.6s has failed its trial, and the job cannot roll back at once; it "+
		"is tried again under the old program, so keep or put that on the nodes", j.Trial.Build)
	return end
}

// check returns an error while an update to this node's program must not go on to the next node. After it has
// returned nil once it always does, so that no later update makes all nodes unready at once.
func (o *rollout) check() error {
	n := o.node
	if o.hasGoneOn.Load() {
		return nil
	}
	nodes := n.reachableNodes()
	for _, j := range n.control.State().GetJobs() {
		unmet := place.Without(j.Job.Nodes, place.Names(nodes))
		if !isOver(j.Job) && len(nodes) == 1 && len(unmet) > 0 && !n.isAlone() {
			return fmt.Errorf("node %s has not met %v yet", n.Link.Name, unmet)
		}
		if err := place.CheckRollout(j, nodes, n.build); err != nil {
			return err
		}
	}
	o.hasGoneOn.Store(true)
	return nil
}

// trialsNeeding returns the jobs that have left this node for a trial, and may have to come back.
func (o *rollout) trialsNeeding() (jobs []*controlv1.Job) {
	n := o.node
	for _, j := range n.control.State().GetJobs() {
		t := j.Trial
		if (place.IsOnTrial(j) || place.AwaitsOldBuild(j)) && t.OldBuild == n.build &&
			slices.Contains(t.OldNodes, n.Link.Name) {
			jobs = append(jobs, j)
		}
	}
	return jobs
}

// checkLeft returns an error if, after a drain, some job cannot go on without this node.
func (o *rollout) checkLeft() error {
	n := o.node
	err := n.checkJobsCanLeave(n.ownJobs())
	for _, j := range o.trialsNeeding() {
		err = errors.Join(err, fmt.Errorf("job %s: %s", j.Job.Name, place.DescribeTrial(j, n.reachableNodes())))
	}
	return err
}
