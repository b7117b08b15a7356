package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/test/measure"
)

const heading = `| query | checkpoint every | Flink | Flyball | ratio | without generators | MiB ` +
	`| million events | checkpoints |
|---|---|---|---|---|---|---|---|---|
`

// tables returns a table of the rows, and a second one for the short trials if there are any.
func tables(rows []row) string {
	long, short := rows[:1:1], rows[:1:1]
	for _, r := range rows[1:] {
		if r.short {
			short = append(short, r)
		} else {
			long = append(long, r)
		}
	}
	if len(short) == 1 {
		return table(long)
	}
	return table(long) + "\n" + table(short)
}

// table returns the rows in Markdown, as the results have them. The first row has the costs of the
// generators. They are taken off for the column "without generators", unless they are half of the cost or more: the
// difference of two similar results would be noise.
func table(rows []row) string {
	var b strings.Builder
	b.WriteString(heading)
	alone := [2]float64{measure.Median(rows[0].costs(flink)), measure.Median(rows[0].costs(flyball))}
	for _, r := range rows {
		every, engines := "–", "–"
		if r.query != generator {
			every = r.every.String()
		}
		if measure.Median(r.costs(flink)) > 2*alone[flink] && measure.Median(r.costs(flyball)) > 2*alone[flyball] {
			engines = spread(r.ratios(alone))
		}
		ratio := spread(r.ratios([2]float64{}))
		if measure.RatioOf(r.costs(flyball), r.costs(flink)).IsNoise {
			ratio += " " + measure.NoiseMark
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s | %s | %.0f, %.0f | %s |\n", r.query, every,
			spread(r.costs(flink)), spread(r.costs(flyball)), ratio, engines, r.peak(flink), r.peak(flyball),
			r.lengths())
	}
	return b.String()
}

// lengths returns the cells with the medians of the events and of each engine's checkpoints.
func (r row) lengths() string {
	var events, theirs, ours []float64
	for _, p := range r.pairs {
		events = append(events, float64(p.events)/1e6)
		theirs, ours = append(theirs, float64(p.checkpoints[flink])), append(ours, float64(p.checkpoints[flyball]))
	}
	return fmt.Sprintf("%.0f | %.0f, %.0f", measure.Median(events), measure.Median(theirs), measure.Median(ours))
}

// costs returns the costs of one engine.
func (r row) costs(side int) (costs []float64) {
	for _, p := range r.pairs {
		costs = append(costs, p.cost[side])
	}
	return costs
}

// ratios returns Flyball's cost over Flink's for each pair, after a part of each was taken off.
func (r row) ratios(off [2]float64) (ratios []float64) {
	for _, p := range r.pairs {
		ratios = append(ratios, (p.cost[flyball]-off[flyball])/(p.cost[flink]-off[flink]))
	}
	return ratios
}

// peak returns the highest memory of one engine in MiB.
func (r row) peak(side int) (most float64) {
	for _, p := range r.pairs {
		most = max(most, p.peak[side])
	}
	return most
}

// spread returns the median with the least and the most.
func spread(v []float64) string {
	return fmt.Sprintf("%.2f (%.2f – %.2f)", measure.Median(v), slices.Min(v), slices.Max(v))
}
