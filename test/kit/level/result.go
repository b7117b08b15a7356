package main

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

// A result is what has happened in a level. The level has passed if there are no problems.
type result struct {
	Level      string
	Seconds    float64
	CPUSeconds float64 // of the commands and their children, without servers
	Tests      []test  // with subtests
	Packages   []packageRun
	Problems   []string
}

// A packageRun is a run of a package's test binary. Its time excludes compiling and linking.
type packageRun struct {
	Level      string
	Package    string
	Seconds    float64
	CPUSeconds float64 // with children, without servers
}

// add adds another result to r.
func (r *result) add(other result) {
	r.Seconds += other.Seconds
	r.CPUSeconds += other.CPUSeconds
	r.Tests = append(r.Tests, other.Tests...)
	r.Packages = append(r.Packages, other.Packages...)
	r.Problems = append(r.Problems, other.Problems...)
}

func (r *result) problem(format string, args ...any) {
	r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
}

// A test is a run of a test or a subtest.
type test struct {
	Package string // its directory in the repository
	Name    string
	Outcome string
	Seconds float64
}

// Outcomes are the actions of go test -json that end a test or a package.
const pass, fail, skip = "pass", "fail", "skip"

func (t test) String() string { return t.Package + "." + t.Name }

// top returns the name of the test function.
func (t test) top() string {
	name, _, _ := strings.Cut(t.Name, "/")
	return name
}

func count(tests []test) string {
	n := map[string]int{}
	for _, t := range tests {
		n[t.Outcome]++
	}
	return fmt.Sprintf("%d passed, %d failed, %d skipped", n[pass], n[fail], n[skip])
}

// A watcher collects the result of one command, and prints what needs attention.
type watcher struct {
	result
	out *log.Logger
	// logs has the output of unfinished tests, by package and test. The package's own output has the name "".
	logs       map[string]map[string][]byte
	cpuSeconds map[string]float64 // by package
	// causes has the first error line of each unfinished test, by [test.String]. The summary repeats it, because a CI
	// service may keep only the end of a long log.
	causes map[string]string
}

// framing matches the lines that say which test prints the next ones.
var framing = regexp.MustCompile(`^=== (RUN|PAUSE|CONT|NAME) `)

// watch reads events of go test -json up to an error, which it returns. It passes on all other lines.
func watch(level string, lines *bufio.Reader, out *log.Logger) (_ result, err error) {
	w := watcher{result{Level: level}, out, map[string]map[string][]byte{}, map[string]float64{}, map[string]string{}}
	for err == nil {
		var line []byte
		var e struct {
			Action, Package, Test, Output, OutputType string
			Elapsed                                   float64
		}
		if line, err = lines.ReadBytes('\n'); json.Unmarshal(line, &e) != nil || e.Action == "" {
			e.Action, e.Output = "build-output", string(line)
		}
		pkg := strings.TrimPrefix(e.Package, "github.com/flyball-stream/flyball/")
		if pkg != "" && w.logs[pkg] == nil {
			w.logs[pkg] = map[string][]byte{}
		}
		if name := pkg + "." + e.Test; e.OutputType == "error" && w.causes[name] == "" {
			w.causes[name] = strings.TrimSpace(e.Output)
		}
		cpuSeconds, isTiming := cpuSecondsIn(e.Output)
		switch logs := w.logs[pkg]; {
		case isTiming:
			w.cpuSeconds[pkg] = cpuSeconds
		case e.Action == "build-output" && e.Output != "":
			out.Print(e.Output)
		case e.Action == "run":
			logs[e.Test] = nil
		case e.Action == "output" && !framing.MatchString(e.Output):
			if _, runs := logs[e.Test]; !runs { // output of a test's goroutines may follow its end
				e.Test = ""
			}
			logs[e.Test] = append(logs[e.Test], e.Output...)
		case e.Action != pass && e.Action != fail && e.Action != skip:
		case e.Test != "":
			w.endTest(test{pkg, e.Test, e.Action, e.Elapsed})
		default:
			w.endPackage(pkg, e.Action, e.Elapsed)
		}
	}
	for _, pkg := range slices.Sorted(maps.Keys(w.logs)) {
		w.endPackage(pkg, fail, 0)
	}
	return w.result, err
}

