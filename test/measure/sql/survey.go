package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/jvm"
	"github.com/flyball-stream/flyball/test/measure/script"
)

type survey struct {
	script.Bench
	queries         []script.Query
	formats         []string
	events, checked int64
	rounds, warm    int
	withFlink       bool
	java            jvm.Project
	engines         []engine
}

// The indexes of the engines.
const (
	inGo = iota
	inSQL
	inFlink
)

// A result has the CPU time of each engine in each round.
type result struct {
	query   string
	seconds [inFlink + 1][]float64
}

// run prints a table for each format. It leaves out the queries that fail, and returns their errors.
func (s *survey) run(ctx context.Context) (failed error) {
	short := filepath.Join(s.Dir, "check")
	err := errors.Join(script.WriteNexmark(s.Dir, s.formats, s.events), script.WriteNexmark(short, s.formats, s.checked))
	if err != nil {
		return err
	}
	for _, format := range s.formats {
		var results []result
		for _, q := range s.queries {
			r, engines := result{query: q.Name}, s.engines
			if !slices.Contains(q.Notes, "flink") || format != "json" {
				engines = engines[:inFlink]
			}
			err := checkRows(ctx, engines, trial{q, short, format, filepath.Join(short, "rows")})
			if err == nil {
				err = s.takeTurns(ctx, engines, trial{q, s.Dir, format, ""}, &r)
			}
			if ctx.Err() != nil {
				return ctx.Err()
			} else if err != nil {
				failed = errors.Join(failed, fmt.Errorf("%s from %s: %w", q.Name, format, err))
				continue
			}
			fmt.Fprintf(os.Stderr, "%s from %s: %.2f\n", q.Name, format, r.seconds[:len(engines)])
			results = append(results, r)
		}
		fmt.Printf("CPU seconds for %d events from %s, in %d rounds:\n\n", s.events, format, s.rounds)
		report(results)
	}
	return failed
}

// checkRows returns an error unless all engines have the same rows.
func checkRows(ctx context.Context, engines []engine, t trial) error {
	rows := make([]script.Bag, len(engines))
	for i, e := range engines {
		rows[i] = script.Bag{}
		_, err := e.run(ctx, t, rows[i])
		if err == nil {
			err = rows[i].Check(rows[inGo])
		}
		if err != nil {
			return fmt.Errorf("%s: %w", e.name, err)
		}
	}
	return nil
}

func (s *survey) takeTurns(ctx context.Context, engines []engine, t trial, r *result) error {
	for i := 0; i < s.warm && len(engines) > inFlink; i++ {
		if _, err := engines[inFlink].run(ctx, t, nil); err != nil {
			return fmt.Errorf("warm Flink up: %w", err)
		}
	}
	for round := range s.rounds {
		for turn := range engines {
			i := (round + turn) % len(engines)
			seconds, err := engines[i].run(ctx, t, nil)
			if err != nil {
				return fmt.Errorf("%s: %w", engines[i].name, err)
			}
			r.seconds[i] = append(r.seconds[i], seconds)
		}
	}
	return nil
}

func report(results []result) {
	seconds := func(i int) func(result) []float64 { return func(r result) []float64 { return r.seconds[i] } }
	ratios := func(i int) func(result) []float64 {
		return func(r result) []float64 { return measure.Ratios(r.seconds[inSQL], r.seconds[i]) }
	}
	columns := []measure.Column[result]{
		measure.NewColumn("query", func(r result) string { return r.query }), measure.Show("SQL", seconds(inSQL), 1, 2),
	}
	last := "| geometric mean | |"
	for i, name := range []string{inGo: "Go", inFlink: "Flink"} {
		if means := measure.GeometricMeans(results, ratios(i)); i != inSQL && means != nil {
			sides := func(r result) (runs, rival []float64) { return r.seconds[inSQL], r.seconds[i] }
			columns = append(columns, measure.Show(name, seconds(i), 1, 2), measure.ShowRatio("SQL / "+name, sides, 2))
			last += " | " + measure.SpreadOf(means).Cell(1, 2) + " |"
		}
	}
	measure.Table(os.Stdout, columns, results)
	fmt.Print(last, "\n\n")
}
