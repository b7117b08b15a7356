package window

import (
	"fmt"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/window"
)

type discard struct{}

func (discard) Emit(_ int, b operator.Batch) error { b.Release(); return nil }

// BenchmarkEarly is the cost of a million records and a barrier, without and with early results.
func BenchmarkEarly(b *testing.B) {
	spec, sum, hash := window.Tumbling(time.Hour), agg.Sum(value), hashOf[int64](b)
	to := EarlyPools[int64, int64, int64]{operator.NewPool[window.Revision[int64, int64]](), operator.NewPool[int64]()}
	panes, pool := operator.NewPool[window.Pane[int64, int64]](), operator.NewKeyedPool[int64, int64]()
	for _, keys := range []int64{1000, 100_000} {
		for _, early := range []bool{false, true} {
			b.Run(fmt.Sprintf("keys=%d/early=%v", keys, early), func(b *testing.B) {
				h := newHost(b, func() operator.Operator {
					if early {
						return NewEarly(spec, sum, hash, to, AtBarrier)
					}
					return NewAggregate(spec, sum, hash, panes, to.Late)
				})
				for b.Loop() {
					for n := int64(0); n < 1e6; {
						in := pool.Get()
						for range operator.BatchSize {
							in.Keys, in.Hashes = append(in.Keys, n%keys), append(in.Hashes, hash(n%keys))
							in.Values, in.Times = append(in.Values, n), append(in.Times, operator.Timestamp(n))
							n++
						}
						if err := h.op.Process(0, in, discard{}); err != nil {
							b.Fatal(err)
						}
					}
					if r, ok := h.op.(operator.Barrierer); ok && r.Barrier(discard{}) != nil {
						b.Fatal("the barrier failed")
					}
				}
			})
		}
	}
}
