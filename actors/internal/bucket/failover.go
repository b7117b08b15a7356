package bucket

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// This file has a job's part for a store that may lose its latest writes. The protocol is in guard.go and witness.go of
// package remote.

// watchPeriod is the time between two looks at such a store. An idle job has no other way to learn of a failover.
const watchPeriod = 2 * time.Second

// generationAfter returns a generation for a store that may have forgotten the latest ones. Services know these as
// fencing tokens, so none may be used twice. Only the clock is sure to have moved on. If it is behind the clock of an
// earlier writer, a random step makes a repeat unlikely.
func generationAfter(known snapshot.Generation, now time.Time) snapshot.Generation {
	if g := snapshot.Generation(now.UnixMilli()); g > known {
		return g
	}
	return known + 1 + rand.N[snapshot.Generation](1000)
}

// usesDatabase reports whether a failover may take back input that a flow has read, or output that it has written.
func usesDatabase(g *plan.Graph) bool {
	return slices.ContainsFunc(g.Steps, func(s *plan.Step) bool {
		_, reads := operator.As[operator.Verifier](s.End())
		_, writes := operator.As[operator.Ledgered](s.End())
		return reads || writes
	})
}

// DescribeLoss says that the store has gone back.
func (c *Config) DescribeLoss() string {
	return fmt.Sprintf("%v may have lost its latest commits in a failover or a restore", c.Words())
}

// Server returns the server that has the store, as of the latest survey. It is zero if the store has none.
func (t *Tier) Server() operator.Primary {
	if t == nil {
		return operator.Primary{}
	}
	return t.found.Server
}

// HasGoneBack reports whether commits may be lost that have followed the state which the latest claim has found.
func (t *Tier) HasGoneBack() bool { return t != nil && t.hasGoneBack }

// beginWitness is called after a claim, before the writer changes anything.
func (t *Tier) beginWitness(ctx context.Context, g snapshot.Generation) error {
	t.hasGoneBack = false
	if !t.remote.IsFallible() {
		return nil
	}
	t.witness = t.writer.Witness(t.job.Confirmed != nil || t.cfg.Lag > 0)
	if err := t.witness.Update(ctx); err != nil || !t.writer.HasGoneBack(t.local) {
		return err
	}
	return t.goBack(ctx, g, "the database has failed over or was restored")
}

// goBack records that the attempt lacks commits, whose numbers it must not use.
func (t *Tier) goBack(ctx context.Context, g snapshot.Generation, why any) error {
	t.hasGoneBack = true
	t.job.Log.Warn(t.cfg.Words().Name+" may have lost its latest commits; resuming from the last one that it has",
		"url", t.cfg.URL, "why", why)
	if err := t.witness.NoteLoss(ctx); err != nil {
		return err
	}
	return t.job.Host.Store.SkipNumbers(g, t.writer.LastNumber())
}

// Resolve records that all connectors have agreed to the start.
func (t *Tier) Resolve(ctx context.Context) error {
	if t == nil || t.witness == nil {
		return nil
	}
	defer t.wait()()
	return t.witness.Resolve(ctx)
}

// Verify returns an error unless the store has the commit that sinks are about to publish.
func (t *Tier) Verify(ctx context.Context) error {
	if t == nil || t.cfg.Lag > 0 {
		return nil
	}
	return t.remote.CheckWrites(ctx)
}

// Leave ends the claim of the latest attempt, and reports whether the store has lost its writes.
func (t *Tier) Leave(ctx context.Context) (hasLost bool, err error) {
	if t == nil {
		return false, nil
	}
	if t.witness != nil {
		hasLost, err = t.witness.Leave(ctx)
	}
	if err == nil {
		t.witness = nil
		t.remote.EndClaim()
	}
	return hasLost, err
}

// HasFailedOver reports whether the store has changed its server since the latest attempt has read it.
func (t *Tier) HasFailedOver(ctx context.Context) bool {
	return t != nil && t.remote.HasFailedOver(ctx)
}

// watch ends an attempt when its store has lost writes.
func (u *Uploader) watch(witness *remote.Witness) {
	ctx := u.attempt.Ctx
	for env.Wait(ctx, watchPeriod); ctx.Err() == nil; env.Wait(ctx, watchPeriod) {
		u.endIfLost(witness.Update(ctx))
	}
}
