//go:build system && unix

package tables

import (
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
)

func processorTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it cannot fail with these arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkRank gives random rows of one group random scores. The updates come straight from the source, so that Rank
// does nearly all the work. Use a fixed number of them, such as -benchtime 2000000x.
func BenchmarkRank(b *testing.B) {
	type update = dataflow.Update[int64, int64]
	for _, rows := range []int64{100, 1000, 10_000, 100_000} {
		b.Run(fmt.Sprint(rows, " rows"), func(b *testing.B) {
			began := processorTime()
			dataflowtest.Run(b, func(g *dataflow.Graph) {
				updates := gen.Records(g, "updates", int64(b.N), func(i int64) update {
					r := rand.NewPCG(uint64(i), 1)
					u := update{Key: i, After: int64(r.Uint64() >> 1)}
					if i >= rows {
						u.Key, u.Kind = int64(r.Uint64()>>1)%rows, dataflow.Changed // Rank does not read Before
					}
					return u
				}, gen.Splits[update](1))
				dataflow.Rank(dataflow.TableOf(updates), "top", func(_, _ int64) int { return 0 }, 10,
					func(a, b int64) int { return int(b - a) })
			}, func(c *actors.Config) { c.Parallelism, c.CheckpointInterval = 1, 10*time.Second })
			b.ReportMetric(float64(processorTime()-began)/float64(b.N), "cpu-ns/op")
		})
	}
}
