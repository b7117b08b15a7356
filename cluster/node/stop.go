package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// StopJob ends a job and waits until it is over. It may also delete the job's state.
func (n *Node) StopJob(ctx context.Context, q *nodev1.StopJobRequest) (*nodev1.StopJobResponse, error) {
	how := max(q.GetHow(), nodev1.StopJobRequest_HOW_STOP)
	if api.Caller(ctx) != "" { // another node asks this one as the leader
		r, err := n.endEpoch(ctx, q.Name, how)
		return &nodev1.StopJobResponse{Job: r}, err
	}

	forget := how == nodev1.StopJobRequest_HOW_FORGET
	r, err := n.committedJob(ctx, q.Name)
	cancelsFailed := r.GetState() == nodev1.Job_STATE_FAILED && how >= nodev1.StopJobRequest_HOW_CANCEL
	if cancelsFailed {
		r, err = retrier{n}.cancel(ctx, r)
	}
	switch {
	case err != nil:
		return nil, err
	case !isOver(r):
		r, err = n.endJob(ctx, q.Name, min(how, nodev1.StopJobRequest_HOW_CANCEL))
	case !forget && !cancelsFailed:
		return nil, errNotRunning(r)
	}
	if forget && err == nil {
		r = proto.CloneOf(r) // its summary may get a warning
		err = n.job(q.Name).forgetOnAllNodes(ctx, r)
	}
	return &nodev1.StopJobResponse{Job: r}, err
}

// committedJob returns the record of a job after a read barrier.
func (n *Node) committedJob(ctx context.Context, name string) (*nodev1.Job, error) {
	ctx, cancel := n.patiently(ctx)
	defer cancel()
	if err := n.control.ReadBarrier(ctx); err != nil {
		return nil, connect.NewError(connect.CodeUnavailable, err)
	}
	if j := n.control.State().GetJobs()[name]; j != nil {
		return j.Job, nil
	}
	return nil, n.errUnknownJob(name)
}

// endEpoch asks the leader of a job to end the current epoch.
func (n *Node) endEpoch(ctx context.Context, name string, how nodev1.StopJobRequest_How) (*nodev1.Job, error) {
	q := &nodev1.StopJobRequest{Name: name, How: how}
	a, err := askLeader(ctx, n, q, api.Client.StopJob, func(e *epoch) (*nodev1.StopJobResponse, error) {
		r, err := e.requestEnd(ctx, how)
		return &nodev1.StopJobResponse{Job: r}, err
	})
	return a.GetJob(), err
}

// endJob ends one epoch of a job after another, until none follows. If the leader cannot cancel the job, the cluster
// commits the end of the job, and no other epoch begins.
func (n *Node) endJob(ctx context.Context, name string, how nodev1.StopJobRequest_How) (*nodev1.Job, error) {
	asking, cancels := ctx, how == nodev1.StopJobRequest_HOW_CANCEL
	if cancels {
		var cancel context.CancelFunc
		asking, cancel = n.patiently(ctx)
		defer cancel()
	}
	for left := n.timeouts.Patience; ; left -= askPause {
		r, err := n.endEpoch(asking, name, how)
		if err == nil || ctx.Err() != nil {
			return r, err
		}
		now, unknown := n.committedJob(ctx, name)
		switch {
		case unknown != nil || isOver(now): // an earlier request may have ended it
			return now, unknown
		case cancels:
			if err := n.endWithoutLeader(now, err); err != nil && !errors.Is(err, control.ErrStale) {
				return nil, connect.NewError(connect.CodeUnavailable, err)
			}
		case !isRetryable(err):
			return nil, err
		case left <= 0:
			return nil, n.errNoLeader(name, err)
		}
		env.Wait(ctx, askPause)
	}
}

// endWithoutLeader proposes that a job is canceled though its leader has not ended it.
func (n *Node) endWithoutLeader(r *nodev1.Job, why error) error {
	r = proto.CloneOf(r)
	r.State, r.Reason, r.Ended = nodev1.Job_STATE_CANCELED, "", timestamppb.New(n.clock.Wall())
	r.Summary = fmt.Sprintf("job %s canceled without its leader: %v", r.Name, api.Plain(why))
	return n.propose(endCommand(r))
}

// endCommand returns the command that ends a job as its record says.
func endCommand(r *nodev1.Job) *controlv1.Command {
	return &controlv1.Command{Decision: &controlv1.Command_EndJob{EndJob: &controlv1.EndJob{
		Name: r.Name, Run: r.Run, State: r.State, Reason: r.Reason, Summary: r.Summary, Ended: r.Ended,
		Figures: r.Figures, Build: r.Build, Failure: r.Failure,
	}}}
}

