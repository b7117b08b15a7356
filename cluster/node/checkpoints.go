package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/internal/stores"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// ListCheckpoints lists the checkpoints and savepoints from which a job can resume, the latest first. The job need not
// run.
func (n *Node) ListCheckpoints(
	ctx context.Context, q *nodev1.ListCheckpointsRequest,
) (*nodev1.ListCheckpointsResponse, error) {
	j, err := n.findJob(ctx, q.GetName())
	if err != nil {
		return nil, err
	}
	all, warnings, err := n.checkpoints(ctx, q.Name)
	if err != nil {
		return nil, err
	}

	last, a := j.report().GetFigures().GetCheckpoint(), &nodev1.ListCheckpointsResponse{Warnings: warnings}
	for _, c := range slices.Backward(all) {
		entry := &nodev1.Checkpoint{
			Id: c.ID, Completed: timestamppb.New(c.Completed), Bytes: c.Bytes, Savepoint: c.Savepoint, Label: c.Label,
			Final: c.Final,
		}
		if c.ID == last.GetId() { // only the leader knows how long a checkpoint took, and only of the latest one
			entry.DurationNanos = last.DurationNanos
		}
		a.Checkpoints = append(a.Checkpoints, entry)
	}
	return a, nil
}

// checkpoints returns the checkpoints from which a job can resume, the oldest first. The warnings say why the latest
// checkpoint or a savepoint is not among them. It is an error if the job has checkpoints, and none can be restored.
func (n *Node) checkpoints(ctx context.Context, job string) (all []place.Checkpoint, warnings []string, err error) {
	syncing, cancel := context.WithTimeout(ctx, n.timeouts.Election)
	_ = n.control.ReadBarrier(syncing) // without a leader there is no later checkpoint
	cancel()
	j := n.control.State().GetJobs()[job]
	if j == nil {
		return nil, nil, n.errUnknownJob(job)
	}
	dirs, silent := n.stores.StateDirs(ctx, job)
	latest := control.LatestCheckpoint(j).GetId()
	all, missing := place.Restorable(latest, dirs)
	if now := control.LatestCheckpoint(n.control.State().GetJobs()[job]).GetId(); now != latest {
		all, _ = place.Restorable(now, dirs) // the job has gone on, and may have deleted the earlier ones
		return all, nil, nil
	}

	for _, id := range missing {
		if why := n.stores.CheckRestorable(j, id, dirs); why != nil {
			warnings = append(warnings, why.Error())
		}
	}
	if len(missing) == 0 {
		return all, nil, nil
	}
	code := connect.CodeFailedPrecondition
	for _, why := range silent { // it may have the rest, so nothing is known to be lost
		code, warnings = connect.CodeUnavailable, []string{fmt.Sprintf("checkpoints %d of job %s cannot be read: %v",
			missing, job, why)}
	}
	if len(all) == 0 {
		return nil, nil, connect.NewError(code, errors.New(strings.Join(warnings, "\n")))
	}
	return all, warnings, nil
}

// Export implements [api.Exporter].
func (b backend) Export(ctx context.Context, job string, id uint64, to io.Writer) error {
	if _, err := b.findJob(ctx, job); err != nil {
		return err
	}
	all, _, err := b.checkpoints(ctx, job)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(all, func(c place.Checkpoint) bool { return c.ID == id })
	j := b.control.State().GetJobs()[job]
	if at < 0 || j == nil {
		return connect.NewError(connect.CodeNotFound, fmt.Errorf("job %s has no whole checkpoint %d; checkpoints list "+
			"shows those that it has", job, id))
	}
	if err = b.stores.Export(ctx, j, id, to); err == nil {
		return nil
	}
	if !all[at].Savepoint {
		err = fmt.Errorf("%w; a running job soon removes a checkpoint, so export a savepoint", err)
	}
	return connect.NewError(connect.CodeAborted, fmt.Errorf("export checkpoint %d of job %s: %w", id, job, err))
}

// DeleteCheckpoint deletes a savepoint of a job on all nodes. If the job does not run, it needs all nodes that may have
// the savepoint: another one could bring it back later.
func (n *Node) DeleteCheckpoint(
	ctx context.Context, q *nodev1.DeleteCheckpointRequest,
) (*nodev1.DeleteCheckpointResponse, error) {
	if _, err := n.findJob(ctx, q.GetName()); err != nil {
		return nil, err
	}
	all, _, err := n.checkpoints(ctx, q.Name)
	if err == nil {
		err = checkDeletable(q, all)
	}
	if err != nil {
		return nil, err
	}
	j := n.control.State().GetJobs()[q.Name]
	if unreachable := n.stores.AbsentNodes(j); stores.IsIdle(j) && len(unreachable) > 0 {
		return nil, connect.NewError(connect.CodeUnavailable, fmt.Errorf("delete checkpoint %d of job %s: %s may have "+
			"it, too, and would bring it back; start that node first, or delete it while the job runs",
			q.Checkpoint, q.Name, strings.Join(unreachable, ", ")))
	}

	var nodes []string
	for _, m := range n.members.Nodes() {
		nodes = append(nodes, m.Name)
	}
	if leader := j.GetJob().GetLead(); slices.Contains(nodes, leader) { // first, because the others follow its list
		nodes = append([]string{leader}, place.Without(nodes, []string{leader})...)
	}
	for _, name := range nodes {
		err = errors.Join(err, n.stores.DeleteCheckpoint(ctx, name, q.Name, q.Checkpoint))
	}
	if err != nil {
		return nil, connect.NewError(connect.CodeUnavailable, fmt.Errorf("delete checkpoint %d of job %s: some nodes "+
			"may still have it, so delete it again: %w", q.Checkpoint, q.Name, err))
	}
	return &nodev1.DeleteCheckpointResponse{}, nil
}

// checkDeletable returns nil if a checkpoint may be deleted. The list has all checkpoints of the job, the oldest first.
func checkDeletable(q *nodev1.DeleteCheckpointRequest, all []place.Checkpoint) error {
	refuse := func(code connect.Code, format string, args ...any) error {
		return connect.NewError(code, fmt.Errorf("delete checkpoint %d of job %s: "+format,
			append([]any{q.Checkpoint, q.Name}, args...)...))
	}
	var savepoints []uint64
	for _, c := range all {
		if c.Savepoint {
			savepoints = append(savepoints, c.ID)
		}
	}
	switch at := slices.IndexFunc(all, func(c place.Checkpoint) bool { return c.ID == q.Checkpoint }); {
	case at < 0 && len(savepoints) == 0:
		return refuse(connect.CodeNotFound, "the job has no savepoints")
	case at < 0:
		return refuse(connect.CodeNotFound, "the job's savepoints are %d", savepoints)
	case !all[at].Savepoint:
		return refuse(connect.CodeFailedPrecondition, "it is no savepoint, and goes when later ones are complete")
	case at == len(all)-1:
		return refuse(connect.CodeFailedPrecondition, "it is the latest, from which the job resumes; delete it when "+
			"there is a later one, or the job with all its state (cancel -forget)")
	}
	return nil
}
