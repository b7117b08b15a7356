package task

import (
	"time"

	"github.com/flyball-stream/flyball/actors/internal/channel"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// The time of commits
//
// A clock is a source without records; see [plan.SourceSpec.IsClock]. Its only task stamps each barrier, and the end of
// its input, with the time. The tasks that read it pass that time to their operators.
//
// Invariant: all readers of a clock get the same time for a barrier, and each checkpoint and commit saves it. The clock
// stands still during a fill. So backfilled steps agree with the steps that keep their state, which emit nothing.
//
// A time in records would count as input, and no job with a clock would ever be idle.

// maxSkew is how far the host's time may be behind the latest commit for the clock to wait for it. Otherwise the clock
// goes back, because one commit with a wrong date would stop it for good.
const maxSkew = time.Minute

// commitTime has the time of the barrier that has passed a task last, and of the next one once that is known.
type commitTime struct{ latest, next operator.Timestamp }

func (t *Task) isClock() bool { return t.source != nil && t.source.spec.IsClock }

// restoreCommitTime continues with the time of the restored checkpoint, if that has one.
func (t *Task) restoreCommitTime() {
	at := operator.Timestamp(t.env.Restored.Manifest.Clock())
	if at == 0 {
		at = t.env.Clock.Now()
	}
	t.commitTime = commitTime{at, at}
}

// tickClock sets the time for the next barrier or the end, if the task is a clock.
func (t *Task) tickClock() {
	if !t.isClock() || t.fill.isOn || t.chain.hasEnded {
		return
	}
	c, now := &t.commitTime, t.env.Clock.Now()
	if now > c.next || now < c.next.Add(-maxSkew) {
		c.next = now
	}
}

// stamp returns the time for the task's marks and parts, or 0. A clock that joins at a barrier leaves that to the one
// which it replaces.
func (t *Task) stamp() operator.Timestamp {
	if !t.isClock() || t.move.joins {
		return 0
	}
	return t.commitTime.next
}

// read takes the time from a barrier or an end, if it comes from a clock.
func (c *commitTime) read(m *channel.Mark) {
	if m.At != 0 {
		c.next = m.At
	}
}

// A stageClock is the [operator.CommitClock] of a step.
type stageClock struct{ s *stage }

func (c stageClock) Latest() operator.Timestamp { return c.s.task.commitTime.latest }
func (c stageClock) Next() operator.Timestamp   { return c.s.task.commitTime.next }

func (c stageClock) Request() {
	if c.s.startsCommits {
		c.s.task.checkpoints.reportWaiting()
	}
}
