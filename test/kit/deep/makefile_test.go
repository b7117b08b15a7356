//go:build system

package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
)

// enterCheckout changes to the root of the repository, and returns the parts that its Makefile defines.
func enterCheckout(t *testing.T) []part {
	t.Chdir("../../..")
	t.Setenv("MAKEFLAGS", "")
	var deep tier
	for _, m := range regexp.MustCompile(`-part "(.*?)"`).FindAllStringSubmatch(shell(t, "make -n deep"), -1) {
		if err := deep.addPart(m[1]); err != nil {
			t.Fatalf("%s: %v", m[0], err)
		}
	}
	if len(deep.parts) == 0 {
		t.Fatal("make deep has no parts")
	}
	return deep.parts
}

// listFiles returns the names that a git command prints, even if the checkout belongs to another user.
func listFiles(t *testing.T, args ...string) []string {
	t.Helper()
	out, err := git(append([]string{"-c", "safe.directory=*"}, args...)...)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(out)
}

func TestPartsTestOrBuild(t *testing.T) {
	long.Only(t)
	for _, p := range enterCheckout(t) {
		commands := shell(t, "make -n deep/"+p.name)
		if !regexp.MustCompile(`go test|go build|kit/typecheck`).MatchString(commands) {
			t.Errorf("the part %s neither tests, builds nor checks types:\n%s", p.name, commands)
		}
	}
}

// TestPathsOfPartsExist finds paths that a move has left behind.
func TestPathsOfPartsExist(t *testing.T) {
	for _, p := range enterCheckout(t) {
		for _, path := range p.paths {
			if !strings.HasPrefix(path, "*") && len(listFiles(t, "ls-files", strings.TrimPrefix(path, ":!"))) == 0 {
				t.Errorf("the part %s has the path %s, which matches no file; correct test/deep.mk", p.name, path)
			}
		}
	}
}

func TestConstrainedFilesCallForPlatforms(t *testing.T) {
	var covered []string
	for _, p := range enterCheckout(t) {
		if p.name == "platforms" {
			covered = listFiles(t, append([]string{"ls-files"}, p.paths...)...)
		}
	}
	const constraint = "^//go:build.*(linux|unix|darwin|bsd|windows|amd64|arm64)"
	for _, file := range listFiles(t, "grep", "-lE", constraint, "--", "*.go", ":!*_test.go", ":!*test/*") {
		if !slices.Contains(covered, file) {
			t.Errorf("%s is for some platforms; give it their suffix, or add it to test/deep.mk", file)
		}
	}
}

// TestAllModulesAreTested finds a module that the workflow of pull requests leaves out.
func TestAllModulesAreTested(t *testing.T) {
	enterCheckout(t)
	var targets []string
	workflow := shell(t, "cat .github/workflows/ci.yml")
	for _, m := range regexp.MustCompile(`make ([\w/]+)[,\]]`).FindAllStringSubmatch(workflow, -1) {
		targets = append(targets, m[1])
	}
	commands := shell(t, "make -n "+strings.Join(targets, " "))
	for _, file := range listFiles(t, "ls-files", "*/go.mod", ":!*/testdata/*", ":!*/web/*") {
		if module := strings.TrimSuffix(file, "/go.mod"); !strings.Contains(commands, "go test -C "+module+" ") {
			t.Errorf("nothing runs the tests of %s; add it to CONNECTORS in the Makefile", module)
		}
	}
}

// TestNamedTestsExist finds tests that the Makefile selects by a name that they no longer have. The go command would
// run the others and pass.
func TestNamedTestsExist(t *testing.T) {
	enterCheckout(t)
	commands := shell(t, "make -n race deep/upgrade deep/plain")
	selections := regexp.MustCompile(`-run \^Test\((\S+)\)\$ ([\w./]+)`).FindAllStringSubmatch(commands, -1)
	if len(selections) == 0 {
		t.Fatalf("no command selects tests by name:\n%s", commands)
	}
	for _, m := range selections {
		source := shell(t, "cat "+m[2]+"/*_test.go")
		for name := range strings.SplitSeq(m[1], "|") {
			if !strings.Contains(source, "\nfunc Test"+name+"(") {
				t.Errorf("make selects Test%s, which %s lacks", name, m[2])
			}
		}
	}
}
