package main

import (
	"path/filepath"
	"testing"
	"time"
)

// TestTrialText checks that the process reads the trial that was sent.
func TestTrialText(t *testing.T) {
	want := trial{"q9", 1000, 7, 2, 1500 * time.Millisecond, "copied", "rocksdb", filepath.Join("out", "q9.pprof"), 4}
	if got, err := parseTrial(want.String()); err != nil || got != want {
		t.Errorf("got %+v, error %v, want %+v", got, err, want)
	}
	if _, err := parseTrial("-events=many"); err == nil {
		t.Error("no error for a number that is none")
	}
}

// TestTable checks the ratios, with and without the generators' costs.
func TestTable(t *testing.T) {
	rows := []row{
		{query: generator, pairs: []pair{{cost: [2]float64{0.1, 0.2}}}},
		{query: "q0", every: time.Second, pairs: []pair{
			{events: 5e6, cost: [2]float64{0.15, 0.3}, checkpoints: [2]int64{4, 3}},
		}},
		{query: "q9", every: time.Second, pairs: []pair{
			{cost: [2]float64{1.1, 0.7}, peak: [2]float64{900, 99}},
			{cost: [2]float64{0.9, 1.0}, peak: [2]float64{800, 100}},
			{cost: [2]float64{1.0, 0.6}, peak: [2]float64{800, 90}},
		}},
	}
	want := heading +
		`| generator | – | 0.10 (0.10 – 0.10) | 0.20 (0.20 – 0.20) | 2.00 (2.00 – 2.00) | – | 0, 0 | 0 | 0, 0 |
| q0 | 1s | 0.15 (0.15 – 0.15) | 0.30 (0.30 – 0.30) | 2.00 (2.00 – 2.00) | – | 0, 0 | 5 | 4, 3 |
| q9 | 1s | 1.00 (0.90 – 1.10) | 0.70 (0.60 – 1.00) | 0.64 (0.60 – 1.11) | 0.50 (0.44 – 1.00) | 900, 100 | 0 | 0, 0 |
`
	if got := tables(rows); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	rows[1].short = true
	if got, want := tables(rows), table([]row{rows[0], rows[2]})+"\n"+table(rows[:2]); got != want {
		t.Errorf("with a short trial, got\n%s\nwant\n%s", got, want)
	}
}

// TestStretch checks that only a busy machine makes the time between checkpoints longer.
func TestStretch(t *testing.T) {
	for seconds, want := range map[float64]float64{1: 1, 1.2: 1, 3: 3} {
		if got := (result{CPU: 2, Seconds: seconds}).stretch(2); got != want {
			t.Errorf("a trial of 2 core-seconds that took %v s: got %v, want %v", seconds, got, want)
		}
	}
}
