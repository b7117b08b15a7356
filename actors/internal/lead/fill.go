package lead

import (
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
)

// filling is the Leader's part in an attempt that fills steps; see fill.go in package restore. The hosts list no
// splits in such an attempt. So the sources read nothing, each checkpoint has their positions as they were, and moves
// and holds wait for the next attempt.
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
		l.stop()
	}
}

// logFill logs the progress of a fill at a durable checkpoint.
func (l *Leader) logFill(m *snapshot.Manifest) {
	switch {
	case m.IsFilling():
		l.cfg.Log.Info("backfilling", "checkpoint", m.ID, "key_groups_left", m.Unsent())
	case l.cfg.Deploy.Restored.IsFilling():
		l.cfg.Log.Info("the backfill is complete; the sources continue", "checkpoint", m.ID)
	}
}
