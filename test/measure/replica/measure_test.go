package main

import (
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/port"
)

// TestMain runs the command if a trial has started this program as another process.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "-trial" {
		main()
		return
	}
	m.Run()
}

// TestWays copies the same log in each way and compares the file on the disk of the backup.
func TestWays(t *testing.T) {
	log := make([]byte, 300_001)
	_, _ = rand.NewChaCha8([32]byte{}).Read(log)
	for _, w := range []way{replicaWay, connectWay, framesWay} {
		t.Run(string(w), func(t *testing.T) {
			dir, order := t.TempDir(), trial{Way: w, Block: 10_000, Sync: 50_000, Log: int64(len(log))}
			address, end, err := order.keep(dir)
			if err != nil {
				t.Fatal(err)
			}
			defer end()
			order.Backup = address
			to, err := order.open()
			if err != nil {
				t.Fatal(err)
			}
			defer to.Close()
			r, err := order.copy(log, to)
			if err != nil || r.Bytes != order.Log {
				t.Fatalf("copied %d bytes, error %v", r.Bytes, err)
			}
			path := "log"
			if w == replicaWay {
				path = "measured/log/state/volume/log"
			}
			if got, err := os.ReadFile(filepath.Join(dir, path)); err != nil || !bytes.Equal(got, log) {
				t.Errorf("the backup has another log of %d bytes, error %v", len(got), err)
			}
		})
	}
}

// TestBackupIsMissing checks that a trial without its backup fails.
func TestBackupIsMissing(t *testing.T) {
	for _, of := range sections {
		for _, w := range of.ways() {
			order := trial{
				Section: of, Way: w, Block: 1000, Sync: 1000, Log: 1000, Checkpoints: 1, Interval: time.Millisecond,
				Backup: port.Reserve(t),
			}
			if _, err := order.Try(t.Context()); w != diskWay && err == nil {
				t.Errorf("%v: no error", order)
			}
		}
	}
}

// TestSurvey runs all sections with little data, and reports them.
func TestSurvey(t *testing.T) {
	s := survey{
		runs: 1, syncs: 5, checkpoints: 2, log: 1<<20 + 1000, block: 10_000, state: 100_000,
		interval: 50 * time.Millisecond, out: io.Discard,
	}
	var results []result
	for _, of := range sections {
		keep := func(r result) error { results = append(results, r); return nil }
		if err := s.measure(t.Context(), of, keep); err != nil {
			t.Fatal(err)
		}
	}
	for _, r := range results {
		if r.Bytes < 100_000 || r.P50 <= 0 || r.P99 < r.P50 || r.PerSecond <= 0 && r.Section != checkpoints {
			t.Errorf("%v: %d bytes, %v a second, p50 %v ms, p99 %v ms", r, r.Bytes, r.PerSecond, r.P50, r.P99)
		}
		if r.Way != diskWay && r.CPU <= 0 {
			t.Errorf("%v: the backup has used no CPU", r)
		}
	}
	text := tables(results)
	for _, want := range []string{
		"| connect | 1 |", "| disk | 1 |", "| copying | connect |", "| syncs | frames |", "| checkpoints | disk |",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the report lacks %q:\n%s", want, text)
		}
	}
}
