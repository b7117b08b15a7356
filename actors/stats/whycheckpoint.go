package stats

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

// explainCheckpoints explains why checkpoints are slow. It returns nil if they are not, or if no disk, bucket or
// sink is the reason.
func (s Job) explainCheckpoints() *Hop {
	c := &s.Checkpoints
	if h := c.explainBucket(); h != nil {
		return h
	}
	last, disk := &c.Last, &c.Last.Disk
	_, waiting := s.outsideWaitAmong(c.Missing)
	switch {
	case c.Interval <= 0:
		return nil
	case c.InProgress != 0 && c.InProgress == last.ID && waiting >= 0: // its commit waits for a service
		return s.explainPending()
	case c.InProgress != 0 && c.Pending > 2*max(c.Interval, last.Duration+c.Commit.Took):
		return s.explainPending()
	case c.Commit.Took >= disk.Took && 4*c.Commit.Took >= c.Interval:
		return s.explainCommit()
	case last.ID == 0 || 4*last.Duration < c.Interval || 2*disk.Took < last.Duration:
		return nil
	}

	h := s.hopOf(disk)
	part, help := "its list of parts", "a faster disk"
	switch {
	case disk.Step != "":
		part = fmt.Sprintf("the output of %s in %s[%d]", disk.Step, disk.Vertex, disk.Subtask)
		help = "a faster disk or other destination"
	case disk.Vertex != "":
		part = fmt.Sprintf("the state of %s[%d]", disk.Vertex, disk.Subtask)
	}
	h.explain(CauseDisk, help+", or checkpoints less often (-interval)",
		"checkpoint %d took %v of an interval of %v, %s of it to write %s to disk; %s of state in all",
		last.ID, last.Duration.Round(time.Millisecond), c.Interval.Round(time.Millisecond),
		percent(Share(int64(disk.Took), int64(last.Duration))), part, humanize.IBytes(uint64(last.Bytes)))
	return h
}

// hopOf returns a hop for the task of a part.
func (s Job) hopOf(p *PartTime) *Hop {
	task := slices.IndexFunc(s.Tasks, func(t Task) bool {
		return t.Vertex == p.Vertex && t.Subtask == p.Subtask
	})
	return &Hop{Task: task, Vertex: p.Vertex, Subtask: p.Subtask, Step: p.Step}
}

// explainCommit names the sink that takes long to commit, which delays the next checkpoint.
func (s Job) explainCommit() *Hop {
	c := &s.Checkpoints
	h := s.hopOf(&c.Commit)
	h.explain(CauseSink, "a faster destination, or checkpoints less often (-interval)",
		"%s in %s[%d] takes %v of an interval of %v between checkpoints to commit its output",
		h.Step, h.Vertex, h.Subtask, c.Commit.Took.Round(time.Millisecond), c.Interval.Round(time.Millisecond))
	return h
}

// explainPending names the task or disk for which a checkpoint waits that takes much longer than others.
func (s Job) explainPending() *Hop {
	c := &s.Checkpoints
	h := &Hop{Task: -1}
	waitsFor := func(cause Cause, help, format string, args ...any) *Hop {
		h.explain(cause, help, "checkpoint %d has been under way for %v: it waits for %s",
			c.InProgress, c.Pending.Round(time.Second), fmt.Sprintf(format, args...))
		return h
	}

	const diskRemedy = "a disk that responds, or a faster one"
	if len(c.Missing) == 0 {
		return waitsFor(CauseDisk, diskRemedy, "its list of parts to be written to disk")
	}
	if w, task := s.outsideWaitAmong(c.Missing); task >= 0 {
		h.Task, h.Vertex, h.Subtask, h.Step = task, s.Tasks[task].Vertex, s.Tasks[task].Subtask, w.Step
		return waitsFor(CauseOutside, "whatever ends this wait; the flow then goes on by itself",
			"%s, which waits for %s", w.Step, w.For)
	}
	h.Task = firstOfLargest(c.Missing, s.suspicion)
	if s.Tasks[h.Task].PendingCall.Call == "" { // a task that waits for credit cannot send its barrier
		path := s.tasksWaitedFor(h.Task)
		h.Task = path[len(path)-1]
	}

	t := s.withUnsent(h.Task)
	h.Vertex, h.Subtask, h.Step = t.Vertex, t.Subtask, t.PendingCall.Step
	work, _ := t.work()
	switch {
	case h.Step != "":
		return waitsFor(CauseSink, "a destination that responds, or a faster one",
			"the %s of %s in %s", t.PendingCall.Call, h.Step, t.name())
	case t.PendingCall.Call != "":
		return waitsFor(CauseDisk, diskRemedy, "the state of %s to be written to disk", t.name())
	case c.InProgress == c.Last.ID: // it is durable, and the leader commits for all subtasks
		return waitsFor(CauseSink, "a destination that responds, or a faster one",
			"the commit of the output of %s", s.listTasks(c.Missing))
	case work > c.Interval:
		h.Step = t.Steps[t.Backlog.Step]
		return waitsFor(CauseCheckpoint, fmt.Sprintf("whatever lets %q return sooner", h.Step),
			"%s: %s", t.name(), t.describeBacklog())
	case t.Lately.Working >= fullTime:
		h.Step, _ = t.busiestStep()
		return waitsFor(CauseCheckpoint, fmt.Sprintf("whatever lets %q return sooner", h.Step),
			"%s, which %s", t.name(), s.describeSteps(t))
	}
	return waitsFor(CauseCheckpoint, "a look at the disk and at the steps of these tasks",
		"%s", s.listTasks(c.Missing))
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

// listTasks returns the names of up to three tasks, and the number of further ones.
func (s Job) listTasks(tasks []int) string {
	var names []string
	for _, i := range tasks[:min(3, len(tasks))] {
		names = append(names, s.Tasks[i].name())
	}
	if more := len(tasks) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return strings.Join(names, ", ")
}
