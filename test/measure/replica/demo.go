package main

import (
	"context"
	"io"

	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/demo"
)

const demoPairs = 3

// demonstrate shows what a replica is for, and then what it costs the node that keeps it.
func demonstrate(ctx context.Context, show *demo.Show) error {
	show.Title("Tailwind: replicas that do not parse what they store")
	if err := showLoss(ctx, show); err != nil {
		return err
	}
	return showCost(ctx, show)
}

// showCost copies a log to another process, as a replica and by a call for each block, in turns.
func showCost(ctx context.Context, show *demo.Show) error {
	s := survey{log: 128 << 20, block: 64 << 10, out: io.Discard}
	show.Say("The node that keeps a replica copies bytes from TCP to a file, and finds torn writes later by their "+
		"checksums. Here %d MiB go to another process in this way, and by an RPC for each block of %d KiB.",
		s.log>>20, s.block>>10)

	t, costs := s.trial(copying), map[way][]float64{}
	for pair := range demoPairs {
		show.Step("pair %d of %d", pair+1, demoPairs)
		for turn := range 2 {
			t.Way = []way{connectWay, replicaWay}[(pair+turn)%2]
			r, err := s.try(ctx, t)
			if err != nil {
				return err
			}
			costs[t.Way] = append(costs[t.Way], r.perGB())
		}
	}
	show.Bars("CPU time of the receiver for a GB: median, least and most of the runs",
		measure.BarOf("an RPC for each block", costs[connectWay], 2, "s"),
		measure.BarOf("replica", costs[replicaWay], 2, "s"))
	show.Say("%s", measure.RatioOf(costs[replicaWay], costs[connectWay]).Sentence("a replica", "the CPU time"))
	return nil
}
