//go:build servers

package install

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/markdown"
)

// way matches a command that installs a package or a program.
var way = regexp.MustCompile(`(?m)^go (?:get|install) (\S+)@main`)

func TestInstall(t *testing.T) {
	t.Parallel()
	repository := commitWorkingTree(t)
	env := userEnv(t, repository)
	commands := markdown.Code(t, root+"/docs/start/install.md", "sh")

	// This user's go.mod has the manual's replace lines, and is older than the pins.
	neighbor := filepath.Join(filepath.Dir(repository), "neighbor")
	write(t, filepath.Join(neighbor, "main.go"), read(t, "testdata/kafka/main.go"))
	newUser(t, neighbor, env).run("sh", "-ec", commands[len(commands)-1])

	if out, err := runPin(t, repository); err != nil {
		t.Fatalf("pin: %v\n%s", err, out)
	}
	if n := git(t, repository, "rev-list", "--count", "HEAD"); n != "3" {
		t.Errorf("the repository has %s commits after pin, want 3", n)
	}
	if lost := lostPins(t, repository); len(lost) > 0 {
		t.Errorf("pin has left %q", lost)
	}
	if out, err := runPin(t, repository); err != nil || !strings.Contains(out, "The pins are up to date") {
		t.Fatalf("a second pin: %v; want no commit\n%s", err, out)
	}

	ways := way.FindAllStringSubmatch(strings.Join(commands, ""), -1)
	if len(ways) != len(jobs) {
		t.Errorf("docs/start/install.md has %d ways to install, want %d", len(ways), len(jobs))
	}
	var pinned sync.Mutex // programs that require the same commit take turns, so that it is compiled once
	for _, w := range ways {
		t.Run(strings.TrimPrefix(w[1], path.Dir(module)+"/"), func(t *testing.T) {
			t.Parallel()
			job, ok := jobs[w[1]]
			if !ok {
				t.Fatalf("there is no job for %s", w[0])
			}
			u := newUser(t, t.TempDir(), env)
			func() {
				if strings.Contains(w[1], "/cmd/flyball-") {
					pinned.Lock()
					defer pinned.Unlock()
				}
				u.run("sh", "-c", w[0])
			}()
			job(u)
		})
	}
	t.Run("replace lines", func(t *testing.T) {
		t.Parallel()
		run(t, neighbor, env, "go", "mod", "tidy")
		// With these flags the build shares compiled packages with the programs of test/released.
		flags := "GOFLAGS=" + os.Getenv("GOFLAGS") + " -modcacherw -trimpath -buildvcs=false"
		run(t, neighbor, append(slices.Clip(env), flags), "go", "build")
	})
	t.Run("in the clone", func(t *testing.T) {
		t.Parallel()
		testClone(t, repository)
	})
}

// testClone checks that the pinned modules still use the code next to them, without a download of Flyball.
func testClone(t *testing.T, repository string) {
	offline := []string{"GONOPROXY=" + module, "GOVCS=*:off", "GOWORK="}
	for _, dir := range []string{
		"examples/orders", "examples/regions", "examples/sensors", "examples/service", "test/measure",
	} {
		run(t, filepath.Join(repository, dir), offline, "go", "mod", "tidy", "-diff")
	}
	for _, program := range []string{"flyball-sql", "flyball-transfer"} {
		dirs := run(t, filepath.Join(repository, "cluster/cmd", program), offline,
			"go", "list", "-deps", "-test", "-f", "{{.Dir}}")
		for _, dir := range []string{"cluster", "dataflow/kafka", "dataflow/objects"} {
			if !strings.Contains(dirs, filepath.Join(repository, dir)+"\n") {
				t.Errorf("%s is not built with the clone's %s", program, dir)
			}
		}
	}
	run(t, repository, offline, "go", "mod", "graph") // reads the go.mod of each pinned version
	if changes := git(t, repository, "status", "--porcelain", "--ignored"); changes != "" {
		t.Errorf("the clone has changed:\n%s", changes)
	}
}

