package lead

import (
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// groupCommits are the commits of sinks that are an [operator.GroupCommitter]. The Leader makes them, because it has
// the tokens of all tasks.
//
// A task skips such tokens, and answers that it has committed. The Leader keeps that answer from the coordinator until
// the groups have committed, too. So the next checkpoint waits for them.
type groupCommits struct {
	previous []snapshot.PreviousOutput // for the next manifest
	running  int                       // calls that have not returned
	kept     []message.Committed
	release  pendingRelease
}

// mayHaveEmptyTable reports whether the sink of a table has had no output so far. The final checkpoint commits such a
// sink even without tokens; see [restore.CommitGroup.HasEmptyTable].
func (c *groupCommits) mayHaveEmptyTable(g *plan.Graph) bool {
	return slices.ContainsFunc(c.previous, func(o snapshot.PreviousOutput) bool {
		return o.Checkpoint == 0 && g.Step(o.Step).NeedsRows
	})
}

// groupCommitted says that a call of CommitAll has succeeded.
type groupCommitted struct {
	step string
	took time.Duration
}

// commitGroups begins to commit the groups of a durable checkpoint. One group does not wait for another.
func (l *Leader) commitGroups(m *snapshot.Manifest, uncopied uint64) {
	g := l.cfg.Plan.Graph
	l.groups.previous = restore.OutputsUpTo(g, m)
	l.releaseSpilled()
	for _, group := range restore.CommitGroups(g, m, l.cfg.CheckStore) {
		if !group.HasWork() && !(l.pending.isFinal() && group.HasEmptyTable(g)) {
			continue
		}
		for i := range group {
			group[i].Uncopied, group[i].IsLast = uncopied, l.pending.isFinal()
		}
		l.groups.running++
		order := l.cfg.Deploy
		l.cfg.Go(func() {
			began := l.mono()
			l.cfg.Fault(env.BeforeCommit)
			if err := group.Commit(l.cfg.Context, g, m.ID); err != nil {
				err.Attempt = order.Attempt
				l.cfg.Messenger.SendLeader(&order, message.Failed{Err: err})
				return
			}
			l.cfg.Fault(env.AfterCommit)
			l.cfg.Messenger.SendLeader(&order, groupCommitted{group[0].Step, l.mono() - began})
		})
	}
}

// handleCommitted records that a task has committed its output.
func (l *Leader) handleCommitted(m message.Committed) {
	if p := l.pending; l.groups.running > 0 &&
		(p.isConfirmed || slices.ContainsFunc(p.parts[m.Task].Commits, l.isGrouped)) {
		l.groups.kept = append(l.groups.kept, m)
		return
	}
	l.slowestCommit = stats.Slower(l.slowestCommit, m.Took)
	l.carryOut(l.coordinator.handleCommitted(m.Task, m.Checkpoint))
}

func (l *Leader) isGrouped(c snapshot.PendingCommit) bool {
	return restore.IsGrouped(l.cfg.Plan.Graph.Step(c.Step).Sink)
}

func (l *Leader) handleGroupCommitted(m groupCommitted) {
	for _, t := range l.tasks {
		if part := l.pending.parts[t]; slices.Contains(part.Steps, m.step) {
			took := stats.PartTime{Took: m.took, Vertex: part.Vertex, Subtask: part.Subtask, Step: m.step}
			l.slowestCommit = stats.Slower(l.slowestCommit, took)
			break
		}
	}
	l.groups.running--
	kept := l.groups.kept
	l.groups.kept = nil
	for _, m := range kept {
		l.handleCommitted(m)
	}
}

// handleFilled takes the checkpoint that an [operator.Filler] asks for, unless its barrier is on the way already. If
// it cannot start yet, the sources wait for it; see [Leader.sendSchedule].
func (l *Leader) handleFilled(m message.Filled) {
	c := l.coordinator
	if l.batcher != nil || c.cfg.Interval <= 0 || c.life != running || c.id > m.Captured {
		return
	}
	l.startMove() // there may be no moment without a checkpoint, in which it would start otherwise
	l.carryOut(c.requestCheckpoint())
}
