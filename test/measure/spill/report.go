package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/test/measure"
)

// A row has the results of one kind of trial in all rounds, each with that of the trial without a limit.
type row struct {
	trial
	pairs []pair
}

type pair struct{ whole, got result }

// rowsOf returns the rows of the trials of a mode that have a limit.
func rowsOf(results []result, mode string) (rows []*row) {
	var whole result
	for _, r := range results {
		switch {
		case r.Mode != mode:
		case r.Times == 0:
			whole = r
		default:
			i := slices.IndexFunc(rows, func(x *row) bool { return x.String() == r.String() })
			if i < 0 {
				i, rows = len(rows), append(rows, &row{trial: r.trial})
			}
			rows[i].pairs = append(rows[i].pairs, pair{whole, r})
		}
	}
	return rows
}

type column = measure.Column[*row]

var nameColumn = measure.NewColumn("", func(r *row) string { return fmt.Sprintf("%s at %d ×", r.Row, r.Times) })

func metric(title string, digits int, of func(whole, got result) float64) column {
	return measure.Show(title, func(r *row) []float64 {
		return measure.Each(r.pairs, func(p pair) float64 { return of(p.whole, p.got) })
	}, 1, digits)
}

func tableMetric(title string, digits int, of func(whole, got *tableResult) float64) column {
	return metric(title, digits, func(whole, got result) float64 { return of(whole.Table, got.Table) })
}

// report returns the tables of all results.
func report(results []result) string {
	var b strings.Builder
	reportTables(&b, rowsOf(results, tableMode))
	write(&b, "Queries, with the same rows as without a goal. At 1 × it fits.", rowsOf(results, queryMode), []column{
		nameColumn,
		metric("state, MiB", 0, func(whole, _ result) float64 { return mib(whole.State) }),
		metric("spill file, MiB", 0, func(_, got result) float64 { return mib(got.Spilled) }),
		metric("core-seconds for a million events", 2, func(_, r result) float64 {
			return r.CPU / float64(r.Size) * 1e6
		}),
		metric("÷ without a goal (bar 1.5)", 2, func(whole, got result) float64 { return got.CPU / whole.CPU }),
	})
	reportResident(&b, "One process", results, fillMode, resumeMode)
	reportResident(&b, "The higher of two nodes", results, drainedMode)
	for _, r := range results {
		if r.Mode == flinkMode {
			fmt.Fprintf(&b, "%s at 4 × beside Flink with RocksDB (bar: a ratio of 0.33)\n\n%s\n", r.Row, r.Text)
		}
	}
	return b.String()
}

// digest returns the main figures of the sections queries, flink and tables.
func digest(results []result) string {
	var b strings.Builder
	measure.Table(&b, []column{
		measure.NewColumn("query", func(r *row) string { return r.Row }),
		metric("state, MiB", 0, func(whole, _ result) float64 { return mib(whole.State) }),
		metric("CPU seconds for a million events", 2, func(_, r result) float64 {
			return r.CPU / float64(r.Size) * 1e6
		}),
		measure.ShowRatio("÷ the same without a goal", func(r *row) (runs, rival []float64) {
			return measure.Each(r.pairs, func(p pair) float64 { return p.got.CPU }),
				measure.Each(r.pairs, func(p pair) float64 { return p.whole.CPU })
		}, 2),
		measure.NewColumn("÷ Flink with RocksDB", func(r *row) string {
			for _, f := range results {
				if f.Mode == flinkMode && f.Row == r.Row {
					return measure.ReadRows(f.Text)[1]["ratio"] // the generator is first
				}
			}
			return "–"
		}),
	}, slices.DeleteFunc(rowsOf(results, queryMode), func(r *row) bool { return r.Times == 1 }))

	rows := rowsOf(results, tableMode) // each with the cache is followed by a cold one and a blind one
	seconds := func(r *row, later int) []float64 {
		pairs := rows[slices.Index(rows, r)+later].pairs
		return measure.Each(pairs, func(p pair) float64 { return p.got.Table.Old.Seconds })
	}
	b.WriteString("\n")
	measure.Table(&b, []column{
		measure.NewColumn("keys, state ÷ memory", func(r *row) string { return fmt.Sprint(r.Row, ", ", r.Times) }),
		tableMetric("misses a record", 2, func(_, t *tableResult) float64 { return t.Old.Misses }),
		tableMetric("µs a record in memory", 2, func(whole, _ *tableResult) float64 { return whole.Old.CPU * 1e6 }),
		tableMetric("file in the page cache", 1, func(_, t *tableResult) float64 { return t.Old.CPU * 1e6 }),
		measure.Show("without the cache", func(r *row) []float64 { return seconds(r, 1) }, 1e6, 1),
		measure.Show("speedup by reading ahead", func(r *row) []float64 {
			return measure.Ratios(seconds(r, 2), seconds(r, 1))
		}, 1, 1),
		tableMetric("file ÷ live entries", 1, func(_, t *tableResult) float64 { return t.File }),
	}, slices.DeleteFunc(slices.Clone(rows[:len(rows)/3*3]), func(r *row) bool { return r.Cold }))
	return b.String()
}

