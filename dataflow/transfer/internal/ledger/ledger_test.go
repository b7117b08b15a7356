package ledger

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestLedger compares a ledger with a map, through restarts, torn records and compactions.
func TestLedger(t *testing.T) {
	long.Gate(t)
	path, r := filepath.Join(t.TempDir(), "ledger"), rand.New(rand.NewPCG(1, 1))
	want := map[string]uint64{}
	for round := range 5 {
		l := New(path)
		for range minCompacted / 3 {
			file, version := fmt.Sprint(r.IntN(5000)), r.Uint64()
			l.Add(file, version)
			want[file] = max(want[file], version)
		}
		if err := errors.Join(l.Sync(), l.Load()); err != nil {
			t.Fatal(err)
		}
		for file, version := range want {
			if got := l.Version(file); got != version {
				t.Fatalf("round %d: %s has the version %d, want %d", round, file, got, version)
			}
		}

		content, err := os.ReadFile(path)
		if err := errors.Join(err, os.WriteFile(path, append(content, "torn"...), 0o666)); err != nil {
			t.Fatal(err)
		}
		if len(content) > minCompacted*recordSize {
			t.Fatalf("round %d: the file has %d bytes", round, len(content))
		}
	}
}
