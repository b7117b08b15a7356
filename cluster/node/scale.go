package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/member"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/dataflow/plan"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// RescaleJob changes the parallelism of a running job, and the number of its nodes with it.
func (n *Node) RescaleJob(ctx context.Context, q *nodev1.RescaleJobRequest) (*nodev1.RescaleJobResponse, error) {
	if q.GetParallelism() == 0 {
		return nil, connect.NewError(connect.CodeInvalidArgument, errors.New("a parallelism of 0: want 1 or more"))
	}
	return askLeaderUntilAnswered(ctx, n, q, api.Client.RescaleJob, func(e *epoch) (*nodev1.RescaleJobResponse, error) {
		return changeJob(ctx, e, func() (*nodev1.RescaleJobResponse, error) {
			r, err := e.flow.Rescale(e.ctx, int(q.Parallelism))
			return &nodev1.RescaleJobResponse{
				Previous: uint32(r.Previous), Nodes: r.Hosts, RestartReason: r.Restarted,
			}, err
		})
	})
}

// BalanceJob moves key groups of a running job away from its busiest tasks.
func (n *Node) BalanceJob(ctx context.Context, q *nodev1.BalanceJobRequest) (*nodev1.BalanceJobResponse, error) {
	return askLeaderUntilAnswered(ctx, n, q, api.Client.BalanceJob, func(e *epoch) (*nodev1.BalanceJobResponse, error) {
		return changeJob(ctx, e, func() (*nodev1.BalanceJobResponse, error) {
			summary, err := e.flow.Balance(e.ctx)
			return &nodev1.BalanceJobResponse{Summary: summary}, err
		})
	})
}

