package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/test/measure"
)

// row has the results of a section in one way.
type row struct {
	section section
	way     way
	results []result
}

// rows groups results by way.
func rows(of section, results []result) (all []row) {
	for _, w := range of.ways() {
		r := row{section: of, way: w}
		for _, one := range results {
			if one.Section == of && one.Way == w {
				r.results = append(r.results, one)
			}
		}
		if len(r.results) > 0 {
			all = append(all, r)
		}
	}
	return all
}

func speed(r result) float64 { return r.PerSecond }
func p50(r result) float64   { return r.P50 }
func p99(r result) float64   { return r.P99 }

func (r row) each(metric func(result) float64) []float64 { return measure.Each(r.results, metric) }

// metric returns a column with the spread of a metric.
func metric(title string, of func(result) float64, by float64, digits int) measure.Column[row] {
	return measure.Show(title, func(r row) []float64 { return r.each(of) }, by, digits)
}

var columns = []measure.Column[row]{
	measure.NewColumn("way", func(r row) string { return string(r.way) }),
	measure.NewColumn("runs", func(r row) string { return fmt.Sprint(len(r.results)) }),
	metric("MB/s", speed, 1e-6, 0),
	metric("p50 ms", p50, 1, 2),
	metric("p99", p99, 1, 2),
	metric("CPU s/GB", result.perGB, 1, 2),
}

// pair has the results of the replica and of another way, from trials that ran one after the other.
type pair struct{ ours, other row }

// against returns a column with the ratio of a metric between the replica and the other way.
func against(title string, of func(result) float64) measure.Column[pair] {
	sides := func(p pair) (runs, rival []float64) { return p.ours.each(of), p.other.each(of) }
	return measure.ShowRatio(title, sides, 2)
}

var ratios = []measure.Column[pair]{
	measure.NewColumn("section", func(p pair) string { return string(p.ours.section) }),
	measure.NewColumn("against", func(p pair) string { return string(p.other.way) }),
	against("throughput", speed), against("p50 latency", p50), against("p99 latency", p99),
	against("CPU time of the backup", result.perGB),
}

// aims has the goals for the ratios and for the CPU time.
const aims = `
Aims: against connect at least 1.7 times the speed and at most half the p50 of a sync point; a checkpoint takes at most
1.4 times as long as without a copy; a GB takes at most 1 s of the backup's CPU.
`

// tables returns the report in Markdown.
func tables(results []result) string {
	var b strings.Builder
	for _, of := range sections {
		all := rows(of, results)
		if len(all) == 0 {
			continue
		}
		fmt.Fprintf(&b, "## %s\n\n", of)
		measure.Table(&b, columns, all)
		b.WriteByte('\n')
	}
	return b.String() + "## How many times as much\n\n" + digest(results) + aims
}

// digest returns the table of ratios.
func digest(results []result) string {
	var b strings.Builder
	var pairs []pair
	for _, of := range sections {
		pairs = append(pairs, pairsOf(rows(of, results))...)
	}
	measure.Table(&b, ratios, pairs)
	return b.String()
}

func pairsOf(all []row) (pairs []pair) {
	i := slices.IndexFunc(all, func(r row) bool { return r.way == replicaWay })
	for j, other := range all {
		if i >= 0 && j != i {
			pairs = append(pairs, pair{all[i], other})
		}
	}
	return pairs
}
