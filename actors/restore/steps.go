package restore

import (
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// recordsOf returns the records of a graph's steps, by their index. A flow without tables and versions needs none.
func recordsOf(g *plan.Graph) (all []snapshot.StepRecord) {
	if !slices.ContainsFunc(g.Steps, func(s *plan.Step) bool { return s.NeedsRows || s.HasRows || s.Version != 0 }) {
		return nil
	}
	for _, s := range g.Steps {
		all = append(all, snapshot.StepRecord{
			Name: s.Name, Version: s.Version, Inputs: inputsOf(g, s), IsDerived: s.NeedsRows,
			IsTable: s.NeedsRows || s.HasRows || s.Kind == "map rows",
		})
	}
	return all
}

// inputsOf returns the inputs of a step as its record has them.
func inputsOf(g *plan.Graph, s *plan.Step) (all []snapshot.StepInput) {
	for _, in := range s.RowInputs() {
		for givesKeys(g.Steps[in.From]) {
			in = g.Steps[in.From].Inputs[0]
		}
		all = append(all, snapshot.StepInput{Step: g.Steps[in.From].Name, Port: in.Port})
	}
	return all
}

// givesKeys reports whether a step only gives records their keys. Verbs add such steps, which follow no alias.
func givesKeys(s *plan.Step) bool { return s.Kind == "key by" }

// NextSteps returns the field Steps of a checkpoint of an attempt that has resumed from a manifest, which may be nil.
// Unsent has the key groups that are left of a fill, by step. The fill ends with the attempt's final checkpoint if that
// has none, so a sink is told of the end once.
func NextSteps(g *plan.Graph, m *snapshot.Manifest, unsent map[string][]int, isFinal bool) []snapshot.StepRecord {
	if m == nil {
		return recordsOf(g)
	}
	all, ends := slices.Clone(m.Steps), isFinal && len(unsent) == 0
	for i := range all {
		r := &all[i]
		if r.IsLast {
			r.Fill = 0
		}
		r.IsFirst, r.IsLast, r.Passes = false, r.Fill != 0 && ends, r.Passes && !ends
		r.Unsent = slices.Sorted(slices.Values(unsent[r.Name]))
	}
	return all
}

// FillOf returns the fill that a checkpoint, which may be nil, is part of for a sink.
func FillOf(m *snapshot.Manifest, step string) operator.Fill {
	r := m.Step(step)
	return operator.Fill{ID: r.Fill, IsFirst: r.IsFirst, IsLast: r.IsLast}
}

// FillsAtOnce reports whether an attempt that resumes from a manifest, which may be nil, fills a step that has
// [plan.Step.FillsAtOnce], or passes rows through one.
func FillsAtOnce(g *plan.Graph, m *snapshot.Manifest) bool {
	return m.IsFilling() && slices.ContainsFunc(g.Steps, func(s *plan.Step) bool {
		r := m.Step(s.Name)
		return s.FillsAtOnce && (r.IsFilling() || r.Passes)
	})
}