// proposeEnd proposes that a job is over. Without a leader it tries until the node closes. It returns an error if the
// job goes back to its old program instead.
func (n *Node) proposeEnd(r *nodev1.Job) error {
	for {
		c := n.rollout.failTrial(r, endCommand(r))
		switch err := n.propose(c); {
		case err == nil && c.GetStartRun() != nil:
			return errors.New(c.GetStartRun().Reason)
		case errors.Is(err, control.ErrStale) && c.SetTrial != nil: // only the trial may have changed
			continue
		case !errors.Is(err, control.ErrNoLeader) || n.ctx.Err() != nil:
			return err
		}
		env.Wait(n.ctx, time.Second)
	}
}

// awaitClosedEpoch waits until this node has closed the epoch that it leads, if the cluster has committed the job's
// end. A client may learn of that commit first, and its next request must not be refused because the job runs.
func (j *job) awaitClosedEpoch(ctx context.Context) {
	e := j.ledEpoch()
	if e == nil {
		return
	}
	if committed := e.committedRecord(ctx); !isOver(committed) || committed.Run < e.record().Run {
		return
	}

	ctx, cancel := j.node.patiently(ctx)
	defer cancel()
	select {
	case <-e.done:
	case <-ctx.Done():
	}
}

// forgetOnAllNodes deletes the state and then the record of a job that is over. This node deletes its files last, so
// the request can be repeated after an error. Nodes that are unreachable delete their part when they are back.
func (j *job) forgetOnAllNodes(ctx context.Context, r *nodev1.Job) error {
	n := j.node
	j.awaitClosedEpoch(ctx)
	release, err := j.acquire(ctx)
	if err != nil {
		return connect.NewError(connect.CodeUnavailable, err)
	}
	defer release()
	if j.ledEpoch() != nil {
		return fmt.Errorf("job %s has been submitted again, or has not ended here yet", r.Name)
	}

	q := &nodev1.CloseJobRequest{Name: r.Name, Run: r.Run, Forget: true}
	for _, name := range place.Without(place.Names(n.reachableNodes()), []string{n.Link.Name}) {
		if _, err := n.apiOf(name).CloseJob(ctx, q); err != nil {
			j.log().Warn("a node deletes its part of the state later", "node", name, "err", api.Plain(err))
		}
	}
	j.forgetInServices(ctx, r)
	if err := errors.Join(j.leaveEpoch(), n.stores.Forget(r.Name)); err != nil {
		return err
	}
	if err := n.propose(&controlv1.Command{Decision: &controlv1.Command_ForgetJob{
		ForgetJob: &controlv1.ForgetJob{Name: r.Name, Run: r.Run},
	}}); err != nil {
		return err
	}
	return j.deleteFiles()
}

// CloseJob ends this node's part in an epoch that another node has asked it to join, and may delete the job's state.
func (n *Node) CloseJob(ctx context.Context, q *nodev1.CloseJobRequest) (*nodev1.CloseJobResponse, error) {
	if api.Caller(ctx) == "" {
		return nil, connect.NewError(connect.CodePermissionDenied, errors.New("only nodes close jobs elsewhere"))
	}
	n.mu.Lock()
	j := n.jobs[q.GetName()]
	n.mu.Unlock()
	if j == nil {
		return &nodev1.CloseJobResponse{}, nil
	}
	release, err := j.acquire(ctx)
	if err != nil {
		return nil, connect.NewError(connect.CodeUnavailable, err)
	}
	defer release()
	switch {
	case max(j.currentRecord().Run, j.joinedEpoch) > q.Run: // a later epoch stays
		return &nodev1.CloseJobResponse{}, nil
	case q.Forget:
		return &nodev1.CloseJobResponse{}, errors.Join(j.leaveAndDelete(), n.stores.Forget(q.Name))
	}
	return &nodev1.CloseJobResponse{}, j.leaveEpoch()
}

// leaveAndDelete ends this node's part in a job that is over, and deletes the job's files. The caller holds the lock.
func (j *job) leaveAndDelete() error {
	if e := j.ledEpoch(); e != nil { // the job was ended without its leader
		e.supersede()
		<-e.done
	}
	j.node.stores.StopIdle(j.currentRecord().Name)
	return errors.Join(j.leaveEpoch(), j.deleteFiles())
}

