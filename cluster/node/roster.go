package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/dataflow/remote"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// The leader of a job changes its nodes within the epoch, while records flow: it adds nodes that have joined the
// cluster, and removes draining nodes, itself last. The cluster confirms that a node takes part before the
// node gets state, and that it has left after it has none.

// changePause is the longest time between two attempts to change the nodes of a job.
const changePause = 2 * time.Second

// followNodes changes the nodes of the epoch as nodes come and drain, until ctx ends. It enters the job's queue only
// when something is due, so that the tuner and the balancer do not take its looks for changes.
func (e *epoch) followNodes(ctx context.Context) {
	n, pauses := e.job.node, remote.Backoff{First: askPause, Max: changePause}
	optional := &mover{epoch: e}
	if probation := n.inquest.suspicion(e.record()).Probation(); probation > 0 {
		env.Wait(ctx, probation) // a change takes a checkpoint, in which a suspect might die before its time
	}
	for ctx.Err() == nil {
		_, news := n.placement()
		var err error
		if e.needsChange() {
			err = e.flow.ChangeHosts(ctx, func(ch *actors.Changer) error { return e.changeNodes(ctx, ch) })
		} else if _, isDue := optional.next(); isDue {
			err = e.flow.ChangeHosts(ctx, func(ch *actors.Changer) error { return optional.move(ctx, ch) })
		}
		if ctx.Err() != nil {
			return
		}
		e.setChangeError(err)
		if err != nil {
			_ = pauses.Pause(ctx)
			continue
		}

		pauses.Reset()
		select {
		case <-news:
		case <-ctx.Done():
		}
	}
}

// needsChange reports whether changeNodes has something to do. While another change is under way, it may report true
// for something that this one will have done.
func (e *epoch) needsChange() bool {
	if e.job.node.checkChanges() != nil || e.syncRecord() != nil {
		return false
	}
	forecast, _ := e.job.node.placement()
	_, isDue := e.nextChange(forecast.For(e.record().Name), true)
	return isDue || !e.hasRecordedHosts() || !e.isSettled() || e.flow.NeedsSpread() || !e.hasReserved()
}

// setChangeError records why the nodes of the job do not change as they should, and logs each new reason.
func (e *epoch) setChangeError(err error) {
	if errors.Is(err, actors.ErrNotRunning) { // the job has its own reason for that
		err = nil
	}
	e.mu.Lock()
	isNew := fmt.Sprint(err) != fmt.Sprint(e.changeError)
	e.changeError = err
	e.mu.Unlock()
	if isNew && err != nil {
		e.job.log().Warn("the nodes of the job do not change yet", "err", err)
	}
}

// changeNodes takes all steps that are due. It looks for the next one after each, so that a drain that begins meanwhile
// does not wait for the changes in the queue.
func (e *epoch) changeNodes(ctx context.Context, ch *actors.Changer) error {
	if err := e.recordHosts(ctx); err != nil {
		return err
	}

	var refusal error // of the nodes with another program
	for {
		forecast, _ := e.job.node.placement()
		c, isDue := e.nextChange(forecast.For(e.record().Name), refusal == nil)
		var err error
		switch {
		case c.Add != "":
			err = e.addNode(ctx, ch, c.Add)
		case c.Remove != "":
			err = e.removeNode(ctx, ch, c.Remove)
		case c.Successor != "":
			return e.handOver(ctx, ch, c.Successor)
		case isDue:
			if refusal = e.upgrade(ctx, ch, c.Upgrade); !errors.Is(refusal, errUnfit) {
				return refusal
			}
		case !e.isSettled():
			err = ch.Settle(ctx)
		case e.flow.NeedsSpread():
			err = e.spread(ctx, ch)
		case !e.hasReserved():
			err = rescaler{e}.Reserve(ctx, e.flow.Parallelism())
		default:
			return refusal
		}
		if err != nil {
			return err
		}
	}
}

// nextChange returns the next step as [place.NextChange] does. The job stays on draining nodes if only they can read
// its input.
func (e *epoch) nextChange(nodes []place.Node, upgrades bool) (place.Change, bool) {
	if place.LocatedSource(e.flow.Plan().Graph) != "" {
		nodes = slices.Clone(nodes)
		for i := range nodes {
			nodes[i].Draining = false
		}
	}
	return place.NextChange(e.committed(), nodes, upgrades)
}

