package command

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// forgetCommand returns the command that does for a state directory what cancel -forget does for a job. It takes the
// flags of the flow, because they name the services.
func (a *app) forgetCommand() *cli.Command {
	return &cli.Command{
		Name: "forget", Usage: "release what services keep for -state or -copies-url, and delete its checkpoints",
		Flags:  slices.Concat(a.invocation.flags(), a.yieldingFlags(paramsIn(&a.confirmFlags), "Forget")),
		Action: a.forget,
	}
}

func (a *app) forget(ctx context.Context, cmd *cli.Command) error {
	p, err := a.compile(ctx, cmd)
	if err != nil {
		return err
	}
	if a.inBucket() {
		return a.forgetBucket(ctx, p.Graph)
	}
	if err := a.needState(); err != nil {
		return err
	}
	dir, flow := a.settings.State, p.Graph.Flow
	if owner, err := snapshot.Owner(dir); err == nil && owner.Flow != flow {
		return fmt.Errorf("forget %s: it has the state of flow %s, not of %s", dir, owner.Flow, flow)
	}
	store, err := openStore(snapshot.Open, dir, a.logger())
	if err != nil {
		return err
	}

	latest, _, _ := store.Latest(nil) // damage is no reason to keep anything
	err = a.confirmForget(p.Graph, latest, dir)
	if err == nil {
		err = actors.Forget(ctx, p.Graph, store, dir)
	}
	if err == nil {
		err = forgetExpansion(dir)
	}
	if err = errors.Join(err, store.Close()); err != nil {
		return fmt.Errorf("forget %s: %w", dir, err)
	}
	if a.settings.CopiesURL != "" {
		a.warn("the copies at -copies-url stay, and the next run resumes from them; to delete them, repeat this " +
			"command without -state")
	}
	_, err = fmt.Fprintf(a.Stdout, "the state of flow %s in %s is forgotten\n", flow, dir)
	return err
}

// confirmForget asks whether the state in a place may be deleted. Its latest checkpoint may be nil.
func (a *app) confirmForget(g *plan.Graph, latest *snapshot.Manifest, place string) error {
	for _, s := range g.Steps {
		if latest.HasQueued(s.Name) {
			a.warn(fmt.Sprintf("step %q may have unsent records, which would be lost; a run would send them", s.Name))
		}
	}
	return a.confirm(fmt.Sprintf("Delete all checkpoints and savepoints of flow %s in %s?", g.Flow, place))
}
