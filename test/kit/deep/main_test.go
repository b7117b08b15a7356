//go:build system

package main

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// newRepository enters a repository with the parts a and b, on a branch that has just left main. The part a runs the
// commands in $DURING_A.
func newRepository(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("MAKEFLAGS", "")
	shell(t, `git init -b main
		git config user.name test
		git config user.email test@example.com
		mkdir -p a/skipped b
		echo one | tee a/file a/skipped/file other
		printf '\texample.com/library v1.0.0\n\tgithub.com/flyball-stream/flyball v0.1.0\n' >b/go.mod
		printf 'deep/a:\n\t@echo ran a; eval "$$DURING_A"\ndeep/b:\n\t@echo ran b\n' >Makefile
		git add .
		git commit -m first
		git checkout -b work`)
}

func shell(t *testing.T, script string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "sh", "-ec", script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// expect gives a command, checks the parts that it runs and its error, and returns its output.
func expect(t *testing.T, command, wantRan, wantErr string) string {
	t.Helper()
	var out strings.Builder
	args := []string{"-part", "a|First|a :!a/skipped", "-part", "b|Second|*go.mod", "-base", "main"}
	err := execute(append(args, strings.Fields(command)...), &out)
	if (err == nil) != (wantErr == "") || err != nil && !strings.Contains(err.Error(), wantErr) {
		t.Errorf("%s: got error %v, want %q\n%s", command, err, wantErr, &out)
	}
	if ran := wordsAfter("ran", out.String()); ran != wantRan {
		t.Errorf("%s has run %q, want %q\n%s", command, ran, wantRan, &out)
	}
	return out.String()
}

// wordsAfter returns the second words of the lines that begin with a word.
func wordsAfter(first, text string) string {
	var words []string
	for _, m := range regexp.MustCompile(`(?m)^`+regexp.QuoteMeta(first)+` (\w+)`).FindAllStringSubmatch(text, -1) {
		words = append(words, m[1])
	}
	return strings.Join(words, " ")
}

func TestChangesCallForParts(t *testing.T) {
	tests := []struct{ name, change, want string }{
		{"nothing", "true", ""},
		{"other path", "echo two >other", ""},
		{"excluded path", "echo two >a/skipped/file", ""},
		{"edit", "echo two >a/file", "a"},
		{"commit", "echo two >a/file; git commit -am second", "a"},
		{"untracked file", "touch a/go.mod", "a b"},
		{"deletion", "rm a/file", "a"},
		{"move", "git mv a/file moved", "a"},
		{"pin", "sed -i.old s/v0.1.0/v0.2.0/ b/go.mod", ""},
		{"pin and library", "sed -i.old 's/0$/1/' b/go.mod", "b"},
		{"later commit on main", "git checkout main; echo two >a/file; git commit -am second; git checkout work", ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			newRepository(t)
			shell(t, tt.change)
			if marked := wordsAfter("*", expect(t, "list", "", "")); marked != tt.want {
				t.Errorf("list marks %q, want %q", marked, tt.want)
			}
			expect(t, "run changed", tt.want, "")
		})
	}
}

func TestRefusals(t *testing.T) {
	newRepository(t)
	expect(t, "run a c", "", `unknown NAME "c"`)
	expect(t, "-part c|Third| list", "", "a part needs")
	expect(t, "-base none run changed", "", "BASE=COMMIT")
	list := expect(t, "-base none list", "", "")
	if !strings.Contains(list, "*go.mod") || !strings.Contains(list, "BASE=COMMIT") {
		t.Errorf("want the parts and the remedy in\n%s", list)
	}

	t.Setenv("MAKEFLAGS", "ir --no-print-directory")
	expect(t, "run a", "", "make -i")
	t.Setenv("MAKEFLAGS", "r --no-print-directory")
	expect(t, "run a", "a", "")
}

func TestReleaseNeedsAllParts(t *testing.T) {
	newRepository(t)
	expect(t, "verify", "", "commit: a b;")

	t.Setenv("DURING_A", "false")
	expect(t, "run all", "a b", "failed: a")
	expect(t, "verify", "", "commit: a;")

	t.Setenv("DURING_A", "true")
	expect(t, "run all", "a", "")
	expect(t, "verify", "", "")
	if files := shell(t, "git status --porcelain --ignored"); files != "" {
		t.Errorf("the runs have left files in the repository:\n%s", files)
	}

	t.Setenv("DURING_A", "false")
	expect(t, "run a", "a", "failed: a")
	expect(t, "verify", "", "commit: a;")

	shell(t, "echo two >other; git commit -am second")
	expect(t, "verify", "", "commit: a b;")
}

func TestRunsOnOtherFilesDoNotCount(t *testing.T) {
	newRepository(t)
	shell(t, "echo two >other")
	expect(t, "run all", "a b", "")
	expect(t, "verify", "", "the tree has changes")
	shell(t, "git checkout other")
	expect(t, "verify", "", "commit: a b;")

	t.Setenv("DURING_A", "echo two >other; git commit -am second")
	expect(t, "run all", "a b", "")
	expect(t, "verify", "", "commit: a;")
	shell(t, "git checkout main")
	expect(t, "verify", "", "commit: a b;")
}
