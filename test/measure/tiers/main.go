package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"

	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/demo"
	"github.com/flyball-stream/flyball/test/measure/rig"
)

func main() {
	rig.Main(balances)
	dir := flag.String("dir", "out", "directory on the disk to measure, for temporary files")
	size := flag.Int64("size", 1000, "MB of state in the runs; the calibration has a tenth")
	p := measure.Program[trial, result]{Name: "tiers", Text: report}
	p.Demo = func(ctx context.Context, s *demo.Show) error { return demonstrate(ctx, s, *dir) }
	p.Main(func(ctx context.Context) error {
		if *size < 20 {
			return errors.New("-size must be 20 or more")
		}
		return p.Measure(false, func(keep func(result) error) error { return survey(ctx, *dir, *size*1e6, keep) })
	})
}

// survey runs the calibration, and then the trials that use it.
func survey(ctx context.Context, dir string, bytes int64, keep func(result) error) error {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	t := trial{Dir: dir, Bytes: bytes}
	for _, t.Mode = range []string{calibrationMode, missesMode, checkpointMode} {
		fmt.Fprintln(os.Stderr, t)
		p, err := measure.Start(ctx, t)
		if err != nil {
			return err
		}
		r, err := p.Finish()
		if err == nil {
			err = keep(r)
		}
		if err != nil {
			return err
		}
		t.Calibration = r.Calibration
	}
	return nil
}
