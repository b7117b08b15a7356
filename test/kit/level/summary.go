package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

// pages are those that name the tests of invariants. One of them may be missing.
var pages = []string{"test/INVARIANTS.md", "ARCHITECTURE.md"}

// summarize prints and judges the results in a file. Its last line has the numbers of all tests.
func summarize(out *log.Logger, file string) (passed bool, err error) {
	levels, err := readResults(file)
	if err != nil {
		return false, err
	}
	named, err := readNamedTests()
	if err != nil {
		return false, err
	}
	all := result{Level: "all"}
	proven := map[string]bool{}
	var problems []string
	for _, r := range levels {
		all.add(r)
		r.addProven(proven)
		for _, p := range r.Problems {
			problems = append(problems, r.Level+": "+p)
		}
	}
	for _, page := range pages {
		for _, name := range named[page] {
			if !proven[name] && deepTests[name] == "" {
				problems = append(problems, fmt.Sprintf("all: %s names %s, which has passed in no level", page, name))
			}
		}
	}

	problems = append(problems, all.overBudget()...)

	out.Printf("%-12s %8s %8s  %s", "level", "time", "CPU", "slowest packages, without compiling")
	for _, p := range all.slowestPackages(15) {
		out.Printf("%-12s %8v %8v  %s", p.Level, rounded(p.Seconds), rounded(p.CPUSeconds), p.Package)
	}
	out.Printf("\n%-12s %8s %8s %6s", "level", "time", "CPU", "tests")
	for _, r := range append(levels, all) {
		out.Printf("%-12s %8v %8v %6d", r.Level, rounded(r.Seconds), rounded(r.CPUSeconds), len(r.Tests))
	}
	for _, p := range problems {
		out.Print("FAIL  ", p)
	}
	out.Print(count(all.Tests))
	return len(problems) == 0, nil
}

// slowestPackages returns the n runs of packages that took longest.
func (r *result) slowestPackages(n int) []packageRun {
	slower := func(a, b packageRun) int { return cmp.Compare(b.Seconds, a.Seconds) }
	runs := slices.SortedStableFunc(slices.Values(r.Packages), slower)
	return runs[:min(n, len(runs))]
}

// readNamedTests returns the tests that each of the pages names.
func readNamedTests() (map[string][]string, error) {
	named := map[string][]string{}
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if names := namedTests(string(text)); len(names) > 0 {
			named[page] = names
		}
	}
	if len(named) == 0 {
		return nil, fmt.Errorf("none of %s names a test; run level in the root of the repository", pages)
	}
	return named, nil
}

// addProven adds the test functions that have passed, and their packages. A test whose subtests were all skipped has
// shown nothing.
func (r *result) addProven(to map[string]bool) {
	parents := map[string]bool{}
	for _, t := range r.Tests {
		for name := path.Dir(t.Name); name != "." && name != "/"; name = path.Dir(name) {
			parents[t.Package+"."+name] = true
		}
	}
	for _, t := range r.Tests {
		if t.Outcome == pass && !parents[t.String()] {
			to[t.Package], to[t.Package+"."+t.top()] = true, true
		}
	}
}

var (
	codeSpan  = regexp.MustCompile("`[^`]+`")
	testName  = regexp.MustCompile(`[\w/-]+\.(Test|Fuzz)[A-Z_]\w*`)
	directory = regexp.MustCompile("`([a-z0-9/-]+)`")
)

// namedTests returns the tests that a page of Markdown names, sorted. A name is the directory of a package, a dot and
// a test or fuzz target. In a table whose last column is "tests", a directory alone stands for its package.
func namedTests(page string) (names []string) {
	inTable := false
	for line := range strings.Lines(page) {
		names = append(names, testName.FindAllString(strings.Join(codeSpan.FindAllString(line, -1), ""), -1)...)
		row, isRow := strings.CutSuffix(strings.TrimSpace(line), "|")
		last := strings.TrimSpace(row[strings.LastIndex(row, "|")+1:])
		if inTable = isRow && (inTable || last == "tests"); inTable {
			for _, m := range directory.FindAllStringSubmatch(last, -1) {
				names = append(names, m[1])
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
