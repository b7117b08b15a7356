package dataflow

import "github.com/flyball-stream/flyball/dataflow/plan"

// An edition says whether a build has the corrections of results; see [plan.Correction].
type edition struct {
	isFormer bool
	match    func(corrected, former *plan.Graph) // nil unless a correction concerns the flow
}

func (b builder) IsFormer(match func(corrected, former *plan.Graph)) bool {
	b.g.edition.match = match
	return b.g.edition.isFormer
}

func (b builder) WantedPlanner() int {
	if b.g.planner == nil {
		return 0
	}
	return *b.g.planner
}

func (b builder) SetPlanner(p plan.Planner) {
	if b.g.planner != nil {
		b.g.plan.Planner = &p
	}
}

// buildWithFormer returns the graph of a flow with the former definitions of its corrected steps. That graph is built
// last, because the build function may keep what it has made.
func (f *Flow) buildWithFormer(params any, match func(corrected, former *plan.Graph)) (*plan.Graph, error) {
	former, formerErr := f.buildEdition(params, &edition{isFormer: true})
	g, err := f.buildEdition(params, &edition{})
	if err == nil && formerErr == nil { // a flow that was refused has left no state
		match(g, former)
	}
	return g, err
}
