package node

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// This file carries out the trial of a new program. Package place has the rules, in its trial.go.

// examinePeriod is the time between two looks at a job on trial.
const examinePeriod = 100 * time.Millisecond

// A trial is the part of a job's leader in the trial of its program.
type trial struct {
	epoch   *epoch
	failure atomic.Pointer[error] // why examine has canceled the flow
}

// job returns the job as the cluster has committed it, if this epoch has it on trial. Otherwise it returns nil.
func (t *trial) job() *controlv1.Job {
	r := t.epoch.record()
	if j := t.epoch.job.node.control.State().GetJobs()[r.Name]; place.IsOnTrial(j) && j.Job.Run == r.Run {
		return j
	}
	return nil
}

// configure makes a flow on trial keep the way back.
func (t *trial) configure(cfg *actors.Epoch) {
	if t.job() != nil {
		cfg.ConfirmFill = t.confirmFill
		cfg.Defers = func() bool { return place.IsUndoable(t.job()) }
	}
}

// confirmFill lets the cluster know that a checkpoint belongs to a fill, so that the job can still go back after it.
func (t *trial) confirmFill(ctx context.Context, checkpoint uint64) error {
	j := t.job()
	if !place.IsUndoable(j) {
		return nil
	}
	c := place.Verdict(j, controlv1.Trial_STATE_TRYING, "")
	c.SetTrial.Trial.Undoable = checkpoint
	return t.epoch.job.node.control.Apply(ctx, c)
}

// examine watches the job until its trial is over or ctx ends.
func (t *trial) examine(ctx context.Context) {
	e, n := t.epoch, t.epoch.job.node
	x := place.Examiner{Timeout: cmp.Or(e.built.config.CheckpointTimeout, actors.DefaultCheckpointTimeout)}
	var isProving atomic.Bool
	for ; ctx.Err() == nil && t.job() != nil; env.Wait(ctx, examinePeriod) {
		s := e.flow.Stats()
		switch finding, why := x.Observe(&s, allOpen(&s, e.flow.Plan()), e.flow.IsFilling(), n.clock.Wall()); finding {
		case place.Provable:
			if !isProving.Swap(true) { // in the background, because a step may hang
				n.running.Go(func() {
					defer isProving.Store(false)
					t.prove(ctx)
				})
			}
		case place.Quiet:
			t.conclude(controlv1.Trial_STATE_QUIET, "")
		case place.Expired:
			t.conclude(controlv1.Trial_STATE_PASSED, why)
		case place.Failing:
			t.failure.Store(new(errors.New(why)))
			e.flow.Cancel()
			return
		case place.Undecided:
		}
	}
}

// prove takes a checkpoint. The program has passed when that is committed with all results.
func (t *trial) prove(ctx context.Context) {
	err := t.epoch.flow.ChangeHosts(ctx, func(ch *actors.Changer) error { return ch.Checkpoint(ctx) })
	if err == nil && len(t.epoch.flow.Stats().Holds) == 0 {
		t.conclude(controlv1.Trial_STATE_PASSED, "")
	}
}

// conclude gives the trial another state. After an error, the next look at the job comes to the same conclusion.
func (t *trial) conclude(state controlv1.Trial_State, why string) {
	if j := t.job(); j != nil && j.Trial.State != state {
		if err := t.epoch.job.node.propose(place.Verdict(j, state, why)); err != nil {
			t.epoch.job.log().Debug("the trial goes on", "err", err)
		}
	}
}

// logTrial logs a change of a job's trial. Only the goroutine of followCluster calls it.
func (j *job) logTrial(committed *controlv1.Job) {
	t, state := committed.Trial, committed.Trial.GetState()
	if state == j.trialState {
		return
	}
	wasOpen := j.trialState == controlv1.Trial_STATE_TRYING || j.trialState == controlv1.Trial_STATE_QUIET
	j.trialState = state
	switch text := place.DescribeTrial(committed, j.node.reachableNodes()); {
	case place.IsOnTrial(committed):
		j.log().Info(text)
	case text != "":
		j.log().Error(text)
	case state != controlv1.Trial_STATE_PASSED || !wasOpen:
	case t.Reason != "":
		j.log().Warn("the job keeps a build whose trial was cut short", "build", t.Build, "why", t.Reason)
	default:
		j.log().Info("the build has passed its trial", "build", t.Build)
	}
}
