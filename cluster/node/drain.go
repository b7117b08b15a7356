package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/internal/stores"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A node drains by telling the others through gossip. The leaders of its jobs then move them away, the owners of its
// replicas send them elsewhere, and the leader of the cluster gives its vote to another server. The node itself sends
// the state of jobs that do not run; see package stores.

// DrainNode moves the work of a node to others, or lets jobs use the node again.
func (n *Node) DrainNode(ctx context.Context, q *nodev1.DrainNodeRequest) (*nodev1.DrainNodeResponse, error) {
	if q.GetName() != n.Link.Name {
		if err := n.checkReachable(q.GetName()); err != nil {
			return nil, err
		}
		return n.apiOf(q.Name).DrainNode(ctx, q)
	}
	if q.Undo {
		n.setDraining(false)
		return &nodev1.DrainNodeResponse{}, nil
	}

	refuse := func(err error) (*nodev1.DrainNodeResponse, error) {
		return nil, connect.NewError(connect.CodeFailedPrecondition, fmt.Errorf("drain node %s: %w", n.Link.Name, err))
	}
	jobs := n.ownJobs()
	if err := cmp.Or(n.checkCaughtUp(), n.checkChanges(), n.checkJobsCanLeave(jobs)); err != nil {
		return refuse(err)
	}
	warnings := n.outputWarnings(jobs)
	n.setDraining(true)
	if err := n.awaitDrained(ctx); err != nil {
		return nil, err
	}
	if err := n.rollout.checkLeft(); err != nil { // other nodes have gone, or have refused a job
		n.setDraining(false)
		return refuse(err)
	}

	a := &nodev1.DrainNodeResponse{Warnings: slices.Concat(warnings, n.restartWarnings(jobs), n.keptWarnings())}
	for _, j := range jobs {
		a.Jobs = append(a.Jobs, j.Job.Name)
	}
	return a, nil
}

// checkReachable returns an error unless another node of that name can be reached.
func (n *Node) checkReachable(name string) error {
	known := n.knownNodes()
	switch i := slices.IndexFunc(known, func(other place.Node) bool { return other.Name == name }); {
	case i < 0:
		return connect.NewError(connect.CodeNotFound, fmt.Errorf("no node %q; there are %v", name, place.Names(known)))
	case known[i].Lost != "":
		return connect.NewError(connect.CodeFailedPrecondition, fmt.Errorf("node %s cannot be reached: %s; jobs go on "+
			"without it, and the command nodes remove takes its vote", name, known[i].Lost))
	}
	return nil
}

// Leave hands as much of the node's work to others as they can take, before [Node.Close]. It returns when that is done
// or ctx ends. The error says which work the node still has.
func (n *Node) Leave(ctx context.Context) error {
	if len(n.reachableNodes()) == 1 || cmp.Or(n.checkCaughtUp(), n.checkChanges()) != nil {
		return nil
	}
	n.setDraining(true)
	return cmp.Or(n.awaitDrained(ctx), n.rollout.checkLeft())
}

func (n *Node) setDraining(draining bool) {
	if n.draining.Swap(draining) == draining {
		return
	}
	if draining {
		n.Log.Info("handing the work of this node to others")
	} else {
		n.Log.Info("jobs may use this node again")
	}
	n.wakeFollower()
}

// drainPause is the time between two looks at the work that a draining node still has.
const drainPause = 20 * time.Millisecond

// awaitDrained waits until the node has no more work that others can take.
func (n *Node) awaitDrained(ctx context.Context) error {
	for withoutLeader := time.Duration(0); ; env.Wait(ctx, drainPause) {
		withoutLeader += drainPause
		if leader, _ := n.control.Leader(); leader != "" {
			withoutLeader = 0
		}

		n.stores.CompareIdle(n.control.State())
		work, why := n.remainingWork(), error(nil)
		switch {
		case !n.draining.Load():
			return connect.NewError(connect.CodeCanceled, fmt.Errorf("the drain of node %s was undone", n.Link.Name))
		case len(work) == 0:
			n.awaitDemotion(ctx)
			return nil
		case withoutLeader > 3*n.timeouts.Election: // nothing moves without one
			why = cmp.Or(n.checkLeader(), control.ErrNoLeader)
		case ctx.Err() != nil:
			why = ctx.Err()
		default:
			continue
		}
		return connect.NewError(connect.CodeDeadlineExceeded, fmt.Errorf("node %s still has %s: %w", n.Link.Name,
			strings.Join(work, ", "), why))
	}
}

// awaitDemotion waits until a quorum knows that this node has no vote, if it has none. The node may hear of that before
// the others do, and they would go on counting it among the voters.
func (n *Node) awaitDemotion(ctx context.Context) {
	if n.control.Vote() != control.NoVote {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, n.timeouts.Answer)
	defer cancel()
	_ = n.control.ReadBarrier(ctx) // if the others have no quorum, this node cannot help them
}

// ownJobs returns the running jobs in which this node takes part, by name.
func (n *Node) ownJobs() (own []*controlv1.Job) {
	all := n.control.State().GetJobs()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if r := all[name].Job; !isOver(r) && slices.Contains(r.Nodes, n.Link.Name) {
			own = append(own, all[name])
		}
	}
	return own
}

