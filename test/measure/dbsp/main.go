package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/script"
)

func main() { script.Main("dbsp", compare) }

// A survey has the engines and their input.
type survey struct {
	script.Bench
	rival       string // path of the program in Rust
	long, short input
	rounds      int
}

func compare(ctx context.Context) error {
	var s survey
	s.DefineFlags()
	sectionNames := flag.String("section", "", "large, changes, parsing or small, separated by commas; empty for all")
	names := flag.String("query", "", "q4, q9, q18, q19, q20, load or changes, separated by commas; empty for all")
	flag.IntVar(&s.long.events, "n", 2_000_000, "events of a trial; the views get half as many orders")
	flag.IntVar(&s.short.events, "short", 100_000, "the same for small steps, and for the comparison of rows")
	flag.IntVar(&s.rounds, "rounds", 3, "trials of each engine for each row of a table")
	flag.StringVar(&s.rival, "rival", "", "`path` of the program in Rust; empty builds it")
	flag.Parse()
	if min(s.long.events, s.short.events) < 10_000 || s.rounds < 1 {
		return errors.New("-n and -short must be 10000 or more, and -rounds 1 or more")
	}
	all, err := readWorkloads("test/measure")
	if err != nil {
		return err
	}
	chosen, errOfQuery := measure.Choose("query", *names, all, find(all))
	tables, errOfSection := measure.Choose("section", *sectionNames, sections, find(sections))
	if err := cmp.Or(errOfQuery, errOfSection); err != nil {
		return err
	}
	remove, err := s.Prepare(ctx)
	defer remove()
	if err == nil && s.rival == "" {
		s.rival, err = buildRival(ctx)
	}
	if err != nil {
		return err
	}
	return s.run(ctx, tables, chosen)
}

// find returns a function that finds one of all by its name.
func find[T fmt.Stringer](all []T) func(string) (T, error) {
	return func(name string) (none T, _ error) {
		if i := slices.IndexFunc(all, func(t T) bool { return t.String() == name }); i >= 0 {
			return all[i], nil
		}
		return none, fmt.Errorf("%q is not among %v", name, all)
	}
}

// run compares the rows of all workloads, and then prints a table for each section that has some of them.
func (s *survey) run(ctx context.Context, tables []section, workloads []workload) error {
	s.long.dir, s.short.dir = filepath.Join(s.Dir, "long"), filepath.Join(s.Dir, "short")
	if err := cmp.Or(s.long.write(), s.short.write()); err != nil {
		return err
	}
	for _, w := range workloads {
		if err := s.checkRows(ctx, w); err != nil {
			return fmt.Errorf("compare the rows of %v: %w", w, err)
		}
	}
	for _, table := range tables {
		var results []result
		for _, w := range workloads {
			if !slices.Contains(table.workloads, w.name) {
				continue
			}
			r, err := table.measure(s, ctx, w)
			if err != nil {
				return fmt.Errorf("%v, %v: %w", table, w, err)
			}
			fmt.Fprintf(os.Stderr, "%v, %v: Flyball %.2f s, DBSP %.2f s\n", table, w, r.ours.CPU(), r.theirs.CPU())
			results = append(results, r)
		}
		if results != nil {
			table.report(os.Stdout, results)
		}
	}
	return nil
}
