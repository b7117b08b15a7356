package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/demo"
)

const (
	demoPairs = 3
	demoLoad  = 70 // percent of the capacity
)

// demonstrate runs one operator at a steady load, with fixed windows and with the governor in turns.
func demonstrate(ctx context.Context, show *demo.Show) error {
	s := survey{state: 40 << 20, warm: 1500 * time.Millisecond, measured: 4 * time.Second, out: io.Discard}
	at := setting{Section: saturated, Operator: "running", Mode: continuous, State: s.state, Interval: time.Second}
	show.Title("GOVERNOR: admission that knows the cost of checkpoints")
	show.Say("A flow keeps the mean of the latest 64 delays of each route, over real flights. It saves %d MiB of "+
		"state each second, and records wait while it does. It runs at %d %% of its capacity, in turns with fixed "+
		"credit windows (-governor none) and with a latency goal (-latency).", s.state>>20, demoLoad)

	show.Step("measuring the capacity")
	full, err := s.try(ctx, s.trial(at, nonePolicy, 0, 0))
	if err != nil {
		return err
	}
	s.aim(at, full)
	at.Section, at.Shape, at.Load = due, "constant", demoLoad

	runs, rows := map[policy][]result{}, int64(0)
	for pair := range demoPairs {
		for turn := range 2 {
			t := s.trial(at, []policy{nonePolicy, ourPolicy}[(pair+turn)%2], 0, full.perSecond())
			t.IsChecked = true
			show.Step("run %d of %d: %s", 2*pair+turn+1, 2*demoPairs, demoLabel(t))
			r, err := s.try(ctx, t)
			if err != nil {
				return err
			}
			if r.Lost != "" {
				return fmt.Errorf("%v: wrong results: %s", t, r.Lost)
			}
			runs[t.Policy], rows = append(runs[t.Policy], r), rows+r.Rows
		}
	}
	if err := showLatency(show, runs[nonePolicy], runs[ourPolicy]); err != nil {
		return err
	}
	show.Checked("each of %d records has made one row, and the rows of each key are numbered as a plain loop "+
		"numbers them, by their sum.", rows)
	return nil
}

func demoLabel(t trial) string {
	if t.Policy == ourPolicy {
		return fmt.Sprint("governor, -latency ", t.Goal)
	}
	return "fixed windows"
}

// showLatency draws the median run of each policy, and compares all runs.
func showLatency(show *demo.Show, fixed, governed []result) error {
	var lines []demo.Line
	var bars []demo.Bar
	for _, runs := range [][]result{fixed, governed} {
		line := demo.Line{Label: demoLabel(runs[0].trial)}
		for _, m := range medianRun(runs).Series {
			line.Values, line.Marks = append(line.Values, m.P99), append(line.Marks, m.Saving)
		}
		lines = append(lines, line)
		bars = append(bars, measure.BarOf(line.Label, measure.Each(runs, p99), 0, "ms"))
	}
	show.Lines("p99 latency in each 100 ms of the median run; ▲ is a checkpoint in progress",
		func(ms float64) string { return fmt.Sprintf("%.0f ms", ms) }, lines...)
	show.Bars("p99 latency since a record was due: median, least and most of the runs", bars...)

	latency := measure.RatioOf(measure.Each(governed, p99), measure.Each(fixed, p99))
	took := func(runs []result) float64 { return measure.Median(measure.Each(runs, saving)) }
	show.Say("%s The governor spreads the work of a checkpoint: one took %.0f ms with it, and %.0f ms without.",
		latency.Sentence("the governor", "the p99 latency"), took(governed), took(fixed))
	if len(lines[0].Values) == 0 || len(lines[1].Values) == 0 {
		return nil // the machine was too busy for a single sample
	}
	return show.Picture("demo.svg", func(path string) error {
		return drawChart(path, medianRun(fixed), medianRun(governed))
	})
}

// medianRun returns the run with the median p99, of an odd number of runs.
func medianRun(runs []result) result {
	byP99 := func(a, b result) int { return cmp.Compare(p99(a), p99(b)) }
	return slices.SortedFunc(slices.Values(runs), byP99)[len(runs)/2]
}
