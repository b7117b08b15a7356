package actors

import (
	"cmp"
	"context"
	"slices"

	"github.com/flyball-stream/flyball/actors/internal/bucket"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// StoredPlanner returns the version of SQL's planner in the checkpoint from which a run of a flow would resume. It
// returns 0 if the checkpoint names none, and [plan.NewestPlanner] if there is no checkpoint.
//
// The answer is a guess, because the state may be out of reach, or change before the run owns it. A run with the wrong
// version changes nothing, and returns a restore.PlannerError.
func StoredPlanner(ctx context.Context, flow string, cfg Config) int {
	cfg = cfg.withDefaults()
	m := namedCheckpoint(ctx, flow, cfg)
	if m == nil {
		m = newestCheckpoint(ctx, cfg)
	}
	if m == nil {
		return plan.NewestPlanner
	}
	return m.Planner
}

// namedCheckpoint returns the checkpoint that From takes a run back to, or nil.
func namedCheckpoint(ctx context.Context, flow string, cfg Config) *snapshot.Manifest {
	g := &plan.Graph{Flow: flow}
	if isSpent, _ := foreseeSpentFrom(ctx, g, cfg); isSpent || cfg.From == 0 {
		return nil
	}
	p, _ := new(Resumption).findState(ctx, g, cfg)
	if p.store != nil {
		defer p.store.Close() // a view has nothing to lose
	}
	return p.manifest
}

// newestCheckpoint returns the newest manifest in the state directory and the bucket, or nil. It reads no state.
func newestCheckpoint(ctx context.Context, cfg Config) *snapshot.Manifest {
	var all []*snapshot.Manifest
	if cfg.Dir != "" {
		_, all, _ = snapshot.ReadManifests(cfg.Dir)
	}
	if head, _ := bucket.Head(ctx, cfg.Bucket, cfg.Logger); head != nil {
		all = append(all, head)
	}
	if len(all) == 0 {
		return nil
	}
	return slices.MaxFunc(all, func(a, b *snapshot.Manifest) int {
		return cmp.Or(cmp.Compare(a.Generation, b.Generation), cmp.Compare(a.ID, b.ID))
	})
}
