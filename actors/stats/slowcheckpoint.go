package stats

import (
	"slices"
	"time"
)

// limitOfCheckpoints returns why checkpoints are slow, and sets the place and the measurements of the finding. It
// returns 0 if they are not, or if no disk, bucket or sink is the reason.
func (s Job) limitOfCheckpoints(f *Finding) Kind {
	c := &s.Checkpoints
	b, last := &c.Bucket, &c.Last
	_, waiting := s.outsideWaitAmong(c.Missing)
	switch {
	case b.Failure != "" && b.Waiting >= minExplainedWait:
		return BucketAway
	case b.Failure != "" && b.Behind > 0:
		return BucketBehind
	case waiting >= 0 && c.Interval > 0 && c.InProgress != 0 && (c.InProgress == last.ID || c.Pending > c.Interval):
		// A service that is away comes before a bucket that is slow.
		return s.limitOfPending(f)
	case b.Waiting >= max(minExplainedWait, c.Interval):
		return PendingUpload
	case c.Interval <= 0:
		return 0
	case 4*b.Waited >= c.Interval && 2*b.Waited >= last.Duration:
		f.Share = Share(int64(b.Waited), int64(last.Duration))
		return SlowUpload
	case c.InProgress != 0 && c.Pending > 2*max(c.Interval, last.Duration+c.Commit.Took):
		return s.limitOfPending(f)
	case c.Commit.Took >= last.Disk.Took && 4*c.Commit.Took >= c.Interval,
		s.Commits.AreBetweenCheckpoints() && min(c.Commit.Took, s.UncommittedAge()) >= longCommit:
		s.locate(f, c.Commit)
		return SlowCommit
	case last.ID == 0 || 4*last.Duration < c.Interval || 2*last.Disk.Took < last.Duration:
		return 0
	}
	s.locate(f, last.Disk)
	f.Share = Share(int64(last.Disk.Took), int64(last.Duration))
	return SlowDisk
}

// longCommit is the time from which on commits between checkpoints are slow, if the next output waits as long.
const longCommit = 2 * time.Second

// isNoise reports whether the time behind a finding about checkpoints may have been a wait for a CPU. The clock of a
// write cannot tell that from a slow disk or destination.
func (s Job) isNoise(f *Finding) bool {
	c, p := &s.Checkpoints, &s.Process
	if !s.cpusBusy() && p.Waited < max(p.Used, onlyWaits) {
		return false
	}
	switch f.Kind {
	case SlowDisk:
		return c.Last.Disk.Took < MinReportedWait
	case SlowUpload:
		return c.Bucket.Waited < time.Second
	case SlowCommit:
		return c.Commit.Took < time.Second
	case PendingManifest, PendingDisk, PendingSink, PendingCommit, PendingTasks:
		return c.Pending < MinReportedWait
	}
	return false
}

// locate sets the step and the task of a finding to those of a part.
func (s Job) locate(f *Finding, p PartTime) {
	f.Step, f.Vertex, f.Subtask = p.Step, p.Vertex, p.Subtask
	f.Task = slices.IndexFunc(s.Tasks, func(t Task) bool { return t.Vertex == p.Vertex && t.Subtask == p.Subtask })
}

// limitOfPending is limitOfCheckpoints for a checkpoint that takes much longer than others.
func (s Job) limitOfPending(f *Finding) Kind {
	c := &s.Checkpoints
	if len(c.Missing) == 0 {
		return PendingManifest
	}
	if w, task := s.outsideWaitAmong(c.Missing); task >= 0 {
		f.Task, f.Vertex, f.Subtask = task, s.Tasks[task].Vertex, s.Tasks[task].Subtask
		f.Step, f.Wait = w.Step, w
		return PendingOutage
	}
	f.Task = firstOfLargest(c.Missing, s.suspicion)
	if s.Tasks[f.Task].PendingCall.Call == "" { // a task that waits for credit cannot send its barrier
		path := s.tasksWaitedFor(f.Task)
		f.Task = path[len(path)-1]
	}

	t := s.withUnsent(f.Task)
	f.Vertex, f.Subtask, f.Step = t.Vertex, t.Subtask, t.PendingCall.Step
	switch work, _ := t.work(); {
	case f.Step != "":
		return PendingSink
	case t.PendingCall.Call != "":
		return PendingDisk
	case s.isCommitting(): // the leader commits for all subtasks
		return PendingCommit
	case work > c.Interval:
		f.Step = t.Steps[t.Backlog.Step]
		return PendingBacklog
	case t.Lately.Working >= fullTime:
		f.Step, _ = t.busiestStep()
		return PendingStep
	}
	return PendingTasks
}

// outsideWaitAmong returns the longest wait of a step of the tasks that indicates a problem, and its task, or -1. The
// wait may be on another host, because the leader commits for some sinks.
func (s Job) outsideWaitAmong(tasks []int) (Wait, int) {
	for _, w := range s.Waits {
		for _, i := range tasks {
			if !w.Normal && w.Lasted >= minExplainedWait && slices.Contains(s.Tasks[i].Steps, w.Step) {
				return w, i
			}
		}
	}
	return Wait{}, -1
}

// suspicion ranks the tasks whose part of a checkpoint is missing. Most of them only wait for the barrier from a task
// with a higher rank.
func (s Job) suspicion(task int) float64 {
	switch t := &s.Tasks[task]; {
	case t.PendingCall.Step != "":
		return 3
	case t.PendingCall.Call != "":
		return 2
	case t.Lately.Working >= fullTime:
		return 1
	}
	return 0
}
