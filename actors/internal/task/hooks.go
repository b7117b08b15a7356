package task

import (
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// warnOfNearMisses logs the optional methods of a reader, writer or transaction that will never be called. Such parts
// exist only at run time; sources and sinks are checked when the flow is built.
func warnOfNearMisses(e *Environment, step *plan.Step, role operator.Role, part any) {
	owner := operator.RoleSink
	if role == operator.RoleReader {
		owner = operator.RoleSource
	}
	warnings := slices.Concat(role.NearMisses(part), role.Misplaced(part, step.End()), owner.Misplaced(step.End(), part))
	for _, w := range warnings {
		e.WarnOnce(fmt.Sprintf("step %q: %s", step.Name, w))
	}
}
