package command

import (
	"context"
	"fmt"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/internal/lease"
	"github.com/flyball-stream/flyball/cluster/internal/standby"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// forgetBucket is the command forget for a job whose state is only at -copies-url.
func (a *app) forgetBucket(ctx context.Context, g *plan.Graph) error {
	store, url, err := a.openBlobs(a.settings.CopiesURL, a.jobName())
	if err != nil {
		return usagef("-copies-url: %w", err)
	}
	err = a.forgetLeased(ctx, g, lease.New(store, standby.Name()), url)
	if err == nil && a.language != nil {
		err = store.Delete(ctx, []string{expansionName})
	}
	if err != nil {
		return fmt.Errorf("forget %s: %w", url, err)
	}
	_, err = fmt.Fprintf(a.Stdout, "the state of flow %s in %s is forgotten\n", g.Flow, url)
	return err
}

func (a *app) forgetLeased(ctx context.Context, g *plan.Graph, l *lease.Lease, url string) error {
	if holder, err := l.LiveHolder(ctx); err != nil {
		return err
	} else if holder != "" {
		return fmt.Errorf("replica %s runs the flow; stop all replicas first", holder)
	}
	b, s, err := a.survey(ctx)
	if err != nil {
		return err
	}
	owner := s.Identity()
	if owner.Flow != g.Flow {
		return fmt.Errorf("it has the state of flow %q, not of %q", owner.Flow, g.Flow)
	}
	latest, _ := b.LastCommit(ctx, s) // damage is no reason to keep anything
	if err := a.confirmForget(g, latest, url); err != nil {
		return err
	}
	if err := actors.Release(ctx, g, owner.ID, latest); err != nil {
		return fmt.Errorf("%w; the checkpoints are kept", err)
	}
	if err := l.Clear(ctx); err != nil {
		return err
	}
	return b.Erase(ctx)
}
