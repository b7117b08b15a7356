package volume

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/writers"
)

// openBelow returns the files below a directory that the process has open, even if they are deleted.
func openBelow(t *testing.T, dir string) (paths []string) {
	if runtime.GOOS != "linux" {
		t.Skip("needs /proc")
	}
	names, _ := filepath.Glob("/proc/self/fd/*")
	for _, name := range names {
		if path, _ := os.Readlink(name); strings.HasPrefix(path, dir) {
			paths = append(paths, path)
		}
	}
	return paths
}

// strandedBy returns a closed volume with 20 durable records, for which a call has failed.
func strandedBy(t *testing.T, failing string) *Volume {
	var isFull atomic.Bool
	v := create(t, Disk{Fault: func(call, _ string) error {
		if isFull.Load() && call == failing {
			return syscall.ENOSPC
		}
		return nil
	}})
	fill(t, v, 0, 20)
	isFull.Store(true)
	value := content(20, 5000)
	at, err := v.Write([]Record{{key(20, value), value}})
	if err == nil {
		err = v.Sync(at)
	}
	if closeErr := v.Close(); err == nil && closeErr == nil {
		t.Fatalf("no call %q has failed", failing)
	}
	isFull.Store(false)
	if openBelow(t, v.dir) == nil {
		t.Fatal("the volume is not stranded")
	}
	return v
}

// TestStranded checks that a volume that could not be sealed keeps its records, and in the end no open file.
func TestStranded(t *testing.T) { writers.Each(t, testStranded) }

func testStranded(t *testing.T) {
	for _, call := range []string{"badger commit", "badger sync", "write"} {
		if call == "badger commit" && writers.IsPlain(t) { // its calls are writes
			continue
		}
		t.Run(call, func(t *testing.T) {
			v := strandedBy(t, call)
			again, err := Open(Disk{}, v.dir, testLog(t))
			if err != nil {
				t.Fatal(err)
			}
			if n, err := countWhole(again); n < 20 || err != nil {
				t.Errorf("got %d records and %v, want at least 20", n, err)
			}
			if err := again.Close(); err != nil || openBelow(t, v.dir) != nil {
				t.Errorf("after Open: error %v, open files %v", err, openBelow(t, v.dir))
			}

			v = strandedBy(t, call)
			if err := (Disk{}).RemoveTree(filepath.Dir(v.dir)); err != nil || openBelow(t, filepath.Dir(v.dir)) != nil {
				t.Errorf("after the removal: error %v, open files %v", err, openBelow(t, filepath.Dir(v.dir)))
			}
		})
	}
}

// TestStrandedMovedAside checks that the removal of another directory with the same name spares the records.
func TestStrandedMovedAside(t *testing.T) { writers.Each(t, testStrandedMovedAside) }

func testStrandedMovedAside(t *testing.T) {
	v := strandedBy(t, "badger sync")
	aside := v.dir + "-aside"
	if err := os.Rename(v.dir, aside); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(v.workPath(""), 0o700); err != nil {
		t.Fatal(err)
	}
	Release(v.dir)
	again, err := Open(Disk{}, aside, testLog(t))
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	checkWhole(t, again, 21)
}
