package stats

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Hang is code that does not return.
type Hang struct {
	Step   string
	In     string // one of the constants below
	Lasted time.Duration
	State  string // of its goroutine, such as "sync.Mutex.Lock"; "" if it is unknown
	At     string // the innermost line of the user's code, with its function; "" if it is unknown
}

// The places of a [Hang].
const (
	InStep    = "step"    // a call of a step or sink
	InTimers  = "timers"  // the timers of one watermark
	InReader  = "reader"  // the reader of a split
	InService = "service" // all open calls of a service
)

// hangOf returns the kind of a task's hang, or 0. A step that reports a [Wait] does not hang, and neither do
// timers that wait for the next task.
func (s *Job) hangOf(t *Task) Kind {
	switch h := t.Hang; {
	case h == nil || h.In == InTimers && t.Lately.Blocked >= mainShare:
		return 0
	case slices.ContainsFunc(s.Waits, func(w Wait) bool { return w.Step == h.Step && w.Host == t.Host }):
		return 0
	case h.In == InService:
		return HungCall
	}
	return Hung
}

// findHangs finds the code that does not return, whether or not other tasks wait for it yet.
func (j *judge) findHangs() {
	all := slices.DeleteFunc(slices.Clone(j.paths),
		func(f Finding) bool { return f.Kind != Hung && f.Kind != HungCall })
	for i := range j.Tasks {
		if kind := j.hangOf(&j.Tasks[i]); kind != 0 {
			all = append(all, j.about(kind, i, j.Tasks[i].Hang.Step))
		}
	}
	for _, f := range all {
		if f.Kind == HungCall {
			j.addOnce(VerdictWaiting, Grave, f)
		} else {
			j.addOnce(VerdictBehind, Grave, f)
		}
	}
}

func hungTitle(v view) string {
	switch {
	case v.task.Hang.In == InTimers:
		return fmt.Sprintf("the step %q is stuck in its timers", v.Step)
	case v.task.Hang.In == InReader:
		return fmt.Sprintf("a reader of %q is stuck", v.Step)
	case v.IsSink:
		return fmt.Sprintf("the sink %q is stuck", v.Step)
	}
	return fmt.Sprintf("the step %q is stuck", v.Step)
}

// where returns a sentence on the state of the goroutine, or "".
func (h *Hang) where() string {
	at := ""
	if h.At != "" {
		at = " at " + h.At
	}
	switch {
	case h.State == "":
		return ""
	case h.computes():
		return " It computes" + at + "."
	}
	return fmt.Sprintf(" It waits (%s)%s.", h.State, at)
}

func (h *Hang) computes() bool { return strings.HasPrefix(h.State, "runn") }

func hungText(v view) (evidence, remedy string) {
	const restart = "; then start the job again, which resumes from its last commit"
	h := v.task.Hang
	call := "call"
	if h.In == InReader {
		call = "read"
	}
	evidence = fmt.Sprintf("A %s of %q in %s has not returned for %s.%s", call, v.Step, v.task.name(),
		lasting(h.Lasted), h.where())
	switch {
	case h.In == InTimers:
		return fmt.Sprintf("Timers of %q in %s have fired for %s without a new watermark.", v.Step, v.task.name(),
			lasting(h.Lasted)), say("an OnTimer that sets no timer which is due already, or fewer timers at a time")
	case h.computes():
		return evidence, say("an end to the loop in this code, which may be a timer that sets itself again") + restart
	case strings.Contains(h.State, "Mutex"):
		return evidence, "release the lock on each path of the code that takes it" + restart
	case v.IsSink:
		return evidence, "a destination that responds, and a timeout for its requests"
	}
	return evidence, say("a timeout for what this code waits for; dataflow.Call has one for calls of services")
}

func hungCallText(v view) (evidence, remedy string) {
	h := v.task.Hang
	return fmt.Sprintf("%q waits for its service: no call has returned for %s.%s", v.Step, lasting(h.Lasted),
		h.where()), "a service that answers, or a shorter dataflow.Timeout with a function that obeys its context"
}
