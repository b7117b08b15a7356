package plan

import (
	"cmp"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// orderWarnings returns warnings for steps that depend on the order of records but do not get it. The order is lost
// if a source reads parts of a sequence concurrently, or if batches are sent round-robin to several subtasks.
func (c *compiler) orderWarnings() (warnings []Warning) {
	why := make([]string, len(c.p.Graph.Steps)) // the reason why the output of a step has no order, or ""
	for i, s := range c.p.Graph.Steps {
		if s.Source != nil {
			if u, ok := operator.As[operator.Unordered](s.Source.Source); ok && u.Unordered() {
				why[i] = fmt.Sprintf("source %q reads parts of a sequence concurrently", s.Name)
			}
		}
		for _, in := range s.Inputs {
			why[i] = cmp.Or(why[i], why[in.From], c.lossOfOrder(i, in))
		}

		if why[i] != "" && s.NeedsOrder && !s.AnyOrder {
			warnings = append(warnings, Warning{s.Name, s.At, "the step's results depend on the order of " +
				"records, which is not kept: " + why[i] + "; keep the order, or, if it does not matter, " +
				"use dataflow.AnyOrder or mark the aggregate Commutative"})
			why[i] = "" // one warning is enough for all steps downstream
		}
		if s.MakesOrder {
			why[i] = ""
		}
	}
	return warnings
}

// lossOfOrder returns the reason why an input of step i loses the order of records, or "".
func (c *compiler) lossOfOrder(i int, in Input) string {
	from, to := c.vertexOf[in.From].Parallelism, c.vertexOf[i].Parallelism
	rebalances := in.Partitioning == Rebalance || in.Partitioning == Forward && from != to
	if !rebalances || to == 1 {
		return ""
	}
	return fmt.Sprintf("step %q distributes its records round-robin to %d subtasks of %q",
		c.p.Graph.Steps[in.From].Name, to, c.p.Graph.Steps[i].Name)
}
