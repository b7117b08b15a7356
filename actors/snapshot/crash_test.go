package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/test/kit/writers"
)

// TestUnfinishedVolume opens a directory with a volume whose creation a crash has interrupted. The volume is empty,
// so it must be removed and not reported as damage.
func TestUnfinishedVolume(t *testing.T) {
	t.Parallel()
	writers.Each(t, testUnfinishedVolume)
}

func testUnfinishedVolume(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := openTest(t, dir)
	o := begin(t, s)
	o.publish(t, 1, o.write(t, 1, 500, 1, 2, 3))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	next := volumeDir(dir, 2)
	if err := os.MkdirAll(filepath.Join(next, "writing"), 0o700); err != nil {
		t.Fatal(err)
	}

	s = openTest(t, dir)
	checkWhole(t, s, latest(t, s))
	collect(t, s)
	if _, err := os.Stat(next); !os.IsNotExist(err) {
		t.Errorf("the unfinished volume is still there: %v", err)
	}
}

// TestCutOffAnywhere copies the directory before each disk access of Publish and Collect, as if the process had ended
// there. Each copy must have the new checkpoint or the one before, whole, and no damage.
func TestCutOffAnywhere(t *testing.T) {
	t.Parallel()
	writers.Each(t, testCutOffAnywhere)
}

func testCutOffAnywhere(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t, t.TempDir())
	cfg.Retain = 1
	var copies []string
	copying := false
	cfg.disk.Fault = writers.Fault(t, func(string, string) error {
		if copying {
			dir := filepath.Join(t.TempDir(), "state")
			copyOpenDir(t, dir, cfg.Dir)
			copies = append(copies, dir)
		}
		return nil
	})
	s, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	o := begin(t, s)
	o.publish(t, 1, o.write(t, 1, 500, 1, 2, 3))
	refs := o.write(t, 2, 500, 1, 2, 3)

	copying = true
	o.publish(t, 2, refs)
	published := len(copies)
	collect(t, s)
	copying = false
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	for i, dir := range copies {
		s := openTest(t, dir)
		m := latest(t, s)
		if m == nil || m.ID != 2 && i >= published {
			t.Fatalf("before disk access %d: got checkpoint %+v", i, m)
		}
		checkWhole(t, s, m)
	}
	if published < 5 || len(copies) < published+5 {
		t.Errorf("%d disk accesses, %d of them of Publish: want at least 5 of each", len(copies), published)
	}
}

// TestMoveIsCutOff makes the directory that a power cut leaves while segments are moved: they are in two volumes, but
// in the second one their values have not reached the disk. The store must read them from the first.
func TestMoveIsCutOff(t *testing.T) {
	t.Parallel()
	writers.Each(t, testMoveIsCutOff)
}

func testMoveIsCutOff(t *testing.T) {
	t.Parallel()
	s := openTest(t, t.TempDir())
	o := begin(t, s)
	refs := o.write(t, 1, 500, groupsUpTo(10)...)
	o.publish(t, 1, refs)

	s.mu.Lock()
	_, err := s.rotate(nil)
	for _, r := range refs {
		k := r.key()
		value, _, readErr := s.readSegment(k, nil)
		if err = errors.Join(err, readErr); err == nil {
			_, _, err = s.appendRecords([]volume.Record{{Key: k[:], Value: value}})
		}
	}
	s.mu.Unlock()
	if err != nil {
		t.Fatal(err)
	}

	dir := filepath.Join(t.TempDir(), "state")
	copyOpenDir(t, dir, s.cfg.Dir)
	values := filepath.Join(volumeDir(dir, 2), "000001.vlog")
	if err := os.WriteFile(values, make([]byte, 10_000), 0o600); err != nil {
		t.Fatal(err)
	}
	left := openTest(t, dir)
	checkWhole(t, left, latest(t, left))
}

// copyOpenDir copies the directory of an open store, as a crash would leave it. The store may be sealing a volume in
// the background, so copyOpenDir tries again until the names and sizes of all files are the same before and after a
// copy.
func copyOpenDir(t testing.TB, to, from string) {
	t.Helper()
	for range 1000 {
		before, err := listing(from)
		if err == nil {
			err = os.CopyFS(to, os.DirFS(from))
		}
		after, err2 := listing(from)
		if err = errors.Join(err, err2); err == nil && slices.Equal(before, after) {
			return
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
		if err := os.RemoveAll(to); err != nil {
			t.Fatal(err)
		}
	}
	t.Fatalf("%s has changed during each of 1000 copies", from)
}

// listing returns the path and size of every file below dir.
func listing(dir string) (files []string, err error) {
	err = fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			files = append(files, fmt.Sprint(path, " ", info.Size()))
		}
		return err
	})
	return files, err
}
