package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/rig"
)

func main() {
	rig.Main(flow)
	var t trial
	flag.StringVar(&t.Dir, "dir", "out", "directory on the disk to measure, for the state")
	flag.IntVar(&t.Rounds, "rounds", 3, "rounds of each comparison; the section fresh has twice as many")
	flag.DurationVar(&t.Length, "for", 3*time.Second, "timed part of a turn; fresh has 1/4 of it, and list 2/3")
	flag.DurationVar(&t.Stall, "stall", 32*time.Second, "timed part of the section stall")
	flag.IntVar(&t.Clients, "clients", 1000, "clients that read, in the sections crowd and stall")
	flag.IntVar(&t.Stalled, "stalled", 10, "further clients that have stopped reading")
	flag.IntVar(&t.Rows, "rows", 2_000_000, "rows of the large table; the small one has a tenth")
	flag.IntVar(&t.Listers, "listers", 50, "clients that list the large table at the same time")
	only := flag.String("section", "", "sections, separated by commas: "+strings.Join(sections, ", ")+"; empty is all")
	isQuick := flag.Bool("quick", false, "one short round with a tenth of the clients and rows, to try the command")
	p := measure.Program[trial, result]{Name: "watch", Text: report}
	p.Main(func(ctx context.Context) error {
		chosen, err := measure.Choose("section", *only, sections, findSection)
		if err != nil {
			return err
		}
		if *isQuick {
			t.Rounds, t.Length, t.Stall, t.Clients, t.Rows = 1, time.Second, time.Second, t.Clients/10, t.Rows/10
		}
		if t.Rounds < 1 || t.Rows < smallShare*hotKeys || min(t.Length, t.Stall) < 10*period {
			return errors.New("want 1 or more -rounds, 1000 or more -rows, and 100ms or more of -for and -stall")
		}
		return p.Measure(false, func(keep func(result) error) error { return survey(ctx, t, chosen, keep) })
	})
}

func findSection(name string) (string, error) {
	if !slices.Contains(sections, name) {
		return "", fmt.Errorf("%q is none of %s", name, strings.Join(sections, ", "))
	}
	return name, nil
}

// survey runs some sections.
func survey(ctx context.Context, t trial, chosen []string, keep func(result) error) error {
	if err := os.MkdirAll(t.Dir, 0o777); err != nil {
		return err
	}
	for _, t.Section = range chosen {
		began := time.Now()
		r, err := t.Try(ctx)
		if err == nil {
			err = keep(r)
		}
		if err != nil {
			return fmt.Errorf("%v: %w", t, err)
		}
		fmt.Fprintf(os.Stderr, "%v took %v\n", t, time.Since(began).Round(time.Second))
	}
	return nil
}
