package restore

import (
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// FailoverWarnings says where a failover of a database would break the guarantee of the flow. It uses the servers that
// the connectors have named in [Restored.Check]. Store is the server that has the state, or zero.
//
// An asynchronous standby does no harm to the contents of its own database, because they go back together.
func (r *Restored) FailoverWarnings(g *plan.Graph, store operator.Primary) (all []string) {
	outside := func(db operator.Primary, matches func(*plan.Step) bool) string {
		i := slices.IndexFunc(g.Steps, func(s *plan.Step) bool {
			return matches(s) && r.findings.servers[s.Name].System != db.System
		})
		if i < 0 {
			return ""
		}
		return g.Steps[i].Name
	}
	isSink := func(s *plan.Step) bool { return s.Sink != nil }

	const synchronize = "; make a standby synchronous, with synchronous_standby_names"
	if mayLose(store) {
		const cause = "the database with the state has only asynchronous standbys, so after a failover "
		if step := outside(store, isSink); step != "" && g.ExactlyOnce {
			all = append(all, fmt.Sprintf(cause+"step %q may have to repeat output"+synchronize, step))
		}
		if step := outside(store, releasesInput); step != "" {
			all = append(all, fmt.Sprintf(cause+"step %q may lack input that it has acknowledged"+synchronize, step))
		}
	}
	for _, s := range g.Steps {
		db := r.findings.servers[s.Name]
		switch isWithState := db.System == store.System; {
		case !mayLose(db):
		case s.Sink != nil && !s.NeedsRows && !isWithState:
			all = append(all, fmt.Sprintf("the database of step %q has only asynchronous standbys, so a failover may "+
				"lose rows that the step has appended, and stop the job"+synchronize, s.Name))
		case s.Source != nil && (!isWithState || outside(db, isSink) != ""):
			all = append(all, fmt.Sprintf("step %q may read changes that no standby has, and a failover cannot roll "+
				"them back in state and sinks outside that database; from PostgreSQL 17 on, set "+
				"synchronized_standby_slots on the primary and sync_replication_slots on the standbys", s.Name))
		}
	}
	return all
}

func mayLose(s operator.Primary) bool { return s.HasStandbys && !s.IsSynchronous }

// releasesInput reports whether a step is a source whose service discards the input of each commit.
func releasesInput(s *plan.Step) bool {
	if s.Source == nil {
		return false
	}
	_, redelivers := operator.As[operator.Redeliverer](s.End())
	_, isAwaited := operator.As[operator.Pacer](s.End())
	_, reserves := operator.As[operator.Reserver](s.End())
	return redelivers || isAwaited || reserves
}
