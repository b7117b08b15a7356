package main

import (
	"context"
	"errors"
	"flag"
	"os"
	"time"

	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/rig"
)

func main() {
	rig.Main(counts)
	s := survey{interval: time.Second, out: os.Stderr}
	s.flags()
	log := flag.Int64("log", 256, "what section copying copies, MiB")
	block := flag.Int64("block", 64, "size of a block, KiB")
	state := flag.Int64("state", 32, "what each checkpoint writes, MiB")
	only := flag.String("section", "", "sections, separated by commas: copying, syncs, checkpoints; empty is all")
	p := measure.Program[trial, result]{Name: "replica", Text: tables, Digest: digest, Demo: demonstrate}
	p.Main(func(ctx context.Context) error {
		if min(s.runs, s.syncs, s.checkpoints) < 1 || min(*log, *block, *state) < 1 {
			return errors.New("-runs, -syncs, -checkpoints, -log, -block and -state must be above 0")
		}
		s.log, s.block, s.state = *log<<20, *block<<10, *state<<20
		chosen, err := measure.Choose("section", *only, sections, findSection)
		if err != nil {
			return err
		}
		return p.Measure(false, func(keep func(result) error) error {
			for _, of := range chosen {
				if err := s.measure(ctx, of, keep); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

func (s *survey) flags() {
	flag.IntVar(&s.runs, "runs", 7, "trials in each way")
	flag.IntVar(&s.syncs, "syncs", 500, "sync points of a trial in section syncs")
	flag.IntVar(&s.checkpoints, "checkpoints", 10, "checkpoints of a flow that count, one a second")
}