func (w *watcher) endTest(t test) {
	logs := w.logs[t.Package]
	text, cause := logs[t.Name], w.causes[t.String()]
	delete(logs, t.Name)
	delete(w.causes, t.String())
	w.Tests = append(w.Tests, t)

	switch at := bytes.Index(text, []byte("panic: test timed out")); {
	case t.Outcome == fail:
		if cause != "" {
			cause = fmt.Sprintf(": %.300s", cause)
		}
		w.problem("%s failed%s", t, cause)
		w.out.Printf("=== %s\n%s", t, text)
	case t.Outcome == skip && !maySkip(w.Level, t, string(text)):
		w.problem("%s was skipped; let it run, or give the reason in test/kit/level/skips.go", t)
		w.out.Printf("=== %s\n%s", t, text)
	case at >= 0: // the stacks count as output of the test that has ended last, and its end is reported after them
		logs[""] = append(logs[""], text[at:]...)
	}
}

// endPackage prints the line of a package. Tests without an end were cut off by a panic, a timeout or an exit.
func (w *watcher) endPackage(pkg, outcome string, seconds float64) {
	own := w.logs[pkg][""]
	delete(w.logs[pkg], "")
	for _, name := range slices.Sorted(maps.Keys(w.logs[pkg])) {
		w.endTest(test{pkg, name, fail, 0})
	}
	delete(w.logs, pkg)
	w.Packages = append(w.Packages, packageRun{w.Level, pkg, seconds, w.cpuSeconds[pkg]})

	tests := slices.DeleteFunc(slices.Clone(w.Tests), func(t test) bool { return t.Package != pkg })
	failed := slices.ContainsFunc(tests, func(t test) bool { return t.Outcome == fail })
	if outcome == fail && !failed {
		w.problem("%s failed outside its tests", pkg)
	}
	if outcome == fail || failed {
		w.out.Printf("%sFAIL  %-40s %6.1fs  %s", own, pkg, seconds, count(tests))
	} else if outcome == pass {
		w.out.Printf("ok    %-40s %6.1fs %6.1fs CPU  %s", pkg, seconds, w.cpuSeconds[pkg], count(tests))
	}
}

// slowest returns the n test functions that took longest. The time of a function does not include its parallel
// subtests, so it counts as at least that of each subtest.
func (r *result) slowest(n int) (all []test) {
	seen := map[string]bool{}
	slower := func(a, b test) int { return cmp.Compare(b.Seconds, a.Seconds) }
	for _, t := range slices.SortedStableFunc(slices.Values(r.Tests), slower) {
		t.Name = t.top()
		if len(all) < n && !seen[t.String()] {
			all, seen[t.String()] = append(all, t), true
		}
	}
	return all
}

// rounded returns a duration of whole seconds.
func rounded(seconds float64) time.Duration { return time.Duration(seconds+0.5) * time.Second }

// print prints the time, the slowest tests, the problems and the numbers of tests.
func (r *result) print(out *log.Logger) {
	out.Printf("\n%s took %v", r.Level, rounded(r.Seconds))
	for _, t := range r.slowest(10) {
		out.Printf("%8.1fs  %s", t.Seconds, t)
	}
	for _, p := range r.Problems {
		out.Printf("FAIL  %s: %s", r.Level, p)
	}
	if len(r.Tests) > 0 {
		out.Printf("%s: %s", r.Level, count(r.Tests))
	}
}

// appendTo adds the result to a file, as a line of JSON.
func (r *result) appendTo(file string) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o666)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(f).Encode(r), f.Close())
}

func readResults(file string) (all []result, err error) {
	text, err := os.ReadFile(file)
	for line := range bytes.Lines(text) {
		all = append(all, result{})
		if err := json.Unmarshal(line, &all[len(all)-1]); err != nil {
			return nil, fmt.Errorf("read %s: %w", file, err)
		}
	}
	return all, err
}
