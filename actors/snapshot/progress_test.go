package snapshot

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
)

func collect(t *testing.T, s *Store) {
	t.Helper()
	if err := s.Collect(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// TestCollectAfterCrash collects in a directory whose process was killed during a checkpoint. Only the volume with the
// published checkpoint must stay.
func TestCollectAfterCrash(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	left, dir := t.TempDir(), filepath.Join(t.TempDir(), "state")
	s := openTest(t, left)
	o := begin(t, s)
	o.publish(t, 1, o.write(t, 1, 50<<10, groupsUpTo(10)...))
	o.write(t, 2, 64<<10, groupsUpTo(200)...) // never published
	copyOpenDir(t, dir, left)

	s = openTest(t, dir)
	if n := usageOf(s).volumes; n < 5 {
		t.Fatalf("there are %d volumes: the test needs more", n)
	}
	collect(t, s)
	if n := usageOf(s).volumes; n != 1 {
		t.Errorf("volumes: got %d, want the one with checkpoint 1", n)
	}
	checkWhole(t, s, latest(t, s))
}

// TestCollectUnreadableManifest retires a checkpoint whose manifest was damaged after the store was opened. Its volume
// must be removed.
func TestCollectUnreadableManifest(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	cfg := testConfig(t, t.TempDir())
	cfg.Retain = 1
	s, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()

	o := begin(t, s)
	o.publish(t, 1, o.write(t, 1, 30<<10, groupsUpTo(20)...))
	first := s.index.active
	damageManifest(t, s, 1)

	for id := uint64(2); id < 8; id++ {
		o.publish(t, id, o.write(t, id, 60<<10, groupsUpTo(40)...))
		collect(t, s)
	}
	if _, err := os.Stat(first.dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the volume of the retired checkpoint: got error %v, want that it does not exist", err)
	}
	checkWhole(t, s, latest(t, s))
}

// TestManifestReadableAgain retires a checkpoint whose manifest was unreadable when the store was opened and is
// readable now. A later checkpoint that refers to its segments must keep them.
func TestManifestReadableAgain(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t, t.TempDir())
	s, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	o := begin(t, s)
	refs := o.write(t, 1, 30<<10, groupsUpTo(10)...)
	o.publish(t, 1, refs)
	o.publish(t, 2, append(o.write(t, 2, 30<<10, 10), refs...))
	repair := damageManifest(t, s, 1)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = openTest(t, cfg.Dir)
	if _, err := s.Load(1); err == nil {
		t.Fatal("Load of a damaged manifest: got nil")
	}

	repair()
	if _, err := s.Load(1); err == nil {
		t.Error("Load of a manifest whose segments may be gone: got nil")
	}
	if err := s.Delete(1, false); err != nil {
		t.Fatal(err)
	}
	collect(t, s)
	m := latest(t, s)
	if m.ID != 2 {
		t.Fatalf("Latest: got checkpoint %d, want 2", m.ID)
	}
	checkWhole(t, s, m)
}

// damageManifest changes a byte of a manifest while the store is open. The returned function changes it back.
func damageManifest(t *testing.T, s *Store, id uint64) (repair func()) {
	t.Helper()
	path := s.manifestPath(id)
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	overwrite(t, path, 9, ^b[9])
	return func() { overwrite(t, path, 9, b[9]) }
}

func overwrite(t *testing.T, path string, at int64, b byte) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte{b}, at); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}