// changeJob makes a change of the epoch that this node leads. The change goes on if ctx ends.
func changeJob[A any](ctx context.Context, e *epoch, change func() (*A, error)) (*A, error) {
	var answer *A
	var err error
	done := make(chan error, 1)
	e.job.node.running.Go(func() {
		a, err := change()
		answer = a
		done <- err
	})

	select {
	case err = <-done:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	switch {
	case err == nil:
		return answer, nil
	case errors.Is(err, actors.ErrSuperseded): // if the caller repeated it, it would supersede the later request
	case errors.Is(err, actors.ErrNotRunning) || e.ctx.Err() != nil || e.isReplaced(ctx):
		return nil, e.job.errMoving(err)
	}
	return nil, connect.NewError(connect.CodeFailedPrecondition, api.Plain(err))
}

// A rescaler is the cluster's part in each change of an epoch's parallelism. It implements [actors.Cluster].
type rescaler struct{ *epoch }

// Reserve implements [actors.Cluster]. It asks all nodes, whatever one of them answers, so that each can release.
func (e rescaler) Reserve(ctx context.Context, parallelism int) error {
	if err := e.syncRecord(); err != nil { // another node would open the job again
		return err
	}
	p, err := e.planAt(parallelism)
	if err != nil {
		return err
	}
	n, hosts, cfg := e.job.node, e.flow.Hosts(), e.built.config
	d := division{len(hosts), true}
	cfg.Parallelism = parallelism
	if parallelism != e.flow.Parallelism() {
		d = division{nodes: expectedNodes(e.committed(), n.width(p), n.reachableNodes())}
	}
	if err = d.reserve(e.job, e.built.graph, cfg); err != nil {
		err = fmt.Errorf("%w: %w", actors.ErrNoMemory, err)
	}

	record := proto.CloneOf(e.record())
	record.Parallelism = uint32(parallelism)
	for _, name := range hosts[1:] {
		switch why := e.askNodeFor(ctx, name, record, d); {
		case why == nil || err != nil:
		case connect.CodeOf(why) == connect.CodeFailedPrecondition: // a node that has the job open checks nothing else
			err = fmt.Errorf("%w: %w", actors.ErrNoMemory, api.Plain(why))
		case isRetryable(why): // the attempt fails without the node
			err = fmt.Errorf("it %w on node %s: %w", actors.ErrNotRunning, name, api.Plain(why))
		default:
			err = api.Plain(why)
		}
	}
	if err == nil {
		e.reservedFor.Store(int64(d.nodes))
	}
	return err
}

// Record implements [actors.Cluster].
func (e rescaler) Record(ctx context.Context, parallelism int) error {
	n := e.job.node
	if err := e.syncRecord(); err != nil {
		return err
	}
	p, err := e.planAt(parallelism)
	if err != nil || e.recordedParallelism() == parallelism && e.record().Width == n.width(p) {
		return err
	}
	if err := n.checkChanges(); err != nil {
		return err
	}
	return e.proposeChange(ctx, func(c *controlv1.ChangeJob) {
		c.Parallelism, c.Width = uint32(parallelism), n.width(p)
	})
}

// AddHosts implements [actors.Cluster]. It does not wait until new nodes are stable.
func (e rescaler) AddHosts(ctx context.Context, ch *actors.Changer) error {
	err := cmp.Or(e.job.node.checkChanges(), e.recordHosts(ctx))
	for err == nil {
		c, _ := e.nextChange(place.AllStable(e.job.node.reachableNodes()), false)
		if c.Add == "" {
			break
		}
		err = e.addNode(ctx, ch, c.Add)
	}
	return err
}

// RemoveHosts implements [actors.Cluster].
func (e rescaler) RemoveHosts(ctx context.Context, ch *actors.Changer) error {
	for surplus := e.surplusNode(); surplus != ""; surplus = e.surplusNode() {
		if err := e.removeNode(ctx, ch, surplus); err != nil {
			return err
		}
	}
	return nil
}

// planAt returns the plan of the job at a parallelism.
func (e *epoch) planAt(parallelism int) (*plan.Plan, error) {
	return plan.Compile(e.built.graph, plan.Config{Parallelism: parallelism})
}

// hasReserved reports whether the reservations are for the number of nodes that the job has.
func (e *epoch) hasReserved() bool { return int(e.reservedFor.Load()) == len(e.flow.Hosts()) }

// recordedParallelism returns the parallelism with which the next epoch would start.
func (e *epoch) recordedParallelism() int {
	return cmp.Or(int(e.record().Parallelism), e.built.config.Parallelism, 1)
}

// isSettled reports whether the latest change of parallelism has left nothing to do. The record may differ even after
// the job has settled, because a proposal that has timed out can still be committed.
func (e *epoch) isSettled() bool {
	return e.flow.IsSettled() && e.recordedParallelism() == e.flow.Parallelism()
}

// surplusNode returns the node with the fewest tasks if the job has more nodes than it can use, otherwise "". The
// leader stays.
func (e *epoch) surplusNode() string {
	r := e.record()
	if r.Width == 0 || len(r.Nodes) <= int(r.Width) {
		return ""
	}
	a, hosts := e.flow.Assignment()
	tasks := map[string]int{}
	for _, m := range a.Vertices {
		for _, t := range m.Tasks {
			tasks[hosts[t.Host]]++
		}
	}
	others := place.Without(r.Nodes, []string{r.Lead})
	return slices.MinFunc(others, func(x, y string) int { return tasks[x] - tasks[y] })
}

// checkChanges returns an error if some node does not know the rules by which a job changes within its epoch.
func (n *Node) checkChanges() error {
	nodes := n.members.Nodes()
	if i := slices.IndexFunc(nodes, func(m member.Node) bool { return m.Format < control.ChangeFormat }); i >= 0 {
		return fmt.Errorf("node %s runs an earlier release of Flyball; upgrade all nodes first", nodes[i].Name)
	}
	return nil
}

// proposeChange proposes a change of the job to the cluster. The command has the hosts of the flow and the other
// fields of the record, until edit changes them.
func (e *epoch) proposeChange(ctx context.Context, edit func(c *controlv1.ChangeJob)) error {
	n, r := e.job.node, e.record()
	c := &controlv1.ChangeJob{
		Name: r.Name, Run: r.Run, ExpectLead: n.Link.Name, Nodes: e.flow.Hosts(), Reason: r.Reason,
		RestartReason: r.RestartReason, Parallelism: r.Parallelism, Width: r.Width,
	}
	edit(c)
	ctx, cancel := n.patiently(ctx)
	defer cancel()
	command := &controlv1.Command{Decision: &controlv1.Command_ChangeJob{ChangeJob: c}}
	if err := n.control.Apply(ctx, command); err != nil {
		return err
	}
	_ = e.syncRecord() // the change counts even if the epoch has ended with it or since
	return nil
}
