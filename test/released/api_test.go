//go:build system

package released

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestAPI compares the exported names that programs use, and the schemas that they speak, with those
// of earlier releases. A line that is no longer printed breaks a program; a new line breaks none.
func TestAPI(t *testing.T) {
	parallel(t)
	for _, file := range glob(t, "testdata/api/*.go.txt") {
		release := strings.TrimSuffix(filepath.Base(file), ".go.txt")
		if long.All() || !slices.Contains(superseded, release) {
			keeps(t, file, names(t, release))
		}
	}
	now := schemas(t)
	for _, file := range glob(t, "testdata/api/*.proto.txt") {
		keeps(t, file, now)
	}
}

// firstRelease has its scope and its tables in files without its name.
const firstRelease = "93adae4"

// superseded are the releases whose names a later list repeats. Only the deep tier checks their own lists.
var superseded = []string{firstRelease, "bd19e093", "d85cc961", "ed8d0347", "e36464fb"}

// names lists the exported names that are in the scope of a release.
func names(t *testing.T, release string) string {
	t.Helper()
	name := release + ".scope"
	if release == firstRelease {
		name = "scope"
	}
	scope, err := filepath.Abs(filepath.Join("testdata", "api", name))
	if err != nil {
		t.Fatal(err)
	}
	list, err := inModule(filepath.Join(binaries, "list"), scope)
	if err != nil {
		t.Fatal(err)
	}
	return list
}

// schemas lists the services, messages and enumerations that are spoken or stored.
func schemas(t *testing.T) string {
	t.Helper()
	return inPlace("wire", nil).run(t)
}

// keeps reports the lines of a stored list that a new one lacks.
func keeps(t *testing.T, file, now string) {
	t.Helper()
	old, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	present := strings.Split(now, "\n")
	slices.Sort(present)
	isPresent := func(line string) bool {
		_, ok := slices.BinarySearch(present, line)
		return ok
	}
	for line := range strings.Lines(string(old)) {
		line = strings.TrimSuffix(line, "\n")
		if !slices.ContainsFunc(loosened(line), isPresent) {
			t.Errorf("%s: no longer there: %s", file, line)
		}
	}
}

var comparableParameter = regexp.MustCompile(`\$\d+ comparable\b`)

// loosened returns a line and those that differ from it only by type parameters that are any instead of comparable.
// These accept all type arguments that the line does.
func loosened(line string) []string {
	lines := []string{line}
	for _, parameter := range comparableParameter.FindAllString(line, -1) {
		for _, l := range lines {
			lines = append(lines, strings.Replace(l, parameter, strings.Replace(parameter, "comparable", "any", 1), 1))
		}
	}
	return lines
}

func TestLoosened(t *testing.T) {
	got := loosened("func F[$0 comparable, $1 any, $2 comparable]()")
	want := []string{
		"func F[$0 comparable, $1 any, $2 comparable]()", "func F[$0 any, $1 any, $2 comparable]()",
		"func F[$0 comparable, $1 any, $2 any]()", "func F[$0 any, $1 any, $2 any]()",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestStages runs tests that a program of an earlier release has for its stages.
func TestStages(t *testing.T) {
	parallel(t)
	if _, err := inModule("go", "test", "-ldflags=-w", "./stages"); err != nil {
		t.Error(err)
	}
}

// TestSimulate takes a plan that an earlier release printed.
func TestSimulate(t *testing.T) {
	parallel(t)
	plan, err := filepath.Abs("testdata/flags/plan.json")
	if err != nil {
		t.Fatal(err)
	}
	suite("simulate", plan).run(t)
}
