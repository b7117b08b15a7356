package command

import (
	"context"
	"errors"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A script that sets no planner gets the one of its state, which must be known before the flow is built. A command
// therefore looks at the state first. A run that then finds other state, as a standby may, begins again.
//
// On a cluster, the node that takes the submission decides.

// plannerTimeout limits the look at a bucket. A run waits for the bucket later, when it can say so.
const plannerTimeout = 5 * time.Second

// choosePlanner gives a script the planner of its state.
func (a *app) choosePlanner(ctx context.Context) {
	p, ok := a.params.(*scriptParams)
	if !ok {
		return
	}
	cfg := a.config()
	cfg.Bucket, _ = a.settings.bucket(&a.Options, a.jobName()) // the command reports the error
	defer cfg.Bucket.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(ctx, plannerTimeout)
	defer cancel()
	p.Planner = actors.StoredPlanner(ctx, a.flow.Name(), cfg)
}

// correctPlanner gives a script the planner that the error of a run asks for. It reports whether there is one.
func (a *app) correctPlanner(err error) bool {
	wrong, ok := errors.AsType[*restore.PlannerError](err)
	if ok {
		a.params.(*scriptParams).Planner = wrong.Stored
		a.printf("the state is that of planner %d; planning the script again", wrong.Stored)
	}
	return ok
}

// describePlanner names the planner of a driver's script, whose user has no command plan. It does not repeat itself.
func (a *app) describePlanner(g *plan.Graph) {
	if p := g.Planner; p != nil && p.Version != a.shownPlanner && !a.settings.Quiet {
		a.shownPlanner = p.Version
		if p.Version == p.Newest {
			a.printf("using SQL planner %d", p.Version)
		} else {
			a.printf("using SQL planner %d, as the job's state does; new jobs get planner %d", p.Version, p.Newest)
		}
	}
}

// isFinal reports whether a standby that cannot take over must return the error, instead of trying again.
func (a *app) isFinal(refusal error) bool {
	return errors.As(refusal, new(*restore.PlannerError)) || a.mends != nil && a.mends(refusal)
}
