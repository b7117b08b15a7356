package snapshot

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/test/kit/platform"
	"github.com/flyball-stream/flyball/test/kit/writers"
)

// describeDir returns the names, modes, modification times and contents of all files below dir.
func describeDir(t *testing.T, dir string) string {
	t.Helper()
	var b strings.Builder
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		fi, err := e.Info()
		if err != nil {
			return err
		}
		fmt.Fprintln(&b, path, fi.Mode(), fi.ModTime())
		if fi.Mode().IsRegular() {
			data, err := os.ReadFile(path)
			fmt.Fprintf(&b, "%d %x\n", len(data), sha256.Sum256(data))
			return err
		}
		return nil
	})

	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// TestView views a closed directory and one that a crash has left. The view must show the same latest checkpoint as
// Open and change nothing.
func TestView(t *testing.T) { writers.Each(t, testView) }

func testView(t *testing.T) {
	platform.SetTempDir(t, filepath.Join(t.TempDir(), "missing"))
	dir := t.TempDir()
	s, err := Open(testConfig(t, dir))
	if err != nil {
		t.Fatal(err)
	}
	o := begin(t, s)
	for id := uint64(1); id <= 4; id++ {
		o.publish(t, id, o.write(t, id, 300_000, 1, 2, 3))
	}
	o.write(t, 5, 1000, 1) // never published
	if _, err := View(testConfig(t, dir)); !errors.Is(err, ErrLocked) || !strings.Contains(err.Error(), dir) {
		t.Errorf("while it is open: got %v, want ErrLocked and the path", err)
	}

	crashed := filepath.Join(t.TempDir(), "crashed")
	copyOpenDir(t, crashed, dir)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(crashed, link); err != nil {
		link = crashed // Windows wants a privilege
	}
	for path, dir := range map[string]string{dir: dir, crashed: crashed, link: crashed} {
		before := describeDir(t, dir)
		v, err := View(testConfig(t, path))
		if err != nil {
			t.Fatal(err)
		}
		if m := latest(t, v); m == nil || m.ID != 4 {
			t.Errorf("latest: got %v, want checkpoint 4", m)
		} else {
			checkWhole(t, v, m)
		}

		// The fold of a commit log writes in this way.
		inView := begin(t, v)
		inView.publish(t, 9, inView.write(t, 9, 300_000, 1, 2, 3))
		if m := latest(t, v); m.ID != 9 {
			t.Errorf("latest after a write: got %d, want 9", m.ID)
		} else {
			checkWhole(t, v, m)
		}
		if err := errors.Join(v.Collect(t.Context()), v.Scrub(t.Context(), FullSpeed), v.firstDamage()); err != nil {
			t.Error(err)
		}

		opened := filepath.Join(t.TempDir(), "opened")
		copyOpenDir(t, opened, dir)
		s := openTest(t, opened)
		if m := latest(t, s); m.ID != 4 {
			t.Errorf("latest of Open: got %d, want 4", m.ID)
		}

		if err := v.Close(); err != nil {
			t.Error(err)
		}
		if after := describeDir(t, dir); after != before {
			t.Errorf("the directory has changed from\n%sto\n%s", before, after)
		}
	}
}

// TestViewDoesNotLockOut opens a directory for a flow while a view of it is open.
func TestViewDoesNotLockOut(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(testConfig(t, dir))
	if err != nil {
		t.Fatal(err)
	}
	o := begin(t, s)
	o.publish(t, 1, o.write(t, 1, 1000, 1))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	v, err := View(testConfig(t, dir))
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	openTest(t, dir)
}

