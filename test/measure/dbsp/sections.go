package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/script"
)

// A section is a table of results.
type section struct {
	name, title string
	workloads   []string
	measure     func(*survey, context.Context, workload) (result, error)
	columns     []column // after the columns for CPU time
}

var sections = []section{
	{"large", "large steps", strings.Fields("q4 q9 q18 q19 q20 load"), (*survey).large, memoryColumns},
	{"changes", "after the load", []string{"changes"}, (*survey).large, memoryColumns},
	{"parsing", "parsing alone", strings.Fields("q4 q9 q18 load"), (*survey).parsing, nil},
	// A served table needs a key, which q20 lacks.
	{"small", "small steps", strings.Fields("q4 q9 q18 q19 changes"), (*survey).small, []column{commitColumn}},
}

func (s section) String() string { return s.name }

// A result is a row of a table.
type result struct {
	workload     string
	ours, theirs script.Costs
	perCommit    []float64 // events, on average
}

// A pace says how an engine gets its stream: in steps of some events, which begin at least a pause apart.
type pace struct {
	step  int
	pause time.Duration
}

var largeSteps, smallSteps = pace{step: 40_000}, pace{250, 10 * time.Millisecond}

// largeStepsOf returns the large steps of a workload. A load has one result, so its step is a whole table.
func largeStepsOf(w workload, in input) pace {
	if w.name == "load" {
		return pace{step: in.events}
	}
	return largeSteps
}

func (s *survey) large(ctx context.Context, w workload) (r result, err error) {
	err = r.takeTurns(w, s.rounds,
		func() (script.Cost, error) { return s.runFlyball(ctx, w, s.long, discard) },
		func() (script.Cost, error) { return s.runRival(ctx, w, s.long, largeStepsOf(w, s.long), "run", nil) })
	return r, err
}

func (s *survey) parsing(ctx context.Context, w workload) (r result, err error) {
	err = r.takeTurns(w, s.rounds,
		func() (script.Cost, error) { return s.runFlyball(ctx, w.parsingAlone(), s.long, discard) },
		func() (script.Cost, error) { return s.runRival(ctx, w, s.long, largeSteps, "parse", nil) })
	return r, err
}

func (s *survey) small(ctx context.Context, w workload) (r result, err error) {
	ours := func() (script.Cost, error) {
		cost, perCommit, err := s.follow(ctx, w, s.short, smallSteps, serve)
		r.perCommit = append(r.perCommit, perCommit)
		return cost, err
	}
	err = r.takeTurns(w, s.rounds, ours,
		func() (script.Cost, error) { return s.runRival(ctx, w, s.short, smallSteps, "run", nil) })
	return r, err
}

func (r *result) takeTurns(w workload, rounds int, ours, theirs func() (script.Cost, error)) error {
	costs, err := script.InTurns(rounds, ours, theirs)
	if err == nil {
		r.workload, r.ours, r.theirs = w.name, costs[0], costs[1]
	}
	return err
}

type column = measure.Column[result]

var (
	memoryColumns = []column{
		measure.Show("Flyball, MiB", func(r result) []float64 { return r.ours.Peak() }, 1, 0),
		measure.Show("DBSP, MiB", func(r result) []float64 { return r.theirs.Peak() }, 1, 0),
		measure.ShowRatio("memory ÷ DBSP", func(r result) (_, _ []float64) { return r.ours.Peak(), r.theirs.Peak() }, 1),
	}
	commitColumn = measure.Show("events in a commit", func(r result) []float64 { return r.perCommit }, 1, 0)
)

// report prints the table. If it has several rows, their geometric mean follows.
func (s section) report(w io.Writer, results []result) {
	measure.Table(w, slices.Concat([]column{
		measure.NewColumn(s.title, func(r result) string { return r.workload }),
		measure.Show("Flyball, s", func(r result) []float64 { return r.ours.CPU() }, 1, 2),
		measure.Show("DBSP, s", func(r result) []float64 { return r.theirs.CPU() }, 1, 2),
		measure.ShowRatio("CPU ÷ DBSP", func(r result) (_, _ []float64) { return r.ours.CPU(), r.theirs.CPU() }, 2),
	}, s.columns), results)
	if len(results) > 1 {
		ratios := func(r result) []float64 { return measure.Ratios(r.ours.CPU(), r.theirs.CPU()) }
		mean := measure.SpreadOf(measure.GeometricMeans(results, ratios))
		fmt.Fprintf(w, "| geometric mean | | | %s |%s\n", mean.Cell(1, 2), strings.Repeat(" |", len(s.columns)))
	}
	fmt.Fprintln(w)
}
