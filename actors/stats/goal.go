package stats

import (
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/governor"
)

// minLatencies is the number of records from which on their 99th percentile has a meaning.
const minLatencies = 100

// findMissedGoals finds the tasks that miss the latency goal. They need not hold up a source.
//
// If the job commits between checkpoints, the latency until the commit decides. Its tasks aim at only a part of the
// goal, so their conflicts do not count while the whole is met.
func (j *judge) findMissedGoals() {
	if j.Commits.Amplification.Pause > 0 { // the job misses the goal on purpose
		return
	}
	var committed time.Duration // p99; 0 if it is unknown or does not count
	if c := &j.Commits; c.AreBetweenCheckpoints() && c.Recent.Records() >= minLatencies {
		committed = time.Duration(c.Recent.Quantile(0.99) * float64(time.Second))
		if committed <= j.LatencyGoal {
			return
		}
	}

	for i := range j.Tasks {
		switch t := &j.Tasks[i]; {
		case len(t.Steps) == 0:
		case t.Governed.Reason.Conflict == governor.LatencyBelowFiring:
			j.addOnce(noVerdict, Warning, j.about(LongFiring, i, t.Steps[0]))
		case j.Verdict != noVerdict: // a job that is behind misses any goal
		case t.Governed.Reason.Conflict == governor.LatencyBelowStall,
			t.Governed.Reason.Conflict == governor.LatencyBelowBatch && j.hasWorkedBeyondGoal(t):
			step, _ := t.busiestStep()
			j.addOnce(noVerdict, Warning, j.about(GoalConflict, i, step))
		}
	}

	isExplained := slices.ContainsFunc(j.Findings, func(f Finding) bool { return f.Kind.Cause() == CauseGoal })
	if j.LatencyGoal <= 0 || j.Verdict != noVerdict || isExplained {
		return
	}
	all := j.RecentLatencies()
	if all != nil && all[0].Records >= minLatencies && all[0].P99 > j.LatencyGoal.Seconds() {
		i := slices.IndexFunc(j.Tasks, func(t Task) bool { return t.Vertex == all[0].Vertex })
		step, _ := j.Tasks[i].busiestStep()
		f := j.about(HighLatency, i, step)
		f.Lasted = time.Duration(all[0].P99 * float64(time.Second))
		j.add(noVerdict, Warning, f)
	} else if committed > 0 {
		j.add(noVerdict, Warning, Finding{Kind: LateCommits, Task: -1, Lasted: committed})
	}
}

// hasWorkedBeyondGoal reports whether a task's recent work adds up to the latency goal. Otherwise no batch has taken
// that long: the governor has extrapolated from a few records, and keeps that estimate while the task is quiet.
func (j *judge) hasWorkedBeyondGoal(t *Task) bool {
	return (t.Lately.Working+t.Lately.Calling.Waited)*j.Measured.Seconds() >= j.LatencyGoal.Seconds()
}

// commitShare returns a remark for tasks that aim at only a part of the latency goal, or "".
func (v view) commitShare() string {
	if v.Commits.Least == 0 {
		return ""
	}
	return fmt.Sprintf(" of %v less the time for the commit", v.LatencyGoal)
}

func longFiringText(v view) (evidence, remedy string) {
	return fmt.Sprintf("%s works for %v when its windows or timers fire, which is longer than the goal%s",
			v.task.name(), v.task.Governed.Reason.Firing.Round(time.Millisecond/10), v.commitShare()),
		v.moreSubtasks() + " with a CPU each, fewer results at a time, or a higher goal (-latency)"
}

func goalConflictText(v view) (evidence, remedy string) {
	conflict := v.task.Governed.Reason.Conflict
	evidence, remedy = fmt.Sprintf("In %s, %v%s.", v.task.name(), conflict, v.commitShare()), "a cheaper step"
	if conflict == governor.LatencyBelowStall {
		remedy = "less state, checkpoints more often (-interval) so that each has less to save"
	}
	return evidence, remedy + ", or a higher goal (-latency)"
}

func highLatencyText(v view) (evidence, remedy string) {
	return fmt.Sprintf("Results reach %s up to %v after their input has arrived (p99). The goal is %v.", v.Vertex,
			roughly(v.Lasted), v.LatencyGoal),
		"cheaper steps on the way there, input that reaches the source sooner, or a higher goal (-latency)"
}

func lateCommitsText(v view) (evidence, remedy string) {
	switch v.Commits.Limit {
	case governor.LimitedByCost:
		remedy = "smaller changes of state, more subtasks (-parallelism)"
	case governor.LimitedByLag:
		remedy = "nothing while the sources catch up; otherwise cheaper steps"
	case governor.LimitedByCheckpoints, governor.LimitedByFailure:
		remedy = "nothing if that ends with the next checkpoint; otherwise a look at the checkpoints"
	default:
		remedy = "a disk that syncs faster, a faster or nearer destination"
		if v.cpusBusy() {
			remedy = "more CPUs, because none is idle"
		}
	}
	return fmt.Sprintf("Results are committed up to %v after their input has arrived (p99). The goal is %v. The latest "+
			"commit took %v.", roughly(v.Lasted), v.LatencyGoal, roughly(v.Commits.Duration)),
		remedy + ", or a higher goal (-latency)"
}
