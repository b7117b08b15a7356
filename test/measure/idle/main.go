// Command idle measures the cost of jobs with little or no input.
//
// It starts three nodes as processes on loopback, and submits jobs that count numbers by key and write files, with the
// default settings. When these have settled, it reads the CPU time and the resident memory of the nodes from /proc. A
// further trial does that for one flow that runs alone.
//
// The memory of a job is the peak of the largest node, less its peak without jobs, divided by all jobs.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/rig"
)

type params struct {
	Out   string
	Every time.Duration
}

var count = dataflow.Define("count", dataflow.ExactlyOnce, func(g *dataflow.Graph, p params) {
	numbers := gen.Sequence(g, "numbers", -1, gen.Rate[int64](1/cmp.Or(p.Every, 24*time.Hour).Seconds()))
	byKey := dataflow.KeyBy(numbers, "by-key", func(n int64) int64 { return n % 200 })
	file.WriteJSON(dataflow.Rolling(byKey, "count", agg.Count[int64]()), "out", p.Out)
})

func main() {
	rig.Main(count)
	var t trial
	flag.IntVar(&t.Jobs, "jobs", 200, "jobs on the three nodes")
	flag.DurationVar(&t.Settle, "settle", 30*time.Second, "time from the last submission to the measurement")
	flag.DurationVar(&t.Window, "window", 30*time.Second, "length of the measurement")
	p := measure.Program[trial, result]{Name: "idle", Text: table}
	p.Main(func(ctx context.Context) error {
		return p.Measure(false, func(keep func(result) error) error {
			alone, slow := t, t
			alone.Jobs, slow.Every = 0, 5*time.Second
			for _, t := range []trial{t, slow, alone} {
				r, err := t.Try(ctx)
				if err == nil {
					err = keep(r)
				}
				if err != nil {
					return fmt.Errorf("%v: %w", t, err)
				}
			}
			return nil
		})
	})
}

func table(all []result) string {
	var b strings.Builder
	measure.Table(&b, []measure.Column[result]{
		measure.NewColumn("trial", result.String),
		measure.NewColumn("CPUs in all", func(r result) string { return fmt.Sprintf("%.4f", r.CPUs) }),
		measure.NewColumn("MB for a job", func(r result) string { return fmt.Sprintf("%.1f", r.Bytes/1e6) }),
	}, all)
	return b.String()
}
