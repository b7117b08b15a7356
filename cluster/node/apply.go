package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/internal/script"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// ApplyJob compares a job with a submission, and stops and submits it as needed. A node does that, not the client:
// clients see passwords masked, so they can neither compare arguments nor submit the old ones again, and a client that
// is killed must not leave the job stopped.
//
// Requests for one job go to its latest leader, which handles one at a time. Otherwise a second request would take the
// job that the first has stopped for one that a user has stopped, and would not restore it after a refusal. For a job
// without a leader the Raft log decides between two submissions, and the loser compares again.

// ApplyJob makes a job run as a submission asks, unless it has finished.
func (n *Node) ApplyJob(ctx context.Context, q *nodev1.ApplyJobRequest) (*nodev1.ApplyJobResponse, error) {
	want := q.GetSubmission().GetJob()
	name := cmp.Or(want.GetName(), want.GetFlow())
	if err := cmp.Or(checkName(name), checkArguments(want.GetArguments())); err != nil {
		return nil, connect.NewError(connect.CodeInvalidArgument, err)
	}
	if err := n.awaitEpoch(ctx, name, 0); err != nil {
		return nil, connect.NewError(connect.CodeUnavailable, err)
	}
	j, done := n.useJob(name)
	defer done()
	a := application{job: j, name: name, request: q.Submission}
	for left := n.timeouts.Patience; ; left -= askPause {
		answer, err := a.try(ctx)
		if connect.CodeOf(err) != connect.CodeAborted || left <= 0 || ctx.Err() != nil {
			return answer, err
		}
		env.Wait(ctx, askPause)
	}
}

// An application is a request to apply a submission to a job.
type application struct {
	job     *job
	name    string
	request *nodev1.SubmitJobRequest
}

