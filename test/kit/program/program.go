// Package program builds the repository's programs for tests that run them as processes.
//
//	flights := program.Build(t, "examples/flights")
//
// Linking the engine takes seconds, so a program is built once. It is kept in the directory $FLYBALL_TEST_BIN or, by
// default, in bin/test of the checkout. The go command does not link a program again that is up to date there.
package program

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/gofrs/flock"

	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// binEnv is the environment variable with the directory of the programs. It is read before any test can unset it.
const binEnv = "FLYBALL_TEST_BIN"

var (
	bin    = os.Getenv(binEnv)
	builds sync.Map // of func() (string, error), by directory
)

// Root returns the absolute path of the checkout.
func Root(t testing.TB) string {
	t.Helper()
	root, err := findRoot()
	if err != nil {
		t.Fatal(err)
	}
	return root
}

var findRoot = sync.OnceValues(func() (string, error) {
	const module = "github.com/flyball-stream/flyball"
	cmd := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", module)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("find the checkout: %w", err)
	}
	return strings.TrimSpace(string(out)), nil
})

// Build returns the path of the program whose source is in dir, which is relative to the checkout.
func Build(t testing.TB, dir string) string {
	t.Helper()
	root := Root(t)
	once, _ := builds.LoadOrStore(dir, sync.OnceValues(func() (string, error) { return build(root, dir) }))
	file, err := once.(func() (string, error))()
	if err != nil {
		t.Fatalf("build %s: %v", dir, err)
	}
	return file
}

// Tags returns the flag with which the go command builds a program that checks invariants if this test does.
func Tags() string { return "-tags=" + tag() }

func tag() string {
	if invariants.Enabled {
		return "invariants"
	}
	return ""
}

// build holds a file lock, because the tests of several packages run at the same time.
func build(root, dir string) (string, error) {
	file := filepath.Join(cmp.Or(bin, filepath.Join(root, "bin", "test")), tag(), dir, path.Base(dir))
	if err := os.MkdirAll(filepath.Dir(file), 0o777); err != nil {
		return "", err
	}
	lock := flock.New(file + ".lock")
	if err := lock.Lock(); err != nil {
		return "", err
	}
	defer func() { _ = lock.Unlock() }()

	cmd := exec.Command("go", "build", "-C", filepath.Join(root, dir), Tags(), "-ldflags=-s", "-o", file, ".")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return file, nil
}
