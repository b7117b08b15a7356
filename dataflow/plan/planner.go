package plan

import "cmp"

// NewestPlanner stands for the newest version of SQL's planner; see dataflow.Flow.WithPlanner.
const NewestPlanner = -1

// A Planner says which version of SQL's planner has made the steps of a script. Checkpoints store Version, because
// another version needs other state.
type Planner struct {
	Version int
	// IsSet says that the script sets the version. Otherwise it follows the state.
	IsSet bool
	// Former is the version for state that names none, and Newest the one for a script without state.
	Former, Newest int
}

// For returns the version for state that names a version, or 0.
func (p *Planner) For(stored int) int {
	if p.IsSet {
		return p.Version
	}
	return cmp.Or(stored, p.Former)
}