// nodesAfterDrain returns the reachable nodes, with this one as draining.
func (n *Node) nodesAfterDrain() []place.Node {
	nodes := n.reachableNodes()
	for i := range nodes {
		nodes[i].Draining = nodes[i].Draining || nodes[i].Name == n.Link.Name
	}
	return nodes
}

// checkJobsCanLeave returns an error if some jobs cannot go on without this node.
func (n *Node) checkJobsCanLeave(jobs []*controlv1.Job) (err error) {
	for _, j := range jobs {
		why := place.CheckDrain(j, n.nodesAfterDrain())
		e := n.job(j.Job.Name).ledEpoch()
		if e != nil && len(j.Job.Nodes) == 1 && errors.Is(e.whyUnchanged(), errUnfit) {
			why = fmt.Errorf("job %s: %w", j.Job.Name, e.whyUnchanged())
		}
		if step := n.job(j.Job.Name).lastOutline().locatedSource; step != "" {
			why = fmt.Errorf("step %q of job %s reads input that only this machine has; stop the job first",
				step, j.Job.Name)
		}
		err = errors.Join(err, why)
	}
	return err
}

// remainingWork lists the work of this node that other nodes can take.
func (n *Node) remainingWork() (work []string) {
	self, own := n.Link.Name, n.ownJobs()
	for _, j := range own {
		switch r := j.Job; {
		case n.checkJobsCanLeave([]*controlv1.Job{j}) != nil:
		case r.Lead == self:
			work = append(work, "the leadership of job "+r.Name)
		default:
			work = append(work, "tasks of job "+r.Name)
		}
	}
	for _, j := range n.rollout.trialsNeeding() {
		if place.IsOnTrial(j) {
			work = append(work, "the old build for a rollback of job "+j.Job.Name)
		}
	}
	for _, j := range n.allJobs() {
		name := j.currentRecord().Name
		isOwn := slices.ContainsFunc(own, func(o *controlv1.Job) bool { return o.Job.Name == name })
		if !isOwn && j.currentStore() != nil {
			work = append(work, "the open state of job "+name)
		}
	}

	if why := n.stores.CheckIdle(); why != nil {
		work = append(work, "state of jobs that do not run ("+strings.ReplaceAll(why.Error(), "\n", "; ")+")")
	}
	if n.replicasCanLeave() && n.stores.Stats().Received > 0 {
		work = append(work, "replicas of other nodes")
	}
	if n.control.Vote() == control.PassingVote {
		work = append(work, "its vote")
	}
	return work
}

// replicasCanLeave reports whether enough other nodes stay for the state of each with all its replicas.
func (n *Node) replicasCanLeave() bool {
	return len(slices.DeleteFunc(n.nodesAfterDrain(), func(o place.Node) bool { return o.Draining })) > n.Cluster.Copies
}

// drainProgress returns the work that this node still has, "" if it has none or is not draining. It adds the reasons of
// jobs that this node leads.
func (n *Node) drainProgress() string {
	if !n.draining.Load() {
		return ""
	}
	text := strings.Join(n.remainingWork(), ", ")
	for _, j := range n.allJobs() {
		if e := j.ledEpoch(); e != nil && e.whyUnchanged() != nil {
			text += fmt.Sprint("; ", e.whyUnchanged())
		}
	}
	return text
}

// outputWarnings names the output of jobs that stays on this machine.
func (n *Node) outputWarnings(jobs []*controlv1.Job) (all []string) {
	for _, j := range jobs {
		if step := n.job(j.Job.Name).lastOutline().locatedSink; step != "" {
			all = append(all, fmt.Sprintf("the output that step %q of job %s has written on node %s stays there",
				step, j.Job.Name, n.Link.Name))
		}
	}
	return all
}

// restartWarnings names the jobs that have not left this node while records flowed, with the reasons.
func (n *Node) restartWarnings(before []*controlv1.Job) (all []string) {
	for _, j := range before {
		now := n.control.State().GetJobs()[j.Job.Name].GetJob()
		if now.GetRun() != j.Job.Run || now.GetRestartReason() != "" {
			all = append(all, fmt.Sprintf("job %s: %s", j.Job.Name, cmp.Or(now.GetReason(), "it has started again")))
		}
	}
	return all
}

// keptWarnings names the parts of a drained node that no other node can take.
func (n *Node) keptWarnings() (all []string) {
	if n.control.Vote() == control.KeptVote {
		all = append(all, fmt.Sprintf("node %s keeps its vote, because there is no other server for it; while it is "+
			"stopped, the cluster survives the loss of one server less", n.Link.Name))
	}
	if n.stores.Stats().Received > 0 {
		all = append(all, fmt.Sprintf("node %s keeps replicas, because too few other nodes are left for them",
			n.Link.Name))
	}
	jobs := n.control.State().GetJobs()
	for _, name := range slices.Sorted(maps.Keys(jobs)) {
		if !stores.IsIdle(jobs[name]) || n.replicasCanLeave() {
			continue
		}
		if dirs, _ := n.stores.LocalStateDirs(jobs[name]); len(dirs) > 0 {
			all = append(all, fmt.Sprintf("job %s does not run, and too few other nodes are left for all replicas of "+
				"its state; keep the disk of node %s, or start another node first", name, n.Link.Name))
		}
	}
	return all
}
