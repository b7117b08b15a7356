package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/test/measure"
)

// loads are those of section due, in percent of the capacity.
var loads = []int{50, 70, 90}

// hopRates are the rates of section hop, in records per second.
var hopRates = []float64{1_000, 100_000}

// atLoads runs section due. Each round measures the capacity again, because the speed of a shared machine drifts by
// more than the distance from 90 % to overload.
func (s *survey) atLoads(ctx context.Context, home setting) error {
	for run := range s.runs {
		full, err := s.try(ctx, s.trial(home, nonePolicy, run, 0))
		if err != nil {
			return err
		}
		s.aim(home, full)
		for _, load := range slices.Backward(loads) { // the highest load directly after the capacity
			if s.quick && load != 70 {
				continue
			}
			at := home
			at.Section, at.Shape, at.Load = due, "constant", load
			for turn := range laws {
				t := s.trial(at, laws[(run+turn)%len(laws)], run, full.perSecond())
				if _, err := s.measure(ctx, t); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// atLowRates runs section hop.
func (s *survey) atLowRates(ctx context.Context, home setting) error {
	for run := range s.runs {
		for _, rate := range hopRates {
			at := home
			at.Section, at.Shape, at.Load = hop, "constant", int(rate)
			t := s.trial(at, ourPolicy, run, 0)
			t.Rate, t.Goal = rate, 0
			if _, err := s.measure(ctx, t); err != nil {
				return err
			}
		}
	}
	return nil
}

// dueTable writes the table of section due, with the mean of the ratios for each load.
func dueTable(b *strings.Builder, results []result) {
	text := ""
	for _, load := range loads {
		name := fmt.Sprintf("%d %%", load)
		var toFixed, toPID []float64
		for _, r := range rows(results) {
			if r.Section != due || r.Shape != "constant" || r.Load != load || r.policy != ourPolicy {
				continue
			}
			fixed, pid := having(results, r.setting, nonePolicy), having(results, r.setting, pidPolicy)
			ratio := func(other []result, of func(result) float64) measure.Ratio {
				return measure.RatioOf(measure.Each(r.results, of), measure.Each(other, of))
			}
			median := func(some []result) float64 { return measure.Median(measure.Each(some, p99)) }
			overFixed, overPID := ratio(fixed, p99), ratio(pid, p99)
			toFixed, toPID = append(toFixed, overFixed.Mid), append(toPID, overPID.Mid)
			text += fmt.Sprintf("| %s | %s | %.0f, %.0f, %.0f | %s | %s | %.1f |\n", name, r.Operator, median(fixed),
				median(pid), median(r.results), overFixed.Cell(2), overPID.Cell(2), ratio(fixed, saving).Mid)
		}
		if len(toFixed) > 1 {
			text += fmt.Sprintf("| %s | **mean of %d** |  | **%.2f** | **%.2f** |  |\n", name, len(toFixed),
				mean(toFixed), mean(toPID))
		}
	}
	if text != "" {
		b.WriteString("## Latency since due\n\n| load | operator | p99 of fixed windows, PID, governor; ms | " +
			"÷ fixed windows | ÷ PID | duration of a checkpoint ÷ fixed windows |\n|---|---|---|---|---|---|\n" +
			text + "\n")
	}
}

// hopColumns are those of section hop.
var hopColumns = []measure.Column[row]{
	measure.NewColumn("records a second", func(r row) string { return fmt.Sprint(r.Load) }),
	metric("p50, ms", func(r result) float64 { return r.Inside.P50 }, 1, 2),
	metric("p99", func(r result) float64 { return r.Inside.P99 }, 1, 2),
	metric("p99.9", func(r result) float64 { return r.Inside.P999 }, 1, 1),
	metric("CPUs in use", func(r result) float64 { return r.CPU / r.Seconds }, 1, 2),
}
