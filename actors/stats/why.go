package stats

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/governor"
)

// Cause is the reason why a task does not process more records.
type Cause string

// The causes.
const (
	CauseInput      Cause = "input"      // there are no more records
	CauseReader     Cause = "reader"     // its readers work all or much of the time
	CauseService    Cause = "service"    // it works all the time
	CauseSink       Cause = "sink"       // it works all the time, mostly in a sink; or checkpoints wait for a sink
	CauseCall       Cause = "call"       // it waits for a service that one of its steps calls
	CauseHotKey     Cause = "hot key"    // it gets far more records than the other subtasks
	CauseUneven     Cause = "uneven"     // its key groups give it far more work than the other subtasks have
	CauseCPU        Cause = "processors" // no CPU is idle
	CauseCollector  Cause = "collector"  // garbage collection takes much of the CPU time
	CauseCheckpoint Cause = "checkpoint" // saving state takes much of its time
	CauseDisk       Cause = "disk"       // checkpoints wait for a disk
	CauseSpill      Cause = "spill"      // it waits for state that is on a disk
	CauseGoal       Cause = "goal"       // a goal limits the batches in flight
	CauseWindow     Cause = "window"     // credit windows may be too small
	CauseDrift      Cause = "drift"      // it is far ahead of other sources in event time
	CauseRate       Cause = "rate"       // its policy limits the rate
	CauseDownstream Cause = "downstream" // it waits for the next task of the path
	CauseOutside    Cause = "outside"    // it waits for something outside the flow, such as a missing broker
	CausePreload    Cause = "preload"    // it waits until other sources are preloaded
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

const (
	// fullTime is the share of time from which on a task counts as working all the time. Passing on batches takes
	// some of the rest.
	fullTime = 0.8
	// notable is the share of time from which on an activity is mentioned.
	notable = 0.25
	// MinBlocked is the share of time from which on a task that waits for credit counts as limited by downstream tasks.
	MinBlocked = 0.05
)

// Why finds the bottlenecks of the job from its latest measurements, which cover the time [Job.Measured].
func (s Job) Why() Answer {
	if s.Measured <= 0 {
		return Answer{}
	}
	a := Answer{Measured: s.Measured, Checkpoint: s.explainCheckpoints()}
	for _, source := range s.mostBlockedSources() {
		a.Paths = append(a.Paths, s.explainPath(source))
	}
	if task := s.lastAtWork(); task >= 0 {
		a.Paths = append(a.Paths, s.explainPath(task))
	}
	slices.SortStableFunc(a.Paths, func(p, q WaitPath) int { return cmp.Compare(q.rank(), p.rank()) })
	if !s.isWell(a) {
		for _, p := range a.Paths {
			p[len(p)-1].Why = strings.Replace(p[len(p)-1].Why, allIsWell, "", 1)
		}
	}
	return a
}

// allIsWell is said of a source that keeps up, unless something else is wrong.
const allIsWell = "all is well, "

// isWell reports whether neither an answer nor the job has a problem.
func (s Job) isWell(a Answer) bool {
	return a.Checkpoint == nil && s.Trouble == "" && s.Checkpoints.Failure == "" &&
		!slices.ContainsFunc(a.Paths, func(p WaitPath) bool { return !p[len(p)-1].KeepsUp }) &&
		!slices.ContainsFunc(s.Waits, Wait.IsProblem)
}

// lastAtWork returns the first task that works or waits for credit all the time, although all sources have ended. It
// returns -1 if there is none.
func (s Job) lastAtWork() int {
	if slices.ContainsFunc(s.Tasks, func(t Task) bool { return t.Source && !t.Ended }) {
		return -1
	}
	return slices.IndexFunc(s.Tasks, func(t Task) bool { return t.isOccupied() })
}

// isOccupied reports whether the task works or waits for others all the time.
func (t *Task) isOccupied() bool { return !t.Ended && 1-t.Lately.Idle() >= fullTime }

// rank says how much a path matters. It depends on the cause alone, so that noise does not change the order.
func (p WaitPath) rank() int {
	switch h := &p[len(p)-1]; {
	case h.Cause == CauseOutside && !h.KeepsUp:
		return 3 // nothing flows
	case h.Cause == CauseDrift || h.Cause == CausePreload:
		return 1 // it waits for another path
	case h.Cause == CauseInput || h.Cause == CauseOutside:
		return 0
	}
	return 2
}

// mostBlockedSources returns, for each source step, the subtask that waits most for credit. It prefers subtasks that
// read and are not ahead in event time, because the other subtasks may be waiting for them.
func (s Job) mostBlockedSources() (all []int) {
	var names []string
	subtasks := map[string][]int{} // by name of the vertex
	for i, t := range s.Tasks {
		if !t.Source {
			continue
		}
		if subtasks[t.Vertex] == nil {
			names = append(names, t.Vertex)
		}
		subtasks[t.Vertex] = append(subtasks[t.Vertex], i)
	}

	isAheadOrIdle := func(i int) bool {
		l := &s.Tasks[i].Lately
		hasNoSplit := l.Records == 0 && l.Blocked == 0 && l.Calling.Waited == 0 // as far as the measurements show
		return l.PausedByDrift > notable || hasNoSplit || s.Tasks[i].Ended
	}
	for _, name := range names {
		candidates := slices.DeleteFunc(slices.Clone(subtasks[name]), isAheadOrIdle)
		if len(candidates) == 0 {
			candidates = slices.DeleteFunc(slices.Clone(subtasks[name]), func(i int) bool { return s.Tasks[i].Ended })
		}
		if len(candidates) == 0 {
			candidates = subtasks[name]
		}
		all = append(all, firstOfLargest(candidates, func(i int) float64 { return s.Tasks[i].Lately.Blocked }))
	}
	return all
}

// similar is the share of the largest value from which on a value counts as equally large.
const similar = 0.8

// firstOfLargest returns the first element whose value is about as large as the largest one. So small differences
// between measurements do not change the answer. There must be at least one element.
func firstOfLargest(elements []int, value func(int) float64) int {
	largest := 0.0
	for _, i := range elements {
		largest = max(largest, value(i))
	}
	return elements[slices.IndexFunc(elements, func(i int) bool { return value(i) >= similar*largest })]
}

// explainPath explains a task and all tasks for which it waits, directly or indirectly.
func (s Job) explainPath(task int) (explained WaitPath) {
	path := s.tasksWaitedFor(task)
	for i, t := range path {
		h := Hop{Task: t, Vertex: s.Tasks[t].Vertex, Subtask: s.Tasks[t].Subtask, Host: s.Tasks[t].Host}
		if i < len(path)-1 {
			s.explainBlocked(&h, path[i+1])
		} else {
			s.explainBottleneck(&h)
		}
		explained = append(explained, h)
	}
	return explained
}

// tasksWaitedFor returns a task, the task for which it waits most, and so on, up to the first one that does not wait.
// Tasks may wait for each other, so the path also ends before a task that is on it already.
func (s Job) tasksWaitedFor(task int) []int {
	path := []int{task}
	for len(path) <= len(s.Tasks) {
		next := s.blockedBy(s.Tasks[task])
		if next < 0 || slices.Contains(path, next) {
			break
		}
		path = append(path, next)
		task = next
	}
	return path
}

// blockedBy returns the task for whose credit t waits most. It returns -1 if t is limited more by its own work or by
// a lack of input.
func (s Job) blockedBy(t Task) int {
	l := &t.Lately
	isBusy := l.Working+l.Saving >= fullTime
	if t.Ended || isBusy || l.Blocked <= MinBlocked || l.Blocked < l.Dry() || l.waitsForService() {
		return -1
	}

	var receivers []int
	waits := map[int]float64{} // by receiver
	for i, output := range t.Outputs {
		for j, task := range output {
			receivers = append(receivers, task)
			waits[task] += l.BlockedByOutput[i][j]
		}
	}
	if len(receivers) == 0 {
		return -1
	}
	slices.Sort(receivers)
	return firstOfLargest(receivers, func(task int) float64 { return waits[task] })
}

// explainBlocked explains a task that waits for credit of the next task.
func (s Job) explainBlocked(h *Hop, next int) {
	h.explain(CauseDownstream, "", "waits %s of the time for credit of %s",
		percent(s.Tasks[h.Task].Lately.Blocked), s.Tasks[next].name())
}

// explainBottleneck explains the last task of a path. The order of the cases matters: a task is explained by its
// strongest limit.
func (s Job) explainBottleneck(h *Hop) {
	// All explanations below are about the process that runs the task. s is a copy, so the job keeps its own Process.
	if p, ok := s.Processes[h.Host]; ok {
		s.Process = p
	}
	if s.explainOutsideWait(h) || s.explainPause(h) {
		return
	}
	t := &s.Tasks[h.Task]
	l, g := &t.Lately, &t.Governed
	h.Step, _ = t.busiestStep()
	if l.waitsForService() {
		s.explainCalling(h)
		return
	}
	if l.Working+l.Saving+l.Calling.Waited >= fullTime {
		s.explainBusy(h)
		return
	}

	if t.Source && len(t.Steps) > 0 {
		h.Step = t.Steps[0] // the other steps have time to spare
	}
	behind := s.furthestBehind(h.Task)
	_, isSlow := t.slowCost()
	switch {
	case l.Aligning > notable:
		h.explain(CauseCheckpoint, "whatever makes its other inputs faster, or checkpoints less often (-interval)",
			"waits %s of the time for the barriers of its other inputs, which are further behind", percent(l.Aligning))
	case isGoal(g.Reason):
		h.explain(CauseGoal, "a goal that leaves more in flight", "%s; %v", s.describeWork(t), g.Reason)
	case l.PausedByDrift > notable && behind != h.Task:
		h.explain(CauseDrift, "a larger dataflow.MaxDrift, or whatever makes that one faster",
			"%s; it waits %s of the time for %s, which is further behind in event time than its dataflow.MaxDrift",
			s.describeWork(t), percent(l.PausedByDrift), s.Tasks[behind].name())
	case l.Limited > notable && s.explainFullSink(h):
	case l.Limited > notable:
		h.explain(CauseRate, "another -governor, or larger micro-batches (-batch)",
			"%s; its policy lets it read no more %s of the time", s.describeWork(t), percent(l.Limited))
		// Without a rate it waits for the next micro-batch, as it always does.
		h.KeepsUp = g.Rate == 0 && !slices.ContainsFunc(s.Tasks, func(t Task) bool { return t.isOccupied() })
	case t.Source:
		s.explainReaders(h)
	case s.lacksCPU(l.CPUs, 1-l.Blocked): // with more CPUs it would use its idle time
		s.explainCPU(h)
	case s.cpusBusy() && l.Working >= mainShare: // it waits for a CPU before it works
		s.explainBusy(h)
	case isSlow: // its credit follows from its calls, and is below the limits of the flags
		h.explain(CauseWindow, "more distinct keys, in a more even order",
			"%s, although its senders wait for credit: its records come in bursts", s.describeSteps(t))
	default:
		h.explain(CauseWindow, "more credit (-credits, -credit-bytes)",
			"%s, although its senders wait for credit: it may have too little in flight", s.describeSteps(t))
	}
}

// explainPause explains a task that has ended, or that waits for preloaded sources. It returns false for other tasks.
func (s Job) explainPause(h *Hop) bool {
	t := &s.Tasks[h.Task]
	switch {
	case t.Ended:
		h.explain(CauseInput, "", "has reached the end of its input")
	case t.AwaitsPreload:
		var names []string
		for _, other := range s.Tasks {
			if other.Preloading && !slices.Contains(names, strconv.Quote(other.Steps[0])) {
				names = append(names, strconv.Quote(other.Steps[0]))
			}
		}
		h.explain(CausePreload, "nothing if that input is large; otherwise whatever makes it faster, or lets "+
			"checkpoints complete",
			"waits until the present input of %s is read and in a checkpoint (dataflow.Preload)",
			cmp.Or(strings.Join(names, ", "), "other sources"))
	default:
		return false
	}
	if len(t.Steps) > 0 {
		h.Step = t.Steps[0]
	}
	return true
}

// explain sets the cause, the remedy and the formatted measurement.
func (h *Hop) explain(c Cause, help, why string, args ...any) {
	h.Cause, h.Why, h.Help = c, fmt.Sprintf(why, args...), help
	h.KeepsUp = c == CauseInput
}

// isGoal reports whether a goal of the user limits the batches in flight.
func isGoal(r governor.Reason) bool {
	switch r.WindowBound {
	case governor.BoundLatency, governor.BoundCheckpoint, governor.BoundMemory, governor.BoundFloor:
		return true
	}
	return r.Conflict != governor.NoConflict
}

// furthestBehind returns the source task for which others wait in event time. It returns the given task if all
// sources wait for each other.
func (s Job) furthestBehind(task int) int {
	least := notable
	for i, t := range s.Tasks {
		if t.Source && t.Lately.PausedByDrift < least {
			task, least = i, t.Lately.PausedByDrift
		}
	}
	return task
}

// name returns the name of the task for users, for example "count[1] on b".
func (t *Task) name() string {
	name := fmt.Sprintf("%s[%d]", t.Vertex, t.Subtask)
	if t.Host != "" {
		name += " on " + t.Host
	}
	return name
}

func percent(part float64) string { return fmt.Sprintf("%.0f%%", 100*part) }
