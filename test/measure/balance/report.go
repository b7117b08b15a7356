package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/test/measure"
)

// A row has the results of one section and hotspot. The two slices have the same seeds in the same order.
type row struct {
	section, hotspot string
	static, balanced []result
}

func rowsOf(results []result, sections ...string) (rows []row) {
	for _, section := range sections {
		for _, hotspot := range hotspotNames {
			r := row{section: section, hotspot: hotspot}
			for _, b := range results {
				i := slices.IndexFunc(results, func(s result) bool {
					return !s.Balances && s.Section == section && s.Hotspot == hotspot && s.Seed == b.Seed
				})
				if i >= 0 && b.Balances && b.Section == section && b.Hotspot == hotspot {
					r.static, r.balanced = append(r.static, results[i]), append(r.balanced, b)
				}
			}
			if r.static != nil {
				rows = append(rows, r)
			}
		}
	}
	return rows
}

var hotspotColumn = measure.NewColumn("hotspot", func(r row) string { return r.hotspot })

// balanced returns a column with a metric of the trials that balance.
func balanced(title string, metric func(result) float64, by float64, digits int) measure.Column[row] {
	return measure.Show(title, func(r row) []float64 { return measure.Each(r.balanced, metric) }, by, digits)
}

// compare returns the columns that compare a metric with and without balance.
func compare(metric func(result) float64, digits int) []measure.Column[row] {
	return []measure.Column[row]{
		hotspotColumn,
		measure.Show("static", func(r row) []float64 { return measure.Each(r.static, metric) }, 1, 0),
		balanced("balanced", metric, 1, 0),
		measure.ShowRatio("ratio", func(r row) (runs, rival []float64) {
			return measure.Each(r.balanced, metric), measure.Each(r.static, metric)
		}, digits),
		balanced("moves", func(r result) float64 { return float64(r.Moves) }, 1, 0),
		balanced("restarts", func(r result) float64 { return float64(r.Restarts) }, 1, 0),
	}
}

// A share is a percentage that tells how good or how costly the estimates of load are.
type share struct {
	title  string
	digits int
	parts  func(result) (part, all float64)
}

var estimates = []share{
	{"error of the loads of nodes", 1, func(r result) (_, _ float64) {
		return r.Accuracy.NodeError, r.Accuracy.Served
	}},
	{"error of the loads of partitions", 1, func(r result) (_, _ float64) {
		return r.Accuracy.PartitionError, r.Accuracy.Served
	}},
	{"the partition named hottest is the hottest", 0, func(r result) (_, _ float64) {
		return float64(r.Accuracy.Right), float64(r.Accuracy.Looks)
	}},
	{"or within 10 % of it", 0, func(r result) (_, _ float64) {
		return float64(r.Accuracy.Close), float64(r.Accuracy.Looks)
	}},
	{"statistics in the bytes between nodes", 3, func(r result) (_, _ float64) { return r.Statistics, r.Traffic }},
}

// of returns the percentage for the sums of a row's trials with or without balance.
func (e share) of(r row, balances bool) float64 {
	results, sum, total := r.static, 0.0, 0.0
	if balances {
		results = r.balanced
	}
	for _, one := range results {
		part, all := e.parts(one)
		sum, total = sum+part, total+all
	}
	return 100 * sum / total
}

func estimateColumns(balances bool) []measure.Column[row] {
	all := []measure.Column[row]{hotspotColumn, measure.NewColumn("section", func(r row) string { return r.section })}
	for _, e := range estimates {
		all = append(all, measure.NewColumn(e.title, func(r row) string {
			return fmt.Sprintf("%.*f %%", e.digits, e.of(r, balances))
		}))
	}
	return all
}

func tables(results []result) string {
	var b strings.Builder
	table := func(title string, columns []measure.Column[row], sections ...string) {
		if rows := rowsOf(results, sections...); rows != nil {
			fmt.Fprintf(&b, "## %s\n\n", title)
			measure.Table(&b, columns, rows)
			b.WriteString("\n")
		}
	}

	throughput := func(r result) float64 { return r.Throughput }
	table("Points a second", compare(throughput, 2), "throughput")
	table("Milliseconds of latency, 99th percentile", compare(func(r result) float64 { return r.P99 }, 3), "latency")
	table("Milliseconds of latency, median", compare(func(r result) float64 { return r.Median }, 3), "latency")
	table("Points a second, bound by CPUs", compare(throughput, 2), "processor")
	table("Estimates with balance", estimateColumns(true), "throughput", "latency")
	table("Estimates on the static grid", estimateColumns(false), "throughput", "latency")
	return b.String()
}

// digest returns a table of throughput and latency, and one with the spread of the estimates over all rows.
func digest(results []result) string {
	figures := func(section string, balances bool, metric func(result) float64) func(row) []float64 {
		return func(r row) (v []float64) {
			for _, one := range results {
				if one.Section == section && one.Hotspot == r.hotspot && one.Balances == balances {
					v = append(v, metric(one))
				}
			}
			return v
		}
	}
	speed, p99 := func(r result) float64 { return r.Throughput }, func(r result) float64 { return r.P99 }
	static, moving := figures("throughput", false, speed), figures("throughput", true, speed)
	var b strings.Builder
	measure.Table(&b, []measure.Column[row]{
		hotspotColumn,
		measure.Show("static, 1,000 points a second", static, 1e-3, 1), measure.Show("balanced", moving, 1e-3, 1),
		measure.ShowRatio("ratio", func(r row) (runs, rival []float64) { return moving(r), static(r) }, 2),
		measure.Show("static, p99 latency, s", figures("latency", false, p99), 1e-3, 1),
		measure.Show("balanced", figures("latency", true, p99), 1e-3, 2),
	}, rowsOf(results, "throughput"))

	rows := rowsOf(results, "throughput", "latency")
	b.WriteString("\n| estimates, % | static | balanced |\n|---|---|---|\n")
	for _, e := range estimates {
		cell := func(balances bool) string {
			v := measure.Each(rows, func(r row) float64 { return e.of(r, balances) })
			return measure.SpreadOf(v).Cell(1, e.digits)
		}
		fmt.Fprintf(&b, "| %s | %s | %s |\n", e.title, cell(false), cell(true))
	}
	return b.String()
}
