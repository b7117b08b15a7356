package restore

import (
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// recordsOf returns the records of a graph's steps, by their index. A flow without tables and versions needs none.
func recordsOf(g *plan.Graph) (all []snapshot.StepRecord) {
	needsRecord := func(s *plan.Step) bool { return s.NeedsRows || s.HasRows || s.Publishes || s.Version != 0 }
	if !slices.ContainsFunc(g.Steps, needsRecord) {
		return nil
	}
	for _, s := range g.Steps {
		all = append(all, snapshot.StepRecord{
			Name: s.Name, Version: s.Version, Inputs: inputsOf(g, s), IsDerived: s.NeedsRows || s.Verb == plan.Hold,
			IsTable: s.NeedsRows || s.HasRows || s.Verb == plan.MapRows,
		})
	}
	return all
}

// inputsOf returns the inputs of a step as its record has them.
func inputsOf(g *plan.Graph, s *plan.Step) (all []snapshot.StepInput) {
	for _, in := range s.RowInputs() {
		for isAuxiliary(g.Steps[in.From]) {
			in = g.Steps[in.From].Inputs[0]
		}
		all = append(all, snapshot.StepInput{Step: g.Steps[in.From].Name, Port: in.Port})
	}
	return all
}

// isAuxiliary reports whether a step only gives records their keys, or holds them for a sink. Verbs add such steps, and
// they make no other table.
func isAuxiliary(s *plan.Step) bool { return s.Verb == plan.KeyBy || s.Verb == plan.Hold }

// An Outcome sums up the tasks' reports of fills and loads at a checkpoint.
type Outcome struct {
	Unsent              map[string][]int // the key groups that are left of a fill, by step
	EndsFill            bool             // its barriers have followed all rows of the attempt's fill
	Incomplete, Partial []string         // as in message.Publication
}

// NextSteps returns the field Steps of a checkpoint from that of the durable one before. A sink is told of the end of
// its fill once, with the first checkpoint that has the rows of a complete barrier.
func NextSteps(g *plan.Graph, before []snapshot.StepRecord, o Outcome) []snapshot.StepRecord {
	all := slices.Clone(before)
	for i := range all {
		r := &all[i]
		if r.IsLast {
			r.Fill = 0
		}
		r.IsIncomplete, r.IsPartial = slices.Contains(o.Incomplete, r.Name), slices.Contains(o.Partial, r.Name)
		if holds := r.IsIncomplete && g.Step(r.Name).Publishes; holds != r.IsInverted {
			r.Version, r.IsInverted = ^r.Version, holds
		}
		isEmitted := r.Fill != 0 && (o.EndsFill || r.IsHeld)
		r.IsHeld = isEmitted && r.IsPartial && g.Step(r.Name).Sink != nil
		r.IsFirst, r.IsLast, r.Passes = false, isEmitted && !r.IsHeld, r.Passes && !o.EndsFill
		r.Unsent = slices.Sorted(slices.Values(o.Unsent[r.Name]))
	}
	return all
}

// FillOf returns the fill that a checkpoint, which may be nil, is part of for a sink.
func FillOf(m *snapshot.Manifest, step string) operator.Fill {
	r := m.Step(step)
	return operator.Fill{ID: r.Fill, IsFirst: r.IsFirst, IsLast: r.IsLast}
}
