package main

import (
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

func TestSummary(t *testing.T) {
	const page = "| invariant | tests |\n|---|---|\n| `why` answers | `a.TestA`, `b/c` |\n" +
		"| a part of the deep tier runs it | `test/released.TestUpgrade` |\n"
	a, c := test{"a", "TestA", pass, 1}, test{"b/c", "TestC", pass, 1}
	skipped, part := test{"a", "TestA/x/y", skip, 0}, test{"a", "TestA/z", pass, 0}
	tests := []struct {
		name   string
		levels []result
		want   string // the problem, if any
		last   string
	}{
		{"in two levels", []result{{Tests: []test{a}}, {Tests: []test{c}}}, "", "2 passed, 0 failed, 0 skipped"},
		{"missing test", []result{{Tests: []test{c}}}, "names a.TestA,", "1 passed, 0 failed, 0 skipped"},
		{"missing package", []result{{Tests: []test{a}}}, "names b/c,", "1 passed, 0 failed, 0 skipped"},
		{"skipped", []result{{Tests: []test{{"a", "TestA", skip, 0}, c}}}, "names a.TestA,",
			"1 passed, 0 failed, 1 skipped"},
		{"all subtests skipped", []result{{Tests: []test{skipped, a, c}}}, "names a.TestA,",
			"2 passed, 0 failed, 1 skipped"},
		{"one subtest skipped", []result{{Tests: []test{skipped, part, a, c}}}, "", "3 passed, 0 failed, 1 skipped"},
		{"failed level", []result{{Level: "lint", Problems: []string{"no"}}, {Tests: []test{a, c}}}, "FAIL  lint: no",
			"2 passed, 0 failed, 0 skipped"},
	}
	for i, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			err := errors.Join(os.Mkdir("test", 0o777), os.WriteFile(pages[i%len(pages)], []byte(page), 0o666))
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range tt.levels {
				if err := r.appendTo("results"); err != nil {
					t.Fatal(err)
				}
			}
			var out strings.Builder
			passed, err := run(t.Context(), []string{"-summary", "results"}, &out)
			if err != nil || passed != (tt.want == "") || !strings.Contains(out.String(), tt.want) ||
				!strings.HasSuffix(out.String(), "\n"+tt.last+"\n") {
				t.Errorf("got passed %v, error %v and\n%swant %q and the last line %q",
					passed, err, &out, tt.want, tt.last)
			}
		})
	}
}

func TestNamedTests(t *testing.T) {
	const page = "See `a.TestText`, `a.BenchmarkOther` and `test/check`.\n\n" +
		"| invariant | tests |\n|---|---|\n| **Part** | |\n| `why` answers | `a/b.FuzzB`, `a/c`, `a.TestText` |\n\n" +
		"| word | meaning |\n|---|---|\n| job | `actors` runs it |\n"
	if got, want := namedTests(page), []string{"a.TestText", "a/b.FuzzB", "a/c"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSlowest(t *testing.T) {
	r := result{Tests: []test{
		{"a", "TestA", pass, 2}, {"a", "TestB/x", pass, 5}, {"a", "TestB/y", pass, 4}, {"a", "TestB", pass, 0},
		{"b", "TestA", pass, 3},
	}}
	got := r.slowest(2)
	if fmt.Sprint(got) != "[a.TestB b.TestA]" || got[0].Seconds != 5 {
		t.Errorf("got %#v, want a.TestB with 5 s and b.TestA", got)
	}
}

func TestSlowestPackages(t *testing.T) {
	r := result{Packages: []packageRun{{"test", "a", 2, 0}, {"test", "b", 1, 0}, {"race", "a", 3, 0}}}
	want := []packageRun{{"race", "a", 3, 0}, {"test", "a", 2, 0}}
	if got := r.slowestPackages(2); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestExcuse(t *testing.T) {
	e := excuse{Level: "system", Package: "a", Test: "TestDisk*", Message: "mount", NotRoot: true}
	tests := []struct {
		level, pkg, name, log string
		root, want            bool
	}{
		{"system", "a", "TestDiskFull/1", "cannot mount it", false, true},
		{"system", "a", "TestDiskFull/1", "cannot mount it", true, false},
		{"system", "a", "TestDiskFull/1", "no strace", false, false},
		{"system", "a", "TestOther/TestDisk", "cannot mount it", false, false},
		{"system", "a/b", "TestDiskFull", "cannot mount it", false, false},
		{"race", "a", "TestDiskFull", "cannot mount it", false, false},
	}
	for _, tt := range tests {
		if got := e.covers(tt.level, test{Package: tt.pkg, Name: tt.name}, tt.log, tt.root); got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}

func TestExcusesAreNarrow(t *testing.T) {
	for _, e := range excuses {
		_, err := path.Match(e.Test, "")
		if err != nil || e.Why == "" || e.Message == "" && (e.Package == "" || e.Test == "") {
			t.Errorf("%+v: want a reason, and a message or a package and a valid pattern", e)
		}
	}
}

func TestOverBudget(t *testing.T) {
	r := result{Packages: slices.Repeat([]packageRun{{"test", "small", 100, 1}}, 60)}
	r.Packages = append(r.Packages, packageRun{"test", "large", 1, 19}, packageRun{"race", "larger", 1, 21})
	if got := r.overBudget(); len(got) != 1 || !strings.HasPrefix(got[0], "race: larger takes 21 %") {
		t.Errorf("got %q, want only the package with 21 %%", got)
	}
}
