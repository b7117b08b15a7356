package standby

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
)

// ErrStandsBy reports a request that only the leader can answer.
var ErrStandsBy = errors.New("this replica stands by")

// Job returns the job of the present term, or an error that wraps [ErrStandsBy] and names the leader.
func (r *Replica) Job() (*actors.Job, error) {
	v := r.View()
	if v.Job == nil {
		return nil, fmt.Errorf("%w, and %s", ErrStandsBy, v.describeLeader())
	}
	return v.Job, nil
}

// Stats returns the stats of the present term, or of a standby. Each term resets the counters.
func (r *Replica) Stats() stats.Job {
	v := r.View()
	if v.Job != nil {
		return v.Job.Stats()
	}
	s := stats.Job{Flow: r.cfg.Graph.Flow, Phase: stats.StandingBy, Failure: v.describeLeader()}
	switch err := cmp.Or(v.unreachable, v.Refusal); {
	case v.isOver:
		s.Phase, s.Failure = stats.Ended, ""
	case !v.hasStoodBy:
		s.Phase, s.Failure = stats.Starting, ""
	case err != nil:
		s.Trouble = err.Error()
	}
	return s
}

// IsResting reports whether the replica has nothing to do.
func (r *Replica) IsResting() bool {
	v := r.View()
	return v.Job == nil && v.hasStoodBy || v.Job != nil && v.Job.IsResting()
}

// Bound returns the memory bound of a term.
func (r *Replica) Bound() actors.Bound {
	if j := r.View().Job; j != nil {
		return j.Bound()
	}
	return r.bound
}

// Close closes the job of a flow that has ended. Other terms close their own. Run must have returned.
func (r *Replica) Close() error {
	if r.finished == nil {
		return nil
	}
	return r.finished.Close()
}
