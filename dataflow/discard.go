package dataflow

import (
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Reset is [Version] for a step that may lose its state. The step starts empty if the checkpoint has a lower version of
// it. So the option acts once, in any number of replicas, and can stay in the code. Unlike the flag -drop-state, it
// allows no loss in another step, and none at a later change.
//
//	totals := dataflow.Fold(byCustomer, "totals", sumAndCount, dataflow.Reset(1))
func Reset(version int) Option { return func(s *plan.Step) { s.Version, s.Reset = version, version } }

// Removed declares that the flow no longer has a step, and allows a start to discard its state, its read positions and
// its uncommitted output. It has no effect on a checkpoint without the step, so it can stay in the code.
func Removed(g *Graph, step string) {
	g.mustBeOpen(step)
	g.failIf(step, process.CheckName(step))
	g.plan.Removed = append(g.plan.Removed, step)
}

// checkRemoved records the steps that are declared as removed, although the flow has them.
func (g *Graph) checkRemoved() {
	for _, s := range g.plan.Steps {
		for _, name := range g.plan.Removed {
			if s.Name == name || slices.Contains(s.Aliases, name) {
				err := fmt.Errorf("dataflow.Removed names %q, which this step continues; remove that call, and to "+
					"discard the step's state, give it dataflow.Reset", name)
				g.errs = append(g.errs, &BuildError{s.Name, s.At, err})
			}
		}
	}
}
