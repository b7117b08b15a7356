package node

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A slowService is a sink whose calls take some time.
type slowService[T any] struct{ call time.Duration }

func (slowService[T]) Delivery() operator.Delivery                      { return operator.Idempotent }
func (slowService[T]) Recover(context.Context, operator.Recovery) error { return nil }
func (slowService[T]) Commit(context.Context, []byte) error             { return nil }
func (slowService[T]) Prepare(uint64) (operator.Prepared, error)        { return nil, nil }
func (slowService[T]) Close() error                                     { return nil }

func (s slowService[T]) Open(context.Context, operator.Place) (dataflow.Writer[T], error) {
	return s, nil
}

func (s slowService[T]) Write(ctx context.Context, _ *operator.Records[T]) error {
	env.Wait(ctx, s.call)
	return ctx.Err()
}

func writeSlowly[T any](s dataflow.Stream[T], call time.Duration) {
	dataflow.Write(s, "service", slowService[T]{call})
}

// The flow "slow" is always behind its input. Its argument is the time of a call, in milliseconds.
func init() {
	flows["slow"] = dataflow.Define("slow", dataflow.AtLeastOnce, func(g *dataflow.Graph, p struct{ Limit int64 }) {
		numbers := gen.Sequence(g, "numbers", -1, gen.Splits[int64](3))
		byKey := dataflow.KeyBy(numbers, "by-key", func(n int64) int64 { return n % 40_000 })
		writeSlowly(dataflow.Rolling(byKey, "count", agg.Count[int64]()), time.Duration(p.Limit)*time.Millisecond)
	})
}

// TestDrainBehindSlowCalls drains the leader of a job or another one of its three nodes, at various times between two
// checkpoints.
func TestDrainBehindSlowCalls(t *testing.T) {
	long.Only(t)
	t.Parallel()
	for call, limit := range map[int]time.Duration{100: 10 * time.Second, 300: 25 * time.Second} {
		for run := range long.Cases(1, 1, 20) {
			t.Run(fmt.Sprintf("%d ms, run %d", call, run), func(t *testing.T) {
				virtual.Test(t, func(t *testing.T) {
					tc := newCluster(t, "a", "b", "c")
					tc.interval = 10 * time.Second
					for _, name := range tc.names {
						tc.start(name, nil)
					}
					tc.awaitReady()
					if _, err := tc.trySubmit("a", "x", "slow", call); err != nil {
						t.Fatal(err)
					}
					j := tc.awaitJob("a", "x", "a checkpoint", func(j *nodev1.Job) bool {
						return j.Figures.GetCheckpoints() > 0
					})
					env.Wait(t.Context(), time.Duration(run)*530*time.Millisecond)

					began := time.Now()
					tc.drain("a", j.Nodes[run%3])
					took, now := time.Since(began), tc.jobX("a")
					t.Logf("the drain took %v", took)
					if took > limit || now.Run != j.Run || len(now.Nodes) != 2 {
						t.Errorf("the drain took %v, want at most %v without a stop: %v", took, limit, now)
					}
					r, err := tc.client("a").ListDropped(t.Context(), &nodev1.ListDroppedRequest{Name: "x"})
					if err != nil || len(r.Notes) > 0 {
						t.Errorf("the drained node is still asked for records: got %v, %v", r, err)
					}
				})
			})
		}
	}
}
