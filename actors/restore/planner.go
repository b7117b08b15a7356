package restore

import (
	"fmt"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A PlannerError reports that a script was planned with another version than its state, although it sets none. The
// caller can build the flow again with Stored.
type PlannerError struct {
	Checkpoint   uint64
	Used, Stored int
}

// Error names both versions, and the remedy.
func (e *PlannerError) Error() string {
	return fmt.Sprintf("restore checkpoint %d: it has the state of planner %d, and the script was planned with %d "+
		"before that was known; start again, or begin the script with SET planner = %[2]d", e.Checkpoint, e.Stored, e.Used)
}

// checkPlanner returns an error if a start from a checkpoint, which may be nil, would change the planner unasked.
func checkPlanner(g *plan.Graph, m *snapshot.Manifest) error {
	if g.Planner == nil || m == nil || g.Planner.For(m.Planner) == g.Planner.Version {
		return nil
	}
	return operator.Permanent(&PlannerError{m.ID, g.Planner.Version, g.Planner.For(m.Planner)})
}