// dropForgottenJobs deletes the files of jobs that were forgotten while other nodes could not reach this one. Later
// jobs have higher epochs than all forgotten ones.
func (n *Node) dropForgottenJobs() {
	for _, j := range n.allJobs() {
		j.doIfDue(func() bool {
			r, state := j.currentRecord(), n.control.State()
			return state.GetJobs()[r.Name] == nil && !j.isBlank() && r.Run <= state.GetForgotten()
		}, func() {
			if err := j.leaveAndDelete(); err != nil {
				j.log().Warn("something is left of a forgotten job", "err", err)
			}
			n.deleteForgottenState()
		})
	}
}

// deleteForgottenState deletes state directories and replicas of jobs that were forgotten while this node was
// unreachable.
//
// A job may take over state before the cluster commits it, and holds its lock then: its directories are left alone.
// Every other job is committed before it has a directory. So a directory that is found here before this node learns of
// all log entries, and that no job has after that, belongs to a forgotten job.
func (n *Node) deleteForgottenState() {
	dirs, err := fs.Glob(os.DirFS(n.jobsDir()), "*/state-*")
	histories, _ := fs.Glob(os.DirFS(n.jobsDir()), "*/"+historyPrefix+"*") // fails only for an invalid pattern
	logs, _ := fs.Glob(os.DirFS(n.jobsDir()), "*/"+logPrefix+"*")
	damaged, _ := fs.Glob(os.DirFS(n.jobsDir()), "*/damaged-*")
	dirs = slices.Concat(dirs, histories, logs, damaged)
	for _, j := range n.allJobs() {
		own := filepath.Base(n.jobDir(j.currentRecord().Name))
		dirs = slices.DeleteFunc(dirs, func(dir string) bool { return len(j.lock) > 0 && path.Dir(dir) == own })
	}
	replicated := n.stores.Identities()
	ctx, cancel := context.WithTimeout(n.ctx, n.timeouts.Election)
	defer cancel()
	if n.control.ReadBarrier(ctx) != nil || n.control.State().GetForgotten() == 0 {
		return
	}

	known := map[string]bool{}
	for name, j := range n.control.State().GetJobs() {
		known[j.Identity] = true
		own := filepath.Base(n.jobDir(name)) + "/damaged-" // such a name lacks the job's identity
		dirs = slices.DeleteFunc(dirs, func(dir string) bool { return strings.HasPrefix(dir, own) })
	}
	for _, dir := range dirs {
		if _, identity, _ := strings.Cut(path.Base(dir), "-"); !known[identity] {
			full := filepath.Join(n.jobsDir(), dir)
			n.Log.Info("deleting the state of a forgotten job", "directory", dir, "size", report.Bytes(sizeOf(full)))
			volume.Release(full)
			err = errors.Join(err, os.RemoveAll(full))
			_ = os.Remove(filepath.Dir(full)) // fails if there is more in it
		}
	}
	for _, identity := range replicated {
		if !known[identity] {
			err = errors.Join(err, n.stores.RemoveReplicas(identity))
		}
	}
	if err != nil {
		n.Log.Warn("something is left of forgotten jobs", "err", err)
	}
}

// sizeOf returns the size of all files in a directory, in bytes. It skips files that it cannot look at.
func sizeOf(dir string) (sum int64) {
	_ = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return nil
		}
		if fi, err := e.Info(); err == nil {
			sum += fi.Size()
		}
		return nil
	})
	return sum
}

// forgetInServices lets the connectors of a job release what their services keep for it. A service may be gone for
// good, so a failure does not keep the job. It is logged, and added to the summary in r for the user.
func (j *job) forgetInServices(ctx context.Context, r *nodev1.Job) {
	f, err := j.build(r)
	if err != nil {
		j.log().Warn("the flow cannot be built, so its services may keep something for the job", "err", err)
		return
	}
	identity := j.node.control.State().GetJobs()[r.Name].GetIdentity()
	if identity == "" || !actors.HasForgetter(f.graph) {
		return
	}
	if f.config.Bucket != nil {
		r.Summary += "\nservices keep what they have for the job, such as replication slots, because it can resume " +
			"from " + f.config.Bucket.Words().Name
		return
	}
	if err := actors.Release(ctx, f.graph, identity, nil); err != nil {
		j.log().Warn("a service may keep something for the job", "err", err)
		r.Summary += fmt.Sprintf("\na service may keep something for the job: %v", err)
	}
}
