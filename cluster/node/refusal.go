package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A node refuses to take part in a job if it builds another plan, sees other files, or has too little memory. The job
// goes on without it, and the leader asks it again from time to time.

// continueWithout proposes an epoch without a node that refuses to take part in the current one.
// If too few nodes would be left, it returns why the node refuses.
func (n *Node) continueWithout(r *nodev1.Job, node string, why error) error {
	j := n.control.State().GetJobs()[r.Name]
	if j.GetJob().GetRun() != r.Run {
		return fmt.Errorf("epoch %d of job %s has been replaced: %w", r.Run, r.Name, why)
	}
	next := place.EpochWithout(j, node, why.Error(), n.usableNodes())
	if next == nil {
		return why
	}
	n.job(r.Name).log().Warn("the job goes on without a node", "node", node, "nodes", next.Nodes, "why", why)
	return n.propose(&controlv1.Command{Decision: &controlv1.Command_StartRun{StartRun: next}})
}

// retryPeriod is the time after which nodes that have refused a job are asked again.
const retryPeriod = 30 * time.Second

// retryRefusals asks nodes that have refused the job again, until ctx ends: a missing directory may be mounted by then,
// or memory be free. A node that agrees takes part again.
func (e *epoch) retryRefusals(ctx context.Context) {
	n := e.job.node
	for env.Wait(ctx, n.retryPeriod); ctx.Err() == nil; env.Wait(ctx, n.retryPeriod) {
		committed, lifted := e.committed(), int(e.job.liftedBars.Load())
		for _, node := range n.usableNodes() {
			bar := place.BarTime(committed, node, lifted)
			if len(place.Accepting(committed, []place.Node{node})) > 0 || n.clock.Wall().Sub(e.began) < bar ||
				slices.Contains(committed.Job.Nodes, node.Name) || !e.wouldTakePart(ctx, node.Name) {
				continue
			}
			if bar > 0 {
				e.job.liftedBars.Add(1)
				e.job.log().Info("trying a node again on which the job has failed", "node", node.Name)
			}
			e.readmit(ctx, committed, node.Name)
		}
		for _, r := range committed.Refusals { // or each node that has ever refused would stay in the cluster's state
			if !slices.Contains(place.Names(n.knownNodes()), r.Node) && n.checkChanges() == nil {
				e.acceptNode(ctx, r.Node)
			}
		}
	}
}

// readmit lets a node take part that no longer refuses the job: in this epoch if it can, or else in the next.
func (e *epoch) readmit(ctx context.Context, committed *controlv1.Job, name string) {
	n := e.job.node
	if n.checkChanges() == nil && e.record().Width > 0 {
		e.acceptNode(ctx, name)
		return
	}
	next := n.epochWith(committed, name)
	if next == nil {
		return
	}
	next.Reason, next.Accepts = name+" can take part again", name
	if err := n.propose(&controlv1.Command{Decision: &controlv1.Command_StartRun{StartRun: next}}); err != nil {
		e.job.log().Info("a node that can take part again does not yet", "node", name, "err", err)
	}
}

// acceptNode asks the cluster to forget the refusal of a node, which can then join the running job.
func (e *epoch) acceptNode(ctx context.Context, name string) {
	if err := e.flow.ChangeHosts(ctx, func(*actors.Changer) error {
		return e.proposeChange(ctx, func(c *controlv1.ChangeJob) { c.Accepts = name })
	}); err != nil {
		e.job.log().Info("a node that can take part again does not yet", "node", name, "err", err)
	}
}

// wouldTakePart reports whether a node would take part in the job now. To find out, the node opens its part of the job
// and closes it again.
func (e *epoch) wouldTakePart(ctx context.Context, name string) bool {
	if err := e.askNode(ctx, name); err != nil {
		e.job.log().Debug("a node still refuses the job", "node", name, "err", api.Plain(err))
		return false
	}
	q := &nodev1.CloseJobRequest{Name: e.record().Name, Run: e.record().Run}
	_, err := e.job.node.apiOf(name).CloseJob(ctx, q)
	return err == nil
}

// epochWith returns the next epoch of a job if a node no longer refuses it, nil if the job does not need the node.
func (n *Node) epochWith(j *controlv1.Job, name string) *controlv1.StartRun {
	j = proto.CloneOf(j)
	j.Refusals = slices.DeleteFunc(j.Refusals, func(r *controlv1.Refusal) bool { return r.Node == name })
	usable := n.usableNodes()
	for i := range usable {
		usable[i].Stable = usable[i].Name == name
	}
	next := place.NextEpoch(j, usable)
	if next == nil || !slices.Contains(next.Nodes, name) {
		return nil
	}
	return next
}
