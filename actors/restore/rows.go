package restore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// refuseMissedRows refuses new steps that need all rows of a table that has some already. A table is a stream of
// updates, so such a step would never hear of the rows that do not change again.
func (c *comparison) refuseMissedRows() {
	for _, s := range c.graph.Steps {
		if !s.NeedsRows || c.hasRun(s) {
			continue
		}
		if from := c.rowsBefore(s); from != nil {
			c.refuse(Refusal{Step: s.Name, Err: fmt.Errorf("the step is new, and would get only those rows of step %q "+
				"that change from now on; to give it all rows, run the flow from the beginning with new state",
				from.Name)})
		}
	}
}

// hasRun reports whether a step has taken part in the checkpoint, under any of its names.
func (c *comparison) hasRun(s *plan.Step) bool {
	return len(c.contents[s.Name]) > 0 || slices.ContainsFunc(c.manifest.Tasks, func(t snapshot.TaskSnapshot) bool {
		return slices.ContainsFunc(t.Steps, func(name string) bool {
			return name == s.Name || slices.Contains(s.Aliases, name)
		})
	})
}

// rowsBefore returns a step that has emitted rows of the tables that s reads, or nil. The rows come from the nearest
// steps with state, or from sources. Latest has state, but only passes rows on.
func (c *comparison) rowsBefore(s *plan.Step) *plan.Step {
	for _, in := range s.Inputs {
		from := c.graph.Steps[in.From]
		if slices.ContainsFunc(c.contents[from.Name], func(x content) bool { return !c.refused[x] }) {
			return from
		}
		if len(c.declared[from.Name]) > 0 && !strings.HasPrefix(from.Kind, "latest ") {
			continue
		}
		if from = c.rowsBefore(from); from != nil {
			return from
		}
	}
	return nil
}
