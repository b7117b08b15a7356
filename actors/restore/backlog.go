package restore

import (
	"context"
	"errors"
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Backlogs
//
// The commit of an [operator.Backlogger] may only queue its output.
//
// Invariant: each manifest names all output that may be unsent. Output of earlier barriers is in the backlog's token,
// which is captured after their commits. The manifest's new output is in the writers' tokens. Both are marked as
// queued, so they stay when the checkpoint is known to be committed.
//
// Spilled output is deleted only after a manifest that does not name it has passed the fence of the bucket. A successor
// resumes from that manifest or a later one, so the deletion does no harm however late it arrives.

// Backlogs has the backlogs of a flow's sinks at one time.
type Backlogs []stepBacklog

type stepBacklog struct {
	operator.Backlog
	step string
}

// CaptureBacklogs returns the backlogs for a barrier.
func CaptureBacklogs(g *plan.Graph, b operator.Barrier) (all Backlogs) {
	for _, s := range g.Steps {
		if sink, ok := operator.As[operator.Backlogger](s.Sink); ok {
			all = append(all, stepBacklog{sink.CaptureBacklog(b), s.Name})
		}
	}
	return all
}

// Tokens returns the tokens of the sinks that have unsent output.
func (all Backlogs) Tokens() (tokens [][]byte) {
	for _, b := range all {
		if b.Token != nil {
			tokens = append(tokens, b.Token)
		}
	}
	return tokens
}

// AddTo adds the backlogs to a new manifest. MayQueue says that its output may stay unsent after its commit.
func (all Backlogs) AddTo(m *snapshot.Manifest, mayQueue bool) {
	for _, b := range all {
		token := b.Token
		for i := range m.Tasks {
			t := &m.Tasks[i]
			if !b.IsEnabled || !slices.Contains(t.Steps, b.step) {
				continue
			}
			var commits []snapshot.PendingCommit
			if token != nil {
				commits = append(commits, snapshot.PendingCommit{
					Step: b.step, Subtask: t.Subtask, Token: token, IsEmpty: mayQueue, IsQueued: mayQueue,
					IsOverdue: b.IsOverdue,
				})
			}
			for _, c := range t.Commits {
				c.IsQueued = c.IsQueued || c.Step == b.step && mayQueue
				commits = append(commits, c)
			}
			t.Commits, token = commits, nil
		}
	}
}

// Amend returns a copy of a committed manifest in which the backlogs replace the tokens of their sinks. It returns nil
// if there are no such tokens.
func (all Backlogs) Amend(m *snapshot.Manifest) *snapshot.Manifest {
	var steps []string
	for _, b := range all {
		if b.IsEnabled && m.HasTokens(b.step) {
			steps = append(steps, b.step)
		}
	}
	if len(steps) == 0 {
		return nil
	}
	isReplaced := func(c snapshot.PendingCommit) bool { return slices.Contains(steps, c.Step) }
	m = editCopy(m, func(t *snapshot.TaskSnapshot) { t.Commits = slices.DeleteFunc(t.Commits, isReplaced) })
	all.AddTo(m, true)
	return m
}

// Releaser returns a function that deletes the spilled output of earlier checkpoints, or nil if there is none.
func (all Backlogs) Releaser() func(context.Context) error {
	var releases []func(context.Context) error
	for _, b := range all {
		if b.Release != nil {
			releases = append(releases, b.Release)
		}
	}
	if len(releases) == 0 {
		return nil
	}
	return func(ctx context.Context) (err error) {
		for _, release := range releases {
			err = errors.Join(err, operator.Call(func() error { return release(ctx) }))
		}
		return err
	}
}

var errQueued = errors.New("its outbox may have unsent records, which this kind of sink cannot send; run the earlier " +
	"version of the flow until they are sent, and stop it")

// refuseQueued refuses the unsent output of a step whose sink has no backlog. It reports whether it has done so.
func (c *comparison) refuseQueued(s *plan.Step) bool {
	_, hasBacklog := operator.As[operator.Backlogger](s.Sink)
	if hasBacklog || s.Sink == nil || !c.manifest.HasQueued(s.Name) {
		return false
	}
	c.refuse(Refusal{Step: s.Name, Err: errQueued}, content{step: s.Name, kind: output})
	return true
}
