package restore

import (
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// StepsOf returns the records with which an attempt begins. The manifest may be nil.
func StepsOf(g *plan.Graph, m *snapshot.Manifest) []snapshot.StepRecord {
	if m != nil {
		return m.Steps
	}
	all := recordsOf(g)
	for i := range all {
		beginLoad(&all[i], g.Steps[i])
	}
	return all
}

// Record returns the part of a step in loads and fills at the start of the attempt.
func (r *Restored) Record(g *plan.Graph, step string) snapshot.StepRecord {
	record := r.Manifest.Step(step)
	if r.Manifest == nil {
		beginLoad(&record, g.Step(step))
	}
	return record
}

// beginLoad sets the record of a step for the first start of a flow.
func beginLoad(r *snapshot.StepRecord, s *plan.Step) {
	r.IsIncomplete = s.MayBeIncomplete
	switch {
	case !s.MayBeIncomplete || s.IsEarly:
	case s.Served != nil:
		r.IsPartial = true
	case s.Sink != nil && s.NeedsRows && s.IsBehindPublisher:
		r.Fill, r.IsHeld, r.IsPartial = operator.FirstLoad, true, true
	}
}

// continueLoads sets which steps of a manifest that [filler.apply] is making are incomplete.
func (f *filler) continueLoads(m *snapshot.Manifest) {
	needsLoad := f.findEmptyTables()
	isUnmarked := make([]bool, len(m.Steps)) // an earlier release has taken the checkpoint in the middle of a load
	lacksFields := make([]bool, len(m.Steps))
	for i := range m.Steps {
		r, s, before := &m.Steps[i], f.graph.Steps[i], f.manifest.Step(m.Steps[i].Name)
		r.IsIncomplete = before.IsIncomplete && (s.Source == nil || s.MayBeIncomplete)
		if s.Source != nil && s.MayBeIncomplete {
			splits := m.SplitsOf(s.Name)
			isUnmarked[i] = !before.IsIncomplete && isLoading(s, splits)
			r.IsIncomplete = r.IsIncomplete || isUnmarked[i] || needsLoad[i] || len(splits) == 0
		}
		lacksFields[i] = f.mayLackFields(s)
		for _, in := range s.DependentInputs() {
			lacksFields[i] = lacksFields[i] || lacksFields[in.From]
			isUnmarked[i] = isUnmarked[i] || isUnmarked[in.From]
		}
		if before.IsHeld && !r.IsFirst {
			r.Fill, r.IsHeld = before.Fill, true
		}
		lacksRows := s.MayBeIncomplete && !s.IsEarly &&
			(isUnmarked[i] || f.courses[i].isEmpty || lacksFields[i] && f.retyped[s.Name])
		r.IsPartial = r.IsHeld || s.Served != nil && (before.IsPartial || lacksRows)
	}
}

// findEmptyTables returns the steps that begin without state which only a source can bring, and all before them.
func (f *filler) findEmptyTables() []bool {
	found := make([]bool, len(f.courses))
	for i, s := range slices.Backward(f.graph.Steps) {
		x := f.courses[i]
		found[i] = found[i] || (x.isEmpty || x.isLossy) && !s.NeedsRows && !s.Publishes || f.mayLackFields(s)
		for _, in := range s.Inputs {
			found[in.From] = found[in.From] || found[i]
		}
	}
	return found
}

// mayLackFields reports whether the stored rows of a source may have zero values in new fields until it has read them
// again.
func (f *filler) mayLackFields(s *plan.Step) bool { return s.Reloads && f.retyped[s.Name] }

func isLoading(source *plan.Step, splits []snapshot.SplitOffset) bool {
	loader, ok := operator.As[operator.Loader](source.Source.Source)
	return ok && slices.ContainsFunc(splits, func(s snapshot.SplitOffset) bool {
		return loader.TablesAt(s.Offset).IsLoading
	})
}

// expectLoads makes the sources of tables incomplete if the checkpoint may be outdated. A fill would otherwise publish
// its rows over newer ones, and servers would go back to them.
func (r *Restored) expectLoads(g *plan.Graph, t operator.Trial) {
	isAsked := t.GoesBack || len(t.Rereads) > 0
	if r.fill == nil || !isAsked && !r.findings.awaitsSource {
		return
	}
	hasFalseRows := t.GoesBack || r.findings.isOutdated
	for i := range r.Manifest.Steps {
		if record, s := &r.Manifest.Steps[i], g.Steps[i]; s.MayBeIncomplete {
			_, mayLoseInput := operator.As[operator.Verifier](s.End())
			record.IsIncomplete = record.IsIncomplete || s.Source != nil && (isAsked || mayLoseInput)
			record.IsPartial = record.IsPartial || hasFalseRows && s.Served != nil && !s.IsEarly
		}
	}
}

// keepHeld decides about the updates that wait in steps which let rows pass. They stay unless a new fill replaces them.
func (f *filler) keepHeld() {
	for i, s := range f.graph.Steps {
		x := f.courses[i]
		goesOn := f.resumes && x.passes || s.Verb == plan.Hold && !x.passes && !x.breaks
		if !s.PassesRows || !goesOn || f.unfitState(s) != "" {
			continue
		}
		for _, name := range f.declared[s.Name] {
			delete(f.dropped, content{step: s.Name, state: name})
		}
	}
}

// holdsResults reports whether the state of a step is only the updates that wait for a complete barrier.
func holdsResults(s *plan.Step) bool { return s.PassesRows && s.Publishes }

// leadsOnlyToTables reports whether a fill can replace the updates of a step for all steps behind it.
func (f *filler) leadsOnlyToTables(step int) bool {
	for i, s := range f.graph.Steps {
		isNext := slices.ContainsFunc(s.Inputs, func(in plan.Input) bool { return in.From == step })
		if isNext && !f.isNew(s) && !((s.NeedsRows || f.letsRowsPass(s)) && f.leadsOnlyToTables(i)) {
			return false
		}
	}
	return true
}
