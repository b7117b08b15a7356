//go:build system

package e2e

import (
	"cmp"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/writers"
)

// A killedRun is a copy of the state and output of a flow that was killed.
type killedRun struct {
	child
	dir   string
	files []string // files of the state directory that are not empty, relative to it
}

func copyRun(t *testing.T, c child) killedRun {
	t.Helper()
	r := killedRun{c, t.TempDir(), nil}
	r.State, r.Out = filepath.Join(r.dir, "state"), filepath.Join(r.dir, "out")
	for from, to := range map[string]string{c.State: r.State, c.Out: r.Out} {
		if err := os.CopyFS(to, os.DirFS(from)); err != nil {
			t.Fatal(err)
		}
	}
	err := filepath.WalkDir(r.State, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		if info, err := e.Info(); err != nil || info.Size() == 0 {
			return err
		}
		rel, err := filepath.Rel(r.State, path)
		r.files = append(r.files, rel)
		return err
	})
	if err != nil || len(r.files) == 0 {
		t.Fatalf("state directory: got %d files and error %v, want some", len(r.files), err)
	}
	return r
}

// edit changes a file of the state.
func (r killedRun) edit(t *testing.T, name string, change func([]byte) []byte) {
	t.Helper()
	path := filepath.Join(r.State, name)
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, change(text), 0o666); err != nil {
		t.Fatal(err)
	}
}

// An outcome is what a flow does with damaged state.
type outcome string

const (
	unharmed  outcome = "resumed from the latest checkpoint"
	recovered outcome = "resumed from an earlier checkpoint"
	refused   outcome = "refused to start"
)

// resume starts the flow with its damaged state. The flow must refuse to start or end with the right output. Lines that
// were visible before must stay.
func (r killedRun) resume(t *testing.T, in input) outcome {
	t.Helper()
	before := in.want.checkVisible(t, r.Out)
	p := run(t, r.child)
	if p.Killed {
		t.Fatal("the child was killed")
	}
	in.want.checkVisible(t, r.Out).mustContain(t, before)

	if p.Err != "" {
		t.Logf("refused: %s", p.Err)
		return refused
	}
	in.want.checkAll(t, r.Out)
	if len(p.Damaged) > 0 {
		t.Logf("recovered: %q", p.Damaged)
		return recovered
	}
	return unharmed
}

// TestFlippedBits flips one bit of the state in each trial.
func TestFlippedBits(t *testing.T) {
	t.Parallel()
	writers.Each(t, testFlippedBits)
}

func testFlippedBits(t *testing.T) {
	t.Parallel()
	in := newInput(t, faultFlights, false)
	c := runHalf(t, in)
	rnd := rand.New(rand.NewPCG(*seed, 2))
	outcomes := map[outcome]int{}
	for range cmp.Or(*trials, long.Cases(5, 10, 200)) {
		r := copyRun(t, c)
		name := r.files[rnd.IntN(len(r.files))]
		var at, size int
		var bit byte = 1 << rnd.IntN(8)
		r.edit(t, name, func(b []byte) []byte {
			size = len(b)
			at = rnd.IntN(size)
			if rnd.IntN(2) == 0 { // headers are at the beginnings of files
				at = rnd.IntN(min(size, 4<<10))
			}
			b[at] ^= bit
			return b
		})

		outcomes[r.resume(t, in)]++
		if t.Failed() {
			t.Fatalf("after bit %#x of byte %d of %d of %s was flipped", bit, at, size, name)
		}
		if err := os.RemoveAll(r.dir); err != nil {
			t.Fatal(err)
		}
	}
	for o, n := range outcomes {
		t.Logf("%3d %s", n, o)
	}
}

// TestTornFiles truncates, empties and removes each file of the state in turn, and replaces it by a directory.
func TestTornFiles(t *testing.T) {
	t.Parallel()
	writers.Each(t, testTornFiles)
}

func testTornFiles(t *testing.T) {
	t.Parallel()
	in := newInput(t, faultFlights, false)
	c := runHalf(t, in)
	files := copyRun(t, c).files
	for _, name := range files[:min(len(files), long.Cases(2, 2, len(files)))] {
		for how, damage := range map[string]func(path string, size int64) error{
			"half":    func(path string, size int64) error { return os.Truncate(path, size/2) },
			"empty":   func(path string, _ int64) error { return os.Truncate(path, 0) },
			"removed": func(path string, _ int64) error { return os.Remove(path) },
			"a directory": func(path string, _ int64) error {
				if err := os.Remove(path); err != nil {
					return err
				}
				return os.Mkdir(path, 0o777)
			},
		} {
			t.Run(name+" "+how, func(t *testing.T) {
				r := copyRun(t, c)
				path := filepath.Join(r.State, name)
				info, err := os.Stat(path)
				if err != nil {
					t.Fatal(err)
				}
				if err := damage(path, info.Size()); err != nil {
					t.Fatal(err)
				}
				r.resume(t, in)
			})
		}
	}
}

// TestStateUnreadable removes the permission to read each file in turn.
func TestStateUnreadable(t *testing.T) {
	t.Parallel()
	if os.Getuid() == 0 {
		t.Skip("root may read all files")
	}
	in := newInput(t, faultFlights, false)
	c := runHalf(t, in)
	for _, name := range copyRun(t, c).files {
		t.Run(name, func(t *testing.T) {
			r := copyRun(t, c)
			if err := os.Chmod(filepath.Join(r.State, name), 0); err != nil {
				t.Fatal(err)
			}
			r.resume(t, in)
		})
	}
}

// TestRestoresEarlierCheckpoint restores a checkpoint before the latest. The flow refuses that while output of later
// checkpoints is in place.
func TestRestoresEarlierCheckpoint(t *testing.T) {
	t.Parallel()
	in := newInput(t, faultFlights, false)
	c := runHalf(t, in)
	newer := outputOfFourth(t, c)
	c.From = 3
	mustFail(t, c, ` out"`, c.Out, "move away all files of checkpoints after 3")
	in.want.checkVisible(t, c.Out)
	for _, f := range newer {
		if err := os.Rename(f, filepath.Join(t.TempDir(), filepath.Base(f))); err != nil {
			t.Fatal(err)
		}
	}
	mustEnd(t, c)
	in.want.checkAll(t, c.Out)
}
