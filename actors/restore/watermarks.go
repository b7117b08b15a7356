package restore

import (
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Watermark returns the lowest watermark that an old subtask of a step had reached. A step resumes from it if its new
// subtasks may get records of any old subtask. Sources are an example, because their splits are assigned again.
func (r *Restored) Watermark(step string) operator.Timestamp {
	old := r.subtasks(step)
	if len(old) == 0 {
		return operator.MinTimestamp
	}
	low := operator.MaxTimestamp
	for _, t := range old {
		at, _ := t.WatermarkOf(step)
		low = min(low, operator.Timestamp(at))
	}
	return low
}

// GroupWatermarks returns the lowest watermark that some key groups of a step had reached, from which their new
// subtask resumes, and the watermarks of the groups that are ahead of it. The old subtasks may have been at
// different event times. Without these watermarks a group could fire a window twice, or accept a record that was
// late before.
func (r *Restored) GroupWatermarks(step string, groups []int) (operator.Timestamp, *operator.GroupTimes) {
	if r.Manifest == nil || len(groups) == 0 {
		return r.Watermark(step), nil
	}
	all := r.allGroupWatermarks(step)
	low, at := operator.MaxTimestamp, slices.Repeat([]operator.Timestamp{operator.MinTimestamp}, len(all))
	for _, g := range groups {
		low, at[g] = min(low, all[g]), all[g]
	}
	return low, operator.NewGroupTimes(at, low)
}

// allGroupWatermarks returns the watermark that each key group of a step had reached.
//
// To keep manifests small, a task records only what differs from the simpler account. So three accounts are laid over
// each other, each more exact than the one before:
//
//  1. Each subtask had an even range of the groups, all at its watermark.
//  2. Groups has the exceptions: groups that have moved to the task, or were ahead in its first step.
//  3. StepGroups has all groups for each step, if some were ahead. Behind a step that holds records back, these need
//     not be the same groups as in the first step.
func (r *Restored) allGroupWatermarks(step string) []operator.Timestamp {
	old, reached := r.subtasks(step), map[int]operator.Timestamp{}
	for _, t := range old {
		at, _ := t.WatermarkOf(step)
		reached[t.Subtask] = operator.Timestamp(at)
	}

	all := slices.Repeat([]operator.Timestamp{operator.MinTimestamp}, r.Manifest.KeyGroups)
	if len(old) > 0 {
		for g, owner := range plan.EvenOwners(len(old), len(all)) {
			if at, ok := reached[int(owner)]; ok {
				all[g] = at
			}
		}
	}
	for _, t := range old {
		for _, listed := range t.Groups {
			at := reached[t.Subtask]
			// The listed watermarks are those of the first step. The steps behind it share them, unless it holds
			// records back.
			if first, _ := t.WatermarkOf(t.Steps[0]); at == operator.Timestamp(first) {
				at = operator.Timestamp(listed.Watermark)
			}
			for g := listed.From; g < listed.To; g++ {
				all[g] = at
			}
		}
		if i := slices.Index(t.Steps, step); i < len(t.StepGroups) {
			for _, listed := range t.StepGroups[i] {
				for g := listed.From; g < listed.To; g++ {
					all[g] = operator.Timestamp(listed.Watermark)
				}
			}
		}
	}
	return all
}

// subtasks returns the old subtasks that had a step.
func (r *Restored) subtasks(step string) (all []*snapshot.TaskSnapshot) {
	if r.Manifest == nil {
		return nil
	}
	for i := range r.Manifest.Tasks {
		if t := &r.Manifest.Tasks[i]; slices.Contains(t.Steps, step) {
			all = append(all, t)
		}
	}
	return all
}

// LowerWatermarks lowers all later watermarks of the checkpoint to a time, except those of inputs that have ended, and
// returns their number. It does nothing for the zero time, or if the checkpoint follows a start that has lowered them
// to the same time.
func (r *Restored) LowerWatermarks(to time.Time) (lowered int) {
	if to.IsZero() || r.Manifest == nil || r.Finished() || r.Manifest.LoweredTo == LoweredTo(to, nil) {
		return 0
	}
	limit := int64(operator.TimestampOf(to))
	r.Manifest = editCopy(r.Manifest, func(t *snapshot.TaskSnapshot) {
		cloneWatermarks(t)
		eachWatermark(t, func(_ string, at *int64) {
			if *at > limit {
				*at = limit
				lowered++
			}
		})
	})
	return lowered
}

// forgetWatermarks puts some steps in the copy of a task back to the beginning of event time.
func forgetWatermarks(t *snapshot.TaskSnapshot, steps []string) {
	cloneWatermarks(t)
	if t.Watermarks == nil {
		t.Watermarks = slices.Repeat([]int64{t.Watermark}, len(t.Steps))
	}
	eachStoredWatermark(t, func(step string, at *int64) {
		if slices.Contains(steps, step) {
			*at = int64(operator.MinTimestamp)
		}
	})
}

// cloneWatermarks lets the copy of a task change its watermarks.
func cloneWatermarks(t *snapshot.TaskSnapshot) {
	t.Watermarks, t.Groups = slices.Clone(t.Watermarks), slices.Clone(t.Groups)
	t.StepGroups = slices.Clone(t.StepGroups)
	for i, groups := range t.StepGroups {
		t.StepGroups[i] = slices.Clone(groups)
	}
}

// LoweredTo returns the field LoweredTo of the checkpoints of an attempt that was asked to lower watermarks to a time,
// which may be zero, and that has restored m, which may be nil.
func LoweredTo(to time.Time, m *snapshot.Manifest) string {
	switch {
	case !to.IsZero():
		return to.UTC().Format(time.RFC3339Nano)
	case m != nil:
		return m.LoweredTo
	}
	return ""
}

// HighestWatermark returns the highest watermark of an input that has not ended, and its step.
func (r *Restored) HighestWatermark() (step string, highest operator.Timestamp) {
	highest = operator.MinTimestamp
	if r.Manifest == nil || r.Finished() {
		return "", highest
	}
	for i := range r.Manifest.Tasks {
		eachWatermark(&r.Manifest.Tasks[i], func(of string, at *int64) {
			if operator.Timestamp(*at) > highest {
				step, highest = of, operator.Timestamp(*at)
			}
		})
	}
	return step, highest
}

// eachWatermark calls f with the watermarks of a task's splits, steps and key groups, unless their input has ended.
func eachWatermark(t *snapshot.TaskSnapshot, f func(step string, at *int64)) {
	eachStoredWatermark(t, func(step string, at *int64) {
		if operator.Timestamp(*at) != operator.MaxTimestamp {
			f(step, at)
		}
	})
}

// eachStoredWatermark is eachWatermark with the inputs that have ended.
func eachStoredWatermark(t *snapshot.TaskSnapshot, visit func(step string, at *int64)) {
	for i := range t.Splits {
		visit(t.Splits[i].Step, &t.Splits[i].Watermark)
		if t.Splits[i].Withheld != 0 {
			visit(t.Splits[i].Step, &t.Splits[i].Withheld)
		}
	}
	for i, step := range t.Steps {
		if i == 0 {
			visit(step, &t.Watermark)
			for g := range t.Groups {
				visit(step, &t.Groups[g].Watermark)
			}
		}
		if i < len(t.Watermarks) {
			visit(step, &t.Watermarks[i])
		}
		if i < len(t.StepGroups) {
			for g := range t.StepGroups[i] {
				visit(step, &t.StepGroups[i][g].Watermark)
			}
		}
	}
}
