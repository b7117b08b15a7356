//go:build system || servers

package released

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/gofrs/flock"

	testprogram "github.com/flyball-stream/flyball/test/kit/program"
)

const rootModule = "github.com/flyball-stream/flyball"

// A version is the commit of a release, or today.
type version string

// today is the version in the checkout.
const today version = ""

// examined returns the version whose promises are checked or, with -store, stored.
func examined() version { return version(*store) }

// cache returns a directory for the version that is the same in each run, so that the go command neither compiles nor
// links again what has not changed.
func (v version) cache(t *testing.T) string {
	t.Helper()
	dir, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "flyball", "released", cmp.Or(string(v), "today"))
}

var prepared sync.Map // of func() error, by path

// once calls prepare once in this process for each path, while no other process prepares that path.
func once(t *testing.T, path string, prepare func() error) {
	t.Helper()
	f, _ := prepared.LoadOrStore(path, sync.OnceValue(func() error {
		if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
			return err
		}
		lock := flock.New(path + ".lock")
		if err := lock.Lock(); err != nil {
			return err
		}
		return errors.Join(prepare(), lock.Unlock())
	}))
	if err := f.(func() error)(); err != nil {
		t.Fatal(err)
	}
}

// source returns the directory with the version's source. That of a release comes from the history of the checkout.
func (v version) source(t *testing.T) string {
	t.Helper()
	root := testprogram.Root(t)
	if v == today {
		return root
	}
	dir := filepath.Join(v.cache(t), "source")
	once(t, dir, func() error {
		if _, err := os.Stat(dir); err == nil {
			return nil
		}
		if _, err := output(root, "git", "cat-file", "-e", string(v)+"^{commit}"); err != nil {
			return fmt.Errorf("build release %s: the history lacks this commit; in a shallow clone, run "+
				"`git fetch --unshallow`: %w", v, err)
		}
		archive, partial := dir+".tar", dir+".partial"
		defer os.Remove(archive)
		if _, err := output(root, "git", "archive", "-o", archive, string(v)); err != nil {
			return err
		}
		if err := errors.Join(os.RemoveAll(partial), os.Mkdir(partial, 0o777)); err != nil {
			return err
		}
		if _, err := output(partial, "tar", "-xf", archive); err != nil {
			return err
		}
		return os.Rename(partial, dir)
	})
	return dir
}

// transfer returns the command line of the version's flyball-transfer.
func (v version) transfer(t *testing.T, args ...string) program {
	t.Helper()
	return v.published(t, "flyball-transfer", args...)
}

// published returns the command line of a program in the version's cluster/cmd.
func (v version) published(t *testing.T, name string, args ...string) program {
	t.Helper()
	return v.command(t, "cluster/cmd/"+name, args...)
}

// command returns the command line of the program in a directory of the version.
func (v version) command(t *testing.T, dir string, args ...string) program {
	t.Helper()
	if v == today {
		return program{path: testprogram.Build(t, dir), args: args}
	}
	source, file := v.source(t), filepath.Join(v.cache(t), path.Base(dir))
	once(t, file, func() error {
		_, err := output(filepath.Join(source, dir), "go", "build", "-buildvcs=false", "-ldflags=-w", "-o", file, ".")
		return err
	})
	return program{path: file, args: args}
}

// emptyGoMod is the go.mod of a user's module without requirements.
const emptyGoMod = "module released\n\ngo 1.27.0\n"

// copyPrograms replaces dir with a copy of a directory in testdata.
func copyPrograms(dir, programs string) error {
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	return os.CopyFS(dir, os.DirFS(filepath.Join("testdata", programs)))
}

// newModule makes dir a user's module with the programs of a directory in testdata. As the manual of the second release
// says, it requires v0.0.0 of the root module and of the connectors, and replaces each of them with its directory.
func newModule(dir, programs, source string, connectors ...string) error {
	if err := copyPrograms(dir, programs); err != nil {
		return err
	}
	text := emptyGoMod
	var sums []byte
	for _, m := range append([]string{"."}, connectors...) {
		name := path.Join(rootModule, m)
		text += fmt.Sprintf("\nrequire %s v0.0.0\n\nreplace %s => %q\n", name, name, filepath.Join(source, m))
		sum, err := os.ReadFile(filepath.Join(source, m, "go.sum"))
		if err != nil {
			return err
		}
		sums = append(sums, sum...)
	}
	return errors.Join(os.WriteFile(filepath.Join(dir, "go.mod"), []byte(text), 0o666),
		os.WriteFile(filepath.Join(dir, "go.sum"), sums, 0o666))
}

// output runs a command in a directory and returns its standard output.
func output(dir, name string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", head(cmd.String()), err, head(stderr.String()+string(out)))
	}
	return string(out), nil
}
