package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/test/measure"
)

func main() {
	s := survey{log: os.Stderr}
	list := flag.String("section", "", "sections, separated by commas: "+strings.Join(sectionNames(), ", "))
	flag.StringVar(&s.only, "only", "", "rows, separated by commas, such as zipf,q19,ttl; empty is all of them")
	flag.BoolVar(&s.quick, "quick", false, "run one round with about a fifth of the state, for a first impression")
	flag.IntVar(&s.rounds, "runs", 3, "rounds of the sections tables and queries")
	flag.StringVar(&s.dir, "dir", "out", "directory on the disk to measure, for temporary files")
	flag.StringVar(&s.profiles, "profile", "", "`directory` for profiles: heap in the section resident, else CPU")
	p := measure.Program[trial, result]{Name: "spill", Text: report, Digest: digest}
	p.Main(func(ctx context.Context) error {
		chosen, err := measure.Choose("section", *list, sections, findSection)
		if err != nil {
			return err
		}
		if s.quick {
			s.rounds = 1
		}
		if s.rounds < 1 {
			return errors.New("-runs must be 1 or more")
		}
		return p.Measure(false, func(keep func(result) error) error { return s.run(ctx, chosen, keep) })
	})
}

func sectionNames() (names []string) {
	for _, s := range sections {
		names = append(names, s.name)
	}
	return names
}

func findSection(name string) (section, error) {
	i := slices.Index(sectionNames(), name)
	if i < 0 {
		return section{}, fmt.Errorf("there is no section %q; they are %s", name, strings.Join(sectionNames(), ", "))
	}
	return sections[i], nil
}
