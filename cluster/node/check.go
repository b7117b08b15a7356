package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// A start is checked before the cluster commits anything for it, and before a running job stops for it. The checks
// change nothing. The flow repeats them when it owns the state.

// checkResume returns an error if this node's program cannot resume a running job from a checkpoint.
func (n *Node) checkResume(ctx context.Context, j *controlv1.Job, checkpoint uint64) error {
	if err := n.inquest.checkRun(j.Job); err != nil {
		return err
	}
	own := n.job(j.Job.Name)
	f, err := own.build(j.Job)
	if err != nil {
		return err
	}
	if err := (division{nodes: len(n.usableNodes())}).check(own, f.graph, f.config); err != nil {
		return err
	}

	m, err := n.stores.Manifest(ctx, j.Job.Lead, j.Job.Name, checkpoint)
	if err != nil {
		return err
	}
	return n.inquest.visit(j.Job, func() error {
		return f.check(ctx, m, rereadLabel(j.Job), operator.Trial{State: j.Identity, Kept: []uint64{m.ID}})
	})
}

// checkSubmission returns an error if a flow cannot resume from the state of a job. If no node has the checkpoint, the
// job finds that out, and says where it is.
func (n *Node) checkSubmission(ctx context.Context, name string, f builtFlow) error {
	j := n.control.State().GetJobs()[name]
	latest := control.LatestCheckpoint(j).GetId()
	if latest == 0 {
		return nil
	}
	m, err := findManifest(ctx, n, name, latest, cmp.Or(f.config.From, latest))
	if err != nil {
		n.job(name).log().Info("the flow is checked when it starts", "err", err)
	}
	if m == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, openTime)
	defer cancel()
	t := operator.Trial{State: j.Identity, GoesBack: m.ID < latest, Kept: slices.Compact([]uint64{m.ID, latest})}
	if f.config.From != 0 && m.Log != nil {
		t.GoesBack, t.Kept = true, m.WithCommits(t.Kept, 0)
	}
	if f.config.From != 0 {
		t.Consent = f.config.Consent
	}
	err = f.check(ctx, m, "of a submission to come", t)
	isUnchanged := m.ID == latest && m.Fingerprint == f.graph.Fingerprint()
	if isUnchanged && message.KindOf(err, message.State) == message.Unavailable {
		return nil // the job waits for the service
	}
	if errors.As(err, new(*operator.LostOutput)) {
		return nil // the job refuses to start, and only it can find the commit to return to
	}
	if err != nil && m.ID == latest {
		if is, _ := actors.IsOutdated(ctx, m, f.config); is {
			return nil // the other run has changed the output, and the job names that cause with its remedy
		}
	}
	if refused, ok := errors.AsType[*restore.Error](err); ok &&
		!slices.ContainsFunc(refused.Refusals, func(r restore.Refusal) bool { return r.IsFinal }) {
		return fmt.Errorf("%w; %s", err, remedy.Say("undo the change, or discard that with -drop-state"))
	}
	return err
}

// findManifest returns a checkpoint of a job from a node that has its latest one. It returns nil if no node has that.
func findManifest(ctx context.Context, n *Node, name string, latest, wanted uint64) (*snapshot.Manifest, error) {
	dirs, _ := n.stores.StateDirs(ctx, name)
	listing := place.NewestStateDir(latest, dirs)
	if listing == nil {
		return nil, nil
	}
	return n.stores.Manifest(ctx, listing.Node, name, wanted)
}

// check compares the flow with a checkpoint, and asks its sources and sinks whether they can go on from there. The
// label is that of -reread.
func (f builtFlow) check(ctx context.Context, m *snapshot.Manifest, label string, t operator.Trial) error {
	f.config.RereadLabel = label
	t.Rereads, t.Interval = f.config.Rereads(f.graph), max(0, f.config.CheckpointInterval)
	r, err := restore.New(m, nil, f.graph, f.config.DropState)
	if err != nil || r.Finished() {
		return err
	}
	return r.Check(ctx, f.graph, t)
}
