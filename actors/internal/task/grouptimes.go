package task

import (
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// groupTimes lists key groups of the task with their watermarks, for a restore that assigns the groups to other tasks.
// Unless told otherwise, the restore assumes that each subtask had an even range of the groups, all at the watermark of
// the first step. So a task with its even range lists only the groups that are ahead of that watermark. A task with
// other groups lists them all, and so do all tasks once groups have moved.
func (t *Task) groupTimes() []snapshot.GroupTime {
	even := plan.Members{Owners: plan.EvenOwners(t.parallelism(), t.env.KeyGroups)}
	scattered := t.assignment.Version > 1 || len(t.groups) > 0 && !slices.Equal(t.groups, even.Groups(t.subtask))
	return t.chain.head().listTimes(t.groups, scattered)
}

// stepGroupTimes lists the watermarks of all key groups in each step, if some are ahead of their step. Behind a step
// that holds records back, these need not be the groups that are ahead in the first step.
func (t *Task) stepGroupTimes() (times [][]snapshot.GroupTime) {
	if !slices.ContainsFunc(t.chain.stages, func(s *stage) bool { return s.groups != nil }) {
		return nil
	}
	for _, s := range t.chain.stages {
		times = append(times, s.listTimes(t.groups, true))
	}
	return times
}

// listTimes lists the watermarks of the key groups. Unless all is set, it lists only groups that are ahead of the step.
func (s *stage) listTimes(groups []int, all bool) (times []snapshot.GroupTime) {
	for _, g := range groups {
		at := int64(s.groups.GroupWatermark(g, s.watermark))
		if !all && at == int64(s.watermark) {
			continue
		}
		if n := len(times); n > 0 && times[n-1].To == g && times[n-1].Watermark == at {
			times[n-1].To++
			continue
		}
		times = append(times, snapshot.GroupTime{From: g, To: g + 1, Watermark: at})
	}
	return times
}
