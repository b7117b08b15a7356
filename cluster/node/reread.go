package node

import (
	"context"
	"errors"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	nodev1alpha "github.com/flyball-stream/flyball/proto/node/v1alpha"
)

// rereadLabel returns the label by which the flag -reread applies once to all epochs of a submission.
func rereadLabel(r *nodev1.Job) string { return r.GetSubmitted().AsTime().Format(time.RFC3339Nano) }

// RereadTables lets the sources of a job read tables again.
func (n *Node) RereadTables(
	ctx context.Context, q *nodev1alpha.RereadTablesRequest,
) (*nodev1alpha.RereadTablesResponse, error) {
	method := api.Client.RereadTables
	return askLeaderUntilAnswered(ctx, n, q, method, func(e *epoch) (*nodev1alpha.RereadTablesResponse, error) {
		a, err := Reread(ctx, e.flow, q)
		if errors.Is(err, actors.ErrNotRunning) { // another attempt or epoch follows
			err = e.job.errMoving(err)
		}
		return a, err
	})
}

// Reread carries out a request for a job that runs in this process.
func Reread(
	ctx context.Context, j *actors.Job, q *nodev1alpha.RereadTablesRequest,
) (*nodev1alpha.RereadTablesResponse, error) {
	if len(q.Tables) == 0 {
		return nil, connect.NewError(connect.CodeInvalidArgument, errors.New("name a table, or all"))
	}
	switch tables, err := j.Reread(ctx, q.Tables); {
	case err == nil:
		return &nodev1alpha.RereadTablesResponse{Tables: tables}, nil
	case errors.Is(err, actors.ErrNotRereadable):
		return nil, connect.NewError(connect.CodeInvalidArgument, err)
	case errors.Is(err, actors.ErrNotRunning):
		return nil, err
	default:
		return nil, connect.NewError(connect.CodeFailedPrecondition, err)
	}
}
