package restore

import (
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// withoutSettledOutput returns the manifest without the tokens of removed sinks that have nothing left to commit.
func (c *comparison) withoutSettledOutput(m *snapshot.Manifest) *snapshot.Manifest {
	unsettled := m
	if m.CommittedOn != "" {
		unsettled = m.Committed()
	}
	return editCopy(m, func(t *snapshot.TaskSnapshot) {
		t.Commits = slices.DeleteFunc(t.Commits, func(p snapshot.PendingCommit) bool {
			return !hasSink(c.graph, p.Step) && !unsettled.HasTokens(p.Step)
		})
	})
}

// AfterHandover returns the checkpoint of a running leader for the checks of its successor. The leader commits its
// output before it hands over, so removed sinks will have none left. Other sinks keep their tokens, because their
// services may not have that output yet.
func AfterHandover(m *snapshot.Manifest, successor *plan.Graph) *snapshot.Manifest {
	return m.AfterStop(func(step string) bool { return !hasSink(successor, step) })
}

// hasSink reports whether a flow has a sink with a name or an alias.
func hasSink(g *plan.Graph, name string) bool {
	return slices.ContainsFunc(g.Steps, func(s *plan.Step) bool {
		return s.Sink != nil && (s.Name == name || slices.Contains(s.Aliases, name))
	})
}

// isDispensable reports whether nothing is lost with a removed step, because its contents follow from other tables.
//
// That includes uncommitted output of the sink of a table. Its target merely ends one commit earlier, and is filled if
// the sink comes back. But a new sink may be the same one under another name, whose target would miss deletions.
func (f *filler) isDispensable(step string) bool {
	isNewSink := func(s *plan.Step) bool { return s.Sink != nil && !f.hasRun(s) }
	mayBeRenamed := f.manifest.HasTokens(step) && slices.ContainsFunc(f.graph.Steps, isNewSink)
	return f.manifest.Step(step).IsDerived && !mayBeRenamed
}

// mayDiscard reports whether the user has allowed the loss that a refusal is about: for all steps with DropState, or
// for one with dataflow.Removed or dataflow.Reset.
func (r *Restored) mayDiscard(x Refusal) bool {
	if x.IsFinal || r.dropState {
		return !x.IsFinal
	}
	g, m := r.compared.graph, r.compared.manifest
	covers := func(verb string) bool { return x.Step == verb || strings.HasPrefix(x.Step, verb+"/") }
	if g.Step(x.Step) == nil && slices.ContainsFunc(g.Removed, covers) {
		return true
	}
	return slices.ContainsFunc(g.Steps, func(s *plan.Step) bool {
		return covers(s.Name) && s.Reset == s.Version && s.Reset > max(0, m.Step(s.Name).StepVersion())
	})
}
