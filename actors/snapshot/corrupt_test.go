package snapshot

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/writers"
)

// publishSix publishes checkpoints 1 to 6 in several volumes. Each but the first refers to some segments of the one
// before.
func publishSix(t *testing.T, s *Store) {
	o := begin(t, s)
	var refs []Ref
	for id := uint64(1); id <= 6; id++ {
		fresh := o.write(t, id, 20<<10, groupsUpTo(16)...)
		refs = append(fresh, refs[:min(len(refs), 16)]...)
		o.publish(t, id, refs)
	}
}

// TestDamage flips a bit in a random file, truncates it or removes it, in a closed directory and in one that a crash
// has left. A restart must get the bytes that were written, or an error.
func TestDamage(t *testing.T) {
	t.Parallel()
	writers.Each(t, testDamage)
}

func testDamage(t *testing.T) {
	t.Parallel()
	rounds := long.Cases(10, 60, 200)
	closed, crashed := t.TempDir(), t.TempDir()
	s, err := Open(testConfig(t, closed))
	if err != nil {
		t.Fatal(err)
	}
	publishSix(t, s)
	copyOpenDir(t, crashed, closed)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	rng := rand.New(rand.NewPCG(1, 2))
	var outcomes struct{ refused, fellBack, whole int }
	for round := range rounds {
		from := []string{closed, crashed}[round%2]
		dir := filepath.Join(t.TempDir(), "state")
		if err := os.CopyFS(dir, os.DirFS(from)); err != nil {
			t.Fatal(err)
		}

		damage := damageFile(t, dir, rng)
		id, damaged := restoreDamaged(t, dir)
		switch {
		case id == 0:
			outcomes.refused++
		case id < 6:
			outcomes.fellBack++
			if !damaged && from == closed {
				t.Errorf("%s: fell back to checkpoint %d and reported no damage", damage, id)
			}
		default:
			outcomes.whole++
		}
		if t.Failed() {
			t.Fatalf("round %d: %s", round, damage)
		}
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("%d rounds: %+v", rounds, outcomes)
}

// damageFile damages a random file and returns a description of the damage.
func damageFile(t *testing.T, dir string, rng *rand.Rand) string {
	t.Helper()
	var files []string
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && d.Name() != lockName {
			files = append(files, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	path := files[rng.IntN(len(files))]
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	used := len(bytes.TrimRight(b, "\x00"))
	at := rng.IntN(used + 1)
	how := "flip a bit of"
	switch kind := rng.IntN(10); {
	case kind == 0:
		how, b = "cut", b[:at]
	case kind == 1:
		how, b = "remove", nil
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	case at < len(b):
		b[at] ^= 1 << rng.IntN(8)
	}

	if how != "remove" {
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return fmt.Sprintf("%s %s at byte %d", how, strings.TrimPrefix(path, dir), at)
}

// restoreDamaged restores as a restart does: it tries the latest checkpoint until one can be read completely, and
// returns its number. It returns 0 if no checkpoint can be restored.
func restoreDamaged(t *testing.T, dir string) (id uint64, damaged bool) {
	t.Helper()
	s, err := Open(testConfig(t, dir))
	if err != nil {
		if !strings.Contains(err.Error(), dir) {
			t.Errorf("the error does not name the directory: %v", err)
		}
		return 0, true
	}
	defer func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()

	for range 10 {
		m, damage, err := s.Latest(nil)
		damaged = damaged || len(damage) > 0
		if err != nil {
			if !errors.Is(err, ErrDamaged) || len(damage) == 0 {
				t.Errorf("Latest: got damage %v, error %v", damage, err)
			}
			return 0, true
		}
		if m == nil {
			t.Error("Latest: got no checkpoint and no error, as in a fresh directory")
			return 0, damaged
		}
		if readAll(t, s, m) {
			return m.ID, damaged
		}
	}
	t.Error("Latest keeps returning checkpoints that cannot be read")
	return 0, true
}

// readAll reports whether all segments of a checkpoint can be read. Wrong bytes fail the test.
func readAll(t *testing.T, s *Store, m *Manifest) bool {
	ok := true
	for r := range m.Refs() {
		b, err := s.Read(*r, nil)
		if err != nil {
			var d Damage
			if !errors.As(err, &d) || d.Step != "count" || d.Checkpoint != r.Checkpoint {
				t.Errorf("Read: the error does not name the segment: %v", err)
			}
			ok = false
		} else if !bytes.Equal(b, content(r.Checkpoint, int(r.KeyGroup), int(r.Bytes))) {
			t.Errorf("Read returned wrong bytes for %+v", r)
		}
	}
	return ok
}

// TestNumbersAfterLoss removes the catalogue, the newest manifest or both. The store must continue from the newest
// whole checkpoint and use no number twice.
func TestNumbersAfterLoss(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	writers.Each(t, testNumbersAfterLoss)
}

func testNumbersAfterLoss(t *testing.T) {
	t.Parallel()
	for _, lose := range [][]string{
		{catalogueName},
		{manifestPrefix + "00000006"},
		{catalogueName, manifestPrefix + "00000006"},
	} {
		t.Run(strings.Join(lose, " "), func(t *testing.T) { continueWithout(t, lose) })
	}
}

func continueWithout(t *testing.T, lose []string) {
	dir := t.TempDir()
	s := openTest(t, dir)
	publishSix(t, s)
	old := s.catalogue().generation
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	for _, name := range lose {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}

	s = openTest(t, dir)
	m, damage, err := s.Latest(nil)
	if err != nil || len(damage) == 0 || m == nil || m.ID < 5 {
		t.Fatalf("Latest: got %v, damage %v, error %v", m, damage, err)
	}
	checkWhole(t, s, m)
	if n := s.NextCheckpoint(); n <= 6 {
		t.Errorf("NextCheckpoint: got %d, want more than 6", n)
	}

	o := begin(t, s)
	if o.g <= old {
		t.Errorf("generation: got %d after %d", o.g, old)
	}
	id := s.NextCheckpoint()
	for range 4 { // until the damaged checkpoints are retired
		o.publish(t, id, o.write(t, id, 100, 1))
		collect(t, s)
		id++
	}
	if m := latest(t, s); m.ID != id-1 {
		t.Errorf("Latest: got %d, want %d", m.ID, id-1)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if n := openTest(t, dir).NextCheckpoint(); n != id {
		t.Errorf("NextCheckpoint after recovery: got %d, want %d", n, id)
	}
}

// TestForeignKeys adds a volume with keys that are not of segments. The store must report it as damaged and read the
// other volumes.
func TestForeignKeys(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, err := Open(testConfig(t, dir))
	if err != nil {
		t.Fatal(err)
	}
	publishSix(t, s)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	v, err := volume.Create(volume.Disk{}, volumeDir(dir, 99), 1<<20, 1<<20, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := v.Write([]volume.Record{{Key: []byte("key"), Value: []byte("value")}}); err != nil {
		t.Fatal(err)
	}
	if err := v.Close(); err != nil {
		t.Fatal(err)
	}

	if s, err = Open(testConfig(t, dir)); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if len(s.index.unreadable) != 1 || !strings.Contains(s.index.unreadable[0].Error(), "not of segments") {
		t.Errorf("got damage %v, want the volume with another kind of keys", s.index.unreadable)
	}
	if m, _, err := s.Latest(nil); err != nil || m == nil || m.ID != 6 {
		t.Errorf("latest: got %+v, error %v, want checkpoint 6", m, err)
	}
}

// TestDamagedCatalogueFencesNobody begins the generation that a cluster has chosen, which does not know of the damage.
func TestDamagedCatalogueFencesNobody(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t, t.TempDir())
	s, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	publishSix(t, s)
	last := s.Generation()
	if err := errors.Join(s.Close(), os.WriteFile(filepath.Join(cfg.Dir, catalogueName), []byte("?"), 0o600)); err != nil {
		t.Fatal(err)
	}

	if s, err = Open(cfg); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for i, g := range []Generation{last, last + 1, last + 1} {
		if _, err := s.Begin(t.Context(), g); errors.Is(err, ErrFenced) == (i == 1) {
			t.Errorf("call %d, with generation %d after %d: got %v", i, g, last, err)
		}
	}
}
