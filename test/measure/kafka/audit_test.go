package main

import (
	"context"
	"encoding/json"
	"math"
	"testing"
	"time"
)

// TestAudit adds up sales in a plain loop. The audit must take exactly these balances.
func TestAudit(t *testing.T) {
	var a audit
	s := a.begin(time.UnixMilli(0), 1000, users, users)
	add := func(b balance) error {
		value, _ := json.Marshal(b)
		return a.add(value, time.UnixMilli(b.ID+7))
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	balances := map[string]balance{}
	for i := range int64(2 * users) {
		var x sale
		if err := json.Unmarshal(encodeSale(i, 0), &x); err != nil {
			t.Fatal(err)
		}
		b := balance{i, x.User, balances[x.User].Sales + 1, balances[x.User].Cents + x.Cents}
		balances[x.User] = b
		if a.await(ended, s) == nil {
			t.Fatalf("the stage is complete without %v", b)
		}
		wrong, right, again := add(balance{i, b.User, b.Sales, b.Cents + 1}), add(b), add(b)
		if wrong == nil || right != nil || again == nil {
			t.Fatalf("%v: a cent more gives %v, itself %v, and a repetition %v", b, wrong, right, again)
		}
	}
	err := a.await(t.Context(), s)
	if n, ms := s.latency.Rows(), s.latency.Quantile(99); err != nil || n != users || math.Round(ms) != 7 {
		t.Errorf("got %d latencies of %v ms, %v; want %d of 7 ms", n, ms, err, users)
	}
}
