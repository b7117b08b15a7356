package stats

import (
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/governor"
)

// findLimitedIntake finds the governor that grants less than the widest window for the sake of a goal, while a source
// waits for that credit. It is only a note: without it the source would wait as long, behind more records.
func (j *judge) findLimitedIntake() {
	if j.Verdict != VerdictBehind {
		return
	}
	var found Finding
	strongest := 0
	for _, p := range j.paths {
		if p.KeepsUp || p.Kind.Cause() == CauseOutside || p.Kind.Cause() == CauseStuck {
			continue
		}
		for _, task := range p.Path[1:] {
			if n := strength(j.Tasks[task].Governed.Reason); n > 0 && n >= strongest {
				step, _ := j.Tasks[task].busiestStep()
				strongest, found = n, j.about(LimitedIntake, task, step)
				found.Other = p.Path[0]
			}
		}
	}
	if strongest > 0 {
		j.add(noVerdict, Note, found)
	}
}

// goalBounds are the limits of a window that follow from a goal, the most telling last.
var goalBounds = []governor.Bound{
	governor.BoundQueue, governor.BoundMemory, governor.BoundLatency, governor.BoundFloor, governor.BoundCheckpoint,
}

// strength ranks the decisions of governors. It is 0 if no goal limits the window, and highest for a conflict.
func strength(r governor.Reason) int {
	n := slices.Index(goalBounds, r.WindowBound) + 1
	if n > 0 && r.Conflict != governor.NoConflict {
		n += len(goalBounds)
	}
	return n
}

// An intakeLimit is a governor's decision in words.
type intakeLimit struct {
	goal    string // such as "the latency goal of 50ms"
	outcome string // such as "is met"
	proof   string // a sentence about the outcome
	remedy  string
}

func (v view) intakeLimit() intakeLimit {
	r := v.task.Governed.Reason
	isWithinMemory := r.WindowBound == governor.BoundMemory && r.Conflict == governor.NoConflict
	if isWithinMemory || r.Conflict == governor.MemoryBelowState {
		l := intakeLimit{"the memory goal", "is met", fmt.Sprintf("The process uses %s.", Bytes(v.Process.Memory)), ""}
		if !isWithinMemory {
			l.outcome, l.remedy = "is missed", "less state, or a higher goal (-memory)"
		}
		return l
	}

	l := intakeLimit{goal: fmt.Sprintf("the latency goal of %v", v.LatencyGoal)}
	p99, records := v.goalLatency()
	switch {
	case records > 0 && p99 > v.LatencyGoal:
		l.outcome = "is missed"
	case records >= minLatencies:
		l.outcome = "is met"
	case r.Conflict != governor.NoConflict:
		l.outcome = "it does not expect to meet"
		l.proof, l.remedy = goalConflictText(v)
		return l
	default:
		l.outcome = "it expects to meet for the records that it admits"
		l.proof = "The time for which input waits before the source is not measured."
		return l
	}
	l.proof = fmt.Sprintf("Results take up to %v from the arrival of their input (p99).", roughly(p99))
	return l
}

// goalLatency returns the 99th percentile to which the latency goal applies, and the number of measured records.
func (s Job) goalLatency() (p99 time.Duration, records int64) {
	var seconds float64
	if all := s.RecentLatencies(); all != nil {
		seconds, records = all[0].P99, all[0].Records
	}
	if c := &s.Commits; c.AreBetweenCheckpoints() && c.Recent.Records() > 0 {
		seconds, records = max(seconds, c.Recent.Quantile(0.99)), c.Recent.Records()
	}
	return time.Duration(seconds * float64(time.Second)), records
}

// intakeSentence returns the sentence that follows the verdict.
func intakeSentence(v view) string {
	l, when := v.intakeLimit(), ""
	if v.task.Governed.Reason.WindowBound == governor.BoundCheckpoint {
		when = " ahead of a checkpoint"
	}
	return fmt.Sprintf("The governor limits intake%s for %s, which %s.", when, l.goal, l.outcome)
}

func intakeText(v view) (evidence, remedy string) {
	var batches int64
	for _, w := range v.task.Governed.Windows {
		batches += int64(w.Batches)
	}
	source, l := &v.Tasks[v.Other], v.intakeLimit()
	evidence = fmt.Sprintf("%s grants credit for %s, and %s reads %.0f records/s.", v.task.name(),
		counted(batches, "batch", "batches"), source.name(), float64(source.Lately.Records)/v.Measured.Seconds())
	if stall := v.task.Governed.Reason.Stall; stall > 0 {
		evidence += fmt.Sprintf(" The next checkpoint will hold records up for about %v.", roughly(stall))
	}
	return evidence + " " + l.proof, l.remedy
}
