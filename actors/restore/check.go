package restore

import (
	"context"
	"errors"
	"fmt"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Check asks each source and sink that is an [operator.Checker] whether the flow can start, and returns all their
// errors. It changes nothing outside r. Of base it needs State, IsOwner, GoesBack and Rereads.
func (r *Restored) Check(ctx context.Context, g *plan.Graph, base operator.Trial) error {
	var errs []error
	for _, s := range g.Steps {
		c, ok := operator.As[operator.Checker](s.End())
		if !ok {
			continue
		}
		t := base
		t.Flow, t.Step, t.Restored = g.Flow, s.Name, r.ID()
		t.Resets = func(string) bool { return false }
		kind := message.Source
		if s.Sink != nil {
			kind = message.Sink
		}
		if m := r.Manifest; m != nil {
			t.Positions, t.Tokens = message.CommittedOf(m.SplitsOf(s.Name)), m.TokensOf(s.Name)
			t.Previous, _ = previousOutput(m, s.Name)
		}
		if err := operator.Call(func() error { return c.Check(ctx, t) }); err != nil {
			errs = append(errs, &message.TaskError{
				Flow: g.Flow, Step: s.Name, Kind: message.KindOf(err, kind), Err: fmt.Errorf("check: %w", err),
			})
		}
	}
	return errors.Join(errs...)
}