// TestRelease makes a release in a scratch repository, and gets each module by its number.
func TestRelease(t *testing.T) {
	long.Only(t)
	t.Parallel()
	repository := commitWorkingTree(t)
	changelog := filepath.Join(repository, "CHANGELOG.md")
	write(t, changelog, "# Changelog\n\n## Unreleased\n\nNews.\n\n## 0.4.0 - 2026-01-01\n")
	git(t, repository, "commit", "-am", "write the changelog")
	refused := func(release, want string) {
		t.Helper()
		before := git(t, repository, "show-ref")
		out, err := runPin(t, repository, release)
		if err == nil || !strings.Contains(out, want) || git(t, repository, "show-ref") != before {
			t.Errorf("release %s: %v; want no change, and a failure with %q in\n%s", release, err, want, out)
		}
	}
	refused("0.10.0", "write it as v0.5.0")
	refused("v0.4.0", "not later than v0.4.0")
	if out, err := runPin(t, repository, "v0.10.0"); err != nil {
		t.Fatalf("release: %v\n%s", err, out)
	}
	refused("v0.11.0", "no section '## Unreleased'")
	if text := git(t, repository, "show", "v0.10.0:CHANGELOG.md"); !dated.MatchString(text) {
		t.Errorf("the release has this changelog:\n%s", text)
	}

	u := newUser(t, t.TempDir(), userEnv(t, repository))
	get := []string{"go", "get"}
	for _, w := range way.FindAllStringSubmatch(read(t, root+"/docs/start/install.md"), -1) {
		get = append(get, w[1]+"@latest")
	}
	u.run(get[0], get[1:]...)
	versions := u.run("go", "list", "-m", "-f", "{{.Version}}", module+"/...")
	tags := strings.Fields(git(t, repository, "tag"))
	u.expect(versions, strings.TrimSpace(strings.Repeat("v0.10.0\n", len(tags))))
	testClone(t, repository)

	// The branch still installs once it has moved on.
	write(t, changelog, read(t, changelog)+"\n")
	git(t, repository, "commit", "-am", "go on")
	if out, err := runPin(t, repository); err != nil {
		t.Errorf("pin after the release: %v\n%s", err, out)
	}
}

var dated = regexp.MustCompile(`\n## 0\.10\.0 - \d{4}-\d\d-\d\d\n\nNews`)

// TestPinFails checks that pin refuses a tree with changes, and changes nothing if it fails after its first commit.
func TestPinFails(t *testing.T) {
	t.Parallel()
	repository := commitWorkingTree(t)
	refused := func(want string) {
		t.Helper()
		before := git(t, repository, "status", "--porcelain=v2", "--branch") // has the commit of HEAD
		if out, err := runPin(t, repository); err == nil || !strings.Contains(out, want) {
			t.Errorf("pin: %v; want a failure with %q in\n%s", err, want, out)
		}
		if after := git(t, repository, "status", "--porcelain=v2", "--branch"); after != before {
			t.Errorf("pin has changed the checkout from\n%s\nto\n%s", before, after)
		}
	}
	mod := filepath.Join(repository, "cluster/cmd/flyball-transfer/go.mod")
	write(t, mod, read(t, mod)+"misspelled directive\n")
	refused("the tree has changes")
	git(t, repository, "commit", "-am", "break go.mod")
	refused("unknown directive: misspelled")
}

// commitWorkingTree returns a new repository, whose branch main has one commit with the files of the checkout.
//
// The same files give the same commits, and so the same versions. Only then can Flyball's packages come from the build
// cache, whose keys contain the version.
func commitWorkingTree(t *testing.T) string {
	dir := filepath.Join(t.TempDir(), "flyball")
	for name := range strings.SplitSeq(git(t, root, "ls-files", "-z", "-co", "--exclude-standard"), "\x00") {
		info, err := os.Stat(filepath.Join(root, name))
		if name == "" || os.IsNotExist(err) {
			continue
		}
		write(t, filepath.Join(dir, name), read(t, filepath.Join(root, name)))
		if err := os.Chmod(filepath.Join(dir, name), info.Mode()); err != nil {
			t.Fatal(err)
		}
	}
	git(t, dir, "init", "--initial-branch=main")
	git(t, dir, "add", "--force", ".")
	git(t, dir, "commit", "-m", "the working tree")
	return dir
}

// runPin runs test/kit/pin. Its commits are a day later than the first one, because versions are ordered by time.
func runPin(t *testing.T, repository string, release ...string) (string, error) {
	env := append(gitEnv("2026-01-02"), "GONOSUMDB=*", goFlags(t))
	out, err := command(t, repository, env, filepath.Join(repository, "test/kit/pin"), release...).CombinedOutput()
	return string(out), err
}
