package task

import (
	"cmp"
	"time"
)

// uncommitted tracks the age and the amount of a task's output until a barrier behind it is durable. From the task's
// acknowledgement on, the leader tracks it, too, until the sinks have committed.
type uncommitted struct {
	// These are the monotonic times, plus 1, of the first output since the latest barrier, and before it. 0 is none.
	open, prepared int64
	// These are the records that the sinks had written at the latest barrier, and at the latest durable one.
	written, durable int64
}

// add notes that output waits for the next barrier.
func (u *uncommitted) add(t *Task) {
	if u.open == 0 {
		u.open = t.env.Clock.Mono() + 1
		u.publish(t)
	}
}

// prepare notes a barrier. The output of an aborted one keeps its age.
func (u *uncommitted) prepare(t *Task) {
	u.prepared, u.open = cmp.Or(u.prepared, u.open), 0
	u.written = t.Meter.Written.Load()
}

// settle notes that the latest barrier is durable.
func (u *uncommitted) settle(t *Task) {
	u.prepared, u.durable = 0, u.written
	u.publish(t)
}

// preparedAge returns the age of the oldest output before the latest barrier, or 0 if there is none.
func (u *uncommitted) preparedAge(t *Task) time.Duration {
	if u.prepared == 0 {
		return 0
	}
	return time.Duration(max(1, t.env.Clock.Mono()+1-u.prepared))
}

func (u *uncommitted) publish(t *Task) {
	if oldest := cmp.Or(u.prepared, u.open); oldest != 0 {
		t.Meter.Uncommitted.Begin(oldest - 1)
	} else {
		t.Meter.Uncommitted.End()
	}
}
