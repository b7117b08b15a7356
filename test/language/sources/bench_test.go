//go:build system && unix

package sources

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
)

func cpuTime(b *testing.B) time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// BenchmarkWithin reports the CPU time of a whole flow for each record. Each record has one partner.
// The disorder, which the records use in full, determines how many are held for each key and side.
func BenchmarkWithin(b *testing.B) {
	for _, c := range []struct{ keys, held int64 }{{10, 100}, {10, 10_000}, {1000, 1}, {1000, 100}, {1 << 40, 0}} {
		b.Run(fmt.Sprintf("keys=%d/held=%d", c.keys, c.held), func(b *testing.B) {
			disorder := max(c.keys*c.held, 1000)
			shuffled := func(i int64) int64 { return i - i%disorder + i*7919%disorder }
			second := func(i int64) time.Time { return time.Unix(i, 0) }
			timed := dataflow.EventTime(second, time.Duration(disorder)*time.Second)
			before := cpuTime(b)
			start(b, actors.Config{CheckpointInterval: -1}, func(g *dataflow.Graph) {
				side := func(name string) dataflow.Keyed[int64, int64] {
					in := gen.Records(g, name, int64(b.N/2), shuffled, timed, gen.Splits[int64](1))
					return dataflow.KeyBy(in, name+"-key", func(i int64) int64 { return i % c.keys })
				}
				dataflow.Within(side("left"), "join", side("right"), 0, 0,
					func(_ int64, l, r *int64) (int64, bool) { return 0, l != nil && r != nil })
			}).wait()
			b.ReportMetric(float64(cpuTime(b)-before)/float64(b.N), "cpu-ns/record")
		})
	}
}
