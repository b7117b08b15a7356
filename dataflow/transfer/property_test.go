package transfer

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// changeRandomly creates, changes, replaces, renames or removes a file.
func changeRandomly(t *testing.T, r *rand.Rand, dir string) {
	t.Helper()
	name := func() string { return fmt.Sprintf("%d/%d", r.IntN(2), r.IntN(4)) }
	file := name()
	path := filepath.Join(dir, file)
	content, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}

	filler := string(rune('a' + r.IntN(26)))
	switch r.IntN(6) {
	case 0: // grows
		write(t, dir, file, string(content)+strings.Repeat(filler, r.IntN(30)))
	case 1: // shrinks
		write(t, dir, file, string(content[:r.IntN(len(content)+1)]))
	case 2: // is written in place with the same size
		write(t, dir, file, strings.Repeat(filler, len(content)))
	case 3: // is replaced
		write(t, dir, ".new", strings.Repeat(filler, r.IntN(60)))
		write(t, dir, file, "")
		err = os.Rename(filepath.Join(dir, ".new"), path)
	case 4:
		write(t, dir, file, string(content))
		other := name()
		write(t, dir, other, "")
		err = os.Rename(path, filepath.Join(dir, other))
	case 5:
		err = os.Remove(path)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
}

// TestChangesAndRestarts changes files at random while they are sent, and restarts from random
// checkpoints. In the end a receiver must have the current content of each file, and never a
// mixture.
func TestChangesAndRestarts(t *testing.T) {
	long.Gate(t)
	for seed := range uint64(long.Cases(20, 60, 1000)) {
		r := rand.New(rand.NewPCG(seed, 1))
		s := newSending(t, UntilEnd(), ChunkSize(1+r.IntN(20)), Settle(time.Duration(r.IntN(3))*time.Second))
		got, checkpoints := receiver{}, [][]operator.Committed{nil}
		contents := map[[2]string]bool{} // that each path has had
		change := func() {
			changeRandomly(t, r, s.dir)
			for path, content := range filesIn(t, s.dir) {
				contents[[2]string{path, content}] = true
			}
		}
		for range r.IntN(8) {
			change()
		}
		s.start(nil)

		for range 60 {
			switch lane := r.IntN(lanes); {
			case r.IntN(4) == 0:
				change()
			case r.IntN(12) == 0:
				s.start(checkpoints[r.IntN(len(checkpoints))])
			case !s.lanes[lane].Done:
				got.add(s.read(lane)...)
				checkpoints = append(checkpoints, slices.Clone(s.lanes))
			}
		}
		s.start(checkpoints[r.IntN(len(checkpoints))])
		got.add(s.readAll()...)

		for path, want := range filesIn(t, s.dir) {
			if versions := got.whole(t, path); len(versions) == 0 || versions[len(versions)-1] != want {
				t.Errorf("seed %d: %s: the receiver has %q, want %q at last", seed, path, versions, want)
			}
		}
		for path := range got {
			for _, content := range got.whole(t, path) {
				if !contents[[2]string{path, content}] {
					t.Errorf("seed %d: %s: received %q, which the file never contained", seed, path, content)
				}
			}
		}
	}
}

// filesIn returns the contents of the files in a directory by their paths.
func filesIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, path))
		files[path] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
