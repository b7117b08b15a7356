package plan

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// DependentInputs returns the inputs that must be complete for the output of the step to be. A table in which a stream
// looks up rows is not among them: no later row corrects the result.
func (s *Step) DependentInputs() []Input {
	if s.StreamInputs > 0 {
		return s.Inputs[:s.StreamInputs]
	}
	return s.RecordInputs()
}

// MarkCompleteness finds the sources that load tables, and the steps that depend on them. It is called once, when the
// graph has all its steps.
func (g *Graph) MarkCompleteness() {
	g.markEarly()
	ofTable, depends := make([]bool, len(g.Steps)), make([]bool, len(g.Steps))
	for i, s := range g.Steps {
		_, isLoader := operator.As[operator.Loader](s.End())
		depends[i] = s.Upserts && g.markCatchers(s) || isLoader || s.MayBeIncomplete
		ofTable[i] = s.HasRows || s.MakesTable
		for _, in := range s.DependentInputs() {
			depends[i], ofTable[i] = depends[i] || depends[in.From], ofTable[i] || ofTable[in.From]
		}
		s.MayBeIncomplete = depends[i]
		s.Publishes = s.Publishes || s.Verb == LatestAtBarrier && ofTable[i]
		if len(s.Inputs) == 1 && !s.ByEventTime {
			from := g.Steps[s.Inputs[0].From]
			s.IsBehindPublisher = from.Publishes && !from.IsEarly || from.IsBehindPublisher
		}
	}
}

// markEarly makes a step early if all steps behind it are.
func (g *Graph) markEarly() {
	hasEarly, hasOthers := make([]bool, len(g.Steps)), make([]bool, len(g.Steps))
	for i, s := range slices.Backward(g.Steps) {
		s.IsEarly = s.IsEarly || hasEarly[i] && !hasOthers[i] && s.Sink == nil
		for _, in := range s.Inputs {
			hasEarly[in.From] = hasEarly[in.From] || s.IsEarly
			hasOthers[in.From] = hasOthers[in.From] || !s.IsEarly
		}
	}
}

// markCatchers marks the files and topics whose records a step gets without another keyed step in between, and the
// steps on the way. It reports whether there are any.
func (g *Graph) markCatchers(s *Step) (found bool) {
	for _, in := range s.DependentInputs() {
		from, loads := g.Steps[in.From], false
		if from.Source != nil {
			_, isLoader := operator.As[operator.Loader](from.Source.Source)
			c, ok := operator.As[operator.Catcher](from.Source.Source)
			loads = ok && !isLoader && c.CatchesUp() && from.Source.Source.Replayable()
			from.Source.Loads = loads
		} else if !slices.ContainsFunc(from.DependentInputs(), Input.isKeyed) {
			loads = g.markCatchers(from)
		}
		from.MayBeIncomplete, found = from.MayBeIncomplete || loads, found || loads
	}
	return found
}

func (in Input) isKeyed() bool { return in.Partitioning == Hash || in.Partitioning == Kept }

// HoldsAllResults reports whether each path from a step to an output has a step that waits for the end of a load.
func (g *Graph) HoldsAllResults(from *Step) bool {
	passes := make([]bool, len(g.Steps))
	for i, s := range g.Steps {
		isReached := s == from || slices.ContainsFunc(s.Inputs, func(in Input) bool { return passes[in.From] })
		passes[i] = isReached && !(s.Publishes && s.MayBeIncomplete && !s.IsEarly)
		if passes[i] && (s.Sink != nil || s.Served != nil) {
			return false
		}
	}
	return true
}
