package plan

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Correction is a change that a release has made to the results of some steps, and that needs other state. The steps
// depend on each other's records, so either all are corrected or none is.
type Correction struct {
	// Fault says what is wrong without the correction. Remedy says how to get it at the cost of the state.
	Fault, Remedy string
}

// Former is the definition that a step had before a correction. The step keeps it if a checkpoint has state of that
// version which cannot be rebuilt.
type Former struct {
	Correction *Correction
	Version    int
	New        func() operator.Operator
	// HasSameKeys says that the output is a table in which the correction adds and removes no key.
	HasSameKeys bool
}

// Without returns a graph in which the steps of some corrections have their former definitions. It shares all other
// steps with g.
func (g *Graph) Without(corrections []*Correction) *Graph {
	if len(corrections) == 0 {
		return g
	}
	former := *g
	former.Steps = slices.Clone(g.Steps)
	for i, s := range g.Steps {
		if s.Former != nil && slices.Contains(corrections, s.Former.Correction) {
			step := *s
			step.Version, step.New, step.Former = s.Former.Version, s.Former.New, nil
			former.Steps[i] = &step
		}
	}
	return &former
}
