package stats

import (
	"fmt"
	"slices"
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
func (p WaitPath) String() string { return p.text(map[int]bool{}) }

// text is String up to the first task that has been told, whose name the line before has.
func (p WaitPath) text(told map[int]bool) string {
	var b strings.Builder
	for i, h := range p {
		if told[h.Task] {
			break
		}
		told[h.Task] = true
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

// Chains returns the text of all paths. It has each task once.
func (a Answer) Chains() (text string) {
	told := map[int]bool{}
	for _, p := range a.Paths {
		text += p.text(told)
	}
	return text
}

// Why names the bottlenecks of the job by its latest measurements, which cover the time [Job.Measured]. Unlike
// [Job.Judge] it also has the sources that keep up, and each task on the way to a bottleneck.
func (s Job) Why() Answer {
	a := Answer{Measured: max(0, s.Measured)}
	paths, checkpoint := s.findLimits()
	isWell := s.Trouble == "" && !slices.ContainsFunc(paths, func(f Finding) bool { return !f.KeepsUp }) &&
		!slices.ContainsFunc(s.Judge(Record{}).Findings, func(f Finding) bool { return f.Severity > Note })
	for _, f := range paths {
		if isWell && f.Kind == NoInput {
			f.Kind = AllWell
		}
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
	sources, sinks := s.connectors()
	f.IsSource, f.IsSink = slices.Contains(sources, f.Step), slices.Contains(sinks, f.Step)
	why, help := wordings[f.Kind].text(s.view(f))
	return &Hop{f.Task, f.Vertex, f.Subtask, f.Host, f.Step, f.Kind.Cause(), why, help, f.KeepsUp}
}
