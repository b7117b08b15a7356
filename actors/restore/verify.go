package restore

import (
	"context"
	"fmt"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A StoreCheck returns an error unless the job's store still has its latest commit. It may be nil.
type StoreCheck func(context.Context) error

// verifierOf returns [operator.Output.Verify] for a checkpoint.
func verifierOf(
	g *plan.Graph, m *snapshot.Manifest, store StoreCheck,
) func(context.Context, operator.Primary) (bool, error) {
	return func(ctx context.Context, at operator.Primary) (areSettled bool, err error) {
		if store != nil {
			if err := store(ctx); err != nil {
				return false, err
			}
		}
		areSettled = true
		for _, s := range g.Steps {
			source, ok := operator.As[operator.Verifier](s.End())
			if !ok || m.Final { // then it has released its position
				continue
			}
			isSettled, err := source.Verify(ctx, message.CommittedOf(m.SplitsOf(s.Name)), at)
			if err != nil {
				return false, fmt.Errorf("step %q: %w", s.Name, err)
			}
			areSettled = areSettled && isSettled
		}
		return areSettled, nil
	}
}
