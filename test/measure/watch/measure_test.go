package main

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/measure/rig"
)

// TestMain runs the flow if a trial has started this program as another process.
func TestMain(m *testing.M) {
	rig.Main(flow)
	m.Run()
}

// TestSections goes through the measurement with few clients and rows. It judges copies and counts, but no times.
func TestSections(t *testing.T) {
	long.Gate(t)
	if runtime.GOOS != "linux" {
		t.Skip("the measurement needs Linux")
	}
	const length = 300 * time.Millisecond
	order := trial{Dir: t.TempDir(), Rounds: 1, Length: length, Clients: 5, Stalled: 2, Rows: 5000, Listers: 3}
	var results []result
	err := survey(t.Context(), order, []string{freshSection, crowdSection, listSection}, func(r result) error {
		results = append(results, r)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	for _, r := range results[0].Turns {
		if r.Side != byLookup && (r.Event.P50 == 0 || r.Readers.Right != 1) {
			t.Errorf("a client has no delay or a wrong copy: %+v", r)
		}
	}
	for _, r := range results[1].Turns[1:] {
		if r.Readers.Right != order.Clients || r.Blocked < order.Stalled || r.Stalled.Right != order.Stalled {
			t.Errorf("want right copies, and a blocked write for each stalled client: %+v", r)
		}
	}
	text := report(results)
	if strings.Count(text, "\n## ") != 4 || strings.Contains(text, "NaN") || strings.Contains(text, "Inf") {
		t.Errorf("report:\n%s", text)
	}
}
