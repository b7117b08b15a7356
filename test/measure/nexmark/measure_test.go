package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestMain runs the command if a trial has started this program as another process.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "-trial" {
		main()
		return
	}
	m.Run()
}

func few(runs int) survey {
	return survey{
		events: 30_000, runs: runs, cores: 2, long: 40_000, interval: 10 * time.Millisecond, out: io.Discard,
	}
}

// TestSurvey runs a query in all modes except the paced one. The loop and the flows must emit the same number of
// rows.
func TestSurvey(t *testing.T) {
	var results []result
	keep := func(r result) error { results = append(results, r); return nil }
	if err := few(1).measure(t.Context(), "q2", keep); err != nil {
		t.Fatal(err)
	}
	var modes []mode
	for _, r := range results {
		modes = append(modes, r.Mode)
	}
	if want := append(slices.Clone(base), longMode); !slices.Equal(modes, want) {
		t.Fatalf("got trials of %v, want %v", modes, want)
	}
	for _, r := range results {
		if r.Seconds <= 0 || r.Rows == 0 {
			t.Errorf("%v: %v s, %d rows", r, r.Seconds, r.Rows)
		}
		if want := results[0].Rows; (r.Mode == oneMode || r.Mode == singleMode) && r.Rows != want {
			t.Errorf("%v: %d rows, want the loop's %d", r, r.Rows, want)
		}
	}
	if beside := results[4]; beside.Events != 2*few(1).events || beside.Rows != 2*results[0].Rows {
		t.Errorf("side by side: %d events, %d rows", beside.Events, beside.Rows)
	}
}

// TestPaced checks that a paced trial measures latency, and that the order of modes alternates.
func TestPaced(t *testing.T) {
	order := few(1).paced("q0", 1000)
	if order.Rate != 700 || order.Events != 21_000 || order.Mode != pacedMode {
		t.Errorf("got %+v, want 70%% of the speed", order)
	}
	order.Events, order.Rate, order.Parallelism = 2000, 20_000, 1
	r, err := order.Try(t.Context())
	if err != nil || r.P50 == 0 || r.P99 < r.P50 {
		t.Errorf("got p50 %v ms, p99 %v ms, error %v", r.P50, r.P99, err)
	}
}

func TestOrderTurnsRound(t *testing.T) {
	there, back := order(0), order(1)
	slices.Reverse(back)
	if !slices.Equal(there, back) || !slices.Equal(there, order(2)) {
		t.Errorf("got %v, and backwards %v", there, back)
	}
}

func TestWrongTrial(t *testing.T) {
	if _, err := (trial{Query: "q99", Mode: oneMode}).Try(t.Context()); err == nil {
		t.Error("no error for a query that there is not")
	}
	bad := survey{runs: 1, cores: 1, out: io.Discard, events: 1, interval: time.Second}
	err := bad.measure(context.Background(), "q99", func(result) error { return nil })
	if err == nil || !strings.HasPrefix(err.Error(), "q99, cores: exit status 1: measure: ") {
		t.Errorf("got error %v, want that of the process", err)
	}
}

// TestReport reports and draws made-up results.
func TestReport(t *testing.T) {
	var results []result
	add := func(m mode, events int64, seconds float64) *result {
		r := result{trial: trial{Query: "q0", Mode: m, Events: events}, Seconds: seconds, CPU: 2 * seconds}
		results = append(results, r)
		return &results[len(results)-1]
	}
	for i := range 3 {
		at := float64(i + 1)
		add(limitMode, 1e6, at)
		add(oneMode, 1e6, 2*at).Mallocs = 0.25
		add(singleMode, 1e6, 2*at)
		add(coresMode, 1e6, at)
		saved := add(savedMode, 1e6, 2*at)
		saved.Checkpoints, saved.RSS = []float64{10 * at}, int64(i+1)<<20
	}
	long := add(longMode, 9e6, 8)
	for i := range int64(8) {
		long.Memory = append(long.Memory, memory{float64(i), i << 20, 100 * i})
	}
	// The rivals differ from themselves by a factor of three, so each ratio has the mark of noise.
	want := "| q0 | 250 (167 – 500) | 125 (83 – 250) | 800 | 2.00 † | 0.50 † | 2.00 † | – | 0.250 " +
		"| – | – | 3 | 20 (10 – 30) |\n\n" +
		"| query | events | entries at a quarter | at the end | MiB at a quarter | at the end |\n" +
		"|---|---|---|---|---|---|\n| q0 | 9000000 | 200 | 700 | 2 | 7 |\n"
	if got := tables(results); !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s\nwant its end to be\n%s", got, want)
	}
	dir := t.TempDir()
	if err := draw(dir, results); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"nexmark.svg", "memory.svg"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			t.Error(err)
		}
	}
}
