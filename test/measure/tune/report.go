package main

import (
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/test/measure"
)

// grouped has the latest result of each trial. Its keys are trials without their seeds.
type grouped map[trial][]result

func group(results []result) grouped {
	g, seen := grouped{}, map[trial]bool{}
	for _, r := range slices.Backward(results) {
		if key := r.trial; !seen[key] {
			seen[key], key.Seed = true, 0
			g[key] = append(g[key], r)
		}
	}
	return g
}

// figures are the figures of a result that the tables show.
var figures = []struct {
	title  string
	of     func(result) float64
	digits int
}{
	{"cost", cost, 3},
	{"within 10 %, % of the time", func(r result) float64 { return 100 * r.Within }, 1},
	{"arithmetic mean", func(r result) float64 { return r.Arithmetic }, 2},
	{"without trials", func(r result) float64 { return r.Accepted }, 3},
	{"trials cost, %", func(r result) float64 { return 100 * r.TrialCost }, 1},
	{"trials", func(r result) float64 { return float64(r.Trials) }, 0},
}

// meanCell formats the mean of some values with its 95 % confidence interval.
func meanCell(values []float64, digits int) string {
	var sum, squares float64
	for _, v := range values {
		sum, squares = sum+v, squares+v*v
	}
	n := float64(len(values))
	mean := sum / n
	return fmt.Sprintf("%.*f ± %.*f", digits, mean, digits, 1.96*math.Sqrt(max(0, squares/n-mean*mean)/n))
}

func tables(results []result) string {
	var b strings.Builder
	g := group(results)
	if hasSection(results, simulated) {
		g.simulatedTable(&b)
	}
	if hasSection(results, live) || hasSection(results, predicted) {
		g.liveTable(&b)
	}
	return b.String()
}

func hasSection(results []result, section string) bool {
	return slices.ContainsFunc(results, func(r result) bool { return r.Section == section })
}

func (g grouped) simulatedTable(b *strings.Builder) {
	var rows []trial
	for _, in := range inputs {
		for _, method := range []string{tuner, static, pid, sizing, bayes, random} {
			if t := (trial{Section: simulated, Input: in.name, Method: method}); g[t] != nil {
				rows = append(rows, t)
			}
		}
	}
	columns := []measure.Column[trial]{
		measure.NewColumn("input", func(t trial) string { return t.Input }),
		measure.NewColumn("method", func(t trial) string { return t.Method }),
		measure.NewColumn("seeds", func(t trial) string { return fmt.Sprint(len(g[t])) }),
	}
	for _, f := range figures {
		columns = append(columns, measure.NewColumn(f.title, func(t trial) string {
			return meanCell(measure.Each(g[t], f.of), f.digits)
		}))
	}
	b.WriteString("## Simulated: mean and 95 % interval\n\n")
	measure.Table(b, columns, rows)
}

func (g grouped) liveTable(b *strings.Builder) {
	var rows []trial
	for _, w := range workloads {
		for _, in := range liveInputs {
			for _, method := range []string{tuner, static, pid} {
				rows = append(rows, trial{Workload: w.name, Input: in.name, Method: method})
			}
		}
	}
	columns := []measure.Column[trial]{
		measure.NewColumn("workload", func(t trial) string { return t.Workload + ", " + t.Input }),
		measure.NewColumn("method", func(t trial) string { return t.Method }),
	}
	for _, section := range []string{live, predicted} {
		for _, f := range figures[:3] {
			columns = append(columns, measure.Show(section+": "+f.title, func(t trial) []float64 {
				t.Section = section
				return measure.Each(g[t], f.of)
			}, 1, min(2, f.digits)))
		}
	}
	b.WriteString("\n## Live: median, least and most\n\n")
	measure.Table(b, columns, rows)
}

// titles describe the methods.
var titles = map[string]string{
	tuner: "tuner", static: "best static setting", pid: "Spark's PID", sizing: "dynamic batch sizing",
	bayes: "Bayesian optimization (Goptuna's TPE)", random: "random search, as many trials",
}

// digest returns a table of costs for each section that has results.
func digest(results []result) string {
	var b strings.Builder
	if hasSection(results, live) {
		group(results).liveDigest(&b)
	}
	if hasSection(results, simulated) {
		group(results).simulatedDigest(&b)
	}
	return b.String()
}

func (g grouped) liveDigest(b *strings.Builder) {
	fmt.Fprintf(b, "| workload, input | tuner | %s | %s |\n|---|---|---|---|\n", titles[static], titles[pid])
	for _, w := range workloads {
		for _, in := range liveInputs {
			cell := func(method string) string {
				return measure.SpreadOf(measure.Each(g[trial{live, w.name, in.name, method, 0}], cost)).Cell(1, 2)
			}
			fmt.Fprintf(b, "| %s, %s | %s | %s | %s |\n", w.name, in.name, cell(tuner), cell(static), cell(pid))
		}
	}
	b.WriteString("\n")
}

func (g grouped) simulatedDigest(b *strings.Builder) {
	b.WriteString("| method | daily | bursty | stepped | median of all runs | time within 10 % " +
		"| cost of trials, median |\n|---|---|---|---|---|---|---|\n")
	for _, method := range []string{tuner, static, bayes, sizing, random, pid} {
		var all []result
		cells, within := titles[method], 0.0
		for _, in := range inputs {
			runs := g[trial{Section: simulated, Input: in.name, Method: method}]
			all, cells = append(all, runs...), cells+" | "+meanCell(measure.Each(runs, cost), 3)
		}
		for _, r := range all {
			within += r.Within / float64(len(all))
		}
		if all != nil {
			fmt.Fprintf(b, "| %s | %.2f | %.0f %% | %.1f %% |\n", cells, measure.Median(measure.Each(all, cost)),
				100*within, 100*measure.Median(measure.Each(all, func(r result) float64 { return r.TrialCost })))
		}
	}
}

func cost(r result) float64 { return r.Cost }

// draw draws the cost over time of the live runs with the stepped input: the median of the runs of each method.
func draw(dir string, results []result) error {
	p := measure.Picture{
		Title: "Workload records, input steps: log2 of the cost over the grid's best", Axis: "minutes",
		Width: 860, Height: 340, Left: 80,
	}
	g, changes := group(results), liveInputs[1].levels
	colors := []measure.Color{measure.Blue, measure.Green, measure.Red}
	for i, method := range []string{tuner, static, pid} {
		runs := g[trial{Section: live, Workload: workloads[0].name, Input: liveInputs[1].name, Method: method}]
		if runs == nil {
			return nil
		}
		first, periods := float64(learning-1), float64(1+len(changes)) // its shorter periods are stretched
		if method == tuner {
			first, periods = 0, float64(learning+len(changes))
		}

		line, n := measure.Line{Name: method, Color: colors[i], Width: 2}, len(runs[0].Series)
		for x := range n {
			line.X = append(line.X, period.Minutes()*(first+periods*(float64(x)+0.5)/float64(n)))
			costs := measure.Each(runs, func(r result) float64 { return r.Series[x] })
			line.Y = append(line.Y, math.Log2(measure.Median(costs)))
		}
		p.Lines = append(p.Lines, line)
	}
	return p.Draw(filepath.Join(dir, "tuning.svg"))
}