// try applies the submission once. The code Aborted says that another request has changed the job meanwhile.
func (a application) try(ctx context.Context) (*nodev1.ApplyJobResponse, error) {
	n := a.job.node
	before, err := a.current(ctx)
	if err != nil {
		return nil, err
	}
	leader := before.GetLead()
	if api.Caller(ctx) == "" && leader != n.Link.Name && slices.Contains(place.Names(n.reachableNodes()), leader) {
		answer, err := n.apiOf(leader).ApplyJob(ctx, &nodev1.ApplyJobRequest{Submission: a.request})
		if connect.CodeOf(err) != connect.CodeUnimplemented { // an earlier release leaves it to this node
			return answer, err
		}
	}

	select {
	case a.job.applying <- struct{}{}:
		defer func() { <-a.job.applying }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if before, err = a.current(ctx); err != nil {
		return nil, err
	}
	return a.apply(n.ctx, before) // to its end, even if the caller goes away
}

// current returns the record of the job, nil if there is none.
func (a application) current(ctx context.Context) (*nodev1.Job, error) {
	r, err := a.job.node.committedJob(ctx, a.name)
	if connect.CodeOf(err) == connect.CodeNotFound {
		return nil, nil
	}
	return r, err
}

// apply applies the submission to a job that has a record, or to a new one.
func (a application) apply(ctx context.Context, before *nodev1.Job) (*nodev1.ApplyJobResponse, error) {
	want := a.request.Job
	same := before.GetFlow() == want.Flow && before.GetDirectory() == want.Directory &&
		slices.Equal(script.WithPlanner(before.GetArguments(), 0), script.WithPlanner(want.Arguments, 0))
	switch {
	case before != nil && before.Flow != want.Flow:
		return nil, connect.NewError(connect.CodeAlreadyExists, errOtherFlow(before))
	case before.GetState() == nodev1.Job_STATE_ENDED:
		answer := &nodev1.ApplyJobResponse{Job: before, Outcome: nodev1.ApplyJobResponse_OUTCOME_FINISHED}
		if !same {
			answer.Warnings = []string{fmt.Sprintf("job %s has finished with other arguments; to run these, choose "+
				"another name (-name), or delete it (cancel -forget)", a.name)}
		}
		return answer, nil
	case same && !isOver(before):
		answer := &nodev1.ApplyJobResponse{Job: before, Outcome: nodev1.ApplyJobResponse_OUTCOME_UNCHANGED}
		if build := a.request.Build; build != "" && build != before.Build && build != a.job.node.build {
			answer.Warnings = []string{fmt.Sprintf("the nodes run another program than build %s, which has submitted "+
				"job %s; to run that one, start it on all nodes", build, a.name)}
		}
		return answer, nil
	}

	q, err := a.prepare(ctx, before)
	switch {
	case err != nil:
		return nil, connect.NewError(connect.CodeFailedPrecondition, err)
	case before == nil || isOver(before):
		return a.start(ctx, before, q)
	}
	return a.update(ctx, before, q)
}

// prepare returns the submission with what the job keeps: a parallelism from a rescale or the tuner, and its progress
// since the checkpoint that its arguments name. It keeps each unless an argument for it changes. The error says why the
// submission would be refused, as far as this node can tell while the job runs.
func (a application) prepare(ctx context.Context, before *nodev1.Job) (*nodev1.SubmitJobRequest, error) {
	q, n := proto.CloneOf(a.request), a.job.node
	q.Job.Name, q.Job.Arguments, q.Parallelism, q.Since = a.name, script.WithPlanner(q.Job.Arguments, 0), 0, nil
	if before == nil {
		return q, nil
	}
	q.FromState = ""
	bare := func(r *nodev1.Job) *nodev1.Job {
		return &nodev1.Job{Name: a.name, Flow: r.Flow, Arguments: r.Arguments, Directory: r.Directory}
	}
	f, err := a.job.build(bare(q.Job))
	if _, err := n.compareProgram(q, f, err); err != nil {
		return nil, err
	}
	if old, err := a.job.build(bare(before)); err == nil { // otherwise the program has changed, and with it the arguments
		if old.config.Parallelism == f.config.Parallelism && old.config.Tune.Mode == f.config.Tune.Mode {
			q.Parallelism = before.Parallelism
		}
		if old.config.From == f.config.From {
			q.Since = &before.Since
		}
	}
	d, cfg := divisionAmong(n.usableNodes()), f.config
	cfg.Parallelism = cmp.Or(int(q.Parallelism), cfg.Parallelism)
	if _, _, err = actors.BoundOn(f.graph, cfg, d.nodes); err != nil || isOver(before) {
		return q, err
	}
	if q.Since != nil && control.LatestCheckpoint(n.control.State().GetJobs()[a.name]).GetId() > *q.Since {
		f.config.From = 0
	}
	f, err = withPlanner(ctx, a.job, bare(q.Job), f, "")
	// With too few nodes, the old arguments would be refused, too.
	if err == nil && slices.Contains(before.Nodes, n.Link.Name) {
		err = d.check(a.job, f.graph, cfg)
	}
	if err == nil {
		err = n.checkSubmission(ctx, a.name, f)
	}
	if err != nil {
		return nil, fmt.Errorf("%w; job %s goes on with its old arguments", err, a.name)
	}
	return q, nil
}

// update stops a running job and submits it again. If that fails, the job goes on as it was.
func (a application) update(
	ctx context.Context, before *nodev1.Job, q *nodev1.SubmitJobRequest,
) (*nodev1.ApplyJobResponse, error) {
	a.job.log().Info("stopping, to go on with other arguments")
	stopped, err := a.job.node.endJob(ctx, a.name, nodev1.StopJobRequest_HOW_STOP)
	if err != nil {
		return nil, err
	}
	if stopped.State == nodev1.Job_STATE_ENDED { // it has finished meanwhile
		return nil, a.errChanged()
	}

	answer, refusal := a.start(ctx, before, q)
	if refusal == nil {
		answer.Outcome = nodev1.ApplyJobResponse_OUTCOME_UPDATED
		if stopped.Reason != "" {
			answer.Warnings = append(answer.Warnings, fmt.Sprintf("%s; job %s has resumed from the checkpoint before, "+
				"and repeats the work since then; a higher -stop-timeout counts from the next update on",
				stopped.Reason, a.name))
		}
	}
	if refusal == nil || connect.CodeOf(refusal) == connect.CodeAborted {
		return answer, refusal
	}
	a.job.log().Warn("the new arguments are refused", "err", api.Plain(refusal))
	outcome := "goes on with its old arguments"
	if err := a.restore(ctx, before); err != nil {
		outcome = fmt.Sprintf("does not start with its old arguments either: %v; repeat the command when that is fixed",
			api.Plain(err))
	}
	return nil, connect.NewError(connect.CodeFailedPrecondition,
		fmt.Errorf("%w; job %s %s", api.Plain(refusal), a.name, outcome))
}

// restore submits a job as it was before a refused update. It tries again while nodes do not answer.
func (a application) restore(ctx context.Context, before *nodev1.Job) error {
	q := &nodev1.SubmitJobRequest{Job: before, Parallelism: before.Parallelism, Since: &before.Since}
	ctx, cancel := context.WithTimeout(ctx, openTime)
	defer cancel()
	for {
		_, err := a.job.node.SubmitJob(ctx, q)
		if !isRetryable(err) || ctx.Err() != nil {
			return err
		}
		env.Wait(ctx, askPause)
	}
}

// start submits a job that does not run, and waits until it has opened its sources and sinks.
func (a application) start(
	ctx context.Context, before *nodev1.Job, q *nodev1.SubmitJobRequest,
) (*nodev1.ApplyJobResponse, error) {
	r, err := a.job.node.SubmitJob(ctx, q)
	if err != nil {
		now, _ := a.current(ctx)
		if now != nil && !proto.Equal(now.Submitted, before.GetSubmitted()) ||
			connect.CodeOf(err) == connect.CodeAlreadyExists {
			err = a.errChanged()
		}
		return nil, err
	}
	answer := &nodev1.ApplyJobResponse{
		Job: r.Job, Warnings: r.Warnings, Outcome: nodev1.ApplyJobResponse_OUTCOME_STARTED,
	}
	return answer, a.awaitOpened(ctx, r.Job)
}

// openTime is how long a job may take to open its sources and sinks before its arguments count as accepted. A large
// state may take longer to restore.
const openTime = time.Minute

// awaitOpened returns an error if a submitted job fails before it has opened its sources and sinks. Only then does it
// turn out that its state does not fit the flow, or that its input is missing.
func (a application) awaitOpened(ctx context.Context, submitted *nodev1.Job) error {
	ctx, cancel := context.WithTimeout(ctx, openTime)
	defer cancel()
	for ; ctx.Err() == nil; env.Wait(ctx, askPause) {
		r, _ := a.job.node.GetJob(ctx, &nodev1.GetJobRequest{Name: a.name})
		switch now := r.GetJob(); {
		case now.GetRun() < submitted.Run: // this node has not applied the submission yet
		case now.State == nodev1.Job_STATE_FAILED:
			return connect.NewError(connect.CodeFailedPrecondition,
				fmt.Errorf("job %s failed: %s", a.name, now.Reason))
		case now.Opened != nil || isOver(now):
			return nil
		}
	}
	return nil
}

func (a application) errChanged() error {
	return connect.NewError(connect.CodeAborted,
		fmt.Errorf("other requests change job %s at the same time; repeat the command", a.name))
}
