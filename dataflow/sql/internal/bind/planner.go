package bind

import (
	"cmp"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// defaultMark follows a SET planner that only names the version for state without one. Imports write it.
// Release 0.6.0, which wrote such state, takes the mark for a comment.
const defaultMark = "; -- flyball:default"

// UsePlanner chooses the planner of a script that sets none. The version is as for dataflow.Flow.WithPlanner.
func (c *Catalog) UsePlanner(version int) {
	if version == plan.NewestPlanner {
		version = rel.NewestPlanner
	}
	c.wantedPlanner = version
	c.Planner = plan.Planner{Version: cmp.Or(version, 1), Former: 1, Newest: rel.NewestPlanner}
}

// setPlanner applies SET planner. At is the position of its value.
func (c *Catalog) setPlanner(version int, at fault.Pos) {
	p := &c.Planner
	p.Version, p.Former = version, version
	if p.IsSet = !strings.HasPrefix(at.Script.Text[at.Offset+1:], defaultMark); !p.IsSet {
		p.Version = cmp.Or(c.wantedPlanner, version)
	}
}

// prefersBuiltins reports whether a built-in function hides one of the script with the same signature, as in PostgreSQL.
// That changes results, so it depends on the text of the script, and not on the planner that its state has.
func (c *Catalog) prefersBuiltins() bool { return c.Planner.Former > 1 }
