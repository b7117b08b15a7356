package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"

	"github.com/flyball-stream/flyball/test/measure"
)

func main() {
	only := flag.String("query", "", "queries, separated by commas; empty is q5,q8,q9,q19,q20")
	pairs := flag.Int("pairs", 5, "pairs of trials for each query")
	scale := flag.Float64("scale", 1, "factor for the events of each trial")
	p := measure.Program[trial, result]{Name: "hand", Text: report}
	p.Main(func(ctx context.Context) error {
		if *pairs < 1 || *scale <= 0 {
			return errors.New("-pairs and -scale must be above 0")
		}
		chosen, err := measure.Choose("query", *only, subjects, findSubject)
		if err != nil {
			return err
		}
		return p.Measure(false, func(keep func(result) error) error {
			for pair := range *pairs {
				for _, s := range chosen {
					if err := s.compare(ctx, int64(*scale*float64(s.events)), pair%2 == 0, keep); err != nil {
						return err
					}
				}
			}
			return nil
		})
	})
}

// compare runs a pair of trials, and passes their results to keep.
func (s subject) compare(ctx context.Context, events int64, handFirst bool, keep func(result) error) error {
	var pair [2]result
	for i, byHand := range []bool{handFirst, !handFirst} {
		t := trial{Query: s.name, ByHand: byHand, Events: events}
		p, err := measure.Start(ctx, t, fmt.Sprint("GOMAXPROCS=", workers))
		if err != nil {
			return err
		}
		if pair[i], err = p.Finish(); err != nil {
			return err
		}
		pair[i].Peak = p.Peak()
		fmt.Fprintf(os.Stderr, "%-14v %6.2f s of CPU time\n", t, pair[i].CPU)
	}
	if a, b := pair[0], pair[1]; a.Rows != b.Rows && !s.revises {
		return fmt.Errorf("%v has %d rows, and %v has %d", a.trial, a.Rows, b.trial, b.Rows)
	}
	return errors.Join(keep(pair[0]), keep(pair[1]))
}

// A row has the results of a query, in the order of their pairs.
type row struct{ hand, flow []result }

// report returns the table of the results.
func report(results []result) string {
	var rows []row
	for _, s := range subjects {
		var r row
		for _, one := range results {
			if one.Query == s.name && one.ByHand {
				r.hand = append(r.hand, one)
			} else if one.Query == s.name {
				r.flow = append(r.flow, one)
			}
		}
		if len(r.hand) > 0 {
			rows = append(rows, r)
		}
	}

	costs := func(results []result) []float64 {
		return measure.Each(results, func(r result) float64 { return 1e6 * r.CPU / float64(r.Events) })
	}
	both := func(title string, of func(result) float64) measure.Column[row] {
		return measure.NewColumn(title, func(r row) string {
			hand, flow := measure.Each(r.hand, of), measure.Each(r.flow, of)
			return fmt.Sprintf("%.0f, %.0f", measure.Median(hand), measure.Median(flow))
		})
	}
	var b strings.Builder
	measure.Table(&b, []measure.Column[row]{
		measure.NewColumn("query", func(r row) string { return r.hand[0].Query }),
		measure.Show("by hand", func(r row) []float64 { return costs(r.hand) }, 1, 2),
		measure.Show("Flyball", func(r row) []float64 { return costs(r.flow) }, 1, 2),
		measure.ShowRatio("ratio", func(r row) (runs, rival []float64) { return costs(r.flow), costs(r.hand) }, 2),
		both("MiB", func(r result) float64 { return float64(r.Peak) / (1 << 20) }),
		measure.NewColumn("million events", func(r row) string { return fmt.Sprint(float64(r.hand[0].Events) / 1e6) }),
		both("checkpoints", func(r result) float64 { return float64(r.Checkpoints) }),
	}, rows)
	return b.String()
}
