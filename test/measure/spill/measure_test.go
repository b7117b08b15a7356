package main

import (
	"io"
	"os"
	"strings"
	"testing"
)

// TestMain runs the command if a trial has started this program as another process.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "-trial" {
		main()
		return
	}
	m.Run()
}

// TestTable measures a small table with uniform keys. Its misses must be the part of the entries that is not in memory.
func TestTable(t *testing.T) {
	var results []result
	s := survey{log: io.Discard, keep: func(r result) error { results = append(results, r); return nil }}
	order := trial{Mode: tableMode, Row: "uniform", Size: 100_000, Dir: t.TempDir()}
	whole, err := s.try(t.Context(), order)
	if err != nil {
		t.Fatal(err)
	}
	order.Times, order.Memory = 2, whole.Table.Memory/2
	half, err := s.try(t.Context(), order)
	if err != nil {
		t.Fatal(err)
	}
	if got := half.Table.Old.Misses; whole.Table.Old.Misses != 0 || got < 0.45 || got > 0.85 {
		t.Errorf("%.2f misses a record in memory, and %.2f with half of it", whole.Table.Old.Misses, got)
	}
	if text := report(results); strings.Count(text, "| uniform at 2 × |") != 2 || strings.Contains(text, "NaN") {
		t.Errorf("report:\n%s", text)
	}
}

// TestReport checks that each trial is divided by that of its own round, and that a failure shows.
func TestReport(t *testing.T) {
	whole := trial{Mode: queryMode, Row: "q18", Size: 1e6}
	limited := trial{Mode: queryMode, Row: "q18", Size: 1e6, Times: 4}
	text := report([]result{
		{trial: whole, CPU: 1, State: 8 << 20}, {trial: limited, CPU: 1.5, Spilled: 2 << 20},
		{trial: whole, CPU: 2, State: 8 << 20}, {trial: limited, CPU: 2.5, Spilled: 2 << 20},
		{trial: trial{Mode: fillMode, Row: "ttl", Size: 100}, Peaks: map[string]int64{running: 200 << 20}},
		{trial: trial{Mode: resumeMode}, Peaks: map[string]int64{restoring: 300 << 20}, Failure: "too large"},
	})
	for _, want := range []string{
		"| q18 at 4 × | 8 | 2 | 2.00 (1.50 – 2.50) | 1.38 (1.25 – 1.50) |", "| ttl, 100 % | – | 200 | 300 |",
		"ttl has FAILED: too large",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("want %q in\n%s", want, text)
		}
	}
}
