package actors

import (
	"fmt"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// lostCommits describes a start without the commits of a damaged log.
const lostCommits = "the commit log is damaged; the flow rolls back to its checkpoint, and may repeat output"

// skipsLog reports whether a run that resumes from a checkpoint, which may be nil, goes without the commits after it.
// From is the checkpoint that the user has named, or 0.
func skipsLog(store *snapshot.Store, m *snapshot.Manifest, from uint64) bool {
	if hasSharedLog(m) || m.HasLogInBucket() {
		return from != 0
	}
	return m != nil && store.LogDamage() != nil
}

// checkLostCommits refuses to skip a damaged log without the user's consent if a sink would repeat its output. A sink
// that checks its target decides for itself.
func (p *prospect) checkLostCommits(g *plan.Graph) error {
	if p.goesBack || p.store == nil || !p.isRewound() || !skipsLog(p.store, p.manifest, 0) {
		return nil
	}
	for _, s := range g.Steps {
		_, claims := operator.As[operator.Claimer](s.Sink)
		_, checks := operator.As[operator.Checker](s.Sink)
		if s.Sink != nil && s.Sink.Delivery() == operator.Transactional && !claims && !checks {
			remedy := operator.Consent{Repeats: true}.Remedy(p.manifest.ID)
			return operator.Permanent(fmt.Errorf("the commit log is damaged, so sink %q would repeat its output: %w; "+
				"to accept that, %s", s.Name, p.store.LogDamage(), remedy))
		}
	}
	return nil
}
