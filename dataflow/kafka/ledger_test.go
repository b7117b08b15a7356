package kafka

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// ledgerIn opens the ledger in a directory.
func ledgerIn(t *testing.T, dir string, at operator.Site, isComplete bool) *ledger {
	t.Helper()
	at.Dir = func() (string, error) { return dir, nil }
	l, err := openLedger(site{at}, isComplete)
	must(t, err)
	return l
}

// TestLedgerAgainstModel draws commits, checkpoints and restarts. After each, it asks the files what a start
// after a crash would ask. Only synced files say what is written, so that part also holds for a power cut.
func TestLedgerAgainstModel(t *testing.T) {
	t.Parallel()
	dir, random := t.TempDir(), rand.New(rand.NewPCG(1, 2))
	at := operator.Site{Generation: 1}
	l := ledgerIn(t, dir, at, true)
	var n, written uint64 // the latest commit, and the latest with records
	isCheckpoint := map[uint64]bool{}
	for range 200 {
		n += 1 + random.Uint64N(3)
		isCheckpoint[n] = random.IntN(4) == 0
		k := token{ID: fmt.Sprintf("out/%d/0/1", at.Generation), Checkpoint: n}
		if random.IntN(2) == 0 {
			written = n
			must(t, l.noteWritten("t", n, !isCheckpoint[n]))
			must(t, l.noteCommitted(k, false))
		} else {
			w := writer[string]{sink: &sink[string]{ledger: l}}
			if p, _ := w.PrepareAt(operator.Barrier{Checkpoint: n, Interim: !isCheckpoint[n]}); p != nil {
				_, err := p.Persist(t.Context())
				must(t, err)
			}
		}

		at.Kept = append(at.Kept[max(0, len(at.Kept)-8):], n)
		for _, at.Restored = range at.Kept {
			next := ledgerIn(t, dir, at, false)
			got, want := next.isUntouched("t"), written <= at.Restored
			if got != want && (got || isCheckpoint[at.Restored]) {
				t.Fatalf("at %d, with records in %d: untouched since %d is %t", n, written, at.Restored, got)
			}
			if _, ok := next.committed(k); ok != (written == n) {
				t.Fatalf("at %d, with records in %d: committed is %t", n, written, ok)
			}
		}
		if random.IntN(10) == 0 {
			at.Generation++
			l = ledgerIn(t, dir, at, true)
		}
	}
}

// TestTornCommits overwrites a part of the file, as a power cut may. It must show no commit that was not made.
func TestTornCommits(t *testing.T) {
	t.Parallel()
	f := commitFile{path: filepath.Join(t.TempDir(), "commits")}
	before := map[string]commitEntry{"a/": {Checkpoint: 19}, "b/": {Checkpoint: 19}}
	after := map[string]commitEntry{"a/": {Checkpoint: 20}}
	contentOf := func(entries map[string]commitEntry) []byte {
		must(t, f.write(entries))
		content, err := os.ReadFile(f.path)
		must(t, err)
		return content
	}
	old, fresh := contentOf(before), contentOf(after)
	for n := range len(fresh) + 1 {
		must(t, os.WriteFile(f.path, append(fresh[:n:n], old[n:]...), 0o600))
		got := map[string]commitEntry{}
		must(t, f.mergeInto(got))
		if !maps.Equal(got, after) && (n == len(fresh) || len(got) > 0 && !maps.Equal(got, before)) {
			t.Errorf("with %d of %d new bytes, the file has %v", n, len(fresh), got)
		}
	}
}

// TestReleasedLedger reads a ledger of a release without commits between checkpoints.
func TestReleasedLedger(t *testing.T) {
	const text = `{"generation":2,"since":0,"written":{"t":7},"committed":{"flyball/s/out/2/0/":{"checkpoint":7}}}`
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "ledger.json"), []byte(text), 0o600))
	for from, want := range map[uint64]bool{6: false, 7: true} {
		l := ledgerIn(t, dir, operator.Site{Generation: 3, Restored: from, Kept: []uint64{6, 7, 8}}, false)
		if _, ok := l.committed(token{ID: "flyball/s/out/2/0/1", Checkpoint: 7}); !ok || l.isUntouched("t") != want {
			t.Errorf("from %d: committed is %t, and untouched %t", from, ok, l.isUntouched("t"))
		}
	}
}
