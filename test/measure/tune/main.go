package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/flyball-stream/flyball/test/kit/simulate"
	"github.com/flyball-stream/flyball/test/measure"
)

// The methods of choosing settings.
const (
	tuner, static, pid    = "tuner", "static", "pid"
	sizing, bayes, random = "sizing", "bayes", "random"
)

// Sections of the results.
const (
	simulated = "simulated" // random jobs
	live      = "live"      // workloads on the engine
	predicted = "predicted" // these workloads in the simulator
	noise     = "noise"     // a knob without effect, on the engine
)

// A trial is one run of a method.
type trial struct {
	Section, Workload, Input, Method string
	Seed                             uint64
}

func (t trial) String() string {
	return fmt.Sprintf("%s %s %s, %s, seed %d", t.Section, t.Workload, t.Input, t.Method, t.Seed)
}

// Try implements [measure.Trial]. Trials share oracles and grids, so they run in the process of the survey.
func (t trial) Try(context.Context) (result, error) {
	return result{}, fmt.Errorf("%v: trials do not run alone; use -section", t)
}

type result struct {
	trial
	simulate.Result
	Trials int
	Series []float64 `json:",omitempty"` // of a live run: cost divided by the best, for each slice
}

func main() {
	section := flag.String("section", "", "simulated, live or noise; default the first two")
	seeds := flag.Uint64("seeds", 1000, "random jobs in the simulator")
	runs := flag.Uint64("runs", 3, "live runs of each method for each workload and input")
	length := flag.Duration("for", 20*time.Minute, "length of the section noise")
	onlyTuner := flag.Bool("tuner", false, "simulate no other method")

	p := measure.Program[trial, result]{Name: "tune", Text: tables, Digest: digest, Draw: draw, Demo: demonstrate}
	p.Main(func(ctx context.Context) error {
		if *section == noise {
			return measureNoise(ctx, *length, os.Stderr)
		}
		if *section != "" && *section != simulated && *section != live {
			return fmt.Errorf("-section %s: want simulated, live or noise", *section)
		}
		return p.Measure(true, func(keep func(result) error) (err error) {
			keep = oneAtATime(keep)
			if *section != live {
				err = simulateSeeds(ctx, *seeds, *onlyTuner, keep)
			}
			if err == nil && *section != simulated {
				err = runLive(ctx, workloads, liveInputs, *runs, keep)
			}
			return err
		})
	})
}

func oneAtATime(keep func(result) error) func(result) error {
	var mu sync.Mutex
	return func(r result) error {
		mu.Lock()
		defer mu.Unlock()
		return keep(r)
	}
}

// each calls f for the numbers below n, at most width at a time, until a call fails or ctx ends.
func each(ctx context.Context, n, width int, f func(ctx context.Context, i int) error) error {
	g, inner := errgroup.WithContext(ctx)
	g.SetLimit(width)
	for i := 0; i < n && inner.Err() == nil; i++ {
		g.Go(func() error { return f(inner, i) })
	}
	return cmp.Or(g.Wait(), ctx.Err())
}
