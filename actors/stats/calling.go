package stats

import (
	"fmt"
	"time"
)

// Calling tells how a task has waited for the services that its steps call.
type Calling struct {
	Waited float64 // share of the time
	// The other fields describe the step that has waited longest.
	Step        string
	Concurrency int           // most calls at a time
	Latency     time.Duration // mean of the latest calls; 0 before the first
	Silent      time.Duration // for which no call has returned, if the step is waiting
}

// waitsForService reports whether calls of services take more of a task's time than anything else.
func (l *Lately) waitsForService() bool {
	waited := l.Calling.Waited
	return waited > notable && waited >= max(l.Working+l.Saving, l.Blocked, l.Dry())
}

// explainCalling explains a task that waits for a service.
func (s Job) explainCalling(h *Hop) {
	l := &s.Tasks[h.Task].Lately
	c := &l.Calling
	h.Step = c.Step
	text := fmt.Sprintf("waits %s of the time for the service that %s calls", percent(c.Waited), c.Step)
	if c.Silent >= max(minExplainedWait, 4*c.Latency) {
		h.explain(CauseCall, "a service that answers, or a shorter dataflow.Timeout",
			"%s: no call has returned for %v", text, c.Silent.Round(time.Second))
		return
	}

	h.explain(CauseCall, "a faster service or, if it takes more load, a higher dataflow.Concurrency, "+
		"dataflow.CallBatch or more subtasks (-parallelism)",
		"%s: a call takes %v, and up to %d are open at a time", text, roughly(c.Latency), c.Concurrency)
	if p := &s.Process; p.May > 0 && p.Used >= busyProcess*float64(p.May) {
		h.Why += "; this process also uses all its CPUs, so calls may wait for them"
	}
}
