//go:build system

package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
)

const suite = "go test -C testdata/suite -count=1 -vet=off "

// TestVerdicts runs the go command on packages that end in all ways.
func TestVerdicts(t *testing.T) {
	long.Only(t)
	tests := []struct {
		name, level, command string
		passes               bool
		want                 []string // in the output
	}{
		{"pass", "test", suite + "./good", true, []string{"ok    suite/good", "5 passed, 0 failed, 0 skipped"}},
		{"failure", "test", suite + "./bad ./good", false,
			[]string{"first line", "got 1, want 2", "suite/bad.TestWrong failed", "6 passed, 1 failed"}},
		{"build failure", "test", suite + "./broken ./good", false,
			[]string{"undefined: missing", "suite/broken failed outside its tests"}},
		{"panic", "test", suite + "./panics", false, []string{"lost its way", "suite/panics.TestPanics failed"}},
		{"timeout", "test", suite + "-timeout 2s -parallel 2 ./hangs", false,
			[]string{"test timed out", "hangs.TestHangs(", "FAIL  suite/hangs"}},
		{"listed skip", "race", suite + "./skips", true, []string{"1 passed, 0 failed, 1 skipped"}},
		{"listed skip in a part", "race-node", suite + "./skips", true, []string{"1 skipped"}},
		{"part without its test", "upgrade", suite + "./good", false,
			[]string{"test/released.TestUpgrade has not passed"}},
		{"other skip", "test", suite + "./skips", false, []string{"suite/skips.TestSkips/all was skipped"}},
		{"no test", "test", suite + "-run TestNone ./good", false, []string{"no test has run"}},
		{"unknown flag", "test", suite + "./good -none", false, []string{"flag provided but not defined"}},
		{"tag", "system", suite + "-tags dear ./...", true, []string{"suite/tagged.FuzzDear", "system: 2 passed"}},
		{"invariants", "race", suite + "-tags invariants ./good", true, []string{"race: 5 passed"}},
		{"tag and invariants", "system", suite + "-tags dear,invariants ./...", true, []string{"system: 2 passed"}},
		{"program", "lint", "echo fine", true, []string{"fine\n"}},
		{"failed program", "lint", "false", false, []string{"false: exit status 1"}},
		{"missing program", "lint", "./none", false, []string{"no such file"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			var out strings.Builder
			passed, err := run(t.Context(), []string{tt.level, tt.command}, &out)
			if err != nil || passed != tt.passes {
				t.Errorf("got passed %v and error %v, want passed %v\n%s", passed, err, tt.passes, &out)
			}
			for _, want := range tt.want {
				if !strings.Contains(out.String(), want) {
					t.Errorf("want %q in the output:\n%s", want, &out)
				}
			}
			if strings.Contains(out.String(), "nobody needs to read this") {
				t.Errorf("the output has the log of a test that has passed:\n%s", &out)
			}
		})
	}
}

// TestTagsOfGOFLAGSAreKept runs a test that exists only with the tag invariants, by a command that names another tag.
func TestTagsOfGOFLAGSAreKept(t *testing.T) {
	goflags := os.Getenv("GOFLAGS")
	for inherited, want := range map[string]bool{"invariants": true, "": false} {
		t.Setenv("GOFLAGS", goflags+" -tags="+inherited)
		for _, tags := range []string{"-tags dear", "-tags=dear"} {
			var out strings.Builder
			_, err := run(t.Context(), []string{"system", suite + tags + " -run TestChecked ./tagged"}, &out)
			if ran := strings.Contains(out.String(), "suite/tagged.TestChecked"); ran != want || err != nil {
				t.Errorf("%s with %q in GOFLAGS: the test has run: %v; error %v\n%s", tags, inherited, ran, err, &out)
			}
		}
	}
}

// TestPlanHasTagsOfGOFLAGS checks that no command is planned for tests that the tags of GOFLAGS exclude.
func TestPlanHasTagsOfGOFLAGS(t *testing.T) {
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -tags=invariants")
	const line = "go test -C ../../.. -tags system ./dataflow/invariants ./test/kit/level"
	commands, err := plan(t.Context(), []string{line})
	if err != nil || len(commands) != 1 {
		t.Errorf("got the commands %q and error %v, want one for test/kit/level", commands, err)
	}
}

func TestRefusedCommands(t *testing.T) {
	for command, want := range map[string]string{
		suite + "-tags none ./...":           "no test is in a file with the tag none",
		suite + "-tags dear ./tagged ./none": "./none is not a package",
		" ":                                  "is empty",
	} {
		_, err := run(t.Context(), []string{"test", command}, t.Output())
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got error %v, want %q", command, err, want)
		}
	}
}

// TestOrderAndRecord checks that a command after a barrier starts when those before it have ended, even if one of them
// has failed.
func TestOrderAndRecord(t *testing.T) {
	file := filepath.Join(t.TempDir(), "results")
	var out strings.Builder
	for _, args := range [][]string{{"first", suite + "./bad", "then", "echo after"}, {"second", "true"}} {
		if _, err := run(t.Context(), append([]string{"-record", file}, args...), &out); err != nil {
			t.Fatal(err)
		}
	}
	if _, rest, _ := strings.Cut(out.String(), "FAIL  suite/bad"); !strings.Contains(rest, "after\n") {
		t.Errorf("want the second command after the first:\n%s", &out)
	}
	got, err := readResults(file)
	if err != nil || len(got) != 2 || got[1].Level != "second" || len(got[0].Tests) != 2 ||
		!slices.Equal(got[0].Problems, []string{"suite/bad.TestWrong failed: bad_test.go:7: got 1, want 2"}) {
		t.Fatalf("got results %+v and error %v, want both levels and the failure of the first", got, err)
	}
	if first := got[0]; first.CPUSeconds <= 0 || len(first.Packages) != 1 || first.Packages[0].Package != "suite/bad" ||
		first.Packages[0].CPUSeconds <= 0 {
		t.Errorf("got %+v, want the CPU time and one run of suite/bad", first)
	}
}
