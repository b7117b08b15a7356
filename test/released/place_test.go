//go:build system

package released

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/gofrs/flock"

	testprogram "github.com/flyball-stream/flyball/test/kit/program"
)

// Stored states and their outputs contain absolute paths, so they are always unpacked in the same place.
const place = "/tmp/flyball-released"

var (
	// placeLock keeps other processes away from the place, its ports and the programs until this one ends.
	placeLock = flock.New(place + ".lock")
	// binaries has the programs of testdata/programs, and module their source. They are valid after built.
	binaries, module string
)

// built compiles the programs as their users do: in a module of their own.
func built(t *testing.T) {
	t.Helper()
	source, dir := examined().source(t), filepath.Join(examined().cache(t), "programs")
	once(t, dir, func() error {
		if err := placeLock.Lock(); err != nil {
			return fmt.Errorf("lock the directory of the tests: %w", err)
		}
		binaries, module = dir, filepath.Join(dir, "module")
		err := errors.Join(os.RemoveAll(place), os.MkdirAll(place, 0o777), writePrograms(source))
		if err != nil {
			return err
		}
		_, err = inModule("go", "build", testprogram.Tags(), "-ldflags=-s",
			"-o", dir+"/", "./flows", "./second", "./third", "./fifth", "./changes", "./rolled", "./suite",
			"./logged", "./sixth", "./seventh", "./api/...")
		if err != nil {
			return fmt.Errorf("programs of an earlier release do not compile: %w", err)
		}
		return nil
	})
}

// writePrograms writes the module of the programs. Today's joins the checkout's workspace, and so shares compiled
// packages with the other tests. For an earlier release, it requires the modules in source.
func writePrograms(source string) error {
	if examined() != today {
		return newModule(module, "programs", source, "dataflow/kafka", "dataflow/objects", "dataflow/registry",
			"dataflow/parquet", "dataflow/postgres", "dataflow/sql", "dataflow/aws", "dataflow/brokers",
			"dataflow/nats", "examples/sensors") // the example requires SQLite
	}
	if err := copyPrograms(module, "programs"); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(module, "go.mod"), []byte(emptyGoMod), 0o666); err != nil {
		return err
	}
	if err := testprogram.CopyWorkspace(module); err != nil {
		return err
	}
	_, err := output(module, "go", "work", "use", ".")
	return err
}

// inModule runs a command in the module of the programs. Outside a workspace, the command may complete the go.mod.
func inModule(name string, args ...string) (string, error) {
	flags := "GOFLAGS=" + os.Getenv("GOFLAGS") + " -buildvcs=false"
	if examined() != today {
		flags += " -mod=mod"
	}
	return output(module, "env", append([]string{flags, name}, args...)...)
}

func flows(args ...string) program   { return inPlace("flows", args) }
func second(args ...string) program  { return inPlace("second", args) }
func third(args ...string) program   { return inPlace("third", args) }
func rolled(args ...string) program  { return inPlace("rolled", args) }
func logged(args ...string) program  { return inPlace("logged", args) }
func fifth(args ...string) program   { return inPlace("fifth", args) }
func sixth(args ...string) program   { return inPlace("sixth", args) }
func seventh(args ...string) program { return inPlace("seventh", args) }
func changes(args ...string) program { return inPlace("changes", args) }
func suite(args ...string) program   { return inPlace("suite", args) }

func inPlace(name string, args []string) program {
	return program{path: filepath.Join(binaries, name), dir: place, args: args}
}

// parallel lets a test run beside others once the programs are built.
func parallel(t *testing.T) {
	t.Helper()
	t.Parallel()
	built(t)
}

var occupied sync.Map // of *sync.Mutex, by directory

// occupy keeps other tests out of directories below the place, and off the ports that belong to these, until the test
// and its processes have ended. Directories of nodes come first.
func occupy(t *testing.T, dirs ...string) {
	for _, dir := range dirs {
		mu, _ := occupied.LoadOrStore(dir, new(sync.Mutex))
		mu.(*sync.Mutex).Lock()
		t.Cleanup(mu.(*sync.Mutex).Unlock)
	}
}

// removeAll removes directories below the place.
func removeAll(t *testing.T, dirs ...string) {
	t.Helper()
	for _, dir := range dirs {
		if err := os.RemoveAll(filepath.Join(place, dir)); err != nil {
			t.Fatal(err)
		}
	}
}
