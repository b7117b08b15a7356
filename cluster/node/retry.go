package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/dataflow/remote"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// maxRetryPause is the longest time until a failed job whose start was refused is submitted again.
const maxRetryPause = 10 * time.Second

// A retrier is a node's part in trying failed jobs under another program.
type retrier struct{ node *Node }

// run submits the failed jobs for which [place.Retrier] names this node, until the node closes. A refusal
// changes nothing, so it does not count as a try: the state may reach the nodes with this program later.
func (x retrier) run() {
	n := x.node
	pauses, logged := remote.Backoff{First: time.Second, Max: maxRetryPause}, map[string]string{}
	for n.ctx.Err() == nil {
		forecast, news := n.placement()
		refusals := map[string]string{}
		for name, j := range n.control.State().GetJobs() {
			if place.Retrier(j, forecast.Nodes) != n.Link.Name || n.checkCaughtUp() != nil {
				continue
			}
			if err := n.job(name).retry(n.ctx, j); err != nil {
				if refusals[name] = err.Error(); refusals[name] != logged[name] {
					n.job(name).log().Warn("the job does not start under this build yet", "err", err)
				}
			}
		}
		logged = refusals
		if len(refusals) > 0 {
			_ = pauses.Pause(n.ctx)
			continue
		}

		pauses.Reset()
		select {
		case <-news:
		case <-n.ctx.Done():
		}
	}
}

// retry submits a failed job as it was, under this node's lead.
func (j *job) retry(ctx context.Context, failed *controlv1.Job) error {
	n, old := j.node, failed.Job
	r := &nodev1.Job{
		Name: old.Name, Flow: old.Flow, Arguments: old.Arguments, Directory: old.Directory, Lead: n.Link.Name,
		State: nodev1.Job_STATE_RUNNING, Submitted: timestamppb.New(n.clock.Wall()), Build: n.build,
		Figures: old.Figures, Parallelism: old.Parallelism,
		FailedBuilds: append(slices.Clone(old.FailedBuilds), old.Build),
		Reason:       fmt.Sprintf("tried again, because it had failed under build %.6s", old.Build),
	}
	if err := n.inquest.checkRun(old); err != nil {
		return err
	}
	f, err := j.build(old) // a death counts against the failed job, because r is new each time
	if err != nil {
		return err
	}
	if control.LatestCheckpoint(failed).GetId() > old.Since {
		f.config.From = 0
	}
	f.config.From = cmp.Or(place.WayBack(failed), f.config.From)
	defer n.placer.forget(r)
	if r.Nodes, err = n.chooseNodes(r, f, true); err != nil {
		return err
	}

	release, err := j.acquire(ctx)
	if err != nil {
		return err
	}
	defer release()
	if err = j.checkFree(r.Flow); err == nil {
		err = j.beginSubmission(ctx, submission{record: r, flow: f, since: &old.Since, retries: failed})
	}
	if err == nil {
		j.log().Info(r.Reason)
	}
	return err
}

// errNoLongerFailed ends a retry because a user has submitted, canceled or forgotten the job meanwhile.
var errNoLongerFailed = errors.New("the job has changed meanwhile")

// cancel cancels a job that has failed, so that no other program tries it again. It returns the job's record
// afterwards, which runs if a retry has come first.
func (x retrier) cancel(ctx context.Context, r *nodev1.Job) (*nodev1.Job, error) {
	n := x.node
	r = proto.CloneOf(r)
	r.State = nodev1.Job_STATE_CANCELED // a record that does not run replaces the one of its epoch
	err := n.proposePut(&controlv1.PutJob{Job: r}, nil)
	if err != nil && !errors.Is(err, control.ErrStale) {
		return nil, err
	}
	// A retry holds the job's lock on its node from its last look at the job to its proposal. CloseJob waits for that.
	for _, name := range place.Without(place.Names(n.reachableNodes()), []string{n.Link.Name}) {
		_, _ = n.apiOf(name).CloseJob(ctx, &nodev1.CloseJobRequest{Name: r.Name, Run: r.Run})
	}
	if release, err := n.job(r.Name).acquire(ctx); err == nil {
		release()
	}
	return n.committedJob(ctx, r.Name)
}
