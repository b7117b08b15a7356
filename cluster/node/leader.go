package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// The leader of a job answers requests about it, whichever node is asked. While the job moves to other nodes it may
// have no leader that can answer. A node then refuses with [connect.CodeAborted], and the node that was asked first
// turns to the next leader.

// isOver reports whether a job has ended, for whatever reason.
func isOver(r *nodev1.Job) bool { return r.GetState() > nodev1.Job_STATE_WAITING }

// findJob returns a job that was submitted at any node.
func (n *Node) findJob(ctx context.Context, name string) (*job, error) {
	if err := n.awaitEpoch(ctx, name, 0); err != nil {
		return nil, connect.NewError(connect.CodeUnavailable, err)
	}
	n.mu.Lock()
	j := n.jobs[name]
	n.mu.Unlock()
	if j != nil && j.currentRecord().Flow != "" {
		return j, nil
	}
	return nil, n.errUnknownJob(name)
}

// errUnknownJob refuses a request about a job that does not exist, and lists the existing ones.
func (n *Node) errUnknownJob(name string) error {
	var names []string
	for _, j := range n.allJobs() {
		if r := j.currentRecord(); r.Flow != "" {
			names = append(names, r.Name)
		}
	}
	slices.Sort(names)
	why := "there are none"
	if len(names) > 0 {
		why = "there are " + strings.Join(names, ", ")
	}
	return connect.NewError(connect.CodeNotFound, fmt.Errorf("no job %q; %s", name, why))
}

// otherLeader returns the node that leads the job, "" if this node does or the job has no leader. It returns an error
// if another node takes this one for the leader.
func (j *job) otherLeader(ctx context.Context) (leader string, err error) {
	leader, self := j.currentRecord().Lead, j.node.Link.Name
	switch {
	case leader == self:
		return "", nil
	case api.Caller(ctx) == "" || leader == "":
		return leader, nil
	}
	return "", j.errMoving(fmt.Errorf("%s leads it and not %s", leader, self))
}

// errMoving refuses a request that the job's next epoch can fulfill.
func (j *job) errMoving(why error) error {
	err := fmt.Errorf("job %s is about to go on: %w", j.currentRecord().Name, why)
	return connect.NewError(connect.CodeAborted, err)
}

// isRetryable reports whether a request to a job's leader failed because the leader cannot be reached, or because the
// job is moving to another one. The next leader may then answer the same request.
func isRetryable(err error) bool {
	code := connect.CodeOf(err)
	return err != nil && (code == connect.CodeAborted || code == connect.CodeUnavailable)
}

// routeToLeader has the current leader of a job answer a request. If another node leads, it sends the request there
// with ask, which is the method of the node API. If this node leads, or no node does, it calls here.
func routeToLeader[Q interface{ GetName() string }, A any](
	ctx context.Context, n *Node, q Q,
	ask func(api.Client, context.Context, Q) (A, error), here func(*job) (A, error),
) (a A, err error) {
	j, err := n.findJob(ctx, q.GetName())
	if err != nil {
		return a, err
	}
	leader, err := j.otherLeader(ctx)
	switch {
	case err != nil:
		return a, err
	case leader != "":
		return ask(n.apiOf(leader), ctx, q)
	}
	return here(j)
}

// askLeader is routeToLeader for a request that needs a running job. It calls here with the epoch that this node leads.
func askLeader[Q interface{ GetName() string }, A any](
	ctx context.Context, n *Node, q Q,
	ask func(api.Client, context.Context, Q) (A, error), here func(*epoch) (A, error),
) (A, error) {
	return routeToLeader(ctx, n, q, ask, func(j *job) (a A, err error) {
		e, err := j.awaitLedEpoch(ctx)
		if err != nil {
			return a, err
		}
		return here(e)
	})
}

// askPause is the time between two attempts to ask the leader of a job.
const askPause = 100 * time.Millisecond

// askLeaderUntilAnswered is askLeader, but repeats the request while the job moves, until the next leader answers. A
// request from another node is not repeated, because that node repeats it.
func askLeaderUntilAnswered[Q interface{ GetName() string }, A any](
	ctx context.Context, n *Node, q Q,
	ask func(api.Client, context.Context, Q) (A, error), here func(*epoch) (A, error),
) (a A, err error) {
	for left := n.timeouts.Patience; ; left -= askPause {
		a, err = askLeader(ctx, n, q, ask, here)
		switch {
		case !isRetryable(err) || api.Caller(ctx) != "" || ctx.Err() != nil:
			return a, err
		case left <= 0:
			return a, n.errNoLeader(q.GetName(), err)
		}
		env.Wait(ctx, askPause)
	}
}

