package main

import (
	"context"
	"fmt"

	"github.com/flyball-stream/flyball/examples/nexmark/query"
	"github.com/flyball-stream/flyball/test/measure"
)

// compareWide prints the CPU time of each query at a parallelism, divided by that at 2. The two take turns.
func (s survey) compareWide(ctx context.Context, queries []query.Query, parallelism int) error {
	for _, q := range queries {
		seconds := map[int][]float64{}
		for i := range 2 * s.runs {
			n := [...]int{2, parallelism}[i%2]
			r, err := spawn(ctx, trial{
				Query: q.Name, Mode: savedMode, Events: s.events, Procs: s.cores, Parallelism: n, Interval: s.interval,
			})
			if err != nil {
				return err
			}
			seconds[n] = append(seconds[n], r.CPU)
		}
		ratios := measure.SpreadOf(measure.Ratios(seconds[parallelism], seconds[2]))
		fmt.Fprintf(s.out, "%s: %s times %.1f s\n", q.Name, ratios.Cell(1, 2), measure.Median(seconds[2]))
	}
	return nil
}
