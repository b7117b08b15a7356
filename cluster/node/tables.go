package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// tables reads the tables that jobs serve. The leader of a job finds the owner of a key.
type tables struct{ node *Node }

// GetRow returns the committed row of a key.
func (t tables) GetRow(ctx context.Context, q *nodev1.GetRowRequest) (*nodev1.GetRowResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, api.RowTime)
	defer cancel()
	if q.Name == "" {
		return t.askAllJobs(ctx, q)
	}
	return t.askJob(ctx, q)
}

// askJob asks the leader of a job.
func (t tables) askJob(ctx context.Context, q *nodev1.GetRowRequest) (*nodev1.GetRowResponse, error) {
	return askRunning(ctx, t.node, q, api.Client.GetRow, func(e *epoch) (*nodev1.GetRowResponse, error) {
		return api.ReadRow(ctx, e.flow, q)
	})
}

// askRunning is [askLeader] for a request whose ctx ends after [api.RowTime]. If a client has sent the request, it
// follows the job to its next leader.
func askRunning[Q interface{ GetName() string }, A any](
	ctx context.Context, n *Node, q Q,
	ask func(api.Client, context.Context, Q) (A, error), here func(*epoch) (A, error),
) (A, error) {
	var why error // of the latest request that has not been cut short
	for {
		a, err := askLeader(ctx, n, q, ask, here)
		isLate := connect.CodeOf(err) == connect.CodeDeadlineExceeded
		if err == nil || api.Caller(ctx) != "" || !isRetryable(err) && !isLate && ctx.Err() == nil {
			return a, err
		}
		if why == nil || !isLate && ctx.Err() == nil {
			why = err
		}
		env.Wait(ctx, askPause)
		if isLate || ctx.Err() != nil {
			return a, connect.NewError(connect.CodeUnavailable, fmt.Errorf("job %s has not answered for %v: %w",
				q.GetName(), api.RowTime, api.Plain(why)))
		}
	}
}

// askAllJobs returns the answer of the only job that serves a table. Only the nodes of a job know its tables. So it
// fails if any job does not answer, because that one may have the table, too.
func (t tables) askAllJobs(ctx context.Context, q *nodev1.GetRowRequest) (a *nodev1.GetRowResponse, err error) {
	if err := t.node.checkCaughtUp(); err != nil {
		return nil, connect.NewError(connect.CodeUnavailable, err)
	}
	var serving []string
	for _, j := range t.node.allJobs() {
		r := j.currentRecord()
		if r.Flow == "" || isOver(r) {
			continue
		}
		answer, why := t.askJob(ctx, &nodev1.GetRowRequest{Name: r.Name, Table: q.Table, Key: q.Key})
		switch connect.CodeOf(why) {
		case connect.CodeNotFound, connect.CodeFailedPrecondition, connect.CodeUnimplemented: // or it has just ended
			continue
		case connect.CodeUnavailable:
			return nil, why
		}
		serving, a, err = append(serving, r.Name), answer, cmp.Or(err, why)
	}

	slices.Sort(serving)
	switch {
	case len(serving) == 0:
		return nil, connect.NewError(connect.CodeNotFound, fmt.Errorf("no running job serves a table %q", q.Table))
	case len(serving) > 1:
		return nil, connect.NewError(connect.CodeInvalidArgument, fmt.Errorf("the jobs %s serve a table %q; name one, "+
			"as in /jobs/%s/tables/NAME/KEY", strings.Join(serving, ", "), q.Table, serving[0]))
	}
	return a, err
}