// errNoLeader is the error of a request that no leader of a job has answered for a long time.
func (n *Node) errNoLeader(job string, why error) error {
	return connect.NewError(connect.CodeDeadlineExceeded, fmt.Errorf("no leader of job %s has answered for %v: %w; to "+
		"end it all the same, cancel it", job, n.timeouts.Patience, api.Plain(why)))
}

// GetJob describes a job. If the leader does not answer, this node returns the record that it has.
func (n *Node) GetJob(ctx context.Context, q *nodev1.GetJobRequest) (*nodev1.GetJobResponse, error) {
	if api.Caller(ctx) != "" {
		return n.getJob(ctx, q)
	}
	outdated := n.syncIfOutdated(ctx)
	if r := n.control.State().GetJobs()[q.Name].GetJob(); isOver(r) && outdated == nil {
		return &nodev1.GetJobResponse{Job: r}, nil // its leader may not know yet
	}
	a, err := n.getJob(ctx, q)
	if err == nil && outdated != nil && a.Job.Reason == "" {
		a.Job = proto.CloneOf(a.Job)
		a.Job.Reason = outdated.Error()
	}
	return a, err
}

// unlessSilent returns a method of the node API that does not ask a silent leader. It returns an error at once,
// where the request would wait until the leader is lost.
func unlessSilent[Q interface{ GetName() string }, A any](
	n *Node, ask func(api.Client, context.Context, Q) (A, error),
) func(api.Client, context.Context, Q) (A, error) {
	return func(c api.Client, ctx context.Context, q Q) (a A, err error) {
		if err := n.checkSilence(n.job(q.GetName()).currentRecord().Lead); err != nil {
			return a, connect.NewError(connect.CodeUnavailable, err)
		}
		return ask(c, ctx, q)
	}
}

func (n *Node) getJob(ctx context.Context, q *nodev1.GetJobRequest) (*nodev1.GetJobResponse, error) {
	ask := unlessSilent(n, api.Client.GetJob)
	a, err := routeToLeader(ctx, n, q, ask, func(j *job) (*nodev1.GetJobResponse, error) {
		return &nodev1.GetJobResponse{Job: j.report()}, nil
	})
	if !isRetryable(err) || api.Caller(ctx) != "" {
		return a, err
	}
	r := n.job(q.Name).currentRecord()
	if r.Flow == "" {
		return a, err
	}
	r = proto.CloneOf(report.WithoutLeader(r, api.Plain(err)))
	r.Absences = n.absences(q.Name)
	return &nodev1.GetJobResponse{Job: r}, nil
}

// ListJobs lists the jobs of the cluster.
func (n *Node) ListJobs(ctx context.Context, _ *nodev1.ListJobsRequest) (*nodev1.ListJobsResponse, error) {
	if err := n.checkCaughtUp(); err != nil {
		return nil, connect.NewError(connect.CodeUnavailable, err)
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	answers, asked := make(chan *nodev1.Job), 0
	for _, j := range n.allJobs() {
		r := j.currentRecord()
		if r.Flow == "" {
			continue
		}
		asked++
		n.running.Go(func() {
			a, err := n.GetJob(ctx, &nodev1.GetJobRequest{Name: r.Name})
			if err != nil {
				a = &nodev1.GetJobResponse{Job: report.WithoutLeader(r, api.Plain(err))}
			}
			answers <- a.Job
		})
	}

	a := &nodev1.ListJobsResponse{}
	for range asked {
		a.Jobs = append(a.Jobs, <-answers)
	}
	slices.SortFunc(a.Jobs, func(a, b *nodev1.Job) int { return strings.Compare(a.Name, b.Name) })
	return a, nil
}

// TakeSavepoint takes a savepoint of a job.
func (n *Node) TakeSavepoint(
	ctx context.Context, q *nodev1.TakeSavepointRequest,
) (*nodev1.TakeSavepointResponse, error) {
	method := api.Client.TakeSavepoint
	return askLeaderUntilAnswered(ctx, n, q, method, func(e *epoch) (*nodev1.TakeSavepointResponse, error) {
		id, err := e.flow.Savepoint(ctx, q.Label)
		// Another attempt or epoch follows if this one has ended, or has lost a node.
		if errors.Is(err, actors.ErrNotRunning) || errors.Is(err, message.ErrAbsent) ||
			err != nil && e.isReplaced(ctx) {
			err = e.job.errMoving(err)
		}
		return &nodev1.TakeSavepointResponse{Checkpoint: id}, err
	})
}