// spread moves tasks to the nodes that have joined.
func (e *epoch) spread(ctx context.Context, ch *actors.Changer) error {
	restarted, err := ch.Spread(ctx)
	if err != nil || restarted == "" {
		return err
	}
	return e.proposeChange(ctx, func(c *controlv1.ChangeJob) { setReason(c, c.Reason, restarted) })
}

// committed returns the job as the cluster has committed it, with the record of this epoch.
func (e *epoch) committed() *controlv1.Job {
	j := e.job.node.control.State().GetJobs()[e.record().Name]
	return &controlv1.Job{
		Job: e.record(), Identity: j.GetIdentity(), Checkpoints: j.GetCheckpoints(), Refusals: j.GetRefusals(),
		Trial: j.GetTrial(),
	}
}

// recordHosts lets the cluster record the hosts of the flow, if its record has others. That happens when a proposal has
// failed or its answer was lost.
func (e *epoch) recordHosts(ctx context.Context) error {
	if err := e.syncRecord(); err != nil || e.hasRecordedHosts() {
		return err
	}
	left := place.Without(e.record().Nodes, e.flow.Hosts())
	err := e.proposeChange(ctx, func(*controlv1.ChangeJob) {})
	if err == nil {
		e.closeNodes(ctx, left...)
	}
	return err
}

func (e *epoch) hasRecordedHosts() bool {
	return slices.Equal(slices.Sorted(slices.Values(e.flow.Hosts())), slices.Sorted(slices.Values(e.record().Nodes)))
}

// withRestart adds to the reason of a change why the job has stopped and started for it, if it has.
func withRestart(reason, restarted string) string {
	if restarted == "" {
		return reason
	}
	return reason + "; stopped at a checkpoint and started again, because " + restarted
}

// setReason sets the reason of a change, and why the job has stopped and started for it, if it has.
func setReason(c *controlv1.ChangeJob, reason, restarted string) {
	c.Reason, c.RestartReason = withRestart(reason, restarted), restarted
}

// tryNode lets a node take part. If the node refuses, it returns the reason, too.
func (e *epoch) tryNode(ctx context.Context, ch *actors.Changer, name string) (refusal, err error) {
	err = ch.AddHost(ctx, name, func(ctx context.Context) error {
		err := e.askNode(ctx, name)
		if connect.CodeOf(err) == connect.CodeFailedPrecondition {
			refusal = api.Plain(err)
		}
		if err != nil {
			return api.Plain(err)
		}
		return e.proposeChange(ctx, func(c *controlv1.ChangeJob) {
			c.Nodes = append(c.Nodes, name)
			setReason(c, name+" joined", "")
		})
	})
	return refusal, err
}

// addNode lets a node take part. If it refuses, the cluster records that, and the job goes on without it.
func (e *epoch) addNode(ctx context.Context, ch *actors.Changer, name string) error {
	refusal, err := e.tryNode(ctx, ch, name)
	if refusal != nil {
		e.job.log().Warn("the job goes on without a node", "node", name, "why", refusal)
		return e.proposeChange(ctx, func(c *controlv1.ChangeJob) {
			c.Refusal = place.RefusalOf(name, refusal.Error(), e.job.node.usableNodes())
		})
	}
	if err == nil {
		e.job.log().Info("a node has joined the running job", "node", name)
	}
	return err
}

// removeNode moves everything away from another node, and ends its part in the job.
func (e *epoch) removeNode(ctx context.Context, ch *actors.Changer, name string) error {
	restarted, err := ch.RemoveHost(ctx, name)
	if err == nil {
		err = e.proposeChange(ctx, func(c *controlv1.ChangeJob) { setReason(c, hasLeft(name), restarted) })
	}
	if err != nil {
		return err
	}
	e.closeNodes(ctx, name)
	e.job.log().Info("a node has left the running job", "node", name)
	return nil
}

// hasLeft returns the reason of a job that a node has left while records flowed.
func hasLeft(node string) string { return node + " left" }

// closeNodes closes the job on nodes that no longer take part in it. A node that does not answer closes it when the
// epoch ends.
func (e *epoch) closeNodes(ctx context.Context, names ...string) {
	ctx, cancel := e.job.node.patiently(ctx)
	defer cancel()
	q := &nodev1.CloseJobRequest{Name: e.record().Name, Run: e.record().Run}
	for _, name := range names {
		if _, err := e.job.node.apiOf(name).CloseJob(ctx, q); err != nil {
			e.job.log().Info("a node that has left the job still has it open", "node", name, "err", api.Plain(err))
		}
	}
}
