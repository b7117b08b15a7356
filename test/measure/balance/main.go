package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/test/measure"
)

var sections = []string{"throughput", "latency", "processor"}

// A survey has the flags of the command.
type survey struct {
	trial
	runs              int
	sections, hotspot string
}

// newSurvey defines the flags.
func newSurvey() *survey {
	s := &survey{}
	flag.IntVar(&s.runs, "runs", 3, "trials of each kind, with different seeds")
	flag.StringVar(&s.sections, "section", "", "sections to measure, such as throughput,latency; default all")
	flag.StringVar(&s.hotspot, "hotspot", "", "hotspots to measure, such as gaussian,zipf; default all")
	flag.StringVar(&s.Data, "data", "examples/quakes/data/quakes.csv.gz", "file of the hotspot quakes")
	flag.DurationVar(&s.Service, "service", 250*time.Microsecond, "time that a node waits for each point")
	flag.DurationVar(&s.Goal, "latency", 200*time.Millisecond, "latency goal of all jobs; 0 for none")
	flag.DurationVar(&s.Warmup, "warmup", 8*time.Second, "time before the measurement")
	flag.DurationVar(&s.Length, "time", 32*time.Second, "time of the measurement")
	return s
}

func main() {
	s := newSurvey()
	p := measure.Program[trial, result]{Name: "balance", Text: tables, Digest: digest, Demo: s.demonstrate}
	p.Main(func(ctx context.Context) error {
		return p.Measure(false, func(keep func(result) error) error { return s.run(ctx, keep) })
	})
}

// choose returns the names that a flag lists.
func choose(flag, list string, all []string) ([]string, error) {
	return measure.Choose(flag, list, all, func(name string) (string, error) {
		if !slices.Contains(all, name) {
			return "", fmt.Errorf("%q is not among %q", name, all)
		}
		return name, nil
	})
}

// trials returns the trials that the flags ask for. The trials of a group may run at the same time.
func (s survey) trials() (groups [][]trial, err error) {
	chosen, err := choose("section", s.sections, sections)
	hotspots, hotspotErr := choose("hotspot", s.hotspot, hotspotNames)
	if err := errors.Join(err, hotspotErr); err != nil {
		return nil, err
	}

	for seed := range uint64(s.runs) {
		for _, hotspot := range hotspots {
			s.Seed, s.Hotspot = seed+1, hotspot
			groups = append(groups, s.groups(chosen)...)
		}
	}
	return groups, nil
}

func (s survey) run(ctx context.Context, keep func(result) error) error {
	groups, err := s.trials()
	if err != nil {
		return err
	}
	for i, g := range groups {
		fmt.Fprintf(os.Stderr, "%d of %d: %s, %s, seed %d\n", i+1, len(groups), g[0].Section, g[0].Hotspot, g[0].Seed)
		if err := tryTogether(ctx, g, keep); err != nil {
			return err
		}
	}
	return nil
}

// computeTime is about the CPU time of a post in the section "processor".
const computeTime = 20 * time.Microsecond

// groups returns the trials of one hotspot and seed. The trials of a group run at the same time. A trial that waits
// needs half a CPU, so more than two of them would measure the scheduler of a small machine.
func (s survey) groups(sections []string) (all [][]trial) {
	for _, section := range sections {
		var waiting []trial
		for _, balances := range []bool{false, true} {
			t := s.trial
			t.Section, t.Balances = section, balances
			switch section {
			case "processor":
				t.Service, t.Length = computeTime, t.Length/4
				all = append(all, []trial{t})
				continue
			case "latency":
				t.Rate = float64(len(nodeNames)) / t.Service.Seconds() / 2
			}
			waiting = append(waiting, t)
		}
		if waiting != nil {
			all = append(all, waiting)
		}
	}
	return all
}

func tryTogether(ctx context.Context, trials []trial, keep func(result) error) (err error) {
	var processes []*measure.Process[result]
	for _, t := range trials {
		p, startErr := measure.Start[trial, result](ctx, t)
		if err = startErr; err != nil {
			break
		}
		processes = append(processes, p)
	}

	for _, p := range processes {
		r, trialErr := p.Finish()
		if trialErr == nil {
			trialErr = keep(r)
		}
		err = errors.Join(err, trialErr)
	}
	return err
}
