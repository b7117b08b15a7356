package main

import (
	"context"
	"errors"
	"flag"
	"os"
	"runtime"
	"time"

	"github.com/flyball-stream/flyball/examples/nexmark/query"
	"github.com/flyball-stream/flyball/test/measure"
)

func main() {
	s := survey{cores: runtime.NumCPU(), out: os.Stderr}
	s.flags()
	only := flag.String("query", "", "queries, separated by commas; empty is all of them")
	wide := flag.Int("wide", 0, "only compare the CPU time at this parallelism with that at 2")
	p := measure.Program[trial, result]{Name: "nexmark", Text: tables, Draw: draw}
	p.Main(func(ctx context.Context) error {
		if s.events < 1 || s.runs < 1 {
			return errors.New("-n and -runs must be 1 or more")
		}
		chosen, err := measure.Choose("query", *only, query.All(), query.Find)
		if err != nil {
			return err
		}
		if *wide > 0 {
			return s.compareWide(ctx, chosen, *wide)
		}
		return p.Measure(s.only, func(keep func(result) error) error {
			for _, q := range chosen {
				if err := s.measure(ctx, q.Name, keep); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

func (s *survey) flags() {
	flag.Int64Var(&s.events, "n", 5_000_000, "events of each trial")
	flag.IntVar(&s.runs, "runs", 3, "trials of each kind")
	flag.IntVar(&s.steady, "paced", 1, "trials for latency, at 70% of the speed")
	flag.Int64Var(&s.long, "long", 0, "events of a trial for memory; 0 for none")
	flag.BoolVar(&s.only, "only-long", false, "add the trials for memory to what -out holds")
	flag.DurationVar(&s.interval, "interval", time.Second, "between checkpoints")
}
