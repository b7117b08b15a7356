package stats

import (
	"fmt"
	"strings"
	"time"
)

// A Hop explains one task of a [WaitPath].
type Hop struct {
	Task    int // index in [Job.Tasks]
	Vertex  string
	Subtask int
	Host    string // empty if there is only one host
	Step    string // the step that takes most of the task's time
	Cause   Cause
	Why     string // the measurement that shows the cause, in words
	Help    string // the remedy; "" if there is none
	KeepsUp bool   // no input is known to wait for the task
}

// A WaitPath leads from a source to the task that limits it. The task of each hop but the last waits for credit of the
// next one.
type WaitPath []Hop

// String returns a line for each hop, and one for each remedy.
func (p WaitPath) String() string {
	var b strings.Builder
	for i, h := range p {
		task := Task{Vertex: h.Vertex, Subtask: h.Subtask, Host: h.Host}
		fmt.Fprintf(&b, "%s%s: %s\n", strings.Repeat("  ", i), task.name(), h.Why)
		if h.Help != "" {
			fmt.Fprintf(&b, "%s→ what would help: %s\n", strings.Repeat("  ", i), h.Help)
		}
	}
	return b.String()
}

// Answer names the bottlenecks of a job.
type Answer struct {
	// Measured is the length of the time that was measured. It is 0 if it is still too short for an answer.
	Measured time.Duration
	// Paths has one path for each source step, from the subtask that waits most. Outages come first, then
	// bottlenecks, then sources that wait for other sources, and last those that keep up. If all sources have
	// ended while other tasks still have much to do, a further path begins at the first of these.
	Paths []WaitPath
	// Checkpoint explains why checkpoints or their commits are slow, or why one does not end. It is nil if they are not
	// slow.
	Checkpoint *Hop
}

// Why names the bottlenecks of the job by its latest measurements, which cover the time [Job.Measured]. Unlike
// [Job.Judge] it also has the sources that keep up, and each task on the way to a bottleneck.
func (s Job) Why() Answer {
	a := Answer{Measured: max(0, s.Measured)}
	paths, checkpoint := s.findLimits()
	for _, f := range paths {
		var p WaitPath
		for i, task := range f.Path[:len(f.Path)-1] {
			t := &s.Tasks[task]
			p = append(p, Hop{
				Task: task, Vertex: t.Vertex, Subtask: t.Subtask, Host: t.Host, Cause: CauseDownstream,
				Why: s.describeBlocked(task, f.Path[i+1]),
			})
		}
		a.Paths = append(a.Paths, append(p, *s.hop(f)))
	}
	if checkpoint != nil {
		a.Checkpoint = s.hop(*checkpoint)
	}
	return a
}

func (s Job) hop(f Finding) *Hop {
	why, help := wordings[f.Kind].text(s.view(f))
	return &Hop{f.Task, f.Vertex, f.Subtask, f.Host, f.Step, f.Kind.Cause(), why, help, f.KeepsUp}
}
