package lead

import (
	"errors"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
)

// filling is the Leader's part in an attempt that fills steps; see fill.go in package restore. The hosts list no
// splits in such an attempt. So the sources read nothing, each checkpoint has their positions as they were, and moves
// and holds wait for the next attempt.
//
// Invariant: in a fill at once (restore.FillsAtOnce), no barrier is sent before all tasks have emitted their rows.
// Channels keep their order, so each step has all rows at its first barrier.
type filling struct {
	sent   map[message.TaskID]bool // the tasks that have emitted all their rows
	isDone bool                    // all have
}

// handleRowsSent ends the attempt as a stop does, when the last task has emitted its rows.
func (l *Leader) handleRowsSent(m message.RowsSent) {
	if l.filling.sent == nil {
		l.filling.sent = map[message.TaskID]bool{}
	}
	l.filling.sent[m.Task] = true
	if len(l.filling.sent) == len(l.tasks) {
		l.filling.isDone = true
		l.cfg.Stopping()
		l.carryOut(l.coordinator.stop())
	}
}

// stop ends the attempt with a final checkpoint or, if a fill allows none yet, at once. That loses only the work of the
// fill: no source has read, and the next start plans it again.
func (l *Leader) stop() {
	if !l.coordinator.isWithheld() {
		l.carryOut(l.coordinator.stop())
		return
	}
	l.cfg.Log.Info("stopped during a fill; the next start begins it again")
	l.end(Outcome{IsAbandoned: true})
}

// handleSavepoint asks for a savepoint, unless a fill allows none.
func (l *Leader) handleSavepoint(s Savepoint) {
	if l.coordinator.isLastOnly {
		s.Reply <- Saved{Err: errors.New("steps are being filled that cannot save a part of their rows; " +
			"try again after the fill")}
		return
	}
	l.carryOut(l.coordinator.requestSavepoint(s))
}

// logFill logs the progress of a fill at a durable checkpoint.
func (l *Leader) logFill(m *snapshot.Manifest) {
	switch {
	case m.IsFilling():
		l.cfg.Log.Info("filling", "checkpoint", m.ID, "key_groups_left", m.Unsent())
	case l.cfg.Deploy.Restored.IsFilling():
		l.cfg.Log.Info("filled; the sources go on", "checkpoint", m.ID)
	}
}
