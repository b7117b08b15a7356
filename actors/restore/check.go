package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// findings are the results of the checks of sources and sinks, besides errors.
type findings struct {
	servers      map[string]operator.Primary // by step
	awaitsSource bool                        // results must wait until the sources have confirmed their positions
	isOutdated   bool                        // see [operator.Outdated]
}

// listen returns the trial of a step with the functions that take its findings.
func (f *findings) listen(t operator.Trial) operator.Trial {
	t.IsOutdated = f.isOutdated
	t.Uses = func(s operator.Primary) { f.servers[t.Step] = s }
	t.Reloads = func(isOutdated bool) { f.awaitsSource, f.isOutdated = true, f.isOutdated || isOutdated }
	return t
}

// Check asks each source and sink that is an [operator.Checker] whether the flow can start, and returns all their
// errors. It changes nothing outside r, which gets a fill for the sinks that differ from their tables. Of base it needs
// State, IsOwner, GoesBack and Rereads.
func (r *Restored) Check(ctx context.Context, g *plan.Graph, base operator.Trial) error {
	r.findings = findings{servers: map[string]operator.Primary{}}
	defer r.expectLoads(g, base)
	if err := r.checkRewinds(ctx); err != nil {
		return err
	}
	differing, err := r.checkCorrected(ctx, g, base)
	if len(differing) == 0 {
		return err
	}
	r.findings.awaitsSource = true // a destination that has gone back may be the database of a source
	if err := r.plan(differing); err != nil {
		return err
	}
	_, err = r.askCheckers(ctx, g, base)
	return err
}

// askCheckers returns the sinks that need a fill and do not begin one yet, with the reason, and all other errors.
func (r *Restored) askCheckers(
	ctx context.Context, g *plan.Graph, base operator.Trial,
) (differing map[string]string, all error) {
	differing, errs := map[string]string{}, make([]error, len(g.Steps))
	for _, i := range sourcesFirst(g) {
		s := g.Steps[i]
		if _, forgets := operator.As[operator.Forgetter](s.End()); forgets && s.Sink == nil && r.Finished() {
			continue // the source has released its position, and reads no more
		}
		t := r.findings.listen(r.trialOf(g, i, base))
		mayFill := r.fill != nil && s.NeedsRows && s.Sink != nil && !t.IsFilled
		var err error
		if c, ok := operator.As[operator.Checker](s.End()); ok {
			err = operator.Call(func() error { return c.Check(ctx, t) })
		} else if mayFill && t.GoesBack {
			err = operator.Differs("the flow is rolled back to an earlier checkpoint")
		}

		if why, ok := errors.AsType[operator.Differs](err); ok && mayFill {
			differing[s.Name] = string(why)
		} else {
			errs[i] = err
		}
	}

	completeRemedies(errs, base)
	for i, err := range errs {
		if err != nil {
			all = errors.Join(all, checkError(g, g.Steps[i], err))
		}
	}
	return differing, all
}

// sourcesFirst returns the indexes of all steps, so that sinks learn the findings of all sources.
func sourcesFirst(g *plan.Graph) []int {
	var sources, others []int
	for i, s := range g.Steps {
		if s.Source != nil {
			sources = append(sources, i)
		} else {
			others = append(others, i)
		}
	}
	return append(sources, others...)
}

// checkError returns the error for a source or sink that has failed its check.
func checkError(g *plan.Graph, s *plan.Step, err error) error {
	kind := message.Source
	if s.Sink != nil {
		kind = message.Sink
	}
	return &message.TaskError{
		Flow: g.Flow, Step: s.Name, Kind: message.KindOf(err, kind),
		Err: fmt.Errorf("check: %w", s.Conceal(err)),
	}
}

// trialOf describes the start for the source or sink of a step.
func (r *Restored) trialOf(g *plan.Graph, step int, t operator.Trial) operator.Trial {
	m, name := r.Manifest, g.Steps[step].Name
	t.Flow, t.Step, t.Restored = g.Flow, name, r.ID()
	t.Renewal = func(step string) uint64 { return m.Step(step).Renewal }
	if m == nil || g.Steps[step].End() == nil {
		return t
	}
	t.Positions, t.Tokens = message.CommittedOf(m.SplitsOf(name)), m.TokensOf(name)
	t.Previous, _ = previousOutput(m, name)
	t.Fill = FillOf(m, name)
	t.IsFilled = t.Fill.IsFirst
	t.IsRefilled = t.IsFilled && !r.fill.courses[step].isNew
	t.HasSameKeys = t.IsRefilled && !t.GoesBack && r.corrector.hasSameKeys(step)
	if r.fill != nil {
		t.IsFresh, t.Discarded = r.fill.isFresh, r.compared.discardedPositions()
	}
	return t
}

// isFresh reports whether a step is new or loses all its state.
func (f *filler) isFresh(step string) bool {
	i := slices.Index(f.graph.Steps, f.graph.Step(step))
	return i >= 0 && (f.courses[i].isNew || f.courses[i].isEmpty)
}

// discardedPositions returns the splits that no source takes over.
func (c *comparison) discardedPositions() (all []operator.Committed) {
	for x := range c.refused {
		if x.kind == positions {
			all = append(all, message.CommittedOf(c.manifest.SplitsOf(x.step))...)
		}
	}
	return all
}
