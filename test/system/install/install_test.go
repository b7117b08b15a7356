//go:build servers

package install

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/markdown"
)

// way matches a command that installs a package or a program.
var way = regexp.MustCompile(`(?m)^go (?:get|install) (\S+)@main`)

func TestInstall(t *testing.T) {
	t.Parallel()
	repository := commitWorkingTree(t)
	env := userEnv(t, repository)
	commands := markdown.Code(t, root+"/docs/install.md", "sh")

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

	ways := way.FindAllStringSubmatch(strings.Join(commands, ""), -1)
	if len(ways) != len(jobs) {
		t.Errorf("docs/install.md has %d ways to install, want %d", len(ways), len(jobs))
	}
	for _, w := range ways {
		t.Run(strings.TrimPrefix(w[1], path.Dir(module)+"/"), func(t *testing.T) {
			t.Parallel()
			job, ok := jobs[w[1]]
			if !ok {
				t.Fatalf("there is no job for %s", w[0])
			}
			u := newUser(t, t.TempDir(), env)
			u.run("sh", "-c", w[0])
			job(u)
		})
	}
	t.Run("replace lines", func(t *testing.T) {
		t.Parallel()
		// The build fails if go.mod needs a change. With these flags it shares compiled packages with examples/orders.
		run(t, neighbor, append(slices.Clip(env), "GOFLAGS=-modcacherw -trimpath -buildvcs=false"), "go", "build")
	})
	t.Run("in the clone", func(t *testing.T) {
		t.Parallel()
		testClone(t, repository)
	})
}

// testClone checks that the pinned modules still use the code next to them, without a download of Flyball.
func testClone(t *testing.T, repository string) {
	offline := []string{"GONOPROXY=" + module, "GOVCS=*:off", "GOWORK="}
	for _, dir := range []string{"examples/orders", "examples/regions", "test/measure"} {
		run(t, filepath.Join(repository, dir), offline, "go", "mod", "tidy", "-diff")
	}
	dirs := run(t, filepath.Join(repository, "cluster/cmd/flyball-transfer"), offline,
		"go", "list", "-deps", "-test", "-f", "{{.Dir}}")
	for _, dir := range []string{"cluster", "dataflow/kafka", "dataflow/objects"} {
		if !strings.Contains(dirs, filepath.Join(repository, dir)+"\n") {
			t.Errorf("flyball-transfer is not built with the clone's %s", dir)
		}
	}
	if changes := git(t, repository, "status", "--porcelain", "--ignored"); changes != "" {
		t.Errorf("the clone has changed:\n%s", changes)
	}
}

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
func runPin(t *testing.T, repository string) (string, error) {
	env := append(gitEnv("2026-01-02"), "GONOSUMDB=*", goFlags(t))
	out, err := command(t, repository, env, filepath.Join(repository, "test/kit/pin")).CombinedOutput()
	return string(out), err
}
