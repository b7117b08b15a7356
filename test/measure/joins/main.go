package main

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"

	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/script"
)

//go:embed views.sql
var viewsText string

var views = script.Parse(viewsText)

func main() { script.Main("joins", compare) }

func compare(ctx context.Context) error {
	var s survey
	s.DefineFlags()
	names := flag.String("view", "", "views, separated by commas; empty for all")
	lines := flag.Int("n", 600_000, "rows of lineitem")
	flag.IntVar(&s.orders, "orders", 10, "drawn orders of each view")
	flag.IntVar(&s.rounds, "rounds", 3, "runs of each plan")
	flag.Parse()
	if *lines < 60_000 || s.rounds < 1 {
		return errors.New("-n must be 60000 or more, so that each view has rows, and -rounds 1 or more")
	}
	chosen, err := measure.Choose("view", *names, views, views.Find)
	if err != nil {
		return err
	}
	remove, err := s.Prepare(ctx)
	defer remove()
	if err != nil {
		return err
	}
	if err := writeInput(s.Dir, *lines); err != nil {
		return err
	}
	var results []result
	for _, view := range chosen {
		r, err := s.measure(ctx, view)
		if err != nil {
			return fmt.Errorf("%s: %w", view.Name, err)
		}
		results = append(results, r)
	}
	reportPlanners(slices.DeleteFunc(slices.Clone(results), func(r result) bool { return r.planners == nil }))
	if s.orders > 0 {
		reportOrders(results, s.orders)
	}
	return nil
}

var viewColumn = measure.NewColumn("view", func(r result) string { return r.view })

func reportPlanners(results []result) {
	cpu := func(r result) (runs, rival []float64) { return r.planners[1].CPU(), r.planners[0].CPU() }
	peak := func(r result) (runs, rival []float64) { return r.planners[1].Peak(), r.planners[0].Peak() }
	measure.Table(os.Stdout, []measure.Column[result]{
		viewColumn,
		measure.Show("planner 3, CPU s", func(r result) []float64 { return r.planners[1].CPU() }, 1, 2),
		measure.ShowRatio("÷ planner 2", cpu, 2),
		measure.Show("peak MiB", func(r result) []float64 { return r.planners[1].Peak() }, 1, 0),
		measure.ShowRatio("÷ that of planner 2", peak, 2),
	}, results)
	fmt.Println()
}

func reportOrders(results []result, orders int) {
	byTime := func(a, b script.Costs) int { return cmp.Compare(measure.Median(a.CPU()), measure.Median(b.CPU())) }
	best := func(r result) []float64 { return slices.MinFunc(r.plans, byTime).CPU() }
	worst := func(r result) []float64 { return slices.MaxFunc(r.plans, byTime).CPU() }
	measure.Table(os.Stdout, []measure.Column[result]{
		viewColumn,
		measure.NewColumn(fmt.Sprintf("different plans of %d orders", orders), func(r result) string {
			return fmt.Sprint(len(r.plans))
		}),
		measure.Show("best plan, CPU s", best, 1, 2),
		measure.ShowRatio("worst ÷ best", func(r result) (runs, rival []float64) { return worst(r), best(r) }, 2),
	}, results)
}
