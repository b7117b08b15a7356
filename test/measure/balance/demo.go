package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/demo"
)

const demoPairs = 2

// demonstrate runs the earthquakes on a static grid and with balancing, side by side.
func (s *survey) demonstrate(ctx context.Context, show *demo.Show) error {
	t := s.trial
	t.Section, t.Hotspot, t.IsChecked = "throughput", "quakes", true
	t.Length = 12 * time.Second
	show.Title("TrioStat: each node estimates its own load")
	show.Say("Four nodes match points with 1,000 areas. The points are the epicenters of a week of real "+
		"earthquakes, so a few regions get most of them. A node waits %v for each point, which lets four of them "+
		"fit on a small machine. Two such clusters run side by side, as a pair. In one, a static grid gives each "+
		"node a quarter of the map. The other moves regions by the nodes' own estimates (-balance on).", t.Service)

	var results []result
	for pair := range uint64(demoPairs) {
		show.Step("pair %d of %d: %v to warm up, %v to measure", pair+1, demoPairs, t.Warmup, t.Length)
		t.Seed = pair + 1
		balancing := t
		balancing.Balances = true
		err := tryTogether(ctx, []trial{t, balancing}, func(r result) error {
			results = append(results, r)
			return r.check()
		})
		if err != nil {
			return err
		}
	}

	all := rowsOf(results, t.Section)[0]
	show.Bars("Share of the time in which each node was busy", slices.Concat(
		loadBars("static grid", all.static, t.Service), loadBars("balanced", all.balanced, t.Service))...)
	throughput := func(r result) float64 { return r.Throughput }
	static, moving := measure.Each(all.static, throughput), measure.Each(all.balanced, throughput)
	show.Bars("Points a second: median, least and most of the runs",
		measure.BarOf("static grid", static, 0, ""), measure.BarOf("balanced", moving, 0, ""))

	var moves, served int64
	for _, r := range results {
		moves, served = moves+r.Moves, served+r.Tally.Posts
	}
	show.Say("%s It has moved regions %d times while it was measured. The nodes' estimates of their loads were "+
		"within %.0f %% of the truth on average; a busy machine makes them worse. Statistics were %.3f %% of the bytes between them.",
		measure.RatioOf(moving, static).Sentence("balancing", "the throughput"), moves,
		estimates[0].of(all, true), estimates[len(estimates)-1].of(all, true))
	show.Checked("none of %d points was matched twice or left out, and no job has restarted.", served)
	return nil
}

// loadBars returns the mean load of each node in the first of some results.
func loadBars(label string, results []result, service time.Duration) (bars []demo.Bar) {
	for _, name := range nodeNames {
		load := results[0].Rates[name] * service.Seconds()
		bars = append(bars, demo.Bar{Label: label + ", node " + name, Value: load, Text: fmt.Sprintf("%.0f %%", 100*load)})
	}
	return bars
}

// check returns an error if a job has not served each post once.
func (r result) check() error {
	if r.Restarts > 0 {
		return fmt.Errorf("%v: the job has restarted %d times", r.trial, r.Restarts)
	}
	if r.Tally.Posts == 0 || r.Tally.Repeated > 0 || r.Tally.Missing > 0 {
		return fmt.Errorf("%v: wrong results: %+v", r.trial, r.Tally)
	}
	return nil
}
