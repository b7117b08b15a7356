package restore

import (
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A lineage has the records of a flow's steps, by name.
type lineage map[string]snapshot.StepRecord

func lineageOf(records []snapshot.StepRecord) lineage {
	l := lineage{}
	for _, r := range records {
		l[r.Name] = r
	}
	return l
}

// before returns the steps from which records come to a step, up to those for which ends is true and with them.
func (l lineage) before(step string, ends func(step string) bool) (all []string) {
	for left := []string{step}; len(left) > 0; left = left[1:] {
		for _, in := range l[left[0]].Inputs {
			if slices.Contains(all, in.Step) {
				continue
			}
			all = append(all, in.Step)
			if !ends(in.Step) {
				left = append(left, in.Step)
			}
		}
	}
	return all
}

// lostTable returns a table whose updates a step has had and no longer gets as they are, or "". Steps that treat the
// updates as a stream may come and go in between.
func (f *filler) lostTable(s *plan.Step) string {
	isTable := func(step string) bool { return f.earlier[step].IsTable || f.present[step].IsTable }
	now := f.present.before(s.Name, isTable)
	for _, step := range f.earlier.before(s.Name, isTable) {
		if isTable(step) && !slices.Contains(now, step) {
			return step
		}
	}
	return ""
}

// hasReadStream reports whether a step of the checkpoint has got records of a source that no table has stored.
func (f *filler) hasReadStream(step string) bool {
	isTable := func(step string) bool { return f.earlier[step].IsTable }
	isSource := func(step string) bool { return !isTable(step) && len(f.earlier[step].Inputs) == 0 }
	return !f.earlier[step].IsDerived && slices.ContainsFunc(f.earlier.before(step, isTable), isSource)
}

// sharedStream returns a step from whose records the rows of another have come, and which a new step in between gets
// only from now on, or "".
func (f *filler) sharedStream(added, to *plan.Step) string {
	had := f.earlier.before(to.Name, func(step string) bool {
		s := f.graph.Step(step)
		return f.earlier[step].IsDerived || s != nil && s.HasRows
	})
	isOld := func(step string) bool { return f.earlier[step].Name != "" }
	for _, step := range f.present.before(added.Name, isOld) {
		if slices.Contains(had, step) {
			return step
		}
	}
	return ""
}
