package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// An event is a line of go test -json; see go doc test2json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// Actions that end a test or a package.
const (
	pass = "pass"
	fail = "fail"
	skip = "skip"
)

// A watcher is the output of one command. It collects the result, and prints what needs attention.
type watcher struct {
	result
	out     io.Writer
	partial []byte // the start of a line
	// logs has the output of unfinished tests, by package and test. The package's own output has the name "".
	logs map[string]map[string]*strings.Builder
}

func newWatcher(level string, out io.Writer) *watcher {
	return &watcher{result: result{Level: level}, out: out, logs: map[string]map[string]*strings.Builder{}}
}

// Write takes events. It passes on all other lines.
func (w *watcher) Write(b []byte) (int, error) {
	w.partial = append(w.partial, b...)
	whole := bytes.LastIndexByte(w.partial, '\n') + 1
	for line := range bytes.Lines(w.partial[:whole]) {
		var e event
		if json.Unmarshal(line, &e) != nil || e.Action == "" {
			fmt.Fprintf(w.out, "%s", line)
		} else {
			w.handle(e)
		}
	}
	w.partial = w.partial[whole:]
	return len(b), nil
}

// end returns the result. Packages that have not ended have failed.
func (w *watcher) end() *result {
	if len(w.partial) > 0 {
		fmt.Fprintf(w.out, "%s\n", w.partial)
	}
	for _, pkg := range slices.Sorted(maps.Keys(w.logs)) {
		w.endPackage(event{Action: fail, Package: pkg})
	}
	return &w.result
}

func (w *watcher) handle(e event) {
	e.Package = strings.TrimPrefix(e.Package, "github.com/flyball-stream/flyball/")
	switch e.Action {
	case "build-output":
		fmt.Fprint(w.out, e.Output)
	case "start", "run":
		w.log(e)
	case "output":
		// Output of a test's goroutines may follow the end of the test.
		if w.logs[e.Package][e.Test] == nil {
			e.Test = ""
		}
		if !framing.MatchString(e.Output) {
			w.log(e).WriteString(e.Output)
		}
	case pass, fail, skip:
		if e.Test == "" {
			w.endPackage(e)
		} else {
			w.endTest(e)
		}
	}
}

// framing matches the lines that say which test prints the next ones.
var framing = regexp.MustCompile(`^=== (RUN|PAUSE|CONT|NAME) `)

// log returns the output of the event's test so far.
func (w *watcher) log(e event) *strings.Builder {
	if w.logs[e.Package] == nil {
		w.logs[e.Package] = map[string]*strings.Builder{}
	}
	if w.logs[e.Package][e.Test] == nil {
		w.logs[e.Package][e.Test] = new(strings.Builder)
	}
	return w.logs[e.Package][e.Test]
}

func (w *watcher) endTest(e event) {
	t := test{Package: e.Package, Name: e.Test, Outcome: e.Action, Seconds: e.Elapsed}
	log := w.log(e).String()
	delete(w.logs[e.Package], e.Test)
	w.Tests = append(w.Tests, t)

	switch {
	case t.Outcome == fail:
		w.problem("%s failed", t)
		fmt.Fprintf(w.out, "=== %s\n%s", t, log)
	case t.Outcome == skip && !maySkip(w.Level, t, log):
		w.problem("%s was skipped; let it run, or give the reason in test/kit/level/skips.go", t)
		fmt.Fprintf(w.out, "=== %s\n%s", t, log)
	case strings.Contains(log, timedOut):
		// The stacks count as output of the test that has ended last, and its end is reported after them.
		w.log(event{Package: e.Package}).WriteString(log[strings.Index(log, timedOut):])
	}
}

const timedOut = "panic: test timed out"

// endPackage prints the line of a package. Tests without an end were cut off by a panic, a timeout or an exit.
func (w *watcher) endPackage(e event) {
	own := w.log(event{Package: e.Package}).String()
	delete(w.logs[e.Package], "")
	for _, name := range slices.Sorted(maps.Keys(w.logs[e.Package])) {
		w.endTest(event{Action: fail, Package: e.Package, Test: name})
	}
	delete(w.logs, e.Package)

	n := count(slices.DeleteFunc(slices.Clone(w.Tests), func(t test) bool { return t.Package != e.Package }))
	switch {
	case e.Action == fail || n.failed > 0:
		if n.failed == 0 {
			w.problem("%s failed outside its tests", e.Package)
		}
		fmt.Fprintf(w.out, "%sFAIL  %-40s %6.1fs  %s\n", own, e.Package, e.Elapsed, n)
	case e.Action == pass:
		fmt.Fprintf(w.out, "ok    %-40s %6.1fs  %s\n", e.Package, e.Elapsed, n)
	}
}
