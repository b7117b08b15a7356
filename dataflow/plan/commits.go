package plan

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// CommitCost returns the cost of the commits of a sink or a served table.
func (s *Step) CommitCost() operator.CommitCost {
	if s.Served != nil {
		return operator.Cheap
	}
	if c, ok := operator.As[operator.CommitCoster](s.Sink); ok {
		return c.CommitCost()
	}
	return operator.Costly
}

// AwaitsCommit reports whether the step is a sink or a served table whose output shows only when it is committed.
func (s *Step) AwaitsCommit() bool {
	_, isGrouped := operator.As[operator.GroupCommitter](s.Sink)
	return s.Served != nil || isGrouped || s.Sink != nil && s.Sink.Delivery() == operator.Transactional
}

// StartsCommits reports whether output that waits in the step starts a commit, unless a sink of the flow is costly.
func (s *Step) StartsCommits() bool { return s.AwaitsCommit() && s.CommitCost() == operator.Cheap }

// CostlySinks returns the names of the sinks that keep the flow from committing between checkpoints.
func (g *Graph) CostlySinks() (names []string) {
	for _, s := range g.Steps {
		if cost := s.CommitCost(); s.Sink != nil && cost != operator.Cheap && cost != operator.KeptOpen {
			names = append(names, s.Name)
		}
	}
	return names
}

// LeadsTo reports whether a step, or one that gets its records, fulfills a condition.
func (g *Graph) LeadsTo(from *Step, is func(*Step) bool) bool {
	isBehind := make([]bool, len(g.Steps))
	for i, s := range g.Steps {
		isBehind[i] = s.Name == from.Name ||
			slices.ContainsFunc(s.Inputs, func(in Input) bool { return isBehind[in.From] })
		if isBehind[i] && is(s) {
			return true
		}
	}
	return false
}
