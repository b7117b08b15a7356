// Command views compares the first load of flyball-sql keep with REFRESH MATERIALIZED VIEW.
//
// It creates a database with the tables and the two views of schema.sql, on the server of $POSTGRES_URL. That must run
// on Linux, and the user must be a superuser. Each round refreshes both views, refreshes them concurrently, and runs
// keep until their tables have rows, which must equal the views. Further arguments are flags of keep:
//
//	make measure NAME=views FLAGS='-scale 10 -rounds 1 -- -memory 1GiB -disk 20GiB -state out/views/state'
//
// A refresh runs without parallel workers, so that one process has all its CPU time. The server's time for keep is
// the sum over its sessions, as last seen. Neither includes the server's background processes.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"

	"github.com/flyball-stream/flyball/test/measure"
)

func main() {
	scale := flag.Float64("scale", 1, "millions of orders")
	rounds := flag.Int("rounds", 3, "number of rounds")
	program := flag.String("program", "bin/flyball-sql", "the program to measure")
	p := measure.Program[trial, result]{Name: "views", Text: table}
	p.Main(func(ctx context.Context) error {
		return p.Measure(false, func(keep func(result) error) error {
			return survey(ctx, trial{Orders: int(*scale * 1e6), Program: *program, Flags: flag.Args()}, *rounds, keep)
		})
	})
}

func survey(ctx context.Context, t trial, rounds int, keep func(result) error) (err error) {
	db, drop, err := newDatabase(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, drop()) }()
	if _, err := db.run(ctx, fmt.Sprintf("\\set orders %d\n%s", t.Orders, schema)); err != nil {
		return err
	}
	t.Database = db
	for range rounds {
		r, err := t.Try(ctx)
		if err == nil {
			err = keep(r)
		}
		if err != nil {
			return fmt.Errorf("%v: %w", t, err)
		}
	}
	return nil
}

func table(all []result) string {
	type line struct {
		title string
		costs []cost
	}
	lines := []line{
		{title: "`REFRESH`"}, {title: "`REFRESH CONCURRENTLY`"}, {title: "first load of `keep`"},
		{title: "the server, for that load"},
	}
	for _, r := range all {
		for i, c := range []cost{r.Refresh, r.Concurrently, r.Keep, r.Server} {
			lines[i].costs = append(lines[i].costs, c)
		}
	}
	each := func(metric func(cost) float64) func(line) []float64 {
		return func(l line) []float64 { return measure.Each(l.costs, metric) }
	}
	cpu := each(func(c cost) float64 { return c.CPU })
	var b strings.Builder
	measure.Table(&b, []measure.Column[line]{
		measure.NewColumn("both views", func(l line) string { return l.title }),
		measure.Show("CPU s", cpu, 1, 1),
		measure.ShowRatio("÷ `REFRESH`", func(l line) (runs, rival []float64) { return cpu(l), cpu(lines[0]) }, 1),
		measure.Show("elapsed s", each(func(c cost) float64 { return c.Elapsed }), 1, 1),
		measure.Show("peak MiB", each(func(c cost) float64 { return c.Peak }), 1.0/(1<<20), 0),
	}, lines)
	return b.String()
}
