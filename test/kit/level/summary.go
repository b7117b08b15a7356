package main

import (
	"fmt"
	"io"
	"os"
	"path"
	"slices"
)

// architecture is the page that names the tests of invariants.
const architecture = "test/INVARIANTS.md"

// summarize prints and judges the results in a file. Its last line has the numbers of all tests.
func summarize(out io.Writer, file string) (passed bool, err error) {
	levels, err := readResults(file)
	if err != nil {
		return false, err
	}
	page, err := os.ReadFile(architecture)
	if err != nil {
		return false, fmt.Errorf("read the invariants: %w; run level in the root of the repository", err)
	}
	named := namedTests(string(page))
	if len(named) == 0 {
		return false, fmt.Errorf("read the invariants: %s names no test", architecture)
	}

	all := result{Level: "all"}
	for _, r := range levels {
		fmt.Fprintf(out, "%-12s %8v  %s\n", r.Level, duration(r.Seconds), count(r.Tests))
		all.Seconds, all.Tests = all.Seconds+r.Seconds, append(all.Tests, r.Tests...)
	}
	fmt.Fprintf(out, "%-12s %8v\n", all.Level, duration(all.Seconds))

	done := proven(levels)
	for _, name := range named {
		if !done[name] {
			all.problem("%s names %s, which has passed in no level", architecture, name)
		}
	}
	levels = append(levels, all)
	for _, r := range levels {
		r.printProblems(out)
	}
	fmt.Fprintln(out, count(all.Tests))
	return !slices.ContainsFunc(levels, func(r result) bool { return len(r.Problems) > 0 }), nil
}

// proven returns the test functions that have passed, and their packages. A test whose subtests were all skipped has
// shown nothing.
func proven(levels []result) map[string]bool {
	done := map[string]bool{}
	for _, r := range levels {
		parents := map[string]bool{}
		for _, t := range r.Tests {
			for name := path.Dir(t.Name); name != "." && name != "/"; name = path.Dir(name) {
				parents[t.Package+"."+name] = true
			}
		}
		for _, t := range r.Tests {
			if t.Outcome == pass && !parents[t.String()] {
				done[t.Package], done[t.Package+"."+t.top()] = true, true
			}
		}
	}
	return done
}
