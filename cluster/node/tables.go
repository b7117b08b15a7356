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

// GetRow returns the committed row of a key. Clients take the code NotFound for a missing row, so it is only for a job
// or table that does not exist, and never for one that is not ready.
func (t tables) GetRow(ctx context.Context, q *nodev1.GetRowRequest) (a *nodev1.GetRowResponse, err error) {
	err = t.answer(ctx, q.Name, func(ctx context.Context) (err error) {
		if q.Name == "" {
			_, a, err = t.askAllJobs(ctx, q)
		} else {
			a, err = t.askJob(ctx, q)
		}
		return err
	})
	return a, err
}

// WatchTable opens the stream of a table at the job's leader. It fails like GetRow.
func (t tables) WatchTable(ctx context.Context, q *nodev1.WatchTableRequest) (s api.TableStream, err error) {
	err = t.answer(ctx, q.Name, func(ctx context.Context) (err error) {
		q := &nodev1.WatchTableRequest{Name: q.Name, Table: q.Table, Key: q.Key}
		if q.Name == "" { // the job is found even if it refuses the key
			lookup := &nodev1.GetRowRequest{Table: q.Table, Key: q.GetKey()}
			if q.Name, _, err = t.askAllJobs(ctx, lookup); q.Name == "" {
				return err
			}
		}
		s, err = askRunning(ctx, t.node, q, api.Relay, func(e *epoch) (api.TableStream, error) {
			return api.WatchTable(ctx, e.flow, q)
		})
		return t.explainStopped(err, q.Name, q.Table)
	})
	return s, err
}

// answer calls ask for a request about a table of a job, or of any job if the name is empty.
func (t tables) answer(ctx context.Context, name string, ask func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, api.RowTime)
	defer cancel()
	if api.Caller(ctx) != "" { // it takes this node for the leader
		if _, err := t.node.findJob(ctx, name); err != nil { // and may have learned of the job first
			return connect.NewError(connect.CodeUnavailable, api.Plain(err))
		}
		return ask(ctx)
	}

	epochs := t.knownEpochs()
	err := ask(ctx)
	if connect.CodeOf(err) == connect.CodeNotFound {
		if outdated := t.checkCurrent(ctx, name, epochs); outdated != nil {
			return connect.NewError(connect.CodeUnavailable, outdated)
		}
	}
	return err
}

// knownEpochs returns the epoch in this node's record of each job.
func (t tables) knownEpochs() map[string]uint64 {
	epochs := map[string]uint64{}
	for _, j := range t.node.allJobs() {
		r := j.currentRecord()
		epochs[r.Name] = r.Run
	}
	return epochs
}

// checkCurrent returns an error if a job, or any job if the name is empty, may run in a later epoch than the known one.
// That epoch may serve other tables.
func (t tables) checkCurrent(ctx context.Context, name string, known map[string]uint64) error {
	if err := t.node.syncIfOutdated(ctx); err != nil {
		return err
	}
	for _, j := range t.node.control.State().GetJobs() {
		if r := j.Job; (name == "" || name == r.Name) && !isOver(r) && r.Run > known[r.Name] {
			return fmt.Errorf("job %s is starting; ask again", r.Name)
		}
	}
	return nil
}

// askJob asks the leader of a job. The code FailedPrecondition says that the job does not run, and may have the table.
func (t tables) askJob(ctx context.Context, q *nodev1.GetRowRequest) (*nodev1.GetRowResponse, error) {
	a, err := askRunning(ctx, t.node, q, api.Client.GetRow, func(e *epoch) (*nodev1.GetRowResponse, error) {
		return api.ReadRow(ctx, e.flow, q)
	})
	return a, t.explainStopped(err, q.Name, q.Table)
}

// explainStopped replaces the error of a job that does not run, if the job is known to lack a table.
func (t tables) explainStopped(err error, name, table string) error {
	if connect.CodeOf(err) == connect.CodeFailedPrecondition && t.node.job(name).lacksTable(table) {
		return connect.NewError(connect.CodeNotFound, fmt.Errorf("job %s has no table %q", name, table))
	}
	return err
}

// lacksTable reports whether the latest epoch of the job has run in this process, and has not served a table.
func (j *job) lacksTable(table string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.outline.epoch != 0 && j.outline.epoch == j.record.Run && !slices.Contains(j.outline.tables, table)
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

// askAllJobs returns the only job that serves a table, and its answer. Only the nodes of a job know its tables. So it
// fails if any job does not answer, because that one may have the table, too.
func (t tables) askAllJobs(
	ctx context.Context, q *nodev1.GetRowRequest,
) (job string, a *nodev1.GetRowResponse, err error) {
	if err := t.node.checkCaughtUp(); err != nil {
		return "", nil, connect.NewError(connect.CodeUnavailable, err)
	}
	var serving, stopped []string
	for _, j := range t.node.allJobs() {
		r := j.currentRecord()
		if r.Flow == "" {
			continue
		}
		if isOver(r) {
			stopped = append(stopped, r.Name)
			continue
		}
		answer, why := t.askJob(ctx, &nodev1.GetRowRequest{Name: r.Name, Table: q.Table, Key: q.Key})
		switch connect.CodeOf(why) {
		case connect.CodeNotFound, connect.CodeUnimplemented:
			continue
		case connect.CodeFailedPrecondition: // it has just ended
			stopped = append(stopped, r.Name)
			continue
		case connect.CodeUnavailable:
			return "", nil, why
		}
		serving, a, err = append(serving, r.Name), answer, cmp.Or(err, why)
	}

	slices.Sort(serving)
	switch {
	case len(serving) == 0:
		return "", nil, t.errNotServed(ctx, q.Table, stopped)
	case len(serving) > 1:
		return "", nil, connect.NewError(connect.CodeInvalidArgument, fmt.Errorf("the jobs %s serve a table %q; name one, "+
			"as in /jobs/%s/tables/NAME/KEY", strings.Join(serving, ", "), q.Table, serving[0]))
	}
	return serving[0], a, err
}

// errNotServed returns the error for a table that no running job serves. The table is unavailable if one of the jobs
// that do not run may have it, as during a deployment.
func (t tables) errNotServed(ctx context.Context, table string, stopped []string) error {
	slices.Sort(stopped)
	for _, name := range stopped {
		if t.node.job(name).lacksTable(table) {
			continue
		}
		_, err := t.askJob(ctx, &nodev1.GetRowRequest{Name: name, Table: table})
		switch {
		case connect.CodeOf(err) == connect.CodeNotFound:
		case t.node.job(name).currentRecord().State == nodev1.Job_STATE_ENDED:
			return connect.NewError(connect.CodeUnavailable, fmt.Errorf("table %q may belong to job %s, which has "+
				"finished and so serves no tables; to run its flow from the beginning, submit it under another name "+
				"(-name)", table, name))
		default:
			return connect.NewError(connect.CodeUnavailable, fmt.Errorf("table %q may belong to job %s, which does "+
				"not run; ask again after its deployment, or submit it", table, name))
		}
	}
	return connect.NewError(connect.CodeNotFound, fmt.Errorf("no running job serves a table %q", table))
}