// TestCheckpoints lists the checkpoints of a directory while it is open and after it was closed.
func TestCheckpoints(t *testing.T) {
	t.Parallel()
	dir, log := t.TempDir(), slog.New(slog.NewTextHandler(t.Output(), nil))
	if _, err := Checkpoints(dir, log); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("an empty directory: got %v", err)
	}

	s, err := Open(testConfig(t, dir))
	if err != nil {
		t.Fatal(err)
	}
	if all, err := Checkpoints(dir, log); len(all) > 0 || err != nil {
		t.Errorf("before the first one: got %v, error %v", numbersOf(all), err)
	}

	o := begin(t, s)
	for id := uint64(1); id <= 3; id++ {
		o.publish(t, id, o.write(t, id, 1000, 1, 2))
	}
	before := describeDir(t, dir)
	all, err := Checkpoints(dir, log)
	if err != nil || !slices.Equal(numbersOf(all), []uint64{1, 2, 3}) || len(all[2].Tasks) != 1 {
		t.Errorf("while it is open: got %v, error %v, want 1 to 3", numbersOf(all), err)
	}
	if after := describeDir(t, dir); after != before {
		t.Errorf("the directory has changed from\n%sto\n%s", before, after)
	}

	if err := os.WriteFile(s.manifestPath(2), []byte("torn"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, when := range []string{"while it is open", "closed"} {
		all, err := Checkpoints(dir, log)
		d, damaged := errors.AsType[Damage](err)
		if !damaged || d.Checkpoint != 2 || !slices.Equal(numbersOf(all), []uint64{1, 3}) {
			t.Errorf("%s, with damage: got %v, error %v, want 1 and 3, and 2 in the error", when, numbersOf(all), err)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestCheckpointsWhileRetired retires a checkpoint while the manifests are being read.
func TestCheckpointsWhileRetired(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := openTest(t, dir)
	o := begin(t, s)
	for id := uint64(1); id <= 3; id++ {
		o.publish(t, id, o.write(t, id, 1000, 1))
	}
	d := volume.Disk{Fault: func(call, path string) error {
		if call == "open" && path == s.manifestPath(2) {
			return s.Delete(2, false)
		}
		return nil
	}}
	all, err := readListed(d, dir)
	if err != nil || !slices.Equal(numbersOf(all), []uint64{1, 3}) {
		t.Errorf("got %v, error %v, want 1 and 3", numbersOf(all), err)
	}
}

func TestViewRefuses(t *testing.T) {
	t.Parallel()
	if _, err := View(testConfig(t, filepath.Join(t.TempDir(), "none"))); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("no directory: got %v", err)
	}

	dir := t.TempDir()
	if _, err := View(testConfig(t, dir)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("an empty directory: got %v", err)
	}

	if err := os.WriteFile(filepath.Join(dir, "photo.jpg"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := View(testConfig(t, dir)); err == nil || !strings.Contains(err.Error(), "photo.jpg") {
		t.Errorf("a foreign directory: got %v", err)
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) != 1 {
		t.Errorf("the foreign directory has %v, %v", files, err)
	}

	s, err := Open(testConfig(t, t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	other := s.cfg
	other.Flow = "other"
	if _, err := View(other); err == nil || !strings.Contains(err.Error(), `flow "wordcount"`) {
		t.Errorf("another flow's: got %v", err)
	}
}

// TestOtherFormat opens a directory whose catalogue has the format of another release. Open must refuse it: if it took
// the catalogue for damaged, it would replace it.
func TestOtherFormat(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, err := Open(testConfig(t, dir))
	if err != nil {
		t.Fatal(err)
	}
	o := begin(t, s)
	o.publish(t, 1, o.write(t, 1, 1000, 1))
	old, err := EncodeRecord(&struct{ generation string }{"first"})
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, catalogueName), old, 0o600)
	}
	if err := errors.Join(err, s.Close()); err != nil {
		t.Fatal(err)
	}
	for name, open := range map[string]func(Config) (*Store, error){"Open": Open, "View": View} {
		_, err := open(testConfig(t, dir))
		if err == nil || !strings.Contains(err.Error(), "state of another format") ||
			!strings.Contains(err.Error(), "the release that wrote it") || !strings.Contains(err.Error(), dir) {
			t.Errorf("%s: got %v, want an error that says what to do", name, err)
		}
	}
}
