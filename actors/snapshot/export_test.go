package snapshot

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestExport exports the second of three checkpoints and imports it into another directory, where checkpoint 3 follows.
func TestExport(t *testing.T) {
	t.Parallel()
	mounted := t.TempDir()
	if err := os.Mkdir(filepath.Join(mounted, "lost+found"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Run("new", func(t *testing.T) { testExport(t, filepath.Join(t.TempDir(), "new", "state")) })
	t.Run("mount point", func(t *testing.T) { testExport(t, mounted) })
}

func testExport(t *testing.T, dir string) {
	s := openTest(t, t.TempDir())
	o := begin(t, s)
	for id := uint64(1); id <= 3; id++ {
		o.publish(t, id, o.write(t, id, 10_000, 1, 2, 3))
	}
	var archive bytes.Buffer
	if err := s.Export(t.Context(), 2, &archive); err != nil {
		t.Fatal(err)
	}

	cfg := testConfig(t, dir)
	if _, err := Import(t.Context(), cfg, bytes.NewReader(archive.Bytes())); err != nil {
		t.Fatal(err)
	}
	to := openTest(t, cfg.Dir)
	if to.ID() != s.ID() {
		t.Errorf("identity of the imported directory: got %s, want %s", to.ID(), s.ID())
	}
	m := latest(t, to)
	if m.ID != 2 {
		t.Fatalf("got checkpoint %d, want 2", m.ID)
	}
	checkWhole(t, to, m)
	next := begin(t, to)
	next.publish(t, 3, next.write(t, 3, 1000, 1))

	if _, err := Import(t.Context(), cfg, &archive); err == nil || !strings.Contains(err.Error(), "new directory") {
		t.Errorf("Import into a directory in use: got %v", err)
	}
}

// TestImportDamaged imports truncated archives and one with a changed byte. Import must refuse them and leave no files.
func TestImportDamaged(t *testing.T) {
	t.Parallel()
	s := openTest(t, t.TempDir())
	o := begin(t, s)
	o.publish(t, 1, o.write(t, 1, 1000, 1, 2))
	var archive bytes.Buffer
	if err := s.Export(t.Context(), 1, &archive); err != nil {
		t.Fatal(err)
	}
	cfg := testConfig(t, filepath.Join(t.TempDir(), "state"))
	for at := 0; at < archive.Len()-1024; at += 256 { // the end is two empty blocks
		cut := archive.Bytes()[:at]
		if _, err := Import(t.Context(), cfg, bytes.NewReader(cut)); err == nil {
			t.Fatalf("Import of an archive of %d bytes, truncated to %d: got nil, want an error", archive.Len(), at)
		}
	}

	i := bytes.Index(archive.Bytes(), content(1, 2, 1000))
	archive.Bytes()[i+500] ^= 1
	if _, err := Import(t.Context(), cfg, &archive); err == nil || !strings.Contains(err.Error(), "key group 2") {
		t.Errorf("Import of an archive with a changed byte: got %v, want an error that names key group 2", err)
	}
	if left, err := os.ReadDir(filepath.Dir(cfg.Dir)); err != nil || len(left) > 0 {
		t.Errorf("Import has left the files %v, error %v", left, err)
	}
}
