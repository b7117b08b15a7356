package main

import (
	"context"
	"encoding/json"
	"testing"
	"time"
)

// TestTally adds up the second window in a plain loop. The tally must take exactly these totals.
func TestTally(t *testing.T) {
	const begin = 7000
	totals := map[string]total{}
	for i := range int64(perWindow) {
		var s sale
		if err := json.Unmarshal(encodeSale(perWindow+i, begin), &s); err != nil {
			t.Fatal(err)
		}
		totals[s.User] = total{s.User, s.At / 1000 * 1000, totals[s.User].Sales + 1, totals[s.User].Cents + s.Cents}
	}

	tally, due := newTally(begin, false), time.Unix(1, 0)
	add := func(x total) error {
		value, _ := json.Marshal(x)
		return tally.add(value, due.Add(time.Second))
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, x := range totals {
		if _, err := tally.await(ended, 1, due); err == nil {
			t.Fatalf("the window is complete without %v", x)
		}
		wrong, right, again := add(total{x.User, x.Start, x.Sales, x.Cents + 1}), add(x), add(x)
		if wrong == nil || right != nil || again == nil {
			t.Fatalf("%v: a cent more gives %v, itself %v, and a repetition %v", x, wrong, right, again)
		}
	}
	if seconds, err := tally.await(ended, 1, due); err != nil || len(seconds) != users || seconds[0] != 1 {
		t.Errorf("got %d latencies, %v", len(seconds), err)
	}
}