func write[R any](b *strings.Builder, title string, rows []R, columns []measure.Column[R]) {
	if len(rows) > 0 {
		fmt.Fprintf(b, "%s\n\n", title)
		measure.Table(b, columns, rows)
		b.WriteString("\n")
	}
}

func mib(bytes int64) float64 { return float64(bytes) / (1 << 20) }

func reportTables(b *strings.Builder, rows []*row) {
	cached := slices.DeleteFunc(slices.Clone(rows), func(r *row) bool { return r.Cold })
	write(b, "A table with its file in the page cache", cached, []column{
		nameColumn,
		tableMetric("µs a record in memory", 2, func(whole, _ *tableResult) float64 { return whole.Old.CPU * 1e6 }),
		tableMetric("µs a record", 2, func(_, t *tableResult) float64 { return t.Old.CPU * 1e6 }),
		tableMetric("misses a record (bars for Zipf 0.22, 0.35)", 3,
			func(_, t *tableResult) float64 { return t.Old.Misses }),
		tableMetric("a miss ÷ a plain read (bar 4)", 1,
			func(whole, t *tableResult) float64 { return (t.Old.CPU - whole.Old.CPU) / t.Old.Misses / t.PlainRead }),
		tableMetric("µs a new key", 2, func(_, t *tableResult) float64 { return t.New.CPU * 1e6 }),
		tableMetric("reads a new key (bar 0.005)", 4, func(_, t *tableResult) float64 { return t.New.Reads }),
	})
	write(b, "Its space and its checkpoints", cached, []column{
		nameColumn,
		tableMetric("index, bytes an entry (bar 8)", 1, func(_, t *tableResult) float64 { return t.Index }),
		tableMetric("written ÷ evicted (bar 2.5)", 2, func(_, t *tableResult) float64 { return t.Written }),
		tableMetric("file ÷ live (bar 2.5)", 2, func(_, t *tableResult) float64 { return t.File }),
		tableMetric("checkpoints ÷ in memory (bar 1.1)", 2,
			func(whole, t *tableResult) float64 { return float64(t.Checkpoints) / float64(whole.Checkpoints) }),
		tableMetric("restore ÷ in memory (bar 3)", 2,
			func(whole, t *tableResult) float64 { return t.Restore / whole.Restore }),
	})

	var cold []*row // each pair has the trial without fetching ahead first
	for i, r := range rows {
		if r.Blind {
			both := &row{trial: r.trial}
			for n, p := range r.pairs {
				both.pairs = append(both.pairs, pair{p.got, rows[i-1].pairs[n].got})
			}
			cold = append(cold, both)
		}
	}
	write(b, "Without the page cache", cold, []column{
		nameColumn,
		tableMetric("bytes from the disk, a miss", 0,
			func(_, t *tableResult) float64 { return t.Old.FromDisk / t.Old.Misses }),
		tableMetric("µs of CPU a record", 1, func(_, t *tableResult) float64 { return t.Old.CPU * 1e6 }),
		tableMetric("µs a record", 1, func(_, t *tableResult) float64 { return t.Old.Seconds * 1e6 }),
		tableMetric("speed ÷ without fetching ahead (bar 2)", 2,
			func(blind, t *tableResult) float64 { return blind.Old.Seconds / t.Old.Seconds }),
		tableMetric("CPU ÷ without fetching ahead", 2,
			func(blind, t *tableResult) float64 { return t.Old.CPU / blind.Old.CPU }),
	})
}

// reportResident writes a row for each flow, from the results of some modes.
func reportResident(b *strings.Builder, title string, results []result, modes ...string) {
	var rows []result
	for _, r := range results {
		if r.Mode == modes[0] {
			r.Peaks = maps.Clone(r.Peaks)
			rows = append(rows, r)
		} else if slices.Contains(modes, r.Mode) {
			last := &rows[len(rows)-1]
			maps.Copy(last.Peaks, r.Peaks)
			last.Spilled, last.Failure = max(last.Spilled, r.Spilled), r.Failure
		}
	}

	size := func(title string, of func(result) int64) measure.Column[result] {
		return measure.Show(title, func(r result) []float64 { return []float64{mib(of(r))} }, 1, 0)
	}
	columns := []measure.Column[result]{
		measure.NewColumn("", func(r result) string { return fmt.Sprintf("%s, %d %%", r.Row, r.Size) }),
		size("spill file", func(r result) int64 { return r.Spilled }),
	}
	for _, phase := range []string{running, restoring, moving, ending} {
		if slices.ContainsFunc(rows, func(r result) bool { return r.Peaks[phase] > 0 }) {
			columns = append(columns, size(phase, func(r result) int64 { return r.Peaks[phase] }))
		}
	}
	write(b, fmt.Sprintf("%s: highest resident memory in MiB (bar %d)", title, goalMiB), rows, columns)
	for _, r := range rows {
		if r.Failure != "" {
			fmt.Fprintf(b, "%s has FAILED: %s\n\n", r.Row, r.Failure)
		}
	}
}
